"""Format first-order formulas as SMT-LIB 2, both for Z3 and for exported files.

The integers are either the solver's own, or one more uninterpreted sort.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from attrs import define, field

from checker.proofs.first_order.integers import INTEGER, Linear, Operator, meaning
from checker.proofs.first_order.logic import (
    Atom,
    Formula,
    Junction,
    Quantified,
    Sort,
    Symbol,
    Term,
    Variable,
    sort_variables,
)
from checker.proofs.first_order.triggers import triggers_of, weight_of

ASSUMED = "assumed: "
"""Prefix of the Boolean constant that guards an assumption. It avoids clashes with other symbols."""


@define
class _Names:
    """Assigns unique SMT-LIB names to sorts, symbols and variables."""

    has_arithmetic: bool
    has_triggers: bool
    given: dict[Sort | Symbol | Variable, str] = field(factory=dict)
    taken: dict[str, int] = field(factory=dict)

    def of(self, entity: Sort | Symbol | Variable) -> str:
        if entity not in self.given:
            plain = entity.name.replace("|", "!").replace("\\", "!").replace("?", "x")
            count = self.taken[plain] = self.taken.get(plain, 0) + 1
            # The suffix also avoids the names of the solver's theories.
            self.given[entity] = f"|{plain}#{count}|"
        return self.given[entity]


def format_smtlib(
    named: Mapping[str, Formula],
    others: Sequence[Formula],
    comments: Iterable[str] = (),
    *,
    has_arithmetic: bool = False,
    has_triggers: bool = False,
) -> str:
    """Return an SMT-LIB script that checks the satisfiability of the formulas. Free variables become constants.

    Each formula in `named` is guarded by a Boolean constant, so that the solver can report an unsat core.
    """
    formulas = [*named.values(), *others]
    names = _Names(has_arithmetic, has_triggers, {INTEGER: "Int"} if has_arithmetic else {})
    lines = [f"; {line}" for line in comments]
    lines += ["(set-info :status unsat)"] if lines else []
    lines.append("(set-logic ALL)" if has_arithmetic else "(set-logic UF)")
    assertions = [f"(=> |{ASSUMED}{name}| {_format_formula(names, entry)})" for name, entry in named.items()]
    assertions += [_format_formula(names, formula) for formula in others]
    constants = sort_variables(frozenset().union(*(formula.free for formula in formulas)))
    declarations = [
        f"{names.of(symbol)} ({' '.join(map(names.of, symbol.arguments))}) "
        + ("Bool" if symbol.result is None else names.of(symbol.result))
        for symbol in list(names.given)
        if isinstance(symbol, Symbol)
    ]
    declarations += [f"{names.of(constant)} () {names.of(constant.sort)}" for constant in constants]
    declarations += [f"|{ASSUMED}{name}| () Bool" for name in named]
    sorts = [name for sort, name in names.given.items() if isinstance(sort, Sort) and name != "Int"]
    lines += [f"(declare-sort {name} 0)" for name in sorts]
    lines += [f"(declare-fun {declaration})" for declaration in declarations]
    lines += [f"(assert {assertion})" for assertion in assertions]
    return "\n".join([*lines, "(check-sat)", ""])


def _format_formula(names: _Names, formula: Formula) -> str:
    match formula:
        case Atom(symbol=symbol, arguments=arguments):
            text = _format_application(names, symbol, arguments)
            return text if formula.positive else f"(not {text})"
        case Junction(parts=()):
            return "true" if formula.every else "false"
        case Junction(parts=parts):
            return f"({'and' if formula.every else 'or'} {' '.join(_format_formula(names, part) for part in parts)})"
        case Quantified(variables=variables):
            bound = " ".join(f"({names.of(term)} {names.of(term.sort)})" for term in variables)
            body = _format_formula(names, formula.body)
            if names.has_triggers:
                triggers = (
                    " ".join(_format_application(names, term.symbol, term.arguments) for term in trigger)
                    for trigger in triggers_of(formula)
                )
                body = f"(! {body} :weight {weight_of(formula)} {' '.join(f':pattern ({terms})' for terms in triggers)})"
            return f"({'forall' if formula.every else 'exists'} ({bound}) {body})"
    raise TypeError(formula)


def _format_application(names: _Names, symbol: Symbol | None, terms: Sequence[Term]) -> str:
    arguments = [
        names.of(term)
        if isinstance(term, Variable)
        else _format_application(names, term.symbol, term.arguments)
        for term in terms
    ]
    match meaning(symbol) if symbol and names.has_arithmetic else None:
        case Operator(template):
            return template.format(*arguments)
        case Linear(coefficients, constant):
            addends = [
                x if c == 1 else f"(* {format_number(c)} {x})"
                for c, x in zip(coefficients, arguments, strict=True)
            ]
            return (
                f"(+ {' '.join(addends)} {format_number(constant)})" if addends else format_number(constant)
            )
    head = "=" if symbol is None else names.of(symbol)
    return f"({head} {' '.join(arguments)})" if arguments else head


def format_number(value: int) -> str:
    """Format an integer. SMT-LIB has no negative literals."""
    return str(value) if value >= 0 else f"(- {-value})"
