"""Runs one search in generated code and returns its `Exploration`.

The search runs in its own C threads. Meanwhile the calling thread enforces the budgets, reports progress,
evaluates whatever generated code hands back to CPython, and runs the audit. The stored states stay readable
until the search is closed.
"""

import time
from collections.abc import Callable
from contextlib import suppress
from random import Random
from types import TracebackType

from attrs import define, field

from checker.engine.native.audit import Audit
from checker.engine.native.compiled_model import NativeModel, NativeSymmetry
from checker.engine.native.host import Definition, Host, Predicates, masks
from checker.engine.native.library import Counts, Options, Order, Progress, Reason, SearchHandle, Status
from checker.engine.native.outcome import ResultReader
from checker.engine.search.budget import INTERRUPTED, Meter, out_of_depth, out_of_memory, out_of_states
from checker.engine.search.options import CheckOptions
from checker.engine.search.search import Checks
from checker.engine.search.system import OutOfBudget, Predicate, Symmetry, faults_of
from checker.lang.errors import InternalError, SpecError
from checker.result.diagnostics import Diagnostic, StopReason
from checker.result.exploration import Compaction, Exploration

POLL_MS = 20
"""Polling interval of the thread that supervises a search."""

MAX_REPLAYED = 20_000
"""Maximum number of steps that `replay_escapes` takes."""


class CannotStart(Exception):
    """Generated code cannot compute the initial states, so the reference engine must be used."""


def _c_limit(limit: float | None) -> int:
    return int(min(limit or 0, 2**62))


def level_fraction(progress: Progress) -> float | None:
    """Return the fraction of the current BFS level that is expanded, or None if the search has no levels."""
    return progress.level_done / progress.level if progress.level else None


@define
class NativeSearch:
    """One search of a compiled model: `with NativeSearch(...) as search: exploration = search.run()`.

    `system` is the reference system, used to rerun single actions and to rebuild traces. `symmetry` checks
    that the model is symmetric and explains any asymmetry; generated code computes the orbits. `running`
    holds the stored states until the `with` block ends. `on_poll` is called regularly while the search is within
    its budgets, and may raise an exception to abandon it.
    """

    model: NativeModel
    system: Definition
    checks: Checks
    meter: Meter
    options: CheckOptions
    symmetry: Symmetry | None = None
    on_poll: Callable[[], None] = field(default=lambda: None, kw_only=True)
    host: Host = field(init=False)
    running: SearchHandle = field(init=False)

    def __enter__(self) -> NativeSearch:
        predicates = self._number_predicates()
        self.host = Host(self.model.library, self.model.codec, self.model.bounds, self.system, predicates)
        self.running = self._create_search(self._c_options(predicates))
        return self

    def _create_search(self, c_options: Options) -> SearchHandle:
        return SearchHandle(self.model.library, c_options)

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.running.close()

    @property
    def seed(self) -> int:
        """The seed as the unsigned 64-bit number that C takes."""
        return int(self.options.seed or 0) % 2**64

    def has_all_states(self) -> bool:
        """True if all states are in memory, so that the state graph can be built."""
        return True

    def finalise(self, exploration: Exploration) -> Exploration:
        """Return the final exploration. Subclasses that save a search add the folder to resume from."""
        return exploration

    def run(self) -> Exploration:
        """Search until every state is expanded, a property is violated, or a budget runs out.

        Raises CannotStart, SpecError for an error in the spec, and InternalError for a bug in Quorate.
        """
        symmetry = NativeSymmetry(self.model, self.symmetry) if self.symmetry else None
        if symmetry is not None:
            symmetry.begun()
        audit = Audit(self.host, symmetry)
        began = time.monotonic()
        for action in faults_of(self.system):
            self.running.call_checked("fault", action)
        stopped = self._supervise(audit)
        seconds = time.monotonic() - began
        if self._reason() in (Reason.EXHAUSTED, Reason.VIOLATED):
            audit.complete()
        return self._exploration(
            ResultReader(self.running, self.host, symmetry, self.meter), stopped, seconds
        )

    def replay_escapes(self) -> None:
        """Walk at random in generated code, and run in CPython the actions that escape. May raise Outgrown.

        A simulation abandons a behaviour that escapes, and does not say where.
        """
        walks, library, random = self.options.walks, self.model.library, Random(self.seed)
        starts = [listed.words for listed in library.initials() if listed.bound == 0]
        choices, depth = starts, walks.depth if walks else 0
        for step in range(1, min(walks.behaviours * depth, MAX_REPLAYED) + 1) if walks and starts else ():
            words = random.choice(choices)
            transitions = library.successors(words)
            for action in {transition.action for transition in transitions if transition.bound < 0}:
                # The simulation did not get there, or has said that it may hide one.
                with suppress(SpecError):
                    list(self.host.transitions(words, action))
            choices = [transition.words for transition in transitions if transition.bound == 0]
            choices = choices if choices and step % depth else starts

    def _reason(self) -> Reason:
        return Reason(self.running.call("reason"))

    def _number_predicates(self) -> Predicates:
        """Pair each predicate to check with its number in the generated code."""

        def numbered(
            names: tuple[str, ...], predicates: tuple[Predicate, ...]
        ) -> tuple[tuple[int, Predicate], ...]:
            return tuple((names.index(predicate.name), predicate) for predicate in predicates)

        return Predicates(
            numbered(self.model.always, self.checks.always),
            numbered(self.model.steps, self.checks.steps),
            numbered(self.model.sometimes, self.checks.sometimes),
        )

    def _c_options(self, predicates: Predicates) -> Options:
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
            swarm=int(walks is not None and walks.swarm),
            always=masks(predicates.always),
            step=masks(predicates.steps),
            sometimes=masks(predicates.sometimes),
            deadlock=int(self.checks.deadlock),
            keep_going=int(options.keep_going),
            symmetry=int(self.symmetry is not None),
            level_states=max_states if budget.whole_levels else 0,
        )

    def _supervise(self, audit: Audit) -> Diagnostic | None:
        """Start the search and supervise it until it finishes. Return the stop reason if Python stopped it."""
        running = self.running
        stopped: Diagnostic | None = None
        began = time.monotonic()
        running.call_checked("start")
        while (status := running.wait(POLL_MS)) is not Status.FINISHED:
            if status is Status.NEEDS_HOST:
                try:
                    if self._reason() is Reason.STATES:
                        self._extend()
                    self.host.answer(running)
                except OutOfBudget as error:
                    running.call_checked("leave")
                    return stopped or error.reason
                running.call_checked("resume")
            now = time.monotonic()
            if stopped is None:
                audit.run_until(now + POLL_MS / 1000, now - began)
                stopped = self._poll_budgets()
        return stopped

    def _extend(self) -> None:
        """Ask for a larger budget, after the level that has used it up."""
        extend = self.meter.budget.extend
        if extend is not None and (budget := extend(self.running.levels()[0])) is not None:
            self.meter.budget = budget
            self.running.call_checked("extend", _c_limit(budget.max_states))

    def _poll_budgets(self) -> Diagnostic | None:
        """Report progress and check the budgets when due. If one has run out, stop the search and return why."""
        if (limit := self.meter.budget.max_escapes) is not None and self.host.escaped.total() > limit:
            self.running.call("stop")
            return Diagnostic(StopReason.STATE_LIMIT, f"the budget of {limit} steps in CPython ran out")
        if not self.meter.due():
            return None
        progress = self.running.progress()
        self.meter.level_done = level_fraction(progress)
        reason = self.meter.look(progress.states, progress.generated, progress.depth, progress.queue)
        if reason is not None:
            self.running.call("stop")
        else:
            self.on_poll()
        return reason

    def _exploration(self, outcome: ResultReader, stopped: Diagnostic | None, seconds: float) -> Exploration:
        reason, counts = self._reason(), self.running.counts()
        if reason is Reason.INITIAL_ESCAPED:
            raise self._cannot_start()
        if reason is Reason.EXHAUSTED and counts.generated == 0:
            self._require_initial_state()
        violations = outcome.violations(deadlock=self.checks.deadlock)
        levels, complete_depth = self.running.levels()
        return Exploration(
            distinct=counts.distinct,
            generated=counts.generated,
            depth=counts.depth,
            seconds=seconds,
            violations=violations,
            reached=outcome.reached(traces=self.options.witnesses),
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
        """Return the error for initial states that generated code cannot compute.

        Raises SpecError instead if the spec is at fault.
        """
        with suppress(OutOfBudget):
            for state in self.system.initial():
                self.meter.poll()
                fault = self.system.fault(state, None)
                if fault is not None:
                    raise self.system.not_in_type(fault, state, None, -1, ())
        return CannotStart()

    def _require_initial_state(self) -> None:
        """Raise SpecError if there is no initial state, because every property would hold vacuously."""
        if (state := next(iter(self.system.initial()), None)) is not None:
            raise InternalError(f"generated code does not produce the initial state {state!r}")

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
                raise InternalError(f"a native search ended with an unexpected reason ({reason.name})")

    def _compaction(self, counts: Counts) -> Compaction | None:
        """Bound the probability that hash compaction missed a state. `table.c` derives the formula."""
        bits = self.options.compact_bits
        if bits is None:
            return None
        collision_probability = (2**bits + 2) / 4**bits
        return Compaction(bits, min(1.0, counts.compared * collision_probability))

    def _represented(self, counts: Counts) -> int | None:
        """Return the total size of the stored orbits, or None without symmetry or if it overflows 128 bits."""
        return None if self.symmetry is None or counts.saturated else counts.represented
