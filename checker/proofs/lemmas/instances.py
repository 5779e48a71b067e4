"""Build a small instance of a model and sample its reachable states.

Each sort gets three members, or two if three give too many states to enumerate in a second or two. Other
constants keep their values. The search starts in CPython, and switches to the native engine if it does not
finish quickly and a C compiler is available. If there are too many states, an even sample is kept. A
truncated search is harmless: it just eliminates fewer candidates.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from typing import Any

import attrs
from attrs import frozen

from checker.explore.budget import Budget, Meter
from checker.explore.reference.system import ReferenceSystem
from checker.explore.search import Checks, Search
from checker.frontend.declarations import Declaration, declare
from checker.lang.bounds import SizeOf
from checker.lang.errors import CallError, SpecError
from checker.lang.guesses import restart_if_outgrown
from checker.lang.hints import field_hints
from checker.lang.model import Model

SIZES = (3, 2)
"""The sort sizes to try, in order of preference."""

PYTHON_S = 0.7
"""Seconds of search in CPython before switching to the native engine."""


@frozen
class Instance:
    """A model with a sample of its reachable states. `complete` is true if the search visited all of them."""

    model: Model[Any]
    states: tuple[Any, ...]
    complete: bool


def small_instance(
    declaration: Declaration,
    *,
    limit: int = 20_000,
    seconds: float = 2.0,
    stopped: Callable[[], bool] | None = None,
) -> Instance:
    """Return the best small instance of a model, preferring one that can be fully explored in a few seconds."""
    instances: list[Instance] = []
    deadline = time.monotonic() + seconds
    for model in _shrink_sorts(declaration.model):
        time_left = max(PYTHON_S / 2, deadline - time.monotonic())
        instances.append(reachable_states(model, limit=limit, seconds=time_left, stopped=stopped))
        if instances[-1].complete or len(instances[-1].states) >= limit:
            break
    return next((instance for instance in instances if instance.complete), None) or max(
        instances, key=lambda instance: len(instance.states)
    )


@restart_if_outgrown
def reachable_states(
    model: Model[Any],
    *,
    limit: int = 20_000,
    seconds: float = 2.0,
    stopped: Callable[[], bool] | None = None,
) -> Instance:
    """Return up to `limit` reachable states of a model, searching for about `seconds`.

    C compilation cannot be interrupted, so it may exceed that time.
    """
    declaration = declare(model)
    started = time.monotonic()
    meter = Meter(Budget(max_states=limit, timeout_s=min(seconds, PYTHON_S)), stopped=stopped)
    search = Search(ReferenceSystem(declaration, poll=meter.poll), Checks(deadlock=False), meter)
    try:
        complete = search.run().complete
    except SpecError:  # the spec has a bug at this size, but the states found so far are still useful
        complete = False
    instance = Instance(model, tuple(search.states), complete)
    time_left = seconds - (time.monotonic() - started)
    if complete or time_left <= 0 or (stopped is not None and stopped()):
        return instance
    # Imported lazily: the native engine takes 0.1 s to load, and most proofs do not need it.
    from checker.proofs.lemmas.native_sampling import CannotStart, enumerated

    try:
        states, complete = enumerated(declaration, limit, time_left, stopped)
    except (SpecError, CallError, CannotStart):  # no compiler, or the spec cannot be compiled to C
        return instance
    better = complete or len(states) >= len(instance.states)
    return Instance(model, states, complete) if better else instance


def _shrink_sorts(model: Model[Any]) -> Iterator[Model[Any]]:
    """Yield the model with smaller sorts, skipping sizes that its class rejects. Fall back to the model itself."""
    seen: list[Model[Any]] = []
    sizes = _sizes(model)
    for max_size in SIZES:
        smaller = {name: min(size, max_size) for name, size in sizes.items()}
        try:
            small = attrs.evolve(model, **smaller)  # type: ignore[misc]
            declare(small)
        except Exception:  # noqa: S112 - a constructor may raise anything to reject the constants
            continue
        if small not in seen:
            seen.append(small)
    yield from seen or [model]


def _sizes(model: Model[Any]) -> dict[str, int]:
    """Return the constants that set the size of a sort."""
    return {
        name: getattr(model, name)
        for name, hint in field_hints(type(model)).items()
        if any(isinstance(mark, SizeOf) for mark in getattr(hint, "__metadata__", ()))
    }
