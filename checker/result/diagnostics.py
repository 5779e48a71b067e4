"""Stop reasons, warnings and notes as typed values.

Logic reads the `code` of a diagnostic and never its text, so rewording a message cannot change a verdict. codes.toml
gives the meaning and the remedy of every code. Errors have codes of their own: see `checker.lang.errors.Problem`.
"""

import re
from collections.abc import Iterable
from enum import Enum
from typing import Any, Literal

from checker.lang.errors import Location, Severity


class StopReason(Enum):
    """Why a search or a proof ended before it was complete."""

    INTERRUPTED = "interrupted"
    TIME_LIMIT = "time-limit"
    STATE_LIMIT = "state-limit"
    DEPTH_LIMIT = "depth-limit"
    MEMORY_LIMIT = "memory-limit"
    DISK_LIMIT = "disk-limit"
    QUERY_TIME_LIMIT = "query-time-limit"
    PHASE_TIME_LIMIT = "phase-time-limit"
    OUT_OF_MEMORY = "out-of-memory"
    DISK_ERROR = "disk-error"
    WORKER_LOST = "worker-lost"
    TOO_LARGE = "too-large"
    ENDLESS_LOOP = "endless-loop"
    OTHER = "other-stop"


class WarningCode(Enum):
    """Why a pass may mean less than it seems to. A gap makes it inconclusive, and with `--strict` any warning does."""

    NO_PROPERTIES = "no-properties"
    NO_SOMETIMES = "no-sometimes"
    ACTION_NOT_TAKEN = "action-not-taken"
    NO_STEPS = "no-steps"
    VACUOUS_PROPERTY = "vacuous-property"
    PARTLY_VACUOUS_PROPERTY = "partly-vacuous-property"
    INITIAL_STATE_ONLY = "initial-state-only"
    LOOP_BEYOND_BOUND = "loop-beyond-bound"
    POSSIBLE_LOOP_BEYOND_BOUND = "possible-loop-beyond-bound"
    HIDDEN_DEADLOCK = "hidden-deadlock"
    STRAY_REPLY = "stray-reply"
    ORDER_DEPENDENT_CHOICE = "order-dependent-choice"
    SUSPICIOUS_CODE = "suspicious-code"
    SUSPICIOUS_DECLARATION = "suspicious-declaration"
    INSPECTED_STRING = "inspected-string"
    BEHAVIOURS_ABANDONED = "behaviours-abandoned"
    BROKEN_VARIANT_PASSED = "broken-variant-passed"
    GUESSED_BOUND = "guessed-bound"
    CLOCK_HORIZON = "clock-horizon"
    BLOCKING_CALLS = "blocking-calls"
    NO_EXPIRY = "no-expiry"
    FAULT_NOT_INJECTED = "fault-not-injected"
    NOT_REPLAYED = "not-replayed"
    MODEL_LIMIT = "model-limit"
    BOUNDED_NETWORK = "network-not-unbounded"
    SMALLER_INSTANCE = "smaller-instance"
    ENDLESS_GROWTH = "endless-growth"
    EMPTY_NETWORK_FIELD = "empty-network-field"
    CLAIM_NOT_PROVED = "claim-not-proved"
    SAMPLED = "outcomes-sampled"
    BROKEN_PROOF = "broken-proof"
    GOAL_NOT_CHECKED = "goal-not-checked"
    CLAIM_NOT_CHECKED = "claim-not-checked"
    CODE_NOT_RUN = "code-not-run"
    END_NOT_CHECKED = "end-not-checked"
    RECHECK_INCOMPLETE = "recheck-incomplete"
    OTHER = "other-warning"


GAP_CODES = frozenset(
    {
        WarningCode.BEHAVIOURS_ABANDONED,
        WarningCode.BLOCKING_CALLS,
        WarningCode.BOUNDED_NETWORK,
        WarningCode.CLAIM_NOT_CHECKED,
        WarningCode.CLOCK_HORIZON,
        WarningCode.CODE_NOT_RUN,
        WarningCode.EMPTY_NETWORK_FIELD,
        WarningCode.END_NOT_CHECKED,
        WarningCode.FAULT_NOT_INJECTED,
        WarningCode.GOAL_NOT_CHECKED,
        WarningCode.INSPECTED_STRING,
        WarningCode.LOOP_BEYOND_BOUND,
        WarningCode.MODEL_LIMIT,
        WarningCode.NO_EXPIRY,
        WarningCode.ORDER_DEPENDENT_CHOICE,
        WarningCode.POSSIBLE_LOOP_BEYOND_BOUND,
    }
)
"""A gap: the checker knows that it has left out something which the spec's own code or claims distinguish."""

LIMIT_CODES = GAP_CODES | {
    WarningCode.BROKEN_PROOF,
    WarningCode.CLAIM_NOT_PROVED,
    WarningCode.GUESSED_BOUND,
    WarningCode.NOT_REPLAYED,
    WarningCode.RECHECK_INCOMPLETE,
    WarningCode.SAMPLED,
    WarningCode.SMALLER_INSTANCE,
}
"""The gaps, and the bounds and samples that the verdict line names. Any other warning is advice."""


class NoteCode(Enum):
    """Information about a run that does not make `--strict` reject it."""

    PROPERTIES_SKIPPED = "properties-skipped"
    SOMETIMES_SKIPPED = "sometimes-skipped"
    BROKEN_VARIANT_PARTLY_CHECKED = "broken-variant-partly-checked"
    WITNESS_OMITTED = "witness-omitted"
    NO_SYMMETRY = "no-symmetry"
    COUNT_OVERFLOW = "count-overflow"
    NATIVE_UNAVAILABLE = "native-unavailable"
    PYTHON_FALLBACK = "python-fallback"
    SLOW_PATH = "slow-path"
    SEARCH_RESTARTED = "search-restarted"
    CALL_INTERRUPTED = "call-interrupted"
    RECHECK_CUT_SHORT = "recheck-cut-short"
    BEYOND_CLAIMS = "beyond-claims"
    SEED = "seed"
    SHORTENED_WALK = "shortened-walk"
    SHORTENED_TRACE = "shortened-trace"
    BOUNDED_NETWORK = "bounded-network"
    NETWORK_ASSUMPTION = "network-assumption"
    LEMMA_SEARCH_INCOMPLETE = "lemma-search-incomplete"
    K_INDUCTION_FAILED = "k-induction-failed"
    CONDITIONS_INCOMPLETE = "conditions-incomplete"
    SOLVER_MEMORY_UNLIMITED = "solver-memory-unlimited"
    CROSS_CHECKED = "cross-checked"
    NOT_CROSS_CHECKED = "not-cross-checked"
    SERVICE_LIMIT = "service-limit"
    PACKAGE_LIMIT = "package-limit"
    LINES_NOT_REPLAYED = "lines-not-replayed"
    COROUTINES_RUN = "coroutines-run"
    REPLACED = "replaced"
    REPLACED_EXACTLY = "replaced-exactly"
    ONE_HEAP = "one-heap"
    OTHER = "other-note"


Code = StopReason | WarningCode | NoteCode

DETAIL_CODES = frozenset[Code](
    {
        NoteCode.COUNT_OVERFLOW,
        NoteCode.CROSS_CHECKED,
        NoteCode.K_INDUCTION_FAILED,
        NoteCode.PACKAGE_LIMIT,
        NoteCode.REPLACED_EXACTLY,
        NoteCode.SEED,
        NoteCode.SHORTENED_TRACE,
        NoteCode.SHORTENED_WALK,
        NoteCode.SOMETIMES_SKIPPED,
    }
)
"""Notes that only a verbose report shows. A limit that can hide a bug must never be among them."""

SPEED_CODES = frozenset[Code]({NoteCode.COROUTINES_RUN, NoteCode.NO_SYMMETRY, NoteCode.PYTHON_FALLBACK})
"""Notes that say why a search was slow. A short report shows them if it did not finish."""

PASS_CODES = frozenset[Code](
    {
        WarningCode.NO_SOMETIMES,
        NoteCode.BOUNDED_NETWORK,
        NoteCode.LINES_NOT_REPLAYED,
        NoteCode.PROPERTIES_SKIPPED,
        NoteCode.REPLACED,
        NoteCode.SERVICE_LIMIT,
        NoteCode.SLOW_PATH,
    }
)
"""Limits that can hide a bug or slow a pass down, but cannot explain a violation. The short report of a violation omits them."""

_SEVERITIES: dict[type[Code], Severity | Literal["stop"]] = {
    StopReason: "stop",
    WarningCode: Severity.WARNING,
    NoteCode: Severity.NOTE,
}


class Diagnostic(str):
    """A message with a code, a severity and, where there is one, a source location.

    It is a string so that programs can print, search and compare `Result.stopped`, `warnings` and `notes` as text.
    `name` is the property that the message is about, if any. A limit that `is_chosen`, by an option or a constant, is no gap.
    """

    code: Code
    at: Location | None
    name: str | None
    is_chosen: bool

    def __new__(
        cls,
        code: Code,
        text: str,
        at: Location | None = None,
        name: str | None = None,
        is_chosen: bool = False,
    ) -> Diagnostic:
        """Create a diagnostic."""
        diagnostic = super().__new__(cls, text)
        diagnostic.code, diagnostic.at, diagnostic.name, diagnostic.is_chosen = code, at, name, is_chosen
        return diagnostic

    def __reduce__(self) -> tuple[Any, ...]:
        return Diagnostic, (self.code, str(self), self.at, self.name, self.is_chosen)

    @property
    def is_gap(self) -> bool:
        """True if it makes a pass inconclusive."""
        return self.code in GAP_CODES and not self.is_chosen

    @property
    def summary(self) -> str:
        """The first sentence, without its full stop."""
        return re.split(r"(?<!\.)\. ", self, maxsplit=1)[0].removesuffix(".")

    @property
    def severity(self) -> Severity | Literal["stop"]:
        """The severity of a warning or a note, or "stop" for a stop reason."""
        return _SEVERITIES[type(self.code)]

    def with_suffix(self, suffix: str) -> Diagnostic:
        """Return a copy with more text at the end. Plain concatenation would lose the code."""
        return Diagnostic(self.code, self + suffix, self.at, self.name, self.is_chosen)


def with_code(default: Code, text: str) -> Diagnostic:
    """Return `text` if it is a diagnostic already, and otherwise give it the default code."""
    return text if isinstance(text, Diagnostic) else Diagnostic(default, text)


def all_with_code(default: Code, texts: Iterable[str]) -> tuple[Diagnostic, ...]:
    """Apply `with_code` to each message."""
    return tuple(with_code(default, text) for text in texts)


def stop_reason_of(message: str | None) -> StopReason | None:
    """Return the code of a stop message: None if there is no message, and `OTHER` if it has no code."""
    if not message:
        return None
    code = with_code(StopReason.OTHER, message).code
    return code if isinstance(code, StopReason) else StopReason.OTHER
