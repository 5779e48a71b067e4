"""Finds and instantiates a node protocol that is to run on nodes, with or without a `Cluster` model."""

import ast
import inspect
from collections.abc import Sequence
from itertools import product
from pathlib import Path
from typing import Any

from checker.frontend.bytecode import names_in
from checker.frontend.checks.node_protocols import check_node_protocol, check_types
from checker.frontend.classes import functions_in, user_classes
from checker.frontend.marks import marked_methods
from checker.frontend.search_bounds import list_search_bounds
from checker.frontend.tracking_bypass import find_bypass
from checker.lang import Cluster, NodeProtocol, Sort, source
from checker.lang.bounds import SizeOf
from checker.lang.errors import CallError
from checker.lang.hints import field_hints, type_arguments
from checker.lang.node_handlers import parts_of
from checker.lang.node_steps import with_copied_states
from checker.lang.protocol import N
from checker.lang.system_cluster import TimedCluster
from checker.library.constants import instantiate, name_in
from checker.library.discovery import (
    concrete_models,
    file_and_name,
    find,
    is_path,
    load_file,
    model_in,
    on_command_line,
)
from checker.library.imports import ALIAS, PACKAGES, finder
from checker.library.references import list_references


def find_protocol(spec: str) -> type[Any]:
    """Return the node protocol for a library id or a path. A file's model is preferred to its bare protocol.

    Raises:
        CallError, SpecError: if there is no such protocol, or it is malformed.
    """
    cls = find_class(spec)
    if not issubclass(cls, NodeProtocol):
        raise CallError(
            "sim/no-nodes",
            f"`{spec}` is a model of a whole system, not of nodes that can run separately",
            instead="Use a service, such as `store`, or a spec whose class derives from NodeProtocol, like `raft`.",
        )
    check_types(cls)
    check_node_protocol(cls)
    return cls


def find_class(spec: str) -> type[Any]:
    """Return the model for a library id or a path, like `find`, or the bare node protocol in a file."""
    if not is_path(spec):
        return find(spec)
    file, name = file_and_name(spec)
    module = load_file(Path(file), spec)
    protocols = {
        key: value
        for key, value in vars(module).items()
        if isinstance(value, type) and issubclass(value, NodeProtocol)
    }
    if name in protocols:
        return protocols[name]
    own = [cls for cls in protocols.values() if cls.__module__ == module.__name__]
    if name or not own or concrete_models(module):
        return model_in(module, spec)
    if len(own) > 1:
        raise CallError(
            "call/which-model",
            f"`{file}` holds {len(own)} node protocols",
            instead="Say which: " + ", ".join(f"{file}:{cls.__name__}" for cls in own),
            at=on_command_line(spec),
        )
    return own[0]


def instantiate_protocol(cls: type[Any], assignments: Sequence[str], nodes: int) -> Any:
    """Create a protocol for a cluster of this many nodes, from `NAME=VALUE` assignments.

    Raises:
        CallError: if a constant is invalid, or contradicts the number of nodes.
    """
    sort = type_arguments(cls, NodeProtocol)[N]
    sizes = [
        name for name, hint in field_hints(cls).items() if SizeOf(sort) in getattr(hint, "__metadata__", ())
    ]
    if not (isinstance(sort, type) and issubclass(sort, Sort) and sizes):
        raise CallError(
            "cluster/cannot-run",
            f"the nodes of `{cls.__name__}` are not a sort with a size",
            why="Each node of the cluster runs as one member of that sort.",
            instead="Write class Node(Sort), pass it as the first type argument, and add nodes: Size[Node] = 3.",
        )
    size = sizes[0]
    overrides = [text for text in assignments if name_in(text) == size]
    protocol = instantiate(
        with_copied_states(cls), assignments if overrides else [*assignments, f"{size}={nodes}"]
    )
    if getattr(protocol, size) != nodes:
        raise CallError(
            "call/contradiction",
            f"`{size}` is set to {getattr(protocol, size)}, but the number of nodes is {nodes}",
            why=f"The size of `{sort.__name__}` follows the number of nodes.",
            instead=f"Leave out -c {overrides[-1]}, and set the number with --nodes.",
        )
    return protocol


def has_own_initial_states(cls: type[Any]) -> bool:
    """True if a model chooses its initial states itself, instead of only booting each node."""
    # Where node classes choose roles or an order, `boot` makes one of those choices.
    is_written = not parts_of(cls) or not source.is_generated(cls.boots.__code__.co_filename)
    return any(
        role.kind == "initial" and (name != "boots" or (is_written and cls.boots is not Cluster.boots))
        for name, (_, role) in marked_methods(cls).items()
    )


def find_tracking_obstacle(protocol: Any) -> str | None:
    """Return why a running node must compare all its containers after each step, or None if it can track them."""
    return find_bypass(part.code for part in parts_of(type(protocol)))


def list_rule_constants(protocol: Any) -> set[str]:
    """Return the constants that may affect what a node does, unlike those that only limit a search."""
    cls, parts = type(protocol), parts_of(type(protocol))
    read = {name for part in parts for name in part.code.__quorate_constants__}
    if not parts:
        read = {
            x
            for owner in user_classes(cls)
            for _, method in functions_in(owner)
            for x in names_in(method.__code__)
        }
    return {"nodes", *read} - {*list_search_bounds(cls)}


def list_assumptions(protocol: Any) -> list[str]:
    """Return what a model assumes about its environment, and real nodes do not guarantee."""
    if not isinstance(protocol, Cluster):
        return []
    hooks = (
        "crashed",
        "taken_off",
        "deliverable",
        "network_delivers",
        "timer_fires",
        "client_requests",
        "with_message",
        "after",
    )
    delay = protocol.max_delay if isinstance(protocol, TimedCluster) else None
    assumptions = {
        "no message is lost (check it with -c lossy=True)": not protocol.lossy,
        "no node crashes (check it with -c crashes=1)": not protocol.crashes,
        "a crashed node stays down (check it with -c restarts=True)": not protocol.restarts,
        "timers fire only when `may_fire` allows it": _overrides(protocol, "may_fire"),
        f"a message arrives within {delay} ticks or never (check it with -c max_delay=None)": delay
        is not None,
        **{f"the environment follows its own `{hook}`": _overrides(protocol, hook) for hook in hooks},
    }
    return [text for text, is_assumed in assumptions.items() if is_assumed]


def _overrides(protocol: Any, name: str) -> bool:
    return inspect.getattr_static(type(protocol), name) is not inspect.getattr_static(Cluster, name)


def find_local_files(file: Path) -> dict[Path, Path]:
    """Return a loaded spec file and the user's modules that it imports, directly or not, by their path in a copy of its folder.

    These are the modules in that folder, and in the user's own `specs`, `impl` and `checker`.
    """
    files = {Path(file.name): file}
    pending, roots = list(files), finder().roots()
    for current in pending:  # grows during the loop
        for node in ast.walk(ast.parse(files[current].read_bytes())):
            for parts in _imported_modules(node, current.parent.parts):
                stems = [Path(*parts[:length]) for length in range(1, len(parts) + 1)]
                paths = [path for stem in stems for path in (stem.with_suffix(".py"), stem / "__init__.py")]
                for root, path in product(roots if parts[0] in PACKAGES else [str(file.parent)], paths):
                    if parts[0] != ALIAS and path not in files and Path(root, path).is_file():
                        files[path] = Path(root, path)
                        pending.append(path)
    return files


def _imported_modules(node: ast.AST, package: Sequence[str]) -> list[list[str]]:
    """Return the dotted names that a statement may import, split at the dots."""
    if isinstance(node, ast.Import):
        return [alias.name.split(".") for alias in node.names]
    if isinstance(node, ast.ImportFrom):
        base = package[: len(package) - node.level + 1] if node.level else ()
        module = node.module.split(".") if node.module else []
        return [[*base, *module, alias.name] for alias in node.names]
    return []


def require_cluster_size(spec: str, cls: type[Any], nodes: int) -> None:
    """Raise CallError if `spec` names a reference implementation that needs more nodes."""
    reference = next((each for each in list_references() if each.spec == spec), None)
    if reference is None:
        return
    needed = reference.min_nodes or len(parts_of(cls))
    if nodes < needed:
        raise CallError(
            "cluster/cannot-run",
            f"`{spec}` needs at least {needed} nodes",
            why="In a smaller cluster, a node would wait for peers that do not exist.",
            instead=f"Use --nodes {needed} or more.",
        )
