"""Lowers the awaits that end a step: `step`, `until`, `sleep`, calls of services, and timeouts."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from enum import Enum
from types import FunctionType
from typing import Any, Literal, get_args, get_origin

from checker.frontend.lowering.bindings import (
    NONE,
    Binding,
    Closure,
    Coroutine,
    Instance,
    Known,
    Manager,
    Method,
    Path,
    Value,
)
from checker.frontend.lowering.builder import Builder, Region, Way
from checker.frontend.lowering.graph import (
    Assign,
    Choose,
    Guard,
    Jump,
    Label,
    Mark,
    Note,
    On,
    Point,
    Stop,
    Wait,
)
from checker.frontend.lowering.inlining import Named, inline
from checker.frontend.lowering.lowered import Outcome, WaitKind
from checker.frontend.lowering.objects import class_of
from checker.lang.errors import note
from checker.lang.hints import members, readable_hints
from checker.lang.processes import snapshot
from checker.lang.values import Sort


def wait(
    b: Builder,
    kind: WaitKind,
    name: str,
    *,
    label: str = "",
    service: Path | None = None,
    abandon: Callable[[], None] = lambda: None,
) -> Point:
    """End the step. `abandon` emits what happens to the awaited work if an enclosing timeout expires."""
    stack = tuple((scope, scope.line) for scope in b.stack if scope.thread == b.thread.number)
    helper = [scope.name for scope in b.stack[1:] if scope.name not in ("lambda", name)][-1:]
    causes = [f"after_{way.cls.__name__}" for way in b.handling if isinstance(way, Instance)][-1:]
    title = label or "_".join(part.strip("_") for part in (*helper, name, *causes))
    point = Point(kind, title, b.thread, b.at, stack, label, service)
    b.emit(Wait(point))
    expired = [way.timeout for way in b.handling if isinstance(way, Instance)]
    for number, timeout in enumerate(region for region in reversed(b.regions) if region.is_timeout):
        if timeout not in expired:
            point.required = True
            with on_outcome(b, point, Outcome.EXPIRES, number):
                abandon()
                b.leave(b.cancellation(timeout))
    return point


@contextmanager
def on_outcome(b: Builder, point: Point, outcome: Outcome, number: int = 0) -> Iterator[None]:
    """Make the operations of the `with` block run only in the step that leaves `point` with this outcome."""
    if (outcome, number) not in point.outcomes:
        point.outcomes.append((outcome, number))
    b.emit(On(taken := Label(), point, (outcome, number)))
    b.emit(Jump(skip := Label()))
    b.mark(taken)
    yield
    b.mark(skip)


def abandon_calls(b: Builder, frames: str) -> None:
    """Leave the calls among a dict of frames in flight, if the model allows late effects."""
    if "late" in b.setting.faults:
        b.do(b.setting.call_own("abandon", frames), private=True)


def pause(b: Builder, kind: WaitKind, label: Binding = NONE, condition: Binding | None = None) -> Binding:
    """Lower `step(label)`, `until(condition, label=label)` or `sleep(...)`."""
    if not isinstance(label, Known) or not isinstance(label.value, str | None):
        return b.refuse(
            "label", "this label is not a fixed string", 'Write a literal, as in step("critical").'
        )
    if condition is not None and not isinstance(condition, Closure | Method | Known):
        return b.refuse(
            "until",
            "this condition would be evaluated only once",
            "Write until(lambda: condition).",
        )

    def run() -> Binding:
        if b.service is None:
            if label.value and b.thread.gather is not None:
                b.refuse(
                    "label",
                    "a task of `gather` cannot have a label",
                    "Remove it, or make the task a process.",
                )
            wait(b, kind, kind, label=label.value or "")
        elif condition is None or not _is_at_start_of_call(b):
            return b.refuse(
                "service",
                "a method of a service waits in the middle",
                "Remove this await, or split the method in two. Only a leading `await until(...)` is allowed.",
                why="A method of a service is one atomic step. The checker already delays calls and replies.",
            )
        if condition is not None:
            with b.setting_attributes(pure=True):
                code = b.value(b.call(condition)).code
            b.emit(Guard(code=code))
        return NONE

    return Coroutine(f"{kind}(...)", run)


def _is_at_start_of_call(b: Builder) -> bool:
    """True if the service's method has done nothing so far but pass on its arguments."""
    for operation in reversed(b.operations[b.service_start :]):
        is_copy = isinstance(operation, Assign) and operation.code in b.variables
        if not (is_copy or isinstance(operation, Note | Mark | Guard)):
            return False
    return True


def choose_from(b: Builder, options: Value, *, may_be_empty: bool) -> Value:
    """Lower `choose(options)`."""
    variable = b.variable("choice")
    b.emit(Choose(variable, may_be_empty, code=options.code))
    return Value(variable)


# -- services --


def call_service(
    b: Builder, method: FunctionType, service: Value, arguments: Sequence[Binding], named: Named
) -> Binding:
    """Lower a call of a service's method: the request, the effect and the reply."""
    if b.service is not None:
        if service.path == b.service.path:
            return inline(b, method, [service, *arguments], named)
        return b.refuse(
            "service",
            "a method of a service calls another service",
            "Let a process make both calls.",
            why="A method of a service is one atomic step, which would hide the interleavings between the two.",
        )
    hints = readable_hints(method)
    names = [*method.__code__.co_varnames[1 : method.__code__.co_argcount], *[""] * len(arguments)]
    sent = [_copy(b, argument, hints.get(name)) for argument, name in zip(arguments, names, strict=False)]
    body = inline(b, method, [service, *sent], {k: _copy(b, v, hints.get(k)) for k, v in named.items()})
    if not isinstance(body, Coroutine):
        return body
    return Coroutine(body.text, lambda: _perform(b, method.__name__, service, body, hints.get("return")))


def _perform(b: Builder, name: str, service: Value, body: Coroutine, result_hint: Any) -> Binding:
    faults, results, unanswered = b.setting.faults, [], Label()
    point = wait(b, "call", name, service=service.path, abandon=lambda: abandon_calls(b, "{0: frame}"))
    if "timeouts" in faults:
        with on_outcome(b, point, Outcome.LOST):
            abandon_calls(b, "{0: frame}")
            b.leave(b.exception(TimeoutError))

    def effect() -> None:
        with b.setting_attributes(service=service, service_start=len(b.operations)):
            results.append(b.settle(_copy(b, body.run(), result_hint), "reply"))
        b.leave(None)

    def reply(way: Way) -> None:
        if "late" in faults:
            with on_outcome(b, point, Outcome.LATE):
                b.emit(Stop())
        if "timeouts" in faults:
            with on_outcome(b, point, Outcome.UNANSWERED):
                b.emit(Jump(unanswered))
        answer = way if isinstance(way, Instance) else results[0]
        title = f"{name}_raises_{way.cls.__name__}" if isinstance(way, Instance) else f"{name}_returns"
        # An object is not copied, so the caller could reach the service's data through it.
        is_copied = isinstance(answer, Value | Known) or (isinstance(answer, Instance) and not answer.slots)
        wait(b, "reply", title, service=service.path).required |= not is_copied
        if way is not None:
            b.leave(way)

    b.region(Region(lambda way: True), effect, reply)
    b.emit(Jump(end := Label()))
    b.mark(unanswered)
    if b.reachable:
        wait(b, "reply", f"{name}_times_out", service=service.path)
        b.leave(b.exception(TimeoutError))
    b.mark(end)
    return results[0]


def _copy(b: Builder, binding: Binding, hint: Any) -> Binding:
    """Return a copy of an argument or a result, as the network would make one."""
    is_container = isinstance(binding, Known) and isinstance(binding.value, list | set | dict)
    if is_container or (isinstance(binding, Value) and not _is_scalar(hint) and not b.is_constant(binding)):
        return Value(f"{b.globals.code(snapshot)}({b.value(binding).code})")
    return binding


def _is_scalar(hint: Any) -> bool:
    """True for the annotation of values that have no parts."""
    if hint is None or get_origin(hint) is Literal:
        return bool(get_args(hint))
    classes = [class_of(member) for member in members(hint)]
    return all(cls is not None and issubclass(cls, int | str | Enum | Sort | None) for cls in classes)


# -- timeouts --


def timeout(b: Builder, delay_is_none: bool) -> Manager:
    """Lower `asyncio.timeout(delay)`. It can expire at any await inside, whatever the delay."""

    def wrap(body: Callable[[Binding], None]) -> None:
        if delay_is_none or "timeouts" not in b.setting.faults:
            if not delay_is_none:
                what = "this timeout never expires, because the model has no constant `timeouts: int = 1`"
                b.notes.append(note("unused/timeout", what, b.at))
            return body(NONE)
        region = Region(lambda way: isinstance(way, Instance) and way.timeout is region, is_timeout=True)
        return b.region(region, lambda: body(NONE), lambda way: b.leave(b.exception(TimeoutError)))

    return Manager(wrap)


def wait_for(b: Builder, awaited: Coroutine, delay_is_none: bool) -> Coroutine:
    """Lower `asyncio.wait_for(awaited, delay)`."""

    def run() -> Binding:
        results: list[Binding] = []
        timeout(b, delay_is_none).wrap(lambda _: results.append(awaited.run()))
        return results[0]

    return Coroutine(awaited.text, run)
