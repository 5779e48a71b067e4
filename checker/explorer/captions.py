"""Describes the steps and messages of a trace in sentences, with a model's `caption` and `message_label` hooks.

A hook describes what a node does. For a cluster, what the environment does to the step (a lost message, a
crash, a duplicate) is added here, so no hook has to know about it.
"""

from collections.abc import Callable, Iterator
from typing import Any, cast

from attrs import evolve

from checker.frontend.adapter import THAW_STEP
from checker.frontend.display.drawing import find_label
from checker.frontend.picture_hooks import picture_hooks
from checker.lang.cluster import Cluster
from checker.lang.model import Model
from checker.lang.node_class import BaseNode, handlers_of
from checker.lang.node_handlers import parts_of
from checker.lang.node_picture import MAX_TEXT, describe_changes, format_named, shorten
from checker.lang.protocol import Send
from checker.lang.system_cluster import LOSE_DISK, TICK, list_environment_methods
from checker.lang.values import order
from checker.lang.views import TraceStep, format_value
from checker.lang.world import Asking, Copy, Firing, Packet, Starting, Unwritten, list_repeated_replies

MAX_QUOTED = 30
"""Maximum length of a message that a caption repeats beside the changed fields. The stage shows it whole."""


def find_hook(model: Model[Any], name: str) -> Callable[..., Any] | None:
    """Return one of a model's picture hooks; None if it has none, or uses the name for something else."""
    return getattr(model, name) if name in picture_hooks(type(model)) else None


def format_text(model: Model[Any], value: Any) -> str:
    """Format a value for the stage: with the model's `label`, or else in plain words."""
    label = None if isinstance(value, str) else find_label(model, value)
    if label is not None:
        return label
    return format_named(value) if parts_of(type(model)) else format_value(value)


def label_message(model: Model[Any], message: Any) -> str:
    """Return the text of a travelling message. A failing hook is ignored."""
    try:
        hook = find_hook(model, "message_label")
        label = None if hook is None else hook(message)
        return label if isinstance(label, str) else _format_message(model, message)
    except Exception:
        return format_value(message)


def _format_message(model: Model[Any], message: Any) -> str:
    text = format_text(model, message)
    return shorten(text, MAX_TEXT) if parts_of(type(model)) else text


def has_own_label(model: Model[Any], action: str, arguments: dict[str, Any], after: Any) -> bool:
    """True if the model's `lane_event` words a step. By default its label is the action and its arguments."""
    try:
        event = model.lane_event(action, arguments, after)
    except Exception:
        return False
    if not event:
        return False
    label = event[1]
    return bool((label[:1] if isinstance(label, tuple) else (label,)) != (action,))


def build_step(
    model: Model[Any], action: str, arguments: dict[str, Any], before: Any, after: Any
) -> TraceStep:
    """Return a step as the hooks see it: with the spec's own types, and in a cluster with its node and event."""
    thaw = getattr(model, THAW_STEP, None)
    step = TraceStep(
        action, *((arguments, before, after) if thaw is None else thaw(action, arguments, before, after))
    )
    if not isinstance(model, Cluster):
        return step
    match step.arguments.get("begun") or step.arguments.get("packet"):
        case (Packet() as packet) | Copy(packet) | Unwritten(packet):
            return evolve(step, node=packet.to, sender=packet.sender, message=packet.message)
        case Firing(node, timer):
            return evolve(step, node=node, timer=timer)
        case Asking(node, command):
            return evolve(step, node=node, command=command)
        case Starting(node):
            return evolve(step, node=node)
    node, timer, command = map(step.arguments.get, ("node", "timer", "command"))
    return evolve(step, node=node, timer=timer, command=command)


def build_caption(
    model: Model[Any], action: str, arguments: dict[str, Any], before: Any, after: Any
) -> str | None:
    """Return a sentence about a step; None if the model has no caption for it and is not a cluster.

    If the hook fails, the sentence says so.
    """
    try:
        step = build_step(model, action, arguments, before, after)
        if isinstance(model, Cluster) and action in list_environment_methods(type(model)):
            if step.node is not None:
                return _describe_node_step(model, step)
            if action == TICK:
                return _call_hook(model, step) or "Time advances by one tick."
        return _call_hook(model, step)
    except Exception as error:
        return f"{action.replace('_', ' ')} (`caption` raised {type(error).__name__}: {error})"


def find_handler(step: TraceStep) -> Callable[..., Any] | None:
    """Return the method of a node class that handles the event of a step. Of several, it is the most specific."""
    node = None if step.node is None else step.before.nodes[step.node]
    if not isinstance(node, BaseNode):
        return None
    events = {"message": step.message, "request": step.command}
    for handler in sorted(handlers_of(type(node)), key=lambda handler: len(handler.types)):
        if (
            handler.name == step.timer
            if handler.kind == "timer"
            else isinstance(events[handler.kind], handler.types)
        ):
            return cast("Callable[..., Any]", getattr(type(node), handler.name))
    return (
        type(node).start
        if step.action == "node_restarts" and type(node).start is not BaseNode.start
        else None
    )


def _call_hook(model: Model[Any], step: TraceStep) -> str | None:
    hook = find_hook(model, "caption")
    text = None if hook is None else hook(step)
    if not isinstance(text, str) or not text:
        return None
    return text if text.endswith((".", "!", "?", "。")) else text + "."


def _describe_node_step(model: Cluster[Any, Any, Any, Any, Any, Any, Any], step: TraceStep) -> str:
    """Describe what a node does, and then what becomes of its output."""
    begun = step.arguments.get("begun")
    if isinstance(begun, Unwritten):
        return f"{step.node} receives {label_message(model, step.message)}, but crashes before it stores anything."
    losses = []
    if begun is not None:
        # The hook sees the step as if it had completed: a crash would already have reset the volatile fields.
        world, node, result = model.begun_step(step.before, begun)
        step = evolve(step, after=model.after(world, node, result))
        _local, effects = result
        losses = [effects[output.place] for output in sorted(step.arguments["lost"], key=order)]
    text = _call_hook(model, step) or " ".join(filter(None, _describe_default(model, step)))
    if step.action == "network_delivers_a_copy" or isinstance(begun, Copy):
        text += " A duplicate stays in the network."
    if not losses:
        return text
    recipients: dict[str, list[str]] = {}
    for effect in losses:
        is_message = isinstance(effect, Send)
        label = f"“{label_message(model, effect.message)}”" if is_message else "reply"
        recipients.setdefault(label, []).append(str(effect.to) if is_message else "the client")
    lost = " and ".join(f"{label} to {' and '.join(nodes)}" for label, nodes in recipients.items())
    if step.action == "node_crashes_while_sending":
        return f"{text} It crashes before sending its {lost}."
    return f"{text} Its {lost} {'is' if len(recipients) == 1 else 'are'} lost."


def _describe_default(model: Model[Any], step: TraceStep) -> Iterator[str]:
    """Yield sentences on the event and, for a node class, on what it changes and answers."""
    yield _describe_event(model, step)
    before, after = (world.nodes[step.node] for world in (step.before, step.after))
    if isinstance(before, BaseNode):
        is_ignored = step.message is not None and before == after
        yield "Its state stays the same." if is_ignored else describe_changes(before, after)
        replies = sorted(step.after.replies - step.before.replies, key=order)
        for reply in [*replies, *list_repeated_replies(step.before, step.after)][:1]:
            yield f"It replies “{_format_message(model, reply)}”."


def _describe_event(model: Model[Any], step: TraceStep) -> str:
    if step.message is not None:
        label = label_message(model, step.message)
        if parts_of(type(model)) and len(label) > MAX_QUOTED:
            label = type(step.message).__name__
        return f"{step.node} receives “{label}” from {step.sender}."
    if step.timer is not None:
        return f"The {format_text(model, step.timer).replace('_', ' ')} timer of {step.node} fires."
    if step.command is not None:
        return f"{step.node} gets a client's request: {format_text(model, step.command)}."
    if step.action == LOSE_DISK:
        return f"{step.node} loses its disk."
    return (
        f"{step.node} crashes." if step.action == "node_crashes" else f"{step.node} restarts from its disk."
    )
