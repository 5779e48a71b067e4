"""A parallel map over worker processes, on this machine or on a Ray cluster.

Invariant: results are yielded in input order, so a caller that stops early has a complete prefix.
"""

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ProcessPoolExecutor, wait
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from multiprocessing import get_context
from multiprocessing.synchronize import Event

from checker.engine.reference import watchdog
from checker.engine.search.ray_cluster import connect, disconnect
from checker.installation.processes import environment

_distributed: ContextVar[bool] = ContextVar("distributed", default=False)


@contextmanager
def on_cluster(address: str | None) -> Iterator[None]:
    """Inside the block, run `side_by_side` on the Ray cluster at this address. None means run locally."""
    if address is not None:
        connect(address)
    before = _distributed.set(address is not None)
    try:
        yield
    finally:
        _distributed.reset(before)
        if address is not None:
            disconnect()


def is_distributed() -> bool:
    """True if `side_by_side` currently runs on a Ray cluster."""
    return _distributed.get()


POLL_S = 0.1


def side_by_side[T, R](
    function: Callable[[T, Callable[[], bool]], R],
    inputs: Sequence[T],
    at_once: int,
    stopped: Callable[[], bool] | None = None,
    *,
    forks: bool = False,
) -> Iterator[R]:
    """Yield the function's result for each input, using `at_once` processes. Functions and data must be picklable.

    The function's second argument is a stop callback that turns true once `stopped` does. Running calls
    should then finish soon, and their results are still yielded; calls that have not started are skipped.
    Workers that are `forks` start with this process's caches. That is safe only if no other thread holds a lock.
    """
    if stopped is not None and stopped():
        return
    if is_distributed():
        yield from _on_cluster(function, inputs, stopped)
        return
    context = get_context("fork" if forks else "spawn")
    with ExitStack() as stack:
        # Workers and the resource tracker start as `python -c`, which would search the current folder first.
        with environment(PYTHONSAFEPATH="1"):
            stop_event = context.Event()
            pool = stack.enter_context(ProcessPoolExecutor(at_once, context, _init_worker, (stop_event,)))
            futures = [pool.submit(_run, function, item) for item in inputs]
        try:
            for future in futures:
                while not future.done():
                    wait([future], POLL_S)
                    if stopped is not None and stopped():
                        _stop(futures, stop_event)
                if future.cancelled():
                    return
                yield future.result()
        finally:
            _stop(futures, stop_event)


def _on_cluster[T, R](
    function: Callable[[T, Callable[[], bool]], R],
    inputs: Sequence[T],
    stopped: Callable[[], bool] | None,
) -> Iterator[R]:
    """Run the map on the processors of a Ray cluster.

    If the caller stops, running tasks yield no result and end when this process disconnects. They are not
    cancelled, because `ray.cancel` kills the whole process if a task has just finished.
    """
    import ray

    remote = ray.remote(num_cpus=1)(_run_remote)
    for item in [remote.remote(function, item) for item in inputs]:
        while not ray.wait([item], timeout=POLL_S)[0]:
            if stopped is not None and stopped():
                return
        yield ray.get(item)


def _stop[R](futures: Sequence[Future[R]], stop_event: Event) -> None:
    stop_event.set()
    for future in futures:
        future.cancel()


# -- in the worker processes --

_stop_events: list[Event] = []


def _init_worker(stop_event: Event) -> None:
    """Initialise a worker. Ctrl-C reaches every process in the terminal, so workers ignore it and wait for
    the stop event.
    """
    import signal

    signal.signal(signal.SIGINT, signal.SIG_IGN)
    watchdog.alive.clear()
    _stop_events.append(stop_event)


def _run_remote[T, R](function: Callable[[T, Callable[[], bool]], R], item: T) -> R:
    return function(item, lambda: False)


def _run[T, R](function: Callable[[T, Callable[[], bool]], R], item: T) -> R:
    return function(item, _stop_events[-1].is_set)
