"""Finds the step at which two related models diverge on a trace, and the source lines that make the difference.

The step is taken again in both models, with a tracer that records what their differing methods run and return. The
first method whose results differ is the cause. At a crash, the cause is a field that is `Durable` in only one model.
"""

import ast
import inspect
import tokenize
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from difflib import SequenceMatcher
from io import StringIO
from pathlib import Path
from textwrap import dedent
from types import FrameType
from typing import Any

from attrs import field, frozen

from checker.engine.why.named_steps import decode_arguments, find_action
from checker.explorer.scheduler import CRASH
from checker.explorer.simulator import Execution, Simulator, TraceState
from checker.frontend.counterparts import pair_classes, translate
from checker.frontend.display.show import show
from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.picture_hooks import picture_hooks
from checker.lang import source
from checker.lang.errors import Location
from checker.lang.hints import durability
from checker.lang.node_handlers import parts_of
from checker.lang.plain import python_class
from checker.lang.tracing import call_traced

MAX_LINES = 4
"""Maximum number of lines shown of a method's body."""

DRAWING_HOOKS = frozenset({"lanes", "lane_event", "lane_state", "label"})

Function = Callable[..., Any]


@frozen
class _Call:
    """A call of a method that the models do not share, and the lines that it ran."""

    name: str
    result: Any = None
    lines: frozenset[int] = field(default=frozenset(), eq=False)


def find_divergence(
    own: Simulator, states: Sequence[TraceState], other: Simulator, replay: Execution
) -> dict[str, Any] | None:
    """Return the first step with different outcomes, and each model's source for it; None if there is none."""
    step = _find_step(own, states, other, replay)
    if step is None:
        return None
    if (forgotten := _quote_forgotten_field(own, other, states[step])) is not None:
        return {"step": step, **forgotten}
    pairs = list_differing_methods(own, other)
    calls: list[list[_Call]] = [[], []]
    if step > 0 and own.system.declaration.tabulation is None:  # a step from a table runs no code
        calls = [
            _record_calls(
                simulator, trace[step - 1], states[step], {name: pair[side] for name, pair in pairs.items()}
            )
            for side, (simulator, trace) in enumerate(((own, states), (other, replay.states)))
        ]
    cause = next((pair for pair in zip(*calls, strict=False) if pair[0] != pair[1]), None)
    names = [call.name for call in (*(cause or ()), *calls[0], *calls[1])]
    name = names[0] if names else _find_untraced_cause(own, states[step], pairs)
    bodies = [] if name is None else [_read_body(function) for function in pairs[name]]
    if name is None or (not names and len(_list_edits(*bodies)) > 1):  # any of these edits may be the cause
        return {"step": step, "method": None, "sources": []}
    quoted = [cause[side] if cause and cause[side].name == name else _Call(name) for side in (0, 1)]
    sources = [_quote(pairs[name][side], bodies[side], bodies[1 - side], quoted[side]) for side in (0, 1)]
    return {"step": step, "method": name, "sources": sources}


def _quote_forgotten_field(own: Simulator, other: Simulator, state: TraceState) -> dict[str, Any] | None:
    """Return the declarations of a field that only one model keeps, if the step crashes a node that has it."""
    if not state.action_name.startswith(CRASH) or not parts_of(type(own.model)):
        return None
    node = python_class(type(state.state.nodes[state.event.at]))
    for parts in zip(parts_of(type(own.model)), parts_of(type(other.model)), strict=False):
        ours, theirs = (durability(part.state) for part in parts)
        name = next((name for name in ours if theirs.get(name, ours[name]) != ours[name]), None)
        if name is not None and parts[0].state is node:
            return {
                "method": name,
                "sources": [_quote_line(source.at_field(part.state, name)) for part in parts],
            }
    return None


def _quote_line(at: Location | None) -> dict[str, Any] | None:
    if at is None:
        return None
    line = {"number": at.line, "text": source.line_text(at.file, at.line).strip(), "differs": True}
    return {"file": Path(at.file).name, "result": None, "lines": [line]}


def _find_untraced_cause(simulator: Simulator, state: TraceState, methods: Collection[str]) -> str | None:
    """Return the only differing method that an initial state or a step of a process can have run, if there is one.

    Processes run as generated code, so the tracer never sees their methods.
    """
    declaration, processes = simulator.system.declaration, simulator.system.processes
    step = processes.steps.get(state.action_name)
    if step is None and state.action is not None:
        return None
    others = {each.name for each in (*declaration.initial, *declaration.actions)}
    others |= {instance.process.name for instance in processes.instances}
    others.discard(state.action_name if step is None else step.process.name)
    candidates = [name for name in methods if name not in others]
    return candidates[0] if len(candidates) == 1 else None


def _find_step(
    own: Simulator, states: Sequence[TraceState], other: Simulator, replay: Execution
) -> int | None:
    for index, (ours, theirs) in enumerate(zip(states, replay.states, strict=False)):
        left, right = align_states(own, ours.state, other, theirs.state)
        has_same_type = type(left) is type(right)
        if has_same_type and left != right:
            return index
        if not has_same_type and _format_state(own, ours) != _format_state(other, theirs):
            if index == 0:
                break  # the models have different variables, so only a refused step tells them apart
            return index
    return None if replay.refused is None else replay.refused.step


def align_states(own: Simulator, ours: Any, other: Simulator, theirs: Any) -> tuple[Any, Any]:
    """Return two states so that they can be compared: a variant's node becomes one of the class that it derives from."""
    if not parts_of(type(own.model)):
        return ours, theirs
    types = own.system.declaration.state, other.system.declaration.state
    forth, back = pair_classes(*reversed(types)), pair_classes(*types)
    with suppress(Exception):  # a variant may have values that its base lacks
        return (translate(ours, forth), theirs) if len(forth) > len(back) else (ours, translate(theirs, back))
    return ours, theirs


def _format_state(simulator: Simulator, state: TraceState) -> str:
    return show(simulator.system.processes.visible(state.state))


def list_differing_methods(own: Simulator, other: Simulator) -> dict[str, list[Function | None]]:
    """Return the methods that the models or their node classes do not share, other than properties and drawing hooks."""
    classes, ignored = [], set(DRAWING_HOOKS)
    for simulator in (own, other):
        declaration = simulator.system.declaration
        lowering = lowering_of(declaration.model)
        classes.append(type(simulator.model) if lowering is None else lowering.original)
        ignored |= picture_hooks(classes[-1])
        ignored |= {each.name for each in (*declaration.properties, *declaration.lemmas)}
        ignored |= {each.name for each in declaration.temporal}
    methods = _pair_methods(classes, "", ignored)
    for parts in zip(*map(parts_of, classes), strict=False):
        nodes = [part.code for part in parts]
        methods |= _pair_methods(nodes, f"{min(nodes, key=lambda cls: len(cls.__mro__)).__name__}.", ())
    return methods


def _pair_methods(
    classes: Sequence[type[Any]], prefix: str, ignored: Collection[str]
) -> dict[str, list[Function | None]]:
    """Generated methods are left out, since they differ whenever the node classes do."""
    bases = (base for cls in classes for base in cls.__mro__)
    names = dict.fromkeys(name for base in bases for name in vars(base))
    pairs = {
        prefix + name: [_find_method(cls, name) for cls in classes]
        for name in names
        if not name.startswith("__") and name not in ignored
    }
    return {
        name: pair
        for name, pair in pairs.items()
        if pair[0] is not pair[1] and not any(x and x.__code__.co_filename.startswith("<nodes") for x in pair)
    }


def _find_method(cls: type[Any], name: str) -> Function | None:
    member = inspect.getattr_static(cls, name, None)
    member = member.fget if isinstance(member, property) else getattr(member, "__func__", member)
    return inspect.unwrap(member) if inspect.isfunction(member) else None


def _record_calls(
    simulator: Simulator, before: TraceState, after: TraceState, methods: dict[str, Function | None]
) -> list[_Call]:
    """Take a step, and return the calls of these methods, in the order of their returns."""
    names = {function.__code__: name for name, function in methods.items() if function is not None}
    calls: list[_Call] = []
    lines: dict[FrameType, set[int]] = {}

    def record(frame: FrameType, event: str, result: Any) -> Any:
        if frame.f_code not in names:
            return None
        lines.setdefault(frame, set()).add(frame.f_lineno)
        if event == "return":
            calls.append(_Call(names[frame.f_code], result, frozenset(lines.pop(frame))))
        return record

    with suppress(Exception):  # the model may lack the action, or refuse its arguments
        index = find_action(simulator.system.declaration, after.action_name)
        arguments = decode_arguments(simulator.system.declaration.actions[index], after.taken[1])
        if arguments in simulator.system.available(index, before.state):
            call_traced(record, simulator.system.apply, index, before.state, arguments)
    return calls


def _read_body(function: Function | None) -> list[tuple[int, str]]:
    """Return the numbered lines of a function's body, without its docstring, comments and blank lines."""
    definition = None if function is None else source.function_node(function)
    if definition is None:
        return []
    file, node = definition
    statements = node.body[ast.get_docstring(node) is not None :] or node.body
    text = source.module_text(file)
    lines = text.split("\n")
    for token in tokenize.generate_tokens(StringIO(text).readline):
        if token.type == tokenize.COMMENT:
            row, column = token.start
            lines[row - 1] = lines[row - 1][:column].rstrip()
    first = statements[0].lineno
    return [
        (number, line)
        for number, line in enumerate(lines[first - 1 : node.end_lineno], first)
        if line.strip()
    ]


def _list_edits(body: list[tuple[int, str]], other: list[tuple[int, str]]) -> list[tuple[int, int]]:
    """Return the ranges of a body that differ from the other body. A range is empty where lines are missing."""
    ours, theirs = ([line.strip() for _, line in lines] for lines in (body, other))
    matcher = SequenceMatcher(None, ours, theirs, autojunk=False)
    return [(start, end) for tag, start, end, _, _ in matcher.get_opcodes() if tag != "equal"]


def _quote(
    function: Function | None, body: list[tuple[int, str]], other: list[tuple[int, str]], call: _Call
) -> dict[str, Any] | None:
    """Return the lines of a body around its first differing line, preferably one that ran; None without source."""
    if function is None or not body:
        return None
    edits = _list_edits(body, other)
    differing = {index for start, end in edits for index in range(start, end)}
    executed = {index for index in differing if body[index][0] in call.lines}
    focus = min(executed or differing, default=edits[0][0] if edits else 0)
    start = max(0, min(focus - 1, len(body) - MAX_LINES))
    window = list(enumerate(body))[start : start + MAX_LINES]
    texts = dedent("\n".join(line for _, (_, line) in window)).split("\n")
    return {
        "file": Path(function.__code__.co_filename).name,
        "result": show(call.result) if isinstance(call.result, int) else None,
        "lines": [
            {"number": number, "text": text, "differs": index in (executed or differing)}
            for (index, (number, _)), text in zip(window, texts, strict=True)
        ],
    }
