"""`check`, `simulate` and `prove`: the whole pipeline as three functions.

from checker.api import check, prove, simulate
assert check(Raft(nodes=3)).holds
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, get_args

from attrs import evolve

from checker.checking.caveats import flag_unexpected_pass, lint_warnings
from checker.checking.choice import only_safety, select
from checker.checking.larger_bounds import with_larger_bounds
from checker.checking.one_check import run_check
from checker.checking.random_behaviours import RandomBehaviours
from checker.checking.task import checks_of as checks_of  # where released programs find it
from checker.explore.budget import Budget, ProgressSink
from checker.explore.options import (
    CheckOptions,
    Engine,
    Order,
    Walks,
    require_choice,
    require_integer,
    require_number,
)
from checker.explore.reference.watchdog import in_time
from checker.explore.storage import DiskOptions, RayOptions
from checker.explore.symmetry.naming import chosen_by_order
from checker.lang.declarations import Declaration, declare
from checker.lang.errors import SpecError
from checker.lang.model import Model, identify
from checker.result.places import locate
from checker.result.result import Result

if TYPE_CHECKING:
    from checker.proofs.attempt import Method
    from checker.result.proof import ProofSink


@in_time
def check(
    model: Model[Any] | Declaration,
    *,
    properties: Sequence[str] | None = None,
    lemmas: bool = False,
    search: Order = "bfs",
    max_states: int | None = None,
    max_depth: int | None = None,
    timeout_s: float | None = None,
    memory_gib: float | None = None,
    seed: int | None = None,
    engine: Engine = "auto",
    workers: int | None = None,
    compact_bits: int | None = None,
    symmetry: bool = True,
    deadlock: bool = True,
    keep_going: bool = False,
    name: str | None = None,
    progress: ProgressSink | None = None,
    stopped: Callable[[], bool] | None = None,
    temporal: bool = True,
    larger_bounds: bool | Collection[str] = False,
    disk: DiskOptions | str | Path | None = None,
    ray: RayOptions | str | None = None,
) -> Result:
    """Explore every reachable state of a model, or of what one declares, and judge its properties.

    `properties` names those to look at, all of them by default; "deadlock_freedom" is one, and "as_x.steps"
    is the refinement "as_x" without the fairness of its abstract model.  Lemmas are looked at only where they
    are named there, or all of them with `lemmas`.

    The search ends with the level of the first violation unless `keep_going`.  A budget that runs out
    gives a result whose verdict is `unknown`.  With a `seed`, either engine breaks ties in another order: the
    counts are the same, the counterexample may be another of the same length.  With `symmetry`, states
    that differ only in the names of identities are explored once for all of them.

    `engine="native"` compiles the spec to C; `workers` of its threads search, as many as there are
    processors unless told otherwise.  With `compact_bits` it keeps fingerprints of so many bits
    instead of states, and the result states the probability that one was missed.

    Without `temporal`, temporal properties and the fairness of refinements are left out.  With `larger_bounds`,
    a model that passes is checked with larger bounds as well, within a multiple of the states that it has: those
    bounds that have their defaults, or those that are named.  What is violated there is the result, with the
    constants that show it; `Result.larger_bounds` says what was tried.

    With `disk`, a folder, the search may need more than memory: its states lie there, and a search that a budget ends
    can be resumed, by `disk=DiskOptions(folder, resume=True)`.  With `ray`, the address of a cluster of Ray, the machines of
    that cluster search together.  Larger bounds are not tried in either case.

    Raises SpecError for a mistake in the spec and CallError for one in the call.
    """
    options = CheckOptions(
        properties=properties,
        lemmas=lemmas,
        search=search,
        budget=Budget(max_states, max_depth, timeout_s, memory_gib),
        seed=seed,
        engine=engine,
        workers=workers,
        compact_bits=compact_bits,
        symmetry=symmetry,
        deadlock=deadlock,
        temporal=temporal,
        keep_going=keep_going,
        name=name,
        progress=progress,
        stopped=stopped,
        disk=disk if disk is None or isinstance(disk, DiskOptions) else DiskOptions(Path(disk)),
        ray=RayOptions(ray) if isinstance(ray, str) else ray,
    )
    result = run_check(model, options)
    if larger_bounds and isinstance(model, Model) and disk is None and ray is None:
        result = with_larger_bounds(model, result, options, larger_bounds)
    return _remember(flag_unexpected_pass(result, model))


@in_time
def simulate(
    model: Model[Any],
    *,
    behaviours: int = 100,
    depth: int = 100,
    seed: int = 0,
    properties: Sequence[str] | None = None,
    lemmas: bool = False,
    timeout_s: float | None = None,
    memory_gib: float | None = None,
    engine: Engine = "auto",
    workers: int | None = None,
    deadlock: bool = True,
    name: str | None = None,
    progress: ProgressSink | None = None,
    stopped: Callable[[], bool] | None = None,
) -> Result:
    """Walk so many random behaviours of at most `depth` states and judge what they show.

    The verdict on a property that none of them violates is `sampled`, never that it holds.  The same
    seed gives the same behaviours with the same engine, whatever the number of workers.  The native
    engine keeps no states, so it counts no distinct ones.
    """
    options = CheckOptions(
        properties=properties,
        lemmas=lemmas,
        budget=Budget(timeout_s=timeout_s, memory_gib=memory_gib),
        seed=seed,
        engine=engine,
        workers=workers,
        deadlock=deadlock,
        name=name,
        progress=progress,
        stopped=stopped,
        walks=Walks(behaviours, depth),
    )
    simulation = RandomBehaviours.of(model, options)
    return _remember(simulation.judged(simulation.walk()))


@in_time
def prove(
    model: Model[Any],
    *,
    properties: Sequence[str] | None = None,
    method: Method = "auto",
    depth: int | None = None,
    timeout_s: float | None = None,
    query_timeout_s: float | None = None,
    memory_gib: float | None = None,
    seed: int = 0,
    find_lemmas: bool | None = None,
    emit: str | None = None,
    recheck: bool = False,
    any_size: bool = False,
    deadlock: bool = True,
    name: str | None = None,
    progress: ProofSink | None = None,
    stopped: Callable[[], bool] | None = None,
) -> Result:
    """Prove properties of a model with Z3: by induction, so for behaviours of any length.

    All `always` properties and lemmas of the model may help; `properties` names those to be proved, all of
    them by default.  What is not inductive is searched for in the reachable states, with `find_lemmas` (the
    default for "auto") given lemmas that are looked for, then tried over several states in a row and to a
    bounded `depth`.  Of a refinement "as_x" whose abstract model has fairness, "as_x.steps" is proved, and
    "as_x.fairness" stays unknown.  `emit` is a folder for the verification conditions as SMT-LIB 2; with
    `recheck` cvc5 is asked each of them as well.

    With `any_size` properties are proved for any number of members of each sort, and for any highest number of a type
    such as `Between(0, "max_ballot")`.  All other constants keep their values.

    Raises SpecError for a mistake in the spec, or what lies outside the subset of Python that can be
    compiled, and CallError for a mistake in the call.
    """
    from checker.proofs.any_size import proof_for_any_size
    from checker.proofs.api import ProofRequest, proof_of
    from checker.proofs.attempt import Method, Plan
    from checker.proofs.session import Session, memory_of
    from checker.temporal.refinement.step_property import proving

    require_choice("method", method, get_args(Method))
    require_integer("depth", depth, 1)
    require_integer("seed", seed)
    require_number("timeout_s", timeout_s, 0)
    require_number("query_timeout_s", query_timeout_s, 0)
    declaration = declare(model)
    lints = lint_warnings(declaration)
    for choice in chosen_by_order(declaration):
        raise SpecError(
            "subset/order",
            choice,
            why="A set has no order in the language, so a proof does not know which one is meant.",
            instead="Let a parameter of the action range over them.",
        )
    chosen = only_safety(
        select(declaration, properties, deadlock), properties, "a proof here is of invariants and steps"
    )

    refined = proving(declaration, chosen.refinements)
    request = ProofRequest(
        declaration=refined.declaration,
        selected=(*chosen.properties, *refined.added),
        deadlock=chosen.deadlock,
        all_lemmas=properties is None,
        spec=name or identify(type(model)),
        plan=Plan(method, depth, find_lemmas),
        search=CheckOptions(
            budget=Budget(memory_gib=memory_gib), keep_going=True, name=name, stopped=stopped
        ),
        emit=emit,
        recheck=recheck,
        refined=refined,
    )
    session = Session(seed, timeout_s, query_timeout_s, memory_of(memory_gib), progress, stopped)
    found = proof_for_any_size(request, session) if any_size else proof_of(request, session)
    lints = locate(lints, found.places)
    notes, warnings = (*found.notes, *chosen.notes, *lints), (*found.warnings, *lints)
    return _remember(flag_unexpected_pass(evolve(found, notes=notes, warnings=warnings), declaration))


recent: list[Result] = []
"""The last results since the current test began; the pytest plugin shows those that do not hold."""


def _remember(result: Result) -> Result:
    recent.append(result)
    del recent[:-32]
    return result
