"""Generate mutants: copies of a model with one small change, which some property should detect.

Only step methods are mutated. Properties and history variables keep using the original methods, even those
that steps also call, because a mutant must not change what is checked. Plain functions and methods of frozen
records are not mutated, unless a process inlines them. The report lists them.

A process is mutated with the coroutines that it calls, and so are the methods of services and mutable state
classes, unless a property may call them. An `await` in a mutated condition still runs. If a process cannot be
lowered, every function of the user's that it may call is mutated. Assertions, installed packages, the
ready-made services, and a model's `@property` and `@staticmethod` methods are never mutated.
"""

import ast
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from types import FunctionType
from typing import Any

from attrs import evolve, field, frozen

from checker.frontend.classes import domains_of
from checker.frontend.marks import marked_methods
from checker.frontend.methods import (
    Method,
    calls_in,
    find_method,
    handler_names,
    is_protocol,
    methods_reached,
    steps_of,
)
from checker.frontend.per_class import once_per_class
from checker.lang import source
from checker.lang.consistency import is_monitor
from checker.lang.errors import Location, SpecError
from checker.lang.hints import durability, members, type_arguments
from checker.lang.introspection import copy_function
from checker.lang.model import Choice
from checker.lang.node_class import BaseNode, Constant
from checker.lang.node_handlers import fixed_fields, is_generated_cluster, parts_of
from checker.lang.node_system import with_parts
from checker.lang.owners import is_spec_code
from checker.lang.protocol import HANDLERS, NodeProtocol, S
from checker.lang.records import evolve as evolve_record
from checker.tools.diff.in_place import (
    is_imperative,
    is_ready_made,
    mutated_code,
    patchable,
    patched,
    step_functions,
)
from checker.tools.diff.rewriting import Draft, derived, renamed
from checker.tools.mutate.operators import (
    NOT_PERSISTED,
    OPERATORS,
    Change,
    Position,
    Rewrite,
    apply_changes,
    changes_in,
)

HISTORY_METHODS = ("begin_history", "remember")
"""The methods of a cluster that record history for properties and play no part in its steps."""

STEPS = ("initial", "action", "process")
"""The roles of methods that are steps. All other roles describe the steps."""


@frozen
class Mutant:
    """A single mutation of a method."""

    method: Method
    operator: str
    """The mutation operator: one of `checker.tools.mutate.operators.OPERATORS`."""
    text: str
    """The original source, on one line."""
    instead: str
    """The source that replaces `text` in the mutant."""
    at: Location | None
    place: Position | None = field(default=None, repr=False)
    rewrite: Rewrite | None = field(default=None, eq=False, repr=False)
    in_place: bool = False
    """True if the function itself is changed, and not a copy in a subclass. See `checker.tools.diff.in_place`."""

    @property
    def title(self) -> str:
        """The name of the mutated function, with its class, as in the source."""
        if self.in_place:
            return str(self.method.function.__code__.co_qualname.replace("<locals>.", ""))
        return f"{self.method.owner.__name__}.{self.method.name}"

    @property
    def lines(self) -> range:
        """The line numbers of the mutated source."""
        first = 0 if self.at is None else self.at.line
        last = self.place[3] if self.place is not None else None
        return range(first, (last or first) + 1)


def mutants_of(
    cls: type[Any], methods: Collection[Method] | None = None, operators: Collection[str] | None = None
) -> list[Mutant]:
    """Return the mutants of a model's steps, optionally restricted to some methods and operators."""
    mutants: list[Mutant] = []
    groups = _groups_of(cls)
    imperative = is_imperative(cls)
    in_place = in_place_methods(cls)
    for method in groups.steps:
        if method not in in_place and not _is_async(method) and (methods is None or method in methods):
            mutants += _in_method(method, imperative=imperative)
            if method.name == "recover" or (methods is None and method.name == "boot"):
                mutants += _not_persisted(cls)
    nodes = [_groups_of(part.code) for part in parts_of(cls)]
    for method in node_methods(cls):
        if methods is None or method in methods:
            mutants += _in_method(method, imperative=True)
    if nodes and methods is None:
        mutants += _not_persisted(cls)
    wanted = [mutant for mutant in dict.fromkeys(mutants) if mutant.operator in (operators or OPERATORS)]
    rewritable = {
        method: all(_is_rewritable(group, method) for group in (groups, *nodes) if method in group.every)
        for method in dict.fromkeys(mutant.method for mutant in wanted)
    }
    return [mutant for mutant in wanted if rewritable[mutant.method]] + [
        evolve(mutant, in_place=True)
        for method in in_place
        if methods is None or method in methods
        for mutant in _in_method(method, imperative=True)
        if mutant.operator in (operators or OPERATORS)
        and mutant.place is not None
        and mutated_code(method.function.__code__, mutant.place, mutant.instead)
    ]


def node_methods(cls: type[Any]) -> list[Method]:
    """Return the handlers of a model's node classes, and the methods that they call."""
    return list(dict.fromkeys(method for part in parts_of(cls) for method in _groups_of(part.code).steps))


@once_per_class
def in_place_methods(cls: type[Any]) -> list[Method]:
    """Return the functions that are mutated in place. One that is not a method of the model counts as owned by it."""
    if not is_imperative(cls):
        return []
    groups = _groups_of(cls)
    own = {method.function: method for method in groups.steps}
    of_nodes = [method.function for method in node_methods(cls)]
    functions = patchable(cls, [*own, *of_nodes], [method.function for method in groups.observed])
    return [
        own.get(function) or Method(function.__code__.co_name, cls, function)
        for function in functions
        if function not in of_nodes
        and not hasattr(function, "__wrapped__")  # its source is that of the function that it decorates
    ]


def unmutated_functions(cls: type[Any], mutants: Iterable[Mutant]) -> list[str]:
    """Name the functions that a step may call and that an operator applies to, but of which there is no mutant."""
    mutated_codes = {mutant.method.function.__code__ for mutant in mutants}
    codes = {
        function.__code__
        for function in step_functions(cls, _groups_of(cls).steps)
        if not is_ready_made(function) and not (parts_of(cls) and function.__code__.co_filename[0] == "<")
    } - mutated_codes
    return [
        code.co_qualname.replace("<locals>.", "")
        for code in sorted(codes, key=lambda code: (code.co_filename, code.co_firstlineno))
        if is_spec_code(code.co_filename)
        and (node := source.code_node(code)) is not None
        and (isinstance(node, ast.Lambda) or any(changes_in(node, imperative=is_imperative(cls))))
    ]


def _is_async(method: Method) -> bool:
    return isinstance(method.node, ast.AsyncFunctionDef)


def applied(cls: type[Any], mutant: Mutant) -> AbstractContextManager[type[Any]]:
    """Return a context that gives the model with one mutation. The original must not run inside it."""
    if not mutant.in_place:
        return nullcontext(mutated(cls, [mutant]))
    assert mutant.place is not None
    return patched(cls, mutant.method.function, mutant.place, mutant.instead)


def _in_method(method: Method, *, imperative: bool) -> Iterator[Mutant]:
    node = method.node
    file = method.function.__code__.co_filename
    if node is None:
        return
    for change in changes_in(node, imperative=imperative):
        yield mutant_of(method, change, source.at_node(file, change.node))


def mutant_of(method: Method, change: Change, at: Location) -> Mutant:
    """Return the mutant that applies `change` to a method."""
    lines = source.node_text(at.file, change.node) or ast.unparse(change.node)
    text = " ".join(lines.split())
    return Mutant(method, change.operator, text, change.instead, at, change.place, change.rewrite)


def _not_persisted(cls: type[Any]) -> Iterator[Mutant]:
    """Yield a mutant for each durable field of a node, which makes that field volatile."""
    recover = find_method(cls, "recover")
    if not is_protocol(cls) or recover is None:
        return
    for option in members(type_arguments(cls, NodeProtocol)[S]):
        state = getattr(option, "__origin__", option)
        for name, is_durable in durability(state).items():
            if is_durable and not (parts_of(cls) and name in fixed_fields(state)):
                method = Method(name, state, recover.function) if parts_of(cls) else recover
                at = source.at_field(state, name)
                yield Mutant(method, NOT_PERSISTED, f"{name}: Durable", f"{name}: Volatile", at)


def _is_rewritable(groups: _MethodGroups, method: Method) -> bool:
    """True if a method can be mutated. It cannot if it both calls `super()` and passes `self` to other code."""
    try:
        drafts = _MutantWriter(groups, [Mutant(method, "", "", "", None)]).drafts()
    except SpecError:
        return False
    return all(isinstance(draft.node, ast.FunctionDef) for draft in drafts)


def mutated(
    cls: type[Any], mutants: Sequence[Mutant], constants: Mapping[str, tuple[Any, Any]] | None = None
) -> type[Any]:
    """Derive a model with these mutations, and with extra `constants`, each given as a type and a default.

    Raises SpecError if a method cannot be rewritten; `mutants_of` never returns such mutants.
    """
    fields = [field_of(item) for item in mutants if item.operator == NOT_PERSISTED]
    rewrites = [item for item in mutants if item.operator != NOT_PERSISTED]
    if parts := parts_of(cls):
        cls = with_parts(
            cls, [evolve(part, code=_mutate_node(part.code, rewrites, constants)) for part in parts]
        )
    writer = _MutantWriter(
        _groups_of(cls), [item for item in rewrites if item.method in _groups_of(cls).every]
    )
    model = derived(cls, cls.__name__, writer.drafts(), constants)
    for value in list(vars(model).values()):
        if isinstance(value, FunctionType) and domains_of(value):
            value.__defaults__ = tuple(writer.domain(model, item) for item in value.__defaults__ or ())
    return with_volatile_fields(model, dict.fromkeys(fields, "")) if fields else model


def _mutate_node(
    code: type[Any], mutants: Sequence[Mutant], constants: Mapping[str, tuple[Any, Any]] | None
) -> type[Any]:
    """Derive a node class with those mutations that are in its methods. The state keeps the original class."""
    writer = _MutantWriter(
        _groups_of(code), [item for item in mutants if item.method in _groups_of(code).steps]
    )
    declared = {name: (Constant[hint], default) for name, (hint, default) in (constants or {}).items()}  # type: ignore[valid-type, misc]
    return derived(code, code.__name__, writer.drafts(), declared)


def field_of(mutant: Mutant) -> str:
    """Return the name of the field that a mutant makes volatile, after that of its class if that is a node class."""
    return mutant.title if issubclass(mutant.method.owner, BaseNode) else mutant.instead.partition(":")[0]


def with_volatile_fields(cls: type[Any], fields: Mapping[str, str]) -> type[Any]:
    """Derive a protocol whose nodes lose the given fields in a crash.

    `fields` maps each name to the source of a condition under which it is lost; "" means always.
    """
    if parts := parts_of(cls):
        tests = [(*key.split("."), test or "True") for key, test in fields.items()]
        losses = (
            {name: test for owner, name, test in tests if owner == part.state.__name__} for part in parts
        )
        return with_parts(cls, [evolve(part, lost=each) for part, each in zip(parts, losses, strict=True)])
    recover = find_method(cls, "recover")
    assert recover is not None
    like = recover.function
    me, node = like.__code__.co_varnames[1:3]
    inner = _MutantWriter(_MethodGroups(cls), [])
    inner.rename(recover, "recover_all")
    lost = {name: f"self.boot({me}).{name}" for name in fields}
    kept = {name: f" if {test} else {node}.{name}" for name, test in fields.items() if test}
    values = ", ".join(f"{name}={value}{kept.get(name, '')}" for name, value in lost.items())
    text = (
        f"def recover(self, {me}, {node}, /):\n"
        f"    {node} = self.recover_all({me}, {node})\n"  # only once, since it may change the node in place
        f"    return evolve({node}, {values})"
    )
    written = ast.parse(text).body[0]
    assert isinstance(written, ast.FunctionDef)
    around = copy_function(like, names={"evolve": evolve_record})
    return derived(cls, cls.__name__, [*inner.drafts(), Draft(written, around)])


class _MethodGroups:
    """A model's methods, divided into those that its steps call and those that its properties call."""

    def __init__(self, cls: type[Any]) -> None:
        self.cls = cls
        handlers = handler_names(cls) or HANDLERS
        marked = {name: role.kind for name, (_, role) in marked_methods(cls).items()}
        checks = [name for name, kind in marked.items() if kind not in STEPS]
        self.roots = {name for name, kind in marked.items() if kind in STEPS} | {*handlers}
        self.observed = {
            method
            for method in methods_reached(cls, [*checks, *HISTORY_METHODS])
            if method.name not in self.roots or find_method(cls, method.name) != method
        }
        moved = methods_reached(cls, [name for name in (*handlers, *marked) if name in self.roots])
        hidden = {*checks, *HISTORY_METHODS}
        self.every = [method for method in moved if method.name not in hidden]
        self._called: dict[Method, set[Method]] = {}
        own = {*steps_of(cls)}.intersection(methods_reached(cls, self.roots, hidden))
        self.steps = [
            method
            for method in self.every
            if method in own and not (is_generated_cluster(method.owner) or is_monitor(method.function))
        ]

    def called(self, method: Method) -> set[Method]:
        """Return the methods that `method` calls or uses as the domain of a parameter."""
        if method not in self._called:
            domains = (find_method(self.cls, domain.__name__) for domain in domains_of(method.function))
            calls = {target for _, target in calls_in(self.cls, method)}
            self._called[method] = calls | {domain for domain in domains if domain}
        return self._called[method]

    def is_visible(self, method: Method) -> bool:
        """True if the method is the one that its name resolves to. Overridden methods are reached only by `super()`."""
        return find_method(self.cls, method.name) == method

    def needs_new_name(self, method: Method) -> bool:
        """True if a mutated method needs a new name, because an override hides it or a property also calls it."""
        return not self.is_visible(method) or method in self.observed


_groups_of = once_per_class(_MethodGroups)


class _MutantWriter:
    """Drafts the methods of a mutant: the mutated ones, and those that must call them by new names."""

    def __init__(self, groups: _MethodGroups, mutants: Sequence[Mutant]) -> None:
        self._groups = groups
        self._changes: dict[Method, dict[Position, list[Rewrite]]] = defaultdict(lambda: defaultdict(list))
        for mutant in mutants:
            places = self._changes[mutant.method]
            if mutant.place is not None and mutant.rewrite is not None:
                places[mutant.place].append(mutant.rewrite)
        self._names: dict[Method, str] = {}
        for method in self._affected():
            self._names[method] = self._new_name(method) if groups.needs_new_name(method) else method.name

    def _affected(self) -> list[Method]:
        """Return the methods that need a new copy: the mutated ones, and the callers of any that are renamed."""
        affected = dict.fromkeys(self._changes)
        grown = True
        while grown:
            moved = {method for method in affected if self._groups.needs_new_name(method)}
            callers = [
                method
                for method in self._groups.every
                if method not in affected and self._groups.called(method) & moved
            ]
            affected |= dict.fromkeys(callers)
            grown = bool(callers)
        return list(affected)

    def rename(self, method: Method, name: str) -> None:
        """Schedule a copy of a method under another name."""
        self._names[method] = name

    def _new_name(self, method: Method) -> str:
        return f"{method.name}_of_{method.owner.__name__}"

    def _naming(self, target: Method) -> str:
        if target not in self._names:
            self._names[target] = target.name if self._groups.is_visible(target) else self._new_name(target)
        return self._names[target]

    def drafts(self) -> list[Draft]:
        """Draft all methods that the mutant overrides or adds."""
        drafted: list[Draft] = []
        done: set[Method] = set()
        queue = list(self._names)
        while queue:
            method = queue.pop(0)
            done.add(method)
            drafted.append(self._draft(method))
            queue += [
                other
                for other, name in self._names.items()
                if other not in done and other not in queue and name != other.name
            ]
        return drafted

    def _draft(self, method: Method) -> Draft:
        cls = self._groups.cls
        node = method.node
        if not isinstance(vars(method.owner).get(method.name), FunctionType):
            raise SpecError(
                "changes/not-a-call",
                f"`{method.name}` is not a plain method, so it cannot be rewritten",
                instead="Remove its decorator, such as @property or @staticmethod.",
                at=source.at_function(method.function),
            )
        if node is None or any(self._is_renamed(at, target) for at, target in calls_in(cls, method)):
            draft = renamed(cls, method, self._naming, self._names[method])
        else:
            draft = Draft(node, method.function).named(self._names[method])
        marked = draft.marked and self._names[method] == method.name
        return evolve(draft, node=apply_changes(draft.node, self._changes.get(method, {})), marked=marked)

    def _is_renamed(self, at: ast.AST, target: Method) -> bool:
        """True if a call must be rewritten to another name. Calls through `super()` or a class always must."""
        by_model = (
            isinstance(at, ast.Attribute)
            and isinstance(at.value, ast.Name)
            and self._groups.is_visible(target)
        )
        return not by_model or self._naming(target) != target.name

    def domain(self, model: type[Any], default: Any) -> Any:
        """Redirect a parameter's domain, as in `one_of(method)`, to the mutated copy of the method, if any."""
        if not isinstance(default, Choice) or not isinstance(default.domain, FunctionType):
            return default
        target = find_method(self._groups.cls, default.domain.__name__)
        written = None if target is None else vars(model).get(self._names.get(target, ""))
        return default if written is None else evolve(default, domain=written)
