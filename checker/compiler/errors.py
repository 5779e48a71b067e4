"""Constructors for the compiler's diagnostics: unsupported Python and type errors.

Each returns a `SpecError` that points at the expression, explains the problem and suggests a fix. The error
codes are documented in checker/result/codes.toml.
"""

import ast
from collections.abc import Callable
from difflib import get_close_matches
from typing import Any

from checker.compiler.ir.nodes import Expr
from checker.lang.errors import MANUAL, Location, SpecError, nearest, suggestion
from checker.lang.types import FiniteType

FALLBACK_NOTE = "With --engine auto or python the reference engine runs the spec, more slowly."


class Signal(Exception):
    """The base class of the exceptions with which one part of the compiler redirects another."""


class Hoist(Signal):
    """An expression must be compiled as a statement of its own, because it changes or names an object.

    `perform` compiles that statement. It takes the scope, the `Flow`, and the variable for the result.
    """

    def __init__(self, node: ast.expr, perform: Callable[[Any, Any, str], Expr]) -> None:
        self.node, self.perform = node, perform


class ChangesCaller(Signal):
    """A function changes an object that it was given, so it must be inlined into its caller."""

    def __init__(self, at: Location) -> None:
        self.at = at


class Undecided(Signal):
    """An assignment must be compiled once for each outcome of `test`, which says if two places are the same."""

    def __init__(self, test: Expr) -> None:
        self.test = test


class Unreachable(Signal):
    """A statement needs a value that cannot exist, so it is stuck."""


class Skipped(Signal):
    """A statement reads a variable whose assignment was refused."""


class TooLong(Signal):
    """A function takes too much work to compile."""


class Restart(Signal):
    """A function must be compiled again, with what has been learnt about its variables."""


def subset_error(code: str, what: str, why: str, instead: str, at: Location | None) -> SpecError:
    """Return the error for valid Python that is outside the supported subset."""
    return SpecError(code, what, why=why, instead=instead, at=at, notes=(FALLBACK_NOTE,))


def not_understood_error(what: str, at: Location | None) -> SpecError:
    """Return the error for code that should compile but hit a bug or gap in the compiler."""
    return subset_error(
        "subset/not-understood",
        f"the compiler does not understand {what}",
        "This is a limitation of Quorate, not a mistake in the spec.",
        f"Rewrite it using the constructs listed in {MANUAL}/python-subset.md.",
        at,
    )


def type_mismatch(actual: FiniteType, expected: FiniteType, at: Location | None) -> SpecError:
    """Return the error for a value whose type differs from the expected type."""
    return SpecError(
        "subset/type",
        f"this is `{actual}`, and `{expected}` is needed here",
        why="Every value in a spec has a static type, which must match the type expected where it is used.",
        instead=_advice(actual, expected),
        at=at,
    )


def _advice(actual: FiniteType, expected: FiniteType) -> str:
    if str(actual) == "bool" and str(expected).startswith(("int", "-", "0", "1")):
        return "Wrap it in int(...) to use a bool as a number."
    if str(actual) == str(expected):
        return "The two types have the same name but differ: check their type arguments."
    return "Change the value, or the annotation that requires the other type."


def unknown_field(name: str, owner: str, candidates: list[str], at: Location | None) -> SpecError:
    """Return the error for a field that the record does not have."""
    return SpecError(
        "subset/unknown-field",
        f"`{owner}` has no field `{name}`",
        why="A record has only the fields that its class declares.",
        instead=suggestion(name, candidates),
        at=at,
    )


def unknown_name(name: str, candidates: list[str], at: Location | None) -> SpecError:
    """Return the error for an undefined name."""
    close = get_close_matches(name, candidates, n=1, cutoff=0.6)
    return SpecError(
        "subset/unknown-name",
        f"`{name}` is not defined",
        why="A name must be a local variable or be defined at the top level of a module.",
        instead=f"Did you mean `{close[0]}`?"
        if close
        else "Define it, or import it, at the top of the file.",
        at=at,
    )


def unassigned_error(name: str, at: Location | None) -> SpecError:
    """Return the error for a local variable that is unassigned on every path to its use."""
    return subset_error(
        "subset/unassigned",
        f"`{name}` is read before it is assigned",
        "The function assigns it further down, so it is a local variable everywhere in the function.",
        f"Give `{name}` a value first.",
        at,
    )


def unknown_method(name: str, type_: FiniteType, candidates: list[str], at: Location | None) -> SpecError:
    """Return the error for a method that a type lacks, or that the subset does not support."""
    return subset_error(
        "subset/call",
        f"`{type_}` has no method `{name}` in the supported Python subset",
        "The compiler supports a fixed list of methods on built-in values.",
        f"Known methods: {nearest(name, candidates)}"
        if candidates
        else "Write a function that takes the value.",
        at,
    )


def order_error(at: Location | None) -> SpecError:
    """Return the error for an operation whose result would show the order of a set or dict."""
    return subset_error(
        "subset/order",
        "the items of this collection have no order",
        "Sets and the keys of a map or of a dict in the state are unordered, so a spec must not depend on their "
        "positions.",
        "Write sorted(...) around the collection, use a sequence, or quantify over the members.",
        at,
    )


def aliasing_error(what: str, at: Location | None) -> SpecError:
    """Return the error for code that the compiler cannot translate, because an object may have two names."""
    return subset_error(
        "subset/aliasing",
        what,
        "The compiler follows an object only through variables, fields, keys and indices.",
        "Change the object through its key or index, as in s.nodes[n].term = 1, or store a copy.deepcopy(...) of it.",
        at,
    )


def impurity_error(subject: str, at: Location | None) -> SpecError:
    """Return the error for code that the compiler would have to run, and that is not known to be pure."""
    return subset_error(
        "subset/call",
        f"{subject} may depend on something outside the state, or change it",
        "The compiler would evaluate it once, and use that result in every step.",
        "Compute it from constants only, or pass the value in from a parameter or a field of the state.",
        at,
    )
