"""Turns a violation that a player has reached into the trace and the reason that reports show."""

from __future__ import annotations

from typing import Any

from attrs import frozen

from checker.checking.message_origins import MessageTracker
from checker.display.drawing import draw_event, draw_lane_state
from checker.implementations import clients
from checker.implementations.interface import Applied
from checker.implementations.labels import format_data, format_event, format_fields, format_output
from checker.implementations.model import State
from checker.implementations.properties import APPLIED_AGREE, LINEARIZABLE, Property, Source
from checker.implementations.table import Start
from checker.implementations.traces import Player, Taken
from checker.lang import Bag, Map, Packet
from checker.lang.plain import text_class
from checker.lang.types import BagType, EnumType, FiniteType, MapType, RecordType, SortType
from checker.result.trace import Event, Step, Trace
from checker.result.why.explain import format_reason
from checker.result.why.walker import walk
from specs.consensus.raft import Node


@frozen
class Shown:
    """A state with the views and messages as text, in place of their numbers."""

    views: Map[Node, Any]
    in_flight: Bag[Any]


def build_trace(player: Player) -> Trace:
    """Return the trace that a player has followed."""
    model = player.model
    worlds = [player.initial, *(taken.state for taken in player.taken)]
    views = [_format_views(player, world) for world in worlds]
    packets = [_format_packets(player, world) for world in worlds]
    events = _draw_events(player)
    texts = [text for each in views for text in each.values()] + [text for each in packets for text in each]
    text = text_class(dict.fromkeys([*texts, *(event.label for event in events)]))
    node_type, text_type = SortType(Node, model.nodes), EnumType(text)
    lanes = model.lanes(player.initial)
    steps = []
    for number, world in enumerate(worlds):
        state = Shown(
            Map({node: text(view) for node, view in views[number].items()}), Bag(map(text, packets[number]))
        )
        summaries = tuple(draw_lane_state(model, lane, world) for lane in lanes)
        if number == 0:
            steps.append(Step(None, (), state, lanes=summaries))
            continue
        action, event = player.taken[number - 1].step.action.value, events[number - 1]
        arguments = (("node", event.at), *[("sender", event.sender)] * (event.sender is not None))
        types: tuple[FiniteType, ...] = (*[node_type] * len(arguments), text_type)
        steps.append(Step(action, (*arguments, ("event", text(event.label))), state, event, types, summaries))
    capacity = max(map(len, packets))
    fields = ("views", MapType(node_type, text_type)), ("in_flight", BagType(text_type, capacity, capacity))
    return Trace("counterexample", tuple(steps), RecordType(Shown, fields), lanes)


def _format_views(player: Player, world: State) -> dict[Node, str]:
    return {node: format_fields(player.system.table.view(world.nodes[node].id)) for node in world.nodes}


def _format_packets(player: Player, world: State) -> list[str]:
    packets = [*world.in_flight.elements()]
    packets += [Packet(*link, message) for link in world.links for message in world.links[link]]
    return [f"{packet.sender}→{packet.to} {player.model.label(packet.message)}" for packet in packets]


def _draw_events(player: Player) -> list[Event]:
    tracker, events = MessageTracker(player.initial), []
    for number, taken in enumerate(player.taken, 1):
        drawn = draw_event(player.model, taken.action, taken.arguments, taken.state)
        assert drawn is not None
        lane, label, sender = drawn
        outputs = () if taken.row is None else map(format_output, taken.row.outputs)
        sent = tracker.after(number, taken.arguments.values(), taken.state)
        if sent is not None and sent < number - 1:
            # This follows the message directly, since the rest of the label may be about other messages.
            message = player.model.label(taken.arguments["packet"].message) or ""
            label = f"{message} (sent in step {sent}){label.removeprefix(message)}"
        events.append(Event(lane, "; ".join([label, *outputs]), sender, sent, names_origin=True))
    return events


def explain(player: Player, prop: Property) -> list[str]:
    """Return the reason why the player's last state violates a property."""
    if prop.source is Source.LIBRARY:
        lines = _explain_views(player, prop)
    elif prop.source is Source.USER:
        lines = _explain_method(player, prop)
    elif prop.name == APPLIED_AGREE:
        lines = _explain_disagreement(player.taken)
    elif prop.name == LINEARIZABLE:
        calls = player.system.monitor.histories.values[player.state.history.history].calls
        lines = [
            "no order of these requests explains their replies:",
            *(f"  {x}" for x in clients.describe_calls(calls)),
        ]
    else:
        row = player.taken[-1].row
        assert row is not None
        assert row.raised is not None
        lines = [
            f"{Node(player.taken[-1].step.node + 1)} raised {row.raised.error}",
            *row.raised.stack.splitlines(),
        ]
    if not player.taken:
        return [*lines, "already in the initial state"]
    last = player.taken[-1]
    detail = "" if last.event is None or isinstance(last.event, Start) else f": {format_event(last.event)}"
    return [*lines, f"true until step {len(player.taken)}, at {Node(last.step.node + 1)}{detail}"]


def _explain_views(player: Player, prop: Property) -> list[str]:
    """Explain a property of a family by the adapter's views, since the user does not know the library's spec."""
    views = _format_views(player, player.state)
    if prop.is_step:
        node = Node(player.taken[-1].step.node + 1)
        before = _format_views(player, _find_previous_state(player))
        return [f"{node} before: {before[node]}", f"{node} after: {views[node]}"]
    monitor = player.system.monitor
    parsed = [monitor.views.values[number][0] for number in player.model.number_views(player.state)]
    history = monitor.histories.values[player.state.history.history].summary.family
    return [
        *monitor.family.explain_violation(prop.name, dict(enumerate(parsed)), history),
        *(f"  {node}: {view}" for node, view in views.items()),
    ]


def _find_previous_state(player: Player) -> State:
    return player.taken[-2].state if len(player.taken) > 1 else player.initial


def _explain_method(player: Player, prop: Property) -> list[str]:
    monitor, model = player.system.monitor, player.model
    summary = monitor.histories.values[player.state.history.history].summary
    if prop.is_step:
        node = player.taken[-1].step.node
        views = [model.number_views(world)[node] for world in (_find_previous_state(player), player.state)]
        arguments = monitor.build_step_arguments(node, views, summary)[prop.source]
    else:
        arguments = (model.project(player.state, prop),)
    function = getattr(prop.method, "__func__", None)
    outcome = None if function is None else walk(function, (prop.method.__self__, *arguments))
    return format_reason(outcome.reason) if outcome and outcome.reason else ["it returned False."]


def _explain_disagreement(trace: list[Taken]) -> list[str]:
    first: dict[int, tuple[Any, str]] = {}
    for number, taken in enumerate(trace, 1):
        for output in () if taken.row is None else taken.row.outputs:
            if isinstance(output, Applied):
                command, node = format_data(output.command), Node(taken.step.node + 1)
                text = f"{node} applies {command} at index {output.index} in step {number}"
                earlier, earlier_text = first.setdefault(output.index, (output.command, text))
                if earlier != output.command:
                    return [earlier_text, text]
    return []
