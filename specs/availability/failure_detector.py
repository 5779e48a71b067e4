"""Failure detectors: heartbeats with adaptive timeouts.

Sources: Tushar Chandra and Sam Toueg, "Unreliable Failure Detectors for Reliable Distributed Systems", JACM 43(2),
1996 (figure 10 is the algorithm); Cynthia Dwork, Nancy Lynch and Larry Stockmeyer, "Consensus in the Presence of
Partial Synchrony", JACM 35(2), 1988, section 2.3 (delays that are bounded from some time on).

A crashed process is indistinguishable from a slow one. So each process sends periodic heartbeats, and
suspects a peer that has been silent for a whole timeout. If it later hears from that peer, it drops the
suspicion and increases the timeout.

Guarantees and their assumptions:

- Strong completeness: eventually every live process permanently suspects every crashed process. This assumes
  that clocks tick, but nothing about delays: a crashed process has sent only finitely many heartbeats.
- Eventual strong accuracy: eventually no live process is suspected. This assumes partial synchrony: from some
  time on, the delay of heartbeats is bounded. The processes need not know the time or the bound. With both
  properties, the detector is eventually perfect.
- Strong accuracy: no process is suspected before it crashes. This depends on delays that are bounded from the
  beginning, and on a timeout above the bound. With strong completeness, the detector is perfect:
  `perfect-failure-detector`.

Modelling decisions.

- A tick is the interval between two heartbeats, and all clocks tick together. Process speeds are not
  modelled: a slow process is one whose heartbeats are late.
- A heartbeat in flight carries the number of ticks within which it must arrive. The countdown starts only
  once the network has settled. Heartbeats on a link with the same count are merged.
- Timeouts grow up to `longest`, so that there are finitely many states. It has to be above the bound, and then a
  larger one changes no verdict.
- Any number of processes may crash. None comes back.
- Whether one process suspects another does not depend on a third, so by default there are two.
"""

from typing import Annotated, Any

from quorate import (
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
    """A process that sends heartbeats and monitors the others."""


Pair = tuple[Process, Process]
Timeout = Annotated[int, Between(0, "longest")]
Delay = Annotated[int, Between(0, "delay")]


@frozen
class Watch:
    """The state that one process keeps about a peer."""

    suspected: bool
    timeout: Timeout  # how many ticks to wait for a heartbeat
    left: Timeout  # ticks remaining; 0 if it is not waiting


@frozen
class State:
    """`watch[p, q]` is p's view of q, and `heartbeats[p, q]` are the heartbeats in flight from q to p."""

    watch: Map[Pair, Watch]
    heartbeats: Map[Pair, frozenset[Delay]]  # the ticks within which each must arrive
    crashed: frozenset[Process]
    settled: bool  # true once delays are bounded


@frozen
class FailureDetector(Model[State]):
    """An eventually perfect failure detector on a partially synchronous network."""

    processes: Size[Process] = 2
    delay: Annotated[int, Between(1, 5)] = 1
    timeout: Annotated[int, Between(1, 9)] = 2
    longest: Annotated[int, Between(1, 9)] = 4
    synchronous: Annotated[bool, Relaxed(False, "message delays are only eventually bounded")] = False

    @initial
    def begins(self) -> State:
        """Every process waits for the first heartbeat of every other."""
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
        """A process's initial view of a peer."""
        return Watch(suspected=False, timeout=self.timeout, left=self.timeout)

    # -- time --

    @action
    def time_passes(self, s: State) -> State | None:
        """One tick passes: timeouts count down, and every live process sends heartbeats."""
        if any(0 in s.heartbeats[pair] for pair in s.heartbeats):
            return None
        return evolve(
            s,
            watch=Map({pair: self.later(s.watch[pair]) for pair in s.watch}),
            heartbeats=Map({(p, q): self.nearer(s, p, q) | self.sent(s, p, q) for p, q in s.heartbeats}),
        )

    def later(self, watch: Watch) -> Watch:
        """The view of a peer one tick later: the peer is suspected if the timeout expires."""
        if watch.left == 1:
            return evolve(watch, left=0, suspected=True)
        return evolve(watch, left=max(0, watch.left - 1))

    def nearer(self, s: State, p: Process, q: Process) -> frozenset[Delay]:
        """The heartbeats in flight from q to p one tick later; they count down only once delays are bounded."""
        return frozenset(left - 1 for left in s.heartbeats[p, q]) if s.settled else s.heartbeats[p, q]

    def sent(self, s: State, p: Process, q: Process) -> frozenset[Delay]:
        """The heartbeat that q sends to p in a tick, unless it has crashed."""
        return frozenset() if p == q or q in s.crashed else frozenset({self.delay})

    @action(when="not synchronous")
    def network_settles(self, s: State) -> State | None:
        """From now on delays are bounded, including those of heartbeats in flight."""
        return evolve(s, settled=True)

    # -- the processes --

    @action
    def heartbeat_arrives(self, s: State, p: Process, q: Process, left: Delay) -> State | None:
        """Process p receives a heartbeat from q."""
        if left not in s.heartbeats[p, q]:
            return None
        return evolve(
            s,
            heartbeats=s.heartbeats.set((p, q), s.heartbeats[p, q] - {left}),
            watch=s.watch.set((p, q), self.heard(s.watch[p, q])),
        )

    def heard(self, watch: Watch) -> Watch:
        """The view of a peer after its heartbeat: not suspected, and with a longer timeout if it was."""
        timeout = self.longer(watch.timeout) if watch.suspected else watch.timeout
        return Watch(suspected=False, timeout=timeout, left=timeout)

    def longer(self, timeout: Timeout) -> Timeout:
        """The increased timeout after a false suspicion."""
        return min(timeout + 1, self.longest)

    @action(fault=True)
    def process_crashes(self, s: State, p: Process) -> State | None:
        """A process stops sending and monitoring; its heartbeats in flight may still arrive."""
        return evolve(
            s,
            crashed=s.crashed | {p},
            watch=Map({(a, b): self.no_watch() if a == p else s.watch[a, b] for a, b in s.watch}),
        )

    @final
    def all_have_crashed(self, s: State) -> bool:
        return len(s.crashed) == self.processes

    # -- safety --

    @always
    def crashed_processes_suspect_none(self, s: State) -> bool:
        """A crashed process suspects no process, and waits for none."""
        return all(s.watch[p, q] == self.no_watch() for p, q in s.watch if p in s.crashed)

    @always
    def no_self_monitoring(self, s: State) -> bool:
        """No process monitors itself or sends itself heartbeats."""
        return all(
            s.watch[p, p] == self.no_watch() and s.heartbeats[p, p] == frozenset()
            for p in self.every(Process)
        )

    # -- liveness --

    @fairness
    def fair_clocks_and_network(self) -> Formula[State]:
        return all_of(self.clocks_keep_ticking(), self.the_network_settles())

    def clocks_keep_ticking(self) -> Formula[State]:
        """Clocks tick forever, and heartbeats that are due before the next tick arrive."""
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
        """From some time on, no live process is suspected."""
        return eventually_always(self.suspicions_are_right)

    def suspicions_are_right(self, s: State) -> bool:
        """True if every suspected process has crashed."""
        return all(q in s.crashed for p, q in s.watch if s.watch[p, q].suspected)

    # -- reachability --

    @sometimes
    def a_crash_is_detected(self, s: State) -> bool:
        return any(q in s.crashed and s.watch[p, q].suspected for p, q in s.watch)

    @sometimes
    def a_heartbeat_outlives_its_sender(self, s: State) -> bool:
        """A heartbeat from a crashed process is still in flight."""
        return any(q in s.crashed and len(s.heartbeats[p, q]) > 0 for p, q in s.heartbeats)

    @sometimes
    def delays_exceed_the_bound(self, s: State) -> bool:
        """A timeout has grown beyond what bounded delays require (trivially true if `synchronous`)."""
        return self.synchronous or any(s.watch[pair].timeout > self.delay + 2 for pair in s.watch)

    # -- trace display --

    def lanes(self, s: State) -> tuple[Process, ...]:
        return tuple(p for p, q in s.watch if p == q)

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """Describe a heartbeat by its effect on the receiver, and a tick by the suspicions after it."""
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
        """Describe how p reacts to a heartbeat from q."""
        if p in after.crashed:
            return p, " has crashed"
        if after.watch[p, q].suspected:
            return p, " still suspects ", q
        return "waits ", after.watch[p, q].left, " ticks for the next heartbeat"


@frozen
class PerfectFailureDetector(FailureDetector):
    """A perfect failure detector: delays are bounded from the start, and the timeout exceeds the bound."""

    timeout: Annotated[int, Between(1, 9), Relaxed(2, "the timeout ignores the delay of heartbeats")] = 3
    synchronous: bool = True

    @always
    def strong_accuracy(self, s: State) -> bool:
        """No live process is suspected."""
        return self.suspicions_are_right(s)

    # Proof outline: a live process's next heartbeat always arrives before the timeout for it expires.

    @lemma
    def heartbeats_precede_timeouts(self, s: State) -> bool:
        """The next heartbeat of a live process takes fewer ticks than are left to wait for it."""
        # Otherwise a tick might cause a false suspicion.
        return all(
            s.watch[p, q].left > min(s.heartbeats[p, q], default=self.delay + 1)
            for p, q in s.watch
            if p != q and not s.crashed & {p, q}
        )

    @lemma
    def timeouts_are_above_the_bound(self, s: State) -> bool:
        """Every timeout is longer than the next heartbeat can take."""
        # Each heartbeat that arrives starts a new wait of this length.
        return all(
            s.watch[p, q].timeout > self.delay + 1 for p, q in s.watch if p != q and p not in s.crashed
        )

    @lemma
    def delays_are_bounded(self, s: State) -> bool:
        """The network is settled."""
        # Otherwise the heartbeats in flight would not count down.
        return s.settled


# -- broken variants ------------------------------------------------------------------------------


@frozen
class FailureDetectorFixedTimeout(FailureDetector):
    """Broken: the timeout never grows, so a live process is falsely suspected again and again.

    The bound on delays is unknown, so no fixed timeout is known to be long enough. The algorithm of Chandra
    and Toueg 1996 finds one by waiting longer after each mistake.
    """

    def longer(self, timeout: Timeout) -> Timeout:
        return timeout


@frozen
class FailureDetectorWaitsForTheFirst(FailureDetector):
    """Broken: monitoring starts at the first heartbeat, so an earlier crash is never detected.

    Akka's failure detector has a setting against this, `expected-response-after`: after that time it begins to watch
    although no heartbeat has come.
    """

    def first_watch(self) -> Watch:
        return Watch(suspected=False, timeout=self.timeout, left=0)


@frozen
class PerfectFailureDetectorHurries(PerfectFailureDetector):
    """Broken: the timeout covers the heartbeat interval but not the network delay.

    The documentation of etcd ("Tuning") asks for a timeout of at least ten round trips, for this reason.
    """

    timeout: int = 2
