"""Searches a mutant for a property that notices the change.

The budget of a mutant is a multiple of the states of the original, and its search ends at the first violation.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from typing import Any

from attrs import evolve, frozen

from checker.api import check
from checker.changes.mutants import Mutant, mutated
from checker.compiler.compile_model import compile_model
from checker.compiler.ir.passes.pipeline import optimised
from checker.compiler.ir.program import RUNNING, Program
from checker.diagnostics import StopReason
from checker.explore.options import Engine
from checker.lang.declarations import declare
from checker.lang.errors import InternalError, QuorateError, SpecError
from checker.lang.model import Model
from checker.native.flags import quickly
from checker.result.mutation import Fate, Tried
from checker.result.result import Result

SPARE_STATES = 1_000
"""What a mutant may have beside a multiple of the states of the original, which may be tiny."""

SMALL_STATES = 2_000
"""Up to so many states of the original CPython searches a mutant that has no library yet: compiling would take longer."""

LARGE_STATES = 200_000
"""From so many states on a mutant is worth a library that takes long to compile, and searches faster."""

LARGE_TOGETHER = 30_000
"""The same where one library serves many mutants."""

Constants = Mapping[str, Any]


@frozen
class MutationLimits:
    """What may be spent: so many times the states of the original on each mutant, and a time when all is over."""

    times: int = 3
    deadline: float | None = None  # as time.time() counts, which processes have in common
    engine: Engine = "auto"

    @property
    def left_s(self) -> float | None:
        """The seconds that are left, and never none at all: a search begins with looking at its budget."""
        return None if self.deadline is None else max(0.01, self.deadline - time.time())

    def on(self, engine: Engine) -> MutationLimits:
        """The same on an engine, unless somebody has chosen one."""
        return evolve(self, engine=engine) if self.engine == "auto" else self

    @property
    def is_over(self) -> bool:
        """Whether no time is left."""
        return self.deadline is not None and time.time() >= self.deadline


@frozen
class Usual:
    """What checking the original gives with some constants: the properties that fail, and how many states there are."""

    constants: Constants
    failing: frozenset[str]
    distinct: int
    """States, or orbits: what a search has to store."""
    states: int
    """States without symmetry, as the manifest counts them."""
    is_native: bool = False
    """Whether generated code searched them."""
    asked: bool = True
    """Whether these are the constants that were asked for, and no others of the library."""
    bounds: frozenset[str] = frozenset()
    """The bounds of types that some step would leave."""


def usual(
    cls: type[Any],
    constants: Constants,
    properties: Sequence[str] | None,
    budget: MutationLimits,
    stopped: Callable[[], bool] | None = None,
) -> tuple[Usual, Result]:
    """The original with some constants: its mutants are compared with that."""
    with quickly():
        found = _checked(cls(**constants), properties, budget, None, stopped)
    assert found.states is not None
    distinct, states = found.states.distinct, found.states.represented or found.states.distinct
    failing, is_native = frozenset(_failing(found)), found.engine == "native"
    return Usual(constants, failing, distinct, states, is_native, bounds=_left(found)), found


def survival(
    cls: type[Any],
    mutant: Mutant,
    sizes: Sequence[Usual],
    properties: Sequence[str] | None,
    budget: MutationLimits,
    stopped: Callable[[], bool] | None = None,
    among: tuple[type[Any], int] | None = None,
) -> Tried:
    """What becomes of a mutant, with each of these constants until something notices.

    `among` is a model that holds many mutants, and the number of this one: large sizes are searched in it, for it has to be
    compiled only once.
    """
    made = mutated(cls, [mutant])
    fate: Fate = "same states"
    notes: list[str] = []
    wanted = next((one.constants for one in sizes if one.asked), None)
    for number, size in enumerate(sizes):
        if budget.is_over or (stopped is not None and stopped()):
            return tried(mutant, "undecided", note="there was no time left")
        model = made(**size.constants)
        try:
            declare(model)
        except SpecError as error:
            return tried(mutant, "undecided", note=f"a fault of Quorate, which wrote {error.problem.what}")
        try:
            within = budget
            if among is not None and size.is_native:
                model, within = among[0](**size.constants, **{RUNNING: among[1]}), budget.on("native")
            elif size.distinct <= SMALL_STATES:
                within = budget.on("python")
            is_small = size.distinct < (LARGE_STATES if among is None else LARGE_TOGETHER)
            with quickly(is_small):
                found = _checked(model, properties, within, size.distinct, stopped)
        except SpecError as error:
            return tried(mutant, "noticed", (f"error {error.problem.code}",), note=error.problem.what)
        except InternalError as error:
            return tried(mutant, "undecided", note=f"a fault of Quorate: {error}")
        noticed = [name for name in _failing(found) if name not in size.failing]
        if noticed:
            return tried(mutant, "noticed", noticed, note="" if size.asked else _shown(size.constants))
        left = _left(found) - size.bounds
        if left and found.stopped is None and _distinct(found) <= size.distinct:
            return tried(mutant, "noticed", (f"the type of {sorted(left)[0]}",))
        if found.stopped is not None and found.stop_reason is not StopReason.STATE_LIMIT:
            return tried(mutant, "undecided", note=found.stopped)
        if found.stopped is not None:
            notes.append(f"{found.stopped}, where the original has {size.distinct:,}")
        if _distinct(found) != size.distinct:
            fate = "other states"
        elif wanted is not None and number == 0 and is_same_program(cls(**wanted), made(**wanted)):
            return tried(mutant, "same program")
    return tried(mutant, fate, note="; ".join(notes))


def tried(mutant: Mutant, fate: Fate, by: Sequence[str] = (), note: str = "") -> Tried:
    """A mutant with what became of it."""
    method, at = mutant.method, mutant.at
    return Tried(
        method=f"{method.owner.__name__}.{method.name}",
        operator=mutant.operator,
        text=mutant.text,
        instead=mutant.instead,
        file=None if at is None else at.file,
        line=None if at is None else at.line,
        fate=fate,
        by=tuple(by),
        note=note,
    )


def _checked(
    model: Model[Any],
    properties: Sequence[str] | None,
    budget: MutationLimits,
    distinct: int | None,
    stopped: Callable[[], bool] | None,
) -> Result:
    return check(
        model,
        properties=properties,
        max_states=None if distinct is None else budget.times * distinct + SPARE_STATES,
        timeout_s=budget.left_s,
        engine=budget.engine,
        stopped=stopped,
    )


def _failing(found: Result) -> list[str]:
    """The properties that a check does not pass: violated ones, or else what a whole search has not reached."""
    violated = refuted(found)
    if violated or found.stopped is not None:
        return violated
    return [one.name for one in found.properties if one.kind == "sometimes" and not one.holds]


def refuted(found: Result) -> list[str]:
    """The violated properties that have a counterexample; a `sometimes` has none, and ends no search."""
    return [one.name for one in found.violated if one.kind != "sometimes"]


def _distinct(found: Result) -> int:
    """How many states, or orbits, a search saw."""
    assert found.states is not None
    return found.states.distinct


def _left(found: Result) -> frozenset[str]:
    """The bounds of types that some step would leave: no property sees the state beyond."""
    return frozenset(one.bound for one in found.bounds_reached if one.kind == "type")


def _shown(constants: Constants) -> str:
    return "with " + " ".join(f"{name}={value}" for name, value in constants.items()) if constants else ""


# -- equal programs -------------------------------------------------------------------------------


def is_same_program(one: Model[Any], other: Model[Any]) -> bool:
    """Whether two models mean the same to the compiler, whatever their functions are called."""
    try:
        return _normal(one) == _normal(other)
    except QuorateError:
        return False  # what cannot be compiled is compared by its states alone


@lru_cache(maxsize=2)  # the original is compared with each of its mutants
def _normal(model: Model[Any]) -> str:
    """A program as text, without places in files and titles; functions are numbered as they are first named."""
    program = optimised(compile_model(declare(model)))
    bodies = {one.name: repr(evolve(one, name="", title="", doc="", at=None)) for one in program.functions}
    numbers: dict[str, int] = {}

    def numbered(word: re.Match[str]) -> str:
        return f"function={numbers.setdefault(word[1], len(numbers))}"

    texts = [re.sub(r"function='(\w+)'", numbered, repr(_bare(program)))]
    while len(texts) <= len(numbers):
        texts.append(re.sub(r"function='(\w+)'", numbered, bodies[list(numbers)[len(texts) - 1]]))
    return "\n".join(texts)


def _bare(program: Program) -> Program:
    return evolve(
        program,
        name="",
        sources=(),
        functions=(),
        initial=tuple(evolve(one, at=None) for one in program.initial),
        actions=tuple(evolve(one, at=None) for one in program.actions),
        properties=tuple(evolve(one, at=None) for one in program.properties),
        final=tuple(evolve(one, at=None) for one in program.final),
        boundary=tuple(evolve(one, at=None) for one in program.boundary),
    )
