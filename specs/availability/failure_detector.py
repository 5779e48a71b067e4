"""Failure detectors: heartbeats, and timeouts that learn how long to wait.

Sources: Tushar Chandra and Sam Toueg, "Unreliable Failure Detectors for Reliable Distributed Systems", JACM 43(2),
1996 (figure 10 is the algorithm); Cynthia Dwork, Nancy Lynch and Larry Stockmeyer, "Consensus in the Presence of
Partial Synchrony", JACM 35(2), 1988, section 2.3 (delays that are bounded from some time on).

From outside, a process that has crashed and one that is slow look the same.  So each process says again and again
that it is alive.  A process suspects a peer that has been silent for a whole timeout.  If it hears from the peer
after all, it drops the suspicion, and from then on it waits longer.

Guaranteed, each with what it rests on:

- Strong completeness: in the end every live process suspects a crashed one for ever.  This rests on clocks that
  tick, and asks nothing of delays: however late the heartbeats of the dead are, they run out.
- Eventual strong accuracy: in the end nobody is suspected who has not crashed.  This rests on a network that
  settles: from some time on no heartbeat takes longer than some bound.  Nobody has to know the time or the bound.
  With both, the detector is eventually perfect.
- Strong accuracy: nobody is suspected before it crashes.  This rests on delays that are bounded from the beginning,
  and on a timeout above the bound.  With strong completeness, the detector is perfect: `perfect-failure-detector`.

Modelling decisions.

- A tick is the time between two heartbeats, and all clocks tick together.  That processes differ in speed is left
  out: one that is slow is one whose heartbeats are late.
- A heartbeat that is under way has so many ticks left to arrive.  Before the network has settled these do not count.
  Those that have equally many left arrive together, as if they were one.
- Timeouts grow up to `longest`, so that there are finitely many states.  It has to be above the bound, and then a
  larger one changes no verdict.
- Any number of processes may crash.  None comes back.
- Whether one process suspects another does not depend on a third, so by default there are two.
"""

from __future__ import annotations

from typing import Annotated, Any

from checker.lang import (
    Between,
    Formula,
    LaneEvent,
    Map,
    Model,
    Relaxed,
    Size,
    Sort,
    action,
    all_of,
    always,
    eventually_always,
    evolve,
    fairness,
    final,
    frozen,
    initial,
    lemma,
    sometimes,
    taken,
    temporal,
    weakly_fair,
)


class Process(Sort, label="p"):
    """Says that it is alive, and watches the others."""


Pair = tuple[Process, Process]
Timeout = Annotated[int, Between(0, "longest")]
Delay = Annotated[int, Between(0, "delay")]


@frozen
class Watch:
    """What one process knows of another."""

    suspected: bool
    timeout: Timeout  # for how many ticks it waits for a heartbeat
    left: Timeout  # how many of them are left; none if it does not wait


@frozen
class State:
    """`watch[p, q]` is what p knows of q, and `heartbeats[p, q]` are those on their way from q to p."""

    watch: Map[Pair, Watch]
    heartbeats: Map[Pair, frozenset[Delay]]  # how many ticks each has left to arrive
    crashed: frozenset[Process]
    settled: bool  # whether delays are bounded by now


@frozen
class FailureDetector(Model[State]):
    """An eventually perfect failure detector, on a network that settles some time."""

    processes: Size[Process] = 2
    delay: Annotated[int, Between(1, 5)] = 1
    timeout: Annotated[int, Between(1, 9)] = 2
    longest: Annotated[int, Between(1, 9)] = 4
    synchronous: Annotated[bool, Relaxed(False, "delays are bounded only from some time on")] = False

    @initial
    def begins(self) -> State:
        """Everybody waits for the first heartbeat of everybody else."""
        pairs = [(p, q) for p in self.every(Process) for q in self.every(Process)]
        return State(
            watch=Map({(p, q): self.no_watch() if p == q else self.first_watch() for p, q in pairs}),
            heartbeats=Map.fill(pairs, frozenset()),
            crashed=frozenset(),
            settled=self.synchronous,
        )

    def no_watch(self) -> Watch:
        """The placeholder for a pair of processes in which the first does not watch the second."""
        return Watch(suspected=False, timeout=0, left=0)

    def first_watch(self) -> Watch:
        """What a process knows of another one at first."""
        return Watch(suspected=False, timeout=self.timeout, left=self.timeout)

    # -- time --

    @action
    def time_passes(self, s: State) -> State | None:
        """A tick: everybody has waited longer, and sends a heartbeat to all others."""
        if any(0 in s.heartbeats[pair] for pair in s.heartbeats):
            return None
        return evolve(
            s,
            watch=Map({pair: self.later(s.watch[pair]) for pair in s.watch}),
            heartbeats=Map({(p, q): self.nearer(s, p, q) | self.sent(s, p, q) for p, q in s.heartbeats}),
        )

    def later(self, watch: Watch) -> Watch:
        """What a process knows after a tick: if it has waited in vain, it suspects."""
        if watch.left == 1:
            return evolve(watch, left=0, suspected=True)
        return evolve(watch, left=max(0, watch.left - 1))

    def nearer(self, s: State, p: Process, q: Process) -> frozenset[Delay]:
        """The heartbeats from q to p that were under way before a tick; once delays are bounded, that counts."""
        return frozenset(left - 1 for left in s.heartbeats[p, q]) if s.settled else s.heartbeats[p, q]

    def sent(self, s: State, p: Process, q: Process) -> frozenset[Delay]:
        """The heartbeat that q sends to p in a tick, unless it has crashed."""
        return frozenset() if p == q or q in s.crashed else frozenset({self.delay})

    @action(when="not synchronous")
    def network_settles(self, s: State) -> State | None:
        """From now on delays are bounded, also for what is under way."""
        return evolve(s, settled=True)

    # -- the processes --

    @action
    def heartbeat_arrives(self, s: State, p: Process, q: Process, left: Delay) -> State | None:
        """p hears from q."""
        if left not in s.heartbeats[p, q]:
            return None
        return evolve(
            s,
            heartbeats=s.heartbeats.set((p, q), s.heartbeats[p, q] - {left}),
            watch=s.watch.set((p, q), self.heard(s.watch[p, q])),
        )

    def heard(self, watch: Watch) -> Watch:
        """A process that is heard is alive; if it was suspected, the timeout was too short."""
        timeout = self.longer(watch.timeout) if watch.suspected else watch.timeout
        return Watch(suspected=False, timeout=timeout, left=timeout)

    def longer(self, timeout: Timeout) -> Timeout:
        """The timeout after one that was too short."""
        return min(timeout + 1, self.longest)

    @action(fault=True)
    def process_crashes(self, s: State, p: Process) -> State | None:
        """It sends nothing more and watches nobody; what it has sent may still arrive."""
        return evolve(
            s,
            crashed=s.crashed | {p},
            watch=Map({(a, b): self.no_watch() if a == p else s.watch[a, b] for a, b in s.watch}),
        )

    @final
    def all_have_crashed(self, s: State) -> bool:
        return len(s.crashed) == self.processes

    # -- what is guaranteed --

    @always
    def only_the_living_watch(self, s: State) -> bool:
        """A crashed process suspects no process, and waits for none."""
        return all(s.watch[p, q] == self.no_watch() for p, q in s.watch if p in s.crashed)

    @always
    def nobody_watches_itself(self, s: State) -> bool:
        """Processes have to do with others alone."""
        return all(
            s.watch[p, p] == self.no_watch() and s.heartbeats[p, p] == frozenset()
            for p in self.every(Process)
        )

    # -- what happens in the end --

    @fairness
    def the_world_goes_on(self) -> Formula[State]:
        return all_of(self.time_goes_on(), self.the_network_settles())

    def time_goes_on(self) -> Formula[State]:
        """Clocks tick for ever, and what has to arrive before the next tick does."""
        return weakly_fair(taken(self.time_passes) | taken(self.heartbeat_arrives))

    def the_network_settles(self) -> Formula[State]:
        """There is a time from which on delays are bounded."""
        return weakly_fair(self.network_settles)

    @temporal
    def strong_completeness(self) -> Formula[State]:
        """From some time on, every live process suspects every crashed process."""
        return eventually_always(
            lambda s: all(
                s.watch[p, q].suspected for p, q in s.watch if q in s.crashed and p not in s.crashed
            )
        )

    @temporal
    def eventual_strong_accuracy(self) -> Formula[State]:
        """From some time on, nobody is suspected who has not crashed."""
        return eventually_always(self.suspicions_are_right)

    def suspicions_are_right(self, s: State) -> bool:
        """Whether everybody who is suspected has crashed."""
        return all(q in s.crashed for p, q in s.watch if s.watch[p, q].suspected)

    # -- what can happen --

    @sometimes
    def a_crash_is_noticed(self, s: State) -> bool:
        return any(q in s.crashed and s.watch[p, q].suspected for p, q in s.watch)

    @sometimes
    def the_dead_are_still_heard(self, s: State) -> bool:
        """A heartbeat is under way from somebody who has crashed since."""
        return any(q in s.crashed and len(s.heartbeats[p, q]) > 0 for p, q in s.heartbeats)

    @sometimes
    def delays_exceed_the_bound(self, s: State) -> bool:
        """Somebody has waited in vain for longer than it need wait in the end; unless delays were always bounded."""
        return self.synchronous or any(s.watch[pair].timeout > self.delay + 2 for pair in s.watch)

    # -- how traces show it --

    def lanes(self, s: State) -> tuple[Process, ...]:
        return tuple(p for p, q in s.watch if p == q)

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """With a heartbeat, what its receiver makes of it; with a tick, who is suspected after it."""
        match action:
            case "heartbeat_arrives":
                p, q = arguments["p"], arguments["q"]
                return p, ("heartbeat; ", *self.made_of_it(after, p, q)), q
            case "time_passes":
                pairs = [pair for pair in after.watch if after.watch[pair].suspected]
                return None, ("a tick", *(part for p, q in pairs for part in ("; ", p, " suspects ", q)))
            case "network_settles":
                return None, "from now on delays are bounded"
            case _:
                return arguments["p"], "crashes"

    def made_of_it(self, after: State, p: Process, q: Process) -> tuple[Any, ...]:
        """What p does after a heartbeat from q."""
        if p in after.crashed:
            return p, " has crashed"
        if after.watch[p, q].suspected:
            return p, " still suspects ", q
        return "waits ", after.watch[p, q].left, " ticks for the next"


@frozen
class PerfectFailureDetector(FailureDetector):
    """The same where delays are bounded from the beginning, and the timeout is above the bound: it is perfect."""

    timeout: Annotated[int, Between(1, 9), Relaxed(2, "the timeout leaves out how long heartbeats take")] = 3
    synchronous: bool = True

    @always
    def strong_accuracy(self, s: State) -> bool:
        """Nobody is suspected who has not crashed."""
        return self.suspicions_are_right(s)

    # Why this holds.  A process is heard before the timeout for it ends, unless it has crashed.

    @lemma
    def heartbeats_come_in_time(self, s: State) -> bool:
        """The next heartbeat of a live process takes fewer ticks than are left to wait for it."""
        # Otherwise a tick might make somebody suspect it.
        return all(
            s.watch[p, q].left > min(s.heartbeats[p, q], default=self.delay + 1)
            for p, q in s.watch
            if p != q and not s.crashed & {p, q}
        )

    @lemma
    def timeouts_are_above_the_bound(self, s: State) -> bool:
        """Everybody waits for longer than the next heartbeat can take."""
        # Each heartbeat that arrives starts a new wait of this length.
        return all(
            s.watch[p, q].timeout > self.delay + 1 for p, q in s.watch if p != q and p not in s.crashed
        )

    @lemma
    def delays_are_bounded(self, s: State) -> bool:
        """The network is settled."""
        # Otherwise heartbeats would come no nearer.
        return s.settled


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class FailureDetectorFixedTimeout(FailureDetector):
    """Broken: the timeout stays as it is, and somebody who is alive is suspected and trusted again, for ever.

    Nobody knows the bound, so nobody knows a timeout that is long enough.  The algorithm of Chandra and Toueg 1996
    finds one, by waiting longer after each mistake.
    """

    def longer(self, timeout: Timeout) -> Timeout:
        return timeout


@frozen
class FailureDetectorSketch(FailureDetector):
    """Broken: the sketch of introductory texts: one timer, and when it ends a node has failed.

    A node is alive or failed, says the sketch, and nothing of what happens if a heartbeat comes late.  So a node that was
    late once has failed for ever.
    """

    def heard(self, watch: Watch) -> Watch:
        return watch if watch.suspected else super().heard(watch)


@frozen
class FailureDetectorWaitsForTheFirst(FailureDetector):
    """Broken: a process is watched from its first heartbeat on, and if it crashes before, nobody ever notices.

    Akka's failure detector has a setting against this, `expected-response-after`: after that time it begins to watch
    although no heartbeat has come.
    """

    def first_watch(self) -> Watch:
        return Watch(suspected=False, timeout=self.timeout, left=0)


@frozen
class PerfectFailureDetectorHurries(PerfectFailureDetector):
    """Broken: the timeout allows for the time between two heartbeats, and not for the time that they take.

    The documentation of etcd ("Tuning") asks for a timeout of at least ten round trips, for this reason.
    """

    timeout: int = 2
