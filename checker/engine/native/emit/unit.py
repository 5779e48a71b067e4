"""Collects the static data and functions of one model's translation unit, in dependency order.

A function is emitted on its first call, before its caller, so every caller knows whether it can escape.
Aggregate constants of the spec become static data.
"""

import re
from textwrap import wrap
from typing import Any

from attrs import frozen

from checker.compiler.interpreter.evaluator import Evaluator
from checker.compiler.ir.nodes import (
    Aggregate,
    Call,
    Comprehension,
    Every,
    Expr,
    Local,
    MapComprehension,
    Quantifier,
    Subsets,
)
from checker.compiler.ir.passes.analysis import Analysis
from checker.compiler.ir.program import Function, Program, without_variables
from checker.compiler.ir.traversal import binders, iter_subexpressions
from checker.engine.native.emit import names
from checker.engine.native.emit.access import TypeAccess
from checker.engine.native.emit.prelude import PRELUDE
from checker.engine.native.emit.value import Value, int_literal
from checker.engine.native.emit.writer import tidy_function, wrap_line
from checker.engine.native.layout.layouts import Layouts
from checker.engine.native.layout.literals import format_bit_set
from checker.engine.native.layout.names import to_snake_case
from checker.lang.errors import Location
from checker.lang.types import BoolType, EnumType, FiniteType, IntType, NoneType, SetType, UnionType

RUNTIME_NAMES = frozenset(
    {"found", "found_initial", "escape", "begin_action", "asking", "Worker", "State"}
    | {"letter_marks", "letter_begin", "letter_mark", "letter_inside"}
)
"""Identifiers of the runtime that generated functions refer to."""

MAX_LINE_LENGTH = 100


FOLDABLE_NODES = (Aggregate, Call, Comprehension, Every, MapComprehension, Quantifier, Subsets)
"""IR nodes that are expensive enough to be worth evaluating at compile time."""


def is_closed(node: Expr) -> bool:
    """True if an expression has no free variables."""
    nodes = list(iter_subexpressions(node))
    bound = {name for inner in nodes for name in binders(inner)}
    return all(inner.name in bound for inner in nodes if isinstance(inner, Local))


@frozen
class EmittedFunction:
    """An emitted C function: its name, whether it can escape to CPython, and the range of its result."""

    name: str
    escapes: bool
    result_range: tuple[int, int]


class Unit:
    """The translation unit of one program while it is being emitted.

    If it `notes_branches`, each test of the spec and each iteration goes through the macro `BRANCH`.
    """

    def __init__(self, program: Program, layouts: Layouts, *, notes_branches: bool = False) -> None:
        self.notes_branches = notes_branches
        self.program = program
        self.layouts = layouts
        self.types = TypeAccess(layouts)
        self.escapes = False
        self.constants = {name: (type_, value) for name, type_, value in program.constants}
        self.analysis = Analysis(program)
        self.evaluator = Evaluator(without_variables(program))
        self._functions = {function.name: function for function in program.functions}
        self.emitted: dict[str, EmittedFunction] = {}
        self._data: dict[tuple[FiniteType, Any], Value] = {}
        self._tables: dict[tuple[FiniteType, tuple[int, ...]], str] = {}
        self.data_text: dict[str, str] = {}
        self.function_text: list[str] = []
        names_of_functions = [self.c_name("function", function.name) for function in program.functions]
        self.reserved = (
            names.KEYWORDS
            | names.RESERVED_PARAMETERS
            | RUNTIME_NAMES
            | set(PRELUDE)
            | set(names_of_functions)
        )

    def c_name(self, namespace: str, name: str) -> str:
        """Return the unique file-scope C identifier for a name within a namespace such as "action" or "data"."""
        preferred = f"{name}_" if name in names.LIBRARY_FUNCTIONS else name
        return self.layouts.names.name((namespace, name), preferred)

    def text(self) -> str:
        """Return the C of all types, operations, data and functions used so far, in dependency order."""
        used = set(re.findall(r"\w+", "\n".join(self.function_text)))
        return "\n".join(
            [
                self.layouts.definitions(),
                *[text for name, text in PRELUDE.items() if name in used],
                "".join(text for name, text in self.data_text.items() if name in used),
                *self.function_text,
            ]
        )

    # -- constants --

    def literal(self, type_: FiniteType, value: Any) -> Value:
        """Return a Python value as a C constant. An integer must fit in 64 bits."""
        if isinstance(type_, IntType):
            return int_literal(value, type_)
        if isinstance(type_, BoolType):
            text, inverse = ("true", "false") if value else ("false", "true")
            return Value(text, type_, inverse=inverse)
        if isinstance(type_, NoneType):
            return Value("0", type_)
        if isinstance(type_, EnumType):
            return Value(self.layouts.constant(type_, value), type_)
        if self.types.is_scalar(type_):
            text = self.layouts.literal(type_, value)
            return Value(f"{text} /* {value} */" if isinstance(type_, UnionType) else text, type_)
        return self.static_value(type_, value, "")

    def static_value(self, type_: FiniteType, value: Any, hint: str) -> Value:
        """Return a value as a `static const` object, named after `hint` if given. Equal values share one object."""
        cached = self._data.get((type_, value))
        if cached is None:
            c_type = self.types.name(type_)
            name = self.c_name("data", hint.upper() if hint else f"KNOWN_{len(self._data) + 1}")
            text = self.layouts.literal(type_, value)
            self.data_text[name] = f"static const {c_type} {name} = {text};\n"
            cached = self._data[type_, value] = Value(name, type_)
        return cached

    def define_mask_table(self, type_: SetType, masks: tuple[int, ...], title: str, preferred: str) -> str:
        """Define a static bit set, or an array of bit sets if there are several masks, and return its name."""
        cached = self._tables.get((type_, masks))
        if cached is None:
            c_type = self.types.name(type_)
            values = [format_bit_set(self.layouts, type_, mask) for mask in masks]
            name = self.c_name("data", self.layouts.names.unused(to_snake_case(preferred).upper()))
            head = f"static const {c_type} {name}"
            array_lines = [f"{head}[{len(masks)}] = {{", *[f"    {row}," for row in values], "};"]
            lines = array_lines if len(masks) > 1 else [f"{head} =", f"    {values[0]};"]
            self.data_text[name] = "\n".join(
                [format_comment(title, "", None), *[part for line in lines for part in wrap_line(line)], ""]
            )
            cached = self._tables[type_, masks] = name
        return cached

    def should_fold(self, node: Expr) -> bool:
        """True if a node has no free variables and is expensive enough to evaluate at compile time."""
        return isinstance(node, FOLDABLE_NODES) and is_closed(node)

    # -- functions --

    def definition(self, name: str) -> Function:
        """Return the IR function with the given name."""
        return self._functions[name]

    def add_function(
        self, name: str, result: str, parameters: list[str], lines: list[str], comment: str
    ) -> None:
        """Append a C function to the unit, after tidying its body."""
        lines = tidy_function(lines)
        head = _format_signature(f"static {result} {name}", parameters)
        self.function_text.append("\n".join([comment, head, "{", *lines, "}", ""]))


def _format_signature(start: str, parameters: list[str]) -> str:
    """Format a C function signature, wrapping the parameters if it is too long for one line."""
    line = f"{start}({', '.join(parameters) or 'void'})"
    if len(line) <= MAX_LINE_LENGTH:
        return line
    signature, column = f"{start}(", len(start) + 1
    indent = " " * 8
    for index, parameter in enumerate(parameters):
        text = parameter + (", " if index < len(parameters) - 1 else ")")
        if column + len(text) > MAX_LINE_LENGTH:
            signature = signature.rstrip() + "\n" + indent
            column = len(indent)
        signature += text
        column += len(text)
    return signature


def format_comment(title: str, doc: str, at: Location | None) -> str:
    """Format the C comment above a function: its title, its source location and the first line of its docstring."""
    first = doc.strip().splitlines()[0].strip() if doc.strip() else ""
    location = f"{at.file.replace(chr(92), '/').rsplit('/', 1)[-1]}:{at.line}" if at else ""
    head = f"{title} ({location})" if location else title
    lines = [f"{head}: {first}" if first else head]
    if len(lines[0]) > MAX_LINE_LENGTH - 6:
        lines = [
            part
            for text in ([f"{head}:", first] if first else [head])
            for part in wrap(text, MAX_LINE_LENGTH - 6, break_long_words=False)
        ]
    comment = "\n * ".join(line.replace("*/", "* /").replace("/*", "/ *") for line in lines)
    return f"/* {comment} */"
