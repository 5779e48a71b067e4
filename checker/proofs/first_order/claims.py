"""The proof obligations of a model of any size, each as a formula that must be unsatisfiable.

A *conjunct* is a property or lemma, identified by name. As in `checker.proofs.theory`, two are built in:
`deadlock_freedom`, and `well_defined`, which says that no action or predicate raises. An action gives one
claim for each path through it. No claim is needed if the step changes nothing that the conjunct
reads (`footprints`), or if the formulas before and after are identical.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from copy import copy

from attrs import frozen

from checker.compiler.ir.program import Predicate, Transition
from checker.engine.search.search import DEADLOCK
from checker.lang.errors import InternalError
from checker.lang.types import IntType
from checker.proofs.first_order.errors import Unsupported
from checker.proofs.first_order.footprints import list_changed_fields, list_read_fields
from checker.proofs.first_order.logic import FALSE, TRUE, Formula, conj, disj, neg, parts
from checker.proofs.first_order.refinements import RefinementFormulas
from checker.proofs.first_order.shapes import within
from checker.proofs.first_order.simplification import split_disjunctions, split_on_equalities
from checker.proofs.first_order.transition_formulas import ActionPath, EncodedPredicate, FormulaModel, Steps
from checker.proofs.first_order.values import Record
from checker.proofs.theory import EVERY_STATE, INITIAL
from checker.result.proof import WELL_DEFINED

BOUNDS = "bounds"
"""The pseudo-conjunct for claims that an action stays within the bounds of the state's types."""


@frozen
class Claim:
    """A proof obligation: no step of `action` breaks `conjunct`, assuming the invariant.

    `violation` describes such a step, so it must be unsatisfiable. `after` is set if the invariant may be
    assumed in the post-state too. That is sound for a claim outside the induction step, such as a step
    property.
    """

    conjunct: str
    action: str
    violation: Formula
    after: Record | None = None
    context: Formula = TRUE
    """The part of `violation` which says that the step is taken."""

    def split(self) -> list[Claim]:
        """Return claims that together are equivalent to this one, and are each easier for a solver."""
        context, claims = set(parts(self.context)), list[Claim]()
        for alternative in split_disjunctions(conj(x for x in parts(self.violation) if x not in context)):
            both = self.context, alternative
            # The post-state's hypotheses share the step's parameters, so those must not be simplified away.
            cases = split_on_equalities(both) if self.after is None else [both]
            claims += [Claim(self.conjunct, self.action, conj(case), self.after) for case in cases]
        return claims


class Claims:
    """Generates the proof obligations of one model."""

    def __init__(
        self,
        model: FormulaModel,
        conjuncts: Sequence[Predicate],
        refinements: Sequence[RefinementFormulas] = (),
    ) -> None:
        self.model = model
        self.refinements = {refinement.name: refinement for refinement in refinements}
        self.predicates: dict[str, Predicate] = {}
        self.unsupported: dict[str, Unsupported] = {}
        """The conjuncts that have no first-order encoding, each with the reason."""
        self.pre_state: dict[str, EncodedPredicate] = {}
        """Each state predicate, encoded in the pre-state."""
        self._steps: dict[str, Steps] = {}
        self._after: tuple[Record | None, dict[str, Formula]] = None, {}
        self._reads: dict[str, set[str]] = {}
        self._changed: dict[int, tuple[Record, set[str]]] = {}
        """The changed fields of each successor by its id, which the entry keeps alive."""
        for conjunct in conjuncts:
            self.add(conjunct)

    def add(self, conjunct: Predicate) -> None:
        """Add a conjunct. With a built-in name, it would be assumed and have other claims than its own."""
        if conjunct.kind == "lemma" and conjunct.name in (WELL_DEFINED, DEADLOCK, *self.refinements):
            raise InternalError(f"a lemma has the reserved name `{conjunct.name}`")
        self.predicates[conjunct.name] = conjunct
        self._reads.pop(conjunct.name, None)
        if conjunct.kind != "step":
            try:
                self.pre_state[conjunct.name] = self.model.encode(conjunct, self.model.state)
            except Unsupported as error:
                self.unsupported[conjunct.name] = error

    def copy(self) -> Claims:
        """Return claims to which conjuncts can be added without affecting these."""
        other = copy(self)
        other.predicates, other.pre_state = dict(self.predicates), dict(self.pre_state)
        other.unsupported, other._after, other._reads = dict(self.unsupported), (None, {}), {}
        return other

    @property
    def actions(self) -> tuple[str, ...]:
        """The names of the actions."""
        return tuple(action.name for action in self.model.program.actions)

    def steps(self, action: str) -> Steps:
        """Return the steps of an action from the pre-state, or those of an initialiser. Raises `Unsupported`."""
        if action not in self._steps:
            program = self.model.program
            transition = next(each for each in (*program.actions, *program.initial) if each.name == action)
            self._steps[action] = self.model.steps(
                transition, None if transition.state is None else self.model.state
            )
        return self._steps[action]

    def hypothesis(self, name: str, after: Record | None = None) -> Formula:
        """Return the induction hypothesis for a conjunct: it holds in the pre-state, and in `after` if given."""
        before = self.pre_state[name].holds
        if after is None or not self.may_affect(name, after):
            return before
        if self._after[0] is not after:  # consecutive claims often share a post-state
            self._after = after, {}
        cache = self._after[1]
        if name not in cache:
            cache[name] = before
            with suppress(Unsupported):  # a weaker hypothesis is sound
                holds = self.model.encode(self.predicates[name], after).holds
                cache[name] = conj((before, disj((neg(self._applies(name, after)), holds))))
        return cache[name]

    def may_affect(self, name: str, successor: Record) -> bool:
        """False if a state predicate reads nothing in which a successor differs from the pre-state."""
        if name not in self._reads:
            self._reads[name] = list_read_fields(self.predicates[name].body, self.model.machine.functions)
        if id(successor) not in self._changed:
            self._changed[id(successor)] = successor, set(list_changed_fields(self.model.state, successor))
        return not self._changed[id(successor)][1].isdisjoint({"", *self._reads[name]})

    def _applies(self, name: str, successor: Record) -> Formula:
        """Return the condition under which a conjunct is claimed. A lemma may fail once a counter has overflowed."""
        if self.predicates[name].kind != "lemma":
            return TRUE
        m, conditions = self.model.machine, []
        for field, type_ in self.model.program.state.fields:
            if isinstance(type_, IntType) and successor[field] is not self.model.state[field]:
                with suppress(Unsupported):
                    conditions.append(within(m, type_, successor[field], m.free.unread))
        return conj(conditions)

    def holds_in_state(self, name: str) -> Claim:
        """Return the claim that the pre-state satisfies a conjunct."""
        return Claim(name, EVERY_STATE, self.pre_state[name].violation)

    def overflows(self) -> Iterator[tuple[Claim, Record]]:
        """Yield for each step the claim that it exceeds no type bound, and its successor."""
        for action in self.actions:
            for step in self.steps(action).steps:
                exceeds = conj((step.taken, disj(self.model.overflows(step.successor).values())))
                if exceeds != FALSE:
                    yield Claim(BOUNDS, action, exceeds), step.successor

    def holds_out_of_bounds(self, name: str, overflow: Claim, successor: Record) -> Claim:
        """Return the claim that a conjunct also holds in a successor that exceeds its type bounds.

        A search checks such successors, but `holds_in_state` does not cover them.
        """
        violation = self.model.encode(self.predicates[name], successor).violation
        return Claim(name, overflow.action, conj((overflow.violation, violation)), successor)

    def boundary(self) -> list[Formula]:
        """Return the constraints that the pre-state is within the boundary, omitting those that cannot be encoded."""
        constraints = []
        for part in self.model.program.boundary:
            with suppress(Unsupported):
                constraints.append(self.model.encode(part, self.model.state).holds)
        return constraints

    # -- the claims --

    def initially(self, name: str) -> Iterator[Claim]:
        """Yield the initiation claims for a conjunct. `well_defined` claims valid initial states and no error."""
        for source in self.model.program.initial:
            initialiser = self.steps(source.name)
            if name == WELL_DEFINED:
                out_of_bounds = [
                    conj((step.taken, neg(self.model.within(step.successor)))) for step in initialiser.steps
                ]
                raising = [
                    conj((step.taken, self.model.encode(part, step.successor).stuck))
                    for part in self.model.program.boundary
                    for step in initialiser.steps
                ]
                yield from _state_claim(
                    name, INITIAL, TRUE, disj((initialiser.stuck, *out_of_bounds, *raising))
                )
            elif name in self.refinements:
                for step in initialiser.steps:
                    encoded = self.refinements[name].maps_to_initial(step.successor)
                    yield from _state_claim(name, INITIAL, step.taken, encoded.violation)
            elif name in self.pre_state:
                for step in initialiser.steps:
                    encoded = self.model.encode(self.predicates[name], step.successor)
                    yield from _state_claim(name, INITIAL, step.taken, encoded.violation)

    def preserved(self, name: str, action: str) -> Iterator[Claim]:
        """Yield the claims that an action preserves an invariant, or satisfies a step property. Raises
        `Unsupported`.
        """
        transition = self.steps(action)
        if name == WELL_DEFINED:
            yield from _state_claim(name, action, TRUE, transition.stuck)
            yield from self._boundary_raises(transition)
            return
        if name in self.refinements:
            for step in transition.steps:
                encoded = self.refinements[name].maps_to_step(self.model.state, step.successor)
                yield from _state_claim(name, action, step.taken, encoded.violation, step.successor)
            return
        predicate = self.predicates[name]
        for step in transition.steps:
            if predicate.kind == "step":
                encoded = self.model.encode(predicate, self.model.state, step.successor)
                context = conj((step.taken, self._changes(step)))
                yield from _state_claim(name, action, context, encoded.violation, step.successor)
                continue
            if name in self.pre_state and not self.may_affect(name, step.successor):
                continue
            encoded = self.model.encode(predicate, step.successor)
            if encoded != self.pre_state[name]:
                yield from _state_claim(
                    name,
                    action,
                    conj((step.taken, self._applies(name, step.successor))),
                    _new_violation(encoded, self.pre_state[name]),
                )

    def _boundary_raises(self, transition: Steps) -> Iterator[Claim]:
        for part in self.model.program.boundary:
            for step in transition.steps:
                stuck = self.model.encode(part, step.successor).stuck
                yield from _state_claim(WELL_DEFINED, transition.name, step.taken, stuck)

    def _changes(self, step: ActionPath) -> Formula:
        """Return the condition that a step is not stuttering, or TRUE if that cannot be encoded."""
        try:
            return neg(self.model.same(self.model.state, step.successor))
        except Unsupported:
            return TRUE

    def no_deadlock(self) -> Iterator[Claim]:
        """Yield the claims that every non-final state has a successor. Raises `Unsupported`."""
        program, state = self.model.program, self.model.state
        final: Formula = FALSE
        for part in reversed(program.final):  # a predicate that raises masks the later ones
            encoded = self.model.encode(part, state)
            final = conj((neg(encoded.stuck), disj((encoded.holds, final))))
        enabled = [self._enabled(action) for action in program.actions]
        yield from _state_claim(DEADLOCK, EVERY_STATE, TRUE, conj(map(neg, (final, *enabled))))

    def _enabled(self, action: Transition) -> Formula:
        try:
            return self.model.enabled(action, self.model.state)
        except Unsupported:
            return FALSE  # sound: ignoring an action only makes deadlock freedom harder to prove

    def stays_in_bounds(self, action: str) -> Iterator[tuple[str | None, Claim]]:
        """Yield (field, claim) pairs stating that an action respects each field's bounds. None is the boundary."""
        for step in self.steps(action).steps:
            leaves = [*self.model.overflows(step.successor).items(), (None, self._beyond_boundary(step))]
            for name, condition in leaves:
                for claim in _state_claim(BOUNDS, action, step.taken, condition):
                    yield name, claim

    def starts_within_boundary(self) -> Iterator[Claim]:
        """Yield the claims that the initial states lie within the boundary."""
        for source in self.model.program.initial:
            for step in self.steps(source.name).steps:
                yield from _state_claim(BOUNDS, INITIAL, step.taken, self._beyond_boundary(step))

    def _beyond_boundary(self, step: ActionPath) -> Formula:
        return disj(
            neg(self.model.encode(part, step.successor).holds) for part in self.model.program.boundary
        )


def _new_violation(after: EncodedPredicate, before: EncodedPredicate) -> Formula:
    """Return the condition that a step breaks a conjunct. Subformulas that the step leaves unchanged are skipped."""
    old = set(parts(before.holds))
    return disj((neg(conj(part for part in parts(after.holds) if part not in old)), after.stuck))


def _state_claim(
    conjunct: str, action: str, context: Formula, violation: Formula, after: Record | None = None
) -> Iterator[Claim]:
    """Yield the claim that a violation is impossible in a context, unless that is evident."""
    if (whole := conj((context, violation))) != FALSE:
        yield Claim(conjunct, action, whole, after, context)
