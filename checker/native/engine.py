"""The native engine: one search by generated code, from the options to an `Exploration`.

The search runs in threads of its own.  Meanwhile this one watches the budgets, shows progress,
answers what generated code leaves to CPython, and audits.  The stored states can be read until the search is
closed.  Nothing here knows how code is generated, what is made of the states, or how a result is shown.
"""

from __future__ import annotations

import time
from types import TracebackType

from attrs import define, field

from checker.diagnostics import Diagnostic
from checker.explore.budget import INTERRUPTED, Meter, out_of_depth, out_of_memory, out_of_states
from checker.explore.exploration import Compaction, Exploration
from checker.explore.options import CheckOptions
from checker.explore.search import Checks
from checker.explore.system import OutOfBudget, Predicate, Symmetry, faults_of
from checker.lang.errors import InternalError
from checker.native.audit import Audit
from checker.native.compiled_model import NativeModel, NativeSymmetry
from checker.native.host import Definition, Host, Questions, masks
from checker.native.library import Counts, Options, Order, Progress, Reason, Running, Status
from checker.native.outcome import Outcome

PATIENCE_MS = 20
"""How long this thread sleeps before it looks again."""


class CannotStart(Exception):
    """Generated code cannot compute the initial states: the reference engine has to do."""


def _c_limit(limit: float | None) -> int:
    return int(min(limit or 0, 2**62))


def share_of_level(seen: Progress) -> float | None:
    """Which part of its level a search has expanded; None where it has no levels."""
    return seen.level_done / seen.level if seen.level else None


@define
class NativeSearch:
    """One search of a compiled model: `with NativeSearch(...) as search: found = search.run()`.

    `system` is the reference system, which is asked about single actions and for traces.  `symmetry`
    checks the law and says how it is broken; the orbits are the generated code's own.  `running` holds the
    stored states until the end of the `with`.
    """

    model: NativeModel
    system: Definition
    checks: Checks
    meter: Meter
    options: CheckOptions
    symmetry: Symmetry | None = None
    host: Host = field(init=False)
    running: Running = field(init=False)

    def __enter__(self) -> NativeSearch:
        questions = self._questions()
        self.host = Host(self.model.library, self.model.codec, self.model.bounds, self.system, questions)
        self.running = self._begun(self._c_options(questions))
        return self

    def _begun(self, c_options: Options) -> Running:
        return Running(self.model.library, c_options)

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.running.close()

    @property
    def seed(self) -> int:
        """The seed as the unsigned 64-bit number that C takes."""
        return int(self.options.seed or 0) % 2**64

    def has_all_states(self) -> bool:
        """Whether all states are in memory, so that a graph can be made of them."""
        return True

    def leave(self, found: Exploration) -> Exploration:
        """End the search, of which this is known; the same with where it can be resumed."""
        return found

    def run(self) -> Exploration:
        """Search until every state is expanded, a property is refuted, or a budget runs out.

        Raises CannotStart, SpecError for what the spec does wrong, InternalError for what we do.
        """
        symmetry = NativeSymmetry(self.model, self.symmetry) if self.symmetry else None
        if symmetry is not None:
            symmetry.begun()
        audit = Audit(self.host, symmetry)
        began = time.monotonic()
        for action in faults_of(self.system):
            self.running.must("fault", action)
        stopped = self._watch(audit)
        seconds = time.monotonic() - began
        if self._reason() in (Reason.EXHAUSTED, Reason.VIOLATED):
            audit.complete()
        return self._exploration(Outcome(self.running, self.host, symmetry, self.meter), stopped, seconds)

    def _reason(self) -> Reason:
        return Reason(self.running.call("reason"))

    def _questions(self) -> Questions:
        """The predicates to ask, with their numbers in the generated code."""

        def numbered(
            names: tuple[str, ...], asked: tuple[Predicate, ...]
        ) -> tuple[tuple[int, Predicate], ...]:
            return tuple((names.index(predicate.name), predicate) for predicate in asked)

        return Questions(
            numbered(self.model.always, self.checks.always),
            numbered(self.model.steps, self.checks.steps),
            numbered(self.model.sometimes, self.checks.sometimes),
        )

    def _c_options(self, questions: Questions) -> Options:
        """Translate the options to the `Options` struct of the C runtime, in which 0 means no limit."""
        options, budget, walks = self.options, self.meter.budget, self.options.walks
        order = Order.WALKS if walks else {"bfs": Order.BREADTH, "dfs": Order.DEPTH}[options.search]
        max_states = _c_limit(budget.max_states)
        return Options(
            workers=options.threads,
            order=order,
            memory_bytes=self.meter.memory_left(),
            max_states=0 if budget.whole_levels else max_states,
            max_depth=_c_limit(budget.max_depth),
            compact_bits=options.compact_bits or 0,
            seed=self.seed,
            behaviours=_c_limit(walks.behaviours) if walks else 0,
            walk_depth=_c_limit(walks.depth) if walks else 0,
            walks_before=walks.before if walks else 0,
            always=masks(questions.always),
            step=masks(questions.steps),
            sometimes=masks(questions.sometimes),
            deadlock=int(self.checks.deadlock),
            keep_going=int(options.keep_going),
            symmetry=int(self.symmetry is not None),
            level_states=max_states if budget.whole_levels else 0,
        )

    def _watch(self, audit: Audit) -> Diagnostic | None:
        """Start the search and watch it until it has finished; why it was stopped from here, if it was."""
        running = self.running
        stopped: Diagnostic | None = None
        began = time.monotonic()
        running.must("start")
        while (status := running.wait(PATIENCE_MS)) is not Status.FINISHED:
            if status is Status.NEEDS_HOST:
                try:
                    self.host.answer(running)
                except OutOfBudget as spent:
                    running.must("leave")
                    return stopped or spent.reason
                running.must("resume")
            now = time.monotonic()
            if stopped is None:
                audit.go_on(now + PATIENCE_MS / 1000, now - began)
                stopped = self._look()
        return stopped

    def _look(self) -> Diagnostic | None:
        """Ask the meter, if it is time; the reason for which the search was told to stop."""
        if not self.meter.due():
            return None
        seen = self.running.progress()
        self.meter.level_done = share_of_level(seen)
        reason = self.meter.look(seen.states, seen.generated, seen.depth, seen.queue)
        if reason is not None:
            self.running.call("stop")
        return reason

    def _exploration(self, outcome: Outcome, stopped: Diagnostic | None, seconds: float) -> Exploration:
        reason, counts = self._reason(), self.running.counts()
        if reason is Reason.INITIAL_ESCAPED:
            raise self._cannot_start()
        if reason is Reason.EXHAUSTED and counts.generated == 0:
            self._must_begin()
        violations = outcome.violations(deadlock=self.checks.deadlock)
        levels, complete_depth = self.running.levels()
        return Exploration(
            distinct=counts.distinct,
            generated=counts.generated,
            depth=counts.depth,
            seconds=seconds,
            violations=violations,
            reached=outcome.reached(),
            actions=outcome.actions(),
            bounds=outcome.bounds(),
            stopped=self._stopped(reason, stopped),
            complete=reason is Reason.EXHAUSTED,
            behaviours=counts.walks,
            abandoned=counts.abandoned,
            left_to_python=tuple(self.host.escaped.items()),
            represented=self._represented(counts),
            samples=0 if self.symmetry is None else self.symmetry.samples,
            workers=self.options.threads,
            compaction=self._compaction(counts),
            levels=levels,
            complete_depth=complete_depth,
            stuttering=outcome.stuttering(),
        )

    def _cannot_start(self) -> CannotStart:
        """What to raise where the initial states are not computed; SpecError if the spec is to blame."""
        try:
            for state in self.system.initial():
                self.meter.poll()
                fault = self.system.fault(state, None)
                if fault is not None:
                    raise self.system.not_in_type(fault, state, None, -1, ())
        except OutOfBudget:
            pass
        return CannotStart()

    def _must_begin(self) -> None:
        """SpecError where there is no initial state: a check of nothing would hold."""
        for state in self.system.initial():
            raise InternalError(f"generated code does not know the initial state {state!r}")

    def _stopped(self, reason: Reason, stopped: Diagnostic | None) -> Diagnostic | None:
        """Translate the C runtime's `Reason` to a stop reason; `stopped` is why Python asked it to stop."""
        budget = self.meter.budget
        match reason:
            case Reason.EXHAUSTED | Reason.VIOLATED:
                return None
            case Reason.STOPPED:
                return stopped or INTERRUPTED
            case Reason.STATES:
                return out_of_states(budget.max_states or 0)
            case Reason.DEPTH:
                return out_of_depth(budget.max_depth or 0)
            case Reason.MEMORY | Reason.FAILED:
                return out_of_memory(self.meter.limit_bytes)
            case _:
                raise InternalError(f"a native search finished for no reason ({reason.name})")

    def _compaction(self, counts: Counts) -> Compaction | None:
        """By the union bound over the fingerprints that new states were compared with: `table.c`."""
        bits = self.options.compact_bits
        if bits is None:
            return None
        alike = (2**bits + 2) / 4**bits
        return Compaction(bits, min(1.0, counts.compared * alike))

    def _represented(self, counts: Counts) -> int | None:
        """How many states the orbits stand for; None also for more than 128 bits can count."""
        return None if self.symmetry is None or counts.saturated else counts.represented
