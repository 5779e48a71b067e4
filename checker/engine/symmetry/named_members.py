"""Finds the sorts whose members a model can tell apart, by walking the code that its functions reach.

A function names a member if it, or a function that it may call, refers to one (`FIRST = Node(1)`, a closure,
a default), constructs one (`Node(1)`), or reads the name of one (`repr`, `hash`). Code that cannot be
inspected, such as a function without source, may name members of any sort; `Sort` itself represents all
sorts.

Otherwise code can only store members and compare them for equality, which no renaming affects. The walk errs
towards a finding, which only costs states. Finding nothing does not prove symmetry: `order_choices` finds code
that depends on the order of a set, and `validation` tests samples of states during the search.
tests/engine/symmetry/test_named_members.py has the ways to name a member, and code that must keep its symmetry.
"""

from collections.abc import Callable, Collection, Sequence
from inspect import iscoroutinefunction
from logging import Logger
from os.path import basename
from types import FunctionType, MethodType
from typing import Any, get_origin

from attrs import frozen

from checker.engine.search.system import Predicate
from checker.engine.symmetry.known_values import FORMATTERS, KnownValues
from checker.engine.symmetry.order_choices import find_order_choices
from checker.frontend.bytecode import Reference, scan
from checker.frontend.declared import Action, Declaration, Property
from checker.frontend.inference.fields import Types, add_fields
from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.per_class import once_per_class
from checker.frontend.references import MISSING, resolve
from checker.frontend.walker import Origin, Walker, attributes_read, contents
from checker.lang import source
from checker.lang.errors import SpecError
from checker.lang.hints import is_alias
from checker.lang.owners import is_trusted_module, is_user_class, is_user_function
from checker.lang.plain import python_class
from checker.lang.type_parts import all_parts
from checker.lang.types import RecordType, SortType
from checker.lang.values import Sort, number_of, order
from checker.lang.wrappers import as_written

REVEALING: tuple[Any, ...] = (
    repr, str, ascii, hash, id, format, vars, dir, eval, exec, compile, globals, locals, open, input, __import__,
    number_of, order,
)  # fmt: skip
"""Functions that can break symmetry: their result reveals which member they were given, or is unpredictable."""

REVEALING_ATTRIBUTES = {
    "_number", "_members", "__class__", "__dict__", "__format__", "__hash__", "__new__", "__reduce__",
    "__reduce_ex__", "__repr__", "__str__", "__subclasses__", "format",
}  # fmt: skip
"""Attributes that expose the name of a sort's member, or the members of a sort."""

BOOTING = {
    "boot", "boots", "_boot_nodes", "first_sends", "recover",
    "getattr", "attrgetter", "methodcaller", "__getattribute__",
}  # fmt: skip
"""The names through which a spec's own code can reach `boot`. With roles or an ordering, that method sorts the nodes by
name. The environment then never calls it, although the walk gets there by the names of overridden methods.
"""

HEAP_TYPE_FLAG = 1 << 9
"""The flag of types created by a class statement (Py_TPFLAGS_HEAPTYPE)."""


@frozen
class MemberUse:
    """Code that names a member of a sort. `at` is empty if the member came from a closure or an argument."""

    culprit: str
    how: str
    at: str

    def __str__(self) -> str:
        return f"{self.culprit} {self.how}{self.at}"


def find_named_sorts(
    declaration: Declaration, predicates: Sequence[Predicate]
) -> dict[type[Sort], MemberUse]:
    """Find the sorts that are not symmetric because the spec refers to a specific member, such as `Node(1)`.

    Returns the first such use for each sort. The code inspected is the initial states, the actions, the given
    predicates and, for a refinement, the abstract model.
    """
    return _analyse(declaration, lambda finder: _walk_search(finder, declaration, predicates)).uses


def _walk_search(finder: MemberUseFinder, declaration: Declaration, predicates: Sequence[Predicate]) -> None:
    _walk_model(finder, declaration, {predicate.name for predicate in predicates})
    for predicate in predicates:
        abstract = getattr(getattr(predicate.holds, "__self__", None), "abstract", None)
        if isinstance(abstract, Declaration):
            finder.add_model(abstract)
            _walk_model(finder, abstract, set())
            shared = {(own.name, own.value) for own in declaration.constants}
            for constant in abstract.constants:
                if (constant.name, constant.value) not in shared:
                    finder.inspect(constant.value, f"the constant `{constant.name}` of `{abstract.name}`")


def order_dependent_choices(declaration: Declaration) -> tuple[str, ...]:
    """Describe each place where an action picks an item by Python's iteration order.

    The search would explore that one choice and miss the others. Initial states are exempt, because the other
    choices differ only by a permutation.
    """
    if not _may_choose(declaration):
        return ()
    return tuple(_analyse(declaration, lambda finder: _walk_actions(finder, declaration)).choices)


@once_per_class
def _may_choose(declaration: Declaration) -> bool:
    return bool(_walk_without_types(declaration, lambda finder: _walk_actions(finder, declaration)).choices)


def _walk_without_types(declaration: Declaration, walk: Callable[[MemberUseFinder], None]) -> MemberUseFinder:
    walk(finder := MemberUseFinder.of(declaration))
    finder.report_boot()
    return finder


def _walk_actions(finder: MemberUseFinder, declaration: Declaration) -> None:
    for step in declaration.actions:
        finder.inspect(step.function, _title(declaration, step.name))
    for cls in type(declaration.model).__mro__:
        # The first lines of a process may run only in the initial state.
        for name, helper in vars(cls).items():
            if (
                name.startswith("_")
                and isinstance(helper, FunctionType)
                and source.is_generated(helper.__code__.co_filename)
            ):
                finder.inspect(helper, "a process")


def _analyse(declaration: Declaration, walk: Callable[[MemberUseFinder], None]) -> MemberUseFinder:
    """Walk a model. If types might clear some of the findings, compile it, and walk it again with the types."""
    first = _walk_without_types(declaration, walk)
    if not first.needs_types or first.models > 1:  # an abstract model may call a helper with other types
        return first
    from checker.compiler.expression_types import ExpressionTypes  # most models never need this import

    try:
        types = ExpressionTypes(declaration)
    except SpecError:
        return first
    uncompiled = (_LoweredUseFinder if lowering_of(declaration.model) else MemberUseFinder).of(declaration)
    for function in (*types.refused, *(mapping.function for mapping in declaration.refinements)):
        uncompiled.inspect(function, "")
    second = MemberUseFinder.of(declaration)
    second.known = {
        function: KnownValues(function, types) for function in first.known.keys() - uncompiled.known
    }
    constants = RecordType(type(declaration.model), tuple((c.name, c.type) for c in declaration.constants))
    methods: tuple[Action | Property, ...] = (*declaration.actions, *declaration.properties)
    for method in methods:
        if (written := as_written(method.function)) in uncompiled.known:
            parameters = dict(zip(written.__code__.co_varnames, (constants, declaration.state), strict=False))
            parameters |= {p.name: p.type for p in getattr(method, "parameters", ())}
            second.known[written] = KnownValues(written, parameters=parameters)
    walk(second)
    second.report_boot()
    return second


def _walk_model(finder: MemberUseFinder, declaration: Declaration, names: Collection[str]) -> None:
    """Walk all functions of a model that a search runs. Of its properties, walk only those in `names`."""
    properties = [item for item in (*declaration.properties, *declaration.lemmas) if item.name in names]
    mappings = [item for item in declaration.refinements if item.name in names]
    for item in (*declaration.boundary, *declaration.final, *properties):
        finder.inspect(item.function, _title(declaration, item.name))
    for mapping in mappings:
        finder.inspect(mapping.function, f"`{mapping.name}`")
    for step in (*declaration.initial, *declaration.actions):
        for function in (step.function, *(parameter.function for parameter in step.parameters)):
            finder.inspect(function, _title(declaration, step.name))


def _title(declaration: Declaration, name: str) -> str:
    """Name a method in a note. A generated one may lead to the code of any process."""
    lowering = lowering_of(declaration.model)
    return f"`{name}`" if lowering is None or hasattr(lowering.original, name) else "a process"


class MemberUseFinder(Walker):
    """Finds references to specific members of sorts, such as `Node(1)`, in a model's code."""

    def __init__(self) -> None:
        super().__init__()
        self.uses: dict[type[Sort], MemberUse] = {}
        """For each such sort, the first code that names one of its members."""
        self.choices: dict[str, None] = {}
        """A description of each place that picks an item by iteration order."""
        self.known: dict[FunctionType, KnownValues] = {}
        """What is certain about the values in each of the user's functions."""
        self.needs_types = False
        """True if a finding may only be due to an unknown type."""
        self.models = 0
        self._sorting_boots: dict[FunctionType, Origin] = {}
        self._may_call_boot = False
        self._fields: dict[str, Types] = {}

    @classmethod
    def of(cls, declaration: Declaration) -> MemberUseFinder:
        """Create a walker for the functions of a model."""
        finder = cls()
        finder.add_model(declaration)
        return finder

    def add_model(self, declaration: Declaration) -> None:
        """Register a model, and the classes of its states, constants and parameters."""
        self.models += 1
        roots = [declaration.state, *(constant.type for constant in declaration.constants)]
        roots += [p.type for a in (*declaration.initial, *declaration.actions) for p in a.parameters]
        types = tuple(dict.fromkeys(all_parts(*roots)))
        add_fields(self._fields, types)
        self.add_class(type(declaration.model))
        for part in types:
            if isinstance(part, RecordType | SortType):
                self.add_class(python_class(part.cls))
            if isinstance(part, RecordType) and declaration.plain:  # the default state names no class
                self.inspect(python_class(part.cls), f"a default of `{part}`")

    def inspect(self, value: Any, root: str) -> None:
        """Walk a function or another value; `root` describes it in messages."""
        self.walk(value, Origin(root))

    def report_boot(self) -> None:
        """After a walk, record that the spec may call a `boot` that sorts the nodes by name."""
        for function, origin in self._sorting_boots.items() if self._may_call_boot else ():
            if not self._known_in(function).is_uncalled:
                self.needs_types = True
                self.choices[str(self._add(Sort, "calls `boot`, which sorts the nodes by name", origin))] = (
                    None
                )

    def _add(self, sort: type[Sort], how: str, origin: Origin) -> MemberUse:
        at = f" ({basename(origin.at.file)}:{origin.at.line})" if origin.at else ""
        use = MemberUse(origin.root, how, at)
        self.uses.setdefault(sort, use)
        return use

    def visit(self, value: Any, origin: Origin) -> None:
        """Record a value if it is a member of a sort, or a function that reveals the names of members."""
        owner = value.__self__ if isinstance(value, MethodType) else None
        told_apart = getattr(owner, "__quorate_told_apart__", None)
        if isinstance(value, Sort):
            self._add(type(value), f"names `{type(value).__name__}({number_of(value)})`", origin)
        elif isinstance(value, type) and issubclass(value, Sort):
            self._add(value, f"uses `{value.__name__}`", origin)
        elif any(value is function for function in REVEALING):
            self._add(Sort, f"reads names with `{value.__name__}`", origin)
        elif told_apart is not None:
            for sort in told_apart:
                self._add(sort, f"names members of `{sort.__name__}`", origin)
        else:
            super().visit(value, origin)

    def visit_object(self, value: Any, origin: Origin) -> None:
        """Treat an opaque object of an extension type as possibly breaking symmetry."""
        if isinstance(value, Logger):  # its handlers, such as pytest's, cannot affect a step
            return
        cls = type(value)
        if is_user_class(cls) and not cls.__flags__ & HEAP_TYPE_FLAG and not contents(value):
            self._add(Sort, f"uses `{cls.__name__}`, which cannot be inspected", origin)
        super().visit_object(value, origin)

    def visit_function(self, function: FunctionType, origin: Origin) -> None:
        """Record what may break symmetry in a user's function: formatting, iteration order or missing source."""
        super().visit_function(function, origin)
        if not is_user_function(function):
            return
        code = function.__code__
        if not source.is_generated(code.co_filename):
            self._may_call_boot |= any(
                not BOOTING.isdisjoint(each.co_names) for each in source.nested_code(code)
            )
        elif "in_order" in code.co_names:
            self._sorting_boots[function] = origin
        for line in scan(code).format_lines:
            if self._may_format_identity(function, line):
                self._add(Sort, "formats a value as a string", origin.in_line(function, line))
        known = self._known_in(function)
        if not known.is_uncalled:
            for how, line in find_order_choices(function, self._fields, known):
                self.needs_types = True
                self.choices[str(self._add(Sort, how, origin.in_line(function, line)))] = None
        for name, line in attributes_read(function):
            self._check_attribute(function, name, origin.in_line(function, line))
        if source.code_node(code) is None:
            how = f"runs `{function.__name__}`, whose source cannot be read"
            self._add(Sort, how, origin.in_line(function, code.co_firstlineno))

    def visit_reference(self, function: FunctionType, reference: Reference, origin: Origin) -> None:
        """Record a reference to a sort's class, which can create members.

        A use as a type, as in `self.every(Node)`, does not count.
        """
        value, path = resolve(function, reference)
        if value is MISSING:  # an undefined global raises an error, with or without symmetry
            if reference.scope == "import" and not is_trusted_module(reference.name):
                self._add(Sort, f"imports `{reference.name}` when it runs", origin)
            return
        for name in path:
            self._check_attribute(function, name, origin)
            self.read_attribute(name, origin)
        is_formatter = FORMATTERS.get(reference.name, MISSING) is value and not reference.is_type_argument
        if is_formatter and not self._may_format_identity(function, reference.line):
            return
        if value is type and reference.is_result_called:
            self._add(Sort, "calls the result of `type`", origin)
        if isinstance(value, type) and (issubclass(value, Sort) or value in REVEALING):
            if not reference.is_type_argument:
                sort = value if issubclass(value, Sort) else Sort
                self._add(sort, f"names `{reference.call_text or value.__name__}`", origin)
        elif not ((get_origin(value) or is_alias(value)) and reference.is_type_argument):
            super().visit_reference(function, reference, origin)

    def _known_in(self, function: FunctionType) -> KnownValues:
        return self.known.setdefault(function, KnownValues(function))

    def _may_format_identity(self, function: FunctionType, line: int | None = None) -> bool:
        is_suspect = not self._known_in(function).formats_only_scalars(line)
        self.needs_types |= is_suspect
        return is_suspect

    def _check_attribute(self, function: FunctionType, name: str, origin: Origin) -> None:
        if name in REVEALING_ATTRIBUTES and (name != "format" or self._may_format_identity(function)):
            self._add(Sort, f"reads `.{name}`", origin)


class _LoweredUseFinder(MemberUseFinder):
    """Skips coroutines, since a search runs only their lowered copies."""

    def visit_function(self, function: FunctionType, origin: Origin) -> None:
        if not iscoroutinefunction(function):
            super().visit_function(function, origin)
