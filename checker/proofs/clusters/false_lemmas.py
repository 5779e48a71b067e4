"""Simulates node classes before their proof, to name the written lemmas that are false. A solver would only give up.

The runs are those of the real cluster, with the faults that it declares. A lemma gets the packets of its trace as
`w.sent`. Lemmas about `pending` or `deadlines` are left to the proof, and so are the steps that raise.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from random import Random
from typing import Any

from attrs import fields

from checker.checking.plan.larger_instances import raise_bounds
from checker.checking.plan.lifted_bounds import clamp, classify_constants, lift
from checker.checking.plan.simulated_instances import list_settings
from checker.checking.plan.simulated_traces import Finding, Reporter, Unconfirmed
from checker.engine.reference.faults import describe_exception
from checker.engine.search.system import OutOfBudget
from checker.engine.simulation.cluster import (
    MAX_VALUES,
    ClusterNodes,
    Flooded,
    SimulatedModel,
    Trace,
    Violated,
    list_sends,
)
from checker.engine.simulation.library import find_schedulers
from checker.engine.simulation.scheduler import draw_calm, draw_partitions
from checker.engine.why.explain import format_reason
from checker.engine.why.walker import walk
from checker.frontend.network_lemmas import proof_fields_in
from checker.frontend.reader import declare_written
from checker.lang.errors import QuorateError
from checker.lang.model import TooManyValues, constants_of, listing_at_most
from checker.lang.wrappers import as_written
from checker.proofs.api import ProofRequest
from checker.proofs.clusters.worlds import AbstractWorld, SentWorld
from checker.proofs.derivation.adviser import list_own_lemmas
from checker.proofs.first_order.free_constants import free_constants
from checker.proofs.session import Session
from checker.result.result import Result

STEPS, SUSPICION = 4_000, 3
"""The budget of all runs, and its multiple once a lemma has failed, since a change seldom breaks only one."""

BOUNDS, REQUESTS, NODES, TURNS, STRIDE = 24, 4, 3, (6, 12, 25), 6
"""How far constants are raised, the turns of a run, and the steps between two tests of the lemmas, which are slow."""


def simulate_lemmas(request: ProofRequest, session: Session, *, any_size: bool) -> list[Result]:
    """Return a result for the first violated invariant, or else one for each trace after which lemmas fail.

    A finding counts only with constants that the proof has to cover.
    """
    declaration, cls, results = request.declaration, type(request.declaration.model), list[Result]()
    names = {prop.name for prop in request.selected if prop.kind != "sometimes"} | {*request.network_lemmas}
    lemmas = [lemma.name for lemma in list_own_lemmas(declaration)]
    lemmas += [name for name in declaration.network_lemmas if proof_fields_in(cls, name) == {"sent"}]
    if not (lemmas := [name for name in lemmas if request.all_lemmas or name in names]):
        return []
    session.begin("simulating the lemmas")
    with suppress(QuorateError, OutOfBudget, TooManyValues), listing_at_most(MAX_VALUES):
        free = {*free_constants(declaration).names, "max_in_flight"} if any_size else set()
        reporters, is_safe = [*_list_reporters(request, names, free)], True
        shortest: dict[str, tuple[Reporter, Trace]] = {}
        for number in range(STEPS if reporters else 0):  # a run may have no step to take
            if sum(each.instance.steps for each in reporters) > STEPS * (SUSPICION if shortest else 1):
                break
            session.poll()
            reporter = min(reporters, key=lambda each: each.instance.steps)
            instance, call = reporter.instance, reporter.instance.declaration.guard.call
            try:
                trace = call(_take_run, instance, Random(f"{session.seed} {number}"))
            except Violated as violation:
                if is_safe and (results := _confirm(partial(reporter.report, violation), free)):
                    return results
                trace, is_safe = violation.trace, False
            for end in reversed(range(len(trace), 0, -STRIDE)):
                pending = [name for name in lemmas if name not in shortest or end < len(shortest[name][1])]
                failed = call(_find_failures, pending, instance.model, trace[:end])
                shortest |= dict.fromkeys(failed, (reporter, trace[:end]))
        # A proof tries any number of requests unless an invariant needs their limit, and `w.sent` has no capacity.
        free |= {"requests"} if any_size and is_safe else set()
        free |= {"max_in_flight"} if declaration.network_lemmas else set()
        for name, (reporter, trace) in sorted(shortest.items(), key=lambda item: len(item[1][1])):
            session.poll()
            if name in lemmas:
                tests = partial(_find_failures, [name]), partial(_find_failures, lemmas, explains=True)
                results += _confirm(partial(reporter.report_trace, trace, *tests), free)
                lemmas = [x for x in lemmas if not any(x in result.refuted for result in results)]
    return results


def _confirm(report: Callable[[], Finding], free: set[str]) -> list[Result]:
    """Return the result of a finding, if it can be replayed and changes only constants that are `free`."""
    with suppress(Unconfirmed):
        constants, outcome = report()
        if isinstance(outcome, Result) and free.issuperset(dict(constants)):
            return [outcome]
    return []


def _list_reporters(request: ProofRequest, names: set[str], free: set[str]) -> Iterator[Reporter]:
    """Yield a reporter for each size to simulate. Its instance has lifted bounds."""
    model, own = request.declaration.model, constants_of(request.declaration.model)
    uses = classify_constants(model, own.keys() - {"crashes"})
    raised = clamp(model, lift(model, uses, BOUNDS, REQUESTS if free else 0))
    find_schedulers()  # before a run enters the sandbox
    for setting in list_settings(model, (), uses, free):
        larger = raise_bounds(model, (*setting.constants, *raised.items()))
        if larger and not setting.numbers and (setting.nodes <= NODES or not setting.constants):
            written = declare_written(larger)
            instance = SimulatedModel(written, [x for x in written.properties if x.name in names])
            # A crash within a step would hide packets that `w.sent` has.
            instance.others = [x for x in instance.others if x.name != "node_crashes_while_sending"]
            instance.drops_errors = True
            yield Reporter(model, instance, {name: own[name] for name in uses}, free, request.search)


def _take_run(instance: SimulatedModel, random: Random) -> Trace:
    if not (start := instance.start(random)):
        return ()
    nodes = ClusterNodes(instance, start, instance.model.requests)
    with suppress(Flooded):
        random.choice((draw_calm, draw_partitions))(random, turns=TURNS).play(nodes, random)
    return nodes.trace


def _find_failures(
    names: Sequence[str], model: Any, trace: Trace, *, explains: bool = False
) -> dict[str, list[str]]:
    """Return the lemmas that are false or raise after a trace, each with the reason if it `explains`."""
    world, sent = trace[-1].world, frozenset(packet for step in trace for _, packet in list_sends(step))
    abstract = SentWorld(**{x.name: getattr(world, x.name) for x in fields(AbstractWorld)}, sent=sent)

    def refute(name: str, state: Any) -> list[str]:
        try:
            if (function := as_written(getattr(type(model), name)))(model, state):
                return []
        except Exception as error:
            return [f"it raises {describe_exception(error)}"]
        outcome = walk(function, (model, state)) if explains else None
        return format_reason(outcome.reason) if outcome and outcome.reason else ["it returned False."]

    # A proof has other packets `in_flight`, so a lemma that can read the real state must fail in both.
    reasons = {name: why for name in names if (why := refute(name, abstract))}
    reasons |= {name: refute(name, world) for name in reasons if not proof_fields_in(type(model), name)}
    return {name: why for name, why in reasons.items() if why}
