"""The compiler's entry point, and its tables of handlers for Python syntax.

`compile_model` compiles a model's initial states, actions and properties, and every function they call. Code
outside the supported Python subset raises a `SpecError` with a source location and a `subset/...` code.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from typing import Any

import attrs

from checker.compiler.body import Body, Handler
from checker.compiler.calls import call
from checker.compiler.comparisons import comparison
from checker.compiler.displays import generator, list_comprehension, sequence, set_comprehension, set_display
from checker.compiler.expressions import (
    attribute,
    choice,
    compile_name,
    constant,
    junction,
    subscript,
    walrus,
)
from checker.compiler.faults import mismatch
from checker.compiler.flow import Statement
from checker.compiler.instances import Target, call_values, whole
from checker.compiler.ir.nodes import BOOL, Expr, Field, Local
from checker.compiler.ir.passes.unused import drop_unused
from checker.compiler.ir.program import Choice, Predicate, Program, Transition
from checker.compiler.ir.scopes import item_of
from checker.compiler.ir.typing import fits
from checker.compiler.loops import loop
from checker.compiler.maps import dictionary
from checker.compiler.operators import binary, unary
from checker.compiler.patterns import match
from checker.compiler.scope import SELF, Bound, Scope
from checker.compiler.sources import Source
from checker.compiler.statements import SIMPLE
from checker.compiler.temporal_atoms import LetterCompiler, Letters
from checker.compiler.unit import Unit
from checker.lang import source as locations
from checker.lang.declarations import Action, Declaration, Property
from checker.lang.parameters import Parameter
from checker.lang.types import FiniteType, NoneType, RecordType, SetType, UnionType

EXPRESSIONS: Mapping[type[ast.expr], Handler] = {
    ast.Constant: constant,
    ast.Name: compile_name,
    ast.NamedExpr: walrus,
    ast.Attribute: attribute,
    ast.Subscript: subscript,
    ast.IfExp: choice,
    ast.BoolOp: junction,
    ast.Compare: comparison,
    ast.BinOp: binary,
    ast.UnaryOp: unary,
    ast.Tuple: sequence,
    ast.List: sequence,
    ast.Set: set_display,
    ast.Dict: dictionary,
    ast.DictComp: dictionary,
    ast.ListComp: list_comprehension,
    ast.SetComp: set_comprehension,
    ast.GeneratorExp: generator,
    ast.Call: call,
}

STATEMENTS: Mapping[type[ast.stmt], Statement] = {**SIMPLE, ast.For: loop, ast.Match: match}


def compile_model(declaration: Declaration, letters: Letters | None = None) -> Program:
    """Compile a model to an IR program, including the state and step labels in `letters`, if given.

    Raises SpecError if the model uses Python that the compiler does not support.
    """
    return _Compiler(declaration).program(letters)


class _Compiler:
    """Compiles the decorated methods of one model: initial states, actions and predicates."""

    def __init__(self, declaration: Declaration):
        self.declaration = declaration
        self.unit = Unit(declaration, EXPRESSIONS, STATEMENTS)
        state = self.unit.kinds.interned(declaration.state)
        assert isinstance(state, RecordType)
        self.state = state
        methods: tuple[Action | Property, ...] = (*declaration.initial, *declaration.actions, *declaration.properties,
                      *declaration.lemmas, *declaration.final, *declaration.boundary)  # fmt: skip
        for method in methods:
            self.unit.fresh_name(method.name)

    def program(self, letters: Letters | None) -> Program:
        """Compile the whole model, with the state and step labels in `letters`, if given."""
        declared = self.declaration
        program = Program(
            name=declared.name,
            constants=tuple((c.name, c.type, c.value) for c in declared.constants),
            state=self.declaration.state,  # not interned, so that each bound keeps its source text
            initial=tuple(self._transition(method, initial=True) for method in declared.initial),
            actions=tuple(self._transition(method, initial=False) for method in declared.actions),
            properties=tuple(
                self._predicate(method, method.kind) for method in (*declared.properties, *declared.lemmas)
            ),
            final=tuple(self._predicate(method, "final") for method in declared.final),
            boundary=tuple(self._predicate(method, "boundary") for method in declared.boundary),
            functions=(),
        )
        if letters is not None:
            program = LetterCompiler(self.unit, program, self.state).with_letters(letters)
        functions = tuple(self.unit.functions)
        return drop_unused(attrs.evolve(program, functions=functions, sources=tuple(self.unit.files)))

    def _source(self, function: Callable[..., Any]) -> Source:
        mro = type(self.declaration.model).__mro__
        owner = next(owner for owner in mro if function in vars(owner).values())
        return self.unit.source(function, owner, locations.at_function(function))

    def _begun(self, function: Callable[..., Any], result: FiniteType) -> tuple[Body, list[str]]:
        """Create the compilation context for a decorated method, and return it with the parameter names."""
        source = self._source(function)
        arguments = source.node.args
        ctx = Body(self.unit, source, result)
        names = [
            argument.arg for argument in (*arguments.posonlyargs, *arguments.args, *arguments.kwonlyargs)
        ]
        for name in names[1:]:
            ctx.names.reserve(name)
        return ctx, names

    def _transition(self, action: Action, *, initial: bool) -> Transition:
        result = UnionType((self.state, NoneType()))
        ctx, names = self._begun(action.function, result)
        bindings: dict[str, Bound] = {names[0]: SELF}
        state = None if initial else names[1]
        if state is not None:
            bindings[state] = Local(state, type=self.state)
        choices = []
        for parameter in action.parameters:
            choices.append(self._choice(ctx, parameter, bindings, state))
            bindings[parameter.name] = Local(parameter.name, type=choices[-1].type)
        at = locations.at_function(action.function)
        value = self.unit.finished(whole(ctx, Scope(bindings), at), names[1:])
        return Transition(action.name, state, tuple(choices), value, action.doc, at, fault=action.fault)

    def _choice(
        self, ctx: Body, parameter: Parameter, bindings: dict[str, Bound], state: str | None
    ) -> Choice:
        type_ = self.unit.kinds.interned(parameter.type)
        domain: Expr | None = None
        if parameter.field is not None:
            assert state is not None
            field_type = dict(self.state.fields)[parameter.field]
            domain = Field(Local(state, type=self.state), parameter.field, type=field_type)
        elif parameter.function is not None:
            values = [bindings[state or ""] if name == "" else bindings[name] for name in parameter.arguments]
            domain = self._domain(ctx, parameter.function, values)
        item_type = None if domain is None else item_of(domain.type)
        expected = type_.item if parameter.subsets and isinstance(type_, SetType) else type_
        if item_type is not None and not fits(item_type, expected):
            raise mismatch(item_type, expected, locations.at_parameter(ctx.source.function, parameter.name))
        return Choice(parameter.name, type_, domain, parameter.subsets)

    def _domain(self, ctx: Body, function: Callable[..., Any], values: list[Bound]) -> Expr:
        """Compile the call of a method that computes a parameter's domain from the state and earlier choices."""
        mro = type(self.declaration.model).__mro__
        owner = next((owner for owner in mro if function in vars(owner).values()), None)
        source = self.unit.source(function, owner, locations.at_function(function))
        return call_values(ctx, Target(source), [SELF, *values])

    def _predicate(self, declared: Property, kind: Any) -> Predicate:
        ctx, names = self._begun(declared.function, BOOL)
        bindings: dict[str, Bound] = {names[0]: SELF}
        for name in names[1:]:
            bindings[name] = Local(name, type=self.state)
        at = locations.at_function(declared.function)
        value = self.unit.finished(whole(ctx, Scope(bindings), at), names[1:])
        return Predicate(declared.name, kind, tuple(names[1:]), value, declared.doc, at)
