"""Turns a trace of the simulator into a result. The reference engine replays it, under the least constants that suffice."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import Any, NamedTuple

from attrs import evolve, frozen

from checker.checking.drawn_trace import trace_of
from checker.checking.plan.larger_instances import raise_bounds
from checker.checking.plan.recheck import explain_error
from checker.checking.verdicts import build_result
from checker.engine.declare import declare, lift_caps
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.behaviour import format_steps
from checker.engine.search.bounds import bound_text
from checker.engine.search.options import CheckOptions
from checker.engine.simulation.cluster import RAISES, SimulatedModel, Trace, Violated
from checker.engine.simulation.ending import FAIR, SCHEDULES
from checker.engine.simulation.progress import Progress, Stall
from checker.engine.simulation.shortening import mark_losses, repeat, replace_requests, reproduce, shorten
from checker.frontend.declared import Action, Declaration
from checker.frontend.reader import declare_written
from checker.lang.errors import CallError, SpecError, counted
from checker.lang.freezing import Misfit, freeze, thaw
from checker.lang.guesses import Guesses, guesses_for, restart_if_outgrown
from checker.lang.model import Model, constants_of, identify
from checker.lang.types import Fault, FiniteType, Guess
from checker.result.diagnostics import Diagnostic, NoteCode
from checker.result.exploration import ActionCount, Exploration, Move, Violation
from checker.result.larger import Larger, Sample, WithLarger
from checker.result.result import Evidence, PropertyResult, Result, Verdict

MAX_SHORTENINGS, LONG_TRACE = 4, 200

MAX_REPLAYED = 1000
"""A longer trace is shortened even if it will not be shown. The network may keep all of its messages in every state."""

GROUP_HINT = "if these nodes need not make progress on their own, say which must: see `connected=` of `Goal`."
GUARD_HINT = (
    "if a guard only keeps the search finite, take its limit from a constant of the type `SearchBound[int]`."
)


class Unconfirmed(Exception):
    """The reference engine cannot follow a trace. The message says why."""


class Finding(NamedTuple):
    """The constants that differ from the model's, and the result with them, or the spec's error."""

    constants: Larger
    outcome: Result | SpecError


@frozen
class Reporter:
    """Reports the findings in an `instance` of a `model`. Its constants need not go below the `least` values,
    and should keep them unless they are `free`.

    Its methods raise Unconfirmed.
    """

    model: Model[Any]
    instance: SimulatedModel
    least: Mapping[str, int]
    free: Collection[str]
    options: CheckOptions
    shortens: bool = True
    renumber: Callable[[Any, int], Any] | None = None
    """Gives a request the id and the values of its position in a shortened trace, which then needs lower constants."""

    def _shorten(
        self, instance: SimulatedModel, trace: Trace, attempt: Callable[[Trace, Trace], Trace | None]
    ) -> Trace:
        return shorten(instance, trace, attempt) if self.shortens or len(trace) > MAX_REPLAYED else trace

    def report(self, violation: Violated) -> Finding:
        """Return the result for a violated invariant or step property."""
        name, instance = violation.name, self.instance
        focused, confine = instance.focus(name, instance.properties), instance.declaration.guard.call
        attempt = partial(reproduce, focused, name)
        trace = confine(attempt, (), violation.trace)
        if trace is None:
            raise Unconfirmed("It depends on when a message is lost.")
        trace = confine(self._shorten, focused, trace, attempt)
        if self.renumber is not None:
            trace = confine(attempt, (), confine(replace_requests, focused, trace, self.renumber)) or trace
        trace = confine(attempt, (), mark_losses(focused, trace)) or trace
        model, trace = fit_constants(
            focused, trace, self.least, lambda each: reproduce(each, name, (), trace)
        )
        return self._build_result(
            model, trace, lambda system, moves: self._decide(system, moves, name, len(trace))
        )

    def _decide(self, system: ReferenceSystem, moves: Sequence[Move], name: str, length: int) -> Result:
        declaration, states = system.declaration, [move.state for move in moves[-2:]]
        names = [prop.name for prop in self.instance.properties]
        properties = [prop for prop in (*declaration.properties, *declaration.lemmas) if prop.name in names]
        violations = [
            Violation(prop.name, tuple(moves))
            for prop, predicate in zip(
                properties, system.predicates([x.name for x in properties]), strict=True
            )
            if len(moves) == length and (prop.name == name or name.startswith(RAISES))
            if not predicate.holds(*(states if prop.kind == "step" else states[-1:]))
        ]
        if not violations:
            raise Unconfirmed("The reference engine does not take the same steps.")
        return self._summarise(declaration, moves, properties, violations)

    def report_trace(
        self,
        start: Trace,
        fails: Callable[[Any, Trace], object],
        explain: Callable[[Any, Trace], Mapping[str, Sequence[str]]],
    ) -> Finding:
        """Return the result for lemmas that read a whole trace. One `fails` after it; `explain` names all that do."""
        instance, confine = self.instance.focus("", ()), self.instance.declaration.guard.call

        def attempt(other: SimulatedModel, prefix: Trace, steps: Trace) -> Trace | None:
            other.drops_errors = True
            return trace if (trace := repeat(other, prefix, steps)) and fails(other.model, trace) else None

        def lose_unused(other: SimulatedModel) -> Trace:
            """A lost message needs no room in the network. It was still sent, so the steps keep their effects."""
            whole = attempt(other, (), short) or ()
            lossy = whole and repeat(other, (), mark_losses(other, whole))
            lossy = [a._replace(effects=b.effects) for a, b in zip(lossy, whole, strict=False)]
            return lossy if lossy and len(lossy) == len(whole) and fails(other.model, lossy) else whole

        def decide(system: ReferenceSystem, moves: Sequence[Move]) -> Result:
            declaration = system.declaration
            reasons: Mapping[str, Sequence[str]] = {}
            if len(moves) == len(trace):
                replayed = [*trace[:-1], trace[-1]._replace(world=declaration.thaw(moves[-1].state))]
                reasons = confine(explain, SimulatedModel(declaration, ()).model, replayed)
            if not reasons:
                raise Unconfirmed("The reference engine does not take the same steps.")
            shown, verdict = trace_of(declaration, moves, "counterexample"), Verdict(Evidence.VIOLATED)
            evidence = f"a counterexample of {counted(len(moves) - 1, 'step')}"
            lemmas = [
                PropertyResult(x, "lemma", "", verdict, evidence, tuple(reasons[x]), shown) for x in reasons
            ]
            return evolve(self._summarise(declaration, moves, (), ()), properties=tuple(lemmas))

        if (whole := confine(attempt, instance, (), start)) is None:
            raise Unconfirmed("It depends on when a message is lost.")
        short = confine(self._shorten, instance, whole, partial(attempt, instance))
        model, trace = fit_constants(instance, confine(lose_unused, instance), self.least, lose_unused)
        return self._build_result(model, trace, decide)

    def report_stall(self, progress: Progress, start: Trace) -> Finding:
        """Return the result for a goal that is not reached after a trace."""
        instance, name, schedules = self.instance.focus(RAISES, ()), progress.unmet, [FAIR]

        def attempt(prefix: Trace, steps: Trace) -> Trace | None:
            with suppress(Violated):
                trace = repeat(instance, prefix, steps)
                return (
                    trace if progress.check(instance, trace, schedules) and progress.unmet == name else None
                )
            return None

        def find() -> Stall | None:
            """Trying every schedule for each candidate is too slow. One is added when it rescues a shortened trace."""
            with suppress(Violated):
                for _ in range(MAX_SHORTENINGS):
                    if stall := progress.check(
                        instance, self._shorten(instance, attempt((), start) or start, attempt)
                    ):
                        return stall
                    schedules.append(progress.schedule)
                return progress.check(instance, start)
            return None

        def follow(other: SimulatedModel, steps: Trace) -> Trace | None:
            with suppress(Violated):
                return trace if len(trace := repeat(other, (), steps)) == len(steps) else None
            return None

        stall = instance.declaration.guard.call(find)
        if stall is None:
            raise Unconfirmed("It depends on when a message is lost.")
        confined = partial(instance.declaration.guard.call, follow, instance)
        steps = (
            confined(mark_losses(instance, stall.trace))
            or confined(stall.trace)
            or stall.trace[: stall.healed]
        )
        # The ending has no bounds, and its first steps say enough.
        fixed = tuple((name, value) for name, value in self.least.items() if name not in self.free)
        bounded = declare_written(
            raise_bounds(instance.declaration.model, fixed) or self.model, _observe(steps)
        )
        beyond = (
            end for end in range(stall.healed, len(steps)) if _find_fault(bounded, steps[end : end + 1])
        )
        steps = steps[: next(beyond, None)]
        model, steps = fit_constants(instance, steps, self.least, lambda other: follow(other, steps))

        def decide(system: ReferenceSystem, moves: Sequence[Move]) -> Result:
            if len(moves) < stall.healed:
                raise Unconfirmed("The reference engine does not take the same steps.")
            (goal, reason), loop = stall.loop.last.unmet, stall.loop.start
            evidence, doc = f"stuck after {counted(stall.healed - 1, 'step')}", progress.goals[goal].doc
            violated = PropertyResult(goal, "temporal", doc, Verdict(Evidence.VIOLATED), evidence)
            result = evolve(self._summarise(system.declaration, moves, (), ()), verdict=violated.verdict)
            if not self.options.explains:
                return evolve(result, properties=(violated,))
            start = f"after step {stall.healed - 1}" if stall.healed > 1 else "from the start"
            why = [
                f"there are no faults {start}, and {', '.join(map(str, stall.connected))} stay connected, but {reason}",
                f"none of {len(SCHEDULES)} schedules of timers reaches the goal, also with ten times the bounds",
            ]
            trace = trace_of(system.declaration, moves, "counterexample")
            trace = evolve(trace, faults_stop=stall.healed - 1)
            if loop is not None and loop < len(stall.trace) == len(moves):
                trace = evolve(trace, repeats_from=loop - 1)
                why.append(
                    f"the steps from {loop} on repeat{'' if stall.loop.is_exact else ', with other numbers'}"
                )
            hints = (*([GROUP_HINT] if len(stall.connected) < len(moves[0].state.nodes) else []), GUARD_HINT)
            return evolve(result, properties=(evolve(violated, why=tuple(why), trace=trace, hints=hints),))

        return self._build_result(model, steps, decide)

    def _build_result(
        self, model: Model[Any], trace: Trace, decide: Callable[[ReferenceSystem, Sequence[Move]], Result]
    ) -> Finding:
        own = constants_of(self.model)
        larger: Larger = tuple(
            (name, value) for name, value in constants_of(model).items() if value != own[name]
        )

        sample = Sample(self.options.seed or 0, 1, len(trace) - 1, 0, len(trace[0].world.nodes))
        # Its own values make better guesses than a probe, which is slow with high bounds.
        if len(trace) > LONG_TRACE or not self.options.explains:
            guesses = guesses_for(type(model), constants_of(model))
            guesses.absorb(_observe(trace[::-4]))
            guesses.needs_probe = False

        @restart_if_outgrown
        def attempt() -> Result | SpecError:
            system, moves = ReferenceSystem(lift_caps(declare(model))), list[Move]()
            try:
                replay(system, trace, moves)
                return evolve(
                    decide(system, moves), larger_bounds=(WithLarger(larger, "violated", sample=sample),)
                )
            except SpecError as error:
                error.add(format_steps(system, moves))
                error.add(explain_error(larger))
                return error

        return Finding(larger, attempt())

    def _summarise(
        self,
        declaration: Declaration,
        moves: Sequence[Move],
        selected: Sequence[Any],
        violations: Sequence[Violation],
    ) -> Result:
        """Return the result of a check that has visited just the states of a trace."""
        taken, states = Counter(move.action for move in moves), len(moves)
        actions = {each.name: ActionCount(taken[i], taken[i]) for i, each in enumerate(declaration.actions)}
        text = (
            f"the simulator found this (seed {self.options.seed or 0}). The trace was shortened and replayed, but may not "
            "be a shortest one. The counts of states are those of the trace."
        )
        result = build_result(
            declaration,
            selected,
            Exploration(states, states, states, 0, tuple(violations), (), actions, (), None, False),
            spec=self.options.name or identify(type(self.model)),
            engine="python",
            mode="check",
            deadlock=False,
            explains=self.options.explains,
        )
        return evolve(result, notes=(Diagnostic(NoteCode.SHORTENED_WALK, text),), warnings=())


def fit_constants(
    instance: SimulatedModel,
    trace: Trace,
    least: Mapping[str, int],
    attempt: Callable[[SimulatedModel], Trace | None],
) -> tuple[Model[Any], Trace]:
    """Lower constants towards `least` while `attempt` still gives a trace within the types. Raises Unconfirmed."""
    guesses = _observe(trace)
    model, properties = instance.declaration.model, instance.properties

    def replay_with(name: str, value: int) -> Trace | None:
        try:
            lowered = raise_bounds(model, ((name, value),))
            declaration = lowered and declare_written(lowered, guesses)
        except CallError, SpecError:
            return None
        steps = declaration and declaration.guard.call(attempt, SimulatedModel(declaration, properties))
        return steps if declaration and steps and not _find_fault(declaration, steps) else None

    if (fault := _find_fault(declare_written(model, guesses), trace)) is not None and fault.bound:
        raise Unconfirmed(
            f"It exceeds a bound that cannot be raised ({bound_text(fault)}). Make that a constant."
        )
    for name, low in least.items():
        if (value := _find_least(range(low, getattr(model, name)), partial(replay_with, name))) is not None:
            trace, model = replay_with(name, value) or trace, evolve(model, **{name: value})  # type: ignore[misc]
    return model, trace


def exceeds_types(declaration: Declaration, trace: Trace) -> bool:
    """True if some state or argument of a trace is outside its type."""
    return _find_fault(declare_written(declaration.model, _observe(trace)), trace) is not None


def _observe(trace: Trace) -> Guesses:
    guesses = Guesses()
    for step in trace:
        for value in (step.world, *step.arguments):
            guesses.observe(value, guesses.unnamed, given=True)
    return guesses


def _find_least(values: range, succeeds: Callable[[int], object]) -> int | None:
    """Most constants need little or no raising, so the first values come before a binary search."""
    if near := [*islice(filter(succeeds, values[:3]), 1)]:
        return near[0]
    index = bisect_left(values[3:], True, key=lambda value: bool(succeeds(value)))
    return next(iter(values[3 + index :]), None)


def _find_fault(declaration: Declaration, trace: Trace) -> Fault | None:
    """Return a reason why a state or an argument is outside its type. A guessed bound will be widened."""
    actions = {action.name: action for action in (*declaration.initial, *declaration.actions)}
    for step in trace:
        if step.action not in actions:
            return Fault("", step.action, "an action of the model")
        parameters = zip(actions[step.action].parameters, step.arguments, strict=True)
        values: list[tuple[FiniteType, Any]] = [
            (each.type, value) for each, value in parameters if each.over_type
        ]
        for kind, value in values + ([(declaration.state, step.world)] if step.world is not None else []):
            try:
                fault = kind.fault(freeze(kind, value) if declaration.plain else value)
            except Misfit as misfit:
                fault = misfit.fault
            if fault is not None and fault.guess is Guess.NONE:
                return fault
    return None


def replay(system: ReferenceSystem, trace: Trace, moves: list[Move]) -> None:
    """Add the steps of a trace to `moves`, as far as the reference engine takes them. Raises SpecError."""
    declaration = system.declaration
    source = next(action for action in declaration.initial if action.name == trace[0].action)
    pairs = zip(source.parameters, trace[0].arguments, strict=True)
    state = system.build_initial(source, tuple(freeze(parameter.type, value) for parameter, value in pairs))
    if state is None or system.fault(state, None):
        return
    moves.append(Move(state))
    for step in trace[1:]:
        index, before = system.action_names.index(step.action), moves[-1].state
        is_meant = partial(_are_equal, declaration.actions[index], step.arguments)
        arguments, state = next(system.transitions(index, before, is_meant), ((), None))
        if state is None or not system.inside(before):
            break
        if fault := system.fault(state, before):
            if fault.bound is None:
                raise system.not_in_type(fault, state, before, index, arguments)
            break
        moves.append(Move(state, index, arguments))


def _are_equal(action: Action, values: Sequence[Any], frozen: Sequence[Any]) -> bool:
    return all(thaw(each.type, a) == b for each, a, b in zip(action.parameters, frozen, values, strict=True))
