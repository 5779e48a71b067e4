"""Chooses the next step of a model that runs freely. It only picks among the enabled steps, and never a fault.

In a cluster, messages are fast and all timers are equally long. So deliveries come first, oldest first, then client
requests, and then the timer that was set longest ago. A timer that heartbeats keep resetting thus never fires.
Any other model takes random steps.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from enum import Enum, auto
from itertools import pairwise
from random import Random
from typing import Any

from attrs import frozen

from checker.browser.captions import build_step
from checker.browser.network import LOSSY_ACTIONS, list_messages
from checker.browser.packets import crosses, iter_in_flight
from checker.browser.simulator import Choice, Simulator, TraceState
from checker.browser.steps import DELIVER
from checker.lang.cluster import Cluster
from checker.lang.protocol import SetTimer
from checker.lang.world import Asking, Firing, Packet

MAX_FREE_STEPS = 300
"""The length of a trace at which free play stops. A view takes time in proportion to it."""

REQUEST, TIMEOUT, CRASH, RESTART = "client_requests", "timer_fires", "node_crashes", "node_restarts"


class StopReason(Enum):
    """Why free play takes no further step."""

    VIOLATION = auto()
    BOUND = auto()
    QUIESCENCE = auto()
    REPETITION = auto()
    LENGTH = auto()


@frozen
class Stop:
    """The end of free play. `bound` is the one that prevents the step that was due."""

    reason: StopReason
    bound: str = ""


def schedule(
    simulator: Simulator, states: Sequence[TraceState], isolated: Collection[str], since: int, seed: int
) -> Choice | Stop:
    """Return the step that follows a trace. The nodes in `isolated` have been partitioned since the state `since`."""
    declaration = simulator.system.declaration
    invariants = [prop.name for prop in declaration.properties if prop.kind != "sometimes"]
    if any(state.truth.get(name) is False for state in states for name in invariants):
        return Stop(StopReason.VIOLATION)
    if len(states) > MAX_FREE_STEPS:
        return Stop(StopReason.LENGTH)
    faults = frozenset(action.name for action in declaration.actions if action.fault)
    is_cluster = isinstance(simulator.model, Cluster)
    if is_cluster:
        faults |= {RESTART, *LOSSY_ACTIONS}
    choices = [choice for choice in simulator.choices(states[-1].state, faults) if choice.changes]
    if not is_cluster:
        return _choose_randomly(choices, states, Random(f"{seed} {len(states)}"))
    since = max([since, *(index for index, state in enumerate(states) if state.taken[0] in faults)])
    return _choose_in_cluster(simulator, choices, states, isolated, since)


def _choose_randomly(
    choices: Sequence[Choice], states: Sequence[TraceState], random: Random
) -> Choice | Stop:
    """Prefer a step to a new state. Each action is as likely as any other, however many arguments it has."""
    allowed = [choice for choice in choices if not choice.bound]
    if not allowed:
        return Stop(StopReason.BOUND, choices[0].bound) if choices else Stop(StopReason.QUIESCENCE)
    visited = {state.state for state in states}
    allowed = [choice for choice in allowed if choice.after not in visited] or allowed
    name = random.choice(sorted({choice.taken[0] for choice in allowed}))
    return random.choice([choice for choice in allowed if choice.taken[0] == name])


def _choose_in_cluster(
    simulator: Simulator,
    choices: Sequence[Choice],
    states: Sequence[TraceState],
    isolated: Collection[str],
    since: int,
) -> Choice | Stop:
    world, recent = states[-1].state, list(pairwise(states[since:]))
    summary = _summarize(world)
    taken_here = [after.taken for before, after in recent if _summarize(before.state) == summary]
    # Messages that circulate for ever, such as a token, must not keep requests and timers waiting.
    last_event = max(
        index for index, state in enumerate(states) if index == since or state.taken[0] != DELIVER
    )
    is_circulating = any(state.state == world for state in states[last_event:-1])
    bound, repeats = "", is_circulating
    for choice in _rank(simulator, choices, states):
        name = choice.taken[0]
        if name == DELIVER and (is_circulating or crosses(choice.arguments[0], isolated)):
            continue
        if name == REQUEST and choice.after.requests > simulator.model.requests:  # type: ignore[attr-defined]
            continue  # the clients have finished
        if name != DELIVER and _summarize(choice.after) == summary:
            repeats = True  # it only resends what cannot arrive
        elif choice.bound:
            bound = bound or choice.bound
        elif name != DELIVER and choice.taken in taken_here:
            repeats = True  # every other timer has had its turn since, or was reset
            break
        else:
            return choice
    if bound:
        return Stop(StopReason.BOUND, bound)
    return Stop(StopReason.REPETITION if repeats else StopReason.QUIESCENCE)


def _summarize(world: Any) -> tuple[Any, ...]:
    """Return the state of a cluster without the number of copies of each message."""
    packets = frozenset(packet for packet, _ in iter_in_flight(world))
    return world.nodes, world.timers, world.down, world.requests, world.replies, world.history, packets


def _rank(simulator: Simulator, choices: Sequence[Choice], states: Sequence[TraceState]) -> list[Choice]:
    """Sort the steps of a cluster by when they are due. The model's own actions take turns with the timers."""
    sent = {message.packet: message.step for message in list_messages(states)}
    timers = _date_timers(simulator, states)
    steps = {(state.taken[0], state.arguments): index for index, state in enumerate(states)}
    uses = {(state.taken[0], value): index for index, state in enumerate(states) for value in state.arguments}

    def rank(choice: Choice) -> tuple[int, ...]:
        name, arguments = choice.taken[0], choice.arguments
        last_uses = [uses.get((name, value), 0) for value in arguments]
        if name == DELIVER:
            return 0, sent[arguments[0]]
        if name == REQUEST:
            return 1, *last_uses
        if name == TIMEOUT:
            return 2, timers.get(arguments, 0), last_uses[0]
        return 2, steps.get((name, arguments), 0), *last_uses

    return sorted(choices, key=rank)


def _date_timers(simulator: Simulator, states: Sequence[TraceState]) -> dict[tuple[Any, ...], int]:
    """Return the step that last set each timer of each node. The states do not show that a timer was reset."""
    model: Any = simulator.drawing
    dates: dict[tuple[Any, ...], int] = {}
    for index, (before, after) in enumerate(pairwise(states), start=1):
        name, old, new = after.taken[0], before.state.timers, after.state.timers
        dates |= {(node, timer): index for node in new for timer in new[node] - old[node]}
        if name == TIMEOUT:
            dates[after.arguments] = index
        with suppress(Exception):  # a model that overrides an action may call its handlers in another state
            arguments = dict(zip(after.taken[1], after.arguments, strict=True))
            step = build_step(model, name, arguments, before.state, after.state)
            if step.message is not None:
                event: Any = Packet(step.sender, step.node, step.message)
            elif step.timer is not None:
                event = Firing(step.node, step.timer)
            elif step.command is not None:
                event = Asking(step.node, step.command)
            else:
                continue
            effects = model.begun_step(step.before, event)[2][1]
            dates |= {(step.node, effect.timer): index for effect in effects if isinstance(effect, SetTimer)}
    return dates
