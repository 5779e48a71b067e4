"""Takes a model through a proof: prepares it, chooses the prover, and adds the caveats to the result."""

import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any

from attrs import evolve, frozen

from checker.checking.caveats import flag_unexpected_pass, lint_warnings, proof_warnings
from checker.checking.lowered_only import require_lowered
from checker.checking.plan.recheck import Check
from checker.checking.plan.simulation import can_simulate
from checker.checking.plan.unrun_code import warn_of_unrun_lines
from checker.checking.python_search import search_by_python
from checker.checking.refinement_bounds import warn_of_unmatched_steps
from checker.checking.selection import only_safety, select
from checker.checking.task import Task
from checker.engine.search.behaviour import collecting_young_objects
from checker.engine.search.budget import Budget
from checker.engine.search.options import CheckOptions
from checker.engine.search.system import OutOfBudget
from checker.engine.symmetry.named_members import order_dependent_choices
from checker.engine.temporal.refinement.step_property import prepare_refinements
from checker.frontend.declared import Declaration
from checker.lang.cluster import Cluster
from checker.lang.errors import SpecError
from checker.lang.guesses import restart_if_outgrown
from checker.lang.model import Model
from checker.lang.node_handlers import parts_of
from checker.proofs.any_size import proof_for_any_size
from checker.proofs.api import ProofRequest, proof_of
from checker.proofs.assumptions import withdraw_if_sampled
from checker.proofs.attempt import Plan
from checker.proofs.beyond_induction import search_beyond_proof
from checker.proofs.clusters.prover import prove_cluster
from checker.proofs.evidence import warn_of_gaps_in_recheck
from checker.proofs.first_order.logic import forget_unused
from checker.proofs.lemmas.await_names import require_known_awaits
from checker.proofs.session import Session
from checker.result.diagnostics import Diagnostic
from checker.result.places import locate
from checker.result.result import Result

SATURATED_STATES = 200
"""Maximum number of states in the search that precedes a proof for any size."""

WIDENING_STATES = 5_000
"""State limit of the search that widens guessed types before a proof."""


@frozen
class ProofOptions:
    """The arguments of `prove` that its session does not hold."""

    name: str
    properties: Sequence[str] | None
    plan: Plan
    memory_gib: float | None
    emit: str | None
    deadlock: bool
    any_size: bool
    recheck: bool


@collecting_young_objects()
def run_proof(
    model: Model[Any], options: ProofOptions, session: Session, warnings: Sequence[Diagnostic]
) -> Result:
    """Prove a model, and add `warnings` to the result. Raises Outgrown if it has widened a guessed type."""
    forget_unused()
    declaration, any_size = require_lowered(model, "A proof"), options.any_size
    lints = lint_warnings(declaration)
    _reject_order_dependence(declaration)
    if not isinstance(model, Cluster):
        _widen_guessed_types(declaration, session, any_size=any_size)
    request, notes = _build_request(declaration, options, session)

    @restart_if_outgrown
    def widen() -> ProofRequest:
        nonlocal declaration, request  # the caveats below must be those of the types that are proved
        declaration = require_lowered(model, "A proof")
        _widen_guessed_types(declaration, session, any_size=False)
        request = _build_request(declaration, options, session)[0]
        return request

    if isinstance(model, Cluster):
        result = prove_cluster(request, session, widen, any_size=any_size)
    elif any_size:
        result = proof_for_any_size(request, session)
    else:
        result = proof_of(request, session)
    result = _add_caveats(result, notes, (*lints, *proof_warnings(declaration, result), *warnings))
    if result.limits and result.has_passed:
        with suppress(OutOfBudget):
            result = _add_caveats(result, (), [*_warn_of_steps_beyond(model, request, session)])
    result = search_beyond_proof(request, session, result)
    result = withdraw_if_sampled(declaration, result, any_size=any_size)
    if options.recheck:
        result = _add_caveats(result, (), tuple(warn_of_gaps_in_recheck(result)))
    return flag_unexpected_pass(result, declaration)


def _warn_of_steps_beyond(model: Model[Any], request: ProofRequest, session: Session) -> Iterator[Diagnostic]:
    """Yield the gaps that the bounds of a proof leave."""
    options = request.search.with_budget(timeout_s=session.seconds_left())
    if request.refined:
        yield from warn_of_unmatched_steps(request.refined.mappings.values(), (), options.start_meter().poll)
    if parts_of(type(model)) and can_simulate(model):
        yield from warn_of_unrun_lines(Check(model, options, {}, time.monotonic()), free=True, unrun=None)


def _build_request(
    declaration: Declaration, options: ProofOptions, session: Session
) -> tuple[ProofRequest, Sequence[Diagnostic]]:
    """Return the request for the selected properties, and the notes about those that a proof skips."""
    names = options.properties
    network_lemmas = tuple(name for name in declaration.network_lemmas if name in (names or ()))
    others = None if names is None else [name for name in names if name not in network_lemmas]
    selection = select(declaration, others, options.deadlock)
    selection = only_safety(selection, names, "a proof covers only safety; use `quorate check`")
    refined = prepare_refinements(declaration, selection.refinements)
    require_known_awaits(declaration)
    budget = Budget(memory_gib=options.memory_gib)
    request = ProofRequest(
        declaration=refined.declaration,
        selected=(*selection.properties, *refined.added),
        deadlock=selection.deadlock,
        all_lemmas=names is None,
        spec=options.name,
        plan=options.plan,
        search=CheckOptions(budget=budget, keep_going=True, name=options.name, stopped=session.stopped),
        emit=options.emit,
        recheck=options.recheck,
        refined=refined,
        network_lemmas=network_lemmas,
    )
    return request, selection.notes


def _widen_guessed_types(declaration: Declaration, session: Session, *, any_size: bool) -> None:
    """Raise Outgrown until the guessed types hold every reachable value, or have reached their caps.

    A solver cannot notice that a guess is too narrow, so a search has to.
    """
    if declaration.adapter is None or not declaration.adapter.guesses:
        return
    if any_size:  # only strings and classes are left to find, and a proof fails if it lacks one
        declaration.adapter.saturate()
    budget = Budget(SATURATED_STATES if any_size else WIDENING_STATES, timeout_s=session.seconds_left())
    options = CheckOptions(budget=budget, engine="python", symmetry=not any_size, stopped=session.stopped)
    task = Task(declaration, (), options, options.start_meter(), deadlock=False)
    try:
        is_complete = search_by_python(task).exploration.complete
    except SpecError:  # the proof reports it
        is_complete = False
    if any_size or not is_complete:
        declaration.adapter.saturate()


def _reject_order_dependence(declaration: Declaration) -> None:
    """Raise SpecError if the spec depends on the iteration order of a set."""
    choice = next(iter(order_dependent_choices(declaration)), None)
    if choice is not None:
        raise SpecError(
            "subset/order",
            choice,
            why="A set has no order in the language, so a proof cannot tell which element is chosen.",
            instead="Make the choice a parameter of the action.",
        )


def _add_caveats(result: Result, notes: Sequence[Diagnostic], warnings: Sequence[Diagnostic]) -> Result:
    """Add notes and warnings to a result. Warnings are listed among the notes too."""
    warnings = locate(warnings, result.places)
    return evolve(result, notes=(*result.notes, *notes, *warnings), warnings=(*result.warnings, *warnings))
