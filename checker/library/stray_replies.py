"""Finds a reply at a node that has no open request. A running node could give it to the wrong client.

A reply without a `RequestId` goes to whichever client waits at its node. No state records who waits where, so no search
can see this mistake, and short random runs look for it instead.
"""

from collections import Counter
from collections.abc import Callable, Container, Hashable, Iterator
from contextlib import suppress
from functools import partial
from random import Random
from typing import Any, Never

from checker.frontend.confinement.guard import confine_methods
from checker.lang import CancelTimer, NodeProtocol, Receive, Reply, Request, Send, SetTimer, Start, Timeout
from checker.lang.consistency import checks_every_reply
from checker.lang.errors import QuorateError
from checker.lang.goals import find_id_field
from checker.lang.hints import members, type_arguments
from checker.lang.node_steps import find_original, isolate
from checker.lang.protocol import C, N, R
from checker.lang.values import order

RUNS, STEPS = 30, 50


def name_cause(state: Any, event: Any) -> Any:
    """Return what selects the handler of an event: the node's class, and the class of the message or the event itself."""
    return type(state), type(event.message) if isinstance(event, Receive) else None if isinstance(
        event, Request
    ) else event


def find_stray_replies(model: Any, draw: Callable[[Random], Any] | None = None) -> dict[Hashable, Any]:
    """Return such a reply for each `name_cause` that is at fault, and under None one that remains without those.

    `draw` returns a random request. By default that is one of the model's.
    """
    cls = type(find_original(model))
    types = type_arguments(cls, NodeProtocol)
    has_ids = any(isinstance(each, type) and find_id_field(object, each) for each in members(types[C]))
    if Never in (types[C], types[R]) or has_ids or checks_every_reply(cls):
        return {}
    with suppress(QuorateError):  # the requests cannot be listed
        protocol, nodes = confine_methods(isolate(model)), sorted(model.every(types[N]), key=order)
        draw = draw or partial(Random.choice, seq=sorted(model.every(types[C]), key=order))

        def find(muted: Container[Hashable]) -> dict[Hashable, Any]:
            return dict(x for seed in range(RUNS) for x in _run(protocol, nodes, draw, muted, Random(seed)))

        found = find(())
        certain = {cause: reply for cause, reply in found.items() if cause is not None}
        rest = [*find(certain).values()] if found else []
        return certain | ({None: rest[0]} if rest else {})
    return {}


def _run(
    protocol: Any, nodes: list[Any], draw: Callable[[Random], Any], muted: Container[Hashable], rng: Random
) -> Iterator[tuple[Hashable, Any]]:
    """Yield the stray replies of one run without faults. The cause is None if an earlier reply may be at fault."""
    states, waiting, has_deferred = {me: protocol.boot(me) for me in nodes}, Counter[Any](), set[Any]()
    due: list[tuple[Any, Any]] = [(me, Start()) for me in nodes]  # in order, as on real links
    timers: dict[tuple[Any, Any], None] = {}
    for number in range(STEPS):
        if due and (number < len(nodes) or rng.random() < 0.7):
            me, event = due.pop(0)
        elif timers and rng.random() < 0.5:
            me, timer = key = rng.choice([*timers])
            event = Timeout(timer)
            del timers[key]
        else:
            me, event = rng.choice(nodes), Request(draw(rng))
        step, is_request = None, isinstance(event, Request)
        with suppress(Exception):  # a running node drops such a step
            step = protocol.step(me, states[me], event)
        if step is None:
            continue
        states[me], effects = step
        waiting[me] += is_request
        cause = name_cause(states[me], event)
        due += [
            (to, Receive(me, x.message))
            for to in nodes
            for x in effects
            if isinstance(x, Send) and x.to == to
        ]
        for effect in effects:
            match effect:
                case SetTimer(timer):
                    timers[me, timer] = None
                case CancelTimer(timer):
                    timers.pop((me, timer), None)
                case Reply(value) if cause not in muted:
                    if not waiting[me]:
                        yield None if is_request or me in has_deferred else cause, value
                    elif not is_request:
                        has_deferred.add(me)
                    waiting[me] = max(0, waiting[me] - 1)
