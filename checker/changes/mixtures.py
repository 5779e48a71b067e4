"""A cluster in which some nodes run one version of a protocol, and the others another one.

Each handler asks which version its node runs, and calls that version's method. Methods that both versions have in
common stand there once; those of the old version that differ have names that begin with `old_`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import partial
from types import FunctionType
from typing import Any, cast

import attrs
from attrs import evolve

from checker.changes.changed import differs
from checker.changes.methods import Method, find_method, methods_reached
from checker.changes.rewriting import Draft, choosing, derived, renamed
from checker.changes.same_code import SameCode
from checker.frontend.classes import user_classes
from checker.lang.constants import names_of_constants
from checker.lang.hints import field_hints, type_arguments
from checker.lang.protocol import HANDLERS, N, NodeProtocol
from checker.lang.wrappers import inside

OLD_NODES = "old_nodes"
"""The constant of a mixture that says which nodes run the old version."""


def mixed(old: type[Any], new: type[Any], same: SameCode) -> type[Any]:
    """A model in which the nodes in `old_nodes` run the old version, and the others the new one."""
    node = type_arguments(new, NodeProtocol)[N]
    constants = {OLD_NODES: (frozenset[node], frozenset({node(1)}))}  # type: ignore[valid-type]
    return mixed_by(f"{{0}} in self.{OLD_NODES}", constants, old, new, same)


def mixed_by(
    test: str, constants: Mapping[str, tuple[Any, Any]], old: type[Any], new: type[Any], same: SameCode
) -> type[Any]:
    """A model in which a node runs the old version where an expression of the node says so, and else the new one."""
    versions = Versions(old, new, same)
    drafts = [versions.dispatched(name, test) for name in HANDLERS if versions.differs(name)]
    given = {**constants, **more_constants(old, new)}
    return derived(new, f"{new.__name__}WithOldNodes", [*drafts, *versions.written()], given)


def patched(old: type[Any], new: type[Any], names: Iterable[str]) -> type[Any]:
    """The old version with some methods of the new one, and those that only the new one has: a release between the two."""
    methods = [found for name in names if (found := find_method(new, name)) is not None]
    only_new = (one for one in methods_reached(new, names) if find_method(old, one.name) is None)
    versions = Versions(old, new, SameCode())
    drafts = [versions.draft(new, one, one.name) for one in dict.fromkeys((*methods, *only_new))]
    return derived(old, f"{old.__name__}Between", [*drafts, *versions.written()], more_constants(new, old))


def more_constants(cls: type[Any], than: type[Any]) -> dict[str, tuple[Any, Any]]:
    """The constants that a version has and another one lacks, with their types and defaults."""
    here, there = field_hints(cls), field_hints(than)
    defaults = {one.name: one.default for one in attrs.fields(cast(Any, cls))}
    return {name: (kind, defaults[name]) for name, kind in here.items() if name not in there}


def unmixed(old: type[Any], new: type[Any], same: SameCode) -> str | None:
    """Why a mixture would not have nodes of both versions, though these differ; None where it has."""
    here, there = _attributes(old), _attributes(new)
    names = [
        name for name in {**here, **there} if not same.values(here.get(name, name), there.get(name, name))
    ]
    if names:
        return (
            f"the versions have different class attributes ({', '.join(names)}), and a cluster has one class"
        )
    if not any(differs(old, new, name, same) for name in HANDLERS):
        return "the versions differ in other things than what a node does"
    return None


def _attributes(cls: type[Any]) -> dict[str, Any]:
    """The values that the classes of a spec have beside methods and constants."""
    fields = names_of_constants(cls)
    return {
        name: value
        for owner in reversed(user_classes(cls))
        for name, value in vars(owner).items()
        if not name.startswith("__")
        and name not in fields
        and not isinstance(inside(value), FunctionType)
        and not name.startswith("_abc_")
        and name != "_attrs_cached_hash"
    }


class Versions:
    """The methods of two versions in one class."""

    def __init__(self, old: type[Any], new: type[Any], same: SameCode) -> None:
        self.old, self.new, self.same = old, new, same
        self._differing: dict[str, bool] = {}
        self._named: dict[tuple[type[Any], Method], str] = {}

    def differs(self, name: str) -> bool:
        """Whether a method, or anything that it leads to, is another one in the two versions."""
        if name not in self._differing:
            self._differing[name] = differs(self.old, self.new, name, self.same)
        return self._differing[name]

    def dispatched(self, name: str, test: str) -> Draft:
        """A handler that asks which version its node runs, by an expression of the node."""
        old, new = find_method(self.old, name), find_method(self.new, name)
        assert old is not None
        assert new is not None
        parameters = new.function.__code__.co_varnames[1 : new.function.__code__.co_argcount]
        here, there = self.name_of(self.old, old), self.name_of(self.new, new)
        return choosing(name, ("self", *parameters), test.format(*parameters), here, there, new.function)

    def draft(self, cls: type[Any], method: Method, name: str) -> Draft:
        """A version's method under a name, which calls the methods of its own version."""
        return renamed(cls, method, partial(self._called, cls), name)

    def written(self) -> list[Draft]:
        """The methods that got names of their own, and those that they lead to."""
        done: set[tuple[type[Any], Method]] = set()
        drafts: list[Draft] = []
        while missing := [key for key in self._named if key not in done]:
            done |= set(missing)
            drafts += [evolve(self.draft(*key, self._named[key]), marked=False) for key in missing]
        return drafts

    def _called(self, cls: type[Any], target: Method) -> str | None:
        """By which name a version's method calls another; None where the name means the same in the mixture."""
        seen = find_method(cls, target.name) == target
        if seen and (target.name in HANDLERS or target.is_of_language):
            return None  # the handler asks again, and finds the same version
        if seen and (cls is self.new or not self.differs(target.name)):
            return None
        return self.name_of(cls, target)

    def name_of(self, cls: type[Any], method: Method) -> str:
        """The name that a version's method gets in the class of both; from now on it is written there."""
        prefix = "old" if cls is self.old else "new"
        hidden = "" if find_method(cls, method.name) == method else f"_of_{method.owner.__name__}"
        return self._named.setdefault((cls, method), f"{prefix}_{method.name}{hidden}")
