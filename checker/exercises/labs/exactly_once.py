"""The lab `exactly-once`: the solution's clients call its server, and the grader plays their applications."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from checker.exercises.labs.calls import LETTERS, OPERATIONS, Call, Calls, begin_calls
from checker.exercises.labs.system import Effect, Environment, Move, Run, Scenario, Violation, build_event
from checker.implementations.interface import Event, Reply, Request
from checker.implementations.table import Row, Start

SERVER = 0


class History(NamedTuple):
    """The calls, and the crashes so far."""

    calls: Calls
    server_crashes: int = 0
    client_crashes: int = 0


class ExactlyOnce(Environment[History]):
    """Node 0 is the server, and the others are clients."""

    keys = ("clients", "calls", "server_crashes", "client_crashes")

    def __init__(self, scenario: Scenario) -> None:
        super().__init__(scenario)
        self._clients = range(1, scenario.clients + 1)
        self.names = ["s0", *(f"c{node}" for node in self._clients)]
        self.options = [{"role": "server"}, *({"role": "client"} for _ in self._clients)]
        self.recoveries = scenario.clients

    def begin(self) -> Effect:
        """Begin with no calls."""
        return Effect(History(begin_calls(self.scenario.clients)))

    def list_moves(self, history: History) -> Iterator[Move]:
        """Yield calls, ticks and crashes."""
        scenario = self.scenario
        for node, call in enumerate(history.calls.latest, 1):
            if call.answered and call.id < scenario.calls:
                yield from (Move("call", node, operation) for operation in OPERATIONS)
            if call.id and history.client_crashes < scenario.client_crashes:
                yield Move("crash", node)
        yield from (Move("timeout", node, "tick") for node in range(len(self.names)))
        if history.server_crashes < scenario.server_crashes:
            yield Move("crash", SERVER)

    def apply(self, history: History, move: Move) -> Effect | None:
        """Begin a call, or abandon it in a crash."""
        calls, client = history.calls, move.node - 1
        if move.name == "call":
            if not calls.latest[client].answered:
                return None
            calls = calls.invoke(client, move.argument)
            call = calls.latest[client]
            return Effect(history._replace(calls=calls), Request(call.id, call.operation, call.value))
        if move.name == "crash" and move.node == SERVER:
            history = history._replace(server_crashes=history.server_crashes + 1)
        elif move.name == "crash":
            # With a new letter, an abandoned append may take effect at any later time, or never.
            fresh = Call(letter=LETTERS[self.scenario.clients + history.client_crashes])
            history = History(
                calls.replace_call(client, fresh), history.server_crashes, history.client_crashes + 1
            )
        return Effect(history, build_event(move))

    def observe(self, history: History, node: int, event: Event | Start, row: Row) -> History:
        """Check each result that a client returns."""
        name = self.names[node]
        if node != SERVER and any(to != SERVER for to, _ in row.sends):
            raise Violation("message_format", f"{name} sends a message to a client, and not to the server.")
        for output in row.outputs:
            if isinstance(output, Reply):
                call = history.calls.latest[node - 1]
                if node == SERVER or call.answered or output.id != call.id:
                    reason = f"{name} returns a result for call {output.id}, which is not pending there."
                    raise Violation("one_result_per_call", reason)
                history = history._replace(calls=history.calls.complete(node - 1, name, output.value))
        return history

    def recover(self, run: Run, variant: int) -> None:
        """Finish the pending calls. Then one client appends and another reads, while the rest are silent."""

        def tick() -> None:
            for node in range(len(self.names)):
                if node not in run.down:
                    run.move("timeout", node, "tick")

        def find_missing() -> str | None:
            for node, call in enumerate(run.history.calls.latest, 1):
                if not call.answered:
                    return f"{call} of {self.names[node]} has not returned"
            return None

        run.settle(tick, find_missing)
        for offset, operation in enumerate(OPERATIONS):
            client = self._clients[(variant + offset) % len(self._clients)]
            run.down = set(self._clients) - {client}
            run.move("call", client, operation)
            run.settle(tick, find_missing)

    def format_move(self, history: History, move: Move) -> str:
        """Describe a call by its argument."""
        if move.name != "call":
            return super().format_move(history, move)
        call = history.calls.invoke(move.node - 1, move.argument).latest[move.node - 1]
        return f"call {call.id}: {call}"
