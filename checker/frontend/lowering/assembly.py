"""Generates the model that the engines check in place of a model with processes.

It is a subclass of the user's model, and its state is a subclass of the user's state with fields for the
processes. It depends only on the class, not on the values of its constants.
"""

import ast
import dataclasses
import inspect
import itertools
import sys
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from types import FunctionType, ModuleType
from typing import Any, cast

import attrs

from checker.frontend.lowering.actions import Generated, Module, ProcessWriter
from checker.frontend.lowering.analysis import Analysis
from checker.frontend.lowering.bindings import Path
from checker.frontend.lowering.builder import Setting
from checker.frontend.lowering.control_flow import list_await_edges, list_fault_handlers
from checker.frontend.lowering.exceptions import find_holders, guard_reads
from checker.frontend.lowering.graph import Graph, names_in
from checker.frontend.lowering.lowered import GUARD, LOWERING, Lowering, ProcessStep, Resumption, lowering_of
from checker.frontend.lowering.names import RESERVED, Globals, unique
from checker.frontend.lowering.objects import class_of, is_frozen_class
from checker.frontend.lowering.positions import add_methods, available_methods, name_positions, require_unused
from checker.frontend.lowering.process import build_process
from checker.frontend.lowering.reachable import Reachable
from checker.frontend.lowering.steps import Line, indent, lines
from checker.frontend.lowering.unused import add_checks, find_doubtful
from checker.frontend.marks import list_service_lemmas, marked_methods
from checker.frontend.processes import list_needs_to_run, read_identity
from checker.lang import source
from checker.lang.errors import Errors, Location, QuorateError, SpecError
from checker.lang.extensions import method_hints
from checker.lang.hints import field_hints, type_arguments
from checker.lang.introspection import signature
from checker.lang.model import Model, Role, always, final, initial, lemma, sometimes
from checker.lang.plain import field_names
from checker.lang.processes import HAS_PROCESSES
from checker.lang.records import extend, frozen
from checker.lang.shared import Shared
from checker.lang.values import Map

FAULTS = {"timeouts": int, "crashes": int, "late": bool}
"""The constants that turn on faults, with their types."""

_lowered: dict[type[Any], tuple[type[Any], Globals]] = {}

_numbers: defaultdict[str, Iterator[int]] = defaultdict(lambda: itertools.count(1))
"""A counter for each class name. Deterministic module names let the compilation cache recognise a model."""


def lower(cls: type[Model[Any]]) -> type[Model[Any]]:
    """Return the generated subclass of a model with processes. Raises SpecError with every mistake in them."""
    if lowering_of(cls) is not None:
        return cls
    if cls not in _lowered or not _lowered[cls][1].is_current():
        try:
            assembly = _Assembly(cls)
            _lowered[cls] = assembly.build(), assembly.globals
        except QuorateError:
            raise
        except Exception as error:
            # The analysis inspects whatever a package defines, and running the code needs none of it.
            what = f"the code of the processes cannot be analysed ({type(error).__name__}: {error})"
            raise SpecError("process/not-lowered", what, at=source.at_class(cls)) from error
    return _lowered[cls][0]


class _Assembly:
    """Generates and executes the module for one model."""

    def __init__(self, cls: type[Model[Any]]) -> None:
        self.cls, self.marked, self.errors = cls, marked_methods(cls), Errors()
        self.at = source.at_class(cls) or Location("<unknown>", 1)
        self.state_hint = next(iter(type_arguments(cls, Model).values()), None)
        self.state = self._state_class()
        self.globals = Globals()
        self.code = self.globals.code
        self.name = self.globals.reserve(cls.__name__)
        self.module = Module(self.globals, self.globals.reserve(self.state.__name__), set(dir(cls)))
        self.faults = self._faults()
        self.reachable = Reachable(
            [self.state_hint, *(function for function, _ in self.marked.values())], [cls]
        )
        self.writers: list[ProcessWriter] = []
        self.lemma_methods = available_methods(self.state, field_names(self.state))

    def _state_class(self) -> type[Any]:
        cls = class_of(self.state_hint)
        if cls is not None and (
            issubclass(cls, Shared) or (dataclasses.is_dataclass(cls) and not is_frozen_class(cls))
        ):
            return cls
        raise SpecError(
            "process/state",
            f"the state of `{self.cls.__name__}` cannot be changed in place",
            why="Processes change the state by assigning to it.",
            instead=f"Write class State(Shared), without @frozen, and class {self.cls.__name__}(Model[State]).",
            at=(source.at_class(cls) if cls else None) or self.at,
        )

    def _faults(self) -> frozenset[str]:
        hints = field_hints(self.cls)
        faults = frozenset(FAULTS.keys() & hints.keys())
        for name in sorted(faults):
            if class_of(hints[name]) is not FAULTS[name] or faults == {"late"}:
                self.errors.add(
                    SpecError(
                        "process/fault",
                        f"the constant `{name}` has a special meaning in a model with processes",
                        why="`timeouts` and `crashes` limit the number of such faults. `late` lets a call take effect "
                        "after one of them.",
                        instead="Declare `timeouts: int` or `crashes: int`, and perhaps `late: bool`, or rename it.",
                        at=source.at_field(self.cls, name),
                    )
                )
        return faults

    def _check_lemma_methods(self) -> None:
        methods = self.lemma_methods
        for cls in (self.cls, *self.reachable.classes):  # another class may have an attribute of that name
            methods &= available_methods(cls, field_names(cls))
        roots = [function for function, role in self.marked.values() if role.kind != "lemma"]
        has_lemmas = len(roots) < len(self.marked)
        reachable = Reachable([self.state_hint, *roots], [self.cls]) if has_lemmas else self.reachable
        require_unused(methods, reachable.functions)

    def build(self) -> type[Model[Any]]:
        if needs := list(list_needs_to_run(self.cls)):
            self.errors.raise_all()
            Errors(needs).raise_all()
        self._check_lemma_methods()
        for name, (function, role) in self.marked.items():
            if role.kind == "process":
                with self.errors.collect():
                    self._add_process(name, cast(FunctionType, function), role)
        self.errors.raise_all()
        for budget in sorted(self.faults - {"late"}):
            self.module.fields[f"{budget}_so_far"] = "int", "0", "0"
        self._write_initial_states()
        self._write_properties()
        return self._execute(self._source())

    # -- processes --

    def _add_process(self, name: str, function: FunctionType, role: Role) -> None:
        at = source.at_function(function) or self.at
        identity, hint = read_identity(self.cls, name, function)
        fields = {*field_hints(self.state), *self.module.fields}
        stems = {field.rsplit(suffix, 1)[0] for field in fields for suffix in ("_late", "_shared", "_tasks")}
        field = unique(name, stems, dir(self.state))
        me = identity and unique(identity, self.globals, RESERVED)
        self.globals.locals.add(me or "")
        setting = Setting(self.cls, self.state_hint, field, me, self.faults, self.globals, self.reachable)
        builder, graph = build_process(setting, function, at)
        observers = [
            other for _, other in self.marked.values() if other.kind not in ("initial", "at_end", "lemma")
        ]
        is_alone = len(observers) == 1 and not identity and not self.faults
        analyse = partial(
            Analysis, builder, is_alone=is_alone, end_is_visible=role.restart and "crashes" in self.faults
        )
        analysis = analyse(graph)
        live = [graph.operations[index] for index in graph.reachable if not analysis.is_dead(index)]
        impure = [
            self.globals.impure.get(name) for operation in live for name in sorted(names_in(operation.code))
        ]
        Errors([*builder.errors, *filter(None, impure)]).raise_all()
        holders = find_holders(builder)
        operations = add_checks(builder, analysis, holders)
        guard_reads(builder, analysis, holders)
        if len(operations) > len(graph.operations):
            analysis = analyse(Graph(operations))
        writer = ProcessWriter(self.module, name, role, self.code(hint, "Identity"), builder, analysis)
        writer.write()
        self.writers.append(writer)

    # -- the rest of the model --

    def _write_initial_states(self) -> None:
        """Override each @initial method, so that it also starts the processes."""
        values = {name: value for name, (_, _, value) in self.module.fields.items()}
        assignments = "\n".join(f"s.{name} = {value}" for name, value in values.items())
        state, mark = self.module.state, self.code(initial)
        methods = {name: function for name, (function, role) in self.marked.items() if role.kind == "initial"}
        if not methods:
            header = f"{self.module.name('start')}(self, s: {state}) -> None"
            self.module.method(header, lines(assignments, self.at), self.at, mark)
        for name, function in methods.items():
            at, hints = source.at_function(function) or self.at, method_hints(self.cls, function)
            parameters = list(signature(function).parameters.values())[1:]
            takes_state = (
                bool(parameters) and class_of(hints.get(parameters[0].name, self.state)) is self.state
            )
            parameters = parameters[takes_state:]
            listed = "".join(f", {self._parameter(parameter, hints)}" for parameter in parameters)
            call = f"super().{name}({', '.join((['s'] if takes_state else []) + [parameter.name for parameter in parameters])})"
            if takes_state and not source.returns_value(function):
                header, code = f"{name}(self, s: {state}{listed}) -> None", f"{call}\n{assignments}"
            else:
                header = f"{name}(self{f', s: {state}' if takes_state else ''}{listed}) -> {state} | None"
                keywords = ", ".join(f"{field}={value}" for field, value in values.items())
                code = f"s = {call}\nif s is None:\n    return None\nreturn {self.code(extend)}(s, {state}, {keywords})"
            self.module.method(header, lines(code, at), at, mark)

    def _parameter(self, parameter: inspect.Parameter, hints: dict[str, Any]) -> str:
        annotation = f": {self.code(hints[parameter.name], 'Domain')}" if parameter.name in hints else ""
        default = (
            "" if parameter.default is parameter.empty else f" = {self.code(parameter.default, 'domain')}"
        )
        return parameter.name + annotation + default

    def _write_properties(self) -> None:
        def add(mark: Callable[..., Any], name: str, doc: str, test: str, at: Location) -> None:
            header = f"{name}(self, s: {self.module.state}) -> bool"
            self.module.method(header, lines(f"{doc!r}\nreturn {test}", at), at, self.code(mark))

        self.failure_invariant: str | None = None
        self.end_guard: str | None = None
        self.all_ended = ended = self.module.name("all_ended")
        test = " and ".join(writer.for_all(writer.setting.call_own("has_ended")) for writer in self.writers)
        add(final, ended, "Every process has ended, and no call is in flight.", test, self.at)
        if fallible := [writer for writer in self.writers if writer.failures]:
            tests = (
                each.for_all(f"not isinstance({each.setting.own()}, {each.failed})") for each in fallible
            )
            doc = "No process ends with an uncaught exception or a false assertion."
            self.failure_invariant = name = self.module.name("no_process_fails")
            add(always, name, doc, " and ".join(tests), self.at)
            # The invariant reports a failure, so it is not a deadlock too.
            add(
                final, self.module.name("has_failed"), "A process has failed.", f"not self.{name}(s)", self.at
            )
        for field, name, method in list_service_lemmas(self.state):
            doc, at = inspect.cleandoc(method.__doc__ or ""), source.at_function(method) or self.at
            add(lemma, self.module.name(f"{field}_{name}"), doc, f"s.{field}.{name}()", at)
        at_end = {name: function for name, (function, role) in self.marked.items() if role.kind == "at_end"}
        for name, function in at_end.items():
            doc, at = inspect.cleandoc(function.__doc__ or ""), source.at_function(function) or self.at
            add(always, name, doc, f"not self.{ended}(s) or super().{name}(s)", at)
        if at_end:  # otherwise those properties could hold because they are never evaluated
            # A fault must not be the only way to end. A deadline in the code may be, and it spends `timeouts` too.
            has_deadline = any(step.outcome[0] is Resumption.EXPIRES for step in self.module.actions.values())
            budgets = self.faults & ({"crashes"} if has_deadline else {"crashes", "timeouts"})
            test = " and ".join([*(f"s.{name}_so_far == 0" for name in sorted(budgets)), f"self.{ended}(s)"])
            doc = f"All processes can end{' without a fault' if budgets else ''}."
            self.end_guard = self.module.name("processes_end")
            add(sometimes, self.end_guard, doc, test, self.at)

    def _label_test(self) -> list[Line]:
        """Return the method `at` of the state. An unknown label is an error, so that a typo cannot pass."""
        tests: dict[tuple[str, ProcessWriter], list[str]] = defaultdict(list)
        for writer in self.writers:
            for point, frame in writer.frames.items():
                tests[point.label, writer].append(frame)
        code, known = [], []
        for (label, writer), frames in tests.items():
            field, is_one = f"self.{writer.setting.field}", writer.setting.identity is None
            test = (
                f"label is None and who == {label!r}" if is_one else f"label == {label!r} and who in {field}"
            )
            result = f"isinstance({field if is_one else f'{field}[who]'}, ({', '.join(frames)},))"
            if label:  # several processes may share a label, so only a match is final
                code += [f"    if {test} and {result}:", "        return True"]
                known.append(test)
        if not code or "at" in field_hints(self.state):
            return []
        code += [f"    if {' or '.join(known)}:", "        return False"]
        labels = ", ".join(sorted({label for label, _ in tests if label}))
        error = f"    raise ValueError({f'at(...) names no process with such a label; the labels are: {labels}'!r})"
        return lines("\n".join(["", "def at(self, who, label=None) -> bool:", *code, error]), self.at)

    # -- the module --

    def _source(self) -> list[Line]:
        module, at = self.module, self.at
        fields = [
            Line(f"{name}: {hint} = {default}", at) for name, (hint, default, _) in module.fields.items()
        ]
        bases = f"{self.code(self.cls)}, {self.code(Model)}[{module.state}]"
        doc = f"The processes of {self.cls.__name__}, as actions. Other names come from its modules."
        return [
            Line(f'"""{doc}"""', at),
            *module.classes,
            *lines(f"\n\nclass {module.state}({self.code(self.state_hint)}):", at),
            *indent([*fields, *self._label_test()]),
            *lines(f"\n\n@{self.code(frozen)}\nclass {self.name}({bases}):", at),
            *indent(module.methods[1:]),
        ]

    def _execute(self, body: list[Line]) -> type[Model[Any]]:
        name, number = self.cls.__name__, next(_numbers[self.cls.__name__])
        module = ModuleType(f"quorate_lowered_{name}_{number}")
        module.__file__ = file = f"<processes of {name} {number}>"
        text = "".join(f"{_tidy(line.text)}\n" for line in body)
        source.register_generated(file, text, [line.at for line in body])
        sys.modules[module.__name__] = module
        vars(module).update(self.globals.namespace)
        exec(compile(text, file, "exec", dont_inherit=True), vars(module))  # noqa: S102 - generated from the spec
        self.globals.namespace = vars(module)
        cls: type[Model[Any]] = vars(module)[self.name]
        cls.__doc__ = self.cls.__doc__
        state, lowering = vars(module)[self.module.state], self._describe(cls, text)
        setattr(state, HAS_PROCESSES, True)
        setattr(cls, LOWERING, lowering)
        positions = list(lowering.positions.values())
        add_methods(state, self.lemma_methods, positions, f"<awaits of {name} {number}>", self.at)
        return cls

    def _describe(self, cls: type[Any], text: str) -> Lowering:
        awaits = {point: writer.describe(point) for writer in self.writers for point in writer.frames}
        steps = {}
        for name, step in self.module.actions.items():
            start = None if step.point is None else awaits[step.point]
            steps[name] = ProcessStep(
                step.writer.process,
                start,
                *step.outcome,
                step.choices,
                step.domains[len(step.domains) - len(step.choices) :],
            )
            if start:
                for method in (name, *step.domains):
                    setattr(vars(cls)[method], GUARD, partial(_is_at, step, awaits[step.point].frame))  # type: ignore[index]
        pinned: dict[Path, Location] = {}
        for writer in self.writers:
            for point, layout in writer.analysis.layouts.items():
                pinned |= {fact.path: point.at for fact in layout.places.values() if fact.path}
        positions = [
            position
            for writer in self.writers
            for position in name_positions(
                writer.process, map(awaits.__getitem__, writer.frames), writer.end_frames()
            )
        ]
        return Lowering(
            original=self.cls,
            source=text,
            processes=tuple(writer.process for writer in self.writers),
            steps=steps,
            awaits={description.frame: description for description in awaits.values()},
            fields=tuple(self.module.fields),
            pinned=pinned,
            inlined=frozenset().union(*(writer.builder.inlined for writer in self.writers)),
            notes=tuple(dict.fromkeys(note for writer in self.writers for note in writer.builder.notes)),
            failure_invariant=self.failure_invariant,
            at_end=tuple(name for name, (_, role) in self.marked.items() if role.kind == "at_end"),
            all_ended=self.all_ended,
            end_guard=self.end_guard,
            edges=tuple(edge for writer in self.writers for edge in list_await_edges(writer)),
            handlers=tuple(list_fault_handlers(self.writers)),
            positions={position.frame: position for position in positions},
            lemma_methods=self.lemma_methods,
            discarded=tuple(dict.fromkeys(at for writer in self.writers for at in writer.builder.discarded)),
            unchecked=tuple(dict.fromkeys(at for writer in self.writers for at in writer.builder.unchecked)),
            task_inputs=tuple(pair for writer in self.writers for pair in writer.builder.task_inputs),
            delays=tuple(each for writer in self.writers for each in writer.builder.delays),
            powers=tuple(dict.fromkeys(at for writer in self.writers for at in writer.builder.powers)),
            doubtful=tuple(find_doubtful([writer.builder for writer in self.writers])),
            lost_reads=tuple(
                dict.fromkeys(at for writer in self.writers for at in writer.builder.lost_reads)
            ),
        )


def _tidy(line: str) -> str:
    """Remove redundant parentheses from a generated line."""
    code = line.strip()
    if not code or code.startswith(("@", "def ", "class ", "else", "try", "except", '"""')):
        return line.rstrip()
    prefix = "el" if code.startswith("elif ") else ""
    tidied = ast.unparse(
        ast.parse(code.removeprefix(prefix) + (" pass" if code.endswith(":") else ""))
    ).split("\n")[0]
    return line[: len(line) - len(line.lstrip())] + prefix + (tidied if code[0] not in "'\"" else code)


def _is_at(step: Generated, frame: type[Any], state: Any, *arguments: Any) -> bool:
    """True if, in a frozen state, the process of an action or one of its tasks or calls has a frame of this class."""
    value = getattr(state, step.field)
    return _holds(value[arguments[0]] if step.writer.process.identity else value, frame)


def _holds(value: Any, frame: type[Any]) -> bool:
    if type(value) is Map:
        return any(_holds(item, frame) for _, item in value.pairs())
    return type(value) is frame or (attrs.has(type(value)) and _holds(getattr(value, "running", None), frame))
