"""A user's program that follows the docs of the released version. It prints the same with that version."""

from enum import Enum
from typing import Annotated

from quorate import (
    Between,
    Evidence,
    HistoryBudget,
    Map,
    MaxLen,
    Model,
    Operation,
    Result,
    Size,
    Sort,
    action,
    always,
    check,
    check_history,
    evolve,
    final,
    frozen,
    initial,
    lemma,
    prove,
    read_history,
    refines,
    simulate,
    sometimes,
    state_machine,
    values,
)

from specs.consensus.raft import Raft
from specs.transactions.two_phase_commit import RM, Prepared, TwoPhaseCommit, TwoPhaseCommitUnilateralAbort


class Client(Sort):
    """Somebody who wants the lock."""


class Phase(Enum):
    IDLE = "idle"
    HOLDING = "holding"


@frozen
class Abstract:
    held: bool


@frozen
class Held(Model[Abstract]):
    """A lock, seen from far away."""

    @initial
    def start(self) -> Abstract:
        return Abstract(False)

    @action
    def turns(self, s: Abstract) -> Abstract | None:
        return Abstract(not s.held)


@frozen
class State:
    phase: Map[Client, Phase]
    turns: Annotated[int, Between(0, "limit")]
    order: Annotated[tuple[Client, ...], MaxLen("limit")]


@frozen
class Lock(Model[State]):
    """Mutual exclusion."""

    clients: Size[Client] = 2
    limit: int = 2

    @initial
    def start(self) -> State:
        return State(Map.fill(self.every(Client), Phase.IDLE), 0, ())

    @action
    def client_takes(self, s: State, c: Client) -> State | None:
        if Phase.HOLDING in s.phase.values() or s.turns == self.limit:
            return None
        return evolve(s, phase=s.phase.set(c, Phase.HOLDING), turns=s.turns + 1, order=(*s.order, c))

    @action
    def client_gives_back(self, s: State, c: Client) -> State | None:
        return evolve(s, phase=s.phase.set(c, Phase.IDLE)) if s.phase[c] is Phase.HOLDING else None

    @always
    def one_holder(self, s: State) -> bool:
        """Nobody holds the lock beside another."""
        return all(a == b for a in s.phase for b in s.phase if s.phase[a] is s.phase[b] is Phase.HOLDING)

    @lemma
    def turns_are_counted(self, s: State) -> bool:
        return len(s.order) == s.turns

    @sometimes
    def it_is_over(self, s: State) -> bool:
        return s.turns == self.limit

    @final
    def nobody_wants_it(self, s: State) -> bool:
        return s.turns == self.limit

    @refines(Held)
    def as_held(self, s: State) -> Abstract:
        return Abstract(Phase.HOLDING in s.phase.values())


def main() -> None:
    """Use all of it."""
    result: Result = check(Lock(clients=3), max_states=10_000, timeout_s=300, engine="python", deadlock=True)
    assert result.holds, result
    assert result["one_holder"].verdict.evidence is Evidence.EXHAUSTIVE
    print("states", result.states.distinct, result.states.generated, result.states.depth)
    broken = check(TwoPhaseCommitUnilateralAbort(rms=2), engine="python")
    found = broken["consistency"]
    assert found.verdict.evidence is Evidence.VIOLATED
    assert found.trace is not None
    print("steps", len(found.trace.steps) - 1)
    print("simulated", simulate(Lock(), behaviours=5, depth=10, seed=1, engine="python").holds)
    print("proved", prove(TwoPhaseCommit(rms=2), timeout_s=300)["consistency"].verdict.evidence.name)
    commit = TwoPhaseCommit(rms=2)
    after = commit.rm_prepares(commit.start(), RM(1))
    print("sent", after is not None and after.sent == {Prepared(RM(1))})
    operations = [
        Operation(process=1, f="write", value=1, called=0, returned=1),
        Operation(process=2, f="read", result=1, called=2, returned=3),
    ]
    print(
        "history",
        check_history(
            operations, model="linearizable", object="register", budget=HistoryBudget(seconds=60)
        ).verdict,
    )
    print(
        "there",
        callable(read_history),
        Raft(nodes=3).nodes,
        state_machine(Lock()).TestCase.__name__,
        values(Lock(), State) is not None,
    )


if __name__ == "__main__":
    main()
