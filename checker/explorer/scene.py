"""Builds what the stage shows of one step: its caption, and the messages that it receives, sends and loses."""

import re
from collections.abc import Sequence
from contextlib import suppress
from itertools import takewhile
from typing import Any

import attrs

from checker.checking.drawn_trace import trace_of
from checker.explorer.calls import list_arrows
from checker.explorer.captions import (
    build_caption,
    build_step,
    find_handler,
    format_text,
    has_own_label,
    label_message,
)
from checker.explorer.network import list_messages
from checker.explorer.packets import extract_packet, iter_in_flight
from checker.explorer.scheduler import list_timers
from checker.explorer.simulator import Arrow, Simulator, TraceState
from checker.frontend.display.process_view import strip_locations
from checker.frontend.display.show import show
from checker.frontend.display.tasks import draw_lanes
from checker.frontend.lowering.lowered import Resumption
from checker.lang.cluster import Cluster
from checker.lang.model import Model
from checker.lang.node_handlers import parts_of
from checker.lang.protocol import Reply, Send
from checker.lang.values import Sort, order
from checker.lang.world import Outgoing, Packet

MAX_DOC_LENGTH = 160
"""Maximum length of a sentence from a docstring that a caption quotes."""


def build_scene(
    simulator: Simulator, states: Sequence[TraceState], isolated: Sequence[str] = ()
) -> dict[str, Any]:
    """Return the scene of the last step of a trace."""
    event, arrows = states[-1].event, list_arrows(simulator, states)[-1]
    caption = describe_step(simulator, states[-2], states[-1], arrows) if states[1:] else "The initial state."
    has_timers = simulator.declared is not None or bool(parts_of(type(simulator.model)))
    return {
        "caption": caption,
        "handler": _describe_handler(simulator.drawing, states),
        **_describe_tasks(simulator, states),
        "actor": None if event.at is None else show(event.at),
        "messages": _list_traffic(simulator, states),
        "isolated": list(isolated),
        "timers": list_timers(simulator, states, isolated) if has_timers else [],
        "calls": [
            {"from": arrow.sender, "to": arrow.receiver, "text": arrow.text, "fate": arrow.fate}
            | {"reply": arrow.is_reply}
            for arrow in arrows
        ],
    }


def _describe_handler(model: Model[Any], states: Sequence[TraceState]) -> str:
    """Return the name and the docstring of the handler that the last step has run in a node class."""
    if len(states) < 2 or not parts_of(type(model)):
        return ""
    before, after = states[-2:]
    handler = find_handler(
        build_step(model, after.action_name, _name_arguments(after), before.state, after.state)
    )
    # An override does not inherit the docstring, which may be false of it.
    if handler is None or not handler.__doc__:
        return ""
    doc = first_paragraph(handler.__doc__)
    return f"`{handler.__name__}`: {doc if len(doc) <= MAX_DOC_LENGTH else first_sentence(doc)}"


def _describe_tasks(simulator: Simulator, states: Sequence[TraceState]) -> dict[str, Any]:
    """Return what the tasks do in the last step, and their stacks after it, if the model's coroutines are run."""
    declaration, memo = simulator.system.declaration, states[-1].memo
    if declaration.tabulation is not None and "tasks" not in memo:
        # A task keeps its lane from step to step, so the earlier stories are needed too.
        new = list(takewhile(lambda state: "story" not in state.memo, reversed(states)))
        trace = trace_of(declaration, [each.move for each in states], "behaviour", watched=len(new) or 1)
        for state, step in zip(new, reversed(trace.steps), strict=False):
            state.memo["story"] = [each for each in step.story if not each.is_detail]
        lanes = draw_lanes([event for state in states for event in state.memo["story"]])
        pairs = zip(memo["story"], lanes[len(lanes) - len(memo["story"]) :], strict=True)
        story = [attrs.asdict(event) | {"lanes": lane} for event, lane in pairs]
        memo["tasks"] = {"story": story, "stacks": [*map(attrs.asdict, trace.steps[-1].stacks)]}
    return dict(memo.get("tasks", {}))


def first_paragraph(doc: str | None) -> str:
    """Return the first paragraph of a docstring, on one line."""
    return " ".join((doc or "").strip().partition("\n\n")[0].split())


def first_sentence(doc: str) -> str:
    """Return the first sentence of a docstring, on one line."""
    return re.split(r"(?<=[.!?])(?<!e\.g\.)(?<!i\.e\.) (?=[A-Z])", first_paragraph(doc), maxsplit=1)[0]


# -- captions --


def describe_step(
    simulator: Simulator, before: TraceState, after: TraceState, arrows: Sequence[Arrow]
) -> str:
    """Return the caption of a step: the model's own, or else one made of its names and its docstring."""
    assert after.action is not None
    model, action = simulator.drawing, simulator.system.declaration.actions[after.action]
    arguments, event = _name_arguments(after), after.event
    caption = build_caption(model, action.name, arguments, before.state, after.state)
    if caption is None and action.name in simulator.system.processes.steps:
        return _describe_process_step(simulator, after, arrows)
    if caption is not None:
        # A cluster's caption names the losses of `begun` steps. Real nodes lose messages in any step.
        peers = [] if "begun" in arguments else [lost["to"] for lost in _list_lost(model, before, after)]
        return caption + (f" What it sends to {' and '.join(dict.fromkeys(peers))} is lost." if peers else "")
    if event.at is None or not has_own_label(model, action.name, arguments, after.state):
        sentence = _word_action(model, action.name, arguments)
    else:
        route = [format_text(model, lane) for lane in (event.sender, event.at) if lane is not None]
        sentence = f"{' → '.join(route)}: {event.label}"
    doc = first_sentence(action.doc)
    is_useful = len(doc) <= MAX_DOC_LENGTH and action.function.__module__ != _REAL_NODES
    return f"{sentence}. {doc if is_useful else ''}".strip()


def _describe_process_step(simulator: Simulator, after: TraceState, arrows: Sequence[Arrow]) -> str:
    """Word a call with its values, and any other step with its await and its fault."""
    step = simulator.system.processes.steps[after.action_name]
    instance = simulator.system.processes.instance_of(step, after.arguments)
    is_named = bool(instance.identity) and isinstance(instance.identity[0], str)
    actor = f"{step.process.name} {instance.identity[0]}" if is_named else instance.name
    match arrows:
        case [Arrow(is_reply=False) as request, Arrow(is_reply=True) as reply] if reply.fate != "lost":
            return f"{actor} calls {request.text}, and {request.receiver} {reply.text}."
    if step.outcome is Resumption.CRASH:
        return f"{actor} crashes{' and restarts' if step.process.restart else ''}."
    verb = ":" if step.start is None else {"start": "", "reply": " gets"}.get(step.start.kind, " runs")
    return f"{actor}{verb} {strip_locations(after.event.label)}."


_REAL_NODES = "checker.tools.test.model"
"""The module whose docstrings describe the test harness, and not the user's protocol."""


def _word_action(model: Model[Any], name: str, arguments: dict[str, Any]) -> str:
    """Turn a call into a sentence: `rm_prepares(rm=rm1)` is "rm1 prepares", and `reads(reader=r1)` "r1 reads"."""
    words = [word for word in name.split("_") if word] or [name]
    remaining, has_subject = dict(arguments), False
    for parameter, value in arguments.items():
        if not isinstance(value, Sort):
            continue
        nouns = [
            index for index, word in enumerate(words) if word in (parameter, type(value).__name__.lower())
        ]
        if nouns:
            words[nouns[0]] = format_text(model, value)
            has_subject = has_subject or nouns[0] == 0
        elif not has_subject and words[0].endswith("s"):
            words.insert(0, format_text(model, value))
            has_subject = True
        else:
            continue
        del remaining[parameter]
    sentence = " ".join(words)
    details = ", ".join(
        # A name such as `m` adds nothing to a record, whose text begins with its class.
        ("" if len(parameter) == 1 and attrs.has(type(value)) else f"{parameter.replace('_', ' ')}: ")
        + format_text(model, value)
        for parameter, value in remaining.items()
    )
    return (sentence if has_subject else sentence[0].upper() + sentence[1:]) + (
        f" ({details})" if details else ""
    )


def _name_arguments(state: TraceState) -> dict[str, Any]:
    return dict(zip(state.taken[1], state.arguments, strict=True))


# -- messages --


def _list_traffic(simulator: Simulator, states: Sequence[TraceState]) -> list[dict[str, Any]]:
    """Return the messages of the last step, followed by the older ones in flight, newest first.

    The `fate` of a message is "received", "lost", "sent" or "waiting". `index` is its position in the list of
    messages in flight, which has its buttons.
    """
    model, last = simulator.drawing, states[-1]
    if not isinstance(model, Cluster):
        event = last.event
        if event.sender is None or event.at is None:
            return []
        return [{"from": show(event.sender), "to": show(event.at), "text": event.label, "fate": "received"}]
    packets = [packet for packet in map(extract_packet, last.move.arguments) if packet is not None]
    traffic = [_encode_packet(model, packet, "received") for packet in packets]
    copies: dict[Packet[Any, Any], int] = {}
    if len(states) > 1:
        traffic += _list_lost(model, states[-2], last)
        copies = dict(iter_in_flight(states[-2].state))
    in_flight = [
        (sent.copies > copies.get(sent.packet, 0), sent, index)
        for index, sent in enumerate(list_messages(states))
    ]
    for is_new, sent, index in sorted(in_flight, key=lambda item: (not item[0], -item[1].step)):
        message = _encode_packet(model, sent.packet, "sent" if is_new else "waiting")
        traffic.append({**message, "index": index, "copies": sent.copies, "age": len(states) - 1 - sent.step})
    return traffic


def _encode_packet(model: Model[Any], packet: Packet[Any, Any], fate: str) -> dict[str, Any]:
    text = label_message(model, packet.message)
    return {"from": show(packet.sender), "to": show(packet.to), "text": text, "fate": fate}


def _list_lost(model: Model[Any], before: TraceState, after: TraceState) -> list[dict[str, Any]]:
    """Return the outputs that a step of a cluster loses."""
    arguments = _name_arguments(after)
    if not isinstance(model, Cluster) or not isinstance(arguments.get("lost"), frozenset):
        return []
    texts: dict[int, str] = {}
    if "begun" in arguments:
        with suppress(Exception):  # without its text, a message is still shown as lost
            step = build_step(model, after.action_name, arguments, before.state, after.state)
            _world, _node, (_local, effects) = model.begun_step(step.before, step.arguments["begun"])
            for index, effect in enumerate(effects):
                if isinstance(effect, Send | Reply):
                    texts[index] = (
                        label_message(model, effect.message) if isinstance(effect, Send) else "reply"
                    )
    return [
        {
            "from": show(output.sender),
            "to": show(output.to) if isinstance(output, Outgoing) else "client",
            "text": texts.get(output.place, "message"),
            "fate": "lost",
        }
        for output in sorted(arguments["lost"], key=order)
        if hasattr(output, "place")
    ]
