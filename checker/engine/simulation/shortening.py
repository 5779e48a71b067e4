"""Shortens the trace of a run by delta debugging, and turns the messages that never arrive into explicit losses."""

from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from itertools import count, pairwise
from typing import Any, NamedTuple

from checker.engine.search.behaviour import list_runs, without_numbers
from checker.engine.simulation.cluster import (
    COPY,
    DELIVER,
    FIRE,
    LOSE,
    REQUEST,
    RESTART,
    ClusterNodes,
    SimulatedModel,
    Taken,
    Trace,
    Violated,
    list_sends,
)
from checker.lang.world import Asking, Copy, Firing, Outgoing, Starting

MAX_STEPS = 40_000
"""Maximum number of steps that one shortening takes."""

MAX_RESENDS = 16
"""Maximum number of steps that are repeated so that a trace needs no duplicate."""

_EVENTS: dict[str, Callable[..., Any]] = {
    DELIVER: lambda packet: packet,
    COPY: Copy,
    FIRE: Firing,
    REQUEST: Asking,
    RESTART: Starting,
}


def repeat(instance: SimulatedModel, prefix: Trace, steps: Trace) -> list[Taken]:
    """Take those of `steps` that are possible after `prefix`, or similar ones. Raises Violated.

    Without a prefix, the first step must be an initial one.
    """
    if not prefix:
        first = instance.apply(steps[0].action, None, steps[0].arguments)
        prefix, steps = [first] if first else [], steps[1:]
    if not prefix:
        return []
    nodes = ClusterNodes(instance, prefix)
    nodes.is_thorough = True
    for step in steps:
        if step.action in (DELIVER, COPY):
            _deliver(nodes, step.action, *step.arguments)
        else:
            nodes.take(step.action, *step.arguments)
    return nodes.trace


def _deliver(nodes: ClusterNodes, action: str, packet: Any) -> None:
    """Without an election, a message has a lower term. On a lossy FIFO link, those before it are lost."""
    waiting = nodes.list_link(packet.sender, packet.to)
    if nodes.is_ordered and not nodes.is_lossy:
        waiting = waiting[:1]
    if packet not in waiting:
        shape = without_numbers(packet)
        packet = next((each for each in reversed(waiting) if without_numbers(each) == shape), None)
    if packet is not None:
        if nodes.is_ordered:
            for earlier in waiting[: waiting.index(packet)]:
                nodes.world = nodes.instance.model.without(nodes.world, earlier)
        nodes.take(action if nodes.is_duplicating else DELIVER, packet)


def shorten(instance: SimulatedModel, trace: Trace, attempt: Callable[[Trace, Trace], Trace | None]) -> Trace:
    """Drop runs of steps, from long runs to single steps.

    `attempt` gets a prefix and further steps, and returns the trace that they give if it still fails.
    """
    end = instance.steps + MAX_STEPS
    active = [
        step
        for before, step in pairwise(trace)
        if step.world is None or step.world.nodes != before.world.nodes or any(list_sends(step))
    ]
    trace = attempt(trace[:1], ()) or attempt(trace[:1], active) or trace
    length = len(trace) + 1
    while len(trace) < length:
        length = len(trace)
        for start, stop in list_runs(length + 1):
            if instance.steps < end and start < len(trace):
                trace = attempt(trace[:start], trace[stop:]) or trace
    return trace


def reproduce(instance: SimulatedModel, name: str, prefix: Trace, steps: Trace) -> Trace | None:
    """Return the trace up to its violation, if that is one of the named property."""
    try:
        repeat(instance, prefix, steps)
    except Violated as violation:
        return violation.trace if violation.name == name else None
    return None


def replace_requests(instance: SimulatedModel, trace: Trace, replace: Callable[[Any, int], Any]) -> Trace:
    """Return steps in which each command is replaced, given its position, and each message is the one that takes its place."""
    steps, taken, packets, positions = [trace[0]], [trace[0]], dict[Any, Any](), count()
    for step in trace[1:]:
        arguments = step.arguments
        if step.action == REQUEST:
            arguments = arguments[0], replace(arguments[1], next(positions))
        elif step.action in (DELIVER, COPY):
            arguments = (packets.get(arguments[0], arguments[0]),)
        steps.append(step._replace(arguments=arguments))
        with suppress(Violated):
            taken = repeat(instance, taken, steps[-1:])
        packets |= {
            old: new for (_, old), (_, new) in zip(list_sends(step), list_sends(taken[-1]), strict=False)
        }
    return steps


def drop_duplicates(duplicating: SimulatedModel, real: SimulatedModel, violation: Violated) -> Trace | None:
    """Turn a counterexample with duplicates into one without, if each message that arrives twice can be sent twice."""
    attempt = partial(reproduce, duplicating, violation.name)
    trace = attempt((), violation.trace)
    trace = trace and shorten(duplicating, trace, attempt)
    for _ in range(MAX_RESENDS):
        if not trace or (found := reproduce(real, violation.name, (), trace)):
            return trace and found
        if not (sender := _find_overused_step(trace)):
            break
        # A retransmission, or the answer to one, usually sends the same message again.
        steps = [step._replace(action=COPY) if step.action == DELIVER else step for step in trace]
        trace = attempt((), [*steps[: sender + 1], *steps[sender:]])
    return None


def _find_overused_step(trace: Trace) -> int | None:
    """Return the number of the step that has sent the first message to arrive more often than it was sent."""
    senders, unused = dict[Any, int](), Counter[Any]()
    for number, step in enumerate(trace):
        if step.action in (DELIVER, COPY):
            if not unused[packet := step.arguments[0]]:
                return senders.get(packet)
            unused[packet] -= 1
        for _, packet in list_sends(step):
            senders[packet] = number
            unused[packet] += 1
    return None


class _Sent(NamedTuple):
    """A message, with the number of its step and its position among the effects of its sender."""

    step: int
    position: int
    packet: Any


def mark_losses(instance: SimulatedModel, trace: Trace) -> Trace:
    """Return steps in which each message that never arrives is lost when it is sent, if the network is lossy."""
    if LOSE not in instance.known:
        return trace
    unmatched: list[_Sent] = []
    overtaken: list[_Sent] = []
    for number, step in enumerate(trace):
        if step.action in (DELIVER, COPY):
            (packet,) = step.arguments
            link = [
                each
                for each in unmatched
                if (each.packet.sender, each.packet.to) == (packet.sender, packet.to)
            ]
            if copies := [each for each in link if each.packet == packet]:
                sent = copies[0 if instance.model.fifo else -1]
                earlier = link[: link.index(sent)] if instance.model.fifo else []
                overtaken += earlier
                unmatched = [each for each in unmatched if each is not sent and each not in earlier]
        unmatched += [_Sent(number, *send) for send in list_sends(step)]
    steps = list(trace)
    for number, step in enumerate(trace):
        missing = (each for each in (*unmatched, *overtaken) if each.step == number)
        lost = frozenset(Outgoing(each.packet.sender, each.position, each.packet.to) for each in missing)
        if lost and step.action in _EVENTS:
            steps[number] = Taken(LOSE, (_EVENTS[step.action](*step.arguments), lost), step.world)
        elif (
            lost
            and not number
            and [each.name for each in instance.actions[step.action].parameters][-1:] == ["lost"]
        ):
            steps[number] = step._replace(arguments=(*step.arguments[:-1], lost))
    return steps
