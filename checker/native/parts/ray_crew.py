"""Keepers as actors of Ray: each is a process of its own, on this machine or on another one.

What one keeper has found for another goes from the one to the other, and not through the leader.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack, redirect_stdout
from typing import Any

from attrs import define, field

from checker.explore.ray_cluster import connect, machines
from checker.explore.storage import RayOptions
from checker.explore.system import OutOfBudget
from checker.lang.errors import CallError
from checker.native.parts.crew import Crew, Lost
from checker.native.parts.keeper import Job, Keeper
from checker.native.parts.spread_search import Team

LOOK_EVERY_S = 0.1


@define
class RayCrew:
    """Keepers on the machines of a cluster; `look` is called while they work, and may raise."""

    look: Callable[[Crew], None]
    actors: list[Any] = field(factory=list)
    names: dict[str, str] = field(factory=dict)
    """The machine of each actor."""
    output: ExitStack = field(factory=ExitStack)
    _looking: bool = False

    @property
    def ready(self) -> bool:
        """See `Crew`."""
        return bool(self.names)

    @classmethod
    def of(cls, job: Job, workers: int, look: Callable[[Crew], None]) -> RayCrew:
        """Start a keeper for each group of parts, with so many processors."""
        import ray

        room = room_for_keepers(workers)
        if room < len(job.groups):
            raise OutOfBudget(f"the cluster has room for {room} of {len(job.groups)} keepers")
        actor = ray.remote(Keeper).options(num_cpus=workers, max_concurrency=4, scheduling_strategy="SPREAD")
        made = cls(look)
        made.output.enter_context(redirect_stdout(sys.stderr))  # Ray writes messages among the results
        made.actors = [actor.remote(job, number) for number in range(len(job.groups))]
        names = made.call("where", [()] * len(made.actors))
        made.names = {one._actor_id.hex(): name for one, name in zip(made.actors, names, strict=True)}
        return made

    def call(self, method: str, arguments: Sequence[tuple[Any, ...]], **options: Any) -> list[Any]:
        """See `Crew`."""
        return self._results([
            getattr(actor, method).remote(*given, **options)
            for actor, given in zip(self.actors, arguments, strict=True)
        ])  # fmt: skip

    def parcels(self) -> list[list[Any]]:
        """See `Crew`; what goes from one keeper to another does not pass through this process."""
        count = len(self.actors)
        if count == 1:
            return [list(found) for found in self.call("collect", [()])]
        found = [actor.collect.options(num_returns=count).remote() for actor in self.actors]
        return [list(column) for column in zip(*found, strict=True)]

    def close(self) -> None:
        """See `Crew`."""
        import ray

        for actor in self.actors:
            ray.kill(actor)
        self.actors = []
        ray.shutdown()  # or messages about keepers would still come among the results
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
            # What another keeper was to send fails the one that waits for it.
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

    def _lost(self, error: Any) -> Lost:
        lost = Lost(self.names.get(str(getattr(error, "actor_id", "")), "of a keeper"))
        self.close()
        return lost


def room_for_keepers(workers: int) -> int:
    """How many keepers with so many processors the machines of the cluster can have."""
    return sum(processors // workers for _, processors in machines())


def ray_team(spread: RayOptions, workers: int | None, memory_bytes: int) -> Team:
    """The keepers of a cluster: as many as were asked for, or one on each machine; CallError where there is no room.

    Each has so many `workers`, or as many as all can have.
    """
    connect(spread.address)
    found = machines()
    keepers = spread.keepers or len(found)
    most = max((processors for _, processors in found), default=1)
    each = workers or next((n for n in range(most, 0, -1) if room_for_keepers(n) >= keepers), 1)
    room = room_for_keepers(each)
    if room < keepers:
        raise CallError(
            "ray/keepers",
            f"the cluster has room for {room} keepers with {each} processors each, and {keepers} are asked for",
            instead=f"Write --keepers {room}, or fewer --workers." if room else "Write fewer --workers.",
        )
    neighbours = -(-keepers // len(found))

    def muster(job: Job, look: Callable[[Crew], None]) -> Crew:
        connect(spread.address)
        return RayCrew.of(job, each, look)

    return Team(keepers, muster, neighbours, each, memory_bytes)
