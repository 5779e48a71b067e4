"""Check whether any property kills a mutant.

A mutant's state budget is a multiple of the original's state count, and its search stops at the first
violation.

A mutant is killed if a property fails, a `sometimes` is not reached, or the spec raises. It is also killed if
it reaches no new states, but takes a new step beyond a field's type. The JSON schema `quorate.mutation/1`
calls a killed mutant `noticed`, and lists the functions that were left out under `unmutated`.

A library spec's survivors are rechecked with larger constants from `specs/models.toml`. Each survivor of a
cluster is also simulated beyond those constants, unless the original fails that simulation.
"""

import re
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from typing import Any

from attrs import evolve, frozen

from checker.checking.plan.budgets import MUTANT_STEPS
from checker.checking.plan.simulated_instances import drop_bounds
from checker.checking.plan.simulation import Simulation
from checker.checking.whole_check import check_with_recheck
from checker.compiler.compile_model import compile_model
from checker.compiler.ir.passes.pipeline import optimise
from checker.compiler.ir.program import RUNNING_MUTANT, Program
from checker.engine.declare import declare_tabulated
from checker.engine.reference.watchdog import Watchdog
from checker.engine.search.budget import Budget
from checker.engine.search.options import CheckOptions, Engine
from checker.engine.search.system import OutOfBudget
from checker.frontend.reader import declare_lowered, declare_written, has_processes
from checker.lang.errors import InternalError, QuorateError, SpecError
from checker.lang.goals import list_applicable_goals
from checker.lang.model import Model, constants_of
from checker.result.diagnostics import StopReason
from checker.result.mutation import Fate, MutantResult
from checker.result.result import Result
from checker.tools.mutate.mutant_schema import SavedGuesses, save_guesses, with_guesses
from checker.tools.mutate.mutants import Mutant, applied, mutated

SPARE_STATES = 1_000
"""Extra states added to each mutant's budget, because the original may be tiny."""

SMALL_STATES = 2_000
"""Up to this many states, an uncompiled mutant runs on the Python engine, because compiling would take longer."""

KILLING_ERRORS = ("action/raises", "property/raises", "refinement/raises")
"""The errors that kill a mutant whose coroutines are run. Any other may only be a limit of that engine."""

Constants = Mapping[str, Any]


@frozen
class MutationLimits:
    """Limits on mutation testing: each mutant gets `times` the original's states, and the run ends at `deadline`."""

    times: int = 3
    deadline: float | None = None  # a time.time() value, which is comparable across processes
    engine: Engine = "auto"

    @property
    def left_s(self) -> float | None:
        """The remaining seconds, or None without a deadline. Always positive, because a search checks its
        budget first.
        """
        return None if self.deadline is None else max(0.01, self.deadline - time.time())

    @property
    def is_over(self) -> bool:
        """True if the deadline has passed."""
        return self.deadline is not None and time.time() >= self.deadline


@frozen
class ReferenceRun:
    """The result of checking the unmutated model on one instance. Mutants are compared with it."""

    constants: Constants
    failing: frozenset[str]
    distinct: int
    """The number of states, or orbits under symmetry, that a search stores."""
    states: int
    """The number of states without symmetry reduction, as the manifest counts them."""
    is_native: bool = False
    """True if the native engine ran the search."""
    is_requested: bool = True
    """True for the requested constants, and false for another library instance."""
    bounds: frozenset[str] = frozenset()
    """The type bounds that some step would exceed."""
    guesses: SavedGuesses = None
    is_run: bool = False
    """True if the coroutines were run. Those of the mutants are then run too."""


def check_reference(
    cls: type[Any],
    constants: Constants,
    properties: Sequence[str] | None,
    budget: MutationLimits,
    stopped: Callable[[], bool] | None = None,
) -> tuple[ReferenceRun, Result]:
    """Check the unmutated model with the given constants, as a reference for its mutants."""
    model = cls(**constants)
    result = _check(model, properties, budget, None, stopped)
    assert result.states is not None
    distinct, states = result.states.distinct, result.states.represented or result.states.distinct
    failing, is_native = frozenset(_failing(result)), result.engine == "native"
    return ReferenceRun(
        constants,
        failing,
        distinct,
        states,
        is_native,
        bounds=_exceeded_bounds(result),
        guesses=save_guesses(model),
        is_run=result.engine == "tables" and has_processes(model),
    ), result


def check_mutant(
    cls: type[Any],
    mutant: Mutant,
    reference: ReferenceRun,
    properties: Sequence[str] | None,
    budget: MutationLimits,
    stopped: Callable[[], bool] | None = None,
    among: tuple[type[Any], int] | None = None,
) -> MutantResult:
    """Check a mutant on the instance of `reference`, and return the outcome.

    `among` is a model that combines many mutants, with this mutant's number in it. Large instances use that
    model, because it is compiled only once.
    """
    if budget.is_over or (stopped is not None and stopped()):
        return tried(mutant, "undecided", note="there was no time left")
    constants = reference.constants

    def search(model: Model[Any], *, is_compiled: bool) -> MutantResult:
        outcome = _search_mutant(
            model, mutant, reference, properties, budget, stopped, is_compiled=is_compiled
        )
        # A mutation in place changes the original too. With guessed types, equal programs prove nothing.
        is_comparable = reference.is_requested and not mutant.in_place and reference.guesses is None
        if outcome.fate != "same states" or not is_comparable:
            return outcome
        is_same = is_same_program(cls(**constants), mutated(cls, [mutant])(**constants))
        return tried(mutant, "same program") if is_same else outcome

    if among is not None and reference.is_native:
        model = with_guesses(among[0](**constants, **{RUNNING_MUTANT: among[1]}), reference.guesses)
        return search(model, is_compiled=True)
    with applied(cls, mutant) as mutant_cls:
        model = with_guesses(mutant_cls(**constants), reference.guesses)
        try:
            (declare_tabulated if reference.is_run else declare_lowered)(model)
        except SpecError as error:
            obstacle = error.problem.what
        else:
            return search(model, is_compiled=False)
    if not mutant.in_place:
        return tried(mutant, "undecided", note=f"internal error in the generated mutant: {obstacle}")
    killed = _run_unlowered(cls, mutant, reference, properties, evolve(budget, engine="asyncio"), stopped)
    return killed or tried(mutant, "undecided", note=f"the mutant cannot be compiled: {obstacle}")


def _search_mutant(
    model: Model[Any],
    mutant: Mutant,
    reference: ReferenceRun,
    properties: Sequence[str] | None,
    budget: MutationLimits,
    stopped: Callable[[], bool] | None,
    *,
    is_compiled: bool,
) -> MutantResult:
    if reference.is_run:
        budget = evolve(budget, engine="asyncio")
    elif reference.distinct <= SMALL_STATES and budget.engine == "auto" and not is_compiled:
        budget = evolve(budget, engine="python")
    try:
        result = _check(model, properties, budget, reference.distinct, stopped, skips_trial=is_compiled)
    except SpecError as error:
        is_our_limit = reference.is_run and error.problem.code not in KILLING_ERRORS
        if error.problem.code == "run/unfinished" or is_our_limit:
            return tried(mutant, "undecided", note=error.problem.what)
        return _killed_by(error, mutant)
    except InternalError as error:
        return tried(mutant, "undecided", note=f"internal error: {error}")
    if killers := [name for name in _failing(result) if name not in reference.failing]:
        note = "" if reference.is_requested else _format_constants(reference.constants)
        return tried(mutant, "noticed", killers, note)
    exceeded = _exceeded_bounds(result) - reference.bounds
    caps = exceeded & {bound.bound for bound in result.bounds_reached if bound.guessed}
    if reference.is_run and caps:
        return tried(mutant, "undecided", note=f"the search was cut off at `{min(caps)}`")
    if exceeded and result.stopped is None and _distinct(result) <= reference.distinct:
        return tried(mutant, "noticed", (f"the type of {min(exceeded)}",))
    if result.stopped is not None and result.stop_reason is not StopReason.STATE_LIMIT:
        return tried(mutant, "undecided", note=result.stopped)
    note = (
        "" if result.stopped is None else f"{result.stopped}, where the original has {reference.distinct:,}"
    )
    return tried(
        mutant, "same states" if _distinct(result) == reference.distinct else "other states", note=note
    )


def _run_unlowered(
    cls: type[Any],
    mutant: Mutant,
    reference: ReferenceRun,
    properties: Sequence[str] | None,
    budget: MutationLimits,
    stopped: Callable[[], bool] | None,
) -> MutantResult | None:
    """Return the result of a mutant that cannot be lowered, if a counterexample or an exception kills it.

    Running the coroutines can have more behaviours than the lowering, so the original must pass in the same way.
    """
    killed = None
    try:
        with applied(cls, mutant) as mutant_cls:
            result = _check(
                mutant_cls(**reference.constants), properties, budget, reference.distinct, stopped
            )
        killed = tried(mutant, "noticed", result.refuted) if result.refuted else None
    except QuorateError as error:
        if isinstance(error, SpecError) and error.problem.code == "action/raises":
            killed = _killed_by(error, mutant)
    if killed is not None:
        with suppress(QuorateError):
            original = _check(cls(**reference.constants), properties, budget, None, stopped)
            if original.stopped is None and not original.refuted:
                return killed
    return None


def _killed_by(error: SpecError, mutant: Mutant) -> MutantResult:
    return tried(mutant, "noticed", (f"error {error.problem.code}",), error.problem.what)


def _simulate(
    model: Model[Any],
    properties: Sequence[str] | None,
    budget: MutationLimits,
    stopped: Callable[[], bool] | None,
) -> tuple[Result | None, Simulation]:
    """Return a counterexample that the simulator finds, with any constants, and the simulation. Raises SpecError."""
    goals, watchdog = list_applicable_goals(model), Watchdog(budget.left_s, stopped)
    invariants = properties or [prop.name for prop in declare_written(model).properties]
    limit = Budget(timeout_s=budget.left_s)
    options = CheckOptions(properties=invariants, budget=limit, stopped=watchdog, explains=False)
    goals = {name: goal for name, goal in goals.items() if not properties or name in properties}
    simulation = Simulation(model, invariants, goals, options, constants_of(model))
    with suppress(OutOfBudget):
        return watchdog.run(lambda: simulation.run(MUTANT_STEPS)), simulation
    return None, simulation


def passes_simulation(
    model: Model[Any],
    properties: Sequence[str] | None,
    budget: MutationLimits,
    stopped: Callable[[], bool] | None,
) -> bool:
    """True if the simulator finds nothing in a cluster. Otherwise it would kill mutants that do no harm."""
    with suppress(SpecError):
        _, simulation = _simulate(model, properties, budget, stopped)
        return simulation.is_complete
    return False


def simulate_mutant(
    cls: type[Any],
    mutant: Mutant,
    reference: ReferenceRun,
    properties: Sequence[str] | None,
    budget: MutationLimits,
    stopped: Callable[[], bool] | None = None,
) -> MutantResult | None:
    """Return the result of a mutant of a cluster, if the simulator kills it."""
    try:
        with applied(cls, mutant) as mutant_cls:
            model = with_guesses(mutant_cls(**reference.constants), reference.guesses)
            result, simulation = _simulate(model, properties, budget, stopped)
    except SpecError as error:
        return None if error.problem.code == "run/unfinished" else _killed_by(error, mutant)
    if result is None:
        return None
    constants = dict(drop_bounds(result.larger_bounds[-1].constants, simulation.lifted))
    note = f"in a simulated run {_format_constants(constants)}"
    return tried(mutant, "noticed", result.refuted, note.strip())


def tried(mutant: Mutant, fate: Fate, by: Sequence[str] = (), note: str = "") -> MutantResult:
    """Build the result for a mutant."""
    at = mutant.at
    return MutantResult(
        method=mutant.title,
        operator=mutant.operator,
        text=mutant.text,
        instead=mutant.instead,
        file=None if at is None else at.file,
        line=None if at is None else at.line,
        fate=fate,
        by=tuple(by),
        note=note,
    )


def _check(
    model: Model[Any],
    properties: Sequence[str] | None,
    budget: MutationLimits,
    distinct: int | None,
    stopped: Callable[[], bool] | None,
    *,
    skips_trial: bool = False,
) -> Result:
    max_states = None if distinct is None else budget.times * distinct + SPARE_STATES
    watchdog = Watchdog(budget.left_s, stopped)
    options = CheckOptions(
        properties=properties,
        budget=Budget(max_states, timeout_s=budget.left_s),
        engine=budget.engine,
        stopped=watchdog,
        advice=False,  # it would declare and probe smaller instances of each mutant
        witnesses=False,
        explains=distinct is None,  # the original may have a mistake to report
        skips_trial=skips_trial,  # with engine="native", an obstacle would count as a kill
    )
    return watchdog.run(lambda: check_with_recheck(model, options))


def _failing(result: Result) -> list[str]:
    """Return the names of the properties that fail.

    Unreached `sometimes` properties count only if the search finished without any other violation.
    """
    if result.refuted or result.stopped is not None:
        return list(result.refuted)
    return [prop.name for prop in result.properties if prop.kind == "sometimes" and not prop.holds]


def _distinct(result: Result) -> int:
    """Return the number of states, or orbits, that a search visited."""
    assert result.states is not None
    return result.states.distinct


def _exceeded_bounds(result: Result) -> frozenset[str]:
    """Return the type bounds that some step would exceed. No property is evaluated beyond them."""
    return frozenset(reached.bound for reached in result.bounds_reached if reached.kind == "type")


def _format_constants(constants: Constants) -> str:
    return "with " + " ".join(f"{name}={value}" for name, value in constants.items()) if constants else ""


# -- equal programs -------------------------------------------------------------------------------


def is_same_program(first: Model[Any], second: Model[Any]) -> bool:
    """True if two models compile to the same program up to function names, so that the mutant is equivalent."""
    try:
        # Programs that are equal for guessed types may differ for wider ones.
        if declare_lowered(first).adapter:
            return False
        return _normal(first) == _normal(second)
    except QuorateError:
        return False  # a model that does not compile is compared by its states alone


@lru_cache(maxsize=2)  # the original is compared with each of its mutants
def _normal(model: Model[Any]) -> str:
    """Format a program without source locations or titles, numbering functions in order of first reference."""
    program = optimise(compile_model(declare_lowered(model)))
    bodies = {
        function.name: repr(evolve(function, name="", title="", doc="", at=None))
        for function in program.functions
    }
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
        initial=tuple(evolve(initialiser, at=None) for initialiser in program.initial),
        actions=tuple(evolve(action, at=None) for action in program.actions),
        properties=tuple(evolve(prop, at=None) for prop in program.properties),
        final=tuple(evolve(predicate, at=None) for predicate in program.final),
        boundary=tuple(evolve(predicate, at=None) for predicate in program.boundary),
    )
