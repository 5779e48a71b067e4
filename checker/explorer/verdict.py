"""Sums up a state in one line for the stage: a violation, a system that cannot go on, or neither.

Only a search can show that a protocol is correct, so no verdict here reads as a pass.
"""

from collections.abc import Collection, Sequence
from typing import Any, cast

from checker.engine.search.search import DEADLOCK
from checker.explorer.bounds import REQUEST
from checker.explorer.links import MAX_STEPS
from checker.explorer.packets import crosses, iter_in_flight
from checker.explorer.scene import first_sentence
from checker.explorer.scheduler import TIMEOUT, Stop, StopReason
from checker.explorer.simulator import Simulator, TraceState
from checker.explorer.steps import DELIVER, offer_commands
from checker.frontend.display.show import show
from checker.lang.cluster import Cluster
from checker.lang.consistency import list_consistency_models
from checker.lang.errors import counted
from checker.lang.node_class import BaseNode
from checker.lang.node_picture import format_named, list_changed_fields
from checker.lang.protocol import Reply, Send, SetTimer
from checker.lang.system_cluster import TICK, TimedCluster
from checker.lang.values import order
from checker.lang.world import Firing, Packet

MAX_EVENTS = 200
"""Maximum number of events to try before giving up on showing that a cluster is blocked."""

MAX_OPERATIONS = 4

PARTITIONED = " The network is still partitioned."


def build_verdict(
    simulator: Simulator,
    states: Sequence[TraceState],
    indicators: Sequence[dict[str, Any]],
    steps: Sequence[dict[str, Any]],
    isolated: Sequence[str] = (),
) -> dict[str, Any]:
    """Return the `status`, `title` and `text` of the verdict on the last state, given the steps that it offers.

    The verdict may name a `bound` to change, and the nodes that are `blocked`.
    """
    state = states[-1].state
    violated = sorted(
        (each for each in indicators if each["state"] == "violated"), key=lambda each: -each["since"]
    )
    if violated and violated[0]["name"] == DEADLOCK and len(violated) == 1:
        enabled = "No step is" if all(step["bound"] for step in steps) else "Only faults are"
        return _verdict("blocked", "Deadlock", f"{enabled} enabled, and the protocol has not finished.")
    if violated := [each for each in violated if each["name"] != DEADLOCK]:
        more = f" (and {len(violated) - 1} more)" if len(violated) > 1 else ""
        title = f"Violated: {violated[0]['name'].replace('_', ' ')}{more}"
        doc = first_sentence(violated[0]["doc"])
        if violated[0]["name"] in list_consistency_models(type(simulator.model)):
            doc += f" {_list_operations(state)}"
        waiting = find_waiting_nodes(simulator, states, isolated) if getattr(state, "down", ()) else None
        blocked = _name_blocked(simulator, waiting or ())
        return _verdict("violated", title, doc and f"Expected: {doc}") | {"blocked": blocked}
    safe = "No safety property is violated so far." + (PARTITIONED if isolated else "")
    if simulator.is_out_of_bounds(state) or not simulator.system.inside(state):
        return _verdict("bounded", "Beyond the model's bounds", safe)
    regular = [step for step in steps if not step["idle"] and not step["fault"]]
    if isolated and _holds_up_time(simulator, state, isolated, regular):
        text = (
            f"`max_delay` forbids this partition: no message is lost, or takes more than "
            f"{counted(cast(Any, simulator.model).max_delay, 'tick')}. Press Heal, or set `lossy`."
        )
        return _verdict("bounded", "Time cannot pass", text) | {"bound": "lossy"}
    if simulator.system.final(state):
        return _verdict("calm", "", f"The protocol may end here. {safe}")
    if (waiting := find_waiting_nodes(simulator, states, isolated)) is not None:
        return _describe_standstill(simulator, state, waiting, isolated, safe)
    if not regular and isolated:
        return _verdict("calm", "", f"Nothing happens until the partition heals. {safe}")
    if not regular:
        return _verdict("blocked", "Stuck", "This state is not final, and without a fault it never changes.")
    if all(step["bound"] for step in regular):
        return _verdict("bounded", "At a bound", f"Going on would exceed {regular[0]['bound']}.")
    return _verdict("calm", "", safe)


def describe_stop(
    stop: Stop, verdict: dict[str, Any], simulator: Simulator, isolated: Sequence[str]
) -> dict[str, Any]:
    """Return the verdict at the end of free play, given that on its last state."""
    if stop.reason is StopReason.VIOLATION:
        return verdict
    if stop.reason is StopReason.LENGTH:
        return _verdict(
            "stopped", "Stopped", f"Free play ends after {MAX_STEPS - 1:,} steps, which a link can hold."
        )
    if stop.reason is StopReason.BOUND:
        text = f"The next step would exceed the bound `{stop.bound}`."
        return {**_verdict("bounded", "Stopped at a bound", text), "bound": stop.bound}
    if verdict["status"] != "calm":  # a deadlock, or beyond the bounds
        return verdict
    if not isinstance(simulator.model, Cluster):
        return _verdict(
            "stopped",
            "Finished",
            "Without a fault, nothing more happens. This trace violates no safety property.",
        )
    repeats = stop.reason is StopReason.REPETITION
    text = (
        "On this schedule, the nodes only repeat themselves."
        if repeats
        else "No delivery or timeout changes anything."
    )
    if isolated:
        text += PARTITIONED
    return _verdict("stopped", "Steady state" if repeats else "Quiescent", text)


def _verdict(status: str, title: str, text: str) -> dict[str, Any]:
    return {"status": status, "title": title, "text": text}


def _list_operations(state: Any) -> str:
    """List the last requests of a node class's clients, in the order in which they began, with their replies."""
    texts = [
        f"{each.node}: {format_named(each.request)} → {', '.join(sorted(map(format_named, each.replies))) or 'pending'}"
        for each in state.operations[-MAX_OPERATIONS:]
    ]
    return f"Got {'…; ' if len(state.operations) > MAX_OPERATIONS else ''}{'; '.join(texts)}."


def _name_blocked(simulator: Simulator, waiting: Collection[Any]) -> list[str]:
    """Only a spec's `final` states tell a node that is blocked from one that just sends heartbeats."""
    return [*map(show, sorted(waiting, key=order))] if simulator.system.declaration.final else []


def _holds_up_time(
    simulator: Simulator, state: Any, isolated: Sequence[str], steps: Sequence[dict[str, Any]]
) -> bool:
    """True if time waits for nothing but a message that the partition holds back."""
    return (
        getattr(simulator.model, "max_delay", None) is not None
        and any(crosses(packet, isolated) for packet, _ in iter_in_flight(state))
        and not any(step["do"][0] in (TICK, TIMEOUT, DELIVER) for step in steps)
    )


def _describe_standstill(
    simulator: Simulator, state: Any, waiting: Collection[Any], isolated: Sequence[str], safe: str
) -> dict[str, Any]:
    blocked = _name_blocked(simulator, waiting)
    names = f"{' and '.join(blocked)} {'is' if len(blocked) == 1 else 'are'} blocked. " if blocked else ""
    if state.down:
        down = " and ".join(map(show, sorted(state.down, key=order)))
        text = f"No running node changes its state without {down}.{PARTITIONED if isolated else ''}"
    elif blocked:
        text = f"No node changes its state.{PARTITIONED}"
    else:
        return _verdict("calm", "", f"Without a fault, no node changes its state again. {safe}")
    return _verdict("blocked", "No progress", names + text) | {"blocked": blocked}


def find_waiting_nodes(
    simulator: Simulator, states: Sequence[TraceState], isolated: Sequence[str] = ()
) -> set[Any] | None:
    """If nothing but a restart, a fault or a healed partition can ever change a running node, return the nodes whose
    timers go on sending to one that they cannot reach.

    Such a cluster is no deadlock, because it may keep sending messages. This tries every event that could
    follow, until one changes a node. It returns None then, if that cannot be decided, and for a cluster that has nothing
    to wait for: no node is down, and no state is final.
    """
    model, declaration, state = simulator.drawing, simulator.system.declaration, states[-1].state
    if not isinstance(model, Cluster) or not (state.down or declaration.final):
        return None
    if any(not hasattr(TimedCluster, action.name) and not action.fault for action in declaration.actions):
        return None
    others = {*simulator.system.action_names} - {REQUEST}
    asked = [choice.after for choice in simulator.choices(state, others, offer_commands(simulator, states))]
    if any(after.nodes != state.nodes or after.replies != state.replies for after in asked):
        return None
    world, *requested = map(declaration.thaw, (state, *asked))
    events: list[Any] = [packet for each in (world, *requested) for packet, _ in iter_in_flight(each)]
    events += [
        Firing(n, timer) for each in (world, *requested) for n in each.timers for timer in each.timers[n]
    ]
    events, waiting = list(dict.fromkeys(events)), set()
    for event in events:  # the list grows
        node = event.to if isinstance(event, Packet) else event.node
        if node in world.down or (isinstance(event, Packet) and crosses(event, isolated)):
            continue
        try:
            after, effects = (
                model.on_packet(world, event)
                if isinstance(event, Packet)
                else model.begun_step(world, event)[2]
            )
        except Exception:  # a handler need not cope with an event that cannot occur
            return None
        replies = {effect.value for effect in effects if isinstance(effect, Reply)}
        if (
            not _is_same_node(world.nodes[node], after)
            or not replies <= world.replies
            or len(events) > MAX_EVENTS
        ):
            return None
        sent = [Packet(node, each.to, each.message) for each in effects if isinstance(each, Send)]
        timers = [Firing(node, each.timer) for each in effects if isinstance(each, SetTimer)]
        if event in timers and any(packet.to in world.down or crosses(packet, isolated) for packet in sent):
            waiting.add(node)
        events.extend(each for each in (*sent, *timers) if each not in events)
    return waiting


def _is_same_node(before: Any, after: Any) -> bool:
    """Setting a timer again changes its countdown, which is no progress."""
    return not list_changed_fields(before, after) if isinstance(before, BaseNode) else bool(before == after)
