"""Format a clause as a method to paste into the spec, laid out as the code formatter would.

Negative literals come first, like the premises of an implication. The method's name is derived from its
atoms. The tests check that the generated source agrees with the IR.
"""

from __future__ import annotations

import keyword
import re
from collections.abc import Callable, Sequence

from checker.proofs.lemmas.atoms import SignedAtom
from checker.proofs.lemmas.evaluator import Frame
from checker.proofs.lemmas.scope import Scope

Words = tuple[str, ...]

WIDTH = 110
"""Maximum line length."""

MAX_NAME_LENGTH = 48
"""Maximum length of a generated lemma name."""

_ABBREVIATIONS: tuple[Callable[[Words], Words], ...] = (
    lambda words: words,
    lambda words: words if len(words) < 4 else (words[0], *words[-2:]),
    lambda words: words if len(words) < 3 else (words[0], words[-1]),
    lambda words: words[-1:],
)
"""Ways to shorten a lemma name, mildest first. Each keeps fewer of the words that describe an atom."""


def premises_first(literals: Sequence[SignedAtom]) -> list[SignedAtom]:
    """Sort the literals so that the premises come first."""
    return sorted(literals, key=lambda literal: not literal.is_premise)


def suggest_name(literals: Sequence[SignedAtom]) -> str:
    """Derive a lemma name from the words that describe its atoms, abbreviated to fit; empty if none is valid."""
    negated = [literal.atom.words for literal in literals if literal.is_premise]
    premises = [words for words in negated if words[0] not in _NEGATED_WORDS]
    conclusions = [literal.atom.words for literal in literals if not literal.is_premise]
    conclusions += [(_NEGATED_WORDS[words[0]], *words[1:]) for words in negated if words[0] in _NEGATED_WORDS]
    names = [
        _join_words([shorter(words) for words in premises], [shorter(words) for words in conclusions])
        for shorter in _ABBREVIATIONS
    ]
    truncated = re.sub(r"(_(and|or|needs|is|in))+$", "", names[-2][: MAX_NAME_LENGTH + 1].rpartition("_")[0])
    fitting = [name for name in names if len(name) <= MAX_NAME_LENGTH]
    return next(
        (name for name in (*fitting, truncated) if name.isidentifier() and not keyword.iskeyword(name)), ""
    )


_NEGATED_WORDS = {"nowhere": "somewhere", "no": "some"}
"""For lemma names: the word that replaces an atom's first word when the atom is negated."""


def _join_words(premises: list[Words], conclusions: list[Words]) -> str:
    """Join premises and conclusions into a name such as `a_and_b_needs_c_or_d`."""
    antecedent, consequent = "_and_".join(map("_".join, premises)), "_or_".join(map("_".join, conclusions))
    if antecedent and consequent:
        return f"{antecedent}_needs_{consequent}"
    return f"never_{antecedent}" if antecedent else consequent


def format_method(scope: Scope, name: str, frame: Frame, literals: Sequence[SignedAtom]) -> str:
    """Format the clause as an unindented `@lemma` method, without a trailing newline."""
    head = f"def {name}(self, {scope.state.source}: {scope.annotation}) -> bool:"
    body = _format_body(_disjuncts(literals), [v.loop for v in frame.variables])
    return "\n".join(["@lemma", head, *[f"    {line}" for line in body]])


def format_formula(frame: Frame, literals: Sequence[SignedAtom]) -> str:
    """Format the clause as a one-line expression."""
    clause = " or ".join(_disjuncts(literals))
    loops = [v.loop for v in frame.variables]
    return f"all({clause} {' '.join(loops)})" if loops else clause


def _disjuncts(literals: Sequence[SignedAtom]) -> list[str]:
    """Return the distinct disjuncts of the clause, with each guard before everything that it guards."""
    return list(dict.fromkeys(part for literal in premises_first(literals) for part in literal.disjuncts))


def _format_body(parts: list[str], loops: list[str]) -> list[str]:
    """Return the lines of a `return` statement that tests the disjunction for every iteration of the loops."""
    room = WIDTH - 8  # in a method of a class
    clause = " or ".join(parts)
    if not loops:
        line = f"return {clause}"
        if len(line) <= room:
            return [line]
        if (hanging := _format_hanging_call(parts)) is not None:
            return hanging
        whole = [clause] if len(clause) + 4 <= room else [parts[0], *[f"or {part}" for part in parts[1:]]]
        return ["return (", *[f"    {text}" for text in whole], ")"]
    line = f"return all({clause} {' '.join(loops)})"
    if len(line) <= room:
        return [line]
    line = f"    {clause} {' '.join(loops)}"
    if len(line) <= room:
        return ["return all(", line, ")"]
    first = [clause] if len(clause) + 4 <= room else [parts[0], *[f"or {part}" for part in parts[1:]]]
    return ["return all(", *[f"    {text}" for text in (*first, *loops)], ")"]


def _format_hanging_call(parts: list[str]) -> list[str] | None:
    """Split `a or all(...)` or `a or any(...)` inside the call's parentheses, as the formatter does; None if
    it cannot.
    """
    if len(parts) != 2 or not parts[1].endswith(")") or not parts[1].startswith(("all(", "any(")):
        return None
    head, inside = f"return {parts[0]} or {parts[1][:4]}", f"    {parts[1][4:-1]}"
    return [head, inside, ")"] if max(len(head), len(inside)) <= WIDTH - 8 else None
