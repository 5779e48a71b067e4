"""A model of `vote`. A faulty run may return a wrong result, fail, or never finish, and faulty runs may agree."""

from typing import Annotated, Literal

from quorate import (
    Formula,
    Model,
    Relaxed,
    Service,
    Shared,
    Size,
    Sort,
    at_end,
    choose,
    eventually,
    frozen,
    process,
    step,
    temporal,
    until,
)

from specs.client.progress import unless_halted
from specs.client.vote import RunFailed, vote

Outcome = Literal["right", "wrong", "failed"]


class Run(Sort):
    """One of the redundant runs."""


class Results(Service):
    """Implements `Runs`: the outcomes that the voter has not collected yet, in the order of their arrival."""

    queue: list[Outcome] = []

    async def next_result(self) -> Outcome:
        await until(lambda: len(self.queue) > 0)
        outcome = self.queue.pop(0)
        if outcome == "failed":
            raise RunFailed
        return outcome


class State(Shared):
    """The outcomes in flight, the number of faulty runs so far, and the result of the vote."""

    results: Results
    faults: int = 0
    accepted: Outcome | None = None


@frozen
class VoteClient(Model[State]):
    """`vote` outvotes a faulty minority, and does not wait for it."""

    runs: Size[Run] = 3
    faulty: Annotated[int, Relaxed(2, "two runs may be faulty")] = 1

    @process
    async def run(self, s: State, me: Run) -> None:
        await step()
        if s.faults < self.faulty and choose((False, True)):
            s.faults += 1
            if choose((False, True)):  # otherwise it hangs
                s.results.queue.append(choose(("wrong", "failed")))
        else:
            s.results.queue.append("right")

    @process
    async def voter(self, s: State) -> None:
        result = await self.decide(s)
        s.accepted = result

    async def decide(self, s: State) -> Outcome:
        return await vote(s.results, self.runs)

    @at_end
    def correct_result_wins_the_vote(self, s: State) -> bool:
        """A minority of wrong results is outvoted."""
        return s.accepted == "right"

    @temporal
    def the_vote_ends(self) -> Formula[State]:
        """The voter gets a result, although a minority of the runs may hang."""
        return unless_halted(eventually(lambda s: s.accepted is not None))


# -- broken variants ------------------------------------------------------------------------------


@frozen
class VoteClientTakesFirst(VoteClient):
    """Broken: the first result wins, as with hedged requests. That masks slow runs, but not wrong ones."""

    async def decide(self, s: State) -> Outcome:
        while True:
            try:
                return await s.results.next_result()
            except RunFailed:
                continue


@frozen
class VoteClientWaitsForAll(VoteClient):
    """Broken: the voter collects every result before it counts, so one run that hangs blocks it forever."""

    async def decide(self, s: State) -> Outcome:
        await until(lambda: len(s.results.queue) == self.runs)
        return await vote(s.results, self.runs)
