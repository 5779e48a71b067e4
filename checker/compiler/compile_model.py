"""The compiler's entry point, and its tables of handlers for Python syntax.

`compile_model` compiles a model's initial states, actions and properties, and every function they call. Code
outside the supported Python subset raises a `SpecError` with a source location and a `subset/...` code.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from typing import Any

import attrs

from checker.compiler.blocks import StatementHandler
from checker.compiler.calls import compile_call
from checker.compiler.comparisons import compile_comparison
from checker.compiler.context import Context, Handler
from checker.compiler.displays import (
    compile_list_comprehension,
    compile_sequence_display,
    compile_set_comprehension,
    compile_set_display,
    reject_generator,
)
from checker.compiler.errors import type_mismatch
from checker.compiler.expressions import (
    compile_attribute,
    compile_bool_op,
    compile_conditional,
    compile_constant,
    compile_name,
    compile_subscript,
    compile_walrus,
)
from checker.compiler.functions import Callee, call_values, compile_function_body
from checker.compiler.ir.nodes import BOOL, Expr, Field, Local
from checker.compiler.ir.passes.dead_functions import drop_unused
from checker.compiler.ir.program import Choice, Predicate, Program, Transition
from checker.compiler.ir.scopes import item_type_of
from checker.compiler.ir.typing import is_subtype
from checker.compiler.loops import compile_for
from checker.compiler.maps import compile_dict
from checker.compiler.operators import compile_binary, compile_unary
from checker.compiler.patterns import compile_match
from checker.compiler.scope import SELF, Binding, Scope
from checker.compiler.sources import Source
from checker.compiler.statements import BASIC_STATEMENTS
from checker.compiler.temporal_atoms import LabelCompiler, Labels
from checker.compiler.unit import Unit
from checker.frontend.declarations import Action, Declaration, Property
from checker.frontend.parameters import Parameter
from checker.lang import source as locations
from checker.lang.types import FiniteType, NoneType, RecordType, SetType, UnionType

EXPRESSIONS: Mapping[type[ast.expr], Handler] = {
    ast.Constant: compile_constant,
    ast.Name: compile_name,
    ast.NamedExpr: compile_walrus,
    ast.Attribute: compile_attribute,
    ast.Subscript: compile_subscript,
    ast.IfExp: compile_conditional,
    ast.BoolOp: compile_bool_op,
    ast.Compare: compile_comparison,
    ast.BinOp: compile_binary,
    ast.UnaryOp: compile_unary,
    ast.Tuple: compile_sequence_display,
    ast.List: compile_sequence_display,
    ast.Set: compile_set_display,
    ast.Dict: compile_dict,
    ast.DictComp: compile_dict,
    ast.ListComp: compile_list_comprehension,
    ast.SetComp: compile_set_comprehension,
    ast.GeneratorExp: reject_generator,
    ast.Call: compile_call,
}

STATEMENTS: Mapping[type[ast.stmt], StatementHandler] = {
    **BASIC_STATEMENTS,
    ast.For: compile_for,
    ast.Match: compile_match,
}


def compile_model(declaration: Declaration, letters: Labels | None = None) -> Program:
    """Compile a model to an IR program. `letters` holds the state and step labels that temporal properties use.

    Raises SpecError if the model uses Python that the compiler does not support.
    """
    return ModelCompiler(declaration).program(letters)


class ModelCompiler:
    """Compiles the decorated methods of one model: initial states, actions and predicates."""

    def __init__(self, declaration: Declaration):
        self.declaration = declaration
        self.unit = Unit(declaration, EXPRESSIONS, STATEMENTS)
        state = self.unit.types.intern(declaration.state)
        assert isinstance(state, RecordType)
        self.state = state
        methods: tuple[Action | Property, ...] = (*declaration.initial, *declaration.actions, *declaration.properties,
                      *declaration.lemmas, *declaration.final, *declaration.boundary)  # fmt: skip
        for method in methods:
            self.unit.fresh_name(method.name)

    def program(self, letters: Labels | None) -> Program:
        """Compile the whole model. `letters` holds the state and step labels that temporal properties use."""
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
            program = LabelCompiler(self.unit, program, self.state).add_labels(letters)
        functions = tuple(self.unit.functions)
        return drop_unused(attrs.evolve(program, functions=functions, sources=tuple(self.unit.files)))

    def _source(self, function: Callable[..., Any]) -> Source:
        mro = type(self.declaration.model).__mro__
        owner = next(owner for owner in mro if function in vars(owner).values())
        return self.unit.source(function, owner, locations.at_function(function))

    def begin_method(self, function: Callable[..., Any], result: FiniteType) -> tuple[Context, list[str]]:
        """Create the compilation context for a decorated method, and return it with the parameter names."""
        source = self._source(function)
        arguments = source.node.args
        ctx = Context(self.unit, source, result)
        names = [
            argument.arg for argument in (*arguments.posonlyargs, *arguments.args, *arguments.kwonlyargs)
        ]
        for name in names[1:]:
            ctx.names.reserve(name)
        return ctx, names

    def _transition(self, action: Action, *, initial: bool) -> Transition:
        result = UnionType((self.state, NoneType()))
        ctx, names = self.begin_method(action.function, result)
        bindings: dict[str, Binding] = {names[0]: SELF}
        state = None if initial else names[1]
        if state is not None:
            bindings[state] = Local(state, type=self.state)
        choices = []
        for parameter in action.parameters:
            choices.append(self._choice(ctx, parameter, bindings, state))
            bindings[parameter.name] = Local(parameter.name, type=choices[-1].type)
        at = locations.at_function(action.function)
        value = self.unit.finish_body(compile_function_body(ctx, Scope(bindings), at), names[1:])
        return Transition(action.name, state, tuple(choices), value, action.doc, at, fault=action.fault)

    def _choice(
        self, ctx: Context, parameter: Parameter, bindings: dict[str, Binding], state: str | None
    ) -> Choice:
        type_ = self.unit.types.intern(parameter.type)
        domain: Expr | None = None
        if parameter.field is not None:
            assert state is not None
            field_type = dict(self.state.fields)[parameter.field]
            domain = Field(Local(state, type=self.state), parameter.field, type=field_type)
        elif parameter.function is not None:
            values = [bindings[state or ""] if name == "" else bindings[name] for name in parameter.arguments]
            domain = self._domain(ctx, parameter.function, values)
        item_type = None if domain is None else item_type_of(domain.type)
        expected = type_.item if parameter.subsets and isinstance(type_, SetType) else type_
        if item_type is not None and not is_subtype(item_type, expected):
            raise type_mismatch(
                item_type, expected, locations.at_parameter(ctx.source.function, parameter.name)
            )
        return Choice(parameter.name, type_, domain, parameter.subsets)

    def _domain(self, ctx: Context, function: Callable[..., Any], values: list[Binding]) -> Expr:
        """Compile the domain of an action parameter: a call of the method that lists its possible values.

        The method receives the state and the earlier parameters.
        """
        mro = type(self.declaration.model).__mro__
        owner = next((owner for owner in mro if function in vars(owner).values()), None)
        source = self.unit.source(function, owner, locations.at_function(function))
        return call_values(ctx, Callee(source), [SELF, *values])

    def _predicate(self, declared: Property, kind: Any) -> Predicate:
        ctx, names = self.begin_method(declared.function, BOOL)
        bindings: dict[str, Binding] = {names[0]: SELF}
        for name in names[1:]:
            bindings[name] = Local(name, type=self.state)
        at = locations.at_function(declared.function)
        value = self.unit.finish_body(compile_function_body(ctx, Scope(bindings), at), names[1:])
        return Predicate(declared.name, kind, tuple(names[1:]), value, declared.doc, at)
