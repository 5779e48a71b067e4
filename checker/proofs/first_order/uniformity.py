"""Check that a program is the same for all values of the free constants, apart from sizes and bounds.

The compiler works on one instance of a model. This module compiles a second instance, with different values
for all free constants, and compares the two programs. That stops values computed from the first instance from
leaking into a proof for any size.
"""

import builtins
import time
from collections.abc import Iterator
from contextlib import suppress
from itertools import chain, islice
from typing import Any, cast

import attrs

from checker.compiler.compile_model import translate
from checker.compiler.ir.nodes import Every
from checker.compiler.ir.passes.rewriting import root_expressions
from checker.compiler.ir.program import Program
from checker.compiler.ir.traversal import iter_subexpressions
from checker.frontend.bytecode import names_in
from checker.frontend.declared import Declaration
from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.lowering.reachable import Reachable
from checker.lang import source
from checker.lang.errors import QuorateError, SpecError
from checker.lang.plain import is_guessed, is_partial
from checker.lang.type_parts import all_parts, direct_parts
from checker.lang.types import Guess, IntType, MapType, SeqType, SetType, SortType
from checker.proofs.first_order.errors import CODE, INSTEAD
from checker.proofs.first_order.free_constants import FreeConstants, identifiers_in
from checker.proofs.guessed_types import declare_like, share_guesses, widen_for_stores
from checker.proofs.lemmas.awaits import step_titles

IGNORED_FIELDS = ("at", "doc", "text", "sources")
"""The fields that are ignored in the comparison: source locations and source text."""

BOUNDS = ("low", "high", "limit", "capacity", "max_count")
"""The fields of a type that are computed from the text of its bounds."""

PROBES = (*range(33), *(1 << power for power in range(6, 14)), 10_000)
"""The values of free constants that are tried to see whether the model's other constants change."""

SLOW_CONSTRUCTOR_S = 0.5
"""Probing stops once a construction takes this much CPU time, since a validator may enumerate all quorums."""


def require_uniform(declaration: Declaration, program: Program, free: FreeConstants) -> None:
    """Raise SpecError if the program depends on the values of free constants.

    Both instances get the same guessed types. Raises Outgrown if the model must be declared again for that.
    """
    require_independent_constants(declaration.model, free)
    _require_written_keys(program)
    _require_checked_expressions(declaration)
    other = _other_instance(declaration, free)
    share_guesses(declaration, other)
    compiler, other_program = translate(other)
    if isinstance(other_program, SpecError):
        raise other_program
    widen_for_stores(declaration, compiler.unit)
    comparison = _Comparison(free)
    for part in ("state", "initial", "actions", "properties", "final", "boundary", "functions"):
        original, variant = getattr(program, part), getattr(other_program, part)
        if not comparison.matches(original, variant):
            changed = comparison.first_difference(original, variant)
            at, name = getattr(changed, "at", None), getattr(changed, "title", getattr(changed, "name", part))
            is_helper = part == "functions" and lowering_of(declaration.model) is not None
            subject = (
                "this code"
                if is_helper
                else f"the definition of `{step_titles(declaration).get(name, name)}`"
            )
            raise SpecError(
                CODE,
                f"{subject} depends on the value of {', '.join(free.names)}",
                why="A proof for any size needs the same program for all values of these constants.",
                instead=INSTEAD,
                at=at,
            )


def _require_checked_expressions(declaration: Declaration) -> None:
    """Raise SpecError if the program omits an expression that may raise. Only a replay of one instance evaluates it."""
    lowering = lowering_of(declaration.model)
    if lowering is not None and lowering.unchecked:
        raise SpecError(
            CODE,
            "a proof for any size cannot tell whether this expression raises, or gives a valid delay",
            why="It needs a float or another value that the state does not store, so only small instances evaluate it.",
            instead="Compute it from integers, divide only by a constant, or log the operands instead.",
            at=lowering.unchecked[0],
        )


def _require_written_keys(program: Program) -> None:
    """Raise SpecError if a set or a total map ranges over a guessed type, which would make it infinite."""
    bodies = [*root_expressions(program), *(function.body for function in program.functions)]
    for node in chain.from_iterable(map(iter_subexpressions, bodies)):
        is_total = isinstance(node.type, MapType) and not is_partial(node.type)
        keys = direct_parts(node.type)[:1] if is_total or isinstance(node, Every) else ()
        if any(
            isinstance(part, IntType | SeqType | SetType) and is_guessed(part) for part in all_parts(*keys)
        ):
            raise SpecError(
                CODE,
                "the keys of this map have no written bounds",
                why="A Map has an entry for every value of its key type, and a plain `int` has infinitely many.",
                instead='Use a dict, or bound the keys: Annotated[int, Between(0, "limit")].',
                at=node.at,
            )


def require_independent_constants(model: Any, free: FreeConstants) -> None:
    """Raise SpecError if the model's constructor may compute a fixed constant from a free one.

    The proof would wrongly keep that constant's current value at every size.
    """
    cls = type(model)
    fixed = [field for field in attrs.fields(cls) if field.name not in free]
    harmless = {*(field.name for field in fixed), *vars(builtins)} - {"getattr", "vars", *free.names}
    computed = [
        f"the default of `{field.name}`"
        for field in fixed
        if getattr(field.default, "takes_self", False) and not _names(field.default.factory) <= harmless
    ]
    computed += [
        f"the converter of `{field.name}`"
        for field in fixed
        if getattr(field.converter, "takes_self", False) and not _names(field.converter.converter) <= harmless
    ]
    hooks = [
        vars(owner)["__attrs_post_init__"] for owner in cls.__mro__ if "__attrs_post_init__" in vars(owner)
    ]
    computed += [
        "a constant that `__attrs_post_init__` sets"
        for hook in (*hooks, *Reachable(hooks, [cls]).functions)
        if "__setattr__" in _names(hook)
    ]
    computed = computed or [f"`{name}`" for name in islice(_changing_constants(model, free), 1)]
    if computed:
        raise SpecError(
            CODE,
            f"{computed[0]} may depend on {', '.join(free.names)}",
            why="A proof for any size keeps the value of every other constant, so it would not cover the larger instances.",
            instead="Compute the value in a method, or make it a constant with a condition: "
            'Annotated[int, Provided("2 * quorum > nodes")].',
            at=source.at_class(cls),
        )


def _changing_constants(model: Any, free: FreeConstants) -> Iterator[str]:
    """Rebuild the model with other values for its free constants, and yield the fixed constants that change."""
    fields = attrs.fields(type(model))
    fixed = [field.name for field in fields if field.name not in free]
    varied = [field.alias for field in fields if field.init and field.name in free]
    given = {field.alias: getattr(model, field.name) for field in fields if field.init}
    # A constructor might compute a constant only when the caller omits it.
    required = {
        field.alias: given[field.alias]
        for field in fields
        if field.init and (field.name in free or field.default is attrs.NOTHING)
    }
    for arguments in (given, required):
        first = None
        for names in ([], varied, *([name] for name in varied)):
            for other in _probe(type(model), arguments, names):
                first = other if first is None else first
                yield from (name for name in fixed if getattr(other, name) != getattr(first, name))


def _probe(cls: type[Any], arguments: dict[str, Any], names: list[str]) -> Iterator[Any]:
    """Construct the model once per value in `PROBES`, passing that value for every argument in `names`.

    Yield the resulting instances, skipping values that the constructor rejects.
    """
    for value in PROBES if names else PROBES[:1]:
        started = time.thread_time()
        with suppress(Exception):  # a spec's constructor may raise anything
            yield cls(**{**arguments, **dict.fromkeys(names, value)})
        if time.thread_time() - started > SLOW_CONSTRUCTOR_S:
            return


def _names(function: Any) -> set[str]:
    """Return the names that a function's code uses. If it has no code object, assume that it uses `__setattr__`."""
    code = getattr(function, "__code__", None)
    return {"__setattr__"} if code is None else {*names_in(code), *code.co_freevars}


def _other_instance(declaration: Declaration, free: FreeConstants) -> Declaration:
    """Return the model with a different value for each free constant."""
    model = cast(Any, declaration.model)
    fields = attrs.fields(type(model))
    values = {field.alias or field.name: getattr(model, field.name) for field in fields}
    failed: QuorateError | Exception | None = None
    for step in (1, -1):  # a constant may already be at the maximum of its type
        other = {
            name: value + (1 if name in free.sizes else step)
            for name, value in values.items()
            if name in free
        }
        try:
            return declare_like(type(model)(**{**values, **other}), declaration)
        except Exception as error:  # a spec's constructor may raise anything
            failed = error
    raise SpecError(
        CODE,
        f"`{type(model).__name__}` does not allow every value of {', '.join(free.names)}: {failed}",
        why="A proof for any size covers all of these values.",
        instead=INSTEAD,
    )


@attrs.frozen
class _Comparison:
    """Compares parts of two programs, apart from the sizes and bounds that depend on free constants."""

    free: FreeConstants
    _known: dict[tuple[int, int], bool] = attrs.field(init=False, factory=dict)
    """The results by the ids of two parts, which their programs keep alive. Most nodes share a few large types."""

    def matches(self, left: Any, right: Any) -> bool:
        """True if two parts are the same."""
        key = id(left), id(right)
        if key not in self._known:
            self._known[key] = self._compare(left, right)
        return self._known[key]

    def first_difference(self, original: Any, variant: Any) -> Any:
        """Return the first item of a tuple that differs in its variant, or None."""
        pairs = zip(original, variant, strict=False) if isinstance(original, tuple) else ()
        return next((a for a, b in pairs if not self.matches(a, b)), None)

    def _compare(self, left: Any, right: Any) -> bool:
        if isinstance(left, tuple) and isinstance(right, tuple):
            return len(left) == len(right) and all(map(self.matches, left, right))
        if type(left) is not type(right):
            return False
        if isinstance(left, SortType):
            return left.cls is right.cls
        if isinstance(left, SetType) and all(
            x.capacity is None or x.guess is not Guess.NONE for x in (left, right)
        ):
            # Only an instance with many possible members guesses a capacity, and the proof ignores that.
            return left.mutable == right.mutable and self.matches(left.item, right.item)
        if not attrs.has(type(left)):
            return left is right or bool(left == right)
        text = self._free_text(left)
        ignored = (*IGNORED_FIELDS, *BOUNDS) if text else IGNORED_FIELDS
        return text == self._free_text(right) and all(
            self.matches(getattr(left, field.name), getattr(right, field.name))
            for field in attrs.fields(type(left))
            if field.name not in ignored
        )

    def _free_text(self, value: Any) -> str:
        """Return the source text of a part if it mentions a free constant."""
        text: str = getattr(value, "text", "")
        return text if any(name in self.free for name in identifiers_in(text)) else ""
