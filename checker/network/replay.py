"""Replays a schedule with the model's own actions. Only the bounds on the network and on crashes are not enforced."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any

from attrs import evolve

from checker.explore.exploration import Move
from checker.explore.reference.system import ReferenceSystem
from checker.lang.values import Bag
from checker.lang.world import Asking, Copy, Firing, Packet, Starting
from checker.network.traces import ScheduleStep
from checker.network.transitions import Cause, ClusterTransitions, Event


def replay(tables: ClusterTransitions, schedule: Sequence[ScheduleStep]) -> Iterator[Move]:
    """Yield a move for each step, up to the first that the model does not allow. Raises SpecError if an action fails.

    A lossy network loses each message that the schedule does not deliver, so that few are in flight.
    """
    pending: Counter[Any] = Counter()
    world = None
    for step in schedule:
        pending.update({copy: copy.deliveries for copy in step.sends})
        if step.delivered:
            pending[step.delivered] -= 1
        needed = Bag(_packet_of(tables.describe_event(copy.message)) for copy in +pending)
        if world is None:
            moves = [Move(first) for first in tables.worlds]
        else:
            moves = [*_list_moves(tables.system, world, tables.describe_event(step.event))]
        moves = [move for move in moves if tables.split(move.state) == step.state]
        if not moves:
            return
        move = min(
            moves, key=lambda move: ((needed - move.state.in_flight).total(), move.state.in_flight.total())
        )
        world = move.state
        yield move


def _packet_of(event: Event) -> Packet[Any, Any]:
    return Packet(event.sender, event.node, event.content)


def _list_moves(system: ReferenceSystem, world: Any, event: Event) -> Iterator[Move]:
    """Yield the transitions in which a node handles an event, those without a fault first."""
    for name, prefix in _list_calls(event):
        if name not in system.action_names:
            continue
        index = system.action_names.index(name)
        for arguments, successor in system.transitions(index, world, partial(_starts_with, prefix)):
            _require_types(system, world, Move(successor, index, arguments))
            yield Move(successor, index, arguments)


def _starts_with(prefix: tuple[Any, ...], arguments: tuple[Any, ...]) -> bool:
    return arguments[: len(prefix)] == prefix


def _list_calls(event: Event) -> list[tuple[str, tuple[Any, ...]]]:
    node, content = event.node, event.content
    calls: list[tuple[str, tuple[Any, ...]]]
    occurrences: list[Any]
    match event.cause:
        case Cause.MESSAGE:
            packet = _packet_of(event)
            calls = [("network_delivers", (packet,)), ("network_delivers_a_copy", (packet,))]
            occurrences = [packet, Copy(packet)]
        case Cause.TIMER:
            calls, occurrences = [("timer_fires", (node, content))], [Firing(node, content)]
        case Cause.REQUEST:
            calls, occurrences = [("client_requests", (node, content))], [Asking(node, content)]
        case Cause.RESTART:
            calls, occurrences = [("node_restarts", (node,))], [Starting(node)]
        case _:
            calls, occurrences = [("node_crashes", (node,))], []
    faults = ("network_loses", "node_crashes_while_sending")
    return calls + [(name, (occurrence,)) for name in faults for occurrence in occurrences]


def _require_types(system: ReferenceSystem, before: Any, move: Move) -> None:
    """A full network would hide a wrong type in a later field, so this checks one new message at a time."""
    assert move.action is not None
    try:
        hash(move.state)
    except TypeError:
        raise system.unhashable(move.state, before, move.action, move.arguments) from None
    for packets in ([], *([packet] for packet in move.state.in_flight - before.in_flight)):
        state = evolve(move.state, in_flight=Bag(packets), crashes=0)
        fault = system.fault(state, before) or system.declaration.state.fault(state)  # the first has a cache
        if fault is not None and fault.bound is None:
            raise system.not_in_type(
                evolve(fault, path=fault.path.lstrip(".")), move.state, before, move.action, move.arguments
            )
