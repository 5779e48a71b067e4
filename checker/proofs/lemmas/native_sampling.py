"""Sample reachable states with the native engine, by reading its state store after a search.

The states are decoded into the spec's own objects. The search checks no properties and is not audited: a
wrong state could only eliminate a candidate, and every candidate is proved or dropped later.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from checker.explore.budget import GIB, Budget, Meter
from checker.explore.reference.system import ReferenceSystem
from checker.frontend.declarations import Declaration
from checker.native.compiled_model import NativeModel, compiled
from checker.native.engine import POLL_MS, CannotStart
from checker.native.host import Host, Predicates
from checker.native.library import Options, Order, Reason, SearchHandle, Status

__all__ = ["CannotStart", "enumerated"]

MAX_STATES = 2_000_000
"""Maximum number of states that the search stores, regardless of the sample size."""

MAX_BYTES = 2 * GIB
"""Maximum memory for the search, in bytes."""


def enumerated(
    declaration: Declaration, limit: int, seconds: float, stopped: Callable[[], bool] | None
) -> tuple[tuple[Any, ...], bool]:
    """Return an even sample of up to `limit` reachable states, and whether the search was exhaustive.

    `seconds` excludes compilation. Raises SpecError or CallError if the model cannot be compiled, and
    CannotStart if the generated code cannot compute the initial states.
    """
    model = compiled(declaration)
    meter = Meter(Budget(timeout_s=seconds), stopped=stopped)
    running = SearchHandle(model.library, _options(meter))
    try:
        _run(running, model, ReferenceSystem(declaration), meter)
        reason = Reason(running.call("reason"))
        if reason is Reason.INITIAL_ESCAPED:
            raise CannotStart
        return _sample(running, model, limit), reason is Reason.EXHAUSTED
    finally:
        running.close()


def _options(meter: Meter) -> Options:
    return Options(
        workers=1,
        order=Order.BREADTH,
        memory_bytes=min(meter.memory_left(), MAX_BYTES),
        max_states=MAX_STATES,
        keep_going=1,
    )


def _run(running: SearchHandle, model: NativeModel, system: ReferenceSystem, meter: Meter) -> None:
    """Run the search until it finishes or times out."""
    host = Host(model.library, model.codec, model.bounds, system, Predicates((), (), ()))
    running.call_checked("start")
    while (status := running.wait(POLL_MS)) is not Status.FINISHED:
        if status is Status.NEEDS_HOST:
            host.answer(running)
            running.call_checked("resume")
        if meter.due() and meter.look(0, 0, 0, 0) is not None:
            running.call("stop")


def _sample(running: SearchHandle, model: NativeModel, limit: int) -> tuple[Any, ...]:
    """Return up to `limit` stored states, evenly spaced in search order."""
    stored = running.counts().distinct
    stride = max(1, -(-stored // limit))
    return tuple(model.codec.decode(running.state(number)) for number in range(0, stored, stride))
