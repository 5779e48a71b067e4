"""What is to be shown of a model for any size, each claim as formulas that cannot hold together.

A *conjunct* is a property or a lemma, by name.  As in `checker.proofs.theory`, two more are ours: `deadlock_freedom`,
and `well_defined`, that no action and no predicate raises.  An action gives a claim for each way through it.  Where a
step does not touch a conjunct, the formula before and after is the same, and there is nothing to show.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from attrs import frozen

from checker.compiler.ir.program import Predicate, Transition
from checker.explore.search import DEADLOCK
from checker.proofs.first_order.logic import FALSE, TRUE, Formula, conj, disj, neg, parts
from checker.proofs.first_order.outside import Outside
from checker.proofs.first_order.refinements import Refined
from checker.proofs.first_order.tidying import cases, split
from checker.proofs.first_order.transition_formulas import FormulaModel, Question, Step, Steps
from checker.proofs.first_order.values import Record
from checker.proofs.theory import EVERY_STATE, INITIAL
from checker.result.proof import WELL_DEFINED

BOUNDS = "bounds"
"""In place of a conjunct: that an action keeps the bounds of the state's types."""


@frozen
class Claim:
    """What must not hold in a state of the invariant: that a step is taken, and that it violates the conjunct.

    A claim about a step that is no claim about the invariant has the state `after`, which satisfies the invariant too.
    """

    conjunct: str
    action: str
    wrong: Formula
    after: Record | None = None


class Claims:
    """The claims about one model."""

    def __init__(
        self, model: FormulaModel, conjuncts: Sequence[Predicate], refinements: Sequence[Refined] = ()
    ) -> None:
        self.model = model
        self.refinements = {one.name: one for one in refinements}
        self.predicates: dict[str, Predicate] = {}
        self.outside: dict[str, Outside] = {}
        """The conjuncts that no formula says, and why."""
        self.here: dict[str, Question] = {}
        """The conjuncts over states, asked of the state before a step."""
        self._steps: dict[str, Steps] = {}
        self._after: tuple[Record | None, dict[str, Formula]] = None, {}
        for one in conjuncts:
            self.add(one)

    def add(self, conjunct: Predicate) -> None:
        """One more conjunct."""
        self.predicates[conjunct.name] = conjunct
        if conjunct.kind != "step":
            try:
                self.here[conjunct.name] = self.model.ask(conjunct, self.model.state)
            except Outside as outside:
                self.outside[conjunct.name] = outside

    @property
    def actions(self) -> tuple[str, ...]:
        """The names of the actions."""
        return tuple(action.name for action in self.model.program.actions)

    def steps(self, action: str) -> Steps:
        """What an action makes of a state.  Raises `Outside`."""
        if action not in self._steps:
            transition = next(one for one in self.model.program.actions if one.name == action)
            self._steps[action] = self.model.steps(transition, self.model.state)
        return self._steps[action]

    def hypothesis(self, name: str, after: Record | None = None) -> Formula:
        """What is assumed of a state that satisfies a conjunct, and of one after it."""
        here = self.here[name].holds
        if after is None:
            return here
        if self._after[0] is not after:  # several claims in a row are about one step
            self._after = after, {}
        known = self._after[1]
        if name not in known:
            known[name] = conj((here, self.model.ask(self.predicates[name], after).holds))
        return known[name]

    def violated(self, name: str) -> Claim:
        """That a state does not violate a conjunct."""
        return Claim(name, EVERY_STATE, self.here[name].wrong)

    def violated_out_of_bounds(self, name: str) -> Iterator[tuple[Claim, Claim]]:
        """For each step two claims, either of which shows that it does not violate a conjunct by exceeding a bound.

        `violated` assumes the bounds of the state's types, and a search also checks the successors that exceed them.
        """
        for action in self.actions:
            for step in self.steps(action).steps:
                exceeds = conj((step.taken, disj(self.model.overflows(step.successor).values())))
                if exceeds != FALSE:
                    wrong = self.model.ask(self.predicates[name], step.successor).wrong
                    yield (
                        Claim(name, action, exceeds),
                        Claim(name, action, conj((exceeds, wrong)), step.successor),
                    )

    def boundary(self) -> list[Formula]:
        """That a state lies within the boundary, as far as there are formulas for it."""
        found = []
        for part in self.model.program.boundary:
            try:
                found.append(self.model.ask(part, self.model.state).holds)
            except Outside:
                continue
        return found

    # -- the claims --

    def initially(self, name: str) -> Iterator[Claim]:
        """That initial states satisfy a conjunct, and that making them raises nothing."""
        for source in self.model.program.initial:
            made = self.model.steps(source, None)
            if name == WELL_DEFINED:
                outside = [conj((step.taken, neg(self.model.within(step.successor)))) for step in made.steps]
                raising = [
                    conj((step.taken, self.model.ask(part, step.successor).stuck))
                    for part in self.model.program.boundary
                    for step in made.steps
                ]
                yield from _claim(name, INITIAL, TRUE, disj((made.stuck, *outside, *raising)))
            elif name in self.refinements:
                for step in made.steps:
                    asked = self.refinements[name].begins(step.successor)
                    yield from _claim(name, INITIAL, step.taken, asked.wrong)
            elif name in self.here:
                for step in made.steps:
                    asked = self.model.ask(self.predicates[name], step.successor)
                    yield from _claim(name, INITIAL, step.taken, asked.wrong)

    def preserved(self, name: str, action: str) -> Iterator[Claim]:
        """That an action preserves a conjunct, or that its steps satisfy one.  Raises `Outside`."""
        made = self.steps(action)
        if name == WELL_DEFINED:
            yield from _claim(name, action, TRUE, made.stuck)
            yield from self._boundary_raises(made)
            return
        if name in self.refinements:
            for step in made.steps:
                asked = self.refinements[name].allows(self.model.state, step.successor)
                yield from _claim(name, action, step.taken, asked.wrong, step.successor)
            return
        predicate = self.predicates[name]
        for step in made.steps:
            if predicate.kind == "step":
                asked = self.model.ask(predicate, self.model.state, step.successor)
                context = conj((step.taken, self._changes(step)))
                yield from _claim(name, action, context, asked.wrong, step.successor)
                continue
            asked = self.model.ask(predicate, step.successor)
            if asked != self.here[name]:
                yield from _claim(name, action, step.taken, _new(asked, self.here[name]))

    def _boundary_raises(self, made: Steps) -> Iterator[Claim]:
        for part in self.model.program.boundary:
            for step in made.steps:
                stuck = self.model.ask(part, step.successor).stuck
                yield from _claim(WELL_DEFINED, made.name, step.taken, stuck)

    def _changes(self, step: Step) -> Formula:
        """That a step changes something, where there is a formula for that: one that changes nothing is no step."""
        try:
            return neg(self.model.same(self.model.state, step.successor))
        except Outside:
            return TRUE

    def no_deadlock(self) -> Iterator[Claim]:
        """That a state that is not final has a successor.  Raises `Outside`."""
        program, state = self.model.program, self.model.state
        final: Formula = FALSE
        for part in reversed(program.final):  # one that raises hides those after it
            asked = self.model.ask(part, state)
            final = conj((neg(asked.stuck), disj((asked.holds, final))))
        ways_out = [self._enabled(action) for action in program.actions]
        yield from _claim(DEADLOCK, EVERY_STATE, TRUE, conj(map(neg, (final, *ways_out))))

    def _enabled(self, action: Transition) -> Formula:
        try:
            return self.model.enabled(action, self.model.state)
        except Outside:
            return FALSE  # a way out less: what is shown without it holds with it

    def leaves_bounds(self, action: str) -> Iterator[tuple[str, Claim]]:
        """That an action stays within the boundary, and within the bounds of each field."""
        for step in self.steps(action).steps:
            leaves = {
                f"the bounds of `{name}`": where
                for name, where in self.model.overflows(step.successor).items()
            }
            for what, where in {**leaves, "the boundary": self._beyond_boundary(step)}.items():
                for claim in _claim(BOUNDS, action, step.taken, where):
                    yield what, claim

    def begins_beyond_boundary(self) -> Iterator[Claim]:
        """That initial states lie within the boundary."""
        for source in self.model.program.initial:
            for step in self.model.steps(source, None).steps:
                yield from _claim(BOUNDS, INITIAL, step.taken, self._beyond_boundary(step))

    def _beyond_boundary(self, step: Step) -> Formula:
        return disj(neg(self.model.ask(part, step.successor).holds) for part in self.model.program.boundary)


def _new(after: Question, before: Question) -> Formula:
    """Where a conjunct may be wrong after a step; the parts of it that the step does not touch are right."""
    old = set(parts(before.holds))
    return disj((neg(conj(part for part in parts(after.holds) if part not in old)), after.stuck))


def _claim(
    conjunct: str, action: str, context: Formula, wrong: Formula, after: Record | None = None
) -> Iterator[Claim]:
    """A claim for each way to be wrong that there is: solvers find several small refutations sooner than a large one."""
    for way in cases(wrong):
        if after is not None:  # what is known of that state names the choices of the step too
            yield Claim(conjunct, action, conj((context, way)), after)
            continue
        for case in split((context, way)):
            yield Claim(conjunct, action, conj(case))
