"""The transition system of a lab: the solution's nodes, as rows of a `Table`, in an environment that the grader runs.

The network is the set of all messages that were ever sent. Any of them may be delivered at any time, again, or never,
which covers loss, duplication, reordering and partitions.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Hashable, Iterable, Sequence
from typing import Any, ClassVar, Generic, NamedTuple, TypeVar

from attrs import frozen

from checker.implementations.interface import Event, Receive, Restart, Timeout
from checker.implementations.table import Row, Start, Table
from checker.tables.system import Numbering

H = TypeVar("H", bound=Hashable)

ROUNDS = 12
"""Maximum number of rounds of timers in which a healed cluster must reach a goal."""

DELIVERIES_PER_ROUND = 200
"""Keeps a round finite if nodes answer each other forever."""


@frozen
class Scenario:
    """One check of a lab: the size of the cluster, the bounds of a trace, and the budgets of the search."""

    name: str
    points: float
    hidden: bool = False
    servers: int = 1
    clients: int = 1
    calls: int = 0  # of each client
    server_crashes: int = 0
    client_crashes: int = 0
    views: int = 1
    timeouts: int = 0
    logs: tuple[tuple[int, int], ...] = ()  # the term and the index of each server's last entry
    states: int = 0  # for the breadth-first search
    steps: int = 0  # for random walks


class Packet(NamedTuple):
    """A message in the network. As an action, its delivery."""

    sender: int
    to: int
    message: Any


class Move(NamedTuple):
    """An action of the environment at a node: "timeout", "crash", or one that a lab defines."""

    name: str
    node: int
    argument: Any = None


class Effect(NamedTuple):
    """What a move does: the next history, the event for the move's node, and the environment's messages."""

    history: Any
    event: Event | None = None
    packets: tuple[Packet, ...] = ()


class Violation(Exception):
    """A node has broken a safety property."""

    def __init__(self, property: str, reason: str) -> None:
        super().__init__(reason)
        self.property, self.reason = property, reason


class Stall(Exception):
    """A healed cluster has not reached a goal. The message says what is missing."""

    def __init__(self, reason: str, shown: int) -> None:
        super().__init__(reason)
        self.reason, self.shown = reason, shown  # `shown` steps of the trace are enough to see it


class Environment(ABC, Generic[H]):
    """The rules of one lab. `H` is the history: the state of the grader's nodes, and what properties remember."""

    keys: ClassVar[tuple[str, ...]]
    """The fields of `Scenario` that this lab reads, besides the name, the points and the budgets."""

    names: Sequence[str]
    """The name of each node. The solution's nodes come first."""

    options: Sequence[dict[str, Any]]
    """The boot options of each of the solution's nodes."""

    recoveries: int
    """The number of variants of `recover`."""

    def __init__(self, scenario: Scenario) -> None:
        self.scenario = scenario

    @abstractmethod
    def begin(self) -> Effect:
        """Return the first history, and the first messages."""

    @abstractmethod
    def list_moves(self, history: H) -> Iterable[Move]:
        """Yield the moves that the scenario's bounds allow."""

    @abstractmethod
    def apply(self, history: H, move: Move) -> Effect | None:
        """Return the effect of a move, whatever the bounds, or None if it is not possible."""

    @abstractmethod
    def observe(self, history: H, node: int, event: Event | Start, row: Row) -> H:
        """Return the history after a node's step. Raises `Violation`."""

    @abstractmethod
    def recover(self, run: Run, variant: int) -> None:
        """Continue a run without further faults of the network. Raises `Stall` unless it makes progress."""

    def format_move(self, history: H, move: Move) -> str:
        """Describe a move, given the history before it."""
        return f"{move.argument} timeout" if move.name == "timeout" else "crashes and restarts"


def build_event(move: Move) -> Event:
    """Return the event of a timeout or a crash."""
    return Timeout(move.argument) if move.name == "timeout" else Restart()


class State(NamedTuple):
    """Local states and the history by number, and the sent messages as a bit set of action numbers."""

    locals: tuple[int, ...]
    history: int
    sent: int


class Outcome(NamedTuple):
    """The memoised result of an action. `packets` holds the actions that deliver its messages."""

    local: int
    history: int
    packets: tuple[int, ...]
    mask: int
    event: Event | Start | None = None
    row: Row | None = None
    violation: Violation | None = None


class System:
    """Takes the steps of one scenario. `steps` counts them, for the budget."""

    def __init__(self, environment: Environment[Any], table: Table) -> None:
        self.environment, self.table = environment, table
        self.actions: Numbering[Packet | Move] = Numbering()
        self.histories: Numbering[Any] = Numbering()
        self.steps = 0
        self._size = len(table.booted)
        self._outcomes: dict[tuple[int, int, int], Outcome | None] = {}
        self._moves: dict[int, list[int]] = {}
        effect = environment.begin()
        history, self.first_packets = self.histories.number(effect.history), self._number(effect.packets)
        self.boot_violation: Violation | None = None
        for node, local in enumerate(table.initial):
            if local != table.booted[node]:
                outcome = self._run_node(Effect(self.histories.values[history]), node, local, Start())
                history, self.first_packets = outcome.history, self.first_packets + outcome.packets
                self.boot_violation = self.boot_violation or outcome.violation
        self.initial = State(tuple(table.booted), history, _build_mask(self.first_packets))

    def list_moves(self, state: State) -> list[int]:
        """Return the moves that the bounds allow."""
        if state.history not in self._moves:
            moves = self.environment.list_moves(self.histories.values[state.history])
            self._moves[state.history] = [self.actions.number(move) for move in moves]
        return self._moves[state.history]

    def step(self, state: State, number: int) -> tuple[State, Outcome] | None:
        """Take an action, or return None if it is not possible."""
        self.steps += 1
        action = self.actions.values[number]
        if isinstance(action, Packet) and not state.sent >> number & 1:
            return None
        node, locals = action[1], state.locals
        local = locals[node] if node < self._size else -1
        key = state.history, local, number
        if key not in self._outcomes:
            self._outcomes[key] = self._compute(self.histories.values[state.history], local, action)
        outcome = self._outcomes[key]
        if outcome is None:
            return None
        if outcome.local != local:
            locals = (*locals[:node], outcome.local, *locals[node + 1 :])
        return State(locals, outcome.history, state.sent | outcome.mask), outcome

    def _compute(self, history: Any, local: int, action: Packet | Move) -> Outcome | None:
        if isinstance(action, Packet):
            return self._run_node(Effect(history), action.to, local, Receive(action.sender, action.message))
        effect = self.environment.apply(history, action)
        if effect is None:
            return None
        if effect.event is not None:
            return self._run_node(effect, action.node, local, effect.event)
        packets = self._number(effect.packets)
        return Outcome(local, self.histories.number(effect.history), packets, _build_mask(packets))

    def _run_node(self, effect: Effect, node: int, local: int, event: Event | Start) -> Outcome:
        row, history, violation = self.table.step(local, event), effect.history, None
        try:
            if row.outputs and row.raised is not None:
                raise Violation(
                    "no_exception", f"{self.environment.names[node]} raises {row.raised.error:.300}."
                )
            history = self.environment.observe(history, node, event, row)
        except Violation as error:
            violation = error.with_traceback(None)
        # The environment has seen the messages to its own nodes, so only the others enter the network.
        packets = self._number(Packet(node, to, message) for to, message in row.sends if to < self._size)
        number = self.histories.number(history)
        return Outcome(row.target, number, packets, _build_mask(packets), event, row, violation)

    def _number(self, packets: Iterable[Packet]) -> tuple[int, ...]:
        return tuple(dict.fromkeys(map(self.actions.number, packets)))


def _build_mask(numbers: Iterable[int]) -> int:
    return sum(1 << number for number in set(numbers))


def list_sent(state: State) -> list[int]:
    """Return the actions that deliver the messages of a state."""
    numbers, rest = [], state.sent
    while rest:
        numbers.append(rest.bit_length() - 1)
        rest ^= 1 << numbers[-1]
    return numbers[::-1]


class Run:
    """A trace that grows. `queue` holds the messages in flight; those to nodes in `down` are lost."""

    def __init__(self, system: System, state: State | None = None, trace: Sequence[int] = ()) -> None:
        self.system, self.trace = system, list(trace)
        self.state = state or system.initial
        self.queue: list[int] = [] if state else list(system.first_packets)
        self.down: Collection[int] = ()

    @property
    def history(self) -> Any:
        """The current history."""
        return self.system.histories.values[self.state.history]

    def take(self, number: int) -> Outcome | None:
        """Take an action if it is possible. Raises `Violation`."""
        result = self.system.step(self.state, number)
        if result is None:
            return None
        self.state, outcome = result
        self.trace.append(number)
        if outcome.violation is not None:
            raise outcome.violation.with_traceback(None)
        self.queue += [packet for packet in outcome.packets if packet not in self.queue]
        return outcome

    def move(self, name: str, node: int, argument: Any = None) -> bool:
        """Take a move of the environment. Returns False if it is not possible."""
        return self.take(self.system.actions.number(Move(name, node, argument))) is not None

    def deliver(self) -> list[Packet]:
        """Deliver the messages in flight and those that they cause, in order, and return them."""
        delivered: list[Packet] = []
        while self.queue and len(delivered) < DELIVERIES_PER_ROUND:
            number = self.queue.pop(0)
            packet = self.system.actions.values[number]
            assert isinstance(packet, Packet)
            if packet.to not in self.down:
                self.take(number)
                delivered.append(packet)
        return delivered

    def settle(self, retry: Callable[[], None], find_missing: Callable[[], str | None]) -> None:
        """Alternate deliveries and `retry` until nothing is missing. Raises `Stall` after `ROUNDS` rounds."""
        lengths = []
        for _ in range(ROUNDS):
            self.deliver()
            lengths.append(len(self.trace))
            missing = find_missing()
            if missing is None:
                return
            retry()
        raise Stall(f"{missing} after {ROUNDS} rounds of timers on a network that loses nothing.", lengths[1])
