"""What a comparison of two versions of a model has come to, as data."""

from __future__ import annotations

from typing import Any, Literal

from attrs import evolve, frozen

from checker.lang.errors import Location
from checker.lang.notebook import InNotebook
from checker.result.assumptions import AssumptionKind
from checker.result.result import Evidence, PropertyResult
from checker.result.trace import Trace

Outcome = Literal[
    "kept", "lost", "gained", "violated in both", "vacuous", "added", "added and violated", "removed", "restated", "undecided"
]  # fmt: skip
"""What a change does to a property.

A "vacuous" property holds, but nothing tests it any more.  A "restated" or "removed" one is also checked on the new
steps as the old version defines it; if that fails, it is "lost".
"""

LOSSES: tuple[Outcome, ...] = ("lost", "added and violated")


@frozen
class ChangedMethod:
    """A method that says something else in the new version, or that only one version has."""

    name: str
    at: Location | None
    where: Literal["changed", "added", "removed"] = "changed"


@frozen
class OneSided:
    """The shortest run to a step that only one version has: `trace` ends with that step, and `why` says what is special."""

    trace: Trace
    why: tuple[str, ...]

    @property
    def steps(self) -> int:
        """The number of steps of the run."""
        return len(self.trace.steps) - 1


@frozen
class ComparedProperty:
    """A property in the old version, in the new one, and in a cluster of both; None where it was not checked.

    `old_on_new` is the old definition on the new steps, unless the two definitions are known to be the same.
    """

    name: str
    outcome: Outcome
    old: PropertyResult | None
    new: PropertyResult | None
    mixed: PropertyResult | None = None
    old_on_new: PropertyResult | None = None

    @property
    def is_decided(self) -> bool:
        """False if the property might be lost without the comparison knowing."""
        again = self.old_on_new
        return self.outcome != "undecided" and (again is None or again.holds or _is_violated(again))


@frozen
class Mixture:
    """A cluster in which these nodes run the old version; `refuted` is the property that it violates, if there is one.

    `stopped` says what ran out before all mixtures were searched.  `upgraded` says that nodes are upgraded during the run,
    and these begin with the old version.
    """

    old_nodes: tuple[Any, ...]
    refuted: PropertyResult | None = None
    stopped: str | None = None
    upgraded: bool = False


@frozen
class Release:
    """The changed methods that are released to all nodes in one go."""

    methods: tuple[str, ...]


@frozen
class Unnoticed:
    """A condition of the new version that can be left out without any property noticing.

    `noticed_with` are larger constants with which a property does, where such were found.
    """

    condition: str
    method: str
    at: Location | None
    noticed_with: tuple[tuple[str, Any], ...] = ()


@frozen
class NewNeed:
    """An assumption that the new version needs, and the old one did not: what is the case without it, and the properties that
    fail then."""

    kind: AssumptionKind
    name: str
    without: str
    properties: tuple[str, ...]


@frozen
class Difference(InNotebook):
    """Two versions of a model, compared.

    `same_steps` says that both take the same steps because they are the same program.  `behaviours` says why
    behaviours were not compared, or not to their end; None where they were.  `constants` are those of the search.
    """

    old: str
    new: str
    constants: tuple[tuple[str, Any], ...]
    methods: tuple[ChangedMethod, ...]
    same_steps: bool
    only_new: OneSided | None
    only_old: OneSided | None
    behaviours: str | None
    properties: tuple[ComparedProperty, ...]
    rolling: bool = False
    mixture: Mixture | None = None
    order: tuple[Release, ...] = ()
    unnoticed: tuple[Unnoticed, ...] = ()
    tested: int = 0
    """So many changed conditions were left out, one at a time."""
    untested: int = 0
    """For so many there was no time."""
    other_constants: tuple[tuple[str, Any, Any], ...] = ()
    """Constants of the protocol that have another value in the old version, with both values."""
    given_to_one: tuple[tuple[str, Literal["old", "new"]], ...] = ()
    """Constants that the user has given, and that only this version has."""
    needs: tuple[NewNeed, ...] | None = None
    """Assumptions that only the new version needs; None where nobody has asked."""
    needs_decided: bool = True
    seconds: float = 0.0
    observed_by: tuple[str, ...] = ()
    """Properties that hold in both versions, and read a field that the change affects."""
    narrowed: tuple[str, ...] = ()
    """Constants and fields whose bounds or assumptions are tighter in the new version."""
    exposed: tuple[str, ...] = ()
    """Properties that the old version violates within the bounds of the new one, but not within its own."""

    def __str__(self) -> str:
        lost = [one.name for one in self.lost] + ["safety while both run"] * self.unsafe_together
        head = "nothing is lost" if self.is_decided else "inconclusive"
        said = f"lost: {', '.join(lost)}" if lost else "; ".join((head, *self.open[:1]))
        return f"{self.old} → {self.new}: {said}"

    @property
    def gained(self) -> tuple[ComparedProperty, ...]:
        """The properties that the old version violates and the new one satisfies."""
        return tuple(
            one
            for one in self.properties
            if one.outcome == "gained" or (_is_violated(one.old) and one.old_on_new and one.old_on_new.holds)
        )

    @property
    def still_failing(self) -> tuple[ComparedProperty, ...]:
        """The properties that both versions violate, as the old version defines them."""
        return tuple(
            one
            for one in self.properties
            if one.outcome == "violated in both" or (_is_violated(one.old) and _is_violated(one.old_on_new))
        )

    @property
    def undecided(self) -> tuple[ComparedProperty, ...]:
        """The properties of which it is not known whether they are lost."""
        return tuple(one for one in self.properties if not one.is_decided)

    @property
    def is_decided(self) -> bool:
        """True if a loss would have been found."""
        return not (self.undecided or self.narrowed or self.exposed)

    @property
    def lost(self) -> tuple[ComparedProperty, ...]:
        """The properties that the old version keeps and the new one does not."""
        return tuple(one for one in self.properties if one.outcome in LOSSES)

    @property
    def unsafe_together(self) -> bool:
        """Whether a cluster of both versions violates what each version keeps."""
        return self.mixture is not None and self.mixture.refuted is not None

    @property
    def differs(self) -> bool:
        """Whether a step was found that only one version has."""
        return self.only_new is not None or self.only_old is not None

    @property
    def open(self) -> tuple[str, ...]:
        """Why the comparison proves less than a reader may think; empty where nothing was left open."""
        found = []
        if any(one.old_on_new is None for one in self.undecided):
            found.append("not every property was decided")
        found += [
            f"the old definition of {one.name} could not be checked on the new steps: {one.old_on_new.evidence}"
            for one in self.undecided
            if one.old_on_new is not None
        ]
        if self.narrowed:
            found.append(f"the new version is searched within tighter limits ({', '.join(self.narrowed)})")
        if self.exposed:
            exposed = ", ".join(self.exposed)
            found.append(f"the old version violates {exposed} only within the bounds of the new one")
        for outcome, said in (("removed", "is no longer asked"), ("restated", "says something else")):
            names = [one.name for one in self.properties if one.outcome == outcome]
            found += [f"the property {name} {said}" for name in names]
        if any(one.outcome == "vacuous" for one in self.properties):
            found.append("a property holds because nothing tests it any more")
        if self.rolling and (self.mixture is None or self.mixture.stopped):
            why = "" if self.mixture is None else f": {self.mixture.stopped}"
            found.append(f"not every mixture was searched{why}")
        if not self.needs_decided:
            found.append("not every assumption was tested")
        if not (self.same_steps or self.lost or self.unsafe_together or self.gained or self.observed_by):
            if self.behaviours is not None:
                found.append(self.behaviours)
            elif not self.differs:
                found.append("the versions do the same within these bounds, so nothing here tests the change")
            elif not self.tested and not self.untested:
                found.append("nothing shows that a property depends on the change")
            if self.untested:
                found.append("not every changed condition was tested")
            if self.unnoticed:
                found.append("no property notices when a changed condition is left out")
        return tuple(found)

    @property
    def exit_code(self) -> int:
        """1: something is lost; 0: nothing is lost, and the comparison would have noticed; 3: it would perhaps not."""
        if self.lost or self.unsafe_together:
            return 1
        return 3 if self.open else 0


def outcome_of(old: PropertyResult | None, new: PropertyResult | None, untested: bool = False) -> Outcome:
    """What becomes of a property; `untested` says that the new version holds it for nothing, and the old one did not.

    Of the old version it is enough to know that a search as deep as the counterexample of the new one finds nothing.
    """
    if old is None or new is None:
        if new is None:
            return "removed"
        return "added" if new.holds else "added and violated" if _is_violated(new) else "undecided"
    if new.holds:
        return "gained" if _is_violated(old) else "vacuous" if untested else "kept"
    if new.verdict.evidence is not Evidence.VIOLATED:
        return "undecided"
    if old.verdict.evidence is Evidence.VIOLATED:
        return "violated in both"
    return "lost" if old.holds or _as_deep(old, new) else "undecided"


def with_old_definition(
    prop: ComparedProperty, verdict: PropertyResult, *, restated: bool
) -> ComparedProperty:
    """Revise the outcome of a property by the verdict on its old definition under the new steps.

    `restated` says that the new definition differs, and may be weaker.
    """
    prop = evolve(prop, old_on_new=verdict)
    if _is_violated(verdict) and not _is_violated(prop.old):
        return evolve(prop, outcome="lost", new=verdict)
    if prop.new is None:
        return prop
    if restated or _is_violated(verdict):
        return evolve(prop, outcome="restated")
    return prop if verdict.holds else evolve(prop, outcome="undecided")


def _is_violated(prop: PropertyResult | None) -> bool:
    return prop is not None and prop.verdict.evidence is Evidence.VIOLATED


def _as_deep(old: PropertyResult, new: PropertyResult) -> bool:
    """Whether the old version was searched at least to the depth at which the new one fails."""
    if new.trace is not None and new.trace.loop is not None:
        return False  # a search to some depth says nothing about loops
    depth = old.verdict.depth if old.verdict.evidence is Evidence.BOUNDED else None
    return depth is not None and new.trace is not None and depth >= len(new.trace.steps)
