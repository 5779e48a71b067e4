"""Check a history against a consistency model, and report `unknown` if the budget runs out.

Cheap checks run first when they are conclusive: a linearizable history is sequentially consistent, a history
that is not causally consistent is not sequentially consistent, and a strictly serializable history is
serializable.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from contextlib import nullcontext, suppress
from typing import Any

from attrs import evolve, frozen

from checker.engine.search.budget import Meter, OutOfBudget
from checker.lang.errors import CallError, suggestion
from checker.tools.history.anomalies import explain_with_object
from checker.tools.history.budget import Budget
from checker.tools.history.causal import find_causal_violation, is_read_write_only
from checker.tools.history.convergence import check_convergence, note_final_reads
from checker.tools.history.events import History
from checker.tools.history.failures import with_failure
from checker.tools.history.findings import prefer_finding
from checker.tools.history.forced_order import derive_clocks
from checker.tools.history.groups import split_independent
from checker.tools.history.isolation import Isolation
from checker.tools.history.judgement import WORDS, Judgement, Verdict, Violation
from checker.tools.history.linearizability import (
    build_violation,
    find_linearization,
    first_culprit,
    linearize,
    rank_suspects,
)
from checker.tools.history.lost_values import classify_values, find_lost_values
from checker.tools.history.object_selection import select_object
from checker.tools.history.objects import SequentialObject
from checker.tools.history.objects.catalogue import COUPLED, OBJECTS, make, validate_keys
from checker.tools.history.objects.registers import Cell
from checker.tools.history.objects.sets import Set
from checker.tools.history.objects.transactions import Transactions
from checker.tools.history.operation_forms import normalise
from checker.tools.history.operations import Operation, Outcome, at_first, freed, refused, same, split_pending
from checker.tools.history.orders import AnyOrder, ProcessOrder, processes
from checker.tools.history.patterns import find_bad_pattern
from checker.tools.history.product import ProductObject, group_by_key
from checker.tools.history.search import build_problem, search
from checker.tools.history.shrink import SHRINKING_S, Impossible, find_helpers, shrink
from checker.tools.history.wording import Notation, format_value, notation_of, use_notation


def check_history(
    operations: Iterable[Operation],
    *,
    model: str = "linearizable",
    object: str | None = None,
    budget: Budget | None = None,
    initial: Any = None,
    overdraft: bool = False,
    notes: Sequence[str] = (),
    notation: Notation | str | None = None,
    consistency: str | None = None,
) -> Judgement:
    """Check whether a correct `object` could have produced these operations under a consistency model.

    `consistency` is `linearizable`, `sequential`, `causal`, `eventual`, `read-committed`, `snapshot-isolation`,
    `serializable` or `strict-serializable`, in either spelling; `model` is an alias for it. `object` is
    `register`, `cas-register`, `kv`, `store`, `counter`, `set`, `queue`, `text`, `lock`, `bank`, `unique-ids`
    or `transactions`; None infers it from the operations.

    `initial` is the initial value of each key, or a dict for a `kv` or a bank. `overdraft` allows negative
    balances. `notation`, "json" or "edn", selects how explanations format values; None infers it from the
    values.

    Raises CallError if the object does not support an operation or its value.
    """
    model = (consistency or model).replace("serializable", "serialisable")
    if model not in WORDS:
        raise CallError(
            "history/model", f"unknown consistency model `{model}`", instead=suggestion(model, WORDS)
        )
    history = tuple(operations)
    default_object = operations.default_object if isinstance(operations, History) else None
    notation = notation_of(history) if notation is None else Notation(notation)
    with use_notation(notation):
        _require_well_formed(history)
        normalised, extra_notes = normalise(history, object, initial)
        history = tuple(normalised)
        name = select_object(history, object, default_object)
        validate_keys(history, name)
        not_failed = [op for op in history if op.outcome is not Outcome.FAIL]
        failed = [op for op in history if op.outcome is Outcome.FAIL]
        keys = group_by_key(not_failed, coupled=name in COUPLED)
        case = _Case(model, name, not_failed, initial, overdraft, keys, failed)
        meter = (budget or Budget()).start_meter()
        start = meter.seconds  # the budget may include reading the history
        try:
            outcome = case.check(meter)
        except OutOfBudget as reason:
            outcome = str(reason)
        if isinstance(outcome, Violation):
            outcome = case.explain(outcome, meter)
        extra_notes = (*extra_notes, *case.notes(outcome, meter))
    return Judgement(
        model=model,
        object=name,
        inferred=object is None,
        verdict=_verdict(outcome),
        operations=history,
        keys=len(case.keys),
        seconds=meter.seconds - start,
        violation=outcome if isinstance(outcome, Violation) else None,
        unknown=outcome if isinstance(outcome, str) else None,
        notes=(*notes, *extra_notes),
        notation=notation,
        says_nothing=outcome in (NOTHING_CERTAIN, NOTHING_ASKED),
        warnings=_warn_of_few_answers(history) if outcome is None else (),
    )


NOTHING_CERTAIN = "no operation is known to have taken effect, so nothing was checked"
NOTHING_ASKED = "no read completed, so nothing was checked"
"""The reason given for a vacuous history, in which no response could have been wrong."""

IN_REAL_TIME = ("linearizable", "strict-serialisable")

WEAK_ISOLATION = ("read-committed", "snapshot-isolation")

RESTRICTED = {
    "causal": (
        "causal consistency",
        "operations that either read or write: `read` and `write`, or `get`, `put` and `delete`, without versions",
    ),
    "eventual": (
        "eventual consistency",
        "counters, sets without `remove`, and registers or keys without `cas` or versions",
    ),
    "read-committed": ("read committed", "transactions that are lists of micro-operations"),
    "snapshot-isolation": ("snapshot isolation", "transactions that are lists of micro-operations"),
}
"""The models that only some objects have: the name of each, and the histories for which it is defined."""

FEW_ANSWERS = 5
"""A pass gets a warning if at most one operation in this many succeeded, or none of this many with one name."""

Answer = Violation | str | None
"""The outcome of a check: None if the history is valid, a `Violation` if not, or a string that says why it is
unknown.
"""


def _is_blind_write(operation: Operation) -> bool:
    """True for a write whose response is a plain acknowledgement, which no ordering can contradict.

    A bank transfer qualifies only if the initial balances are unknown.
    """
    if operation.f == "txn" and isinstance(operation.value, dict):
        return not operation.value.get("get") and not operation.value.get("if")
    if operation.f == "txn":
        return all(step[0].removeprefix(":") != "r" for step in operation.value)
    return (
        operation.f in ("write", "put", "delete", "add", "remove", "append", "enqueue", "transfer")
        and operation.result is not False
        and operation.version is None
        and operation.expects is None
    )


def _note_ambiguous_keys(operations: Iterable[Operation]) -> tuple[str, ...]:
    """Return a note if a key appears both as a number and as a string, which JSON treats as two keys."""
    keys = {same(op.key): op.key for op in operations}.values()
    numbers = {str(key): key for key in keys if type(key) is int}
    twice = next((key for key in keys if isinstance(key, str) and key in numbers), None)
    if twice is None:
        return ()
    return (
        f"{format_value(numbers[twice])} and {format_value(twice)} are treated as two keys: one is a number, the other a string",
    )


def _warn_of_few_answers(operations: Sequence[Operation]) -> tuple[str, ...]:
    """Return warnings if so few operations succeeded that a pass shows little."""
    called = Counter(op.said for op in operations)
    succeeded = Counter(op.said for op in operations if op.known)
    warnings = [
        f"no `{f}` succeeded in {count:,} calls, so the history does not show that it works"
        for f, count in called.items()
        if count >= FEW_ANSWERS and not succeeded[f]
    ]
    if succeeded.total() * FEW_ANSWERS <= called.total():
        counts = f"{succeeded.total():,} of {called.total():,} operations succeeded"
        warnings.insert(0, f"almost nothing was answered: only {counts}, so this pass shows little")
    return tuple(warnings)


def _verdict(outcome: Answer) -> Verdict:
    if outcome is None:
        return Verdict.HOLDS
    return Verdict.UNKNOWN if isinstance(outcome, str) else Verdict.VIOLATED


def _require_well_formed(operations: Sequence[Operation]) -> None:
    """Raise CallError unless each response follows its invocation and each process is sequential."""
    latest: dict[int | str, Operation] = {}
    for op in sorted(operations, key=lambda op: op.called):
        if op.known and op.returned is None:
            raise refused(
                op,
                "took effect, and never returned",
                "Only a response can show that an operation took effect.",
            )
        if op.returned is not None and op.returned < op.called:
            raise refused(op, "returned before it was called")
        before = latest.get(op.process)
        if before is not None and (before.returned is None or before.returned > op.called):
            raise refused(
                op,
                "was called before the last operation of its process had returned",
                "A process runs one operation at a time.",
                "Give it its own process.",
            )
        latest[op.process] = op


@frozen
class _Case:
    """A history with its object and the consistency model to check."""

    model: str
    name: str
    operations: Sequence[Operation]
    initial: Any
    overdraft: bool
    keys: Mapping[Hashable, Sequence[Operation]]
    failed: Sequence[Operation]

    def check(self, meter: Meter) -> Answer:
        """Check the history. Raise CallError if the object does not support an operation."""
        for group in self.keys.values():
            spec = self.make(group)
            for op in group:
                spec.step(op)
        completed = [op for op in self.operations if op.known]
        if not completed:
            return NOTHING_CERTAIN
        if all(map(_is_blind_write, completed)) and not (self.name == "bank" and self.initial):
            return NOTHING_ASKED
        self._require_model()
        if self.model == "eventual":
            return check_convergence(self.keys, self.make, meter)
        if self.model in IN_REAL_TIME:
            return self._check_linearizable(meter)
        return self._check_groups(meter)

    def explain(self, violation: Violation, meter: Meter) -> Violation:
        """Return a violation that shows the history's worst anomaly, and any failed operation that took effect."""
        if self.model == "eventual":
            return violation
        if self.model not in WEAK_ISOLATION:
            violation = self._with_failure(violation, meter)
        if self.name == "transactions":
            isolation = self._isolation(meter)
            if self.model in WEAK_ISOLATION:
                return isolation.prefer_worst(violation, self.model)
            return isolation.name_anomaly(violation, self.model, self._impossible(isolation.spec, meter))
        if self.name != "set" or self.model not in IN_REAL_TIME:
            return violation
        for group in self.keys.values():
            spec = self.make(group)
            reads = sorted((op for op in group if op.f == "read" and op.known), key=lambda op: op.called)
            if isinstance(spec, Set) and spec.grows and (lost := find_lost_values(spec, group, reads[-1:])):
                return prefer_finding(lost, violation, group, self._impossible(spec, meter), meter)
        return violation

    def _isolation(self, meter: Meter) -> Isolation:
        # A key that only failed transactions append to is a list too, unless they do not fit the history.
        with suppress(CallError):
            spec = Transactions([*self.operations, *self.failed], self.initial)
            if self.failed:
                for op in self.operations:
                    spec.accesses(op)
            return Isolation(spec, self.operations, self.failed, meter)
        return Isolation(Transactions(self.operations, self.initial), self.operations, (), meter)

    def _with_failure(self, violation: Violation, meter: Meter) -> Violation:
        """Return the violation, annotated with a failed operation that seems to have taken effect, if there is one."""
        in_core = {id(op) for op in violation.operations}
        operations, failed = self.operations, self.failed
        if self.model in IN_REAL_TIME and self.name not in COUPLED:
            key = same(violation.operations[0].key)
            operations = self.keys[key]
            failed = [op for op in failed if same(op.key) == key]
        others = [op for op in operations if id(op) not in in_core]
        try:
            keys = group_by_key([*operations, *failed], coupled=self.name in COUPLED)
            specs = {key: self.make(group) for key, group in keys.items()}
            is_single_key = self.model in IN_REAL_TIME and len(specs) == 1
            spec = next(iter(specs.values())) if is_single_key else ProductObject(specs)
            return with_failure(violation, spec, others, failed, self._impossible(spec, meter), meter)
        except CallError:  # the object does not support the failed operation
            return violation

    def notes(self, outcome: Answer, meter: Meter) -> tuple[str, ...]:
        """Return notes about the history to accompany the verdict."""
        return (
            *_note_ambiguous_keys(self.operations),
            *(note_final_reads(self.keys) if self.model == "eventual" else ()),
            *self._note_lost_values(outcome, meter),
            *self._note_nil_read(outcome),
        )

    def _note_nil_read(self, outcome: Answer) -> tuple[str, ...]:
        """Return a note if a violation involves a read of null, since Jepsen may then call the history valid."""
        if not isinstance(outcome, Violation) or self.name not in ("register", "cas-register"):
            return ()
        if not any(op.f == "read" and op.known and op.result is None for op in outcome.operations):
            return ()
        return (
            f"a read of {format_value(None)} means here that the register was empty. Knossos lets a nil read match "
            "any value, so Jepsen may call this history valid. If the result is unknown, record the read as `info`",
        )

    def _note_lost_values(self, outcome: Answer, meter: Meter) -> tuple[str, ...]:
        """Return notes on the lost, stale and never-read values of a set."""
        if self.name != "set" or isinstance(outcome, str):
            return ()
        of_key = self.operations if outcome is None else self.keys[same(outcome.operations[0].key)]
        if outcome is None and len(self.keys) > 1:
            return ()
        spec = self.make(of_key)
        return classify_values(spec, of_key, meter) if isinstance(spec, Set) else ()

    def make(self, operations: Sequence[Operation]) -> SequentialObject:
        """Build the sequential specification for one key's operations."""
        initial = self.initial
        if self.name == "kv" and isinstance(initial, dict):
            initial = at_first(initial, operations[0].key) if operations else None
        return make(self.name, operations, initial, overdraft=self.overdraft)

    def _check_linearizable(self, meter: Meter) -> Answer:
        anomalies = (self._find_anomaly(self.make(group), group) for group in self.keys.values())
        anomaly = next((each for each in anomalies if each is not None), None)
        # If the verdict is already known, the search only improves the counterexample.
        with meter.at_most(SHRINKING_S) if anomaly else nullcontext():
            outcomes = linearize(self.keys, self.make, meter)
        if outcomes.refuted:
            return build_violation(outcomes.refuted, self.make, meter)
        return anomaly or next(iter(outcomes.unknown.values()), None)

    def _find_anomaly(self, spec: SequentialObject, operations: Sequence[Operation]) -> Violation | None:
        """Return an anomaly that rules out every order and needs no search, or None."""
        anomaly = spec.find_anomaly(operations)
        if anomaly is None:
            return None
        why, core = anomaly
        return Violation(core, (why,), minimal=len(core) == 1, key=core[0].key)

    # -- models that are not local --

    def _check_groups(self, meter: Meter) -> Answer:
        """Check each independent group: first with an equal share of the time, then with what remains."""
        undecided = split_independent(
            self.operations, self.name, by_process=self.model in ("sequential", "causal")
        )
        reason = None
        for is_last_pass in (False, True) if len(undecided) > 1 else (True,):
            groups, undecided = undecided, []
            for number, group in enumerate(groups):
                keys = group_by_key(group, coupled=self.name in COUPLED)
                case = evolve(self, operations=group, keys=keys, failed=())
                try:
                    with meter.share(1 if is_last_pass else len(groups) - number + 1):
                        outcome = case._check_non_local(meter)
                except OutOfBudget as error:
                    outcome = str(error)
                if isinstance(outcome, Violation):
                    return outcome
                if outcome is not None:
                    undecided.append(group)
                    reason = outcome
        return reason if undecided else None

    def _check_non_local(self, meter: Meter) -> Answer:
        """Check all keys together, under a model that need not respect real time."""
        if self.model == "causal":
            return find_causal_violation(self.operations, self._initial_values(), meter)
        if self.model in WEAK_ISOLATION:
            return self._isolation(meter).check(self.model)
        with meter.share(3):
            strict = linearize(self.keys, self.make, meter)
        if not strict.refuted and not strict.unknown:
            return None
        product = ProductObject({key: self.make(group) for key, group in self.keys.items()})
        if (anomaly := self._find_anomaly(product, self.operations)) is not None:
            quick = self.name in ("set", "unique-ids")
            return self._shrink(anomaly, product, meter) if quick and not anomaly.minimal else anomaly
        if self.model == "sequential" and issubclass(OBJECTS[self.name], Cell):
            with suppress(OutOfBudget), meter.share(2):
                causal = find_causal_violation(self.operations, self._initial_values(), meter)
                if causal is not None:
                    return self._shrink(causal, product, meter)
        return self._search(product, strict.refuted, meter)

    def _impossible(self, spec: SequentialObject, meter: Meter) -> Impossible:
        """Return a predicate that is true if the given operations have no valid order under this model."""

        def impossible(completed: Sequence[Operation], pending: Sequence[Operation]) -> bool:
            if self.model == "causal":
                return find_bad_pattern(completed, pending, self._initial_values(), meter) is not None
            if self.model in IN_REAL_TIME:
                return find_linearization(spec, completed, pending, meter) is None
            problem = build_problem(spec, completed, pending)
            if self.model != "sequential":
                return search(problem, AnyOrder(problem), meter) is None
            clocks = derive_clocks(problem, list(processes(problem).values()), meter)
            return clocks is None or search(problem, ProcessOrder(problem, clocks), meter) is None

        return impossible

    def _search(self, product: ProductObject, refuted: Sequence[Sequence[Operation]], meter: Meter) -> Answer:
        """Run the exhaustive search for an order, and shrink the violation if there is none."""
        impossible = self._impossible(product, meter)
        completed, pending = split_pending(self.operations)
        if not impossible(completed, pending):
            return None
        if refuted:  # start from the operations that violate real-time order
            completed = rank_suspects(product, first_culprit(refuted, self.make, meter), completed)
        order = ProcessOrder if self.model == "sequential" else AnyOrder
        with meter.at_most(SHRINKING_S):
            _, completed = explain_with_object(product, completed, pending, order, meter)
            core = shrink(completed, pending, impossible, meter, product.freed)
        condition = "respects process order" if self.model == "sequential" else "there can be"
        why = f"in every order that {condition}, one of these {len(core.operations):,} would return a different result"
        others = find_helpers(product, core.operations, self.operations)
        explanation, _ = explain_with_object(
            product, core.operations, [product.freed(op) for op in others], order, meter
        )
        return Violation(core.operations, explanation or (why,), core.minimal, others)

    def _shrink(self, violation: Violation, product: ProductObject, meter: Meter) -> Violation:
        """Shrink a violation that was found by checking a weaker consistency model.

        The requested model is stricter, so fewer operations may be enough to violate it.
        """
        in_core = {id(op) for op in violation.operations}
        pending = [op if not op.known else freed(op) for op in self.operations if id(op) not in in_core]
        with meter.at_most(SHRINKING_S):
            core = shrink(violation.operations, pending, self._impossible(product, meter), meter)
        return evolve(violation, operations=core.operations, minimal=core.minimal)

    def _require_model(self) -> None:
        """Raise CallError if the consistency model is not defined for these operations."""
        if self._supports(self.model):
            return
        subject, scope = RESTRICTED[self.model]
        these = "these" if self.name.endswith("s") else "this"
        *others, last = filter(self._supports, WORDS)
        raise CallError(
            "history/model",
            f"{subject} cannot be checked for {these} {self.name}",
            why=f"It is defined for {scope}.",
            instead=f"Use --consistency {', '.join(others)} or {last}.",
        )

    def _supports(self, model: str) -> bool:
        if model in WEAK_ISOLATION:
            return self.name == "transactions"
        if model == "eventual" and self.name in ("set", "counter"):
            return all(op.f != "remove" for op in self.operations)
        return model not in RESTRICTED or (
            self.name in ("register", "kv") and is_read_write_only(self.operations)
        )

    def _initial_values(self) -> dict[Hashable, Any]:
        """Return the initial value of each key."""
        return {key: self.make(group).initial for key, group in self.keys.items()}
