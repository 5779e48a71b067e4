"""Build a mixed-version cluster, in which some nodes run the old version of a protocol and the rest the new one.

Each handler dispatches on its node's version. Methods common to both versions appear once, and old methods
that differ get the prefix `old_`.
"""

from collections.abc import Iterable, Mapping
from functools import partial
from types import FunctionType
from typing import Any, cast

import attrs
from attrs import evolve

from checker.frontend.classes import declared_attributes, user_classes
from checker.frontend.constants import names_of_constants
from checker.frontend.equivalence.same_code import SameCode
from checker.frontend.methods import Method, find_method, hands_model_on, methods_reached
from checker.lang.hints import durability, field_hints, type_arguments
from checker.lang.introspection import annotated_namespace
from checker.lang.node_class import handled_types, list_upgrades, replies_of
from checker.lang.node_handlers import (
    Part,
    fixed_fields,
    has_same_storage,
    is_generated_cluster,
    parts_of,
    strip_bounds,
)
from checker.lang.node_system import with_parts
from checker.lang.protocol import HANDLERS, N, NodeProtocol
from checker.lang.shared import default_of
from checker.lang.wrappers import strip_wrappers
from checker.tools.diff.rewriting import Draft, derived, draft_branch, renamed

OLD_NODES = "old_nodes"
"""The name of the constant that holds the nodes running the old version."""

BOOT_AS = "_boot_as"
"""The generated method through which nodes with roles or an order boot."""


def mixed(old: type[Any], new: type[Any], same: SameCode) -> type[Any]:
    """Build a model in which the nodes in `old_nodes` run the old version and the others the new one."""
    node = type_arguments(new, NodeProtocol)[N]
    constants = {OLD_NODES: (frozenset[node], frozenset({node(1)}))}  # type: ignore[valid-type]
    return mixed_by(f"{{0}} in self.{OLD_NODES}", constants, old, new, same)


def mixed_by(
    test: str, constants: Mapping[str, tuple[Any, Any]], old: type[Any], new: type[Any], same: SameCode
) -> type[Any]:
    """Build a model in which a node runs the old version if the expression `test` is true for it."""
    versions = Versions(old, new, same)
    names = [name for name in (*HANDLERS, BOOT_AS) if hasattr(new, name)]
    drafts = [versions.draft_dispatcher(name, test) for name in names if versions.differs(name)]
    all_constants = {**constants, **extra_constants(old, new)}
    return derived(new, f"{new.__name__}WithOldNodes", [*drafts, *versions.draft_renamed()], all_constants)


def patched(old: type[Any], new: type[Any], names: Iterable[str]) -> type[Any]:
    """Build an intermediate release: the old version, with the named methods taken from the new one.

    Helpers that those methods call are included if only the new version has them.
    """
    methods = [method for name in names if (method := find_method(new, name)) is not None]
    only_new = (helper for helper in methods_reached(new, names) if find_method(old, helper.name) is None)
    versions = Versions(old, new, SameCode())
    drafts = [versions.draft(new, helper, helper.name) for helper in dict.fromkeys((*methods, *only_new))]
    return derived(
        old, f"{old.__name__}Between", [*drafts, *versions.draft_renamed()], extra_constants(new, old)
    )


def with_common_state(old: type[Any], new: type[Any]) -> tuple[type[Any], type[Any]] | None:
    """Return two versions of a model of node classes, as models with the same types and the properties of the new one.

    The common state has the new fields, and under `old_` those old ones that differ. Returns None if a new node would
    refuse its old database, or if a class of message or reply has changed.
    """
    before, after = parts_of(old), parts_of(new)
    handlers = (find_method(model, name) for model in (old, new) for name in HANDLERS)
    if len(before) != len(after) or any(
        method and not (method.is_of_language or is_generated_cluster(method.owner)) for method in handlers
    ):
        return None
    parts = [part for pair in zip(before, after, strict=True) if (part := _adapt_old_part(*pair))]
    if len(parts) < len(before):
        return None
    events = {
        x
        for part in (*before, *after)
        for x in (*handled_types(part.code, "message"), *replies_of(part.code))
    }
    if len({each.__name__ for each in events}) < len(events):  # real nodes would take one for the other
        return None
    adapted = with_parts(new, parts)
    if type_arguments(adapted, NodeProtocol) == type_arguments(new, NodeProtocol):
        return adapted, new
    pairs = zip(after, parts, strict=True)
    return adapted, with_parts(
        adapted, [evolve(own, state=was.state, may_be_mixed=True) for own, was in pairs]
    )


def _adapt_old_part(was: Part, part: Part) -> Part | None:
    old, new = was.code, part.code
    before, after, is_durable = field_hints(old), field_hints(new), durability(old)
    pending = [name for name in list_upgrades(new) if name not in list_upgrades(old)]
    taken = {each for name in pending for each in list_upgrades(new)[name]}
    changed = {
        x
        for x in before
        if is_durable.get(x) and durability(new).get(x) and not has_same_storage(old, new, x)
    }
    aliases = {
        name: f"old_{name}"
        for name, hint in before.items()
        if name not in fixed_fields(old)
        and (
            strip_bounds(hint) != strip_bounds(after.get(name))
            or (pending and (is_durable.get(name) or durability(new).get(name)))
        )
    }
    if (
        len(pending) > 1
        or not changed <= taken <= aliases.keys()
        or not aliases.keys().isdisjoint(old.__quorate_countdowns__.values())
        or len({(*fixed_fields(cls), getattr(cls, "__quorate_count__", None)) for cls in (old, new)}) > 1
    ):
        return None
    body = annotated_namespace({alias: before[name] for name, alias in aliases.items()})
    body |= {alias: default_of(old, name) for name, alias in aliases.items()} | {"__module__": new.__module__}
    state = type(part.state.__name__, (part.state,), body) if aliases else part.state
    upgrade = (new, pending[0]) if pending else None
    return evolve(part, state=state, code=old, may_be_mixed=True, aliases=aliases, upgrade=upgrade)


def extra_constants(cls: type[Any], than: type[Any]) -> dict[str, tuple[Any, Any]]:
    """Return the constants that `cls` has and `than` lacks, with their types and defaults."""
    own, others = field_hints(cls), field_hints(than)
    defaults = {field.name: field.default for field in attrs.fields(cast(Any, cls))}
    return {name: (kind, defaults[name]) for name, kind in own.items() if name not in others}


def explain_unmixable(old: type[Any], new: type[Any], same: SameCode) -> str | None:
    """Return the reason why a mixed-version cluster cannot express the change, or None if it can."""
    before, after = _attributes(old), _attributes(new)
    names = [
        name for name in {**before, **after} if not same.values(before.get(name, name), after.get(name, name))
    ]
    if names:
        return (
            f"the versions have different class attributes ({', '.join(names)}), and a cluster has one class"
        )
    if not any(map(Versions(old, new, same).differs, HANDLERS)):
        return "the versions do not differ in any node handler"
    return None


def _attributes(cls: type[Any]) -> dict[str, Any]:
    """Return a spec's class attributes, other than methods and constants."""
    members = dict(item for owner in reversed(user_classes(cls)) for item in declared_attributes(owner))
    return {
        name: value
        for name, value in members.items()
        if not name.startswith("__")
        and name not in names_of_constants(cls)
        and not isinstance(strip_wrappers(value), FunctionType)
    }


class Versions:
    """Merges the methods of two versions into one class."""

    def __init__(self, old: type[Any], new: type[Any], same: SameCode) -> None:
        self.old, self.new, self.same = old, new, same
        self._differing: dict[str, bool] = {}
        self._named: dict[tuple[type[Any], Method], str] = {}

    def differs(self, name: str) -> bool:
        """True if a method, or any method that it reaches, differs. One that passes `self` on may reach any."""
        if name not in self._differing:
            old, new = (methods_reached(cls, [name]) for cls in (self.old, self.new))
            code = ([(each.name, each.owner.__name__, each.function) for each in side] for side in (old, new))
            self._differing[name] = self.old is not self.new and (
                any(map(hands_model_on, new)) or not self.same.values(*code)
            )
        return self._differing[name]

    def draft_dispatcher(self, name: str, test: str) -> Draft:
        """Draft a handler that dispatches on its node's version, using the expression `test`."""
        old, new = find_method(self.old, name), find_method(self.new, name)
        assert old is not None
        assert new is not None
        parameters = new.function.__code__.co_varnames[1 : new.function.__code__.co_argcount]
        old_name, new_name = self.name_of(self.old, old), self.name_of(self.new, new)
        return draft_branch(
            name, ("self", *parameters), test.format(*parameters), old_name, new_name, new.function
        )

    def draft(self, cls: type[Any], method: Method, name: str) -> Draft:
        """Draft a copy of one version's method under `name`. Calls in the copy stay within that version."""
        return renamed(cls, method, partial(self._called, cls), name)

    def draft_renamed(self) -> list[Draft]:
        """Draft every method that was given a new name, and the methods that those reach."""
        done: set[tuple[type[Any], Method]] = set()
        drafts: list[Draft] = []
        while missing := [key for key in self._named if key not in done]:
            done |= set(missing)
            drafts += [evolve(self.draft(*key, self._named[key]), marked=False) for key in missing]
        return drafts

    def _called(self, cls: type[Any], target: Method) -> str | None:
        """Return the new name of the method `target` in the merged class, or None if it keeps its name."""
        is_visible = find_method(cls, target.name) == target
        if is_visible and (target.name in HANDLERS or target.is_of_language):
            return None  # the handler dispatches again, to the same version
        if is_visible and (cls is self.new or not self.differs(target.name)):
            return None
        return self.name_of(cls, target)

    def name_of(self, cls: type[Any], method: Method) -> str:
        """Return the name of a version's method in the merged class, and schedule the method to be drafted."""
        prefix = "old" if cls is self.old else "new"
        hidden = "" if find_method(cls, method.name) == method else f"_of_{method.owner.__name__}"
        return self._named.setdefault((cls, method), f"{prefix}_{method.name}{hidden}")
