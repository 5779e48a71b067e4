"""Real nodes as tables for the engine. `model` defines the same system, and a test compares their counts."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from checker.implementations.bounds import Bounds, Offer, Usage
from checker.implementations.interface import Receive
from checker.implementations.table import Start
from checker.implementations.traces import Action, Player, Step
from checker.lang.errors import InternalError
from checker.tables.engine import Candidate
from checker.tables.system import (
    EMPTIES_INBOX,
    GUARDED,
    RESET,
    Network,
    Numbering,
    Outcome,
    Place,
    Scope,
    Shared,
    State,
    Transport,
    decode_event,
    encode_event,
    encode_read,
)

_BLOCKED = GUARDED
"""The effect of an event that a node cannot take. Any other effect has the number of an observation."""


class NodeTables:
    """Implements `Transitions` and `Properties`, from a player's state, which must have no messages in flight.

    The only atom is the number of the monitor's history, and the only property is that the monitor finds nothing.
    `on_row` is called after each answer that may have run a node or a property.
    """

    inverses = (0,)
    scopes = (Scope.STATES, Scope.STATES)

    def __init__(self, start: Player, bounds: Bounds, on_row: Callable[[], None]) -> None:
        system, ledger = start.system, start.state.history
        self._system, self._monitor = system, system.monitor
        self._start, self._bounds, self._on_row = start, bounds, on_row
        self._offers: Numbering[Offer] = Numbering()
        self._usages = Numbering(Usage(issued=system.usages.values[ledger.usage].issued))
        self._locals: dict[int, tuple[int, Sequence[Offer]]] = {}
        self._summaries: dict[int, int] = {}
        self._reads = [encode_read(slot, 1, 0) for slot in range(system.nodes + 1)]
        self.node_images = [range(system.nodes)]
        self.initial = [(State(tuple(map(start.local, range(system.nodes))), (ledger.history,)), ())]
        self.network = Network(Transport[system.manifest.network.name], bounds.in_flight)

    def _inspect(self, local: int) -> tuple[int, Sequence[Offer]]:
        """Return the number of a local state's view, and its offers."""
        if local not in self._locals:
            view = self._monitor.number_view(self._system.table.view(local))
            self._locals[local] = view, self._system.list_offers(local)
            self._on_row()
        return self._locals[local]

    def list_events(self, local: int) -> Sequence[int]:
        """Return offers, which `admit` turns into events."""
        return [*map(self._offers.number, self._inspect(local)[1])]

    def admit(self, usage: int, number: int) -> Sequence[tuple[int, int]]:
        """See `Admission`."""
        system, offer = self._system, self._offers.values[number]
        admitted = [
            (encode_event(system.events.number(event), offer.node, offer.node), self._usages.number(after))
            for event, after in self._bounds.admit(self._usages.values[usage], offer, system.manifest)
        ]
        self._on_row()
        return admitted

    def step(self, local: int, event: int) -> Sequence[Outcome]:
        """See `Transitions`."""
        outcome = self._compute_outcome(local, decode_event(event)[0])
        self._on_row()
        return [outcome]

    def _compute_outcome(self, local: int, number: int) -> Outcome:
        system = self._system
        state, event = system.table.states[local], system.events.values[number]
        if not state.started and not isinstance(event, Start):
            return local, _BLOCKED
        row, observation = system.step(local, event)
        if not system.is_followed(row):
            return local, _BLOCKED
        node = state.node
        sends = [encode_event(system.events.number(Receive(node, data)), node, to) for to, data in row.sends]
        return row.target, observation << 2 | EMPTIES_INBOX * system.empties_inbox(event), *sends

    def apply(self, shared: Shared, effect: int) -> tuple[Place, Shared]:
        """See `Transitions`."""
        if effect == _BLOCKED:
            return Place.DISABLED, shared
        history = self._monitor.record(shared[0], effect >> 2)
        self._on_row()
        return Place.INSIDE, (history,)

    def list_images(self, domain: int, number: int) -> Sequence[int]:
        """Real nodes have no symmetry."""
        return [number]

    def evaluate(
        self, index: int, before: State, after: State, forks: Mapping[int, int]
    ) -> tuple[bool, Sequence[int]]:
        """See `Properties`."""
        views = [self._inspect(local)[0] for local in after.locals]
        violations = self._monitor.find_violations((*views, self.read_shared(after.shared, 0)))
        self._on_row()
        return not violations, self._reads

    def read_local(self, local: int, field: int) -> int:
        """Return the number of the view, which is the only field."""
        return self._inspect(local)[0]

    def read_shared(self, shared: Shared, field: int) -> int:
        """Return the number of the history's summary, which is the only field."""
        (history,) = shared
        if history not in self._summaries:
            self._summaries[history] = self._monitor.summarise(history)
            self._on_row()
        return self._summaries[history]

    def follow(self, candidate: Candidate) -> list[Step]:
        """Return the steps from booting to a violation, after following them through the model."""
        player = Player(self._system)
        player.play(self._start.steps)
        for (event, _), lost in zip(candidate.steps, candidate.losses[1:], strict=True):
            number, sender, node = decode_event(event)
            if number == RESET:
                step = Step(Action.RESET, node, sender)
            else:
                step = player.describe(node, self._system.events.values[number], lost)
            if not player.take(step):
                raise InternalError(f"the native search took a step that the model cannot take: {step}")
        if not player.violations:
            raise InternalError("the native search found a violation that the model does not have")
        return player.steps
