"""The search for an order of operations that a sequential object could have answered: Wing and Gong, with memory.

It goes depth first through pairs of what has been put in order and the state that this led to, and remembers each
(Lowe 2017, section 4).  Four things keep it short:

- A step that only asks, and is possible now, is taken at once: no other choice is needed, since it leaves everything
  as it was, and is out of the way.
- Operations that need not take effect do so just in time, before one that would be impossible without them
  (`Pending` says why that misses nothing).
- Of those that do the same, the first is taken first.
- What somebody still has to see is not given up for good, and nothing goes into a queue before its turn
  (`checker.history.pruning`).

What may come next is the business of an `Order`: real time, the order of each process, or none.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence

from checker.history.budget import Meter
from checker.history.objects import NO, UNDECIDED, Done, Order, Pending, SequentialObject, State, Task
from checker.history.operations import Operation
from checker.history.pruning import Pruning
from checker.history.pruning.registers import RegisterPruning


def task(thing: SequentialObject, bound: Sequence[Operation], free: Sequence[Operation]) -> Task:
    """What is to be put in order: bound operations by their return, free ones by their call."""
    ordered = sorted(bound, key=lambda each: (each.until, each.part or 0))
    steps = [step for each in ordered if (step := thing.step(each)) is not None]
    assert len(steps) == len(ordered), "an operation with an answer has a step"
    useful = thing.helpful([each for each in free if thing.step(each) is not None], ordered)
    late = sorted(useful, key=lambda each: each.called)
    return Task(
        thing,
        tuple(ordered),
        tuple(late),
        tuple(step.apply for step in steps),
        tuple(step.pure for step in steps),
        tuple(step.apply for each in late if (step := thing.step(each)) is not None),
    )


Move = tuple[tuple[int, ...], Done, State]
"""Operations that are taken one after the other, and where that leads; free ones as `~place`."""


def search(given: Task, order: Order, meter: Meter) -> tuple[Operation, ...] | None:
    """An order of all bound operations and some free ones, or None if there is none; RanOut if the meter says so."""
    moves = _Moves(given, order, meter)
    arranged = given.object.arrange(given, order, meter)
    if arranged is not UNDECIDED:
        return arranged
    start = (order.start, given.object.start)
    known = {start}
    taken: list[tuple[int, ...]] = []
    if order.complete(order.start):
        return ()
    waiting = [moves.of(*start)]
    while waiting:
        for places, done, state in waiting[-1]:
            if (done, state) in known:
                continue
            meter.tick()
            known.add((done, state))
            taken.append(places)
            if order.complete(done):
                return _operations(given, taken)
            waiting.append(moves.of(done, state))
            break
        else:
            waiting.pop()
            if taken:
                taken.pop()
    return None


def _operations(given: Task, taken: Sequence[tuple[int, ...]]) -> tuple[Operation, ...]:
    return tuple(
        given.bound[place] if place >= 0 else given.free[~place] for places in taken for place in places
    )


class _Moves:
    """What can follow on a state, the most promising first."""

    def __init__(self, given: Task, order: Order, meter: Meter) -> None:
        self.given = given
        self.order = order
        self.meter = meter
        self.pending = given.object.pending
        self.needing: dict[Hashable, list[int]] = {}
        for place, each in enumerate(given.free):
            self.needing.setdefault(given.object.needs(each), []).append(place)
        specialised = given.object.real_time_pruning(given.bound, given.free) if order.in_real_time else None
        self.pruning: Pruning = specialised or RegisterPruning(given.object, given.bound, given.free)

    def of(self, done: Done, state: State) -> Iterator[Move]:
        """Every move that is needed."""
        steps, pure, order = self.given.steps, self.given.pure, self.order
        useful, missed = self.pruning.useful, self.pruning.missed
        possible: list[tuple[int, State]] = []
        blocked: list[int] = []
        settling: list[int] = []
        for place in order.bound(done):
            new = steps[place](state)
            if new is NO:
                blocked.append(place)
            elif new is state and pure[place]:
                yield (place,), order.after(done, place), state
                return
            elif pure[place]:
                settling.append(place)
            if new is not NO and not (useful and missed(order, done, place, state, new)):
                possible.append((place, new))
        for place, new in possible:
            yield (place,), order.after(done, place), new
        if self.given.free_steps:
            if self.pending is Pending.ORDERED:
                yield from self._any_time(done, state)
            elif self.pending is Pending.LASTS:
                yield from self._if_it_lasts(done, state)
            elif blocked or settling:
                yield from self._just_in_time(done, state, blocked + settling)

    def _not_ruled_out(self, state: State) -> list[int]:
        """The free operations that need no fact, or one of this state.  Those that never took effect are many in the end."""
        facts = (None, *self.given.object.facts(state))
        return sorted(place for fact in facts for place in self.needing.get(fact, ()))

    def _any_time(self, done: Done, state: State) -> Iterator[Move]:
        """Free operations like others."""
        for place in self.order.free(done):
            new = self.given.free_steps[place](state)
            if new is not NO and not (
                self.pruning.useful and self.pruning.missed_free(self.order, done, place, state, new)
            ):
                yield (~place,), self.order.after_free(done, place), new

    def _if_it_lasts(self, done: Done, state: State) -> Iterator[Move]:
        """Some free operations, and then a bound one, where each could not do as well without the one before.

        It was impossible, or settles what was unknown, or something lasts of the one before that would otherwise come too late.  Free ones
        that can change places come in their order.
        """
        given, order = self.given, self.order
        steps, free_steps, thing = given.steps, given.free_steps, given.object
        waiting: list[tuple[Done, State, State, tuple[int, ...]]] = [(done, state, NO, ())]
        known: set[tuple[Done, State, int]] = set()
        while waiting:
            here, now, before, taken = waiting.pop()
            for place in order.free(here, self._not_ruled_out(now)):
                self.meter.tick()
                one = given.free[place]
                if taken and free_steps[place](before) is not NO:
                    last = given.free[~taken[-1]]
                    if thing.overwrites(last, one) or (thing.swaps(last, one) and place < ~taken[-1]):
                        continue
                new = free_steps[place](now)
                then = order.after_free(here, place)
                if new is NO or (then, new, place) in known:
                    continue
                known.add((then, new, place))
                path = (*taken, ~place)
                for next_ in order.bound(then):
                    after = steps[next_](new)
                    if after is NO:
                        continue
                    other = given.bound[next_]
                    settles = given.pure[next_] and after is not new
                    idle = thing.overwrites(one, other) or thing.swaps(one, other)
                    if settles or steps[next_](now) is NO or not idle:
                        yield (*path, next_), order.after(then, next_), after
                waiting.append((then, new, now, path))

    def _just_in_time(self, done: Done, state: State, blocked: list[int]) -> Iterator[Move]:
        """Some free operations, and then a bound one that was impossible before the last of them.

        Or one that settles what was unknown: afterwards a free one that needs it otherwise may be impossible.
        """
        order, steps, free_steps = self.order, self.given.steps, self.given.free_steps
        pure = self.given.pure
        commutes = self.pending is Pending.COMMUTES
        known = {(done, state)}
        waiting: list[tuple[Done, State, State, tuple[int, ...], list[int]]] = [
            (done, state, NO, (), blocked)
        ]
        while waiting:
            here, now, before, taken, stuck = waiting.pop()
            for place in order.free(here):
                self.meter.tick()
                if taken and (place < ~taken[-1] if commutes else free_steps[place](before) is not NO):
                    continue
                new = free_steps[place](now)
                then = order.after_free(here, place)
                if new is NO or (then, new) in known:
                    continue
                known.add((then, new))
                path = (*taken, ~place)
                still = []
                for one in stuck:
                    last = steps[one](new)
                    if last is NO or (pure[one] and last is not new):
                        still.append(one)
                    if last is not NO:
                        yield (*path, one), order.after(then, one), last
                waiting.append((then, new, now, path, still))
