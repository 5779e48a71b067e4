"""Exports the journals of running nodes for ShiViz, which draws causality: each event has a vector clock.

A clock counts the steps of each node that a step can know of.  A message brings the clock of its sender.  The journals
have no common time, so steps are put in an order in which messages are sent before they arrive, where the journals
tell that they were sent.  The first two lines are the expression by which ShiViz reads the rest, and a blank one.
"""

from __future__ import annotations

import json
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from enum import Enum
from typing import Any

from checker.lang import Receive, Request, Send, Start, Timeout
from checker.lang.journal import Noted, Started, Stepped
from checker.lang.show import show
from checker.traces.nodes import received

EXPRESSION = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)"
"""How ShiViz reads an event; GoVector writes the same."""

LONGEST = 200
"""Letters of an event: a message may have thousands of entries."""

Clock = dict[Any, int]


def shiviz(logs: Mapping[Any, Sequence[Noted]], names: Mapping[Any, str]) -> str:
    """The log for ShiViz; `names` are those of the nodes."""
    lines = [EXPRESSION, ""]
    for node, noted, clock in in_causal_order(logs):
        known = json.dumps({names.get(other, show(other)): count for other, count in clock.items()})
        lines += [f"{names[node]} {known}", _said(noted, names)]
    return "\n".join(lines) + "\n"


def in_causal_order(logs: Mapping[Any, Sequence[Noted]]) -> Iterator[tuple[Any, Stepped, Clock]]:
    """Every step with its node and its clock, each after all that its node could know of then."""
    left = {node: deque(each for each in log if isinstance(each, Stepped)) for node, log in logs.items()}
    whole = {node for node, log in logs.items() if not any(isinstance(n, Started) and n.missing for n in log)}
    clocks: dict[Any, Clock] = {node: {} for node in logs}
    sent: dict[Any, deque[Clock]] = {}
    while any(left.values()):
        ready = [node for node, steps in left.items() if steps and _may_come(node, steps[0], sent, whole)]
        if not ready:  # a message that no journal has: the order is as good without it
            ready = [next(node for node, steps in left.items() if steps)]
        for node in ready:
            noted = left[node].popleft()
            clock = clocks[node]
            if isinstance(noted.event, Receive) and (brought := sent.get(received(node, noted))):
                # a message may arrive again, so the last clock stays
                for other, count in (brought.popleft() if len(brought) > 1 else brought[0]).items():
                    clock[other] = max(clock.get(other, 0), count)
            clock[node] = clock.get(node, 0) + 1
            yield node, noted, dict(clock)
            for effect in noted.effects:
                if isinstance(effect, Send):
                    key = (node, effect.to, noted.instance, effect.message)
                    sent.setdefault(key, deque()).append(dict(clock))


def _may_come(node: Any, noted: Stepped, sent: Mapping[Any, Any], whole: set[Any]) -> bool:
    """Whether a step needs no message that is still to be sent."""
    event = noted.event
    return not isinstance(event, Receive) or event.sender not in whole or received(node, noted) in sent


def _said(noted: Stepped, names: Mapping[Any, str]) -> str:
    """An event on one line, in the words of charts."""
    match noted.event:
        case Receive(sender, message):
            text = f"{show(message)} from {names.get(sender, show(sender))}"
        case Timeout(timer):
            text = f"{timer.name.lower() if isinstance(timer, Enum) else show(timer)} timeout"
        case Request(command):
            text = f"request {show(command)}"
        case Start():
            text = "starts"
        case other:
            text = show(other)
    text = " ".join(f"{noted.instance}: {text}".removeprefix(": ").split())
    return text if len(text) <= LONGEST else f"{text[: LONGEST - 1]}…"
