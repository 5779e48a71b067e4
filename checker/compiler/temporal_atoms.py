"""Compiles the state and step labels that temporal properties refer to.

An atom is a state predicate. A mark is a set of steps, selected by action, arguments and an optional
condition. Predicates may be model methods, plain functions or lambdas, and may capture values from the
enclosing method, including identities of sorts. This module sees only functions and values, not formulas or
automata.
"""

import ast
from collections.abc import Callable, Sequence
from types import CodeType, FunctionType
from typing import Any, Protocol

import attrs

from checker.compiler import build
from checker.compiler.constants import build_constant
from checker.compiler.context import Context
from checker.compiler.errors import subset_error
from checker.compiler.functions import compile_function_body, entry_scope
from checker.compiler.ir.nodes import BOOL, Equal, Literal, Local, Stuck
from checker.compiler.ir.program import Marking, Predicate, Program, Transition, Variable
from checker.compiler.lambdas import lambda_definition
from checker.compiler.scope import SELF, Binding, Scope
from checker.compiler.sources import Source, plain
from checker.compiler.temporal_labels import Atom, Mark, StepSelector
from checker.compiler.unit import Unit
from checker.lang.errors import SpecError
from checker.lang.extensions import substitutions_for
from checker.lang.held_values import read_enclosed
from checker.lang.introspection import signature
from checker.lang.source import at_function
from checker.lang.types import RecordType
from checker.lang.wrappers import as_written


class Labels(Protocol):
    """The state predicates (atoms) and step sets (marks) that temporal properties use, numbered by index."""

    @property
    def atoms(self) -> Sequence[Atom]:
        """The predicates that label states."""

    @property
    def marks(self) -> Sequence[Mark]:
        """The sets of steps that label transitions."""


class LabelCompiler:
    """Compiles the state predicates and step sets that one program's temporal properties refer to."""

    def __init__(self, unit: Unit, program: Program, state: RecordType) -> None:
        self.unit = unit
        self.program = program
        self.state = state
        self._lambdas: dict[CodeType, tuple[str, ast.FunctionDef]] = {}

    def add_labels(self, letters: Labels) -> Program:
        """Return the program with its state and step labels added. Raise SpecError for unsupported Python."""
        try:
            return self._add_labels(letters)
        except SpecError as error:
            if not error.problem.code.startswith("type/"):
                raise
            raise _not_a_value_error(error) from error

    def _add_labels(self, letters: Labels) -> Program:
        return attrs.evolve(
            self.program,
            atoms=tuple(self._atom(number, atom) for number, atom in enumerate(letters.atoms)),
            markings=tuple(
                self._marking(number, selector)
                for number, mark in enumerate(letters.marks)
                for selector in mark.selectors
            ),
            marks=len(letters.marks) + 1,  # one for steps that leave the bounds
        )

    # -- atoms and markings --

    def _atom(self, number: int, atom: Atom) -> Predicate:
        if is_placeholder(atom.predicate):
            state = "s"
            return Predicate(f"atom_{number}", "atom", (state,), _placeholder(atom.title), atom.title)
        function = _Function.of(self, atom.predicate)
        ctx = Context(self.unit, function.source, BOOL)
        name = ctx.names.fresh(function.names[0])
        scope = function.scope({function.names[0]: Local(name, type=self.state)})
        value = self.unit.finish_body(
            compile_function_body(ctx, scope, function.source.at(function.source.node)), [name]
        )
        at = function.source.at(function.source.node)
        return Predicate(f"atom_{number}", "atom", (name,), value, atom.title, at)

    def _marking(self, number: int, selector: StepSelector) -> Marking:
        action = self.program.actions[selector.action]
        assert action.state is not None
        tests = [
            Equal(_local(action, index), Literal(value, type=action.choices[index].type), type=BOOL)
            for index, value in selector.arguments
        ]
        marking = Marking(
            action.name,
            number,
            selector.action,
            action.state,
            tuple(Variable(choice.name, choice.type) for choice in action.choices),
            build.conjunction(tests),
        )
        return marking if selector.where is None else self._where(marking, action, selector)

    def _where(self, marking: Marking, action: Transition, selector: StepSelector) -> Marking:
        """Return `marking` with the selector's `where` condition compiled into it."""
        assert selector.where is not None
        if is_placeholder(selector.where):
            return attrs.evolve(marking, where=_placeholder(selector.where.__name__), after="after")
        function = _Function.of(self, selector.where)
        ctx = Context(self.unit, function.source, BOOL)
        names = [marking.state, *(choice.name for choice in marking.choices)]
        for name in names:
            ctx.names.reserve(name)
        bindings: dict[str, Binding] = {function.names[0]: Local(marking.state, type=self.state)}
        after = None
        for name, index in selector.where_parameters:
            if index < 0:
                after = ctx.names.fresh("after")
                bindings[name] = Local(after, type=self.state)
            else:
                bindings[name] = _local(action, index)
        at = function.source.at(function.source.node)
        taken = names if after is None else [*names, after]
        where = self.unit.finish_body(compile_function_body(ctx, function.scope(bindings), at), taken)
        return attrs.evolve(marking, where=where, after=after, at=at)

    # -- functions --

    def source(self, function: Callable[..., Any]) -> Source:
        """Return the source of a predicate, converting a lambda to a function definition."""
        owner = _owner(function, type(self.unit.model))
        if getattr(function, "__name__", "") != "<lambda>" or not isinstance(function, FunctionType):
            return self.unit.source(function, owner, at_function(function))
        code = function.__code__
        if code not in self._lambdas:
            self._lambdas[code] = lambda_definition(function)
        file, node = self._lambdas[code]
        self.unit.files[file] = None
        type_arguments = {} if owner is None else substitutions_for(type(self.unit.model), owner)
        return Source(function, file, node, owner, type_arguments)


def is_placeholder(predicate: Callable[..., Any]) -> bool:
    """True if a predicate is a placeholder: it has no source, and a refinement supplies its IR later.

    If no refinement does, the compiled predicate always fails and CPython evaluates it instead.
    """
    return bool(getattr(getattr(predicate, "__self__", None), "__quorate_stands_in__", False))


def _not_a_value_error(error: SpecError) -> SpecError:
    """Return the error for a nested function that captures `self`, or another object that is not a spec value."""
    return subset_error(
        "subset/value",
        f"a predicate in a temporal formula uses something that is not a value: {error.problem.what}",
        "The compiler reads constants and methods through `self` in methods and lambdas, and not in functions that "
        "are defined inside a method.",
        "Make the function a method of the model.",
        error.problem.at,
    )


def _placeholder(title: str) -> Stuck:
    return Stuck(f"{title} is not compiled, and must be evaluated by CPython", type=BOOL)


@attrs.frozen
class _Function:
    """A predicate's source, its parameter names (without `self`), and the values it captures."""

    source: Source
    names: list[str]
    captured: dict[str, Binding]

    @classmethod
    def of(cls, compiler: LabelCompiler, predicate: Callable[..., Any]) -> _Function:
        """Analyse a predicate. Reject a wrapped function, or a method of any object but the model."""
        predicate = as_written(predicate)
        inner = getattr(predicate, "__func__", predicate)
        if plain(inner) is None:
            raise subset_error(
                "subset/decorated",
                f"a predicate is made with `{type(inner).__name__}`, and is not a plain function",
                "The compiler needs the predicate's source code.",
                "Write a lambda that calls the function: lambda s: self.is_up(node, s).",
                None,
            )
        source = compiler.source(inner)
        captured = _captured_values(compiler.unit, source)
        names = [*signature(inner).parameters]
        if inner is not predicate:
            if getattr(predicate, "__self__", None) is not compiler.unit.model:
                raise subset_error(
                    "subset/call",
                    f"`{source.title}` is a method of an object other than the model",
                    "The compiler only knows the constants of this model.",
                    "Write a method of the model, or a lambda that calls a function.",
                    at_function(inner),
                )
            captured[names.pop(0)] = SELF
        return cls(source, names, captured)

    def scope(self, parameters: dict[str, Binding]) -> Scope:
        """Return the predicate's initial scope, given the values of its parameters."""
        return entry_scope({**self.captured, **parameters})


def _local(action: Transition, index: int) -> Local:
    choice = action.choices[index]
    return Local(choice.name, type=choice.type)


def _owner(function: Callable[..., Any], model: type[Any]) -> type[Any] | None:
    """Return the class in the model's MRO whose body defines a function or its enclosing method."""
    name = getattr(function, "__qualname__", "")
    return next((cls for cls in model.__mro__ if name.startswith(f"{cls.__qualname__}.")), None)


def _captured_values(unit: Unit, source: Source) -> dict[str, Binding]:
    """Return a function's closure variables and parameter defaults as literals.

    Objects that are not spec values are skipped here, and reported only if the function uses them.
    """
    captured: dict[str, Binding] = {}
    for name, value in read_enclosed(source.function).items():
        _capture(unit, source, captured, name, value)
    for parameter in source.signature.parameters.values():
        if parameter.default is not parameter.empty:
            _capture(unit, source, captured, parameter.name, parameter.default)
    return captured


def _capture(unit: Unit, source: Source, captured: dict[str, Binding], name: str, value: Any) -> None:
    if value is unit.model:
        captured[name] = SELF
        return
    at = source.at(source.node)
    try:
        constant = build_constant(unit, value, at, identities=True)
    except SpecError:
        return
    if not isinstance(constant, Literal) or constant.type.fault(constant.value) is None:
        captured[name] = constant
