"""The base class for log mappings: a subclass translates the log lines of one node into steps of a protocol.

    class MyNode(LoggedNode[Node, Server]):
        def explain(self, event, following):
            match event["what"]:
                case "timeout":
                    self.take(Timeout(Timer.ELECTION))                    # the protocol's own step
                    self.compare({"term": self.state.current_term}, event)    # what the log says of the state then

The protocol takes each step again.  `checker.traces.mapped` reads the logs, keeps the nodes in order, and reports.
The rule it keeps: whatever a mapping does not compare is not checked, so a mapping compares all that a line says.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, Generic, TypeVar

from attrs import define, field

from checker.lang.protocol import CancelTimer, NodeProtocol, Send, SetTimer, Start, Timeout

if TYPE_CHECKING:
    from checker.lang.model import Model

N = TypeVar("N")
S = TypeVar("S")

Event = Mapping[str, Any]
"""What a line of a log says, as JSON has it."""


class NotExplained(Exception):
    """The protocol does not do what a line says: a reason, and where the two differ what each has."""

    def __init__(self, why: str, ours: Event | None = None, logged: Event | None = None) -> None:
        super().__init__(why)
        self.why, self.ours, self.logged = why, ours or {}, logged or {}


class NotSent(Exception):
    """A message is received that nobody has sent so far."""

    def __init__(self, said: Event) -> None:
        super().__init__(said)
        self.said = said


class Incomplete(Exception):
    """The log lacks what a mapping needs, so that nobody can judge it."""


@define(eq=False)
class Sent:
    """A message under way: what it means, its sender, and the sender's turn that sent it.

    A `promise` is sent only after the turn is written, as a vote is.
    """

    message: Any
    sender: LoggedNode[Any, Any]
    turn: int
    promise: bool


@define(eq=False)
class Together:
    """What the nodes of one system have in common."""

    rules: Any
    names: dict[str, Any]  # the nodes by the names that the log has for them
    known_as: dict[Any, str]
    sent: dict[str, Sent] = field(factory=dict)
    agreed: dict[Any, tuple[Any, LoggedNode[Any, Any]]] = field(factory=dict)


@define(eq=False)
class LoggedNode(Generic[N, S]):
    """Derive a class for each kind of log, and say in `explain` which steps of the protocol a line speaks of."""

    model: ClassVar[type[Model[Any]]]
    """The spec whose rules the nodes follow."""
    sort: ClassVar[type[Any]]
    """The sort of the nodes."""
    differences: ClassVar[tuple[str, ...]] = ()
    """Where the system differs from the spec, and the rules follow the system; a report says so."""

    name: str
    together: Together
    state: S = field(default=None)
    effects: tuple[Any, ...] = ()  # of the last step, until what it sends is handed over
    steps: int = 0
    timers: set[Any] = field(factory=set)
    asked: Callable[[], Any] | None = None  # the last rule that was asked, to be asked again for its reasons
    turn: int = 0
    promised: int = 0  # the last turn of which somebody has seen that it was written
    lost: set[int] = field(factory=set)
    outbox: list[tuple[str, Any, bool]] = field(factory=list)
    written: list[tuple[int, S]] = field(factory=list)

    # what a mapping says

    @staticmethod
    def event_in(line: Event) -> Event | None:
        """What a line of the log says of a node; None for a line of another program."""
        return line

    @staticmethod
    def names_in(event: Event) -> Iterator[str]:
        """The names of all nodes that an event speaks of, first the one that wrote it."""
        raise NotImplementedError("names_in says whose line it is")

    @staticmethod
    def protocol(nodes: int) -> NodeProtocol[Any, Any, Any, Any, Any, Any]:
        """The protocol for so many nodes."""
        raise NotImplementedError("protocol says which protocol takes the steps")

    def explain(self, event: Event, following: Event | None) -> None:
        """Explain a line by steps of the protocol; `following` is the node's next line."""
        raise NotImplementedError("explain says which steps a line speaks of")

    # steps

    @property
    def rules(self) -> Any:
        """The protocol."""
        return self.together.rules

    @property
    def me(self) -> N:
        """The node, as the protocol knows it."""
        return self.node_of(self.name)

    def node_of(self, name: str) -> N:
        """The node with a name."""
        found: N = self.together.names[name]
        return found

    def nodes_of(self, names: Iterable[str]) -> frozenset[N]:
        """The nodes with these names."""
        return frozenset(map(self.node_of, names))

    def name_of(self, node: N) -> str:
        """The name that the log has for a node."""
        return self.together.known_as[node]

    @property
    def has_run(self) -> bool:
        """Whether the node has begun before."""
        return bool(self.written)

    def boots(self) -> None:
        """The node begins for the first time."""
        self.state = self.rules.boot(self.me)
        self.written = [(self.turn, self.state)]
        self.take(Start())

    def take(self, event: Any) -> None:
        """Let the protocol take a step.  Its timers fire only if they are set."""
        if isinstance(event, Timeout):
            if event.timer not in self.timers:
                raise NotExplained(f"the timer {event.timer.name} fires, and is not set")
            self.timers.remove(event.timer)
        self.effects = ()
        step = self.ask(self.rules.step, self.me, self.state, event)
        if step is None:
            raise NotExplained(f"the protocol refuses {event} here")
        self.moves(step[0], step[1])

    def moves(self, state: S, effects: tuple[Any, ...] = ()) -> None:
        """The node has another state by a rule that is no whole step; what it was to send it may still send."""
        self.state = state
        self.effects += effects
        self.steps += 1
        for effect in effects:
            if isinstance(effect, SetTimer):
                self.timers.add(effect.timer)
            elif isinstance(effect, CancelTimer):
                self.timers.discard(effect.timer)

    def ask(self, rule: Callable[..., Any], *arguments: Any) -> Any:
        """What a rule of the protocol says.  A report names the conditions on which it depended."""
        self.asked = partial(rule, *arguments)
        return self.asked()

    def must(self, rule: Callable[..., Any], *arguments: Any) -> Any:
        """What a rule says, which must be something."""
        found = self.ask(rule, *arguments)
        if found is None or found is False:
            raise NotExplained(f"`{rule.__name__}` says no: {' '.join((rule.__doc__ or '').split())}")
        return found

    # what the log says

    def compare(self, ours: Event, logged: Event, what: str = "the state") -> None:
        """See that the log says the same as the protocol, under each of these names."""
        if any(name not in logged or logged[name] != value for name, value in ours.items()):
            wrong = [name for name, value in ours.items() if name not in logged or logged[name] != value]
            raise NotExplained(
                f"{what} is another one by the rules",
                {name: ours[name] for name in wrong},
                {name: logged.get(name) for name in wrong},
            )

    def agree(self, about: Any, value: Any, what: str) -> None:
        """See that all nodes that say something about this say the same."""
        known, first = self.together.agreed.setdefault(about, (value, self))
        if known is not value and known != value:
            raise NotExplained(
                f"{what} differs from that of node {first.name}", {"there": str(known)}, {"here": str(value)}
            )

    # messages

    def says(self, to: Any) -> Any:
        """What the last step of the protocol says to a node; None for nothing."""
        return next((out.message for out in self.effects if isinstance(out, Send) and out.to == to), None)

    def sends(self, said: Event, message: Any, *, promise: bool = False) -> None:
        """Send a message, which the log has in these words, with the next turn; a promise only after that is written."""
        self.outbox.append((json.dumps(said, sort_keys=True), message, promise))

    def was_sent(self, said: Event) -> Sent | None:
        """The message that the log has in these words, if anybody has sent it."""
        sent = self.together.sent.get(json.dumps(said, sort_keys=True))
        return None if sent is None or (sent.promise and sent.turn in sent.sender.lost) else sent

    def hears(self, said: Event) -> Any:
        """What a message means.  A node whose message is not sent yet is asked again later: so ask this before any step."""
        sent = self.was_sent(said)
        if sent is None:
            raise NotSent(said)
        if sent.promise:
            sent.sender.promised = max(sent.sender.promised, sent.turn)
        return sent.message

    # storage

    def turns(self) -> None:
        """The node hands over what it has to write and to send.  Of what it handed over before, all is written."""
        self.turn += 1
        self.written = [self.written[-1], (self.turn, self.state)]
        for said, message, promise in self.outbox:
            known = self.together.sent.get(said)
            if known is None or known.turn in known.sender.lost:
                self.together.sent[said] = Sent(message, self, self.turn, promise)
        self.outbox.clear()
        self.effects = ()

    def found(self) -> list[S]:
        """What a restart may find: what was handed over last, or what was before if nobody has seen anything of the last."""
        return [state for turn, state in reversed(self.written) if turn >= self.promised]

    def restarts(self, state: S) -> None:
        """The node begins again with a state, of which `found` has the durable part."""
        kept = next((turn for turn, known in reversed(self.written) if known is state), self.turn)
        self.lost.update(range(kept + 1, self.turn + 1))
        self.outbox.clear()
        self.timers.clear()
        self.state = self.ask(self.rules.recover, self.me, state)
        self.written = [(self.turn, self.state)]
        self.take(Start())
