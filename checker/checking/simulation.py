"""The simulation stage of a check: runs a cluster beyond its bounds, and checks its invariants, lemmas and goals.

A pass is only a sample. A counterexample is not: it is shortened, and replayed by the reference engine.
The budget counts steps, and the runs are seeded, so the outcome is the same on every machine.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from copy import deepcopy
from functools import partial
from itertools import filterfalse, pairwise
from typing import Any

from attrs import define, evolve, field

from checker.checking.larger_instances import covers, list_declared, list_free, raise_bounds
from checker.checking.lifted_bounds import Use, clamp, classify_constants, lift
from checker.checking.recheck import format_constants
from checker.checking.simulated_instances import Setting, drop_bounds, find_size_constant, list_settings
from checker.checking.simulated_traces import Reporter, Unconfirmed, exceeds_types
from checker.engine.search.budget import INTERRUPTED
from checker.engine.search.options import CheckOptions
from checker.engine.search.system import OutOfBudget
from checker.engine.simulation.cluster import MAX_VALUES, RAISES, Instance, Trace, Violated, list_sends
from checker.engine.simulation.runs import Runs, Stalled
from checker.engine.simulation.shortening import repeat, reproduce
from checker.frontend.declared import Property
from checker.frontend.reader import declare_written, has_processes
from checker.lang.bounds import SAMPLE_CONSTANTS
from checker.lang.cluster import Cluster
from checker.lang.errors import CallError, SpecError, counted
from checker.lang.goals import Goal
from checker.lang.guesses import guesses_for
from checker.lang.hints import type_arguments
from checker.lang.model import Model, TooManyValues, constants_of, listing_at_most
from checker.lang.plain import record_fields
from checker.lang.wrappers import as_written
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode
from checker.result.larger import Larger, Sample, WithLarger
from checker.result.result import Evidence, PropertyResult, Result, Verdict

STEPS, SUSPICION = 40_000, 5
"""The budget of the stage. It is multiplied once a lemma is broken or the spec raises, since a bug is then likely."""

SIMULATED = ("always", "step", "lemma")
"""The kinds of property that it checks, apart from goals."""

WEIGHTS = {3: 4, 5: 4}
"""How the budget is shared between the sizes. Any other size has the weight 1."""

LIMITS = ((24, 9), (6, 4), (0, 0))
"""How far bounds and requests are raised. The later pairs are for a spec that rejects the earlier ones."""

MAX_CRASHES, MAX_SAMPLE = 9, 20


def can_simulate(model: object) -> bool:
    """True for a cluster whose messages arrive through the standard action."""
    is_standard = getattr(type(model), "network_delivers", None) is Cluster.network_delivers
    return isinstance(model, Cluster) and is_standard and not has_processes(model)


@define
class _Subject:
    """A setting, its share of the budget, and its runs with lifted bounds. It gets no more once it `is_done`."""

    setting: Setting
    share: float
    limits: Sequence[tuple[int, int]] = LIMITS
    is_done: bool = False
    runs: Runs = field(init=False)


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
        self._model, self._names, self._goals, self._options = model, names, dict(goals), options
        self._free, self._meter = list_free(model, free), options.start_meter()
        self._meter.walking = True
        # Even a bound that the user has fixed must not look like the end of progress.
        self._uses = {
            name: use
            for name, use in classify_constants(model, constants_of(model)).items()
            if name in self._free or use is Use.STATE
        }
        settings = list_settings(model, list_declared(model, free), self._uses, self._free)
        if not can_simulate(model):
            settings = []
        sizes = Counter(setting.nodes for setting in settings)
        self._subjects = [_Subject(each, WEIGHTS.get(each.nodes, 1) / sizes[each.nodes]) for each in settings]
        self._has_any_crashes = "crashes" in self._free
        self._parameters: set[str] = set()  # guards that have turned out to be part of the protocol
        self._diagnostics: dict[str, Diagnostic] = {}  # one for each cause
        self.with_more_crashes: Result | None = None

    def run(self, steps: int = STEPS) -> Result | None:
        """Spend the budget, or return the first counterexample. Raises SpecError and OutOfBudget."""
        self._subjects = list(filter(self._prepare, self._subjects))
        while active := [each for each in self._subjects if not each.is_done]:
            is_suspect = any(each.runs.broken or each.runs.error for each in active if each.setting.is_meant)
            spent = sum(each.runs.steps for each in active)  # the others get what a dropped setting has cost
            raising = next((each for each in active if each.runs.error), None)
            if self._meter.due() and self._meter.look(0, spent, 0, 0):
                break
            if spent < steps * (SUSPICION if is_suspect else 1):
                result = self._run_once(
                    min(active, key=lambda each: each.runs.steps / each.share), is_suspect=is_suspect
                )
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
        return None

    def screen_goals(self, steps: int) -> dict[str, int]:
        """Drop each goal as soon as a run misses it. Return how many endings have reached each of the others."""
        for subject in self._rotate(steps, lambda: not self._goals):
            with suppress(
                TooManyValues, SpecError
            ):  # a goal may raise in a state that it was not written for
                if isinstance(finding := self._take(subject, is_suspect=False), Stalled):
                    del self._goals[finding.progress.unmet]
        return {name: sum(each.runs.endings[name] for each in self._subjects) for name in self._goals}

    def visit(self, around: Callable[[], AbstractContextManager[None]], is_done: Callable[[], bool]) -> None:
        """Take runs for their side effects, each inside a context. They have only the faults that the spec allows."""
        for subject in self._rotate(STEPS // 2, is_done):
            subject.runs.forbid_duplicates()
            with suppress(TooManyValues), around():
                self._take(subject, is_suspect=False)

    def _rotate(self, steps: int, is_done: Callable[[], bool]) -> Iterator[_Subject]:
        self._subjects = [each for each in self._subjects if not is_done() and self._prepare(each)]
        while (
            self._subjects and not is_done() and (spent := sum(x.runs.steps for x in self._subjects)) < steps
        ):
            if self._meter.due() and self._meter.look(0, spent, 0, 0):
                raise OutOfBudget(INTERRUPTED)
            yield min(self._subjects, key=lambda each: each.runs.steps / each.share)

    def list_diagnostics(self) -> list[Diagnostic]:
        """Return the warnings, and the notes about violations outside what the spec claims."""
        diagnostics = list(self._diagnostics.values())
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
        return diagnostics

    def list_attempts(self) -> list[WithLarger]:
        """Return what has been covered in each setting."""
        attempts = []
        for each in (each for each in self._subjects if each.runs.instance.has_started):
            sample = Sample(self._options.seed or 0, each.runs.count, each.runs.steps, 0, each.setting.nodes)
            attempts.append(WithLarger(each.setting.constants, "sampled", sample=sample))
        return attempts

    def has_covered(self, larger: Larger) -> bool:
        """True if there have been runs with the nodes and the faults of an instance."""
        constants = drop_bounds(larger, self._uses)
        return any(covers(self._model, attempt.constants, constants) for attempt in self.list_attempts())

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
            for name, goal in self._goals.items()
        ]

    def _prepare(self, subject: _Subject) -> bool:
        """Lift the bounds of a setting as far as the model accepts. Return False if it accepts none."""
        base: Any = raise_bounds(self._model, subject.setting.constants)
        while base is not None and subject.limits:
            uses = {name: use for name, use in self._uses.items() if name not in self._parameters}
            constants, model = lift(base, uses, *subject.limits[0]), base
            if base.crashes and base.restarts and self._has_any_crashes:
                constants["crashes"] = max(base.crashes, MAX_CRASHES)
            with suppress(SpecError, CallError):
                for pair in clamp(base, constants).items():
                    model = raise_bounds(model, (pair,)) or model
                instance = self._instantiate(model)
                other = not (model.fifo or model.duplicating) and raise_bounds(
                    model, (("duplicating", True),)
                )
                claimed = filter(self._is_claimed, instance.declaration.lemmas)
                lemmas = list(claimed) if self._options.properties is None else []
                samples = [(name, MAX_SAMPLE) for name in SAMPLE_CONSTANTS.values() if hasattr(model, name)]
                if samples and self._goals and (richer := raise_bounds(model, tuple(samples))):
                    instance.spare_commands = self._instantiate(richer).list_commands()
                subject.runs = Runs(
                    instance, self._instantiate(other) if other else instance, self._goals, lemmas
                )
                return True
            subject.limits = subject.limits[1:]
        subject.is_done = True
        return False

    def _instantiate(self, model: Model[Any]) -> Instance:
        declaration = declare_written(model, deepcopy(guesses_for(type(model), constants_of(self._model))))
        properties = (
            each for each in (*declaration.properties, *declaration.lemmas) if each.kind != "sometimes"
        )
        instance = Instance(declaration, [each for each in properties if each.name in self._names])
        instance.poll = self._poll
        return instance

    def _poll(self) -> None:
        """Unlike the meter's own, this reads nothing that a sandbox forbids."""
        if self._meter.seconds_left() == 0:
            raise OutOfBudget(INTERRUPTED)

    def _run_once(self, subject: _Subject, *, is_suspect: bool) -> Result | None:
        try:
            finding = self._take(subject, is_suspect=is_suspect)
        except TooManyValues:
            subject.limits = subject.limits[1:]
            self._prepare(subject)
            return None
        return None if finding is None else self._examine(subject, finding)

    def _take(self, subject: _Subject, *, is_suspect: bool) -> Violated | Stalled | None:
        """Take a run, and return its finding unless a bound has caused that."""
        runs, seed = subject.runs, f"{self._options.seed or 0} {subject.setting.constants}"
        confine = runs.instance.declaration.guard.call
        with listing_at_most(MAX_VALUES):
            finding: Violated | Stalled | None = confine(partial(runs.take, is_suspect=is_suspect), seed)
            if isinstance(finding, Stalled) and not confine(self._is_stuck_anyway, runs.instance, finding):
                runs.excuse_stall()
                return None
            if isinstance(finding, Violated) and confine(self._is_artefact, runs.instance, finding):
                return None
        return finding

    def _is_claimed(self, lemma: Property) -> bool:
        """False for a lemma that a layer with other states or messages has merely inherited."""
        cls, function = type(self._model), as_written(lemma.function)
        owners = (
            x
            for x in reversed(cls.__mro__)
            if issubclass(x, Cluster) and getattr(x, lemma.name, 0) is function
        )
        return type_arguments(next(owners, cls), Cluster) == type_arguments(cls, Cluster)

    def _vary(self, instance: Instance, constants: Mapping[str, int]) -> Instance:
        """Return an instance with other constants, which need not be within their types."""
        model = (
            raise_bounds(instance.declaration.model, tuple(constants.items())) or instance.declaration.model
        )
        other = Instance(evolve(instance.declaration, model=model), ())
        other.poll, other.spare_commands = self._poll, instance.spare_commands
        return other

    def _only_refuses(self, name: str, instance: Instance, trace: Trace) -> bool:
        """True if a guard is a mere bound. With its own value, the first step that differs must just do less."""
        other = self._vary(instance, {name: getattr(self._model, name)})
        for before, step in pairwise(trace):
            with suppress(Exception):
                taken = other.apply(step.action, before.world, step.arguments) or before._replace(effects=())
                sends, nodes = list(list_sends(taken)), taken.world.nodes
                if step.world is None or (nodes, sends) != (step.world.nodes, list(list_sends(step))):
                    is_held_back = step.world and any(
                        map(_is_behind, nodes.values(), step.world.nodes.values())
                    )
                    return not sends and bool(nodes == before.world.nodes or is_held_back)
        return False

    def _widen(self, instance: Instance) -> dict[str, int]:
        """Return ten times the bounds. That includes any guard that is no longer lifted."""
        names = [
            name for name, use in self._uses.items() if use in (Use.STATE, Use.GUARD) or name == "requests"
        ]
        return {
            name: 10 * max(getattr(instance.model, name), LIMITS[0][0] * (name in self._parameters))
            for name in names
        }

    def _is_artefact(self, instance: Instance, violation: Violated) -> bool:
        """True if a property has failed only because the run has outgrown even the lifted bounds."""
        if not exceeds_types(instance.declaration, violation.trace[-2:]):
            return False
        wider = self._vary(instance, self._widen(instance)).focus(violation.name, instance.properties)
        with suppress(TooManyValues):
            return reproduce(wider, violation.name, (), violation.trace) is None
        return False

    def _is_stuck_anyway(self, instance: Instance, stalled: Stalled) -> bool:
        """False if a bound may be the cause of a stall: one that is used up, or a limit that was not meant to be raised."""
        (progress, trace), wider = stalled, self._widen(instance)
        given = {name: getattr(self._model, name) for name, use in self._uses.items() if use is Use.GUARD}
        for constants in filter(None, (wider, given)):
            other = self._vary(instance, constants)
            try:  # a wider bound may change the shape of a state, and a lower one would not get there
                if progress.check(other, (constants is wider and repeat(other, (), trace)) or trace) is None:
                    return False
            except Violated:
                return False
        return True

    def _examine(self, subject: _Subject, outcome: Violated | Stalled) -> Result | None:
        """Return a counterexample that counts. Say why any other does not, and keep it from being found again."""
        setting, reporter = subject.setting, self._start_report(subject)
        name = outcome.name if isinstance(outcome, Violated) else outcome.progress.unmet
        what = f"the spec {name}" if name.startswith(RAISES) else f"`{name}` is violated"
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
            self._diagnostics[name], subject.is_done = (
                Diagnostic(WarningCode.BEHAVIOURS_ABANDONED, text),
                True,
            )
            return None
        constants, instance = dict(finding.constants), subject.runs.instance
        guards = [
            key for key in constants if self._uses.get(key) is Use.GUARD and isinstance(outcome, Violated)
        ]
        parameters = [
            key
            for key in guards
            if not instance.declaration.guard.call(self._only_refuses, key, instance, outcome.trace)
        ]
        has_more_crashes = constants.get("crashes", 0) > self._get_declared(setting)["crashes"]
        if parameters or has_more_crashes:
            if not parameters and isinstance(finding.outcome, Result) and constants.keys() <= set(self._free):
                self.with_more_crashes = finding.outcome
            self._has_any_crashes &= not has_more_crashes
            self._parameters.update(parameters)
            for each in self._subjects:
                self._prepare(each)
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

    def _start_report(self, subject: _Subject) -> Reporter:
        declared = self._get_declared(subject.setting)
        least = {name: min(declared[name], getattr(self._model, name)) for name in ("crashes", *self._uses)}
        return Reporter(self._model, subject.runs.instance, least, self._free, self._options)

    def _warn_of_broken_proof(self, subject: _Subject) -> None:
        broken, instance = subject.runs.broken, subject.runs.instance
        assert broken is not None
        reporter = evolve(
            self._start_report(subject), instance=instance.focus(broken.name, instance.declaration.lemmas)
        )
        with suppress(Unconfirmed):
            constants = reporter.report(broken).constants
            text = (
                f"the proof is broken: the lemma `{broken.name}` is false in a simulated run with "
                f"{format_constants(constants) or 'these constants'}. The protocol may still be safe. `quorate prove` says "
                "which properties depend on the lemma."
            )
            if dict(constants).get("crashes", 0) <= self._get_declared(subject.setting)["crashes"]:
                self._diagnostics[broken.name] = Diagnostic(WarningCode.BROKEN_PROOF, text, name=broken.name)


def _is_behind(node: Any, other: Any) -> bool:
    """True if a number or a list is smaller in one state of a node than in another."""
    names = record_fields(type(node)) or ()
    pairs: list[tuple[Any, Any]] = [(getattr(node, name), getattr(other, name, None)) for name in names]
    return any(
        type(a) is type(b) and (a < b if type(a) is int else isinstance(a, list | tuple) and len(a) < len(b))
        for a, b in pairs
    )
