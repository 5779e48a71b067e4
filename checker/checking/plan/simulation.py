"""The simulation stage of a check: runs a cluster beyond its bounds, and checks its invariants, lemmas and goals.

A pass is only a sample. A counterexample is not: it is shortened, and replayed by the reference engine.
The budget counts steps, and the runs are seeded, so the outcome is the same on every machine.

Node classes get ten times as many steps as other clusters, because the simulator runs their methods directly, and ten
times that once it has compiled them. A model loses both if it overrides one of the standard actions, or has a
method of its own called `receive`, `timeout`, `request` or `start`.

A finding is only a note if it needs more crashes than the spec declares, or more nodes although its quorums
have a fixed size.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from copy import deepcopy
from functools import partial
from itertools import filterfalse
from typing import Any

from attrs import define, evolve

from checker.checking.plan.budgets import (
    COMPILED_STEPS,
    FEWER_NODES_STEPS,
    FIRST_STEPS,
    IN_PLACE_SUSPICION,
    IN_PLACE_WEIGHTS,
    LONG_BOUNDS,
    LONG_REQUESTS,
    LONG_RUNS,
    NUMBERS_WEIGHT,
    STEPS,
    SUSPICION,
    WEIGHTS,
)
from checker.checking.plan.larger_instances import list_declared, list_free, list_sorts, raise_bounds
from checker.checking.plan.lifted_bounds import Use, clamp, classify_constants, lift
from checker.checking.plan.recheck import format_constants
from checker.checking.plan.simulated_bounds import LIMITS, Bounds
from checker.checking.plan.simulated_instances import (
    Setting,
    add_second_string,
    find_size_constant,
    list_settings,
)
from checker.checking.plan.simulated_traces import Reporter, Unconfirmed
from checker.engine.search.budget import INTERRUPTED
from checker.engine.search.options import CheckOptions
from checker.engine.search.system import OutOfBudget
from checker.engine.simulation.cluster import MAX_VALUES, RAISES, SimulatedModel, Violated
from checker.engine.simulation.in_place import can_run_in_place
from checker.engine.simulation.library import MAX_IN_FLIGHT, find_schedulers
from checker.engine.simulation.long_runs import LongRuns
from checker.engine.simulation.runs import Runs, Stalled
from checker.frontend.declared import Property
from checker.frontend.reader import declare_written, has_processes
from checker.lang.bounds import SAMPLE_CONSTANTS
from checker.lang.cluster import Cluster
from checker.lang.consistency import list_consistency_models
from checker.lang.errors import CallError, SpecError, counted
from checker.lang.goals import Goal, list_applicable_goals, list_goals
from checker.lang.guesses import guesses_for
from checker.lang.hints import type_arguments
from checker.lang.model import Model, TooManyValues, constants_of, listing_at_most
from checker.lang.node_handlers import TIME_LEMMA, parts_of
from checker.lang.wrappers import as_written
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode
from checker.result.larger import Sample, WithLarger
from checker.result.result import Evidence, PropertyResult, Result, Verdict

SIMULATED = ("always", "step", "lemma")
"""The kinds of property that it checks, apart from goals."""

MAX_CRASHES, MAX_REQUESTS, MAX_SAMPLE = 9, 9, 20

Limits = Sequence[tuple[int, int]]


def can_simulate(model: object) -> bool:
    """True for a cluster whose messages arrive through the standard action."""
    is_standard = getattr(type(model), "network_delivers", None) is Cluster.network_delivers
    return isinstance(model, Cluster) and is_standard and not has_processes(model)


@define
class Subject:
    """A setting, its share of the budget, and its runs with lifted bounds. It gets no more once it `is_done`."""

    setting: Setting
    share: float
    runs: Runs
    limits: Limits
    """The part of `LIMITS` that starts with those of the runs."""
    is_done: bool = False


class Simulation:
    """Simulates a model for the named invariants and for `goals`. It may change the constants that are `free`.

    A counterexample that needs more crashes than the spec declares is only a note. Without the option `explains`, an
    exception that can be replayed ends the runs at once, and a counterexample keeps the bounds that are free.
    """

    def __init__(
        self,
        model: Model[Any],
        names: Collection[str],
        goals: Mapping[str, Goal],
        options: CheckOptions,
        free: bool | Collection[str],
    ) -> None:
        self._shortens = options.explains or not parts_of(type(model))
        self._model, self._names, self._selected, self._options = model, names, dict(goals), options
        # An ending pursues the goals in turn, and one may need the requests of another. So all are pursued, or a verdict
        # would depend on the selection.
        declared = list_applicable_goals(model) if goals.keys() & list_goals(type(model)).keys() else {}
        self._goals = declared | self._selected
        self._free, self._meter = list_free(model, free), options.start_meter()
        self._meter.walking = True
        # Even a bound that the user has fixed must not look like the end of progress.
        uses = {
            name: use
            for name, use in classify_constants(model, constants_of(model)).items()
            if name in self._free or use is Use.STATE
        }
        self._bounds = Bounds(model, uses)
        settings = list_settings(model, list_declared(model, free), uses, self._free)
        self._settings = self._choose_settings(settings) if can_simulate(model) else []
        self._subjects: list[Subject] = []
        self._has_any_crashes, self._in_place = "crashes" in self._free, False
        self.ignored_requests: Collection[str] = ()
        """The names of classes of request that clients do not make."""
        self._diagnostics: dict[str, Diagnostic] = {}  # one for each cause
        self._is_cut_short = False  # by a limit, or by a finding that cannot be replayed
        self.is_complete = False
        """True once `run` has spent its whole budget without a counterexample."""

    def _choose_settings(self, settings: list[Setting]) -> list[Setting]:
        return add_second_string(settings, self._model, self._free)

    def _count_requests(self, limit: int) -> int:
        monitors = list_consistency_models(type(self._model)).values()
        return min([limit, *(each.max_simulated for each in monitors)])

    def run(self, steps: int = STEPS, *, ignores_errors: bool = False) -> Result | None:
        """Spend the budget, or return the first counterexample. Raises SpecError and OutOfBudget."""
        self._in_place = bool(self._names) and can_run_in_place(self._model)  # goals need whole states
        self._start()
        if ignores_errors:
            for each in self._subjects:
                each.runs.ignore_errors()
        suspicion = IN_PLACE_SUSPICION if self._in_place else SUSPICION
        while active := [each for each in self._subjects if not each.is_done]:
            is_suspect = any(each.runs.broken or each.runs.error for each in active if each.setting.is_meant)
            spent = sum(each.runs.cost for each in active)  # the others get what a dropped setting has cost
            raising = next((each for each in active if each.runs.error), None)
            if self._meter.due() and self._meter.look(0, sum(each.runs.steps for each in active), 0, 0):
                self._is_cut_short = True
                break
            if spent < steps * (suspicion if is_suspect else 1):
                finder = min(active, key=lambda each: each.runs.cost / each.share)
                self._compile_if_worthwhile(finder, steps * finder.share / sum(x.share for x in active))
                if (result := self._run_once(finder, is_suspect=is_suspect)) is not None:
                    return self._reduce_nodes(finder, result) if self._shortens else result
            elif raising and raising.runs.error:
                result = self._examine(raising, raising.runs.error)
            else:
                break
            if result is not None:
                return result
        if subject := next(
            (each for each in self._subjects if each.runs.broken and each.setting.is_meant), None
        ):
            self._warn_of_broken_proof(subject)
        self.is_complete = not self._is_cut_short
        return None

    def run_long(self) -> Result | None:
        """After `run`, take a few runs that pass a threshold, such as the size of a cache. Raises SpecError and OutOfBudget.

        They have too many requests to check goals or consistency models.
        """
        settings = [x.setting for x in self._subjects if x.setting.is_meant and not x.setting.numbers]
        uses = {name: use for name, use in self._bounds.uses.items() if name in self._free}
        if not (settings and self._in_place and "requests" in uses and find_schedulers()):
            return None
        base: Any = raise_bounds(self._model, min(settings, key=lambda x: abs(x.nodes - 3)).constants)
        try:
            model = _raise_each(base, lift(base, uses, LONG_BOUNDS, LONG_REQUESTS))
            runs = LongRuns(self._instantiate(model, without=list_consistency_models(type(model))))
        except SpecError, CallError:
            return None
        confine, seed = (
            runs.instance.declaration.guard.call,
            f"{self._options.seed or 0} {len(self._settings)}",
        )
        for index in range(LONG_RUNS):
            try:
                with listing_at_most(MAX_VALUES):
                    violation = confine(runs.take, f"{seed} long {index}")
                    if violation is None or confine(self._bounds.is_artefact, runs.instance, violation):
                        continue
            except TooManyValues:
                return None
            return self._report_long(runs.instance, violation)
        return None

    def _report_long(self, instance: SimulatedModel, violation: Violated) -> Result | None:
        """The bounds stay as they are, because lowering one takes a dozen replays."""
        reporter = Reporter(self._model, instance, {}, self._free, self._options, self._shortens)
        try:
            outcome = reporter.report(violation).outcome
        except Unconfirmed as reason:
            text = f"{_describe(violation.name)} in a simulated run that cannot be replayed. {reason}"
            self._diagnostics["long run"] = Diagnostic(NoteCode.BEYOND_CLAIMS, text)
            return None
        if isinstance(outcome, SpecError):
            raise outcome
        return outcome

    def _compile_if_worthwhile(self, subject: Subject, steps: float) -> None:
        """The first runs in CPython find the shallow mistakes, and show which values the guessed types need."""
        if steps >= COMPILED_STEPS and subject.runs.cost >= FIRST_STEPS and self._options.engine != "python":
            subject.runs.compile(steps)

    def repeat_novel_runs(self, is_done: Callable[[], bool]) -> None:
        """Let CPython run the lines that only compiled code has run, until it `is_done`."""
        for each in self._subjects:
            with suppress(TooManyValues):
                each.runs.instance.declaration.guard.call(each.runs.repeat_novel_runs, is_done)

    def _reduce_nodes(self, finder: Subject, result: Result) -> Result:
        """Give each smaller size twice the runs that a violation has needed, since a trace with fewer nodes is easier to read."""
        steps = min(max(2 * finder.runs.cost, FEWER_NODES_STEPS[0]), FEWER_NODES_STEPS[1])
        smaller = (x for x in self._subjects if x.setting.nodes < finder.setting.nodes and x.setting.is_meant)
        with suppress(SpecError, OutOfBudget):  # the violation stands
            for each in sorted(smaller, key=lambda each: each.setting.nodes):
                while (
                    not (each.is_done or each.setting.numbers or self._meter.over) and each.runs.cost < steps
                ):
                    if (other := self._run_once(each, is_suspect=False)) is not None:
                        return other
        return result

    def screen_goals(self, steps: int) -> dict[str, int]:
        """Drop each goal as soon as a run misses it. Return how many endings have reached each of the others."""
        for subject in self._rotate(steps, lambda: not self._selected):
            # A goal may raise in a state that it was not written for.
            with suppress(TooManyValues, SpecError):
                if isinstance(finding := self._take(subject, is_suspect=False), Stalled):
                    del self._goals[finding.progress.unmet], self._selected[finding.progress.unmet]
        return {name: sum(each.runs.endings[name] for each in self._subjects) for name in self._selected}

    def visit(
        self,
        around: Callable[[], AbstractContextManager[None]],
        is_done: Callable[[], bool],
        steps: int = STEPS // 2,
        *,
        in_place: bool = False,
    ) -> None:
        """Take runs for their side effects, each inside a context. They have only the faults that the spec allows."""
        self._in_place = in_place and can_run_in_place(self._model)
        for subject in self._rotate(steps, is_done):
            subject.runs.forbid_duplicates()
            with suppress(TooManyValues), around():
                self._take(subject, is_suspect=False)

    def _rotate(self, steps: int, is_done: Callable[[], bool]) -> Iterator[Subject]:
        if not is_done():
            self._start()
        while (
            self._subjects and not is_done() and (spent := sum(x.runs.steps for x in self._subjects)) < steps
        ):
            if self._meter.due() and self._meter.look(0, spent, 0, 0):
                raise OutOfBudget(INTERRUPTED)
            yield min(self._subjects, key=lambda each: each.runs.steps / each.share)

    def list_diagnostics(self) -> list[Diagnostic]:
        """Return the warnings, and the notes about violations outside what the spec claims."""
        diagnostics = list(self._diagnostics.values())
        if self._subjects and find_schedulers() is None:
            text = "without a C compiler, the simulator takes only a few random steps, which miss most deep bugs."
            diagnostics.append(Diagnostic(NoteCode.NATIVE_UNAVAILABLE, text))
        if obstacle := next(filter(None, (each.runs.compilation.obstacle for each in self._subjects)), ""):
            text = f"the simulator took a tenth of its usual steps, because it could not compile them: {obstacle}."
            diagnostics.append(Diagnostic(NoteCode.SLOW_PATH, text))
        unchecked = (goal.name for goal in self.list_goal_results() if not goal.holds)
        for name in filterfalse(self._diagnostics.__contains__, unchecked):
            reason = "No simulated run has ended with a quorum, a request to spare and a quiet network."
            reason = (
                reason
                if self._subjects
                else "The simulator needs the standard `network_delivers`, and no processes."
            )
            text = f"the goal `{name}` was not checked. {reason}"
            diagnostics.append(Diagnostic(WarningCode.GOAL_NOT_CHECKED, text, name=name))
        commands = [command for each in self._subjects[:1] for command in each.runs.instance.list_commands()]
        for name, goal in self._selected.items():
            if goal.matching and not any(hasattr(command, goal.matching) for command in commands):
                text = f"the goal `{name}` counted any reply. No request has the field `{goal.matching}`."
                diagnostics.append(Diagnostic(WarningCode.GOAL_NOT_CHECKED, text, name=name))
            if any(name in each.runs.flooded for each in self._subjects if each.setting.is_meant):
                text = (
                    f"the goal `{name}` may be violated. In some endings the nodes kept answering each other, until "
                    f"over {MAX_IN_FLIGHT} more messages were in flight. Look for handlers that broadcast in reply to a broadcast."
                )
                diagnostics.append(Diagnostic(WarningCode.GOAL_NOT_CHECKED, text, name=name))
            if any(name in each.runs.mismatched for each in self._subjects):
                text = (
                    f"the goal `{name}` counted a reply with another `id` than its request. If that field identifies "
                    'a request, mark it `RequestId`, or write Goal.answers(matching="id").'
                )
                diagnostics.append(Diagnostic(WarningCode.GOAL_NOT_CHECKED, text, name=name))
        return diagnostics

    def list_attempts(self) -> list[WithLarger]:
        """Return what has been covered in each setting."""
        attempts = []
        for each in (x for x in self._subjects if x.runs.instance.starts and not x.setting.numbers):
            sample = Sample(self._options.seed or 0, each.runs.count, each.runs.steps, 0, each.setting.nodes)
            attempts.append(WithLarger(each.setting.constants, "sampled", sample=sample))
        return attempts

    @property
    def lifted(self) -> frozenset[str]:
        """The constants that the runs raise on their own."""
        return frozenset(self._bounds.uses)

    def list_goal_results(self) -> list[PropertyResult]:
        """Return the result of each goal, if none is violated."""
        endings = sum((each.runs.endings for each in self._subjects), Counter[str]())
        return [
            PropertyResult(
                name,
                "temporal",
                goal.doc,
                Verdict(Evidence.SAMPLED if endings[name] else Evidence.UNKNOWN),
                f"reached in {counted(endings[name], 'fault-free ending')}",
                accepts_samples=True,
            )
            for name, goal in self._selected.items()
        ]

    def _start(self) -> None:
        """Prepare the runs of each setting that the model accepts."""
        sizes = Counter(setting.nodes for setting in self._settings if not setting.numbers)
        weights = IN_PLACE_WEIGHTS if self._in_place else WEIGHTS
        self._subjects = [
            Subject(
                setting,
                NUMBERS_WEIGHT if setting.numbers else weights.get(setting.nodes, 1) / sizes[setting.nodes],
                *prepared,
            )
            for setting in self._settings
            if (prepared := self._prepare(setting, LIMITS))
        ]

    def _restart(self, subject: Subject, limits: Limits) -> None:
        if prepared := self._prepare(subject.setting, limits):
            subject.runs, subject.limits = prepared
        else:
            subject.limits, subject.is_done = (), True

    def _prepare(self, setting: Setting, limits: Limits) -> tuple[Runs, Limits] | None:
        """Return runs with the first of the limits that the model accepts, and the limits from there on."""
        base: Any = raise_bounds(self._model, (*setting.constants, *setting.numbers))
        for index, (state, requests) in enumerate(() if base is None else limits):
            constants = lift(base, self._bounds.uses, state, self._count_requests(requests))
            if base.crashes and base.restarts and self._has_any_crashes:
                constants["crashes"] = max(base.crashes, MAX_CRASHES)
            with suppress(SpecError, CallError):
                model = _raise_each(base, constants)
                return self._create_runs(model, {} if setting.numbers else self._goals), limits[index:]
        return None

    def _create_runs(self, model: Any, goals: Mapping[str, Goal], commands: Sequence[Any] = ()) -> Runs:
        instance = self._instantiate(model)
        duplicating = not (model.fifo or model.duplicating) and raise_bounds(model, (("duplicating", True),))
        claimed = filter(self._is_claimed, instance.declaration.lemmas)
        lemmas = list(claimed) if self._options.properties is None else []
        samples = [(name, MAX_SAMPLE) for name in SAMPLE_CONSTANTS.values() if hasattr(model, name)]
        data = {
            name: getattr(model, name) + MAX_REQUESTS
            for name, use in self._bounds.uses.items()
            if use is Use.DATA and not list_sorts(type(model), name)
        }
        samples += clamp(model, data).items()
        if samples and goals and (richer := raise_bounds(model, tuple(samples))):
            with suppress(SpecError, CallError):
                instance.spare_commands = self._instantiate(richer).list_commands()
        other = self._instantiate(duplicating) if duplicating else instance
        if self.ignored_requests:
            commands = [x for x in instance.list_commands() if type(x).__name__ not in self.ignored_requests]
            instance.spare_commands = ()
        for each in (instance, other) if commands else ():
            each.limit_commands(commands)
        return Runs(instance, other, goals, lemmas, in_place=self._in_place, explains=self._options.explains)

    def _instantiate(self, model: Model[Any], without: Collection[str] = ()) -> SimulatedModel:
        declaration = declare_written(model, deepcopy(guesses_for(type(model), constants_of(self._model))))
        properties = (x for x in (*declaration.properties, *declaration.lemmas) if x.kind != "sometimes")
        instance = SimulatedModel(
            declaration, [x for x in properties if x.name in self._names and x.name not in without]
        )
        instance.poll = self._poll
        return instance

    def _poll(self) -> None:
        """Unlike the meter's own, this reads nothing that a sandbox forbids."""
        if self._meter.seconds_left() == 0:
            raise OutOfBudget(INTERRUPTED)

    def _run_once(self, subject: Subject, *, is_suspect: bool) -> Result | None:
        try:
            finding = self._take(subject, is_suspect=is_suspect)
        except TooManyValues:
            self._restart(subject, subject.limits[1:])
            return None
        return None if finding is None else self._examine(subject, finding)

    def _take(self, subject: Subject, *, is_suspect: bool) -> Violated | Stalled | None:
        """Take a run, and return its finding unless a bound has caused that."""
        runs, seed = subject.runs, f"{self._options.seed or 0} {self._settings.index(subject.setting)}"
        confine = runs.instance.declaration.guard.call
        runs.load_if_due()
        with listing_at_most(MAX_VALUES):
            finding: Violated | Stalled | None = confine(partial(runs.take, is_suspect=is_suspect), seed)
            if isinstance(finding, Stalled) and not confine(
                self._bounds.is_stuck_anyway, runs.instance, finding
            ):
                runs.excuse_stall()
                return None
            if isinstance(finding, Stalled) and finding.progress.unmet not in self._selected:
                self._goals.pop(finding.progress.unmet, None)  # another instance may have missed it meanwhile
                return None
            if isinstance(finding, Violated) and confine(self._bounds.is_artefact, runs.instance, finding):
                return None
        return finding

    def _is_claimed(self, lemma: Property) -> bool:
        """False for a lemma that a layer with other states or messages has merely inherited, or that always holds."""
        if lemma.name == TIME_LEMMA:
            return False
        cls, function = type(self._model), as_written(lemma.function)
        owners = (
            x
            for x in reversed(cls.__mro__)
            if issubclass(x, Cluster) and getattr(x, lemma.name, 0) is function
        )
        return type_arguments(next(owners, cls), Cluster) == type_arguments(cls, Cluster)

    def _examine(self, subject: Subject, outcome: Violated | Stalled) -> Result | None:
        """Return a counterexample that counts. Say why any other does not, and keep it from being found again."""
        setting, reporter = subject.setting, self._start_report(subject)
        name = outcome.name if isinstance(outcome, Violated) else outcome.progress.unmet
        what = _describe(name)
        if not setting.is_meant:
            size = f"{find_size_constant(self._model)}={setting.nodes}"
            text = f"with {size}, {what} in a simulated run. If the spec is meant for that size, add @tolerates({size})."
            self._diagnostics["size"] = Diagnostic(NoteCode.BEYOND_CLAIMS, text)  # the smallest comes last
            self._subjects = [each for each in self._subjects if each.setting.nodes < setting.nodes]
            return None
        try:
            finding = (
                reporter.report(outcome) if isinstance(outcome, Violated) else reporter.report_stall(*outcome)
            )
        except Unconfirmed as reason:
            text = f"{what} in a simulated run that cannot be replayed. {reason}"
            self._diagnostics[name] = Diagnostic(WarningCode.BEHAVIOURS_ABANDONED, text)
            if name.startswith(RAISES) and not self._options.explains:
                subject.runs.ignore_errors()  # the rest of the budget may still find a violation
            else:
                subject.is_done = self._is_cut_short = True
            return None
        constants = dict(finding.constants)
        has_more_crashes = constants.get("crashes", 0) > self._get_declared(setting)["crashes"]
        if has_more_crashes:
            self._has_any_crashes = False
            for each in self._subjects:
                self._restart(each, each.limits)
        elif not constants.keys() <= set(self._free):
            subject.is_done = True
        elif isinstance(finding.outcome, SpecError):
            raise finding.outcome
        else:
            return finding.outcome
        text = f"beyond the {'crashes that the spec declares' if has_more_crashes else 'given constants'}, {what}: with {format_constants(finding.constants)}."
        self._diagnostics.setdefault(name, Diagnostic(NoteCode.BEYOND_CLAIMS, text))
        return None

    def _get_declared(self, setting: Setting) -> dict[str, Any]:
        return constants_of(self._model) | dict(setting.constants)

    def _start_report(self, subject: Subject) -> Reporter:
        declared = self._get_declared(subject.setting)
        bounds = (name for name in self._bounds.uses if self._options.explains or name not in self._free)
        least = {name: min(declared[name], getattr(self._model, name)) for name in ("crashes", *bounds)}
        return Reporter(self._model, subject.runs.instance, least, self._free, self._options, self._shortens)

    def _warn_of_broken_proof(self, subject: Subject) -> None:
        broken, instance = subject.runs.broken, subject.runs.instance
        assert broken is not None
        reporter = evolve(
            self._start_report(subject), instance=instance.focus(broken.name, instance.declaration.lemmas)
        )
        with suppress(Unconfirmed):
            constants = reporter.report(broken).constants
            text = (
                f"the proof is broken: the lemma `{broken.name}` is false in a simulated run with "
                f"{format_constants(constants) or 'these constants'}. The protocol may still be safe. `quorate prove --property NAME` "
                "shows whether a property depends on the lemma."
            )
            if dict(constants).get("crashes", 0) <= self._get_declared(subject.setting)["crashes"]:
                self._diagnostics[broken.name] = Diagnostic(WarningCode.BROKEN_PROOF, text, name=broken.name)


def _raise_each(model: Any, constants: dict[str, Any]) -> Any:
    """Return the model with those of the constants that it accepts."""
    for pair in clamp(model, constants).items():
        model = raise_bounds(model, (pair,)) or model
    return model


def _describe(finding: str) -> str:
    return f"the spec {finding}" if finding.startswith(RAISES) else f"`{finding}` is violated"
