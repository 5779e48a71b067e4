"""The IR verifier: checks the types, scoping, name uniqueness and structure of a program.

Tests run `verify` on the output of the front end and after every pass. A failure is a compiler bug, so it
raises InternalError, showing the definition and the offending node. Each node class has
a typing rule, which looks only at the types of the node and its operands.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import BOOL, INT, Call, Constant, Expr, For, Literal, Local, Qualifier, Where
from checker.compiler.ir.printer import format_definition, format_expression
from checker.compiler.ir.program import Choice, Function, Marking, Predicate, Program, Transition, Variable
from checker.compiler.ir.scopes import item_type_of, scoped_operands
from checker.compiler.ir.traversal import binders, iter_subexpressions
from checker.compiler.ir.typing import holds_identity, is_ordered, is_subtype, same_type
from checker.lang.errors import InternalError
from checker.lang.types import (
    BagType,
    FiniteType,
    IntType,
    MapType,
    NoneType,
    RecordType,
    SeqType,
    SetType,
    TupleType,
    UnionType,
)

Scope = dict[str, FiniteType]


def verify(program: Program) -> None:
    """Check a whole program, and raise InternalError for the first violation."""
    verifier = _Verifier(program)
    for function in program.functions:
        with _report_violations(function):
            verifier.function(function)
    for transitions, initial in ((program.initial, True), (program.actions, False)):
        for transition in transitions:
            with _report_violations(transition):
                verifier.transition(transition, initial=initial)
    for predicate in (*program.properties, *program.final, *program.boundary):
        with _report_violations(predicate):
            verifier.predicate(predicate)
    verifier.letters()
    for definitions in (program.functions, (*program.initial, *program.actions)):
        _check_unique([part.name for part in definitions], program)
    _check_acyclic(program)


class _InvalidNode(Exception):
    """An ill-formed node, with the reason."""

    def __init__(self, node: Expr, why: str) -> None:
        super().__init__(why)
        self.node = node


@contextmanager
def _report_violations(definition: Function | Transition | Predicate | Marking) -> Iterator[None]:
    """Convert a violation inside a definition into an InternalError that prints the definition."""
    try:
        yield
    except _InvalidNode as broken:
        text = f"{format_definition(definition)}\n\nin: {format_expression(broken.node)}"
        name = type(broken.node).__name__
        raise InternalError(
            f"the IR of `{definition.name}` is wrong at {name}: {broken}\n\n{text}"
        ) from broken
    except RuleViolation as wrong:
        text = format_definition(definition)
        raise InternalError(f"the IR of `{definition.name}` is wrong: {wrong}\n\n{text}") from wrong


class _Verifier:
    """Checks the definitions of one program."""

    def __init__(self, program: Program) -> None:
        self.program = program
        self.constants: Mapping[str, FiniteType] = {name: type_ for name, type_, _ in program.constants}
        self.functions = {function.name: function for function in program.functions}
        self._bound: set[str] = set()
        self._identities = False  # whether a literal may hold an identity of a sort

    # -- definitions --

    def function(self, function: Function) -> None:
        require(function.name.isidentifier() and function.name.isascii(), "its name is no C identifier")
        scope = self._begin((p.name, p.type) for p in function.parameters)
        self.expression(function.body, scope)

    def transition(self, transition: Transition, *, initial: bool) -> None:
        scope = self._begin([] if transition.state is None else [(transition.state, self.program.state)])
        require((transition.state is None) == initial, "initial states have no state before, and actions do")
        for index, choice in enumerate(transition.choices):
            self._guards(transition, index, scope)
            self._choice(choice, scope)
            self._bind(choice.name)
            scope = {**scope, choice.name: choice.type}
        self._guards(transition, len(transition.choices), scope)
        in_range = all(0 <= index <= len(transition.choices) for index, _ in transition.guards)
        require(in_range, "a guard is asked after more choices than there are")
        self.expression(transition.body, scope)
        type_ = transition.body.type
        options = type_.options if isinstance(type_, UnionType) else ()
        fitting = len(options) == 2 and set(options) == {self.program.state, NoneType()}
        require(fitting, f"its body is of type {type_}, and should be of {self.program.state} | None")

    def _guards(self, transition: Transition, index: int, scope: Scope) -> None:
        for after, guard in transition.guards:
            if after == index:
                self.expression(guard, scope)
                check_operand(guard, BOOL, "a guard")

    def _choice(self, choice: Choice, scope: Scope) -> None:
        if choice.domain is None:
            require(not choice.subsets, f"{choice.name} ranges over subsets of nothing")
            return
        self.expression(choice.domain, scope)
        item = item_type_of(choice.domain.type)
        require(item is not None, f"the domain of {choice.name} is a {choice.domain.type}, no collection")
        assert item is not None
        if choice.subsets:
            require(isinstance(choice.type, SetType), f"{choice.name} is a subset, and no set")
            assert isinstance(choice.type, SetType)
            fitting = same_type(choice.type.item, item)
        else:
            fitting = same_type(choice.type, item)
        require(fitting, f"{choice.name} is a {choice.type}, and its domain holds {item}")

    def predicate(self, predicate: Predicate) -> None:
        require(
            len(predicate.states) == 1 + (predicate.kind == "step"), "it looks at a wrong number of states"
        )
        scope = self._begin((name, self.program.state) for name in predicate.states)
        self.expression(predicate.body, scope)
        check_operand(predicate.body, BOOL, "its body")

    def letters(self) -> None:
        """Check atoms and markings, the only definitions that may name identities."""
        self._identities = True
        for atom in self.program.atoms:
            with _report_violations(atom):
                self.predicate(atom)
        for marking in self.program.markings:
            with _report_violations(marking):
                self.marking(marking)

    def marking(self, marking: Marking) -> None:
        require(0 <= marking.action < len(self.program.actions), f"there is no action {marking.action}")
        require(0 <= marking.mark < (self.program.marks or 0), f"there is no mark {marking.mark}")
        choices = {(choice.name, choice.type) for choice in self.program.actions[marking.action].choices}
        require(
            choices == {(variable.name, variable.type) for variable in marking.choices},
            "its choices are not the action's",
        )
        state = self.program.state
        scope = self._begin(
            [(marking.state, state), *((variable.name, variable.type) for variable in marking.choices)]
        )
        self.expression(marking.fixed, scope)
        check_operand(marking.fixed, BOOL, "what is fixed")
        if marking.where is None:
            return
        if marking.after is not None:
            self._bind(marking.after)
            scope = {**scope, marking.after: state}
        self.expression(marking.where, scope)
        check_operand(marking.where, BOOL, "the condition")

    def _begin(self, parameters: Iterable[tuple[str, FiniteType]]) -> Scope:
        """Start checking a definition with the given parameters, and return its scope."""
        self._bound = set()
        scope: Scope = {}
        for name, type_ in parameters:
            self._bind(name)
            scope[name] = type_
        return scope

    def _bind(self, name: str) -> None:
        require(name not in self._bound, f"`{name}` is bound twice")
        self._bound.add(name)

    # -- expressions --

    def expression(self, node: Expr, scope: Scope) -> None:
        """Check an expression and its subexpressions in the given scope."""
        try:
            self._node(node, scope)
            for name in binders(node):
                self._bind(name)
        except RuleViolation as wrong:
            raise _InvalidNode(node, str(wrong)) from None
        for operand, bound in scoped_operands(node):
            self.expression(operand, {**scope, **dict(bound)} if bound else scope)

    def _node(self, node: Expr, scope: Scope) -> None:
        rule = RULES.get(type(node))
        require(rule is not None, f"{type(node).__name__} has no rule")
        assert rule is not None
        rule(node)
        if isinstance(node, Local):
            require(node.name in scope, f"`{node.name}` is not known here")
            check_exact_type(node, scope[node.name])
        elif isinstance(node, Constant):
            require(node.name in self.constants, f"the model has no constant `{node.name}`")
            check_type(node, self.constants[node.name])
        elif isinstance(node, Call):
            self._call(node)
        elif isinstance(node, Literal) and not self._identities:
            require(not holds_identity(node.value), f"{node.value!r} is, or holds, an identity of a sort")

    def _call(self, node: Call) -> None:
        function = self.functions.get(node.function)
        require(function is not None, f"the program has no function `{node.function}`")
        assert function is not None
        parameters: tuple[Variable, ...] = function.parameters
        require(
            len(parameters) == len(node.arguments), f"`{node.function}` takes {len(parameters)} arguments"
        )
        for parameter, argument in zip(parameters, node.arguments, strict=True):
            check_operand(argument, parameter.type, f"the argument {parameter.name}")
        check_type(node, function.body.type)


def _check_unique(names: list[str], program: Program) -> None:
    twice = sorted({name for name in names if names.count(name) > 1})
    if twice:
        raise InternalError(f"in the IR of `{program.name}`, there are several of: {', '.join(twice)}")


def _check_acyclic(program: Program) -> None:
    """Check that the call graph has no cycle."""
    calls = {
        f.name: {n.function for n in iter_subexpressions(f.body) if isinstance(n, Call)}
        for f in program.functions
    }
    visited: set[str] = set()

    def visit(name: str, path: tuple[str, ...]) -> None:
        if name in path:
            line = " → ".join((*path[path.index(name) :], name))
            raise InternalError(f"the IR of `{program.name}` has a recursion: {line}")
        if name not in visited:
            for called in sorted(calls[name]):
                visit(called, (*path, name))
            visited.add(name)

    for name in calls:
        visit(name, ())


# -- assertions shared by the typing rules ---------------------------------------------------------


class RuleViolation(Exception):
    """A violation of a typing rule."""


Rule = Callable[[Any], None]


def require(condition: bool, message: str) -> None:
    """Raise `RuleViolation` with the given message unless the condition holds."""
    if not condition:
        raise RuleViolation(message)


def check_operand(expression: Expr, type_: FiniteType, description: str) -> None:
    """Check that an operand has the given type, ignoring integer bounds."""
    require(
        same_type(expression.type, type_),
        f"{description} is of type {expression.type}, and should be of {type_}",
    )


def check_type(node: Expr, type_: FiniteType) -> None:
    """Check that a node is annotated with the given type, ignoring integer bounds."""
    require(same_type(node.type, type_), f"the node's type is {node.type}, and should be {type_}")


def check_exact_type(node: Expr, type_: FiniteType) -> None:
    """Check that a variable or projection has exactly the given type, including bounds."""
    require(node.type == type_, f"the node's type is {node.type}, and should be {type_}")


def check_type_class(type_: FiniteType, cls: type[Any], description: str) -> Any:
    """Check that a type is an instance of `cls`, and return it."""
    require(isinstance(type_, cls), f"{description} is of type {type_}, which is no {cls.__name__}")
    return type_


def check_operands(expressions: tuple[Expr, ...], types: tuple[FiniteType, ...], description: str) -> None:
    """Check the number of operands and the type of each."""
    require(
        len(expressions) == len(types), f"{len(expressions)} {description}s, and there should be {len(types)}"
    )
    for index, (expression, type_) in enumerate(zip(expressions, types, strict=True), start=1):
        check_operand(expression, type_, f"{description} {index}")


def check_ordered(type_: FiniteType) -> None:
    """Check that values of a type support `<`."""
    require(is_ordered(type_), f"{type_} has no order")


def check_same_items(left: FiniteType, right: FiniteType, description: str) -> None:
    """Check that two sequence types have the same item type. Their length bounds may differ."""
    left_sequence, right_sequence = (
        check_type_class(left, SeqType, description),
        check_type_class(right, SeqType, "the node"),
    )
    require(
        same_type(left_sequence.item, right_sequence.item),
        f"{description} is a {left}, and the node a {right}",
    )


def check_collection(expression: Expr) -> FiniteType:
    """Check that an operand is a collection, and return its item type."""
    item = item_type_of(expression.type)
    require(item is not None, f"{expression.type} is no collection")
    assert item is not None
    return item


# -- atoms and control ----------------------------------------------------------------------------


def _literal(node: nodes.Literal) -> None:
    fault = node.type.fault(node.value)
    outside = fault is not None and fault.bound is None
    require(not outside, f"{node.value!r} is no value of {node.type}")


def _let(node: nodes.Let) -> None:
    check_type(node, node.body.type)


def _if(node: nodes.If) -> None:
    check_operand(node.test, BOOL, "the condition")
    check_operand(node.then, node.type, "the value where it holds")
    check_operand(node.other, node.type, "the value where it does not")


def _no_rule(node: Expr) -> None:
    """Accept the node. `_Verifier` checks it, because that needs the scope or the program."""


# -- booleans and integers ------------------------------------------------------------------------


def _not(node: nodes.Not) -> None:
    check_type(node, BOOL)
    check_operand(node.operand, BOOL, "the operand")


def _connective(node: nodes.And | nodes.Or) -> None:
    check_type(node, BOOL)
    require(bool(node.operands), "it has no operands")
    for operand in node.operands:
        check_operand(operand, BOOL, "an operand")


def _equal(node: nodes.Equal) -> None:
    check_type(node, BOOL)
    check_operand(node.right, node.left.type, "the right side")


def _less(node: nodes.Less) -> None:
    _equal(nodes.Equal(node.left, node.right, type=node.type))
    check_ordered(node.left.type)


def _arithmetic(node: nodes.Arithmetic) -> None:
    require(node.type == INT, f"a computed integer has the type {INT}, and not {node.type}")
    check_operand(node.left, INT, "the left side")
    check_operand(node.right, INT, "the right side")


def _extreme(node: nodes.Extreme) -> None:
    check_ordered(node.type)
    require(bool(node.operands), "it has no operands")
    for operand in node.operands:
        check_operand(operand, node.type, "an operand")


# -- records, unions, tuples ----------------------------------------------------------------------


def _make_record(node: nodes.MakeRecord) -> None:
    type_ = check_type_class(node.type, RecordType, "the node")
    check_operands(node.values, tuple(inner for _, inner in type_.fields), "field")


def _field(node: nodes.Field) -> None:
    fields = dict(check_type_class(node.record.type, RecordType, "the record").fields)
    require(node.name in fields, f"{node.record.type} has no field {node.name}")
    check_exact_type(node, fields[node.name])


def _update(node: nodes.Update) -> None:
    check_type(node, node.record.type)
    fields = dict(check_type_class(node.type, RecordType, "the record").fields)
    names = [name for name, _ in node.changes]
    require(len(set(names)) == len(names), "it changes a field twice")
    for name, value in node.changes:
        require(name in fields, f"{node.type} has no field {name}")
        check_operand(value, fields[name], f"the new {name}")


def _is(node: nodes.Is) -> None:
    check_type(node, BOOL)
    options = check_type_class(node.value.type, UnionType, "the value").options
    require(node.option in options, f"{node.option} is no option of {node.value.type}")


def _as(node: nodes.As) -> None:
    options = check_type_class(node.value.type, UnionType, "the value").options
    require(node.type in options, f"{node.type} is no option of {node.value.type}")


def _coerce(node: nodes.Coerce) -> None:
    require(is_subtype(node.value.type, node.type), f"values of {node.value.type} are not all of {node.type}")


def _make_tuple(node: nodes.MakeTuple) -> None:
    check_operands(node.items, check_type_class(node.type, TupleType, "the node").items, "item")


def _item(node: nodes.Item) -> None:
    items = check_type_class(node.tuple.type, TupleType, "the tuple").items
    require(0 <= node.position < len(items), f"{node.tuple.type} has no item {node.position}")
    check_exact_type(node, items[node.position])


# -- sequences ------------------------------------------------------------------------------------


def _make_seq(node: nodes.MakeSeq) -> None:
    item = check_type_class(node.type, SeqType, "the node").item
    check_operands(node.items, (item,) * len(node.items), "item")


def _concat(node: nodes.Concat) -> None:
    for part in node.parts:
        check_same_items(part.type, node.type, "a part")


def _index(node: nodes.Index) -> None:
    check_exact_type(node, check_type_class(node.sequence.type, SeqType, "the sequence").item)
    check_operand(node.index, INT, "the index")


def _slice(node: nodes.Slice) -> None:
    check_same_items(node.sequence.type, node.type, "the sequence")
    for bound in (node.low, node.high):
        if bound is not None:
            check_operand(bound, INT, "a bound")


def _range(node: nodes.Range) -> None:
    require(
        isinstance(check_type_class(node.type, SeqType, "the node").item, IntType), "a range holds integers"
    )
    check_operand(node.low, INT, "the lower bound")
    check_operand(node.high, INT, "the upper bound")
    require(node.step != 0, "its step is 0")


def _zip(node: nodes.Zip) -> None:
    require(bool(node.sequences), "it has no sequences")
    items = tuple(check_type_class(part.type, SeqType, "a sequence").item for part in node.sequences)
    _tuples(node, items)


def _enumerate(node: nodes.Enumerate) -> None:
    _tuples(node, (INT, check_type_class(node.sequence.type, SeqType, "the sequence").item))


def _tuples(node: Expr, items: tuple[FiniteType, ...]) -> None:
    type_ = check_type_class(
        check_type_class(node.type, SeqType, "the node").item, TupleType, "an item of the node"
    )
    require(
        len(type_.items) == len(items), f"its tuples have {len(type_.items)} items, and should {len(items)}"
    )
    for actual, expected in zip(type_.items, items, strict=True):
        require(same_type(actual, expected), f"its tuples hold {actual} where they should hold {expected}")


# -- collections, sets ----------------------------------------------------------------------------


def _length(node: nodes.Length) -> None:
    check_type(node, INT)
    check_collection(node.collection)


def _member(node: nodes.Member) -> None:
    check_type(node, BOOL)
    check_operand(node.item, check_collection(node.collection), "the item")


def _every(node: nodes.Every) -> None:
    item = check_type_class(node.type, SetType, "the node").item
    try:
        item.count()
    except OverflowError:
        raise RuleViolation(f"{item} has no bounds") from None


def _make_set(node: nodes.MakeSet) -> None:
    item = check_type_class(node.type, SetType, "the node").item
    check_operands(node.items, (item,) * len(node.items), "item")


def _set_operation(node: nodes.SetOperation) -> None:
    check_type_class(node.type, SetType, "the node")
    check_operand(node.left, node.type, "the left side")
    check_operand(node.right, node.type, "the right side")


def _subset(node: nodes.Subset) -> None:
    check_type(node, BOOL)
    check_type_class(node.left.type, SetType, "the left side")
    check_operand(node.right, node.left.type, "the right side")


def _subsets(node: nodes.Subsets) -> None:
    inner = check_type_class(check_type_class(node.type, SetType, "the node").item, SetType, "a member")
    require(
        same_type(inner.item, check_type_class(node.base.type, SetType, "the base").item),
        "its members hold something else",
    )
    if node.size is not None:
        check_operand(node.size, INT, "the size")


# -- maps and bags --------------------------------------------------------------------------------


def _fill(node: nodes.Fill) -> None:
    check_operand(node.value, check_type_class(node.type, MapType, "the node").value, "the value")


def _get(node: nodes.Get) -> None:
    type_ = check_type_class(node.map.type, MapType, "the map")
    check_exact_type(node, type_.value)
    check_operand(node.key, type_.key, "the key")


def _put(node: nodes.Put) -> None:
    check_type(node, node.map.type)
    type_ = check_type_class(node.type, MapType, "the map")
    check_operand(node.key, type_.key, "the key")
    check_operand(node.value, type_.value, "the value")


def _keys(node: nodes.Keys) -> None:
    key = check_type_class(node.map.type, MapType, "the map").key
    require(
        same_type(check_type_class(node.type, SetType, "the node").item, key), f"the keys are of type {key}"
    )


def _count_of(node: nodes.CountOf) -> None:
    check_type(node, INT)
    check_operand(node.item, check_type_class(node.bag.type, BagType, "the bag").item, "the item")


def _bag_change(node: nodes.BagAdd | nodes.BagRemove) -> None:
    check_type(node, node.bag.type)
    check_operand(node.item, check_type_class(node.type, BagType, "the bag").item, "the item")
    check_operand(node.copies, INT, "the number of copies")


def _bag_operation(node: nodes.BagOperation) -> None:
    check_type_class(node.type, BagType, "the node")
    check_operand(node.left, node.type, "the left side")
    check_operand(node.right, node.type, "the right side")


def _bag_included(node: nodes.BagIncluded) -> None:
    check_type(node, BOOL)
    check_type_class(node.left.type, BagType, "the left side")
    check_operand(node.right, node.left.type, "the right side")


def _total(node: nodes.Total) -> None:
    check_type(node, INT)
    check_type_class(node.bag.type, BagType, "the bag")


def _support(node: nodes.Support) -> None:
    item = check_type_class(node.bag.type, BagType, "the bag").item
    require(
        same_type(check_type_class(node.type, SetType, "the node").item, item),
        f"the members are of type {item}",
    )


# -- quantifiers and loops ------------------------------------------------------------------------


def _qualifiers(qualifiers: tuple[Qualifier, ...]) -> None:
    for qualifier in qualifiers:
        if isinstance(qualifier, For):
            check_collection(qualifier.domain)
        elif isinstance(qualifier, Where):
            check_operand(qualifier.test, BOOL, "a condition")


def _quantifier(node: nodes.Quantifier) -> None:
    check_type(node, BOOL)
    _qualifiers(node.qualifiers)
    check_operand(node.body, BOOL, "the body")


def _comprehension(node: nodes.Comprehension) -> None:
    _qualifiers(node.qualifiers)
    require(isinstance(node.type, SetType | SeqType | BagType), f"{node.type} is no set, sequence or bag")
    item = item_type_of(node.type)
    assert item is not None
    check_operand(node.element, item, "the element")


def _map_comprehension(node: nodes.MapComprehension) -> None:
    _qualifiers(node.qualifiers)
    type_ = check_type_class(node.type, MapType, "the node")
    check_operand(node.key, type_.key, "the key")
    check_operand(node.value, type_.value, "the value")


def _aggregate(node: nodes.Aggregate) -> None:
    _qualifiers(node.qualifiers)
    require(node.default is None or node.which in ("min", "max"), f"a {node.which} has no default")
    require((node.body is None) == (node.which == "count"), f"a {node.which} with a wrong body")
    if node.which in ("sum", "count"):
        check_type(node, INT)
    check_ordered(node.type)
    for expression, description in ((node.body, "the body"), (node.default, "the default")):
        if expression is not None:
            check_operand(expression, node.type, description)


def _fold(node: nodes.Fold) -> None:
    require(len(node.accumulators) == len(node.initial), "accumulators and initial values do not pair up")
    check_operands(node.initial, check_type_class(node.type, TupleType, "the node").items, "initial value")
    check_collection(node.domain)
    check_operand(node.body, node.type, "the body")
    if node.until is not None:
        check_operand(node.until, BOOL, "the condition")


RULES: dict[type[Any], Rule] = {
    nodes.Literal: _literal,
    nodes.Constant: _no_rule,
    nodes.Local: _no_rule,
    nodes.Let: _let,
    nodes.If: _if,
    nodes.Stuck: _no_rule,
    nodes.Call: _no_rule,
    nodes.Not: _not,
    nodes.And: _connective,
    nodes.Or: _connective,
    nodes.Equal: _equal,
    nodes.Less: _less,
    nodes.Arithmetic: _arithmetic,
    nodes.Extreme: _extreme,
    nodes.MakeRecord: _make_record,
    nodes.Field: _field,
    nodes.Update: _update,
    nodes.Is: _is,
    nodes.As: _as,
    nodes.Coerce: _coerce,
    nodes.MakeTuple: _make_tuple,
    nodes.Item: _item,
    nodes.MakeSeq: _make_seq,
    nodes.Concat: _concat,
    nodes.Index: _index,
    nodes.Slice: _slice,
    nodes.Range: _range,
    nodes.Zip: _zip,
    nodes.Enumerate: _enumerate,
    nodes.Length: _length,
    nodes.Member: _member,
    nodes.Every: _every,
    nodes.MakeSet: _make_set,
    nodes.SetOperation: _set_operation,
    nodes.Subset: _subset,
    nodes.Subsets: _subsets,
    nodes.Fill: _fill,
    nodes.Get: _get,
    nodes.Put: _put,
    nodes.Keys: _keys,
    nodes.CountOf: _count_of,
    nodes.BagAdd: _bag_change,
    nodes.BagRemove: _bag_change,
    nodes.BagOperation: _bag_operation,
    nodes.BagIncluded: _bag_included,
    nodes.Total: _total,
    nodes.Support: _support,
    nodes.Quantifier: _quantifier,
    nodes.Comprehension: _comprehension,
    nodes.MapComprehension: _map_comprehension,
    nodes.Aggregate: _aggregate,
    nodes.Fold: _fold,
}
"""The typing rule for each node class. A test checks that none is missing."""
