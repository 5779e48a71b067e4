"""Tracks the messages in flight in a cluster, and rewrites a trace so that one of them is lost.

Loss is not a separate action: a message is lost as it is sent, and never enters the network. To lose a
message in flight, the step that sent it is replaced by its lossy variant, and the later steps are replayed.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from attrs import frozen

from checker.explorer.links import NamedStep
from checker.explorer.packets import iter_in_flight
from checker.explorer.simulator import Simulator, TraceState, encode_step, fold
from checker.frontend.display.show import show
from checker.lang.cluster import Cluster
from checker.lang.errors import CallError
from checker.lang.protocol import Send
from checker.lang.world import Asking, Copy, Firing, Outgoing, Packet, Starting
from checker.result.codec import encode

LOSSY_ACTIONS = frozenset({"network_loses", "node_crashes_while_sending"})
"""Cluster actions that are lossy variants of other steps. They are too numerous to get buttons."""


@frozen
class Sent:
    """A message in flight, its number of copies, and the step that sent it."""

    packet: Packet[Any, Any]
    copies: int
    step: int


def list_messages(moments: Sequence[TraceState]) -> list[Sent]:
    """Return the messages in flight at the end of a trace."""
    dates = _date_messages(moments)
    return [Sent(packet, copies, dates[packet]) for packet, copies in iter_in_flight(moments[-1].state)]


def _date_messages(moments: Sequence[TraceState]) -> dict[Packet[Any, Any], int]:
    """Return the index of the step that sent each message that is in flight in the last state of the trace.

    Copies of a packet cannot be told apart, so this is the step since which some copy has always been in flight.
    """

    def extend(dates: dict[Packet[Any, Any], int], index: int) -> dict[Packet[Any, Any], int]:
        return {packet: dates.get(packet, index) for packet, _ in iter_in_flight(moments[index].state)}

    return fold(moments, "messages", {}, extend)


def lose_message(
    game: Simulator, moments: Sequence[TraceState], packet: Packet[Any, Any]
) -> tuple[NamedStep, ...]:
    """Return the steps of the trace in which `packet` is lost; raise CallError if the network is reliable."""
    model = game.drawing
    actions = {action.name: action for action in game.system.declaration.actions}
    if not isinstance(model, Cluster) or "network_loses" not in actions:
        raise CallError(
            "explore/no-loss",
            "no message is lost in this model",
            why="Its network is reliable.",
            instead="Set the constant `lossy` to true.",
        )
    index = _date_messages(moments).get(packet, len(moments) - 1)
    steps = [moment.taken for moment in moments]
    if index == 0:
        source = game.system.declaration.initial[0]
        lost = next(
            outgoing
            for outgoing in model.first_sends()
            if isinstance(outgoing, Outgoing)
            and outgoing.sender == packet.sender
            and outgoing.to == packet.to
        )
        kind = source.parameters[0].type
        arguments = steps[0][1]
        before = arguments["lost"]["#set"]
        steps[0] = (source.name, {"lost": {"#set": [*before, *encode(frozenset({lost}), kind)["#set"]]}})
        return tuple(steps)
    moment, world = moments[index], moments[index - 1].state
    trigger, already_lost = _find_trigger(moment)
    effects = model.begun_step(world, trigger)[2][1]
    lost = next(
        outgoing
        for outgoing in model.would_send(world, trigger)
        if isinstance(outgoing, Outgoing)
        and outgoing.to == packet.to
        and outgoing not in already_lost
        and effects[outgoing.place] == Send(packet.to, packet.message)
    )
    steps[index] = encode_step(actions["network_loses"], (trigger, already_lost | {lost}))
    return tuple(steps)


def _find_trigger(moment: TraceState) -> tuple[Any, frozenset[Any]]:
    """Return the event that triggered a node's step, and the set of outputs that the step already loses."""
    name, arguments = moment.taken[0], moment.arguments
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
