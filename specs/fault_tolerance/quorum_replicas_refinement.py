"""Refinement of `specs.fault_tolerance.abstract_register` by the replicas that run.

The mapping is for one key, since keys are independent. It needs a write quorum of at least two: with one, a
request chooses its copy and returns in a single step.
"""

from typing import Annotated

from quorate import (
    Between,
    Map,
    RecordingCluster,
    World,
    evolve,
    frozen,
    refines,
    tolerates,
)

from specs.consistency.clients import Calls
from specs.consistency.requests import Answer, Number, Put, Replica
from specs.fault_tolerance.abstract_register import AbstractRegister, Choice, Register, Request
from specs.fault_tolerance.quorum_replica import Command, Copy, Local, Message, Timer
from specs.fault_tolerance.quorum_replicas import QuorumReplicas

Timestamp = Annotated[int, Between(0, "max_id * max_id")]


@frozen
class Phases(Calls[Replica, Command, Answer[Number]]):
    """The requests, the replicas' timestamps when each began, and the copy of its second phase."""

    held_at_start: Map[Number, Map[Replica, Timestamp]]
    chosen: Map[Number, Copy | None]


State = World[Replica, Local, Message, Timer, Answer[Number], Phases]


@tolerates()
@frozen
class QuorumReplicasRefinement(
    QuorumReplicas, RecordingCluster[Replica, Local, Message, Timer, Command, Answer[Number], Phases]
):
    """The replicas with read and write quorums refine `abstract-register`."""

    write_quorum: Annotated[int, Between(2, 9)] = 2

    def begin_history(self) -> Phases:
        zeros = Map.fill(self.every(Replica), 0)
        return Phases(frozenset(), Map.fill(self.every(Number), zeros), Map.fill(self.every(Number), None))

    def record(self, w: State, node: Replica, command: Command) -> State:  # type: ignore[override]  # an extended history
        history = evolve(w.history, held_at_start=w.history.held_at_start.set(command.id, self.find_held(w)))
        return super().record(evolve(w, history=history), node, command)  # type: ignore[arg-type, return-value]  # an extended history

    def remember(self, history: Phases, me: Replica, before: Local, after: Local) -> Phases:  # type: ignore[override]  # an extended history
        if after.pending is None or after.storing is None:
            return history
        return evolve(history, chosen=history.chosen.set(after.pending.id, after.storing))

    def to_timestamp(self, copy: Copy | None) -> int:
        """Number the pairs of a version and a writer in their order."""
        return 0 if copy is None else (copy.version - 1) * self.max_id + copy.writer

    def find_held(self, w: State) -> Map[Replica, Timestamp]:
        return w.nodes.map(lambda local: max([self.to_timestamp(copy) for copy in local.copies], default=0))

    def to_choice(self, w: State, answer: Answer[Number]) -> Choice:
        return Choice(answer.id, self.to_timestamp(w.history.chosen[answer.id]), answer.value)

    @refines(AbstractRegister, max_timestamp="max_id * max_id")
    def as_abstract_register(self, w: State) -> Register:
        """Keep the timestamps, the requests and the replies; drop the messages and the counting of quorums."""
        calls, returned = w.history.calls, frozenset(self.to_choice(w, answer) for answer in w.replies)
        storing = frozenset(
            Choice(number, self.to_timestamp(copy), copy.value)
            for number, copy in w.history.chosen.items()
            if copy is not None
        )
        return Register(
            held=self.find_held(w),
            requests=frozenset(
                Request(call.command.id, call.command.value if isinstance(call.command, Put) else None)
                for call in calls
            ),
            held_at_start=w.history.held_at_start,
            returned_at_start=Map(
                {
                    number: frozenset(
                        self.to_choice(w, answer)
                        for call in calls
                        if call.command.id == number
                        for answer in call.after
                    )
                    for number in self.every(Number)
                }
            ),
            choices=storing | returned,
            returned=returned,
        )
