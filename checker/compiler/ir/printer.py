"""Prints the IR as compact, deterministic text in mathematical notation.

The text is for `quorate compile SPEC --show ir` and for golden tests, and is never parsed. Types appear on
parameters. Coercions and source locations are omitted.

Each node class has a handler that returns a document and its precedence. The printer adds parentheses where
the context requires a higher precedence.
"""

from collections.abc import Callable
from enum import Enum
from typing import Any

from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import Expr, For, Qualifier, Where
from checker.compiler.ir.pretty import WIDTH, Doc, Group, Indent, Line, bracket, join_docs, render_doc
from checker.compiler.ir.program import Choice, Function, Marking, Predicate, Program, Transition, Variable
from checker.lang.values import Bag, Map, order

Definition = Function | Transition | Predicate | Marking


def format_program(program: Program) -> str:
    """Format a whole program: constants, state, actions and predicates, then functions."""
    blocks = [f"model {program.name}"]
    if program.constants:
        blocks.append(
            "\n".join(f"constant {n}: {type_} = {format_value(v)}" for n, type_, v in program.constants)
        )
    fields = [f"  {name}: {type_}" for name, type_ in program.state.fields]
    blocks.append("\n".join([f"state {program.state}", *fields]))
    blocks += [
        format_definition(definition)
        for section in (
            program.initial,
            program.actions,
            program.properties,
            program.final,
            program.boundary,
            program.atoms,
            program.markings,
            program.functions,
        )
        for definition in section
    ]
    return "\n\n".join(blocks) + "\n"


def format_definition(definition: Definition) -> str:
    """Format one function, action, predicate or step-labelling rule."""
    printer = Printer()
    lines = [_heading(definition, printer)]
    if isinstance(definition, Transition):
        for index, guard in definition.guards:
            names = ", ".join(choice.name for choice in definition.choices[:index]) or "state"
            lines.append(f"  guard knowing {names}: " + render_doc(printer.top_level(guard), 4).lstrip())
    if isinstance(definition, Marking):
        lines += _conditions(definition, printer)
    else:
        lines.append("  " + render_doc(printer.top_level(definition.body), 2))
    return "\n".join(lines)


def _conditions(marking: Marking, printer: Printer) -> list[str]:
    fixed = "  " + render_doc(printer.top_level(marking.fixed), 2)
    if marking.where is None:
        return [fixed]
    return [fixed, "  where " + render_doc(printer.top_level(marking.where), 2).lstrip()]


def format_expression(node: Expr) -> str:
    """Format a single expression."""
    return render_doc(Printer().top_level(node))


def _heading(definition: Definition, printer: Printer) -> str:
    match definition:
        case Function():
            result = f": {definition.body.type}"
            return _signature(
                "function", definition.name, [_variable(p) for p in definition.parameters], result
            )
        case Transition():
            kind = "initial" if definition.state is None else "action"
            state = [] if definition.state is None else [f"{definition.state}: State"]
            choices = [_choice(choice, printer) for choice in definition.choices]
            return _signature(kind, definition.name, [*state, *choices])
        case Predicate():
            return _signature(
                definition.kind, definition.name, [f"{name}: State" for name in definition.states]
            )
        case Marking():
            after = [] if definition.after is None else [f"{definition.after}: State"]
            choices = [_variable(choice) for choice in definition.choices]
            return _signature(
                f"mark {definition.mark} of",
                definition.name,
                [f"{definition.state}: State", *choices, *after],
            )


def _signature(kind: str, name: str, parameters: list[str], result: str = "") -> str:
    """Format the header of a definition, with one parameter per line if it is too long."""
    flat = f"{kind} {name}({', '.join(parameters)}){result}"
    if len(flat) <= WIDTH:
        return flat
    return "\n".join([f"{kind} {name}(", *[f"    {parameter}," for parameter in parameters], f"){result}"])


def _variable(variable: Variable) -> str:
    return f"{variable.name}: {variable.type}"


def _choice(choice: Choice, printer: Printer) -> str:
    text = f"{choice.name}: {choice.type}"
    if choice.domain is None:
        return text
    word = "subset of" if choice.subsets else "in"
    return f"{text} {word} " + render_doc(printer.top_level(choice.domain), 4)


def format_value(content: Any) -> str:
    """Format a value, listing the members of sets, bags and maps in canonical order."""
    match content:
        case Enum():
            return content.name
        case tuple():
            return "[" + ", ".join(map(format_value, content)) + "]"
        case frozenset():
            return "{" + ", ".join(map(format_value, sorted(content, key=order))) + "}"
        case Map():
            return "[" + ", ".join(f"{format_value(k)}: {format_value(v)}" for k, v in content.items()) + "]"
        case Bag():
            items = sorted(content.items(), key=lambda item: order(item[0]))
            return "bag{" + ", ".join(f"{format_value(item)}: {copies}" for item, copies in items) + "}"
        case _:
            return _record_or_atom(content)


def _record_or_atom(content: Any) -> str:
    fields = getattr(type(content), "__attrs_attrs__", None)
    if fields is None:
        return repr(content)
    return f"{type(content).__name__}({', '.join(format_value(getattr(content, f.name)) for f in fields)})"


LOOSE, OR, AND, NOT, COMPARE, UNION, MEET, SUM, PRODUCT, POSTFIX, ATOM = range(11)
"""Precedence levels, lowest first. `LOOSE` extends as far right as possible; `ATOM` never needs parentheses."""

Handler = Callable[["Printer", Any], tuple[int, Doc]]


class Printer:
    """Converts IR expressions to pretty-printer documents."""

    def top_level(self, node: Expr) -> Doc:
        """Format a top-level expression, which needs no parentheses."""
        return self.operand(node, LOOSE)

    def operand(self, node: Expr, minimum: int) -> Doc:
        """Format an operand, in parentheses if its precedence is below `minimum`."""
        precedence, doc = HANDLERS[type(node)](self, node)
        return doc if precedence >= minimum else Group(("(", Indent(doc), ")"))

    def operands(self, items: tuple[Expr, ...]) -> list[Doc]:
        """Format the items of a comma-separated list."""
        return [self.operand(item, OR) for item in items]

    def call(self, name: str, *operands: Expr | str) -> tuple[int, Doc]:
        """Format an operation in function-call notation."""
        arguments: list[Doc] = [o if isinstance(o, str) else self.operand(o, OR) for o in operands]
        return POSTFIX, (name, bracket("(", arguments, ")"))

    def infix(self, operator: str, level: int, left: Expr, right: Expr) -> tuple[int, Doc]:
        """Format a left-associative binary operation. Comparisons are non-associative."""
        return level, Group(
            (
                self.operand(left, level + 1 if level == COMPARE else level),
                f" {operator}",
                Line(),
                self.operand(right, level + 1),
            )
        )

    def chain(self, operator: str, level: int, operands: tuple[Expr, ...]) -> tuple[int, Doc]:
        """Format an infix operation with any number of operands."""
        if len(operands) < 2:
            return self.call(operator.strip(), *operands)
        parts: list[Doc] = [self.operand(operands[0], level + 1)]
        for operand in operands[1:]:
            parts += [Line(), operator, " ", self.operand(operand, level + 1)]
        return level, Group(tuple(parts))

    def qualifiers(self, qualifiers: tuple[Qualifier, ...]) -> Doc:
        """Format the clauses of a comprehension or quantifier, such as `a in S, where P, b in T`."""
        return join_docs([self.qualifier(q) for q in qualifiers])

    def qualifier(self, qualifier: Qualifier) -> Doc:
        """Format one clause of a comprehension or quantifier."""
        if isinstance(qualifier, For):
            return (qualifier.name, " in ", self.operand(qualifier.domain, OR))
        if isinstance(qualifier, Where):
            return ("where ", self.operand(qualifier.test, OR))
        return (qualifier.name, " = ", self.operand(qualifier.value, OR))

    def comprehension(self, opening: str, element: Doc, qualifiers: tuple[Qualifier, ...], end: Doc) -> Doc:
        """Format a comprehension between the given brackets."""
        inner = (element, Line() if element else "", "for ", Indent(self.qualifiers(qualifiers)))
        return Group((opening, Indent((Line(""), *inner)), Line(""), end))


# -- atoms and control ----------------------------------------------------------------------------


def _literal(p: Printer, node: nodes.Literal) -> tuple[int, Doc]:
    return ATOM if not str(node.value).startswith("-") else SUM, format_value(node.value)


def _let(p: Printer, node: nodes.Let) -> tuple[int, Doc]:
    bound = Group(("let ", node.name, " =", Indent((Line(), p.operand(node.value, LOOSE)))))
    return LOOSE, Group((bound, " in", Line(), p.operand(node.body, LOOSE)))


def _if(p: Printer, node: nodes.If) -> tuple[int, Doc]:
    test, then = p.operand(node.test, LOOSE), p.operand(node.then, OR)
    head = (Group(("if ", Indent(test), " then")), Indent((Line(), then)), Line(), "else")
    if isinstance(node.other, nodes.If):
        _, rest = _if(p, node.other)
        assert isinstance(rest, Group)
        return LOOSE, Group((head, " ", rest.content))
    return LOOSE, Group((head, Indent((Line(), p.operand(node.other, LOOSE)))))


def _not(p: Printer, node: nodes.Not) -> tuple[int, Doc]:
    match inner := node.operand:
        case nodes.Equal():
            return p.infix("!=", COMPARE, inner.left, inner.right)
        case nodes.Member():
            return p.infix("not in", COMPARE, inner.item, inner.collection)
        case nodes.Is():
            return COMPARE, (p.operand(inner.value, UNION), f" is not {inner.option}")
    return NOT, ("not ", p.operand(inner, NOT))


def _less(p: Printer, node: nodes.Less) -> tuple[int, Doc]:
    return p.infix("<" if node.strict else "<=", COMPARE, node.left, node.right)


_LEVELS = {"+": SUM, "-": SUM, "*": PRODUCT, "//": PRODUCT, "%": PRODUCT, "|": UNION, "^": UNION, "&": MEET}


def _arithmetic(p: Printer, node: nodes.Arithmetic) -> tuple[int, Doc]:
    if node.operator == "**":
        return p.call("power", node.left, node.right)
    return p.infix(node.operator, _LEVELS[node.operator], node.left, node.right)


def _operation(p: Printer, node: nodes.SetOperation | nodes.BagOperation) -> tuple[int, Doc]:
    return p.infix(node.operator, _LEVELS[node.operator], node.left, node.right)


# -- records, tuples, sequences -------------------------------------------------------------------


def _update(p: Printer, node: nodes.Update) -> tuple[int, Doc]:
    changes: list[Doc] = [Group((name, " := ", Indent(p.operand(v, OR)))) for name, v in node.changes]
    return LOOSE, Group((p.operand(node.record, POSTFIX), " with", Indent((Line(), join_docs(changes)))))


def _coerce(p: Printer, node: nodes.Coerce) -> tuple[int, Doc]:
    return HANDLERS[type(node.value)](p, node.value)


def _format_type(type_: Any) -> str:
    return f"({type_})" if " " in str(type_) else str(type_)


def _make_tuple(p: Printer, node: nodes.MakeTuple) -> tuple[int, Doc]:
    return ATOM, bracket("(", p.operands(node.items), ",)" if len(node.items) == 1 else ")")


def _slice(p: Printer, node: nodes.Slice) -> tuple[int, Doc]:
    low, high = ("" if bound is None else p.operand(bound, OR) for bound in (node.low, node.high))
    return POSTFIX, (p.operand(node.sequence, POSTFIX), "[", low, ":", high, "]")


def _range(p: Printer, node: nodes.Range) -> tuple[int, Doc]:
    return p.call("range", node.low, node.high, *([] if node.step == 1 else [str(node.step)]))


def _zip(p: Printer, node: nodes.Zip) -> tuple[int, Doc]:
    return p.call("zip", *node.sequences, *(["strict"] if node.strict else []))


def _enumerate(p: Printer, node: nodes.Enumerate) -> tuple[int, Doc]:
    return p.call("enumerate", node.sequence, *([str(node.start)] if node.start else []))


# -- sets and maps --------------------------------------------------------------------------------


def _every(p: Printer, node: nodes.Every) -> tuple[int, Doc]:
    item = getattr(node.type, "item", node.type)
    return POSTFIX, f"every({item})"


def _subset(p: Printer, node: nodes.Subset) -> tuple[int, Doc]:
    return p.infix("proper subset" if node.strict else "subset", COMPARE, node.left, node.right)


def _subsets(p: Printer, node: nodes.Subsets) -> tuple[int, Doc]:
    return p.call("subsets", node.base, *([] if node.size is None else [node.size]))


def _fill(p: Printer, node: nodes.Fill) -> tuple[int, Doc]:
    key = getattr(node.type, "key", node.type)
    return ATOM, (f"[every {key} := ", p.operand(node.value, OR), "]")


def _get(p: Printer, node: nodes.Get | nodes.Index) -> tuple[int, Doc]:
    collection, key = (node.map, node.key) if isinstance(node, nodes.Get) else (node.sequence, node.index)
    return POSTFIX, (p.operand(collection, POSTFIX), "[", p.operand(key, OR), "]")


def _put(p: Printer, node: nodes.Put) -> tuple[int, Doc]:
    change = Group(("[", p.operand(node.key, OR), " := ", Indent(p.operand(node.value, OR)), "]"))
    return PRODUCT, Group((p.operand(node.map, PRODUCT), " with", Indent((Line(), change))))


# -- quantifiers and loops ------------------------------------------------------------------------


def _quantifier(p: Printer, node: nodes.Quantifier) -> tuple[int, Doc]:
    head = Group((f"{node.kind} ", Indent(p.qualifiers(node.qualifiers)), ":"))
    return LOOSE, Group((head, Indent((Line(), p.operand(node.body, LOOSE)))))


_OPENING = {"SetType": ("{", "}"), "SeqType": ("[", "]"), "BagType": ("bag{", "}")}


def _comprehension(p: Printer, node: nodes.Comprehension) -> tuple[int, Doc]:
    opening, closing = _OPENING.get(type(node.type).__name__, ("(", ")"))
    return ATOM, p.comprehension(opening, p.operand(node.element, OR), node.qualifiers, closing)


def _map_comprehension(p: Printer, node: nodes.MapComprehension) -> tuple[int, Doc]:
    pair = Group((p.operand(node.key, OR), " := ", p.operand(node.value, OR)))
    return ATOM, p.comprehension("[", pair, node.qualifiers, "]")


def _aggregate(p: Printer, node: nodes.Aggregate) -> tuple[int, Doc]:
    element = "" if node.body is None else p.operand(node.body, OR)
    end: Doc = ")" if node.default is None else (" or ", p.operand(node.default, OR), " if none)")
    return POSTFIX, p.comprehension(f"{node.which}(", element, node.qualifiers, end)


def _fold(p: Printer, node: nodes.Fold) -> tuple[int, Doc]:
    accumulators: list[Doc] = [
        Group((name, " := ", p.operand(value, OR)))
        for name, value in zip(node.accumulators, node.initial, strict=False)
    ]
    until: Doc = () if node.until is None else (Line(), "until ", p.operand(node.until, OR))
    where = (Line(), f"for {node.name} in ", p.operand(node.domain, OR), until, ":")
    head = Group(("fold ", Indent((join_docs(accumulators), *where))))
    return LOOSE, Group((head, Indent((Line(), p.operand(node.body, LOOSE)))))


HANDLERS: dict[type[Any], Handler] = {
    nodes.Literal: _literal,
    nodes.Constant: lambda p, n: (POSTFIX, f"self.{n.name}"),
    nodes.Local: lambda p, n: (ATOM, n.name),
    nodes.Let: _let,
    nodes.If: _if,
    nodes.Stuck: lambda p, n: (ATOM, f'stuck("{n.reason}")'),
    nodes.Call: lambda p, n: p.call(n.function, *n.arguments),
    nodes.Not: _not,
    nodes.And: lambda p, n: p.chain("and", AND, n.operands),
    nodes.Or: lambda p, n: p.chain("or", OR, n.operands),
    nodes.Equal: lambda p, n: p.infix("==", COMPARE, n.left, n.right),
    nodes.Less: _less,
    nodes.Arithmetic: _arithmetic,
    nodes.Extreme: lambda p, n: p.call(n.which, *n.operands),
    nodes.MakeRecord: lambda p, n: (POSTFIX, (str(n.type), bracket("(", p.operands(n.values), ")"))),
    nodes.Field: lambda p, n: (POSTFIX, (p.operand(n.record, POSTFIX), f".{n.name}")),
    nodes.Update: _update,
    nodes.Is: lambda p, n: (COMPARE, (p.operand(n.value, UNION), f" is {n.option}")),
    nodes.As: lambda p, n: (SUM, (p.operand(n.value, PRODUCT), f" as {_format_type(n.type)}")),
    nodes.Coerce: _coerce,
    nodes.MakeTuple: _make_tuple,
    nodes.Item: lambda p, n: (POSTFIX, (p.operand(n.tuple, POSTFIX), f".{n.position}")),
    nodes.MakeSeq: lambda p, n: (ATOM, bracket("[", p.operands(n.items), "]")),
    nodes.Concat: lambda p, n: p.chain("++", SUM, n.parts),
    nodes.Index: _get,
    nodes.Slice: _slice,
    nodes.Range: _range,
    nodes.Zip: _zip,
    nodes.Enumerate: _enumerate,
    nodes.Length: lambda p, n: p.call("len", n.collection),
    nodes.Member: lambda p, n: p.infix("in", COMPARE, n.item, n.collection),
    nodes.Every: _every,
    nodes.MakeSet: lambda p, n: (ATOM, bracket("{", p.operands(n.items), "}")),
    nodes.SetOperation: _operation,
    nodes.Subset: _subset,
    nodes.Subsets: _subsets,
    nodes.Fill: _fill,
    nodes.Get: _get,
    nodes.Put: _put,
    nodes.Keys: lambda p, n: p.call("keys", n.map),
    nodes.CountOf: lambda p, n: p.call("copies", n.bag, n.item),
    nodes.BagAdd: lambda p, n: p.call("add", n.bag, n.item, n.copies),
    nodes.BagRemove: lambda p, n: p.call("remove", n.bag, n.item, n.copies),
    nodes.BagOperation: _operation,
    nodes.BagIncluded: lambda p, n: p.call("included", n.left, n.right),
    nodes.Total: lambda p, n: p.call("total", n.bag),
    nodes.Support: lambda p, n: p.call("support", n.bag),
    nodes.Quantifier: _quantifier,
    nodes.Comprehension: _comprehension,
    nodes.MapComprehension: _map_comprehension,
    nodes.Aggregate: _aggregate,
    nodes.Fold: _fold,
}
"""The handler for each node class. A test checks that none is missing."""
