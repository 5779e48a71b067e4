"""Many-sorted first-order logic: immutable terms and formulas in negation normal form.

Invariants:

- Compound formulas are built only by `conj`, `disj`, `neg`, `exists` and `forall`, which also simplify them.
- Only atoms are negated.
- Equal terms and formulas are one object, which is never changed.
- Bound variables are named after the height of their quantifier, so alpha-equivalent formulas are equal. Free
  variables have unique names (see `fresh`), so they are never captured.
"""

import gc
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import count
from typing import Any
from weakref import ref

from attrs import define, field

from checker.lang.errors import InternalError
from checker.proofs.first_order.polling import poll

MAX_KEPT = 100_000
"""With more instances than this, `forget_unused` is worth a full garbage collection."""

_instances: dict[tuple[Any, ...], Any] = {}


class _Interned(type):
    """Keeps one instance for equal arguments. Comparing and hashing formulas then takes no Python code at all."""

    def __init__(cls, *arguments: Any) -> None:
        super().__init__(*arguments)
        cls._defaults: tuple[Any, ...] = getattr(cls.__init__, "__defaults__", None) or ()  # type: ignore[misc]
        cls._arity = len(getattr(cls, "__match_args__", ()))

    def __call__(*key: Any) -> Any:
        if len(key) <= (cls := key[0])._arity:
            key += cls._defaults[len(key) - 1 - cls._arity :]
        if (instance := _instances.get(key)) is None:
            instance = _instances[key] = type.__call__(*key)
        return instance


def forget_unused() -> None:
    """Free the formulas of earlier proofs. A weak reference to each would take more memory than the formula."""
    if len(_instances) > MAX_KEPT:
        known = [*map(ref, _instances.values())]
        _instances.clear()
        gc.collect()
        for each in filter(None, (reference() for reference in known)):
            _instances[type(each), *(getattr(each, name) for name in each.__match_args__)] = each


@define(eq=False)
class Sort(metaclass=_Interned):
    """A sort. `of` is the Python class of its members, which distinguishes sorts that have the same name."""

    name: str
    of: Any


@define(eq=False)
class Symbol(metaclass=_Interned):
    """A function symbol, or a relation symbol if `result` is None. A function without arguments is a constant.

    `label` distinguishes symbols that have the same display name.
    """

    name: str
    arguments: tuple[Sort, ...]
    result: Sort | None
    label: tuple[Any, ...] = ()


@define(eq=False)
class Variable(metaclass=_Interned):
    """A variable, bound by a quantifier or free."""

    name: str
    sort: Sort
    free: frozenset[Variable] = field(init=False, repr=False)

    def __attrs_post_init__(self) -> None:
        self.free = frozenset((self,))


@define(eq=False)
class Apply(metaclass=_Interned):
    """A function applied to terms, or a constant."""

    symbol: Symbol
    arguments: tuple[Term, ...] = ()
    free: frozenset[Variable] = field(init=False, repr=False)

    def __attrs_post_init__(self) -> None:
        self.free = _free(self.arguments)

    @property
    def sort(self) -> Sort:
        """The sort of the term."""
        assert self.symbol.result is not None
        return self.symbol.result


Term = Variable | Apply


@define(eq=False)
class Formula(metaclass=_Interned):
    """Base class of formulas. `free` holds the free variables, and `height` is the quantifier nesting depth."""

    free: frozenset[Variable] = field(init=False, repr=False)
    height: int = field(init=False, repr=False)
    negation: Formula | None = field(init=False, repr=False)


@define(eq=False)
class Atom(Formula):
    """A possibly negated relation between terms. If `symbol` is None, it is an equality of two terms."""

    symbol: Symbol | None
    arguments: tuple[Term, ...]
    positive: bool = True

    def __attrs_post_init__(self) -> None:
        self.free, self.height, self.negation = _free(self.arguments), 0, None


@define(eq=False)
class Junction(Formula):
    """A conjunction (if `every`) or a disjunction. TRUE and FALSE are the empty ones."""

    every: bool
    parts: tuple[Formula, ...]

    def __attrs_post_init__(self) -> None:
        self.free, self.negation = _free(self.parts), None
        self.height = max([part.height for part in self.parts], default=0)


@define(eq=False)
class Quantified(Formula):
    """A universally (if `every`) or existentially quantified formula."""

    every: bool
    variables: tuple[Variable, ...]
    body: Formula

    def __attrs_post_init__(self) -> None:
        self.free = self.body.free.difference(self.variables)
        self.height = self.body.height + 1
        self.negation = None


_NO_VARIABLES = frozenset[Variable]()


def _free(parts: Sequence[Term | Formula]) -> frozenset[Variable]:
    """Return the free variables of all parts. Formulas share these sets where they can."""
    free: frozenset[Variable] = _NO_VARIABLES
    for part in parts:
        if not part.free <= free:
            free = part.free if free <= part.free else free | part.free
    return free


TRUE = Junction(True, ())
FALSE = Junction(False, ())


# -- connectives --


def conj(parts: Iterable[Formula]) -> Formula:
    """Return the simplified conjunction of the formulas."""
    return _junction(True, parts)


def disj(parts: Iterable[Formula]) -> Formula:
    """Return the simplified disjunction of the formulas."""
    return _junction(False, parts)


def _junction(every: bool, parts: Iterable[Formula]) -> Formula:
    operands: dict[Formula, None] = {}
    has_atoms = has_junctions = False
    for part in parts:
        for operand in part.parts if type(part) is Junction and part.every == every else (part,):
            if type(operand) is Atom:
                if (operand.negation or neg(operand)) in operands:
                    return FALSE if every else TRUE
                has_atoms = True
            elif type(operand) is Junction:
                if not operand.parts:  # the absorbing constant
                    return operand
                has_junctions = True
            operands[operand] = None
    if len(operands) < 2:
        return next(iter(operands), TRUE if every else FALSE)
    poll()
    if has_atoms and has_junctions:
        simplified = [_absorb(operand, operands) for operand in operands]
        if not all(map(operands.__contains__, simplified)):
            return _junction(every, filter(None, simplified))
    return Junction(every, tuple(operands))


def _absorb(formula: Formula, siblings: Container[Formula]) -> Formula | None:
    """Simplify a nested junction using its sibling atoms; return None if they absorb it.

    For example, `p and (q or not p)` becomes `p and q`, and `p and (q or p)` becomes `p`.
    """
    if type(formula) is not Junction:
        return formula
    kept = []
    for part in formula.parts:
        if type(part) is Atom and part in siblings:
            return None
        if type(part) is not Atom or (part.negation or neg(part)) not in siblings:
            kept.append(part)
    return formula if len(kept) == len(formula.parts) else _junction(formula.every, kept)


def neg(formula: Formula) -> Formula:
    """Return the negation of a formula, pushed down to the atoms."""
    if (negation := formula.negation) is None:
        match formula:
            case Atom():
                negation = Atom(formula.symbol, formula.arguments, not formula.positive)
            case Junction():
                poll()
                negation = Junction(not formula.every, tuple(map(neg, formula.parts)))
            case Quantified():
                negation = Quantified(not formula.every, formula.variables, neg(formula.body))
            case _:
                raise TypeError(formula)
        formula.negation, negation.negation = negation, formula
    return negation


def parts(formula: Formula) -> tuple[Formula, ...]:
    """Return the top-level conjuncts of a formula."""
    return formula.parts if isinstance(formula, Junction) and formula.every else (formula,)


def alternatives(formula: Formula) -> tuple[Formula, ...]:
    """Return the top-level disjuncts of a formula."""
    return formula.parts if isinstance(formula, Junction) and not formula.every else (formula,)


def implies(premise: Formula, conclusion: Formula) -> Formula:
    """Return the formula that `premise` implies `conclusion`."""
    return disj((neg(premise), conclusion))


def iff(left: Formula, right: Formula) -> Formula:
    """Return the formula that `left` and `right` are equivalent."""
    if left == right:
        return TRUE
    return conj((implies(left, right), implies(right, left)))


def same(left: Term, right: Term) -> Formula:
    """Return the formula that two terms are equal."""
    return TRUE if left == right else Atom(None, (left, right))


def holds(symbol: Symbol, *arguments: Term) -> Formula:
    """Return the atom that applies a relation to the arguments."""
    return Atom(symbol, arguments)


# -- quantifiers --


def forall(variables: Iterable[Variable], body: Formula) -> Formula:
    """Return the universal quantification of `body`, simplified like `exists`."""
    return neg(exists(variables, neg(body)))


def exists(variables: Iterable[Variable], body: Formula) -> Formula:
    """Return the existential quantification of `body`.

    A variable that must equal a term is replaced by that term (the one-point rule), and subformulas that do
    not use a variable are moved out of its scope (miniscoping).
    """
    used = [each for each in variables if each in body.free]
    if not used:
        return body
    if isinstance(body, Junction) and not body.every:
        return disj(exists(used, part) for part in body.parts)
    parts = body.parts if isinstance(body, Junction) else (body,)
    for index, part in enumerate(parts):
        point = _defining_equality(part, used)
        if point is not None:
            rest = conj(substitute(each, dict([point])) for each in (*parts[:index], *parts[index + 1 :]))
            return exists([each for each in used if each != point[0]], rest)
    return conj(_bind(group, conj(conjuncts)) for group, conjuncts in _groups(used, parts))


def _defining_equality(part: Formula, variables: Sequence[Variable]) -> tuple[Variable, Term] | None:
    """If the formula equates one of the variables with a term that does not contain it, return both."""
    if not isinstance(part, Atom) or part.symbol is not None or not part.positive:
        return None
    left, right = part.arguments
    for variable, term in ((left, right), (right, left)):
        if isinstance(variable, Variable) and variable in variables and variable not in term.free:
            return variable, term
    return None


def _groups(
    wanted: Sequence[Variable], parts: Sequence[Formula]
) -> Iterator[tuple[list[Variable], list[Formula]]]:
    """Partition the conjuncts into groups that share no quantified variable. Yield each group with its variables."""
    groups: list[tuple[set[Variable], list[Formula]]] = []
    for part in parts:
        own = part.free.intersection(wanted)
        variables, conjuncts = set(own), list[Formula]()
        for other_variables, other_conjuncts in list(groups):
            if other_variables & own:
                groups.remove((other_variables, other_conjuncts))
                variables |= other_variables
                conjuncts += other_conjuncts
        groups.append((variables, [*conjuncts, part]))
    for variables, conjuncts in groups:
        yield [variable for variable in wanted if variable in variables], conjuncts


def _bind(variables: Sequence[Variable], body: Formula) -> Formula:
    if not variables:
        return body
    if isinstance(body, Junction) and not body.every:
        return disj(exists(variables, part) for part in body.parts)
    if isinstance(body, Quantified) and not body.every:
        more, inner = open_quantifier(body)
        return exists((*variables, *more), inner)
    height = body.height + 1
    renaming = {
        variable: Variable(f"{height}.{index}", variable.sort) for index, variable in enumerate(variables)
    }
    quantified = Quantified(False, tuple(renaming.values()), substitute(body, renaming))
    if quantified.height != height:  # an enclosing quantifier could then reuse the same names
        raise InternalError(f"renaming bound variables changed the height of a formula: {body}")
    return quantified


def substitute(formula: Formula, values: Mapping[Variable, Term]) -> Formula:
    """Replace free variables in a formula by terms."""
    if formula.free.isdisjoint(values):
        return formula
    match formula:
        case Atom(symbol=None):
            left, right = (substitute_term(argument, values) for argument in formula.arguments)
            return same(left, right) if formula.positive else neg(same(left, right))
        case Atom():
            terms = tuple(substitute_term(argument, values) for argument in formula.arguments)
            return Atom(formula.symbol, terms, formula.positive)
        case Junction():
            return _junction(formula.every, (substitute(part, values) for part in formula.parts))
        case Quantified():
            return _requantify(formula, substitute(formula.body, values))
    raise TypeError(formula)


@lru_cache(20_000)  # otherwise each enclosing quantifier would repeat the work for those inside it
def _requantify(formula: Quantified, body: Formula) -> Formula:
    """Rebuild a quantifier around a new body, simplifying it again."""
    if body == formula.body:
        return formula
    renaming = {variable: fresh(variable.sort) for variable in formula.variables}
    join = forall if formula.every else exists
    return join(renaming.values(), substitute(body, renaming))


def substitute_term(term: Term, values: Mapping[Variable, Term]) -> Term:
    """Replace variables in a term by terms."""
    if isinstance(term, Variable):
        return values.get(term, term)
    if term.free.isdisjoint(values):
        return term
    return Apply(term.symbol, tuple(substitute_term(argument, values) for argument in term.arguments))


def open_quantifier(formula: Quantified) -> tuple[tuple[Variable, ...], Formula]:
    """Open a quantifier: return fresh variables for its bound ones, and its body in terms of them."""
    renaming = {variable: fresh(variable.sort) for variable in formula.variables}
    return tuple(renaming.values()), substitute(formula.body, renaming)


_numbers = count(1)


def fresh(sort: Sort) -> Variable:
    """Return a variable that occurs in no existing formula."""
    return Variable(f"?{next(_numbers)}", sort)


# -- traversal --


def symbols(formulas: Iterable[Formula]) -> dict[Symbol, None]:
    """Return the symbols in the formulas, in order of first occurrence."""
    used: dict[Symbol, None] = {}
    for formula in formulas:
        used.update(_formula_symbols(formula))
    return used


@lru_cache(5000)  # every query has the same hypotheses
def _formula_symbols(whole: Formula) -> dict[Symbol, None]:
    used: dict[Symbol, None] = {}
    seen: set[Formula] = set()
    stack = [whole]
    while stack:
        formula = stack.pop()
        if formula in seen:
            continue
        seen.add(formula)
        match formula:
            case Atom():
                if formula.symbol is not None:
                    used[formula.symbol] = None
                for term in formula.arguments:
                    used.update(_term_symbols(term))
            case Junction():
                stack.extend(reversed(formula.parts))
            case Quantified():
                stack.append(formula.body)
    return used


def _term_symbols(term: Term) -> dict[Symbol, None]:
    if isinstance(term, Variable):
        return {}
    used: dict[Symbol, None] = {term.symbol: None}
    for argument in term.arguments:
        used.update(_term_symbols(argument))
    return used


def sort_variables(variables: Iterable[Variable]) -> list[Variable]:
    """Sort variables in order of creation, which is deterministic."""
    return sorted(variables, key=lambda variable: (len(variable.name), variable.name))
