"""The lab `primary-backup`: the solution's servers, with the grader's view service and clients."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from checker.exercises.labs.calls import OPERATIONS, Calls, begin_calls
from checker.exercises.labs.system import (
    Effect,
    Environment,
    Move,
    Packet,
    Run,
    Scenario,
    Violation,
    build_event,
    list_sent,
)
from checker.implementations.interface import Event, freeze
from checker.implementations.labels import format_fields
from checker.implementations.table import Row, Start


class History(NamedTuple):
    """The calls, and the state of the view service. `ready` is true once the primary has confirmed the view."""

    calls: Calls
    view: int = 1
    primary: int = 0
    backup: int | None = 1
    ready: bool = False


class PrimaryBackup(Environment[History]):
    """The servers come first, then the view service, then the clients.

    A server that has stopped is, for safety, one that gets no more messages. So only `recover` stops servers.
    """

    keys = ("servers", "clients", "calls", "views")
    recoveries = 5

    def __init__(self, scenario: Scenario) -> None:
        super().__init__(scenario)
        self._servers, self._service = range(scenario.servers), scenario.servers
        self._clients = range(self._service + 1, self._service + 1 + scenario.clients)
        self.names = [
            *(f"s{node}" for node in self._servers),
            "views",
            *(f"c{node}" for node in self._clients),
        ]
        self.options = [{"role": "server"} for _ in self._servers]

    def begin(self) -> Effect:
        """Announce view 1."""
        history = History(begin_calls(self.scenario.clients))
        return Effect(history, packets=self._announce(history))

    def list_moves(self, history: History) -> Iterator[Move]:
        """Yield calls, ticks and view changes."""
        for node, call in zip(self._clients, history.calls.latest, strict=True):
            if call.answered and call.id < self.scenario.calls:
                yield from (Move("call", node, operation) for operation in OPERATIONS)
        yield from (Move("timeout", node, "tick") for node in self._servers)
        if history.ready and history.view < self.scenario.views:
            for primary in (history.primary, history.backup):
                for backup in (*self._servers, None):
                    if primary not in (None, backup):
                        yield Move("view", self._service, (primary, backup))

    def apply(self, history: History, move: Move) -> Effect | None:
        """Run a step of the view service or of a client."""
        client = move.node - self._clients.start
        match move.name:
            case "view":
                primary, backup = move.argument
                if not history.ready or primary not in (history.primary, history.backup):
                    return None
                history = History(history.calls, history.view + 1, primary, backup)
                return Effect(history, packets=self._announce(history))
            case "repeat view":
                return Effect(history._replace(ready=False), packets=self._announce(history))
            case "call" if history.calls.latest[client].answered:
                calls = history.calls.invoke(client, move.argument)
            case "retry" if history.calls.latest[client].id:
                calls = history.calls.replace_call(
                    client, history.calls.latest[client]._replace(answered=False)
                )
            case "timeout":
                return Effect(history, build_event(move))
            case _:
                return None
        call = calls.latest[client]
        request = {"type": "request", "id": call.id, "operation": call.operation, "value": call.value}
        return Effect(history._replace(calls=calls), packets=self._broadcast(move.node, request))

    def observe(self, history: History, node: int, event: Event | Start, row: Row) -> History:
        """Take in the messages to the view service and to clients. Any of them may arrive at once."""
        for to, message in row.sends:
            if to == self._service:
                view = self._read_number(node, to, message, "ready", "view")
                if (view, node) == (history.view, history.primary):
                    history = history._replace(ready=True)
            elif to in self._clients:
                id, client = self._read_number(node, to, message, "reply", "id"), to - self._clients.start
                latest = history.calls.latest[client].id
                if not 1 <= id <= latest:
                    reason = (
                        f"{self.names[node]} answers request {id} of {self.names[to]}, which was never sent."
                    )
                    raise Violation("linearizable", reason)
                if id == latest:
                    calls = history.calls.complete(client, self.names[to], message.get("value"))
                    history = history._replace(calls=calls)
        return history

    def recover(self, run: Run, variant: int) -> None:
        """Perhaps change the view at once, finish all calls, then fail over and read.

        Every reply and every `ready` so far counts as lost. Except in variant 0, servers outside the view have stopped.
        """
        history: History = run.history
        primary, backup = history.primary, history.backup
        spare = next((node for node in self._servers if node not in (primary, backup)), None)
        view = (None, None, (backup, None), (backup, spare), (primary, spare))[variant]
        if view is None or view[0] is None or not self._change_view(run, *view):
            run.move("repeat view", self._service)
        for node in self._clients:
            run.move("retry", node)
        self._settle(run, is_alone=variant > 0)
        if variant == 1:
            run.move("call", self._clients[0], "append")
            self._settle(run)
            if self._change_view(run, primary, backup):
                self._settle(run)
                self._call_in_isolation(run, primary, "append")
        deposed = run.history.primary
        if run.history.backup is not None:
            self._change_view(run, run.history.backup, None)
        run.move("call", self._clients[-1], "get")
        self._settle(run)
        if variant == 1 and deposed != run.history.primary:
            run.move("call", self._clients[0], "append")
            self._settle(run)
            self._call_in_isolation(run, deposed, "get")

    def _call_in_isolation(self, run: Run, server: int, operation: str) -> None:
        """Call a server that hears only old messages from the others. Random walks rarely arrange that."""
        run.down = set(self._servers) - {server}
        run.move("call", self._clients[0], operation)
        actions = run.system.actions.values
        run.queue += [number for number in list_sent(run.state) if actions[number][0] in run.down]
        run.deliver()

    def format_move(self, history: History, move: Move) -> str:
        """Describe the steps of the view service and of clients."""
        client = move.node - self._clients.start
        match move.name:
            case "view":
                primary, backup = (self.names[node] if node is not None else "none" for node in move.argument)
                return f"announces view {history.view + 1}: primary {primary}, backup {backup}"
            case "repeat view":
                return f"has heard no ready, and repeats view {history.view}"
            case "call":
                call = history.calls.invoke(client, move.argument).latest[client]
                return f"sends request {call.id}: {call}"
            case "retry":
                return f"has heard no reply, and repeats request {history.calls.latest[client].id}"
        return super().format_move(history, move)

    def _change_view(self, run: Run, primary: int | None, backup: int | None) -> bool:
        return self.scenario.views > 1 and run.move("view", self._service, (primary, backup))

    def _settle(self, run: Run, *, is_alone: bool = True) -> None:
        run.down = set(self._servers) - {run.history.primary, run.history.backup} if is_alone else ()

        def retry() -> None:
            if not run.history.ready:
                run.move("repeat view", self._service)
            for node, call in zip(self._clients, run.history.calls.latest, strict=True):
                if not call.answered:
                    run.move("retry", node)
            for node in self._servers:
                if node not in run.down:
                    run.move("timeout", node, "tick")

        def find_missing() -> str | None:
            history: History = run.history
            if not history.ready:
                return f"{self.names[history.primary]} has not sent `ready` for view {history.view}"
            for node, call in zip(self._clients, history.calls.latest, strict=True):
                if not call.answered:
                    return f"request {call.id} of {self.names[node]}, {call}, has no reply"
            return None

        run.settle(retry, find_missing)

    def _announce(self, history: History) -> tuple[Packet, ...]:
        view = {"type": "view", "view": history.view, "primary": history.primary, "backup": history.backup}
        return self._broadcast(self._service, view)

    def _broadcast(self, sender: int, message: Mapping[str, Any]) -> tuple[Packet, ...]:
        data = freeze(message)
        return tuple(Packet(sender, node, data) for node in self._servers)

    def _read_number(self, node: int, to: int, message: Any, name: str, key: str) -> int:
        number = message.get(key) if isinstance(message, Mapping) and message.get("type") == name else None
        if type(number) is not int:
            raise Violation(
                "message_format",
                f"{self.names[node]} sends `{format_fields(message):.100}` to {self.names[to]}, which takes only "
                f'messages of type "{name}" with an integer "{key}".',
            )
        return number
