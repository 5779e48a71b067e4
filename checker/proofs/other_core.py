"""Runs a search of a proof on another core, while the proof goes on. As in a check, no result depends on that."""

import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import cache

from attrs import evolve

from checker.checking.plan.background import Background, Stop
from checker.checking.plan.recheck import Check
from checker.proofs.api import ProofRequest
from checker.proofs.session import Session


@contextmanager
def fetch_ahead[T](
    request: ProofRequest,
    session: Session,
    search: Callable[[Session], T],
    is_finding: Callable[[T], bool] | None = None,
) -> Iterator[Callable[[], T]]:
    """Yield a function that returns the outcome of a search.

    An outcome that `is_finding` stops the session until it is taken. Without another core, such a search runs first.
    """
    stopped, stop = session.stopped, Stop(session.stopped)
    options = evolve(request.search, stopped=stop).with_budget(timeout_s=session.seconds_left())
    own = Check(request.declaration.model, options, {}, time.monotonic())

    def stage(check: Check) -> T:
        return search(session if check is own else evolve(session, stopped=check.options.stopped, sink=None))

    with Background(own) as background, ExitStack() as until_taken:

        def take() -> T:
            until_taken.close()
            return background.take(stage)

        background.start(stage, is_finding=is_finding)
        if is_finding is not None:
            until_taken.enter_context(background.preemptible())
            until_taken.callback(setattr, session, "stopped", stopped)
            if not background.has_child(stage):
                outcome = background.peek(stage)
                stop.preempts = lambda: outcome is not None and is_finding(outcome)
            session.stopped = stop
        yield cache(take)
