"""Runs one function on many inputs, several at a time, each in a process of its own, here or on a cluster of Ray.

The rule it keeps: results come in the order of the inputs, and a caller that stops early has all results so far.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ProcessPoolExecutor, wait
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from multiprocessing import get_context
from multiprocessing.synchronize import Event
from typing import TypeVar

from checker.explore.ray_cluster import connect, disconnect
from checker.installation.processes import environment

T = TypeVar("T")
R = TypeVar("R")

_spread: ContextVar[bool] = ContextVar("spread", default=False)


@contextmanager
def on_cluster(address: str | None) -> Iterator[None]:
    """Let what runs side by side meanwhile run on a cluster of Ray, at this address; None changes nothing."""
    if address is not None:
        connect(address)
    before = _spread.set(address is not None)
    try:
        yield
    finally:
        _spread.reset(before)
        if address is not None:
            disconnect()


def is_spread() -> bool:
    """Whether runs go to a cluster."""
    return _spread.get()


LOOK_EVERY_S = 0.1


def side_by_side(
    function: Callable[[T, Callable[[], bool]], R],
    inputs: Sequence[T],
    at_once: int,
    stopped: Callable[[], bool] | None = None,
) -> Iterator[R]:
    """What a function gives for each input, `at_once` of them at a time; everything must pickle.

    The function is also given a predicate that turns true once `stopped` does: what runs then should end soon,
    and its result comes too; what has not begun is left out.
    """
    if is_spread():
        yield from _on_cluster(function, inputs, stopped)
        return
    context = get_context("spawn")  # a fork would copy threads in the middle of something
    with ExitStack() as stack:
        # Workers and the resource tracker start as `python -c`, which would search the current folder first.
        with environment(PYTHONSAFEPATH="1"):
            told = context.Event()
            pool = stack.enter_context(ProcessPoolExecutor(at_once, context, _begin, (told,)))
            futures = [pool.submit(_run, function, one) for one in inputs]
        try:
            for future in futures:
                while not future.done():
                    wait([future], LOOK_EVERY_S)
                    if stopped is not None and stopped():
                        _stop(futures, told)
                if future.cancelled():
                    return
                yield future.result()
        finally:
            _stop(futures, told)


def _on_cluster(
    function: Callable[[T, Callable[[], bool]], R],
    inputs: Sequence[T],
    stopped: Callable[[], bool] | None,
) -> Iterator[R]:
    """The same on the processors of a cluster.

    What runs when the caller stops has no result, and ends when this process leaves the cluster: `ray.cancel` ends the whole
    process if a task has just been done.
    """
    import ray

    far = ray.remote(num_cpus=1)(_run_far)
    for one in [far.remote(function, one) for one in inputs]:
        while not ray.wait([one], timeout=LOOK_EVERY_S)[0]:
            if stopped is not None and stopped():
                return
        yield ray.get(one)


def _stop(futures: Sequence[Future[R]], told: Event) -> None:
    told.set()
    for future in futures:
        future.cancel()


# -- in the processes --

_told: list[Event] = []


def _begin(told: Event) -> None:
    """Ctrl-C reaches every process of a terminal; only the first one acts on it, and tells the others."""
    import signal

    signal.signal(signal.SIGINT, signal.SIG_IGN)
    _told.append(told)


def _run_far(function: Callable[[T, Callable[[], bool]], R], one: T) -> R:
    return function(one, lambda: False)


def _run(function: Callable[[T, Callable[[], bool]], R], one: T) -> R:
    return function(one, _told[-1].is_set)
