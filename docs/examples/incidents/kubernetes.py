# ruff: noqa: RUF012 (`Shared` copies its defaults)
"""Kubernetes' early lease release: a leader that shuts down releases its lease while it still works.

The source is https://github.com/kubernetes/kubernetes/pull/139991. The lease never expires here.
"""

from quorate import Model, Service, Shared, Size, Sort, always, frozen, process, sometimes, step, until


class Pod(Sort):
    """The identity of a candidate for leadership."""


class Lease(Service):
    """A Lease object in the API server. Each method stands for a successful conditional update."""

    holder: Pod | None = None

    async def acquire(self, pod: Pod) -> None:
        """Wait until the lease is free, and take it."""
        await until(lambda: self.holder is None)
        self.holder = pod

    async def release(self, pod: Pod) -> None:
        """Free the lease if `pod` holds it."""
        if self.holder == pod:
            self.holder = None


class State(Shared):
    """The lease, and the progress of each pod."""

    lease: Lease
    started: set[Pod] = set()
    cancelled: set[Pod] = set()
    reconciling: set[Pod] = set()
    returned: set[Pod] = set()


@frozen
class Bug(Model[State]):
    """With ReleaseOnCancel, the elector releases the lease as soon as its context is cancelled."""

    pods: Size[Pod] = 2

    async def release(self, s: State, me: Pod) -> None:
        """Give up the lease."""
        await s.lease.release(me)

    @process
    async def elector(self, s: State, me: Pod) -> None:
        """Acquire the lease, start the callback, and step down when the pod is terminated."""
        await s.lease.acquire(me)
        s.started.add(me)
        await step("sigterm")
        s.cancelled.add(me)
        await self.release(s, me)

    @process
    async def controller(self, s: State, me: Pod) -> None:
        """The OnStartedLeading callback. It notices a cancellation only between two reconciliations."""
        await until(lambda: me in s.started)
        while me not in s.cancelled:
            s.reconciling.add(me)
            await step("reconcile")
            s.reconciling.remove(me)
        s.returned.add(me)

    @always
    def mutual_exclusion(self, s: State) -> bool:
        """At most one controller reconciles at a time."""
        return len(s.reconciling) <= 1

    @sometimes
    def failover(self, s: State) -> bool:
        """One pod can reconcile after another has shut down."""
        return len(s.returned) > 0 and len(s.reconciling) > 0


@frozen
class Fix(Bug):
    """The elector holds the lease until the callback has returned."""

    async def release(self, s: State, me: Pod) -> None:
        """Wait for the callback, then give up the lease."""
        await until(lambda: me in s.returned)
        await s.lease.release(me)
