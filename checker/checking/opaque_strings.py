"""Decides whether a cluster treats all the strings that clients send alike.

A few strings stand for all others if the code only copies them, and compares them with each other or with strings that
clients send too. Every other use counts, and so does any code that the compiler refuses, such as reflection.

The analysis replaces the sample strings by a marker in the type of every `str`, and compiles the model. Types flow as
values do, so whatever may hold a client's string has the marker in its type. The IR can only test strings for equality,
so the compiler has to translate every other operation itself. It records the types of their operands, and of both
sides of each comparison, however the source spells them.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from enum import Enum
from itertools import product
from string import ascii_lowercase

from attrs import evolve, frozen

from checker.compiler.compile_model import ModelCompiler
from checker.compiler.flavours import DICT, flavour
from checker.compiler.ir.typing import is_string, options, strings_of
from checker.compiler.unit import Unit
from checker.engine.temporal.alphabet import Letters
from checker.engine.temporal.check import liveness_of
from checker.frontend.declared import Declaration
from checker.frontend.per_class import once_per_class
from checker.frontend.reader import declare_written
from checker.lang import source
from checker.lang.bounds import MENTIONED, SAMPLE_CONSTANTS
from checker.lang.errors import Location, SpecError
from checker.lang.guesses import Guesses, Outgrown
from checker.lang.owners import Owner, is_spec_file, owner_of
from checker.lang.type_parts import all_parts, direct_parts
from checker.lang.types import (
    BagType,
    EnumType,
    FiniteType,
    MapType,
    RecordType,
    SeqType,
    SetType,
    TupleType,
)

_MARKER = "\0client"


class Use(Enum):
    """What code does with a client's string. Each value completes a sentence about that code."""

    READS = "depends on the characters of a string"
    MIXES = "may compare a client's string with a constant that clients may never send"
    COUNTS = "counts different strings"
    ORDERS = "depends on the order of strings"
    UNKNOWN = "is outside the compiled subset, so Quorate cannot tell what it does with a string"
    UNTRIED = "has strings=0, so it is checked only with the strings that its handlers name"


@frozen
class Inspection:
    """A place where other strings may behave differently."""

    use: Use
    at: Location | None


def list_inspections(declaration: Declaration) -> tuple[Inspection, ...]:
    """Return the places that may do more with a client's string than to copy or compare it, the spec's own first."""
    if getattr(declaration.model, SAMPLE_CONSTANTS[str]) < 1:
        return (Inspection(Use.UNTRIED, None),)
    key, known = _summarise(declaration), _make_cache(declaration)
    if key not in known:
        known[key] = tuple(sorted(dict.fromkeys(_search(declaration)), key=_rank))
    return known[key]


@once_per_class
def _make_cache(declaration: Declaration) -> dict[Hashable, tuple[Inspection, ...]]:
    """Return the results for a class by `_summarise`, so that most of its instances need not be compiled."""
    return {}


def _summarise(declaration: Declaration) -> Hashable:
    """Return all that the analysis takes from an instance. No branch is compiled that a guessed type rules out."""
    samples = _list_samples(declaration)
    stored = (strings_of(kind) - samples for kind in _list_string_types([declaration.state]))
    given = map(strings_of, _list_string_types(each.type for each in declaration.constants))
    return tuple(map(frozenset, (*stored, *given)))


def _list_samples(declaration: Declaration) -> frozenset[str]:
    """Return the strings that may stand for all others, in this instance or in a larger one."""
    return frozenset(ascii_lowercase).difference(getattr(declaration.model, MENTIONED))


def _rank(inspection: Inspection) -> tuple[bool, bool]:
    """Put first what helps most: a known use at the user's own line."""
    is_own = inspection.at is not None and is_spec_file(inspection.at.file)
    return inspection.use is Use.UNKNOWN, not is_own


def _search(declaration: Declaration) -> Iterator[Inspection]:
    unit = None
    try:
        marked = _declare_marked(declaration)
        compiler = ModelCompiler(marked)
        unit = compiler.unit
        compiler.program(_collect_letters(marked))
    except SpecError as error:
        yield Inspection(Use.UNKNOWN, error.problem.at)
    except Outgrown:  # only the marked types have, so the check need not restart
        yield Inspection(Use.UNKNOWN, None)
    if unit is not None:
        for each in _list_uses(unit, {_MARKER, *getattr(declaration.model, MENTIONED)}):
            is_ours = each.at is not None and owner_of(each.at.file) is Owner.QUORATE
            yield Inspection(each.use, None) if is_ours else each  # a line of Quorate would not help
    for refinement in declaration.refinements:  # a mapping from plain types is never compiled
        yield Inspection(Use.UNKNOWN, source.at_function(refinement.function))


def _declare_marked(declaration: Declaration) -> Declaration:
    """Declare the model again, with the marker in every `str` except its constants, which clients cannot change."""
    guesses = declaration.adapter.table if declaration.adapter else Guesses()
    marked = declare_written(declaration.model, guesses.with_marker(_MARKER, _list_samples(declaration)))
    return evolve(marked, constants=declaration.constants).without_lemmas()


def _collect_letters(declaration: Declaration) -> Letters | None:
    liveness = liveness_of(declaration, declaration.temporal, symmetry=False)
    return liveness.letters if liveness else None


def _list_uses(unit: Unit, sent: set[str]) -> Iterator[Inspection]:
    """Read the uses off a compiled model. `sent` has the marker, and the constants that clients send."""
    for operation, at, kind in unit.operands:
        if operation == "count":
            if _MARKER in _collect_strings(_list_keys(kind)):
                yield Inspection(Use.COUNTS, at)
        elif _MARKER in (strings := _collect_strings([kind])):
            order = Use.ORDERS if strings <= sent else Use.MIXES
            yield Inspection(Use.READS if operation == "read" else order, at)
    # A set or a dict compares its keys with each other. Those of the environment count where the spec reads them.
    keyed = (
        (source.at_node(file, node), key, key)
        for file, node, kind in unit.expression_types
        if owner_of(file) is not Owner.QUORATE
        for key in _list_keys(kind)
    )
    mixes: dict[tuple[int, int], bool] = {}
    for place, left, right in (*unit.comparisons, *keyed):
        if (pair := (id(left), id(right))) not in mixes:
            mixes[pair] = any(_MARKER in each and not each <= sent for each in _list_meetings(left, right))
        if mixes[pair]:
            yield Inspection(Use.MIXES, place)


def _list_meetings(left: FiniteType, right: FiniteType) -> Iterator[set[str]]:
    """Yield the strings that can meet at each position when values of two types are compared."""
    for first, second in product(options(left), options(right)):
        parts = direct_parts(first), direct_parts(second)
        pairs: Iterable[tuple[FiniteType, FiniteType]] = product(*parts)
        match first, second:
            case EnumType(), EnumType() if is_string(first) and is_string(second):
                yield _collect_strings([first, second])
            case RecordType(), RecordType():
                pairs = zip(*parts, strict=True) if first.cls is second.cls else ()
            case (TupleType(), TupleType()) | (MapType(), MapType()):
                pairs = zip(*parts, strict=False)
            case (MapType(), SeqType()) | (SeqType(), MapType()):  # a dict may also be a sequence of pairs
                pairs = product(_list_string_types([first]), _list_string_types([second]))
        for pair in pairs:
            yield from _list_meetings(*pair)


def _list_keys(kind: FiniteType) -> Iterator[FiniteType]:
    """Yield the type of the members of a set or a bag, or of the keys of a mapping."""
    for option in options(kind):
        match option:
            case SeqType(item=TupleType(items=[key, _])) if flavour(option) == DICT:
                yield key
            case MapType(key=key) | SetType(item=key) | BagType(item=key):
                yield key


def _list_string_types(kinds: Iterable[FiniteType]) -> list[EnumType]:
    return [part for part in all_parts(*kinds) if isinstance(part, EnumType) and is_string(part)]


def _collect_strings(kinds: Iterable[FiniteType]) -> set[str]:
    return {text for part in _list_string_types(kinds) for text in strings_of(part)}
