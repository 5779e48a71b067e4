"""The compiler's entry point, and its tables of handlers for Python syntax.

`compile_model` compiles a model's initial states, actions and properties, and every function they call. Code
outside the supported Python subset raises one `SpecError` that lists every obstacle, each with a source location
and a `subset/...` code.
"""

import ast
from collections.abc import Callable, Iterable, Mapping
from typing import Any

import attrs

from checker.compiler import build
from checker.compiler.blocks import StatementHandler
from checker.compiler.calls import compile_call
from checker.compiler.comparisons import compile_comparison
from checker.compiler.constants import build_frozen
from checker.compiler.context import Context, Handler
from checker.compiler.displays import (
    compile_list_comprehension,
    compile_sequence_display,
    compile_set_comprehension,
    compile_set_display,
    reject_generator,
)
from checker.compiler.errors import subset_error, type_mismatch
from checker.compiler.expressions import (
    compile_attribute,
    compile_bool_op,
    compile_conditional,
    compile_constant,
    compile_name,
    compile_subscript,
    compile_walrus,
)
from checker.compiler.functions import Callee, call_values, compile_function_body, entry_scope
from checker.compiler.ir.nodes import BOOL, Expr, Field, Local
from checker.compiler.ir.passes.dead_functions import drop_unused
from checker.compiler.ir.program import Choice, Predicate, Program, Transition
from checker.compiler.ir.scopes import item_type_of
from checker.compiler.ir.typing import is_subtype
from checker.compiler.iteration import collect, domain_of
from checker.compiler.loops import compile_for, compile_while
from checker.compiler.maps import compile_dict
from checker.compiler.operators import compile_binary, compile_unary
from checker.compiler.patterns import compile_match
from checker.compiler.results import StepRules
from checker.compiler.scope import SELF, Binding, Scope
from checker.compiler.sources import Source
from checker.compiler.statements import BASIC_STATEMENTS
from checker.compiler.strings import compile_formatted
from checker.compiler.temporal_atoms import LabelCompiler, Labels
from checker.compiler.translations import describe, reuse
from checker.compiler.unit import Unit
from checker.frontend.declared import Action, Declaration, Property
from checker.frontend.parameters import Parameter
from checker.lang.errors import Errors, SpecError
from checker.lang.plain import python_class
from checker.lang.source import at_field, at_function, at_parameter, is_generated, returns_value
from checker.lang.type_parts import all_parts
from checker.lang.types import FiniteType, NoneType, RecordType, SeqType, SetType, UnionType
from checker.lang.wrappers import as_written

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
    ast.JoinedStr: compile_formatted,
}

STATEMENTS: Mapping[type[ast.stmt], StatementHandler] = {
    **BASIC_STATEMENTS,
    ast.For: compile_for,
    ast.While: compile_while,
    ast.Match: compile_match,
}


def compile_model(
    declaration: Declaration, letters: Labels | None = None, *, checks_order: bool = False
) -> Program:
    """Compile a model to an IR program. `letters` holds the state and step labels that temporal properties use.

    Raises SpecError if the model uses Python that the compiler does not support.
    """
    if letters is not None:
        return ModelCompiler(declaration, checks_order=checks_order).program(letters)
    outcome = translate(declaration, checks_order=checks_order)[1]
    if isinstance(outcome, SpecError):
        raise outcome
    return outcome


def translate(
    declaration: Declaration, *, checks_order: bool = False
) -> tuple[ModelCompiler, Program | SpecError]:
    """Return the compiler of a model with its program or its obstacles. Other callers may get the same objects.

    Raises SpecError if a class of the state cannot be compiled.
    """

    def run() -> tuple[ModelCompiler, Program | SpecError]:
        compiler = ModelCompiler(declaration, checks_order=checks_order)
        try:
            return compiler, compiler.program(None)
        except SpecError as error:
            return compiler, error

    # With plain types, the compiler always hides the order of a set.
    return reuse((describe(declaration), checks_order or declaration.plain), run)


def _reject_ordered_dicts(state: RecordType) -> None:
    records = [part for part in all_parts(state) if isinstance(part, RecordType)]
    for record in reversed(records):  # the innermost is the user's
        for name, type_ in record.fields:
            if any(isinstance(part, SeqType) and part.is_dict for part in all_parts(type_)):
                raise subset_error(
                    "subset/order",
                    f"the spec depends on the order of a dict in `{name}`",
                    "Generated code and proofs store a dict without its order.",
                    "For speed or a proof, keep the order in a list.",
                    at_field(python_class(record.cls), name),
                )


class ModelCompiler:
    """Compiles the decorated methods of one model: initial states, actions and predicates."""

    def __init__(self, declaration: Declaration, *, checks_order: bool = False):
        self.declaration = declaration
        self.unit = Unit(declaration, EXPRESSIONS, STATEMENTS)
        self.unit.checks_order = checks_order
        self.refused: list[Action | Property] = []
        errors = Errors()
        for part in all_parts(declaration.state):
            with errors.collect():
                self.unit.types.check_class(part)
        _reject_ordered_dicts(declaration.state)
        for name, type_ in declaration.state.fields:
            with errors.collect():
                self.unit.types.check_keys(type_, at_field(python_class(declaration.state.cls), name))
        errors.raise_all()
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
        errors = Errors()

        def each[T: Action | Property, R](
            methods: Iterable[T], compile_one: Callable[[T], R]
        ) -> tuple[R, ...]:
            results = []
            for method in methods:
                try:
                    results.append(compile_one(method))
                except SpecError as error:
                    errors.add(error)
                    self.refused.append(method)
            return tuple(results)

        program = Program(
            name=declared.name,
            constants=tuple((c.name, c.type, c.value) for c in declared.constants),
            state=self.declaration.state,  # not interned, so that each bound keeps its source text
            initial=each(declared.initial, lambda method: self.compile_transition(method, initial=True)),
            actions=each(declared.actions, lambda method: self.compile_transition(method, initial=False)),
            properties=each(
                (*declared.properties, *declared.lemmas), lambda p: self.compile_predicate(p, p.kind)
            ),
            final=each(declared.final, lambda method: self.compile_predicate(method, "final")),
            boundary=each(declared.boundary, lambda method: self.compile_predicate(method, "boundary")),
            functions=(),
        )
        if letters is not None and len(program.actions) == len(declared.actions):
            with errors.collect():
                program = LabelCompiler(self.unit, program, self.state).add_labels(letters)
        errors.raise_all()
        functions = tuple(self.unit.functions)
        return drop_unused(attrs.evolve(program, functions=functions, sources=tuple(self.unit.files)))

    def _source(self, function: Callable[..., Any]) -> Source:
        mro = type(self.declaration.model).__mro__
        function = as_written(function)
        owner = next((owner for owner in mro if function in vars(owner).values()), None)
        return self.unit.source(function, owner, at_function(function))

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

    def compile_transition(self, action: Action, *, initial: bool) -> Transition:
        """Compile an action or an @initial method, with the domains of its parameters."""
        result = UnionType((self.state, NoneType()))
        adapter, function = self.declaration.adapter, as_written(action.function)
        at = at_function(function)
        ctx, names = self.begin_method(function, result)
        bindings: dict[str, Binding] = {names[0]: SELF}
        state = None if initial else names[1]
        if not initial or action.draft:
            bindings[names[1]] = Local(names[1], type=self.state)
        choices = []
        errors = Errors()
        for parameter in action.parameters:
            with errors.collect():
                choices.append(self._choice(ctx, parameter, bindings, state))
            bindings[parameter.name] = Local(parameter.name, type=self.unit.types.intern(parameter.type))
        if self.unit.plain:
            is_draft = action.draft and not (initial and returns_value(function))
            ctx = attrs.evolve(ctx, rules=StepRules(initial, is_draft, is_generated(ctx.source.file)))
        with errors.collect():
            draft = names[1] if self.unit.plain and (action.draft or not initial) else None
            body = compile_function_body(ctx, entry_scope(bindings, draft), at)
        errors.raise_all()
        if initial and action.draft:
            assert adapter is not None
            body = build.let(names[1], build_frozen(adapter.default_state, self.state), body)
        value = self.unit.finish_body(body, names[2 if initial and action.draft else 1 :])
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
            domain = call_values(ctx, Callee(self._source(parameter.function)), [SELF, *values])
        expected = type_.item if parameter.subsets and isinstance(type_, SetType) else type_
        if domain is not None and self.unit.guessed:
            members = domain_of(ctx, domain, Scope({}), ctx.source.node)
            self.unit.casts.append((ctx.at(ctx.source.node), members.item.type, expected))
            item = build.cast(members.item, expected) or build.coerce(
                ctx.stuck("it does not fit", ctx.source.node), expected
            )
            cls = SetType if isinstance(domain.type, SetType) else SeqType
            domain = collect(ctx, attrs.evolve(members, item=item), cls, ctx.source.node)
            domain = self.unit.finish_body(domain, bindings)
        item_type = None if domain is None else item_type_of(domain.type)
        if item_type is not None and not is_subtype(item_type, expected):
            raise type_mismatch(item_type, expected, at_parameter(ctx.source.function, parameter.name))
        return Choice(parameter.name, type_, domain, parameter.subsets)

    def compile_predicate(self, declared: Property, kind: Any) -> Predicate:
        """Compile a property."""
        ctx, names = self.begin_method(declared.function, BOOL)
        bindings: dict[str, Binding] = {names[0]: SELF}
        for name in names[1:]:
            bindings[name] = Local(name, type=self.state)
        at = at_function(declared.function)
        value = self.unit.finish_body(compile_function_body(ctx, entry_scope(bindings), at), names[1:])
        return Predicate(declared.name, kind, tuple(names[1:]), value, declared.doc, at)
