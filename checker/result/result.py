"""`Result`, the outcome of `check`, `simulate` and `prove`.

Every verdict names one of the levels of `Evidence`, so there is never a bare "OK". All classes are immutable.
Reports depend only on a result, not on the engine that produced it.
"""

from collections.abc import Iterable
from enum import Enum
from typing import Any, Literal

from attrs import field, frozen

from checker.frontend.display.notebook import InNotebook
from checker.result.cluster import ClusterSize
from checker.result.diagnostics import (
    Diagnostic,
    NoteCode,
    StopReason,
    WarningCode,
    all_with_code,
    stop_reason_of,
    with_code,
)
from checker.result.exploration import BoundReached, Compaction
from checker.result.larger import Larger, WithLarger
from checker.result.places import Places
from checker.result.proof import Proof
from checker.result.trace import Trace
from checker.result.unfinished import Unfinished


class Evidence(Enum):
    """The strength of the evidence for a verdict, strongest first."""

    PROVED_ANY = "proved for any size"
    PROVED = "proved for this size"
    EXHAUSTIVE = "exhaustive for this size"
    WITHIN_BOUNDS = "exhaustive within bounds"
    BOUNDED = "bounded to depth k"
    SAMPLED = "sampled"
    VIOLATED = "violated"
    UNKNOWN = "unknown"

    @property
    def holds(self) -> bool:
        """True if this evidence establishes the property, within the scope that its name states."""
        return self in _HOLDS

    def __bool__(self) -> bool:
        return self.holds


_HOLDS = {Evidence.PROVED_ANY, Evidence.PROVED, Evidence.EXHAUSTIVE, Evidence.WITHIN_BOUNDS}


@frozen
class Verdict:
    """A level of evidence. `depth` is the k of `bounded to depth k`, and None for the other levels."""

    evidence: Evidence
    depth: int | None = None

    def __str__(self) -> str:
        text = self.evidence.value
        return text if self.depth is None else text.replace(" k", f" {self.depth}")

    def __bool__(self) -> bool:
        return self.evidence.holds


PropertyKind = Literal["always", "step", "sometimes", "deadlock", "lemma", "temporal", "refinement"]


@frozen
class PropertyResult(InNotebook):
    """The result for one property: its verdict, a description of the evidence, and any trace.

    `trace` is the counterexample of a violated property, or the witness of a `sometimes` property that was
    reached. `why` holds lines of text that explain the violation. `hints` suggest further assumptions under
    which a temporal property would hold, or what to try. With `accepts_samples`, a `sampled` verdict is a pass.
    """

    name: str
    kind: PropertyKind
    doc: str
    verdict: Verdict
    evidence: str
    why: tuple[str, ...] = ()
    trace: Trace | None = None
    hints: tuple[str, ...] = ()
    accepts_samples: bool = False

    @property
    def title(self) -> str:
        """The same as `name`."""
        return self.name

    def __repr__(self) -> str:
        return f"<PropertyResult of {self.name}: {self.verdict}>"

    @property
    def holds(self) -> bool:
        """True if the property is known to hold. A `sometimes` property holds once it is reached, even in a
        partial search.
        """
        reached = self.trace is not None or self.verdict.evidence is Evidence.BOUNDED
        is_accepted = self.accepts_samples and self.verdict.evidence is Evidence.SAMPLED
        return self.verdict.evidence.holds or is_accepted or (self.kind == "sometimes" and reached)

    def __bool__(self) -> bool:
        return self.holds


@frozen
class Counts:
    """State counts as TLC defines them: distinct states, generated states, and depth (initial states are at
    depth 1).

    With symmetry reduction, `distinct` counts orbits and `represented` counts the states in them, which is
    what `distinct` would be without the reduction. `represented` is None if symmetry was not used or the
    count overflowed.
    """

    distinct: int
    generated: int
    depth: int
    represented: int | None = None


@frozen
class SymmetryUsed:
    """The sorts used for symmetry reduction, with their sizes.

    `samples` is the number of states on which the model was tested for actually being symmetric.
    """

    sorts: tuple[tuple[str, int], ...]
    samples: int


@frozen
class ActionResult:
    """Coverage of one action: how often it was taken, and how many new states it discovered.

    A step of a process has a `title`, which is shown in place of its name. If it is `optional`, such as a
    timeout, nothing is amiss if it is never taken.
    """

    name: str
    taken: int
    added: int
    title: str = ""
    optional: bool = False


@frozen
class Package:
    """A package or single module that a spec imports. `version` is None if it states none."""

    name: str
    path: str
    version: str | None


def _as_stop(text: str | None) -> Diagnostic | None:
    return None if text is None else with_code(StopReason.OTHER, text)


def _as_notes(texts: Iterable[str]) -> tuple[Diagnostic, ...]:
    return all_with_code(NoteCode.OTHER, texts)


def _as_warnings(texts: Iterable[str]) -> tuple[Diagnostic, ...]:
    """Keep the warnings among some caveats. `Result.notes` has them all."""
    return tuple(
        text for text in all_with_code(WarningCode.OTHER, texts) if not isinstance(text.code, NoteCode)
    )


@frozen
class Result(InNotebook):
    """The outcome of one check, simulation or proof of one model.

    - `verdict`: the weakest verdict among the properties.
    - `stopped`: why the run ended early, or None.
    - `notes`: all notes and warnings; `warnings` has only the warnings. Like `stopped`, each is a
      `Diagnostic`: a string with a code, a severity and a location.
    - `not_native`: why the native engine was wanted but could not run. Also included in `notes`.
    - `symmetry`: None if symmetry reduction was not used.
    - `compaction`: None if full states were compared rather than fingerprints.
    - `proof`: set only by `prove`, which reports no state or action counts.
    - `unfinished`: the progress of a search whose budget ran out.
    - `larger_bounds`: the rechecks of a passing model with raised bounds. If the last one found a violation,
      the result describes that check.
    - `places`: the source locations of the model and its properties.
    - `from_cache`: identifies the earlier run if the result was cached; empty otherwise.
    - `unfinished_claims`: the instances that `@tolerates` declares and that no recheck searched to the end.
    - `abandoned`: the number of random walks that native code could not finish. If nonzero, the result is
      never a pass.
    - `of_real_nodes`: true if the result is about an implementation, and not about a spec.
    - `cluster`: the nodes, crashes and messages that the verdict covers, if the model is a `Cluster`.
    - `phases`: the seconds that `quorate check` spent compiling, searching and rechecking.
    - `packages`: the code that the spec imports, apart from Python's and Quorate's.
    - `goals`: the sampled evidence for a cluster's goals. A violated goal is among the `properties` instead.
    - `accepted`: the warnings that the user has reviewed. They are not among the `warnings`.
    """

    spec: str
    constants: tuple[tuple[str, Any], ...]
    engine: str
    mode: Literal["check", "simulate", "prove"]
    verdict: Verdict
    states: Counts | None
    seconds: float
    properties: tuple[PropertyResult, ...]
    actions: tuple[ActionResult, ...]
    bounds_reached: tuple[BoundReached, ...]
    stopped: Diagnostic | None = field(converter=_as_stop)
    notes: tuple[Diagnostic, ...] = field(converter=_as_notes)
    symmetry: SymmetryUsed | None = None
    workers: int = 1
    compaction: Compaction | None = None
    proof: Proof | None = None
    warnings: tuple[Diagnostic, ...] = field(default=(), converter=_as_warnings)
    not_native: str | None = None
    unfinished: Unfinished | None = None
    larger_bounds: tuple[WithLarger, ...] = ()
    places: Places = ()
    from_cache: str = ""
    abandoned: int = 0
    of_real_nodes: bool = False
    cluster: ClusterSize | None = None
    unfinished_claims: tuple[Larger, ...] = ()
    phases: tuple[tuple[str, float], ...] = ()
    packages: tuple[Package, ...] = ()
    goals: tuple[PropertyResult, ...] = ()
    accepted: tuple[Diagnostic, ...] = ()

    @property
    def holds(self) -> bool:
        """True if every property is known to hold; False if any is violated or undecided, or if there are `gaps`."""
        return self.has_passed and not self.gaps

    @property
    def gaps(self) -> tuple[Diagnostic, ...]:
        """The warnings that the check has left out something which the spec's own code or claims distinguish."""
        return tuple(warning for warning in self.warnings if warning.is_gap)

    @property
    def has_passed(self) -> bool:
        """True if every property holds in what was checked, whatever the `gaps`."""
        if self.abandoned:
            return False
        if self.properties:
            return all(prop.holds for prop in self.properties)
        return self.verdict.evidence.holds

    @property
    def stop_reason(self) -> StopReason | None:
        """The code of `stopped`; None if the run was complete."""
        return stop_reason_of(self.stopped)

    @property
    def violated(self) -> tuple[PropertyResult, ...]:
        """The properties that are violated."""
        return tuple(p for p in self.properties if p.verdict.evidence is Evidence.VIOLATED)

    @property
    def refuted(self) -> tuple[str, ...]:
        """The names of the violated properties that have a counterexample. An unreached `sometimes` has none."""
        return tuple(p.name for p in self.violated if p.kind != "sometimes")

    @property
    def exit_code(self) -> int:
        """0: every property holds; 1: something is violated; 3: inconclusive."""
        if self.verdict.evidence is Evidence.VIOLATED:
            return 1
        return 0 if self.holds else 3

    @property
    def limits(self) -> tuple[str, ...]:
        """The bounds that restrict the verdict: those that the search reached or that the proof assumes."""
        reached = tuple(bound.bound for bound in self.bounds_reached)
        return reached if self.proof is None else (*reached, *self.proof.bounds)

    def __bool__(self) -> bool:
        """Same as `holds`, so that `assert check(model)` fails on a violation."""
        return self.holds

    def __getitem__(self, name: str) -> PropertyResult:
        """Return the result of the named property. Raises KeyError if there is none."""
        for prop in (*self.properties, *self.goals):
            if name == prop.name:
                return prop
        raise KeyError(f"no property {name!r}; the result has {', '.join(p.name for p in self.properties)}")

    def __str__(self) -> str:
        failing = ", ".join(p.name for p in self.violated) or " ".join(self.gaps)
        return f"{self.spec}: {self.verdict}" + (f": {failing}" if failing else "")

    def __repr__(self) -> str:
        return f"<Result of {self}>"
