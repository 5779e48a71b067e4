"""The gates of a stadium count visitors, and each shows the total on a display.

A report has no sequence number and replaces the one before, so the protocol is correct on FIFO links only.
"""

from enum import Enum
from typing import Annotated

from checker.lang import (
    Between,
    Cluster,
    Durable,
    Map,
    NodeProtocol,
    Send,
    SetTimer,
    Size,
    Sort,
    Step,
    World,
    always,
    evolve,
    frozen,
    sometimes,
)


class Gate(Sort, label="g"):
    pass


class Timer(Enum):
    REPORT = "report"
    WATCH = "watch"


Count = Annotated[int, Between(0, "seats")]


@frozen
class Turnstile:
    admitted: Durable[Count]
    closed: Durable[bool]
    reported: Durable[Map[Gate, Count]]  # a gate's entry for itself stays 0
    online: Durable[frozenset[Gate]]  # the gates heard from since the last WATCH timeout


@frozen
class Report:
    admitted: Count


@frozen
class Admit:
    party: Annotated[int, Between(1, 2)]


@frozen
class Close:
    pass


Command = Admit | Close
Next = Step[Turnstile, Gate, Report, Timer]
Peaks = Map[Gate, Annotated[int, Between(0, "gates * seats")]]
"""The highest total that each display has shown."""
Stadium = World[Gate, Turnstile, Report, Timer, None, Peaks]


def display(node: Turnstile) -> int:
    return node.admitted + sum(node.reported.values())


@frozen
class Counting(NodeProtocol[Gate, Turnstile, Report, Timer, Command]):
    gates: Size[Gate] = 2
    seats: int = 3  # behind each gate

    def boot(self, me: Gate) -> Turnstile:
        return Turnstile(admitted=0, closed=False, reported=Map.fill(self.every(Gate), 0), online=frozenset())

    def start(self, me: Gate, node: Turnstile) -> Next:
        return node, (SetTimer(Timer.REPORT), SetTimer(Timer.WATCH))

    def request(self, me: Gate, node: Turnstile, command: Command) -> Next | None:
        if isinstance(command, Close):
            return (evolve(node, closed=True), ()) if node.admitted > 1 else None
        if node.closed or node.admitted + command.party > self.seats:
            return None
        node = evolve(node, admitted=node.admitted + command.party)
        return node, self.report(me, node)

    def report(self, me: Gate, node: Turnstile) -> tuple[Send[Gate, Report], ...]:
        return tuple(Send(gate, Report(node.admitted)) for gate in self.every(Gate) if gate != me)

    def receive(self, me: Gate, node: Turnstile, sender: Gate, message: Report) -> Next:
        reported = node.reported.set(sender, message.admitted)
        return evolve(node, reported=reported, online=node.online | {sender}), ()

    def timeout(self, me: Gate, node: Turnstile, timer: Timer) -> Next:
        if timer is Timer.REPORT:
            return node, (*self.report(me, node), SetTimer(timer))
        return evolve(node, reported=self.keep_reports(node), online=frozenset()), (SetTimer(timer),)

    def keep_reports(self, node: Turnstile) -> Map[Gate, Count]:
        """Visitors stay in the stadium when their gate goes offline."""
        return node.reported


@frozen
class Turnstiles(Counting, Cluster[Gate, Turnstile, Report, Timer, Command, None, Peaks]):
    fifo: bool = True
    lossy: bool = True
    requests: int = 2
    max_in_flight: int = 2

    def begin_history(self) -> Peaks:
        return Map.fill(self.every(Gate), 0)

    def remember(self, history: Peaks, me: Gate, before: Turnstile, after: Turnstile) -> Peaks:
        return history.set(me, max(history[me], display(after)))

    @always
    def totals_never_drop(self, w: Stadium) -> bool:
        """No display shows less than it has shown before."""
        return all(display(w.nodes[gate]) == w.history[gate] for gate in w.nodes)

    @sometimes
    def a_display_counts_other_gates(self, w: Stadium) -> bool:
        return any(display(node) > node.admitted > 0 for node in w.nodes.values())


@frozen
class TurnstilesForgetOfflineGates(Turnstiles):
    """Broken: the visitors of a gate that has been silent for a while are no longer counted."""

    def keep_reports(self, node: Turnstile) -> Map[Gate, Count]:
        return Map({gate: node.reported[gate] if gate in node.online else 0 for gate in node.reported})
