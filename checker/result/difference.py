"""The result of comparing two versions of a model (`quorate diff`)."""

from collections.abc import Iterable, Iterator, Mapping
from enum import Enum
from typing import Any, Literal

from attrs import evolve, frozen

from checker.frontend.display.notebook import InNotebook
from checker.lang.errors import Location
from checker.result.assumptions import AssumptionKind
from checker.result.diagnostics import Diagnostic
from checker.result.larger import WithLarger
from checker.result.result import Evidence, Package, PropertyResult, Result
from checker.result.trace import Trace

PropertyStatus = Literal[
    "kept", "lost", "gained", "violated in both", "vacuous", "added", "added and violated", "removed", "restated", "undecided",
    "violated", "unconfirmed",
]  # fmt: skip
"""The effect of a change on a property.

"vacuous" means that the property holds, but nothing tests it any more. For a "restated" or "removed"
property, the old definition is also checked against the new steps. If that check fails, the outcome is
"lost". A "violated" property fails in the new version, and is not decided in the old one. An "unconfirmed" one
would be gained, but perhaps only within the limits of the search.
"""

LOSSES: tuple[PropertyStatus, ...] = ("lost", "added and violated", "violated")

FAULTS = ("timeouts", "crashes", "lossy", "duplicating")
"""The constants that turn on the standard faults."""

MORE_STATES = 10_000_000
"""The --max-states that a report suggests. It exceeds every default budget of a comparison."""


@frozen
class ChangedMethod:
    """A function, field or constant that was edited, or that only one version has. `detail` may show both values."""

    name: str
    at: Location | None
    where: Literal["changed", "added", "removed"] = "changed"
    detail: str = ""


@frozen
class OneSided:
    """A step that only one version can take. `trace` ends with it, and `why` explains the difference.

    The trace is a shortest one, unless a random walk with larger bounds found it.
    """

    trace: Trace
    why: tuple[str, ...]

    @property
    def steps(self) -> int:
        """The number of steps in the trace."""
        return len(self.trace.steps) - 1


class Obstacle(Enum):
    """Why a gain is not confirmed."""

    VIOLATED = "violated"
    NARROWED = "narrowed"
    WARNING = "warning"
    OUT_OF_REACH = "out-of-reach"
    FIXED_LIMIT = "fixed-limit"
    MOVED_STEP = "moved-step"
    IDLE = "idle"
    STOPPED = "stopped"
    ERROR = "error"


_OBSTACLES = {
    Obstacle.VIOLATED: "{name} still fails with {limits}",
    Obstacle.NARROWED: "{name} may hold only because of the tighter limits",
    Obstacle.WARNING: "{name} may hold only because {detail}",
    Obstacle.OUT_OF_REACH: "{name} could not be searched up to {detail}, a number that the new version uses",
    Obstacle.FIXED_LIMIT: "{name} may hold only within the limit on `{detail}`; compare that field with a constant of the "
    "model, so that the limit can be raised",
    Obstacle.MOVED_STEP: "{name} may hold only because steps of another action now have the fairness of `{detail}`",
    Obstacle.IDLE: "{name} may hold only because the new version does less",
    Obstacle.STOPPED: "the run stopped before {name} was rechecked with more faults or time",
    Obstacle.ERROR: "{name} could not be rechecked with more faults or time: {detail}",
}

Limits = tuple[tuple[str, int], ...]
"""Budgets of faults and horizons, with their values."""


def format_limits(limits: Limits) -> str:
    """Format limits as `timeouts=2 clock.horizon=4`."""
    return " ".join(f"{name}={value}" for name, value in limits)


def find_raised(constants: Iterable[tuple[str, Any]], own: Mapping[str, Any]) -> dict[str, int]:
    """Return the numbers and flags among a result's constants that differ from a model's `own`.

    A search raises no others. Those are frozen in a result, so a string or a list would seem to have changed.
    """
    return {name: value for name, value in constants if isinstance(value, int) and value != own.get(name)}


@frozen
class Confirmation:
    """The recheck of a gained property with more faults and a later horizon. It succeeded if `obstacle` is None.

    `limits` are those of the `violation`, or else the largest that were searched. Random walks had the `sampled`
    ones. The spec allows no more than the `assumed` ones, and the counters in `fixed` have limits that cannot be raised.
    """

    limits: Limits = ()
    sampled: Limits = ()
    assumed: Limits = ()
    fixed: tuple[str, ...] = ()
    obstacle: Obstacle | None = None
    detail: str = ""
    violation: PropertyResult | None = None
    restricted: str | None = None
    """An action from which the change has only removed steps. That is no fix if the action is an unmarked fault."""


@frozen
class ComparedProperty:
    """A property's result in the old version, the new version and a mixed cluster; None where it was not checked.

    `old_on_new` is the result of checking the old definition against the new steps. It is None if the two
    definitions are known to be the same.
    """

    name: str
    outcome: PropertyStatus
    old: PropertyResult | None
    new: PropertyResult | None
    mixed: PropertyResult | None = None
    old_on_new: PropertyResult | None = None
    confirmation: Confirmation | None = None

    @property
    def is_decided(self) -> bool:
        """False if the comparison could have missed a regression of this property."""
        recheck = self.old_on_new
        return self.outcome != "undecided" and (recheck is None or recheck.holds or _is_violated(recheck))


@frozen
class Mixture:
    """The result of checking a cluster in which `old_nodes` run the old version and the rest the new one.

    `refuted` is the violated property, if any. `stopped` is the stop reason if not all such clusters were
    searched. If `upgraded` is true, `old_nodes` start on the old version and are upgraded during the trace.
    """

    old_nodes: tuple[Any, ...]
    refuted: PropertyResult | None = None
    stopped: str | None = None
    upgraded: bool = False


@frozen
class Unrun:
    """A changed line, or an arm of a conditional expression, that never ran. The change deletes it if it `is_old`."""

    text: str
    method: str
    at: Location
    is_old: bool = False


class Safety(Enum):
    """Why a change is safe."""

    SAME_PROGRAM = "same-program"
    FIX = "fix"
    SAME_BEHAVIOURS = "same-behaviours"
    FEWER_BEHAVIOURS = "fewer-behaviours"
    TESTED = "tested"


@frozen
class OpenPoint:
    """A reason why a comparison is inconclusive, with the line to inspect and the arguments of the next command."""

    text: str
    at: Location | None
    command: tuple[str, ...]


@frozen
class NewNeed:
    """An assumption that only the new version needs.

    `without` describes what can happen if it is dropped, and `properties` are the properties that then fail.
    """

    kind: AssumptionKind
    name: str
    without: str
    properties: tuple[str, ...]


@frozen
class Difference(InNotebook):
    """The result of comparing two versions of a model.

    `same_steps` is true if both versions are the same program and therefore take the same steps. `behaviours`
    says why the comparison of behaviours was skipped or incomplete, and is None if it finished. `constants`
    are the constants used in the search.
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
    order: tuple[tuple[str, ...], ...] = ()
    """The changed methods, grouped into releases that are each rolled out to all nodes."""
    changed_lines: int = 0
    """Number of changed statements and arms of conditional expressions, in the version that has more."""
    unrun: tuple[Unrun, ...] = ()
    stalls: tuple[str, ...] = ()
    """Derived goals that only the old version always reaches, even without faults."""
    volatile: tuple[str, ...] = ()
    """Fields that are no longer durable, in a cluster whose nodes never restart."""
    out_of_reach: Limits = ()
    """The faults that a changed retry loop needs to run out, if no search with as many has finished."""
    attempts: tuple[WithLarger, ...] = ()
    """The larger instances that were tried: those of the new version's recheck, and then larger systems."""
    first: Result | None = None
    """The new version's own check."""
    proved: tuple[str, ...] = ()
    """Properties of the new version that were proved for any size."""
    renames: tuple[tuple[str, str], ...] = ()
    """The old and the new name of each renamed field, class and property."""
    arguments: tuple[str, ...] = ()
    """The two versions as the user named them, and the `-c` options."""
    new_is_revision: bool = False
    """True if the new version is a file in a git revision, which only `diff` can load."""
    places: tuple[tuple[str, Location], ...] = ()
    """Where the properties, constants and actions are defined. The empty name is the first changed line."""
    old_constants: tuple[tuple[str, Any], ...] = ()
    """The old version's own constants."""
    impossible_step: int | None = None
    """The first step of the first lost property's counterexample that the old version cannot take."""
    other_constants: tuple[tuple[str, Any, Any], ...] = ()
    """Protocol constants whose value differs between the versions, with both values."""
    given_to_one: tuple[tuple[str, Literal["old", "new"]], ...] = ()
    """The `-c` constants that only one version has, as (name, version) pairs."""
    needs: tuple[NewNeed, ...] | None = None
    """Assumptions that only the new version needs; None if this analysis was not requested."""
    needs_decided: bool = True
    seconds: float = 0.0
    observed_by: tuple[str, ...] = ()
    """Properties that hold in both versions, and read a field which a step of only one version changes."""
    narrowed: tuple[str, ...] = ()
    """Constants, fields and faults that allow less in the new version."""
    exposed: tuple[str, ...] = ()
    """Properties that the old version was seen to violate only when given the new version's bounds."""
    weakened: tuple[str, ...] = ()
    """Assertions of the old version that the new one has removed, changed or bypassed."""
    warnings: tuple[Diagnostic, ...] = ()
    """Limits of the checker that may hide a bug in the new version."""
    accepted: tuple[Diagnostic, ...] = ()
    """The limits that the user has reviewed."""
    is_unchanged: bool = False
    """True if the versions have the same steps and properties, so that no gap can hide a regression."""
    cut_short: bool = False
    """True if a budget or an interrupt ended the checks of the properties."""
    idle: tuple[str, ...] = ()
    """Actions that are taken, processes that have an effect, and fields that change, in the old version only."""
    stronger: tuple[str, ...] = ()
    """Properties whose new definition implies the old one."""
    rewritten: tuple[str, ...] = ()
    """The other properties whose definition has changed. This is read from the code, so it needs no search."""
    restricted: tuple[str, ...] = ()
    """Actions that have lost steps. That is a fix if they belong to the protocol, and otherwise a new assumption."""
    not_lowered: str = ""
    """If the coroutines of the versions were run, a sentence that says why."""
    old_stopped: Diagnostic | None = None
    """Why the old version was not searched to its end; None if it was."""
    not_native: str | None = None
    """Why a version was searched by the much slower Python engine."""
    packages: tuple[tuple[Package, ...], tuple[Package, ...]] = ((), ())
    """The packages that the old and the new version import."""

    def __str__(self) -> str:
        lost = [prop.name for prop in self.lost] + (
            ["safety during a rolling upgrade"] if self.unsafe_together else []
        )
        head = "nothing is lost" if self.is_decided else "inconclusive"
        summary = f"lost: {', '.join(lost)}" if lost else "; ".join((head, *self.open[:1]))
        return f"{self.old} → {self.new}: {summary}"

    @property
    def gained(self) -> tuple[ComparedProperty, ...]:
        """The properties that the old version violates and the new one satisfies."""
        return tuple(
            prop
            for prop in self.properties
            if prop.outcome == "gained"
            or (_is_violated(prop.old) and prop.old_on_new and prop.outcome != "unconfirmed")
        )

    @property
    def unconfirmed(self) -> tuple[ComparedProperty, ...]:
        """The properties that only the new version satisfies, but perhaps only within the limits of the search."""
        return tuple(prop for prop in self.properties if prop.outcome == "unconfirmed")

    @property
    def still_failing(self) -> tuple[ComparedProperty, ...]:
        """The properties that both versions violate, as the old version defines them."""
        return tuple(
            prop
            for prop in self.properties
            if prop.outcome == "violated in both"
            or (_is_violated(prop.old) and _is_violated(prop.old_on_new))
        )

    @property
    def undecided(self) -> tuple[ComparedProperty, ...]:
        """The properties that may or may not have regressed."""
        return tuple(prop for prop in self.properties if not prop.is_decided)

    @property
    def is_decided(self) -> bool:
        """True if any regression would have been detected."""
        return not (self.undecided or self.narrowed or self.exposed or self.weakened or self.cut_short)

    @property
    def lost(self) -> tuple[ComparedProperty, ...]:
        """The regressions: properties that the new version violates and the old one does not."""
        return tuple(prop for prop in self.properties if prop.outcome in LOSSES)

    @property
    def unsafe_together(self) -> bool:
        """True if a mixed-version cluster violates a property that each version satisfies on its own."""
        return self.mixture is not None and self.mixture.refuted is not None

    @property
    def differs(self) -> bool:
        """True if a step was found that only one version can take."""
        return self.only_new is not None or self.only_old is not None

    @property
    def safety(self) -> Safety | None:
        """Why the change is safe; None unless the exit code is 0."""
        if self.exit_code:
            return None
        if self.gained or self.same_steps:
            return Safety.FIX if self.gained else Safety.SAME_PROGRAM
        if self.behaviours is not None or self.only_new is not None:
            return Safety.TESTED
        return Safety.SAME_BEHAVIOURS if self.only_old is None else Safety.FEWER_BEHAVIOURS

    @property
    def open(self) -> tuple[str, ...]:
        """The reasons why the comparison is inconclusive; empty if there are none."""
        return tuple(point.text for point in self.open_points)

    @property
    def open_points(self) -> tuple[OpenPoint, ...]:
        """The reasons why the comparison is inconclusive, each with a location and the next command."""
        places = dict(self.places)
        return tuple(
            OpenPoint(text, at if isinstance(at, Location) else places.get(at, places.get("")), command)
            for text, at, command in (*self._list_weakenings(), *self._list_gaps())
        )

    def _command(
        self, name: str, *options: str, constants: Iterable[tuple[str, Any]] = ()
    ) -> tuple[str, ...]:
        """Return the arguments of a command: `diff` with both versions, and any other with the new one."""
        if name != "diff" and self.new_is_revision:
            return self._command("diff", "--verbose", constants=constants)
        values = {key: value for key, value in constants if key.isidentifier()}
        given = (text for text in self.arguments[2:] if text.partition("=")[0] not in values)
        assignments = (*given, *(f"{key}={value}" for key, value in values.items()))
        versions = self.arguments[:2] if name == "diff" else self.arguments[1:2]
        return name, *versions, *(part for text in assignments for part in ("-c", text)), *options

    def _list_weakenings(self) -> Iterator[tuple[str, Location | str, tuple[str, ...]]]:
        """Yield the ways in which the new version claims less, or is given an easier task."""
        compare, mutate = self._command("diff", "--verbose"), self._command("mutate")
        if self.narrowed:
            own = [
                pair for pair in self.old_constants if pair[0] in self.narrowed and pair not in self.constants
            ]
            text = f"the new version is searched within tighter limits ({', '.join(self.narrowed)})"
            yield text, self.narrowed[0], self._command("diff", constants=own) if own else compare
        for text in self.weakened:
            yield f"`{text}` is removed, changed or bypassed in the new version", text, mutate
        if self.idle:
            yield f"only the old version ever runs or changes {', '.join(self.idle)}", self.idle[0], compare
        for prop in self.properties:
            if (recheck := prop.confirmation) and recheck.obstacle and prop.outcome == "unconfirmed":
                limits = format_limits(recheck.limits)
                text = _OBSTACLES[recheck.obstacle].format(
                    name=prop.name, limits=limits, detail=recheck.detail
                )
                yield text, "", self._command("check", "--property", prop.name, constants=recheck.limits)
            elif prop.outcome == "removed":
                yield f"the property {prop.name} is no longer checked", prop.name, mutate
            elif prop.outcome in ("restated", "vacuous"):
                phrase = (
                    "has a different definition" if prop.outcome == "restated" else "now holds only vacuously"
                )
                yield f"the property {prop.name} {phrase}", prop.name, (*mutate, "--property", prop.name)
        if self.exposed:
            text = f"the old version violates {', '.join(self.exposed)} only within the bounds of the new one"
            yield text, self.exposed[0], self._command("check", "--property", self.exposed[0])

    def _list_gaps(self) -> Iterator[tuple[str, Location | str, tuple[str, ...]]]:
        """Yield what the comparison has not covered."""
        again = self._command("diff", "--max-states", str(MORE_STATES))
        for prop in self.undecided:
            if prop.old_on_new is not None:
                text = f"the old definition of {prop.name} could not be checked on the new steps"
                yield f"{text}: {prop.old_on_new.evidence}", prop.name, self._command("diff", "--verbose")
        if names := [prop.name for prop in self.undecided if prop.old_on_new is None]:
            yield "not every property was decided", names[0], again
        if self.cut_short:
            yield "the run stopped before every recheck had finished", "", again
        if self.rolling and (self.mixture is None or self.mixture.stopped):
            why = "" if self.mixture is None else f": {self.mixture.stopped}"
            yield f"not every mix of old and new nodes was searched{why}", "", (*again, "--rolling")
        if not self.needs_decided:
            yield "not every assumption was tested", "", self._command("assumptions")
        off = [
            (name, True if value is False else 1)
            for name, value in self.constants
            if name in FAULTS and not value
        ]
        widen = self._command("diff", constants=off) if off else self._command("explore")
        for line in self.unrun:
            if line.is_old:
                yield f"the deleted `{line.text}` never ran in the old version", line.at, widen
            else:
                yield f"the changed `{line.text}` never ran", line.at, widen
        lines = {(line.at.file, line.at.line) for line in self.unrun}
        for gap in () if self.is_unchanged or self.lost else self.warnings:
            if gap.is_gap and not (gap.at and (gap.at.file, gap.at.line) in lines):
                yield gap.summary, gap.at or "", self._command("check")
        if self.stalls:
            text = f"even without faults, only the old version always reaches the goal {self.stalls[0]}; declare it if it matters"
            yield text, "", self._command("diff", "--verbose")
        for name in self.volatile:
            command = self._command("diff", constants=[("crashes", 1), ("restarts", True)])
            yield f"`{name}` is no longer durable, and no crash tests that", "", command
        if self.out_of_reach:
            text = f"no search with {format_limits(self.out_of_reach)} finished, so a changed loop may not have run out"
            yield text, "", self._command("check", constants=self.out_of_reach)
        has_effect = self.lost or self.unsafe_together or self.gained or self.unconfirmed or self.weakened
        if self.same_steps or has_effect:
            return
        if self.behaviours is not None and not (self.changed_lines or self.differs):
            yield f"no changed line was found, and {self.behaviours}", "", again
        elif self.only_new is not None or self.behaviours is not None:
            for prop in self.still_failing:
                text = f"{prop.name} fails in both versions, so it cannot test the change"
                yield text, prop.name, self._command("check", "--property", prop.name)
            if all(
                prop.new is None or prop.new.kind in ("deadlock", "sometimes") for prop in self.properties
            ):
                yield "the spec has no property that could reject the change", "", self._command("show")

    @property
    def exit_code(self) -> int:
        """1 for a regression, 3 if the comparison is inconclusive, and otherwise 0."""
        if self.lost or self.unsafe_together:
            return 1
        return 3 if self.open else 0


def classify_outcome(
    old: PropertyResult | None, new: PropertyResult | None, untested: bool = False
) -> PropertyStatus:
    """Classify the effect of the change on a property. `untested` means that it holds vacuously in the new
    version only.

    To count as lost, a property need not be fully checked in the old version: it is enough that no violation
    exists up to the depth of the new counterexample.
    """
    if new is None:
        return "removed"
    if old is None:
        if new.holds:
            return "added"
        return "added and violated" if _is_violated(new) else "undecided"
    if new.holds:
        if _is_violated(old):
            return "gained"
        return "vacuous" if untested else "kept"
    if not _is_violated(new):
        return "undecided"
    if _is_violated(old):
        return "violated in both"
    return "lost" if old.holds or _is_searched_as_deep(old, new) else "violated"


def with_confirmation(prop: ComparedProperty, confirmation: Confirmation | None) -> ComparedProperty:
    """Revise a gained property's outcome with the result of its recheck, if it had one."""
    if confirmation is None:
        return prop
    return evolve(
        prop, confirmation=confirmation, outcome="unconfirmed" if confirmation.obstacle else "gained"
    )


def with_old_definition(
    prop: ComparedProperty, verdict: PropertyResult, *, restated: bool
) -> ComparedProperty:
    """Revise a property's outcome with the result of checking its old definition against the new steps.

    `restated` is true if the new definition differs, and so may be weaker.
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


def _is_searched_as_deep(old: PropertyResult, new: PropertyResult) -> bool:
    """True if the old version's search went at least as deep as the new version's counterexample."""
    if new.trace is not None and new.trace.loop is not None:
        return False  # a search to some depth says nothing about loops
    depth = old.verdict.depth if old.verdict.evidence is Evidence.BOUNDED else None
    return depth is not None and new.trace is not None and depth >= len(new.trace.steps)
