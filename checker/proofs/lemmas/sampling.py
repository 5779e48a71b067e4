"""Samples states by random walks on the next-state functions. Budgets count work, so a seed fixes the samples."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from random import Random

from attrs import frozen

from checker.proofs.lemmas.netlist import Netlist, transpose
from checker.proofs.lemmas.transitions import Transitions, Update
from checker.proofs.symbolic.circuit import Lit

State = int
"""The values of the state variables, one bit each."""


@frozen
class Walks:
    """A budget for random walks: how many run at once, how often each tries every action, and when to stop."""

    lanes: int
    sweeps: int
    states: int
    batches: int
    work: int


THOROUGH = Walks(lanes=1024, sweeps=24, states=24_000, batches=12, work=12_000_000)
BRIEF = Walks(lanes=128, sweeps=8, states=300, batches=1, work=300_000)


class Samples:
    """Some states, and the column of each state variable over them."""

    def __init__(self, transitions: Transitions, states: Sequence[State], random: Random) -> None:
        self._transitions, self._random = transitions, random
        self.states = states
        self.columns = transpose(states, len(transitions.variables))

    def run(self, netlist: Netlist) -> list[int]:
        """Return the column of each output of a netlist."""
        return netlist.run(self.columns, len(self.states), self._random)

    def evaluate(self, lits: Sequence[Lit]) -> list[int]:
        """Return the column of each literal. Parameters of actions get random values."""
        return self.run(Netlist(self._transitions.circuit, self._transitions.variables, lits))


class _Action:
    """An update as a netlist for the variables that it changes."""

    def __init__(self, transitions: Transitions, update: Update) -> None:
        variables = transitions.variables
        self.changed = [at for at, lit in enumerate(update.values) if lit != variables[at]]
        outputs = [update.taken, *(update.values[at] for at in self.changed)]
        self.netlist = Netlist(transitions.circuit, variables, outputs, update.taken)

    def attempt(self, columns: list[int], lanes: int, mask: int, random: Random) -> int:
        """Try the action in the lanes of `mask`, in place. Return the lanes in which it was taken."""
        taken, *values = self.netlist.run(columns, lanes, random)
        if taken := taken & mask:
            for at, value in zip(self.changed, values, strict=True):
                columns[at] ^= (columns[at] ^ value) & taken
        return taken


class Sampler:
    """Runs random walks. `poll` raises if the search has to stop."""

    def __init__(self, transitions: Transitions, random: Random, poll: Callable[[], None]) -> None:
        self._transitions, self._random, self._poll = transitions, random, poll
        self._width = len(transitions.variables)
        self._actions = [_Action(transitions, update) for update in transitions.step.updates]

    def initial_states(self) -> list[State]:
        """Return some initial states. There may be none if few parameters satisfy the initialisers."""
        lanes, states = 4 * THOROUGH.lanes, []
        for update in self._transitions.start.updates:
            columns = [0] * self._width
            taken = _Action(self._transitions, update).attempt(columns, lanes, -1, self._random)
            states += [state for lane, state in enumerate(transpose(columns, lanes)) if taken >> lane & 1]
        return list(dict.fromkeys(states))

    def walk(self, roots: Sequence[State], budget: Walks) -> Samples:
        """Return the roots and states that are reachable from them."""
        random, lanes, work = self._random, budget.lanes, 0
        seen = dict.fromkeys(roots)
        for _ in range(budget.batches if roots else 0):
            known = list(seen)
            starts = random.choices(roots, k=lanes // 3) + random.choices(known, k=lanes - lanes // 3)
            columns = transpose(starts, self._width)
            # Each walk has its own mix of actions. Otherwise timeouts and crashes would prevent all progress.
            frequent = [(action, ~self._some_lanes(lanes, 2)) for action in self._actions]
            for _ in range(budget.sweeps):
                self._poll()
                random.shuffle(frequent)
                for action, often in frequent:
                    mask = often & self._some_lanes(lanes, 1) | self._some_lanes(lanes, 4)
                    action.attempt(columns, lanes, mask, random)
                    work += action.netlist.size
                seen.update(dict.fromkeys(transpose(columns, lanes)))
                work += lanes * self._width // 32
                if work > budget.work:
                    break
            if len(seen) == len(known) or work > budget.work or len(seen) > 4 * budget.states:
                break
        reached = list(seen)[len(roots) :]
        return Samples(
            self._transitions, [*roots, *random.sample(reached, min(len(reached), budget.states))], random
        )

    def _some_lanes(self, lanes: int, halvings: int) -> int:
        mask = self._random.getrandbits(lanes)
        return mask if halvings == 1 else mask & self._some_lanes(lanes, halvings - 1)
