"""Mutants of a model: the same model with one thing changed, to see whether a property notices.

Only what its steps are made of is changed.  Properties, and what a model remembers for them, go on with the methods
as they were, also where steps call the same ones: a mutant must not change what is asked.

Conditions in plain functions and in methods of records are left as they are.
"""

from __future__ import annotations

import ast
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from types import FunctionType
from typing import Any

from attrs import evolve, field, frozen

from checker.changes.methods import (
    Method,
    calls_in,
    find_method,
    is_protocol,
    methods_reached,
    steps_of,
)
from checker.changes.operators import NOT_PERSISTED, OPERATORS, Change, Place, Rewrite, changed, changes_in
from checker.changes.rewriting import Draft, derived, renamed
from checker.frontend.classes import domains_of
from checker.frontend.per_class import once_per_class
from checker.lang import source
from checker.lang.errors import Location, SpecError
from checker.lang.hints import durability, field_hints, type_arguments
from checker.lang.introspection import copy_function
from checker.lang.marks import marked_methods
from checker.lang.model import Choice
from checker.lang.protocol import HANDLERS, NodeProtocol, S
from checker.lang.records import evolve as evolve_record

REMEMBERING = ("begin_history", "remember")
"""The methods of a cluster that keep a history for properties, and take no part in its steps."""

STEPS = ("initial", "action")
"""The marks of methods that are steps; all others say something about them."""


@frozen
class Mutant:
    """One thing that is changed in a method."""

    method: Method
    operator: str
    """What kind of change: one of `checker.changes.operators.OPERATORS`."""
    text: str
    """The source of what is changed, on one line."""
    instead: str
    """What stands there in the mutant."""
    at: Location | None
    place: Place | None = field(default=None, repr=False)
    rewrite: Rewrite | None = field(default=None, eq=False, repr=False)

    @property
    def lines(self) -> range:
        """The lines that hold what is changed."""
        first = 0 if self.at is None else self.at.line
        last = self.place[3] if self.place is not None else None
        return range(first, (last or first) + 1)


def mutants_of(
    cls: type[Any], methods: Collection[Method] | None = None, operators: Collection[str] | None = None
) -> list[Mutant]:
    """What can be changed in the steps of a model; in these methods only, and with these operators, if given."""
    found: list[Mutant] = []
    parts = _parts(cls)
    for method in parts.steps:
        if methods is None or method in methods:
            found += _in_method(method)
            if method.name == "recover" or (methods is None and method.name == "boot"):
                found += _not_persisted(cls)
    wanted = [one for one in dict.fromkeys(found) if one.operator in (operators or OPERATORS)]
    able = {method: _is_able(parts, method) for method in dict.fromkeys(one.method for one in wanted)}
    return [one for one in wanted if able[one.method]]


def _in_method(method: Method) -> Iterator[Mutant]:
    node = method.node
    file = method.function.__code__.co_filename
    for change in changes_in(node) if node is not None else ():
        yield mutant_of(method, change, source.at_node(file, change.node))


def mutant_of(method: Method, change: Change, at: Location) -> Mutant:
    """The mutant that has one change in a method."""
    lines = ast.get_source_segment(source.module_text(at.file), change.node) or ast.unparse(change.node)
    text = " ".join(lines.split())
    return Mutant(method, change.operator, text, change.instead, at, change.place, change.rewrite)


def _not_persisted(cls: type[Any]) -> Iterator[Mutant]:
    """Each durable field of a node as a volatile one."""
    recover = find_method(cls, "recover")
    if not is_protocol(cls) or recover is None:
        return
    state = type_arguments(cls, NodeProtocol)[S]
    state = getattr(state, "__origin__", state)
    marks = durability(state)
    for name in field_hints(state):
        if marks.get(name):
            at = source.at_field(state, name)
            yield Mutant(recover, NOT_PERSISTED, f"{name}: Durable", f"{name}: Volatile", at)


def _is_able(parts: _Parts, method: Method) -> bool:
    """Whether a method can be written again; one that calls `super()` and hands the model on cannot."""
    try:
        _Writing(parts, [Mutant(method, "", "", "", None)]).drafts()
    except SpecError:
        return False
    return True


def mutated(
    cls: type[Any], mutants: Sequence[Mutant], constants: Mapping[str, tuple[Any, Any]] | None = None
) -> type[Any]:
    """A model in which these changes are made, with more constants: a type and a default for each.

    Raises SpecError where a method cannot be written again; `mutants_of` gives none of those.
    """
    fields = [field_of(one) for one in mutants if one.operator == NOT_PERSISTED]
    writing = _Writing(_parts(cls), [one for one in mutants if one.operator != NOT_PERSISTED])
    made = derived(cls, cls.__name__, writing.drafts(), constants)
    for value in list(vars(made).values()):
        if isinstance(value, FunctionType) and domains_of(value):
            value.__defaults__ = tuple(writing.domain(made, one) for one in value.__defaults__ or ())
    return forgetting(made, dict.fromkeys(fields, "")) if fields else made


def field_of(mutant: Mutant) -> str:
    """The field that a mutant does not persist."""
    return mutant.instead.partition(":")[0]


def forgetting(cls: type[Any], fields: Mapping[str, str]) -> type[Any]:
    """A node protocol whose nodes recover without what some fields held, each under a condition if it has one."""
    recover = find_method(cls, "recover")
    assert recover is not None
    like = recover.function
    me, node = like.__code__.co_varnames[1:3]
    inner = _Writing(_Parts(cls), [])
    inner.rename(recover, "recover_all")
    lost = {name: f"self.boot({me}).{name}" for name in fields}
    kept = {
        name: f" if {test} else self.recover_all({me}, {node}).{name}"
        for name, test in fields.items()
        if test
    }
    values = ", ".join(f"{name}={value}{kept.get(name, '')}" for name, value in lost.items())
    text = f"def recover(self, {me}, {node}, /):\n    return evolve(self.recover_all({me}, {node}), {values})"
    written = ast.parse(text).body[0]
    assert isinstance(written, ast.FunctionDef)
    around = copy_function(like, names={"evolve": evolve_record})
    return derived(cls, cls.__name__, [*inner.drafts(), Draft(written, around)])


class _Parts:
    """The methods that the steps of a model are made of, and those that its properties ask."""

    def __init__(self, cls: type[Any]) -> None:
        self.cls = cls
        marked = {name: role.kind for name, (_, role) in marked_methods(cls).items()}
        asking = [name for name, kind in marked.items() if kind not in STEPS]
        self.roots = {name for name, kind in marked.items() if kind in STEPS} | {*HANDLERS}
        self.observed = {
            one
            for one in methods_reached(cls, [*asking, *REMEMBERING])
            if one.name not in self.roots or find_method(cls, one.name) != one
        }
        moved = methods_reached(cls, [name for name in (*HANDLERS, *marked) if name in self.roots])
        hidden = {*asking, *REMEMBERING}
        self.every = [one for one in moved if one.name not in hidden]
        self._called: dict[Method, set[Method]] = {}
        own = {*steps_of(cls)}.intersection(methods_reached(cls, self.roots, hidden))
        self.steps = [one for one in self.every if one in own]

    def called(self, method: Method) -> set[Method]:
        """The methods that one names, as what it calls or as what a parameter ranges over."""
        if method not in self._called:
            domains = (find_method(self.cls, one.__name__) for one in domains_of(method.function))
            calls = {target for _, target in calls_in(self.cls, method)}
            self._called[method] = calls | {one for one in domains if one}
        return self._called[method]

    def is_seen(self, method: Method) -> bool:
        """Whether the model runs a method under its name; `super()` leads to the others."""
        return find_method(self.cls, method.name) == method

    def moves(self, method: Method) -> bool:
        """Whether a changed method needs a name of its own: an override hides it, or a property asks it too."""
        return not self.is_seen(method) or method in self.observed


_parts = once_per_class(_Parts)


class _Writing:
    """The methods of a mutant: those with changes in them, and those that must call them by other names."""

    def __init__(self, parts: _Parts, mutants: Sequence[Mutant]) -> None:
        self._parts = parts
        self._changes: dict[Method, dict[Place, list[Rewrite]]] = defaultdict(lambda: defaultdict(list))
        for one in mutants:
            places = self._changes[one.method]
            if one.place is not None and one.rewrite is not None:
                places[one.place].append(one.rewrite)
        self._names: dict[Method, str] = {}
        for method in self._affected():
            self._names[method] = self._new_name(method) if parts.moves(method) else method.name

    def _affected(self) -> list[Method]:
        """The changed methods, and all that must call one of them by another name."""
        found = dict.fromkeys(self._changes)
        grown = True
        while grown:
            moved = {one for one in found if self._parts.moves(one)}
            callers = [
                one for one in self._parts.every if one not in found and self._parts.called(one) & moved
            ]
            found |= dict.fromkeys(callers)
            grown = bool(callers)
        return list(found)

    def rename(self, method: Method, name: str) -> None:
        """Write a method again under another name."""
        self._names[method] = name

    def _new_name(self, method: Method) -> str:
        return f"{method.name}_of_{method.owner.__name__}"

    def _naming(self, target: Method) -> str:
        if target not in self._names:
            self._names[target] = target.name if self._parts.is_seen(target) else self._new_name(target)
        return self._names[target]

    def drafts(self) -> list[Draft]:
        """All methods that the mutant has of its own."""
        found: list[Draft] = []
        done: set[Method] = set()
        waiting = list(self._names)
        while waiting:
            method = waiting.pop(0)
            done.add(method)
            found.append(self._draft(method))
            waiting += [
                one
                for one, name in self._names.items()
                if one not in done and one not in waiting and name != one.name
            ]
        return found

    def _draft(self, method: Method) -> Draft:
        cls = self._parts.cls
        node = method.node
        if not isinstance(vars(method.owner).get(method.name), FunctionType):
            raise SpecError(
                "changes/not-a-call",
                f"`{method.name}` is no plain method, so it cannot be written again",
                instead="Leave out what is around it, as @property or @staticmethod.",
                at=source.at_function(method.function),
            )
        if node is None or any(self._is_renamed(at, target) for at, target in calls_in(cls, method)):
            draft = renamed(cls, method, self._naming, self._names[method])
        else:
            draft = Draft(node, method.function).named(self._names[method])
        marked = draft.marked and self._names[method] == method.name
        return evolve(draft, node=changed(draft.node, self._changes.get(method, {})), marked=marked)

    def _is_renamed(self, at: ast.AST, target: Method) -> bool:
        """Whether a call must name another method than it does; one by `super()` or by a class always must."""
        by_model = (
            isinstance(at, ast.Attribute) and isinstance(at.value, ast.Name) and self._parts.is_seen(target)
        )
        return not by_model or self._naming(target) != target.name

    def domain(self, made: type[Any], default: Any) -> Any:
        """What a parameter of the mutant ranges over."""
        if not isinstance(default, Choice) or not isinstance(default.domain, FunctionType):
            return default
        target = find_method(self._parts.cls, default.domain.__name__)
        written = None if target is None else vars(made).get(self._names.get(target, ""))
        return default if written is None else evolve(default, domain=written)
