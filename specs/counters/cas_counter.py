"""A counter in shared memory, incremented by compare-and-swap.

Sources: IBM System/370 Principles of Operation, GA22-7000, appendix A ("Updating Counters", the loop itself);
Maurice Herlihy, "Wait-Free Synchronization", ACM TOPLAS 13(1), 1991 (what reads and writes alone cannot do).

To increment, a client reads the counter, adds one, and asks the memory to put the sum in place of what it has
read, if that is still there.  If not, somebody else was faster: it begins again.

Guaranteed, each with what it rests on:

- Each increment that returns has taken effect once, at one moment between its call and its return, and
  returns what the counter held then: the counter is linearizable.  This rests on the memory, which compares
  and swaps in one step.
- It is lock-free: as long as one client takes steps, increments return, even if others have stopped in the
  middle.  A swap fails only because another swap has succeeded.
- It is not wait-free: one client may fail for ever, if others are always faster.

Modelling decisions.

- Reading is a step, comparing and swapping is a step, and anything can happen between the two.
- Clients increment without end.  So the counter is a machine word, which begins again after `wrap` values,
  and there are finitely many states.  That does no harm: whether an increment is right depends on the value
  that it replaces, and on nothing else.  (Where it depends on more, see `tagged_counter.py`.)
- Any client may stop anywhere, for ever.  Only what happens in the end asks that one does not.
- How many increments have taken effect, and how calls and returns can be explained, only properties see.
"""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Any

from checker.lang import (
    Between,
    Formula,
    LaneEvent,
    Map,
    Model,
    Size,
    action,
    always,
    any_of,
    evolve,
    frozen,
    implies,
    infinitely_often,
    initial,
    lemma,
    sometimes,
    taken,
    temporal,
    weakly_fair,
)
from specs.counters.linearizable import Client, Linearizable, Way


class Phase(Enum):
    """What a client is about to do."""

    IDLE = "idle"
    READING = "reading"
    SWAPPING = "swapping"
    RETURNING = "returning"


Value = Annotated[int, Between(0, "wrap - 1")]


@frozen
class Local:
    """A client: what it has read, or what it will return."""

    phase: Phase
    value: Value


@frozen
class State:
    """The memory, the clients, and what properties see."""

    value: Value
    local: Map[Client, Local]
    effects: Value  # how many increments have taken effect, in the arithmetic of the memory
    ways: frozenset[Way[Value]]  # all ways in which the calls and returns so far can be explained


@frozen
class CasCounter(Linearizable[Value], Model[State]):
    """Clients that increment by compare-and-swap."""

    clients: Size[Client] = 2
    wrap: Annotated[int, Between(2, 9)] = 4

    @initial
    def begins(self) -> State:
        """The counter holds zero, and nobody has called."""
        return State(
            value=0,
            local=Map.fill(self.every(Client), Local(Phase.IDLE, 0)),
            effects=0,
            ways=self.nothing_called(self.every(Client), 0),
        )

    def plus_one(self, value: Value) -> Value:
        """One more, in the arithmetic of the memory."""
        return (value + 1) % self.wrap

    # -- the clients --

    @action
    def client_calls(self, s: State, c: Client) -> State | None:
        """Begin to increment."""
        if s.local[c].phase is not Phase.IDLE:
            return None
        return evolve(s, local=s.local.set(c, Local(Phase.READING, 0)))

    @action
    def client_reads(self, s: State, c: Client) -> State | None:
        """Read the counter."""
        if s.local[c].phase is not Phase.READING:
            return None
        return evolve(s, local=s.local.set(c, Local(Phase.SWAPPING, s.value)))

    @action
    def client_swaps(self, s: State, c: Client) -> State | None:
        """Put one more in the place of what was read, if that is still there; otherwise read again."""
        if s.local[c].phase is not Phase.SWAPPING:
            return None
        if not self.may_swap(s, c):
            return evolve(s, local=s.local.set(c, Local(Phase.READING, 0)))
        result = self.plus_one(s.local[c].value)
        return evolve(
            s,
            value=self.stored(s, result),
            local=s.local.set(c, Local(Phase.RETURNING, result)),
            effects=self.plus_one(s.effects),
        )

    def may_swap(self, s: State, c: Client) -> bool:
        """Whether the memory still holds what the client has read."""
        return s.value == s.local[c].value

    def stored(self, s: State, result: Value) -> Value:
        """What the memory holds after a swap."""
        return result

    @action
    def client_returns(self, s: State, c: Client) -> State | None:
        """The increment returns what it has stored."""
        if s.local[c].phase is not Phase.RETURNING:
            return None
        waiting = frozenset(d for d in s.local if s.local[d].phase is not Phase.IDLE)
        return evolve(
            s,
            local=s.local.set(c, Local(Phase.IDLE, 0)),
            ways=self.after_return(s.ways, waiting, c, s.local[c].value),
        )

    # -- how traces show it --

    def lanes(self, s: State) -> tuple[Client, ...]:
        return tuple(s.local)

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent:
        """What a client does, and what the counter holds then."""
        c = arguments["c"]
        done = action.removeprefix("client_")
        if action == "client_swaps" and after.local[c].phase is Phase.READING:
            done = "fails to swap"
        return c, (done, "; counter: ", after.value)

    # -- what is guaranteed --

    @always
    def no_increment_is_lost(self, s: State) -> bool:
        """The counter holds as many as have taken effect."""
        return s.value == s.effects

    @always
    def is_linearizable(self, s: State) -> bool:
        """Calls and returns can be explained by increments that each take effect at one moment in between."""
        return len(s.ways) > 0

    @lemma
    def what_has_happened_is_a_way(self, s: State) -> bool:
        """The swaps since the last return lead from one of the ways to the present state."""
        # Otherwise no way might be left when the next client returns.
        return any(self.leads_here(s, way) for way in s.ways)

    def leads_here(self, s: State, way: Way[Value]) -> bool:
        """Whether a way is what had happened up to some swap, and the others have swapped since."""
        known = frozenset(c for c in s.local if way.results[c] is not None)
        swapped = frozenset(c for c in s.local if s.local[c].phase is Phase.RETURNING)
        since = swapped - known
        return (
            known <= swapped
            and all(way.results[c] == s.local[c].value for c in known)
            and s.value == (way.value + len(since)) % self.wrap
            and frozenset(s.local[c].value for c in since)
            == frozenset((way.value + 1 + i) % self.wrap for i in range(len(since)))
        )

    # -- what happens in the end --

    @temporal
    def increments_return(self) -> Formula[State]:
        """Increments return for ever: the counter is lock-free."""
        return implies(self.somebody_never_stops(), infinitely_often(taken(self.client_returns)))

    def somebody_never_stops(self) -> Formula[State]:
        """One client at least goes on taking steps, whatever the others do."""
        return any_of(*(self.takes_steps(c) for c in self.every(Client)))

    def takes_steps(self, c: Client) -> Formula[State]:
        """A client takes a step again and again."""
        return weakly_fair(
            taken(self.client_calls, c)
            | taken(self.client_reads, c)
            | taken(self.client_swaps, c)
            | taken(self.client_returns, c)
        )

    # -- what can happen --

    @sometimes
    def a_swap_will_fail(self, s: State) -> bool:
        """Somebody was faster."""
        return any(s.local[c].phase is Phase.SWAPPING and not self.may_swap(s, c) for c in s.local)

    @sometimes
    def all_have_swapped(self, s: State) -> bool:
        """Everybody's increment has taken effect, and none has returned."""
        return all(s.local[c].phase is Phase.RETURNING for c in s.local)


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class CasCounterSketch(CasCounter):
    """Broken: the sketch of introductory texts: `increment` returns the value plus one, and stores nothing.

    That is `def increment(self): return self.value + 1`.
    """

    def stored(self, s: State, result: Value) -> Value:
        return s.value


@frozen
class CasCounterWithoutCompare(CasCounter):
    """Broken: read, add one, write, and do not compare: of two increments at once, one is lost.

    It is what `counter += 1` does in most languages.  No cleverness helps: Herlihy 1991 shows that two
    processes cannot even agree on something by reads and writes, unless one waits for the other.
    """

    def may_swap(self, s: State, c: Client) -> bool:
        return True


@frozen
class CasCounterIsWaitFree(CasCounter):
    """Broken: it is taken to be wait-free, but one client may fail for ever while another one succeeds.

    Herlihy 1991 asks of a wait-free object that everybody completes in a bounded number of its own steps.
    """

    @temporal
    def everybody_returns(self, c: Client) -> Formula[State]:
        """The increments of each client that never stops return for ever."""
        return implies(self.takes_steps(c), infinitely_often(taken(self.client_returns, c)))
