"""Lets engines call a spec that uses plain types: thaws the arguments, calls the function, and freezes the result.

The wrappers also enforce the rules that make such a function a pure function of the frozen state: it changes
nothing but its draft, and its result does not depend on the order of a dict or set. `memo` says when a call needs
those guards, and when it need not run at all.
"""

import copy
from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterator, Sequence
from contextlib import contextmanager, nullcontext, suppress
from enum import Enum
from functools import cached_property, partial, wraps
from typing import Any, cast

from checker.frontend import misuse
from checker.frontend.atomic import call_atomic
from checker.frontend.built_sets import BuiltSets
from checker.frontend.confinement.guard import Guard
from checker.frontend.drafts import Draft, Drafts, View
from checker.frontend.lowering.lowered import GUARD, lowering_of
from checker.frontend.lowering.support import Inexact
from checker.frontend.memo import MISSING, Calls, Memo
from checker.frontend.orders import BEFORE_COMPILING, FEW, MAX_ORDERS, MAX_RUNS, Choice, Order
from checker.frontend.parameters import Parameter
from checker.frontend.references import is_hashable
from checker.frontend.touched_fields import find_touched_fields
from checker.frontend.walker import contents
from checker.lang import source
from checker.lang.cluster import Cluster
from checker.lang.errors import Location, SpecError
from checker.lang.freezing import Freezing, Misfit, freeze, thaw
from checker.lang.guesses import Guesses, Outgrown
from checker.lang.model import Model, constants_of
from checker.lang.node_steps import STEPS, accept_step, copy_value, without_order
from checker.lang.plain import has_mutable_part, is_mutable_value, python_class
from checker.lang.resolve import Resolver
from checker.lang.thawed import Iteration, seal
from checker.lang.tracing import is_traced
from checker.lang.type_parts import all_parts
from checker.lang.types import FiniteType, RecordType, SetType
from checker.lang.values import Map, frozendict, list_entries, order
from checker.lang.wrappers import as_written, mark_adapted, with_methods

Function = Callable[..., Any]

HANDLERS = (*STEPS, "recover", "remember")
"""The methods to which a `Cluster` passes parts of the state before the step."""

THAW_STEP = "__quorate_thaw_step__"
"""The attribute of a drawing model that thaws the arguments and states of a step, for the picture hooks."""


class Adapter:
    """Converts between the frozen values of one declaration and the Python values of its spec.

    Unless `plain`, the two are the same, and the adapter only widens guessed bounds. `guesses` is true if
    any type is guessed or inferred. `sharing_step` is the first function that has left one object in two places,
    one of which may be a global or a constant. `undecided` has each function with too many orders to try, and
    where it iterates.
    """

    def __init__(
        self,
        model: Model[Any],
        state: RecordType,
        types: Resolver,
        guard: Guard,
        *,
        plain: bool,
        guesses: bool,
    ) -> None:
        self.plain, self.guesses = plain, guesses
        self._model, self._state, self._types, self._guard = model, state, types, guard
        self.table = cast(Guesses, types.guesses)
        self._lowering = lowering_of(model)
        self._may_widen = True
        self.sharing_step: Function | None = None
        self.undecided: dict[Function, Location | None] = {}
        self._long_runs = Counter[Function]()
        self.memo = Memo()
        self._is_probing = self._has_mutable_parameter = False
        self._excesses, self._generation = 0, guard.generation
        self._handlers: dict[str, Function] = {}
        self._first_effects: dict[Hashable, Any] | None = None
        self._mutable = [name for name, value in constants_of(model).items() if not is_hashable(value)]

    def is_current(self) -> bool:
        """True unless a guess has been widened since the model was declared."""
        return self._types.is_current()

    def is_outdated(self) -> bool:
        """True if a global or a method may have been replaced since the model was declared, so that the memo is wrong."""
        self._guard.include(())
        return self.plain and self._guard.generation != self._generation

    def saturate(self) -> None:
        """Widen all guessed integers and sizes to their caps. Raises Outgrown if that changes a type."""
        self.table.saturate()
        self.require_current()

    def restore(self, saved: list[Any]) -> None:
        """Take over the guesses of a saved search. Raises Outgrown if that changes a type."""
        self.table.merge(saved)
        if not self.is_current():
            raise Outgrown(self.table)  # without another probe, which could widen them further

    def require_current(self) -> None:
        """Raise Outgrown if a guess has been widened since the model was declared."""
        self._types.widen(None, self.table.unnamed, None)

    @contextmanager
    def without_widening(self) -> Iterator[None]:
        """Treat guesses like explicit bounds in this block, because its states may be unreachable."""
        before, self._may_widen = self._may_widen, False
        try:
            yield
        finally:
            self._may_widen = before

    @contextmanager
    def probing(self) -> Iterator[None]:
        """Only confine the calls in this block, and skip their other guards, because their results decide nothing."""
        before, self._is_probing = self._is_probing, True
        try:
            with self._guard.undisturbed():
                yield
        finally:
            self._is_probing = before

    # -- values --

    def freeze_state(self, value: Any, *, initial: bool = False, step: Function | None = None) -> Any:
        """Return the frozen form of a state, which `step` has produced. Raises Outgrown, or Misfit if it has none."""
        freezing = Freezing(exclusive=self._lowering is not None)
        frozen = self._freeze(self._state, value, freezing, lambda: self.widen_state(value, initial=initial))
        if freezing.shares or (step and not initial and freezing.holds_any(self.outside_objects)):
            self.sharing_step = self.sharing_step or step
        return frozen

    def freeze_argument(self, parameter: Parameter, value: Any, state: Any = None) -> Any:
        """Return the frozen form of a member of a parameter's domain in `state`. Raises Outgrown or Misfit."""
        return self._freeze(
            parameter.item, value, Freezing(), lambda: self.widen_argument(parameter, value, state)
        )

    def widen_state(self, value: Any, *, initial: bool = False) -> None:
        """Raise Outgrown if a Python state has outgrown a guess."""
        if self._may_widen:
            self._types.widen(value, self.table.unnamed, None if initial else value, given=initial)

    def widen_argument(self, parameter: Parameter, value: Any, state: Any) -> None:
        """Raise Outgrown if a Python value in a parameter's domain has outgrown a guess. `state` is frozen."""
        if self._may_widen:
            frontier = None if state is None else thaw(self._state, state)
            self._types.widen(value, parameter.observed or self.table.unnamed, frontier)

    def _freeze(self, kind: FiniteType, value: Any, freezing: Freezing, widen: Callable[[], None]) -> Any:
        try:
            frozen = freeze(kind, value, freezing)
        except Misfit:
            widen()
            raise
        if freezing.exceeds:
            self._excesses += 1
            widen()
        return frozen

    @cached_property
    def default_state(self) -> Any:
        """The frozen form of `State()`, from which an @initial method that takes a state starts."""
        cls = python_class(self._state.cls)
        return self._successor(cls, self._guard.call(cls), None)

    # -- functions --

    def action(self, function: Function, parameters: Sequence[Parameter], *, draft: bool) -> Function:
        """Wrap an action. With `draft`, its successor is the state that it has changed."""
        kinds = [self._state, *(parameter.type for parameter in parameters)]
        guard = getattr(function, GUARD, None)
        may_discard = source.is_generated(function.__code__.co_filename)
        mutable = [n for n, kind in enumerate(kinds) if n and has_mutable_part(kind)]

        self._has_mutable_parameter |= bool(mutable)
        calls, view = self.memo.add(function), self._project(function, 1, may_return=True)

        def attempt(model: Any, frozen: Sequence[Any], iteration: Iteration | None) -> Any:
            """Return the fields that the action touches, as they are in the successor; None if it is disabled."""
            state = frozen[0]
            before = Draft(view, state, iteration)
            values = [before.value, *self._thaw_all(kinds[1:], frozen[1:], iteration)]
            pinned = list(self._pinned(before.value))
            result = self._call(function, model, values, state, is_pure=bool(calls.is_pure) and not iteration)
            if iteration:
                for position in mutable:
                    if _has_changed(kinds[position], values[position], frozen[position]):
                        raise misuse.changed_argument(function, parameters[position - 1].name, state)
            if result is None and not draft:
                if not may_discard and self._close_and_compare(before, view, state):
                    raise misuse.discarded_changes(function, state)
                return None
            after = before.value if result is None else result
            assert after is before.value or view.is_whole
            if (part := before.close(after, self.outside_objects)) is None:
                before.complete()
                part = view.part_of(self._successor(function, after, state))
            if pinned:
                self._require_same_objects(function, pinned, after, state)
            return None if draft and part == view.part_of(state) else part

        def run(model: Any, *frozen: Any) -> Any:
            if guard is not None and not guard(*frozen):
                return None
            key = view.part_of(frozen[0]), frozen[1:]
            part = self._evaluate(calls, key, attempt, model, frozen)
            return None if part is None else view.replace(frozen[0], part)

        return self._adapted(run, function, kinds)

    def initial(self, function: Function, parameters: Sequence[Parameter], *, draft: bool) -> Function:
        """Wrap an @initial method. With `draft` it takes the default state, and may return nothing."""
        kinds = [*([self._state] if draft else []), *(parameter.type for parameter in parameters)]
        returns_state = source.returns_value(function)

        def attempt(model: Any, frozen: Sequence[Any], iteration: Iteration) -> Any:
            values = self._thaw_all(kinds, (self.default_state, *frozen) if draft else frozen, iteration)
            result = self._call(function, model, values)
            if result is None and draft and not returns_state:
                result = values[0]
            return None if result is None else self._successor(function, result, None)

        def run(model: Any, *frozen: Any) -> Any:
            return self._in_any_order(function, None, partial(attempt, model, frozen))[0]

        return self._adapted(run, function, kinds[draft:])

    def reader(
        self, function: Function, kinds: Sequence[FiniteType], finish: Function = lambda result, _: result
    ) -> Function:
        """Wrap a method that must not change its arguments, which have the types `kinds`.

        `finish` converts its result, and also gets the frozen state among the arguments, or None.
        """

        calls = self.memo.add(function)
        views = {n: self._project(function, n + 1) for n, kind in enumerate(kinds) if kind is self._state}

        def attempt(model: Any, frozen: Sequence[Any], iteration: Iteration | None) -> Any:
            drafts = {n: Draft(view, frozen[n], iteration) for n, view in views.items()}
            values = [
                drafts[n].value if n in drafts else self._thaw_all([kind], [frozen[n]], iteration)[0]
                for n, kind in enumerate(kinds)
            ]
            result = self._call(function, model, values, is_pure=bool(calls.is_pure) and not iteration)
            state = self._find_state(frozen)
            if any(
                self._close_and_compare(drafts[n], views[n], frozen[n])
                if n in drafts
                else _has_changed(kind, values[n], frozen[n])
                for n, kind in enumerate(kinds)
            ):
                raise misuse.changed_state(function, state)
            return _finish_unwatched(iteration, finish, result, state)

        def run(model: Any, *frozen: Any) -> Any:
            key = tuple([views[n].part_of(value) if n in views else value for n, value in enumerate(frozen)])
            return self._evaluate(calls, key, attempt, model, frozen)

        return self._adapted(run, function, kinds)

    def handler(
        self, name: str, kinds: Sequence[FiniteType], finish: Function, *, memoised: bool = False
    ) -> Function:
        """Wrap a handler of a `Cluster`, which may change its arguments. Unless `memoised`, the caller has its own memo."""

        def call(_: Any, *arguments: Any) -> Any:
            result = self._handlers[name](*arguments)
            return self._accept_result(name, arguments[0], result)

        def attempt(model: Any, frozen: Sequence[Any], iteration: Iteration | None) -> Any:
            result = self._call(call, model, self._thaw_all(kinds, frozen, iteration))
            return _finish_unwatched(iteration, finish, result)

        if not memoised:
            return lambda *frozen: self._in_any_order(call, None, partial(attempt, self._model, frozen))[0]
        calls = self.memo.add(call)
        calls.is_pure = False  # the compiler is asked only about whole actions
        return lambda *frozen: self._evaluate(calls, frozen, attempt, self._model, frozen)

    def domain(self, parameter: Parameter, parameters: Sequence[Parameter], action: Function) -> Function:
        """Return a function that lists the frozen values of a parameter that ranges over a field or a function."""

        def finish(members: Any, state: Any) -> Any:
            if not isinstance(members, Collection):
                return members  # the engine reports it
            try:
                return tuple(sorted((self.freeze_argument(parameter, m, state) for m in members), key=order))
            except Misfit as misfit:
                raise misuse.outside_parameter(action, parameter.name, misfit, state) from None

        if (field := parameter.field) is not None:
            return mark_adapted(self._field_domain(field, finish), None, None)
        assert parameter.function is not None
        types = {"": self._state, **{earlier.name: earlier.type for earlier in parameters}}
        kinds = [types[name] for name in parameter.arguments]
        read, guard = self.reader(parameter.function, kinds, finish), getattr(parameter.function, GUARD, None)
        if guard is None:
            return read
        return self._adapted(
            lambda model, *frozen: read(model, *frozen) if guard(*frozen) else (), parameter.function, kinds
        )

    def _field_domain(self, field: str, finish: Function) -> Function:
        kind = dict(self._state.fields)[field]
        calls = self.memo.add(finish)
        calls.is_pure = True  # none of the spec's code runs

        def attempt(_: Any, frozen: Sequence[Any], *__: Any) -> Any:
            return finish(thaw(kind, getattr(frozen[0], field)), frozen[0])

        return lambda model, state: self._evaluate(calls, getattr(state, field), attempt, model, (state,))

    def formula(self, function: Function, parameters: Sequence[Parameter]) -> Function:
        """Wrap a method that builds a temporal formula from its parameters."""
        kinds = [parameter.type for parameter in parameters]
        return self._adapted(
            lambda model, *frozen: self._guard.call(function, model, *self._thaw_all(kinds, frozen)),
            function,
            kinds,
        )

    def drawing(self, parameters: dict[str, Sequence[Parameter]]) -> Model[Any]:
        """Return a copy of the model whose drawing hooks take frozen values. `parameters` is keyed by action."""
        model, state = self._model, self._state

        def thaw_step(action: str, arguments: dict[str, Any], *states: Any) -> tuple[Any, ...]:
            kinds = {parameter.name: parameter.type for parameter in parameters.get(action, ())}
            thawed = {name: thaw(kinds[name], value) for name, value in arguments.items()}
            return thawed, *(thaw(state, value) for value in states)

        def lane_event(action: str, arguments: dict[str, Any], after: Any) -> Any:
            return model.lane_event(action, *thaw_step(action, arguments, after))

        def thawing(hook: Function) -> Function:
            return wraps(hook)(
                lambda *given: hook(*(thaw(state, v) if type(v) is state.cls else v for v in given))
            )

        hooks = {
            name: thawing(hook) for name in ("lanes", "lane_state") if callable(hook := getattr(model, name))
        }
        return with_methods(model, {**hooks, "lane_event": lane_event, THAW_STEP: thaw_step})

    def _adapted(self, wrapper: Function, function: Function, kinds: Sequence[FiniteType]) -> Function:
        return mark_adapted(wraps(function)(wrapper), function, lambda frozen: self._thaw_all(kinds, frozen))

    # -- one call --

    def run_in_place(
        self, function: Function, parameters: Sequence[Parameter], state: Any, arguments: Sequence[Any]
    ) -> Any:
        """Run an action or @initial method on a Python state, if it takes one. Return the next state, unfrozen.

        For a property, return its value.
        """
        values = self._thaw_all([parameter.type for parameter in parameters], arguments)
        result = self._guard.call(
            as_written(function), self._isolated, *(values if state is None else [state, *values])
        )
        return state if result is None else result

    @cached_property
    def _drafts(self) -> Drafts:
        return Drafts(
            self._state, respects_frozen=not self._guard.needs_sandbox, exclusive=self._lowering is not None
        )

    def _close_and_compare(self, draft: Draft, view: View, state: Any) -> bool:
        """Close a draft. True if it has been changed."""
        if (part := draft.close(draft.value, {})) is None:
            return _has_changed(self._state, draft.complete(), state)
        return part != view.part_of(state)

    def _project(self, function: Function, position: int, *, may_return: bool = False) -> View:
        model, state = type(self._model), python_class(self._state.cls)
        return View(
            self._drafts, find_touched_fields(function, position, model, state, may_return=may_return)
        )

    def _find_state(self, frozen: Sequence[Any]) -> Any:
        return next((value for value in reversed(frozen) if type(value) is self._state.cls), None)

    def _evaluate(
        self, calls: Calls, key: Hashable, attempt: Function, model: Any, frozen: Sequence[Any]
    ) -> Any:
        """Return the result of a call: from the memo, from one run, or from runs under all guards."""
        if is_traced() or model is not self._model or self._guard.has_seen_change:
            if self._is_probing:
                return attempt(model, frozen, None)
            return self._run_guarded(calls, attempt, model, frozen)[0]
        if (result := calls.results.get(key, MISSING)) is not MISSING:
            return result
        earlier, excesses = calls.unconfirmed.get(key, MISSING), self._excesses
        if self._is_probing or calls.is_pure:
            result = self._run_once(calls, attempt, model, frozen) if earlier is MISSING else earlier
            is_confirmed = bool(calls.is_pure)
        else:
            result, runs = self._run_guarded(calls, attempt, model, frozen)
            is_confirmed = runs > 1 or result == earlier
            self.memo.count_runs(calls, runs)
        if self._excesses == excesses:  # a value beyond a guess must widen it, once that is allowed
            self.memo.store(calls, key, result, is_confirmed=is_confirmed)
        return result

    def _run_once(self, calls: Calls, attempt: Function, model: Any, frozen: Sequence[Any]) -> Any:
        try:
            return attempt(model, frozen, None)
        except Exception as error:
            if self._is_probing or isinstance(error, SpecError):
                raise
        # Which item fails first depends on the order, so raise the error of the canonical one.
        return self._run_guarded(calls, attempt, model, frozen)[0]

    def _run_guarded(
        self, calls: Calls, attempt: Function, model: Any, frozen: Sequence[Any]
    ) -> tuple[Any, int]:
        return self._in_any_order(calls.function, self._find_state(frozen), partial(attempt, model, frozen))

    def _in_any_order[T](
        self, function: Function, state: Any, attempt: Callable[[Iteration], T]
    ) -> tuple[T, int]:
        """Return the result of `attempt`, and the number of its runs.

        If it has iterated over a dict or set, other orders must agree.
        """
        self._first_effects = {}
        try:
            return self._compare_orders(function, state, attempt)
        finally:
            self._first_effects = None

    def _compare_orders[T](
        self, function: Function, state: Any, attempt: Callable[[Iteration], T]
    ) -> tuple[T, int]:
        def run(order: Order) -> tuple[T | None, Exception | None]:
            try:
                with nullcontext() if is_traced() else self.built_sets.watched_by(order):
                    return attempt(order), None
            except Exception as error:  # no state may have this order of a dict, so the others count too
                return None, error

        order, runs = Order(self._is_tied), 1
        result, error = run(order)
        if error is None:
            self._guard.compare(function, lambda: run(Order(self._is_tied))[0], result)
        while script := order.advance():
            cause, orders = order.choices[len(script) - 1], max(runs + 1, order.estimate_orders())
            is_costly = orders > BEFORE_COMPILING and error is None
            if is_costly and self.memo.is_pure(function, is_needed=orders > FEW):
                break
            is_spent = function in self.undecided or self._long_runs[function] > MAX_RUNS
            if is_last := orders > (FEW if is_spent else MAX_ORDERS):
                cause = max(order.choices, key=lambda choice: choice.width)
                self.undecided.setdefault(function, cause.at)
            order, runs = Order(self._is_tied, () if is_last else script, is_reversed=is_last), runs + 1
            self._long_runs[function] += orders > FEW
            other, other_error = run(order)
            if other != result or type(other_error) is not type(error):
                self._keep_order(order.choices if is_last else [cause])
                raise (
                    error
                    or other_error
                    or misuse.order_dependent(function, cause.collection, cause.at, state)
                )
            if is_last:
                break
        if error is not None:
            raise error
        return cast(T, result), runs

    def _keep_order(self, causes: Sequence[Choice]) -> None:
        """Raise Outgrown if one is the order of a dict. Lowered processes are run as coroutines instead."""
        if not self._may_widen or self._lowering is not None:
            return
        for cause in causes:
            if cause.kind is not None:
                self._types.keep_order(cause.kind)

    @cached_property
    def built_sets(self) -> BuiltSets:
        """The functions of the spec that may iterate over a set."""
        return BuiltSets(self._guard.statics.objects.values())

    @cached_property
    def _is_tied(self) -> Callable[[FiniteType], bool]:
        """Tests for the types that share one order: the results of a `gather`, and the sets that it may range over."""
        joins = (
            [point.join for point in self._lowering.awaits.values() if point.join] if self._lowering else []
        )
        fields = dict(self._state.fields)
        groups = [
            next(p for p in all_parts(fields[j.field]) if "results" in dict(getattr(p, "fields", ())))
            for j in joins
        ]
        tables = {id(kind) for group in groups for _, kind in cast(RecordType, group).fields}
        over_state = any(join.over for join in joins)
        return lambda kind: id(kind) in tables or (over_state and isinstance(kind, SetType))

    def _thaw_all(
        self, kinds: Sequence[FiniteType], frozen: Sequence[Any], iteration: Iteration | None = None
    ) -> list[Any]:
        """Thaw the arguments of a call. Parameters stay hashable, since sets hold them."""
        values = []
        for kind, part in zip(kinds, frozen, strict=True):
            if kind is self._state and type(part) is self._state.cls:
                values.append(Draft(View(self._drafts, None), part, iteration or Iteration()).value)
            else:
                value = thaw(kind, part, iteration)
                values.append(value if value is part else seal(value))
        return values

    def _call(
        self,
        function: Function,
        model: Any,
        values: Sequence[Any],
        state: Any = None,
        *,
        is_pure: bool = False,
    ) -> Any:
        isolated = self._isolated
        arguments = [isolated if model is self._model else model, *values]
        try:
            # The compiler omits some code, such as a log call, that only the sandbox keeps from the outside world.
            if is_pure and not self._guard.needs_sandbox and not self._guard.has_seen_change:
                return function(*arguments)
            result = call_atomic(function, arguments, self._guard)
        except Inexact as error:
            raise misuse.inexact(error, state) from None
        for name in self._mutable:
            if getattr(isolated, name) != getattr(self._model, name):
                del self._isolated
                vars(self).pop("outside_objects", None)
                raise misuse.changed_constant(function, name)
        return result

    @cached_property
    def outside_objects(self) -> dict[int, Any]:
        """The mutable objects in globals and constants, by id."""
        parts = [getattr(self._isolated, name) for name in self._mutable]
        for part in parts:  # a constant has a finite type, and so no cycle
            if not isinstance(part, str | Enum):
                parts += contents(part)
        objects = filter(is_mutable_value, (*self._guard.statics.objects.values(), *parts))
        return {id(value): value for value in objects}

    @cached_property
    def _isolated(self) -> Model[Any]:
        """The model with its own mutable constants. In a `Cluster`, handlers get copies that they may change."""
        model = copy.deepcopy(self._model) if self._mutable else self._model
        if not isinstance(model, Cluster):
            return model

        def isolate(name: str, handler: Function) -> Function:
            def handle(*arguments: Any) -> Any:
                is_immutable = self._drafts.is_immutable and not self._has_mutable_parameter
                result = handler(*(arguments if is_immutable else map(copy_value, arguments)))
                return self._accept_result(name, arguments[0], result)

            return handle

        def boot(me: Any) -> Any:
            node = model.boot(me)
            self.widen_state(node, initial=True)  # compiled code stores it, even if `start` then changes it
            return node

        self._handlers = {name: getattr(model, name) for name in HANDLERS}
        handlers = {name: isolate(name, handler) for name, handler in self._handlers.items()}
        return with_methods(model, {**handlers, "boot": boot})

    def _accept_result(self, handler: str, me: Any, result: Any) -> Any:
        """Return a handler's result. A step's effects take the order of the call's first run, if that makes no difference.

        A cluster names a message to lose by its position, which a loop over a set would change from run to run.
        """
        if handler not in STEPS:
            return result
        match step := accept_step(result):
            case (state, (_, _, *_) as effects) if self._first_effects is not None:
                with suppress(TypeError):  # what cannot be hashed is reported when it is frozen
                    key = handler, me, without_order(effects, fifo=cast(Any, self._model).fifo)
                    return state, self._first_effects.setdefault(key, effects)
        return step

    def _successor(self, function: Function, value: Any, before: Any) -> Any:
        """Freeze the state that `function` has produced from the frozen state `before`, which is None at first."""
        try:
            return self.freeze_state(value, initial=before is None, step=function)
        except Misfit as misfit:
            raise misuse.misfit(
                function, self._state, misfit, before, is_lowered=self._lowering is not None
            ) from None

    def _pinned(self, state: Any) -> Iterator[tuple[tuple[str, ...], tuple[Any, ...], Any]]:
        """Yield each object that a process holds on to, after its pinned path and the keys along that path."""
        if not self._lowering:
            return
        for path in self._lowering.pinned:
            places: list[tuple[tuple[Any, ...], Any]] = [((), state)]
            for part in path:
                places = [
                    ((*keys, key), item) for keys, value in places for key, item in _entries(value, part)
                ]
            yield from ((path, keys, value) for keys, value in places if value is not None)

    def _require_same_objects(self, function: Function, pinned: list[Any], after: Any, before: Any) -> None:
        assert self._lowering is not None
        current = {keys: value for _, keys, value in self._pinned(after)}
        for path, keys, value in pinned:
            if current.get(keys) is not value:
                raise misuse.replaced(function, path, self._lowering.pinned[path], before)


def _entries(value: Any, part: str) -> Iterator[tuple[Any, Any]]:
    """Yield the items of a collection with their keys if `part` is "[]", and else the field of that name."""
    if part != "[]":
        yield part, getattr(value, part, None)
    elif isinstance(value, dict | frozendict | Map):
        yield from value.pairs() if isinstance(value, Map) else list_entries(value)
    elif isinstance(value, list | tuple):
        yield from enumerate(value)


def _finish_unwatched(iteration: Iteration | None, finish: Function, *arguments: Any) -> Any:
    """Convert a result. That may iterate over it, which is not the spec's doing."""
    if iteration is not None:
        iteration.is_paused = True
    return finish(*arguments)


def _has_changed(kind: FiniteType, value: Any, frozen: Any) -> bool:
    """True if a value that was thawed from `frozen` no longer corresponds to it."""
    try:
        return value is not frozen and bool(freeze(kind, value) != frozen)
    except Misfit:
        return True
