"""Workers as actors of Ray: each is a process of its own, on this machine or on another one.

What one worker has found for another goes from the one to the other, and not through the leader.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack, redirect_stdout
from typing import Any

from attrs import define, field

from checker.diagnostics import Diagnostic, StopReason
from checker.explore.budget import GIB
from checker.explore.options import CheckOptions
from checker.explore.ray_cluster import connect, machines
from checker.explore.system import OutOfBudget
from checker.lang.errors import CallError
from checker.native.parts.distributed_search import PoolPlan
from checker.native.parts.pool import WorkerLost, WorkerPool
from checker.native.parts.worker import Job, PartitionWorker

LOOK_EVERY_S = 0.1


@define
class RayPool:
    """Workers on the machines of a cluster; `look` is called while they work, and may raise."""

    look: Callable[[WorkerPool], None]
    actors: list[Any] = field(factory=list)
    names: dict[str, str] = field(factory=dict)
    """The machine of each actor."""
    output: ExitStack = field(factory=ExitStack)
    _looking: bool = False

    @property
    def ready(self) -> bool:
        """See `WorkerPool`."""
        return bool(self.names)

    @classmethod
    def of(cls, job: Job, threads: int, look: Callable[[WorkerPool], None]) -> RayPool:
        """Start a worker for each group of parts, with so many processors."""
        import ray

        room = room_for_workers(threads)
        if room < len(job.groups):
            text = f"the cluster has room for {room} of {len(job.groups)} workers"
            raise OutOfBudget(Diagnostic(StopReason.WORKER_LOST, text))
        actor = ray.remote(PartitionWorker).options(
            num_cpus=threads, max_concurrency=4, scheduling_strategy="SPREAD"
        )
        made = cls(look)
        made.output.enter_context(redirect_stdout(sys.stderr))  # Ray writes messages among the results
        made.actors = [actor.remote(job, number) for number in range(len(job.groups))]
        names = made.call("where", [()] * len(made.actors))
        made.names = {one._actor_id.hex(): name for one, name in zip(made.actors, names, strict=True)}
        return made

    def call(self, method: str, arguments: Sequence[tuple[Any, ...]], **options: Any) -> list[Any]:
        """See `WorkerPool`."""
        return self._results([
            getattr(actor, method).remote(*given, **options)
            for actor, given in zip(self.actors, arguments, strict=True)
        ])  # fmt: skip

    def batches(self) -> list[list[Any]]:
        """See `WorkerPool`; what goes from one worker to another does not pass through this process."""
        count = len(self.actors)
        if count == 1:
            return [list(found) for found in self.call("collect", [()])]
        found = [actor.collect.options(num_returns=count).remote() for actor in self.actors]
        return [list(column) for column in zip(*found, strict=True)]

    def close(self) -> None:
        """See `WorkerPool`."""
        import ray

        for actor in self.actors:
            ray.kill(actor)
        self.actors = []
        ray.shutdown()  # or messages about workers would still come among the results
        self.output.close()

    def _results(self, promised: list[Any]) -> list[Any]:
        import ray
        from ray.exceptions import ObjectLostError, RayActorError, RayTaskError

        waiting = promised
        while waiting and not self._looking:
            _, waiting = ray.wait(waiting, num_returns=len(waiting), timeout=LOOK_EVERY_S)
            if waiting:
                self._look()
        try:
            return list(ray.get(promised))
        except (RayTaskError, RayActorError, ObjectLostError) as error:
            # What another worker was to send fails the one that waits for it.
            cause = getattr(error, "cause", None) or error
            if isinstance(cause, (RayActorError, ObjectLostError)):
                raise self._lost(cause) from None
            raise cause from None

    def _look(self) -> None:
        self._looking = True
        try:
            self.look(self)
        finally:
            self._looking = False

    def _lost(self, error: Any) -> WorkerLost:
        lost = WorkerLost(self.names.get(str(getattr(error, "actor_id", "")), "of a worker"))
        self.close()
        return lost


def room_for_workers(threads: int) -> int:
    """How many workers with so many processors the machines of the cluster can have."""
    return sum(processors // threads for _, processors in machines())


def plan_pool(options: CheckOptions) -> PoolPlan:
    """Plan the workers of a Ray cluster: by default one on each machine, with as many threads as all of them can have.

    Raises CallError if there is no cluster, or if it has too few processors.
    """
    ray, memory_gib = options.ray, options.budget.memory_gib
    assert ray is not None
    connect(ray.address)
    found = machines()
    size = ray.workers or len(found)
    most = max((processors for _, processors in found), default=1)
    threads = options.workers or next((n for n in range(most, 0, -1) if room_for_workers(n) >= size), 1)
    room = room_for_workers(threads)
    if room < size:
        raise CallError(
            "ray/keepers",
            f"the cluster has room for {room} workers with {threads} processors each, and {size} are asked for",
            instead=f"Write --ray-workers {room}, or fewer --workers." if room else "Write fewer --workers.",
        )

    def start(job: Job, look: Callable[[WorkerPool], None]) -> WorkerPool:
        connect(ray.address)
        return RayPool.of(job, threads, look)

    return PoolPlan(size, start, -(-size // len(found)), threads, int((memory_gib or 0) * GIB))
