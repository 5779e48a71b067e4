"""The main entry points: `check`, `simulate` and `prove`.

from quorate import check, prove, simulate
assert check(Raft(nodes=3)).holds
"""

import time
from collections.abc import Callable, Collection, Sequence
from functools import cache, partial, wraps
from pathlib import Path
from typing import Any, cast, get_args

from checker.checking.accepted import apply_acceptance
from checker.checking.caveats import with_packages
from checker.checking.random_behaviours import RandomBehaviours
from checker.checking.selection import skip_consistency_models
from checker.checking.whole_check import check_with_recheck
from checker.compiler.translations import translating_once
from checker.engine.reference.watchdog import with_watchdog
from checker.engine.search.budget import Budget, ProgressSink
from checker.engine.search.options import (
    CheckOptions,
    Engine,
    Order,
    Walks,
    require_choice,
    require_integer,
    require_number,
)
from checker.engine.search.storage import DiskOptions, RayOptions
from checker.frontend.declared import Declaration
from checker.frontend.processes import is_lowering_obstacle
from checker.frontend.reader import has_processes
from checker.lang.errors import Problem, SpecError
from checker.lang.guesses import restart_if_outgrown
from checker.lang.model import Model, identify
from checker.result.proof import MethodChoice, ProofSink
from checker.result.result import Result


def _publish[**P](run: Callable[P, Result]) -> Callable[P, Result]:
    """Decorate a function whose first parameter is a model, so that it gives the verdict that a command would."""

    @wraps(run)
    def public(*args: P.args, **kwargs: P.kwargs) -> Result:
        model = args[0] if args else kwargs["model"]
        cls = type(model.model if isinstance(model, Declaration) else model)
        return apply_acceptance(run(*args, **kwargs), cls)

    return public


@_publish
@with_watchdog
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
    larger_bounds: bool | Collection[str] | None = None,
    disk: DiskOptions | str | Path | None = None,
    ray: RayOptions | str | None = None,
    unbounded_network: bool = False,
    any_crashes: bool = False,
    before_recheck: Callable[[Result], None] | None = None,
) -> Result:
    """Explore every reachable state of a model (or of its declaration) and check its properties.

    `properties` selects the properties to check; the default is all of them. "deadlock_freedom" counts as a
    property, and "as_x.steps" is the refinement "as_x" without the abstract model's fairness. Lemmas are
    checked only if they are named in `properties` or `lemmas` is true.

    Unless `keep_going` is true, the search stops after the level that contains the first violation. If a
    budget runs out, the verdict is `unknown`. A `seed` changes the order in which either engine breaks ties:
    the state counts stay the same, but you may get a different counterexample of the same length. With
    `symmetry`, states that differ only by a permutation of identities are explored once.

    `engine="native"` compiles the spec to C and searches with `workers` threads, by default one per
    processor. `compact_bits` stores fingerprints of that many bits instead of full states, and the result
    reports the probability that a state was missed.

    `temporal=False` skips temporal properties and the fairness part of refinements. With `larger_bounds`, a
    model that passes is checked again with raised bounds: exhaustively if it is small, else by random walks.
    By default that happens if one search would leave a gap: for node classes, goals, instances that `@tolerates`
    declares, and actions that were not taken. `True` raises the bounds that still have their default values; a collection of names raises those bounds.
    A violation found this way becomes the result, with the constants that expose it. `Result.larger_bounds`
    lists the attempts. They include the instances that `@tolerates` declares and, for a `Cluster` whose
    `max_in_flight` may be raised, searches on an unbounded network. `before_recheck` is called with the passing
    result before they start. Without other limits, the first search of a cluster then has a budget; if that is too
    small, the result is that of the unbounded network, with a warning, or else unknown.

    `disk` is a folder in which to store states, so that the search can outgrow memory. If a budget stops such
    a search, resume it with `disk=DiskOptions(folder, resume=True)`. `ray` is the address of a Ray cluster to
    distribute the search over. Both options disable `larger_bounds`.

    `unbounded_network` checks the safety properties of a `Cluster` under any loss, duplication, reordering and
    delay of messages, and `any_crashes` also under any number of crashes. `Result.cluster` says what was covered.
    It needs a C compiler. `larger_bounds` then applies only if some property is left to the bounded search.

    Raises SpecError for an error in the spec and CallError for invalid arguments.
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
        unbounded_network=unbounded_network,
        any_crashes=any_crashes,
    )
    return _remember(model, check_with_recheck(model, options, larger_bounds, before_recheck))


@with_watchdog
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
    """Check the properties on `behaviours` random walks of at most `depth` states each.

    A property that no walk violates gets the verdict `sampled`, which is not a pass. For a given engine, the
    same seed produces the same walks regardless of the number of workers. The native engine stores no states,
    so it does not count distinct states.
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
    start_meter = cache(options.start_meter)  # all attempts share one budget

    @restart_if_outgrown
    def attempt(obstacles: tuple[Problem, ...]) -> Result:
        simulation = RandomBehaviours.of(model, options, start_meter(), obstacles)
        return simulation.build_result(simulation.walk())

    try:
        return _remember(model, attempt(()))
    except SpecError as error:  # a walk may be the first to meet an obstacle
        if engine not in ("auto", "python") or not (is_lowering_obstacle(error) and has_processes(model)):
            raise
        obstacles = error.problems
    return _remember(model, attempt(obstacles))


@_publish
@with_watchdog
@translating_once()
def prove(
    model: Model[Any],
    *,
    properties: Sequence[str] | None = None,
    method: MethodChoice = "auto",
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
    """Prove properties of a model by induction with Z3, for behaviours of any length.

    `properties` selects the properties to prove; the default is all of them. Every `always` property and
    lemma of the model may be used in the inductive invariant. If a property is not inductive, the prover
    first searches the reachable states for a violation, then tries to infer lemmas (`find_lemmas`, on by
    default for the method "auto"), and finally tries k-induction and bounded model checking up to `depth`.
    For a refinement "as_x" whose abstract model has fairness, "as_x.steps" is proved and "as_x.fairness"
    stays unknown. `emit` is a folder to which the verification conditions are written in SMT-LIB 2. `recheck`
    also checks each condition with cvc5. For node classes, lemmas are derived from simulated runs, and the proof
    for any size comes first; `find_lemmas=True` then adds the slower search.

    With `any_size`, the proof covers every size of each sort and every upper bound of a type such as
    `Between(0, "max_ballot")`. All other constants keep their values. For a `Cluster`, it also covers any
    number of messages in flight, and of crashes and requests if it can; `Proof.any_bound` names those.

    Raises SpecError for an error in the spec or for Python outside the compilable subset, and CallError for
    invalid arguments.
    """
    from checker.proofs.attempt import Plan
    from checker.proofs.pipeline import ProofOptions, run_proof
    from checker.proofs.session import Session, memory_of

    require_choice("method", method, get_args(MethodChoice))
    require_integer("depth", depth, 1)
    require_integer("seed", seed)
    require_number("timeout_s", timeout_s, 0)
    require_number("query_timeout_s", query_timeout_s, 0)
    began = time.monotonic()  # widening a guessed type counts towards the timeout
    name = name or identify(type(model))
    model, skipped = skip_consistency_models(model, properties)
    plan = Plan(method, depth, find_lemmas)
    options = ProofOptions(
        name, properties, plan, memory_gib, emit, deadlock=deadlock, any_size=any_size, recheck=recheck
    )

    @restart_if_outgrown
    def attempt() -> Result:
        session = Session(seed, timeout_s, query_timeout_s, memory_of(memory_gib), progress, stopped, began)
        return run_proof(model, options, session, skipped)

    return _remember(model, attempt())


def _unpublish[**P](public: Callable[P, Result]) -> Callable[P, Result]:
    run: Callable[P, Result] = vars(public)["__wrapped__"]
    return run


def _without_recheck[**P](run: Callable[P, Result]) -> Callable[P, Result]:
    return cast("Callable[P, Result]", partial(cast(Any, run), larger_bounds=False))


# Quorate's own code asks for a recheck if it wants one, and accepts gaps itself, so it calls these.
check_model = _without_recheck(_unpublish(check))
prove_model = _unpublish(prove)


recent: list[Result] = []
"""The most recent results of the current test. The pytest plugin prints those that do not hold."""


def _remember(model: Model[Any] | Declaration, result: Result) -> Result:
    result = with_packages(result, model)
    recent.append(result)
    del recent[:-32]
    return result
