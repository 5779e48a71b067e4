"""Decides whether the steps of an instance are compiled, and with which types. Only then is the compiler imported."""

from collections import Counter
from collections.abc import Iterable
from copy import deepcopy
from typing import TYPE_CHECKING

from checker.engine.simulation.cluster import SimulatedModel
from checker.engine.simulation.in_place import InPlaceSteps, Watch
from checker.engine.simulation.network import Suspect
from checker.lang.errors import CallError, SpecError
from checker.lang.freezing import Misfit
from checker.lang.guesses import Guesses

if TYPE_CHECKING:
    from checker.engine.simulation.compiled import CompiledSteps

MAX_FALSE_ALARMS = 4
"""CPython takes over once compiled runs have had this many findings that it does not repeat."""

MAX_ESCAPES, MIN_RUNS = 0.1, 320
"""It also does if compiled code cannot finish this share of its runs, which count as at least the second number."""

MAX_COMPILATIONS = 3
"""The steps are compiled again if a run has outgrown a guessed type."""

MAX_OBSERVED = 1500
"""Maximum number of states and messages from which the types of compiled code are guessed."""

_NETWORK_NAMES = frozenset({"in_flight", "links", "waited", "fifo", "max_in_flight"})
"""A compiled state has no network, so no property may read these."""


class Compilation:
    """The compiled `steps` of an instance, or else the `obstacle` once that has been tried.

    `count` is the number of compilations, and `runs` that of the runs since the last. While it `is_building`,
    the steps cannot be taken.
    """

    def __init__(self, instance: SimulatedModel) -> None:
        self.steps: CompiledSteps | None = None
        self.obstacle, self.count, self.runs, self.is_building = "", 0, 0, False
        self._instance, self._false_alarms = instance, 0
        self._guesses = deepcopy(adapter.table) if (adapter := instance.declaration.adapter) else Guesses()
        self._values: list[object] = []  # some states and messages that the guesses do not have yet
        self._escapes = Counter[int]()  # by their line of C

    def observe(self, steps: InPlaceSteps) -> None:
        """Keep some values of a run in CPython for the first compilation."""
        if not self.count and len(self._values) < MAX_OBSERVED:
            self._values += steps.build_world(), *map(steps.get_packet, range(len(steps.packets))[:0:-8])

    def make_room(self, values: Iterable[object]) -> None:
        """Keep values that compiled code may not be able to hold, for the next compilation."""
        if self.count < MAX_COMPILATIONS:
            self._values += values

    def start(self, watch: Watch) -> bool:
        """Start to compile the steps if new values have changed their types. Return True if so."""
        values, self._values = self._values, []
        if not values or self.obstacle:
            return False
        if watch.has_own_actions:
            self.obstacle = "the model has an action of its own"
            return False
        if names := sorted(watch.reads & _NETWORK_NAMES):
            self.obstacle = f"a property reads `{names[0]}`"
            return False
        from checker.engine.native.layout.literals import Unrepresentable
        from checker.engine.simulation.compiled import CompiledSteps, declare_widely

        try:
            declaration = declare_widely(self._instance, self._guesses, values)
            if self.steps is None or self.steps.state != declaration.state:
                self.count, self.runs, self._escapes = self.count + 1, 0, Counter()
                self.steps, self.is_building = CompiledSteps(self._instance, watch, declaration), True
        except (SpecError, CallError) as error:
            self._give_up(error.problem.what)
        except Misfit, Unrepresentable:
            self._give_up("a first state or a request does not fit its type")
        return self.is_building

    def finish(self) -> None:
        """Wait for the C compiler."""
        assert self.steps is not None
        self.is_building = False
        try:
            self.steps.load()
        except CallError as error:
            self._give_up(error.problem.what)

    def count_escape(self) -> int:
        """Record that the last run has escaped. Return how many have at its line of C."""
        assert self.steps is not None
        self._escapes[line := self.steps.locate_escape()] += 1
        return self._escapes[line]

    def skip_escape(self, run: Suspect) -> None:
        """CPython does not finish this run. It takes over all of them if there are too many."""
        if self._escapes.total() > MAX_ESCAPES * max(self.runs, MIN_RUNS):
            names = (getattr(each, "message", each) for each in run.list_steps()[-1].arguments[-1:])
            where = "".join(f", as at `{x if isinstance(x, str) else type(x).__name__}`" for x in names)
            self._give_up(f"compiled code leaves too many steps to CPython{where}")

    def count_false_alarm(self) -> None:
        """Record that CPython has not repeated a finding of compiled code."""
        self._false_alarms += 1
        if self._false_alarms >= MAX_FALSE_ALARMS:
            self._give_up("compiled steps have differed from CPython's")

    def _give_up(self, obstacle: str) -> None:
        self.obstacle, self.steps = obstacle, None
