"""The simulation stage of a check: runs a cluster beyond its bounds, and checks its invariants, lemmas and goals.

A pass is only a sample. A counterexample is not: it is shortened, and replayed by the reference engine.
Half of the runs may duplicate messages although the spec does not allow it. Any message can then arrive very late,
without the run having to hold back just that one. Such a counterexample counts if it needs no second delivery.

The budget counts steps, and the runs are seeded, so the outcome is the same on every machine.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from random import Random
from typing import Any

from attrs import define, evolve, field

from checker.checking.larger_instances import covers, list_declared, list_free
from checker.checking.lifted_bounds import Use, clamp, classify_constants, lift
from checker.checking.recheck import format_constants
from checker.checking.simulated_instances import Setting, drop_bounds, find_size_constant, list_settings
from checker.checking.simulated_traces import Reporter, Unconfirmed
from checker.checking.wide_walks import raise_bounds
from checker.diagnostics import Diagnostic, NoteCode, WarningCode
from checker.explore.options import CheckOptions
from checker.frontend.declarations import Property, declare_written, has_processes
from checker.lang.cluster import Cluster
from checker.lang.errors import CallError, SpecError, counted
from checker.lang.goals import Goal
from checker.lang.guesses import guesses_for
from checker.lang.hints import type_arguments
from checker.lang.model import Model, TooManyValues, constants_of, listing_at_most
from checker.lang.wrappers import as_written
from checker.result.larger import Larger, Sample, WithLarger
from checker.result.result import Evidence, PropertyResult, Result, Verdict
from checker.simulation.cluster import (
    MAX_VALUES,
    RAISES,
    ClusterNodes,
    Instance,
    OutOfBounds,
    Trace,
    Violated,
)
from checker.simulation.progress import Progress, choose_group, count_usable_requests
from checker.simulation.scheduler import TURNS, Run
from checker.simulation.shortening import drop_duplicates, repeat

STEPS, SUSPICION = 40_000, 5
"""The budget of the stage. It is multiplied once a lemma is broken or the spec raises, since a bug is then likely."""

SIMULATED = ("always", "step", "lemma")
"""The kinds of property that it checks, apart from goals."""

WEIGHTS = {3: 4, 5: 4}
"""How the budget is shared between the sizes. Any other size has the weight 1."""

LIMITS = ((24, 9), (6, 4), (0, 0))
"""How far bounds and requests are raised. The later pairs are for a spec that rejects the earlier ones."""

MAX_CRASHES, MAX_SETBACKS = 9, 4
"""Maximum number of crashes in a run, and of exceptions, or counterexamples that need a duplicate, that are followed up."""

LEMMA_STATES, LEMMA_BRANCHES, ERROR_BRANCHES = 2, 3, 40
"""In how many states of a run lemmas are checked, and how many short runs start where one is false or a step raises."""


def can_simulate(model: object) -> bool:
    """True for a cluster whose messages arrive through the standard action."""
    is_standard = getattr(type(model), "network_delivers", None) is Cluster.network_delivers
    return isinstance(model, Cluster) and is_standard and not has_processes(model)


@define
class _Subject:
    """A setting with its lifted instance, its share of the budget, and what has been run in it."""

    setting: Setting
    share: float
    limits: Sequence[tuple[int, int]] = LIMITS
    instance: Instance = field(init=False)
    duplicating: Instance = field(init=False)
    runs: int = 0
    steps: int = 0


class Simulation:
    """Simulates a model for the named invariants and for `goals`. It may change the constants that are `free`.

    A counterexample that needs more crashes than the spec declares does not count, and is kept `with_more_crashes`.
    """

    def __init__(
        self,
        model: Model[Any],
        names: Collection[str],
        goals: Mapping[str, Goal],
        options: CheckOptions,
        free: bool | Collection[str],
    ) -> None:
        self._model, self._names, self._goals, self._options = model, names, goals, options
        self._free, self._meter = list_free(model, free), options.start_meter()
        self._meter.walking = True
        # Even a bound that the user has fixed must not look like the end of progress.
        self._uses = {
            name: use
            for name, use in classify_constants(model, constants_of(model)).items()
            if name in self._free or use is Use.STATE
        }
        settings = list_settings(model, list_declared(model, free), self._uses, self._free)
        sizes = Counter(setting.nodes for setting in settings)
        self._subjects = [_Subject(each, WEIGHTS.get(each.nodes, 1) / sizes[each.nodes]) for each in settings]
        self._endings: Counter[str] = Counter()
        self._broken: tuple[_Subject, Property, Trace] | None = None
        self._duplicates = self._errors = 0
        self._error: tuple[_Subject, Violated] | None = None
        self._diagnostics: dict[str, Diagnostic] = {}  # one for each cause
        self.with_more_crashes: Result | None = None

    def run(self, steps: int = STEPS) -> Result | None:
        """Spend the budget, or return the first counterexample. Raises SpecError and OutOfBudget."""
        for subject in self._subjects:
            self._prepare(subject)
        while active := [each for each in self._subjects if each.share]:
            spent = sum(each.steps for each in self._subjects)
            if spent >= steps * (SUSPICION if self._broken or self._error else 1) or (
                self._meter.due() and self._meter.look(0, spent, 0, 0)
            ):
                break
            subject = min(active, key=lambda each: each.steps / each.share)
            try:
                with listing_at_most(MAX_VALUES):
                    if (result := self._run_once(subject)) is not None:
                        return result
            except TooManyValues:
                subject.limits = subject.limits[1:]
                self._prepare(subject)
        if self._error is not None and (result := self._examine(*self._error)) is not None:
            return result
        if self._broken is not None and self._broken[0].setting.is_meant:
            self._warn_of_broken_proof(*self._broken)
        return None

    def list_diagnostics(self) -> list[Diagnostic]:
        """Return the warnings, and the notes about violations outside what the spec claims."""
        diagnostics = list(self._diagnostics.values())
        for name in (
            name for name in self._goals if not self._endings[name] and name not in self._diagnostics
        ):
            text = f"the goal `{name}` was not checked. No simulated run has ended with a quorum and a request to spare."
            diagnostics.append(Diagnostic(WarningCode.GOAL_NOT_CHECKED, text, name=name))
        if (result := self.with_more_crashes) is not None:
            constants = format_constants(result.larger_bounds[-1].constants)
            text = f"with more crashes than the spec declares, `{result.violated[0].name}` is violated: {constants}."
            diagnostics.append(Diagnostic(NoteCode.BEYOND_CLAIMS, text))
        return diagnostics

    def list_attempts(self) -> list[WithLarger]:
        """Return what has been covered in each setting."""
        seed, subjects = (
            self._options.seed or 0,
            (each for each in self._subjects if each.share and each.runs),
        )
        return [
            WithLarger(
                x.setting.constants, "sampled", sample=Sample(seed, x.runs, x.steps, 0, x.setting.nodes)
            )
            for x in subjects
        ]

    def has_covered(self, larger: Larger) -> bool:
        """True if there have been runs with the nodes and the faults of an instance."""
        constants = drop_bounds(larger, self._uses)
        return any(covers(self._model, attempt.constants, constants) for attempt in self.list_attempts())

    def list_goal_results(self) -> list[PropertyResult]:
        """Return the result of each goal, if none is violated."""
        return [
            PropertyResult(
                name,
                "temporal",
                goal.doc,
                Verdict(Evidence.SAMPLED if self._endings[name] else Evidence.UNKNOWN),
                f"reached in {counted(self._endings[name], 'fault-free ending')}",
                accepts_samples=True,
            )
            for name, goal in self._goals.items()
        ]

    def _prepare(self, subject: _Subject) -> None:
        """Lift the bounds of a setting as far as the model accepts."""
        base: Any = raise_bounds(self._model, subject.setting.constants)
        while base is not None and subject.limits:
            constants, model = lift(base, self._uses, *subject.limits[0]), base
            if base.crashes and base.restarts and "crashes" in self._free and self.with_more_crashes is None:
                constants["crashes"] = max(base.crashes, MAX_CRASHES)
            with suppress(SpecError, CallError):
                for pair in clamp(base, constants).items():
                    model = raise_bounds(model, (pair,)) or model
                subject.instance = subject.duplicating = self._instantiate(model)
                if not (model.fifo or model.duplicating) and (
                    other := raise_bounds(model, (("duplicating", True),))
                ):
                    subject.duplicating = self._instantiate(other)
                return
            subject.limits = subject.limits[1:]
        subject.share = 0

    def _instantiate(self, model: Model[Any]) -> Instance:
        declaration = declare_written(model, deepcopy(guesses_for(type(model), constants_of(self._model))))
        properties = (
            each for each in (*declaration.properties, *declaration.lemmas) if each.kind != "sometimes"
        )
        return Instance(declaration, [each for each in properties if each.name in self._names])

    # -- runs --

    def _run_once(self, subject: _Subject) -> Result | None:
        subject.runs += 1
        may_duplicate = subject.runs % (6 if self._broken else 2) != 1 and self._duplicates < MAX_SETBACKS
        instance = subject.duplicating if may_duplicate else subject.instance
        steps, confine = instance.steps, instance.declaration.guard.call
        random = Random(f"{self._options.seed or 0} {subject.setting.constants} {subject.runs}")
        try:
            outcome: Violated | tuple[Progress, Trace] | None = confine(self._play, subject, instance, random)
        except Violated as violation:
            outcome = violation
        subject.steps += max(TURNS[0], instance.steps - steps)
        if isinstance(outcome, Violated) and instance is not subject.instance:
            trace = confine(self._make_real, subject, outcome, [prop for prop, *_ in instance.checks])
            outcome = Violated(outcome.name, trace) if trace else None
        return None if outcome is None else self._examine(subject, outcome)

    def _make_real(
        self, subject: _Subject, violation: Violated, properties: Sequence[Property]
    ) -> Trace | None:
        checked = [prop for prop in properties if prop.name == violation.name]
        duplicating, real = (
            Instance(each.declaration, checked) for each in (subject.duplicating, subject.instance)
        )
        duplicating.drops_errors = real.drops_errors = True
        trace = drop_duplicates(duplicating, real, violation)
        self._duplicates += trace is None
        return trace

    def _play(self, subject: _Subject, instance: Instance, random: Random) -> tuple[Progress, Trace] | None:
        """Take one run, and every other time an ending. Return how to repeat a stall. Raises Violated."""
        if not (start := instance.start(random)):
            subject.share = 0
            return None
        nodes = ClusterNodes(instance, start)
        nodes.requests = count_usable_requests(nodes) if self._goals else instance.model.requests
        try:
            with suppress(OutOfBounds):
                Run(nodes, random).play()
        except Violated as violation:
            if not violation.name.startswith(RAISES):
                raise
            self._follow_error(subject, instance, violation, random)
            return None
        if self._options.properties is None:
            self._check_lemmas(subject, nodes, random)
        if not self._goals or subject.runs % (6 if self._broken else 2) != 1:
            return None
        group = choose_group(nodes, random.choice(list(self._goals.values())), random)
        progress = Progress(self._goals, group, random.getrandbits(32))
        if group and progress.check(instance, nodes.trace) is not None:
            return (progress, nodes.trace) if self._is_stuck_anyway(subject, progress, nodes.trace) else None
        self._endings.update(progress.reached)
        return None

    def _check_lemmas(self, subject: _Subject, nodes: ClusterNodes, random: Random) -> None:
        """A broken lemma is usually a few steps from a violation, so more runs start there."""
        instance, trace = nodes.instance, nodes.trace
        lemmas = (
            [self._broken[1]]
            if self._broken
            else [x for x in instance.declaration.lemmas if self._is_claimed(x)]
        )
        latest = sorted(nodes.delays, key=nodes.delays.__getitem__, reverse=True)
        for end in (*latest[: None if self._broken else LEMMA_STATES], len(trace)):
            if (lemma := instance.find_false(lemmas, trace[end - 1].world)) is None:
                continue
            if self._broken is None:
                prefix: Trace | None = trace[:end]
                if instance is not subject.instance:
                    prefix = self._make_real(subject, Violated(lemma.name, trace[:end]), [lemma])
                self._broken = (subject, lemma, prefix) if prefix else None
            self._branch(instance, trace[:end], LEMMA_BRANCHES * bool(self._broken), random)
            return

    def _follow_error(self, subject: _Subject, instance: Instance, error: Violated, random: Random) -> None:
        """An exception is often the symptom of a state from which a property can be violated. That says more."""
        self._errors += 1
        if instance is subject.instance and (self._error is None or not self._error[0].setting.is_meant):
            self._error = subject, error
        instance.drops_errors = True
        self._branch(instance, error.trace[:-1], ERROR_BRANCHES, random)
        instance.drops_errors = self._errors > MAX_SETBACKS

    def _branch(self, instance: Instance, trace: Trace, count: int, random: Random) -> None:
        for _ in range(count):
            with suppress(OutOfBounds):
                Run(ClusterNodes(instance, trace, instance.model.requests), random).play(TURNS[:1])

    def _is_claimed(self, lemma: Property) -> bool:
        """False for a lemma that a layer with other states or messages has merely inherited."""
        cls, function = type(self._model), as_written(lemma.function)
        owners = (
            x
            for x in reversed(cls.__mro__)
            if issubclass(x, Cluster) and getattr(x, lemma.name, 0) is function
        )
        return type_arguments(next(owners, cls), Cluster) == type_arguments(cls, Cluster)

    def _is_stuck_anyway(self, subject: _Subject, progress: Progress, trace: Trace) -> bool:
        """False if a bound may be the cause of a stall: one that is used up, or a limit that was not meant to be raised."""
        declaration, uses = subject.instance.declaration, self._uses
        model = declaration.model
        wider = {
            name: 10 * getattr(model, name)
            for name in uses
            if uses[name] in (Use.STATE, Use.GUARD) or name == "requests"
        }
        given = {name: getattr(self._model, name) for name in uses if uses[name] is Use.GUARD}
        for constants in filter(None, (wider, given)):
            other = Instance(
                evolve(declaration, model=raise_bounds(model, tuple(constants.items())) or model), ()
            )
            try:  # a wider bound may change the shape of a state, and a lower one would not get there
                if progress.check(other, (constants is wider and repeat(other, (), trace)) or trace) is None:
                    return False
            except Violated:
                return False
        return True

    # -- findings --

    def _examine(self, subject: _Subject, outcome: Violated | tuple[Progress, Trace]) -> Result | None:
        """Return a counterexample that counts. Say why any other does not, and keep it from being found again."""
        setting, reporter = subject.setting, self._start_report(subject)
        name = outcome.name if isinstance(outcome, Violated) else outcome[0].unmet
        what = f"the spec {name}" if name.startswith(RAISES) else f"`{name}` is violated"
        if not setting.is_meant:
            size = f"{find_size_constant(self._model)}={setting.nodes}"
            text = f"with {size}, {what} in a simulated run. If the spec is meant for that size, add @tolerates({size})."
            self._diagnostics["size"] = Diagnostic(
                NoteCode.BEYOND_CLAIMS, text
            )  # of the smallest, which comes last
            for each in self._subjects:
                each.share *= each.setting.nodes < setting.nodes
            return None
        try:
            result = (
                reporter.report(outcome) if isinstance(outcome, Violated) else reporter.report_stall(*outcome)
            )
        except Unconfirmed as reason:
            text = f"{what} in a simulated run that cannot be replayed. {reason}"
            self._diagnostics[name] = Diagnostic(WarningCode.BEHAVIOURS_ABANDONED, text)
        else:
            constants = dict(result.larger_bounds[-1].constants)
            if (
                dict(result.constants)["crashes"]
                > (constants_of(self._model) | dict(setting.constants))["crashes"]
            ):
                self.with_more_crashes = result
                for each in self._subjects:
                    self._prepare(each)
                return None
            if constants.keys() <= set(self._free):
                return result
            text = f"beyond the given constants, {what}: with {format_constants(tuple(constants.items()))}."
            self._diagnostics.setdefault(name, Diagnostic(NoteCode.BEYOND_CLAIMS, text))
        subject.share = 0
        return None

    def _start_report(self, subject: _Subject) -> Reporter:
        least = {name: getattr(self._model, name) for name in ("crashes", *self._uses)}
        return Reporter(self._model, subject.instance, least, self._free, self._options)

    def _warn_of_broken_proof(self, subject: _Subject, lemma: Property, trace: Trace) -> None:
        reporter = evolve(
            self._start_report(subject), instance=Instance(subject.instance.declaration, [lemma])
        )
        with suppress(Unconfirmed, SpecError):
            constants = reporter.report(Violated(lemma.name, trace)).larger_bounds[-1].constants
            text = (
                f"the proof is broken: the lemma `{lemma.name}` is false in a simulated run with "
                f"{format_constants(constants) or 'these constants'}. The protocol may still be safe. `quorate prove` "
                "says which properties depend on the lemma."
            )
            self._diagnostics[lemma.name] = Diagnostic(WarningCode.BROKEN_PROOF, text, name=lemma.name)
