"""Describes the states and steps of a lowered model in terms of the user's processes and source lines."""

import ast
import inspect
import linecache
import re
from collections.abc import Collection, Iterator, Sequence
from functools import cached_property
from itertools import chain
from pathlib import Path
from typing import Any, Self, cast

from attrs import frozen

from checker.frontend.declared import Declaration
from checker.frontend.display.show import mark_lists, show
from checker.frontend.lowering.lowered import (
    Await,
    Local,
    Lowering,
    Process,
    ProcessStep,
    Resumption,
    lowering_of,
)
from checker.frontend.traversal import reach
from checker.lang import source
from checker.lang.errors import Location
from checker.lang.node_class import handlers_of
from checker.lang.node_handlers import parts_of
from checker.lang.plain import ABSENT, build, options_of, python_class, record_class
from checker.lang.system_cluster import list_environment_methods
from checker.lang.types import MapType, RecordType
from checker.lang.values import Map, Sort

FAULTS = {
    Resumption.LOST: "timeout before the effect",
    Resumption.UNANSWERED: "timeout after the effect",
    Resumption.EXPIRES: "the timeout expires",
    Resumption.LATE: "late effect",
    Resumption.DROPPED: "a late call is dropped",
    Resumption.CRASH: "crashes",
}

EVENTS = {
    "network_delivers": ("message", "the delivery of a message"),
    "timer_fires": ("timer", "a timeout"),
    "client_requests": ("request", "a request"),
}
"""The standard actions that run the handlers of node classes, each with the type of its event and its title."""

IMPLICIT = ("start", "reply", "join")
"""The kinds of waits that do not correspond to an await of their own in the source."""


@frozen
class ShownProcess:
    """One running copy of a process. `identity` is empty, or holds its `me`."""

    process: Process
    identity: tuple[Any, ...]
    name: str

    def read(self, state: Any, field: str) -> Any:
        """Return this instance's part of a generated field of the state."""
        value = getattr(state, field)
        return value[self.identity[0]] if self.identity else value


class ProcessView:
    """The processes of one declaration. For a model without any, `instances` and `steps` are empty."""

    def __new__(cls, declaration: Declaration) -> Self:
        """A model whose coroutines are run brings its own view."""
        tabulation = getattr(declaration, "tabulation", None)
        return super().__new__(cls) if tabulation is None else cast(Self, tabulation.view)

    def __init__(self, declaration: Declaration) -> None:
        self._declaration = declaration
        self.lowering = lowering = lowering_of(declaration.model)
        self.steps = {} if lowering is None else lowering.steps
        self.awaits = {} if lowering is None else lowering.awaits
        self.instances = () if lowering is None else _list_instances(lowering, declaration.state)
        self.state_type = declaration.state
        """The type of the state without the generated fields."""
        if lowering is not None:
            written = record_class(python_class(declaration.state.cls).__bases__[0])
            fields = tuple(pair for pair in declaration.state.fields if pair[0] not in lowering.fields)
            self.state_type = RecordType(written, fields)

    # -- states --

    def visible(self, state: Any) -> Any:
        """Return a frozen state for display: without generated fields, and with its lists marked."""
        kind = self.state_type
        if self.lowering is not None and type(state) is self._declaration.state.cls:
            state = build(kind.cls, {name: getattr(state, name) for name, _ in kind.fields})
        return mark_lists(state, kind)

    def frames(self, instance: ShownProcess, state: Any) -> Iterator[tuple[str, Any]]:
        """Yield the name and the frame of an instance, and of each of its running tasks."""
        yield instance.name, instance.read(state, instance.process.field)
        for field in instance.process.gathers:
            for group in instance.read(state, field).values():
                for key, frame in () if group is ABSENT else group.running.items():
                    if frame is not ABSENT:
                        yield f"task {show(key)} of {instance.name}", frame

    def locals_of(self, frame: Any) -> list[tuple[str, Any]]:
        """Return the user's live locals in a frame."""
        point = self.awaits.get(type(frame))
        live = user_locals(point) if point else []
        return list({local.name: getattr(frame, local.field) for local in live}.items())

    def status(self, frame: Any, action: str | None = None) -> str:
        """Say where a frame is, after `action` if that is known: "waits at ...", "has ended" or "has failed: ..."."""
        point = self.awaits.get(type(frame))
        if point is None:
            step = self.steps.get(action or "")
            if step and step.outcome is Resumption.CRASH and not self.failure(frame):
                return "has crashed"
            return f"has failed: {failure}" if (failure := self.failure(frame, action)) else "has ended"
        if point.kind == "start":
            return "has not started"
        return f"waits {'for the reply to' if point.kind == 'reply' else 'at'} {quote(locate_await(point))}"

    def failure(self, frame: Any, action: str | None = None) -> str:
        """Return the assertion or exception that has ended a process, with its line; otherwise an empty string.

        The frame stores only the reason, so this lists each line at which `action`, or any step, can fail for it.
        """
        if self.lowering is None or type(frame) in self.awaits or not hasattr(frame, "reason"):
            return ""
        reason, file = frame.reason.value, inspect.getfile(type(frame))
        lines = {
            name: [
                call.lineno
                for call in calls
                if _callee(call) == type(frame).__name__ and ast.literal_eval(call.args[0]) == reason
            ]
            for name, calls in self._calls.items()
        }
        numbers = lines.get(action or "") or chain.from_iterable(lines.values())
        places = [source.origin_of(Location(file, line)) for line in numbers]
        message = "".join(_assertion_message(at) for at in places[:1])
        return f"{reason}{message} ({' or '.join(dict.fromkeys(map(format_place, places)))})"

    def list_failures(self, state: Any, action: str | None) -> list[str]:
        """Say which instances have failed, and why. `action` is the one that has led to the state."""
        frames = [
            (instance.name, instance.read(state, instance.process.field)) for instance in self.instances
        ]
        return [f"{name} {self.status(frame, action)}" for name, frame in frames if self.failure(frame)]

    @cached_property
    def _calls(self) -> dict[str, list[ast.Call]]:
        """The calls in each generated method. They include the creation of frames."""
        nodes = ast.walk(ast.parse(self.lowering.source if self.lowering else ""))
        return {
            node.name: [inner for inner in ast.walk(node) if isinstance(inner, ast.Call)]
            for node in nodes
            if isinstance(node, ast.FunctionDef)
        }

    def whereabouts(self, state: Any, instances: Sequence[ShownProcess] = ()) -> list[str]:
        """Say where some instances are, by default all, and where their tasks are."""
        frames = [pair for instance in instances or self.instances for pair in self.frames(instance, state)]
        may_have_crashed = {  # a crash leaves the same frame as a return
            type(self._final_frame(step.process))
            for step in self.steps.values()
            if step.outcome is Resumption.CRASH and not step.process.restart and state.crashes_so_far
        }
        return [
            f"{name} {self.status(frame)}{' or crashed' if type(frame) in may_have_crashed else ''}"
            f"{format_locals(self.locals_of(frame))}"
            for name, frame in frames
        ]

    def end_daemons(self, state: Any) -> Any:
        """Return a frozen state in which every daemon has returned, and has no tasks."""
        values = {name: getattr(state, name) for name, _ in self._declaration.state.fields}
        for process in {instance.process for instance in self.instances if instance.process.daemon}:
            frame = self._final_frame(process)
            values[process.field] = (
                Map(dict.fromkeys(values[process.field], frame)) if process.identity else frame
            )
            for field in process.gathers:
                tasks = values[field]
                values[field] = (
                    Map({me: Map(dict.fromkeys(groups, ABSENT)) for me, groups in tasks.pairs()})
                    if process.identity
                    else Map(dict.fromkeys(tasks, ABSENT))
                )
        return build(type(state), values)

    def _final_frame(self, process: Process) -> Any:
        kind = dict(self._declaration.state.fields)[process.field]
        options = options_of(kind.value if isinstance(kind, MapType) else kind)
        empty = (option.cls for option in options if isinstance(option, RecordType) and not option.fields)
        return next(cls for cls in empty if cls not in self.awaits)()

    # -- steps --

    def instance_of(self, step: ProcessStep, arguments: Sequence[Any]) -> ShownProcess:
        """Return the instance that takes a step."""
        key = step.process, tuple(arguments[: bool(step.process.identity)])
        unknown = ShownProcess(
            *key, step.process.name
        )  # a trace file may name an identity that does not exist
        return next(
            (instance for instance in self.instances if (instance.process, instance.identity) == key), unknown
        )

    def describe(self, action: str, arguments: Sequence[Any]) -> str:
        """Describe a step of a process, with the instance that takes it."""
        step = self.steps[action]
        instance = self.instance_of(step, arguments)
        return f"{instance.name}: {self.label(action, arguments)}"

    def title(self, action: str) -> str:
        """Name an action in a sentence: one of the user's by its name, and a step of a process by its await."""
        step = self.steps.get(action)
        if action in EVENTS and parts_of(type(self._declaration.model)):
            return EVENTS[action][1]
        return f"`{action}`" if step is None else f"{step.process.name}: {self.label(action)}"

    def label(self, action: str, arguments: Sequence[Any] = ()) -> str:
        """Describe a step of a process by its await, its fault and, given the arguments, its task and choices."""
        step = self.steps[action]
        parts = [FAULTS.get(step.outcome, ""), *(details_of(step, arguments) if arguments else ())]
        if step.start is not None:
            reply = "the reply to " if step.start.kind == "reply" else ""
            parts.insert(
                0, "starts" if step.start.kind == "start" else reply + quote(locate_await(step.start))
            )
        return ", ".join(filter(None, parts))

    def names_of(self, action: str) -> list[str]:
        """Return the names by which a log can refer to an action, best first. Actions may share a name."""
        step = self.steps.get(action)
        if step is None or step.start is None:
            return [action, *([step.process.name] if step else [])]
        point, process = step.start, step.process.name
        names = [point.label, point.name.removeprefix(f"{process}_")]
        if point.kind == "call":
            called = re.findall(r"(\w+)\(", _read_span(point.at))
            names[1:1] = [method for method in called if f"_{method.strip('_')}_" in f"{point.name}_"][:1]
        suffix = f"_{step.outcome}" if step.outcome else ""
        return [*(name + suffix for name in names if name), action, process]

    def missed(self, untaken: Collection[str]) -> list[str]:
        """Return those of the actions that were never taken which deserve a warning.

        Of the steps of processes, these are the awaits that a run without faults could pass, judging by the code
        alone. An await that was inlined in several places needs to be passed in only one.
        """
        if parts := parts_of(cls := type(self._declaration.model)):
            kinds = {handler.kind for part in parts for handler in handlers_of(part.code)}
            standard = list_environment_methods(cls).keys() - {x for x in EVENTS if EVENTS[x][0] in kinds}
            untaken = [name for name in untaken if name not in standard]
        uses = {name: set(map(_callee, calls)) for name, calls in self._calls.items()}
        normal = {name: step.start for name, step in self.steps.items() if step.start and not step.outcome}
        uses |= {point.frame.__name__: {name} for name, point in normal.items()}
        reached = reach(
            [initial.name for initial in self._declaration.initial], lambda name: uses.get(name, ())
        )
        passed = {(point.at, point.kind) for name, point in normal.items() if name not in untaken}
        expected = {
            name
            for name, point in normal.items()
            if name in reached and point.kind not in IMPLICIT and (point.at, point.kind) not in passed
        }
        return [name for name in untaken if name in expected or name not in self.steps]

    def describe_path(self, path: str) -> str:
        """Reword the path of a value inside a generated field, such as `client[].old_2`. Return others unchanged."""
        field, *parts = re.findall(r"\w+", path) or [""]
        if not self.lowering:
            return path
        for process in self.lowering.processes:
            if field in (process.field, process.late, process.shared, *process.gathers):
                points = [point for point in self.awaits.values() if point.process == process]
                names = [local.name for point in points for local in point.locals if local.field in parts]
                if names:
                    return f"the local `{names[0]}` of `{process.name}`"
                return f"a value that `{process.name}` keeps across an await"
        return path


def _list_instances(lowering: Lowering, state: RecordType) -> tuple[ShownProcess, ...]:
    kinds: dict[str, Any] = dict(state.fields)
    pairs = [
        (process, identity)
        for process in lowering.processes
        for identity in ([(me,) for me in kinds[process.field].key.members()] if process.identity else [()])
    ]

    def name(process: Process, identity: tuple[Any, ...]) -> str:
        if not identity:
            return process.name
        is_clear = isinstance(identity[0], Sort) and sum(other == identity for _, other in pairs) == 1
        return show(identity[0]) if is_clear else f"{process.name}({show(identity[0])})"

    return tuple(ShownProcess(process, identity, name(process, identity)) for process, identity in pairs)


def _callee(call: ast.Call) -> str:
    return call.func.id if isinstance(call.func, ast.Name) else getattr(call.func, "attr", "")


def _assertion_message(at: Location) -> str:
    """Return the source after the condition of the `assert` at a location; an empty string if there is none."""
    tree = source.module_tree(at.file)
    if tree is None:
        return ""
    for node in ast.walk(tree):
        if isinstance(node, ast.Assert) and node.lineno == at.line and node.msg:
            return f", {ast.unparse(node.msg)}"
    return ""


def details_of(step: ProcessStep, arguments: Sequence[Any]) -> list[str]:
    """Describe the arguments of a step that mean something to the user: its task, and the choices that it reaches."""
    fixed = len(arguments) - len(step.choices)
    is_task = step.start is not None and step.start.gather is not None
    chosen = [show(value) for value in arguments[fixed:] if value is not None]
    return [
        *([f"in task {show(arguments[fixed - 1])}"] if is_task else []),
        *([f"choosing {', '.join(chosen)}"] if chosen else []),
    ]


def format_locals(values: Sequence[tuple[str, Any]]) -> str:
    """Format locals as the end of a sentence."""
    return f", with {', '.join(f'{name} = {show(value)}' for name, value in values)}" if values else ""


def format_place(at: Location) -> str:
    """Format a location briefly, as `counter.py:29`."""
    return f"{Path(at.file).name}:{at.line}"


def locate_await(point: Await) -> Location:
    """Return the location of an await, or of the user's statement if the await is inside a `Transaction`."""
    places = (point.at, *(at for _, at in reversed(point.stack)))
    return next((at for at in places if not _is_in_transaction(at)), point.at)


def user_locals(point: Await) -> list[Local]:
    """Return the live locals at an await, without the locals and attributes of a `Transaction` that it is inside."""
    inner = [local for local in point.locals if _is_in_transaction(point.stack[local.depth][1])]
    attributes = {(local.field, local.name.partition(".")[2]) for local in inner if "." in local.name}
    return [
        local
        for local in point.locals
        if local not in inner and (local.field, local.name.rpartition(".")[2]) not in attributes
    ]


def _is_in_transaction(at: Location) -> bool:
    return Path(at.file).match("specs/services/table.py")


def quote(at: Location) -> str:
    """Format the code at a location, followed by the location."""
    return f"`{_read_span(at)}` ({format_place(at)})"


def strip_locations(text: str) -> str:
    """Remove the locations that `quote` has added to a text."""
    return re.sub(r"` \([^`]{1,255}?:\d+\)", "`", text)


def _read_span(at: Location) -> str:
    return linecache.getline(at.file, at.line)[at.column - 1 : at.end and at.end - 1].strip()
