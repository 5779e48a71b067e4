"""Tracks the messages in flight in a cluster, and rewrites a trace so that one of them is lost.

Loss is not a separate action: a message is lost as it is sent, and never enters the network. To lose a
message in flight, the step that sent it is replaced by its lossy variant, and the later steps are replayed.
"""

from collections.abc import Sequence
from typing import Any

from attrs import frozen

from checker.explorer.links import NamedStep
from checker.explorer.packets import iter_in_flight
from checker.explorer.simulator import Simulator, TraceState, encode_step, fold
from checker.frontend.display.show import show
from checker.lang.cluster import Cluster
from checker.lang.errors import CallError
from checker.lang.world import Asking, Copy, Firing, Outgoing, Packet, Starting

MAX_EFFECTS = 100
"""The number of positions that an `Outgoing` can name."""

LOSSY_ACTIONS = frozenset({"network_loses", "node_crashes_while_sending"})
"""Cluster actions that are lossy variants of other steps. They are too numerous to get buttons."""


@frozen
class Sent:
    """A message in flight, its number of copies, and the step that sent it."""

    packet: Packet[Any, Any]
    copies: int
    step: int


def list_messages(states: Sequence[TraceState]) -> list[Sent]:
    """Return the messages in flight at the end of a trace."""
    dates = _date_messages(states)
    return [Sent(packet, copies, dates[packet]) for packet, copies in iter_in_flight(states[-1].state)]


def _date_messages(states: Sequence[TraceState]) -> dict[Packet[Any, Any], int]:
    """Return the index of the step that sent each message that is in flight in the last state of the trace.

    Copies of a packet cannot be told apart, so this is the step since which some copy has always been in flight.
    """

    def extend(dates: dict[Packet[Any, Any], int], index: int) -> dict[Packet[Any, Any], int]:
        return {packet: dates.get(packet, index) for packet, _ in iter_in_flight(states[index].state)}

    return fold(states, "messages", {}, extend)


def lose_message(
    simulator: Simulator, states: Sequence[TraceState], packet: Packet[Any, Any]
) -> tuple[NamedStep, ...]:
    """Return the steps of the trace in which `packet` is lost; raise CallError if the network is reliable."""
    actions = {action.name: action for action in simulator.system.declaration.actions}
    if not isinstance(simulator.model, Cluster) or "network_loses" not in actions:
        raise CallError(
            "explore/no-loss",
            "no message is lost in this model",
            why="Its network is reliable.",
            instead="Set the constant `lossy` to true.",
        )
    index = _date_messages(states).get(packet, len(states) - 1)
    steps = [state.taken for state in states]
    state = states[index]
    if index == 0:
        action = next(x for x in simulator.system.declaration.initial if x.name == state.action_name)
        *arguments, already_lost = state.arguments
    else:
        action, (trigger, already_lost) = actions["network_loses"], _find_trigger(state)
        arguments = [trigger]
    copies = dict(iter_in_flight(state.state)).get(packet, 0)
    # Only the model knows which of a step's effects has sent the packet, so each position is tried.
    for place in range(MAX_EFFECTS):
        lost = already_lost | {Outgoing(packet.sender, place, packet.to)}
        steps[index] = encode_step(action, (*arguments, lost))
        after = simulator.follow(steps[: index + 1]).states[index:]
        if after and dict(iter_in_flight(after[0].state)).get(packet, 0) < copies:
            return tuple(steps)
    raise CallError(
        "explore/no-loss",
        f"{show(packet)} is not in flight",
        instead="Choose a message of the current state.",
    )


def _find_trigger(state: TraceState) -> tuple[Any, frozenset[Any]]:
    """Return the event that triggered a node's step, and the set of outputs that the step already loses."""
    name, arguments = state.action_name, state.arguments
    match name:
        case "network_loses":
            return arguments
        case "network_delivers_a_copy":
            return Copy(arguments[0]), frozenset()
        case "network_delivers":
            return arguments[0], frozenset()
        case "timer_fires":
            return Firing(*arguments), frozenset()
        case "client_requests":
            return Asking(*arguments), frozenset()
        case "node_restarts":
            return Starting(*arguments), frozenset()
    raise CallError(
        "explore/no-loss",
        f"the message to {show(arguments[0])} was sent by `{name}`, whose messages cannot be lost",
        instead="Take another step, or let the receiver crash.",
    )
