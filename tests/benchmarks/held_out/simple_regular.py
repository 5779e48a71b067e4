"""In a ring, each process writes 1 to its regular register, and then reads its neighbour's (Lamport).

Written anew; the benchmark is `SimpleRegular` in the endive suite (Schultz et al., FMCAD 2022).
"""

from typing import Annotated, Literal

from quorate import Between, Model, Shared, action, always, each, frozen, sometimes

Process = Annotated[int, Between(0, "processes - 1")]
Bit = Annotated[int, Between(0, 1)]


class State(Shared):
    phase: dict[Process, Literal["idle", "writing", "reading", "done"]] = each("idle")
    readable: dict[Process, set[int]] = each({0})  # during a write, both the old value and the new one
    result: dict[Process, int] = each(0)


@frozen
class SimpleRegular(Model[State]):
    processes: int = 3

    @action
    def write_begins(self, s: State, p: Process) -> None:
        if s.phase[p] == "idle":
            s.readable[p].add(1)
            s.phase[p] = "writing"

    @action
    def write_ends(self, s: State, p: Process) -> None:
        if s.phase[p] == "writing":
            s.readable[p] = {1}
            s.phase[p] = "reading"

    @action
    def process_reads(self, s: State, p: Process, value: Bit) -> None:
        if s.phase[p] == "reading" and value in s.readable[(p - 1) % self.processes]:
            s.result[p] = value
            s.phase[p] = "done"

    @always
    def some_process_reads_one(self, s: State) -> bool:
        return any(phase != "done" for phase in s.phase.values()) or 1 in s.result.values()

    @sometimes
    def all_finish_and_one_reads_zero(self, s: State) -> bool:
        return all(phase == "done" for phase in s.phase.values()) and 0 in s.result.values()
