"""Model a rolling upgrade, in which the nodes of a running cluster restart into the new version one at a time.

All nodes start on the old version. A node's version is a durable field of its state, so the search covers
every order and timing of upgrades. An upgrade stops a node and restarts it on the new version, which reads
the durable fields that the old one wrote. Volatile fields are lost as in a crash, but the crash budget is not
used.
"""

import ast
import dataclasses
import types
from collections.abc import Iterable, Iterator
from typing import Any

import attrs
from attrs import evolve

from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.frontend.equivalence.same_code import SameCode
from checker.frontend.methods import Method, find_method, methods_reached
from checker.lang.bounds import Durable
from checker.lang.cluster import Cluster
from checker.lang.errors import SpecError
from checker.lang.extensions import method_hints
from checker.lang.hints import type_arguments
from checker.lang.introspection import annotated_namespace, is_named_tuple, is_record_class, signature
from checker.lang.model import ROLE, Model, Role
from checker.lang.node_class import BaseNode
from checker.lang.node_handlers import parts_of
from checker.lang.node_system import with_parts
from checker.lang.plain import is_mutable_record
from checker.lang.protocol import HANDLERS, NodeProtocol, S
from checker.lang.records import extend, frozen
from checker.tools.diff.mixtures import BOOT_AS, Versions, extra_constants
from checker.tools.diff.rewriting import Draft, derived, with_environment

RUNS_OLD = "runs_old_version"
"""The name of the field that records a node's version."""

UPGRADE = "node_is_upgraded"
"""The action that upgrades a node."""

_UPGRADE = f"""
def {UPGRADE}(self, w, node):
    if not w.nodes[node].{RUNS_OLD} or (node in w.down and not self.restarts):
        return None
    begun = evolve(self.RECOVER(node, STORED), {RUNS_OLD}=False)
    stopped = evolve(w, nodes=w.nodes.set(node, begun), timers=w.timers.set(node, frozenset()))
    return self.after(self.up(stopped, node), node, self.start(node, begun))
"""


def build_rolling_upgrade(old: type[Any], new: type[Any]) -> type[Any]:
    """Build a model in which every node starts on the old version and may be upgraded once, at any time.

    Raises SpecError if the node state cannot be extended with a version field.
    """
    if not issubclass(new, Cluster):
        raise _no_upgrade_error(f"`{new.__name__}` is not a Cluster")
    state = type_arguments(new, NodeProtocol)[S]
    bases: tuple[Any, ...] = ()
    if parts := parts_of(new):
        states = [_with_version(part.state) for part in parts]
        old, new = (
            with_parts(
                new, [evolve(part, state=each) for part, each in zip(parts_of(cls), states, strict=True)]
            )
            for cls in (old, new)
        )
        versions = _Upgrading(old, new, states[0])
    elif is_record_class(state) and not getattr(state, "__parameters__", None) and not is_named_tuple(state):
        versions = _Upgrading(old, new, _with_version(state))
        bases = tuple(_extended_bases(new, state, versions.state))
    else:
        raise _no_upgrade_error("the node state is not a class to which a field can be added")
    handlers = [name for name in HANDLERS if name != "boot" and versions.differs(name)]
    drafts = [versions.draft_dispatcher(name, f"{{1}}.{RUNS_OLD}") for name in handlers]
    drafts += [*versions.draft_boot(), versions.upgrade()]
    return derived(
        new,
        f"{new.__name__}Upgraded",
        [*drafts, *versions.draft_renamed()],
        extra_constants(old, new),
        bases,
    )


def reaches_initial_state(model: Model[Any], upgraded: Iterable[Any], mixture: Model[Any]) -> bool:
    """True if upgrading the given nodes at the very start leads to the initial state of the cluster `mixture`.

    In that case the rolling upgrade includes every behaviour of that cluster, so one search covers both.
    """
    (world, *others), (initial, *more) = (
        ReferenceSystem(declare(version)).initial() for version in (model, mixture)
    )
    try:
        for node in upgraded:
            world = None if world is None else getattr(model, UPGRADE)(world, node)
    except Exception:  # spec code raised; a search will report where
        return False
    return (
        not others
        and not more
        and world is not None
        and _without_versions(world) == _without_versions(initial)
    )


def _without_versions(world: Any) -> dict[str, Any]:
    """Return a world's fields with the nodes' version fields masked."""
    fields = _fields(world)
    return fields | {"nodes": {node: _fields(world.nodes[node]) | {RUNS_OLD: None} for node in world.nodes}}


def _fields(record: Any) -> dict[str, Any]:
    return {field.name: getattr(record, field.name) for field in attrs.fields(type(record))}


def _extended_bases(cls: type[Any], state: type[Any], larger: type[Any]) -> Iterator[Any]:
    """Yield the generic protocol bases of `cls`, with the node state type `state` replaced by `larger`."""
    for base in cls.__mro__:
        parameters = getattr(base, "__parameters__", ())
        if parameters and issubclass(base, NodeProtocol) and base is not NodeProtocol:
            arguments = type_arguments(cls, base)
            if state in arguments.values():
                generic: Any = base
                yield generic[
                    tuple(
                        larger if arguments[parameter] is state else arguments[parameter]
                        for parameter in parameters
                    )
                ]


def _with_version(state: type[Any]) -> type[Any]:
    """Extend a node's state record with the version field."""
    body = {
        **annotated_namespace({RUNS_OLD: Durable[bool]}),
        RUNS_OLD: True,
        "__module__": state.__module__,
        "__doc__": state.__doc__,
    }
    cls = types.new_class(f"{state.__name__}OfVersion", (state,), exec_body=lambda space: space.update(body))
    if attrs.has(state):
        cls = frozen(cls)
    elif dataclasses.is_dataclass(state) and not issubclass(state, BaseNode):
        cls = dataclasses.dataclass(cls, frozen=not is_mutable_record(state), kw_only=True)
    return cls


def _no_upgrade_error(what: str) -> SpecError:
    return SpecError(
        "changes/no-upgrade",
        what,
        why="A rolling upgrade adds a field to the node state that records its version.",
    )


class _Upgrading(Versions):
    """Merges the methods of two versions into one class. The merged methods preserve each node's version field."""

    def __init__(self, old: type[Any], new: type[Any], state: type[Any]) -> None:
        super().__init__(old, new, SameCode())
        self.state = state

    def differs(self, name: str) -> bool:
        """True if a method differs between the versions, or reaches one that constructs a node state."""
        if name not in self._differing:
            makes = any(
                self._makes_state(method)
                for cls in (self.old, self.new)
                for method in methods_reached(cls, [name])
            )
            self._differing[name] = makes or super().differs(name)
        return self._differing[name]

    def draft_boot(self) -> Iterator[Draft]:
        """Draft the methods that boot a node, which starts on the old version."""
        for name in ("boot", BOOT_AS):
            if (boot := find_method(self.old, name)) is not None:
                given = ", ".join(list(signature(boot.function).parameters)[1:])
                text = f"def {name}(self, {given}):\n    return self.{self.name_of(self.old, boot)}({given})"
                yield self._draft_of(text, name, self.old)

    def upgrade(self) -> Draft:
        """Draft the action that upgrades a node."""
        recover = find_method(self.new, "recover")
        assert recover is not None
        stored = "w.nodes[node]"
        if parts_of(self.old) and (old := find_method(self.old, "recover")):  # a field may have been volatile
            stored = f"self.{self.name_of(self.old, old)}(node, {stored})"
        text = _UPGRADE.replace("RECOVER", self.name_of(self.new, recover)).replace("STORED", stored)
        draft = self._draft_of(text, "node_restarts", self.new)
        setattr(draft.like, ROLE, Role("action", fault=True))
        return draft

    def _draft_of(self, text: str, like: str, cls: type[Any]) -> Draft:
        node = ast.parse(text).body[0]
        assert isinstance(node, ast.FunctionDef)
        method = find_method(cls, like)
        assert method is not None
        return Draft(node, with_environment(method.function, method_hints(cls, method.function), {}))

    def draft(self, cls: type[Any], method: Method, name: str) -> Draft:
        """Draft a version's method, so that any node state that it constructs is tagged with that version."""
        draft = super().draft(cls, method, name)
        node = _VersionTagger(self, method, cls is self.old).visit(draft.node)
        names = {"extend": extend, self.state.__name__: self.state}
        hints = method_hints(cls, method.function)
        return evolve(draft, node=node, like=with_environment(draft.like, hints, names))

    def _makes_state(self, method: Method) -> bool:
        return method.node is not None and any(
            self.constructs_state(node, method) for node in ast.walk(method.node)
        )

    def constructs_state(self, node: ast.AST, method: Method) -> bool:
        """True if an expression in a method constructs a node state."""
        if not (isinstance(node, ast.Call) and isinstance(node.func, ast.Name)):
            return False
        return method.function.__globals__.get(node.func.id) is self.state.__mro__[1]

    def _called(self, cls: type[Any], target: Method) -> str | None:
        """Return the new name of a called method. Each version calls its own `boot`, so that recovery uses
        the right one.
        """
        return self.name_of(cls, target) if target.name == "boot" else super()._called(cls, target)


class _VersionTagger(ast.NodeTransformer):
    """Rewrites constructor calls so that node states record the version that created them."""

    def __init__(self, versions: _Upgrading, method: Method, old: bool) -> None:
        self._versions, self._method, self._old = versions, method, old

    def visit_Call(self, node: ast.Call) -> ast.AST:
        """`Server(...)` becomes `extend(Server(...), ServerOfVersion, runs_old_version=True)`."""
        constructs = self._versions.constructs_state(node, self._method)
        self.generic_visit(node)
        if not constructs:
            return node
        version = ast.keyword(RUNS_OLD, ast.Constant(self._old))
        record = ast.Name(self._versions.state.__name__, ast.Load())
        return ast.copy_location(ast.Call(ast.Name("extend", ast.Load()), [node, record], [version]), node)
