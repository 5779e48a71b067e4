"""The one result type: what was asked, what was found, and on what evidence.

A verdict names its evidence, from the list of `Evidence` and no other, so that none is ever a bare
"OK".  Everything is frozen; reports read a result and never how it was found.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum
from typing import Any, Literal

from attrs import field, frozen

from checker.diagnostics import (
    Diagnostic,
    NoteCode,
    StopReason,
    WarningCode,
    all_with_code,
    stop_reason_of,
    with_code,
)
from checker.explore.exploration import BoundReached, Compaction
from checker.lang.notebook import InNotebook
from checker.result.larger import WithLarger
from checker.result.places import Places
from checker.result.proof import Proof
from checker.result.trace import Trace
from checker.result.unfinished import Unfinished


class Evidence(Enum):
    """What stands behind a verdict, strongest first."""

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
        """Whether the property is known to hold, in the sense that the evidence names."""
        return self in _HOLDS

    def __bool__(self) -> bool:
        return self.holds


_HOLDS = {Evidence.PROVED_ANY, Evidence.PROVED, Evidence.EXHAUSTIVE, Evidence.WITHIN_BOUNDS}


@frozen
class Verdict:
    """A verdict: its evidence, and the depth k where that is `bounded to depth k`."""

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
    """One property: its verdict, the evidence in words, and for a violation why, with a trace.

    `trace` is the counterexample of a violated property, or the witness of a `sometimes` that was
    reached.  `why` explains the violation in lines of text.  `hints` say what more would have to be assumed
    for a temporal property to hold.
    """

    name: str
    kind: PropertyKind
    doc: str
    verdict: Verdict
    evidence: str
    why: tuple[str, ...] = ()
    trace: Trace | None = None
    hints: tuple[str, ...] = ()

    def __repr__(self) -> str:
        return f"<PropertyResult of {self.name}: {self.verdict}>"

    @property
    def holds(self) -> bool:
        """Whether the property is known to hold; a `sometimes` that was reached does, in any search."""
        reached = self.trace is not None or self.verdict.evidence is Evidence.BOUNDED
        return self.verdict.evidence.holds or (self.kind == "sometimes" and reached)

    def __bool__(self) -> bool:
        return self.holds


@frozen
class Counts:
    """States with TLC's meaning: distinct, generated, and depth in levels (the initial one is 1).

    With symmetry, `distinct` is the number of orbits, and `represented` that of the states in them:
    what `distinct` is without symmetry. It is None where none was used, and for too many to count.
    """

    distinct: int
    generated: int
    depth: int
    represented: int | None = None


@frozen
class SymmetryUsed:
    """The sorts whose members a search exchanged, with their sizes.

    `samples` is how many states were checked against the law that symmetry rests on.
    """

    sorts: tuple[tuple[str, int], ...]
    samples: int


@frozen
class ActionResult:
    """How often an action was taken, and how many states it was the first to reach."""

    name: str
    taken: int
    added: int


def _as_stop(text: str | None) -> Diagnostic | None:
    return None if text is None else with_code(StopReason.OTHER, text)


def _as_notes(texts: Iterable[str]) -> tuple[Diagnostic, ...]:
    return all_with_code(NoteCode.OTHER, texts)


def _as_warnings(texts: Iterable[str]) -> tuple[Diagnostic, ...]:
    return all_with_code(WarningCode.OTHER, texts)


@frozen
class Result(InNotebook):
    """What one run found out about one model.

    `verdict` is the weakest of the properties'; `stopped` says what ran out, if anything did;
    `notes` has all warnings and notes, and `warnings` only the warnings.  Each of these is a `Diagnostic`: a string
    with a code, a severity and a location.  `not_native` says why the native engine was wanted and could
    not run; it is among the notes too.  `symmetry` is None where none was used;
    `compaction` is None where whole states were compared.  `proof` is there for `prove` alone, which counts
    no states and no actions taken.  `unfinished` says how far a search came whose budget ran out.
    `larger_bounds` says what became of a model that passed when its bounds were raised; where the last of these is
    violated, the result is about that one.  `places` says where the model and its properties are defined.
    `from_cache` says of which earlier run this is the result; it is empty for a result of this run.
    `abandoned` counts the random behaviours that native code could not finish; a run with any is never a pass.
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

    @property
    def holds(self) -> bool:
        """Whether every property is known to hold; False also where that is not known."""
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
    def exit_code(self) -> int:
        """0: every property holds; 1: something is violated; 3: inconclusive."""
        if self.verdict.evidence is Evidence.VIOLATED:
            return 1
        return 0 if self.holds else 3

    @property
    def limits(self) -> tuple[str, ...]:
        """The bounds beyond which nothing was looked at: those that a search reached, or that a proof stays within."""
        reached = tuple(bound.bound for bound in self.bounds_reached)
        return reached if self.proof is None else (*reached, *self.proof.bounds)

    def __bool__(self) -> bool:
        """As `holds`, so that `assert check(model)` fails for a model that is violated."""
        return self.holds

    def __getitem__(self, name: str) -> PropertyResult:
        """The result of one property; KeyError where there is none of that name."""
        for prop in self.properties:
            if prop.name == name:
                return prop
        raise KeyError(name)

    def __str__(self) -> str:
        failing = ", ".join(p.name for p in self.violated)
        return f"{self.spec}: {self.verdict}" + (f": {failing}" if failing else "")

    def __repr__(self) -> str:
        failing = ", ".join(p.name for p in self.violated)
        about = f": {failing}" if failing else ""
        return f"<Result of {self.spec}: {self.verdict}{about}>"
