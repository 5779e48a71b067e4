"""The memoised transitions of real nodes: (local state, event) -> (local state, messages, outputs).

Each row is computed once, by the real code. A local state is a number, and stands for all histories of one node
that end with the same fingerprint. `audit` tests that assumption.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any

from attrs import define, evolve, field, frozen

from checker.implementations.faults import diagnose_merge
from checker.implementations.interface import Event, Implementation, Output, Raised, Transition
from checker.implementations.labels import format_node
from checker.lang.errors import CallError
from checker.tables.system import MAX_SENDS


@frozen
class Start:
    """A node emits what it produced while booting. This is a step of its own, so that those messages can be lost."""


@frozen
class Row:
    """The result of one event."""

    target: int
    sends: tuple[tuple[int, Any], ...]
    outputs: tuple[Output, ...]

    @property
    def raised(self) -> Raised | None:
        """The exception that ended the step, if any."""
        return next((output for output in self.outputs if isinstance(output, Raised)), None)


@frozen
class Merge:
    """A row that leads to a known state. If the snapshots differ, the fingerprint has left something out."""

    source: int
    event: Event
    snapshots_differ: bool


@define
class LocalState:
    """A state of one node. `origin` is the state and event that first led here, and None after booting."""

    node: int
    transition: Transition
    origin: tuple[int, Event] | None
    started: bool = True
    rows: dict[Event | Start, Row] = field(factory=dict)


class Table:
    """The local states and rows that are known so far.

    Without `merging`, every history is a state of its own and runs on a fresh node, so nothing depends on
    fingerprints or snapshots.
    """

    def __init__(self, implementation: Implementation, *, merging: bool = True) -> None:
        self.implementation = implementation
        self.states: list[LocalState] = []
        self.merges: list[Merge] = []
        self.size = 0  # the number of rows that real nodes have computed
        self._merging = merging
        self._numbers: dict[tuple[int, Hashable], int] = {}
        self.booted = [
            self._add(node, implementation.run(node, []), None) for node in range(implementation.nodes)
        ]
        self.initial = [self._defer_output(local) for local in self.booted]

    def step(self, local: int, event: Event | Start) -> Row:
        """Return the row for an event, running the real node if it is new."""
        state = self.states[local]
        row = state.rows.get(event)
        if row is None:
            assert not isinstance(event, Start)
            if state.transition.snapshot is not None:
                transition = self.implementation.resume(state.node, state.transition.snapshot, event)
            else:
                transition = self.implementation.run(state.node, [*self.history(local), event])
            target = self._add(state.node, transition, (local, event))
            row = state.rows[event] = self._build_row(target, transition)
            self.size += 1
        return row

    def history(self, local: int) -> list[Event]:
        """Return the events that first led to a local state."""
        events = []
        while (origin := self.states[local].origin) is not None:
            local, event = origin
            events.append(event)
        return events[::-1]

    def view(self, local: int) -> Any:
        """Return what properties see of a local state."""
        return self.states[local].transition.view

    def predict(self, local: int, event: Event) -> Transition:
        """Return the transition that the table expects of a real node."""
        row = self.step(local, event)
        return evolve(self.states[row.target].transition, sends=row.sends, outputs=row.outputs)

    def _defer_output(self, local: int) -> int:
        """Return a node's initial state: if booting has emitted anything, one that still has to `Start`."""
        node, transition = self.states[local].node, self.states[local].transition
        if not transition.sends and not transition.outputs:
            return local
        rows: dict[Event | Start, Row] = {Start(): self._build_row(local, transition)}
        self.states.append(LocalState(node, transition, None, started=False, rows=rows))
        return len(self.states) - 1

    def _add(self, node: int, transition: Transition, origin: tuple[int, Event] | None) -> int:
        local = len(self.states)
        if not self._merging:
            transition = evolve(transition, snapshot=None)
        # An exception may leave a node half updated, and it ends the trace anyway.
        if self._merging and not any(isinstance(output, Raised) for output in transition.outputs):
            local = self._numbers.setdefault((node, transition.fingerprint), local)
        if local == len(self.states):
            self.states.append(LocalState(node, transition, origin))
            return local
        assert origin is not None
        known = self.states[local].transition
        if (known.view, known.timers, known.operations) != (
            transition.view,
            transition.timers,
            transition.operations,
        ):
            second = [*self.history(origin[0]), origin[1]]
            raise diagnose_merge(
                self.implementation, node, (self.history(local), known), (second, transition)
            )
        self.merges.append(Merge(*origin, snapshots_differ(known.snapshot, transition.snapshot)))
        return local

    def _build_row(self, target: int, transition: Transition) -> Row:
        if len(transition.sends) > MAX_SENDS:
            raise CallError(
                "test/too-many-messages",
                f"{format_node(self.states[target].node)} sends {len(transition.sends)} messages in one step",
                why=f"The search tries the loss of each message, and supports at most {MAX_SENDS} in a step.",
                instead="Send the messages for one peer as a single list, or use fewer nodes.",
            )
        return Row(target, transition.sends, transition.outputs)


def snapshots_differ(one: Any, other: Any) -> bool:
    """True unless two snapshots are known to be equal."""
    try:
        return bool(one != other)
    except Exception:  # a snapshot may be any object, such as an array without a truth value
        return True
