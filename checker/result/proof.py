"""Proofs as immutable data: the obligations, counterexamples to induction, and assumptions.

These classes record solver outcomes only, independently of any solver. The verdicts derived from them are in
the `Result` that holds the proof.
"""

from collections.abc import Callable
from typing import Literal

from attrs import field, frozen

from checker.result.trace import Trace

Method = Literal["induction", "k-induction", "bmc"]
"""The proof method. "bmc" is bounded model checking, which proves nothing beyond its depth."""

MethodChoice = Literal["auto", Method]
"""A method that a user can ask for."""

ObligationStatus = Literal["proved", "refuted", "unknown"]
"""The outcome of a proof obligation."""

WELL_DEFINED = "well_defined"
"""The name of the conjunct which states that no action or property raises an exception."""

TO_INDUCTION = "counterexample to induction"
"""The `Trace.kind` of a counterexample to induction, which may start in an unreachable state."""


@frozen
class Obligation:
    """A proof obligation: the initial states satisfy a conjunct, or an action preserves it.

    `conjunct` names a property, a lemma, `deadlock_freedom` or `well_defined`. `action` is empty for the
    initial states. `solvers` lists the solvers that agreed on the outcome, with their versions. If the
    outcome is unknown, `reason` names the limit that was reached.
    """

    conjunct: str
    action: str
    outcome: ObligationStatus
    seconds: float
    solvers: tuple[str, ...] = ()
    reason: str = ""
    title: str = ""
    """What reports call the action, if it is a step of a process."""

    @property
    def step(self) -> str:
        """The name of the action in a report."""
        return self.title or self.action


@frozen
class InductionFailure:
    """A counterexample to induction (CTI): a step from states that satisfy the invariant to one that does not.

    `trace` has two states, or one if an initial state fails, or more with k-induction; its `kind` is
    "counterexample to induction". `why` holds lines of text that explain how the conjunct fails. `reachable`
    says whether the first state is reachable (None if unknown), and `explanation` says what that implies.
    `differing` counts the fields in which the first state differs from the initial state. If `minimal` is
    true, no CTI for this conjunct and action differs in fewer. If `resists_search` is true, the lemma search
    found no lemma that excludes the first state; it may have moved to an instance that `has_other_constants`.
    """

    conjunct: str
    action: str
    trace: Trace
    why: tuple[str, ...] = ()
    reachable: bool | None = None
    explanation: str = ""
    differing: int = 0
    minimal: bool = False
    resists_search: bool = False
    has_other_constants: bool = False
    is_simulated: bool = False
    """True if it was found near simulated runs. Then `explanation` says which fact the lemmas lack."""


@frozen
class FoundLemma:
    """An inferred lemma: `source` is code to paste into the spec, and `text` is a one-line summary.

    `source` is empty if a spec cannot write the lemma, as for one about the late calls of a process. `imports` has
    the module and the name of each global that the source uses.
    """

    name: str
    source: str
    text: str
    imports: tuple[tuple[str, str], ...] = field(default=(), eq=False)


@frozen
class Recheck:
    """How many of a proof's `queries` a second solver has `confirmed`. `reason` says why the first of the others was not."""

    solver: str
    queries: int
    confirmed: int
    reason: str = ""


@frozen
class Proof:
    """A proof or a proof attempt.

    `invariant` names the conjuncts of the inductive invariant, and is empty if none was found. `depth` is the
    k of k-induction or the number of unrolled steps, and None for plain induction. `bounds` describes the
    bounds that an action can exceed from a state that satisfies the invariant; the proof covers only states
    within them. `solvers` lists the solvers used, with their versions; a second one only if it has confirmed a
    query. `recheck` is None if no query was sent to a second solver. `emitted` is the folder that the
    verification conditions were written to. `candidates` counts the candidate lemmas tried. If the lemma
    search ended early, `cut` says why and `candidates` is 0.

    A proof for any size treats some constants as free parameters: `any_size` names the sort sizes and
    `any_bound` the other integers. It covers all values that satisfy the conditions in `provided`.
    """

    method: Method
    invariant: tuple[str, ...]
    obligations: tuple[Obligation, ...]
    failures: tuple[InductionFailure, ...] = ()
    found: tuple[FoundLemma, ...] = ()
    depth: int | None = None
    bounds: tuple[str, ...] = ()
    solvers: tuple[str, ...] = ()
    seed: int = 0
    emitted: str | None = None
    queries: int = 0
    memory_mib: float = 0.0
    candidates: int = 0
    cut: str = ""
    any_size: tuple[str, ...] = ()
    any_bound: tuple[str, ...] = ()
    provided: tuple[str, ...] = ()
    recheck: Recheck | None = None
    lemma_file: str | None = None
    """The file to which the command writes the lemmas in `found`, if it was given one."""


@frozen
class ProofProgress:
    """A snapshot of a running proof, for the live display.

    `phase` describes the current activity. `conjuncts` and `actions` are the rows and columns still expected
    in the table of obligations, if known. Their cells are shown as pending. `failure` is the first counterexample
    to induction that has been found.
    """

    phase: str
    obligations: tuple[Obligation, ...]
    seconds: float
    conjuncts: tuple[str, ...] = ()
    actions: tuple[str, ...] = ()
    memory_mib: float = 0.0
    failure: InductionFailure | None = None


ProofSink = Callable[[ProofProgress], None]
