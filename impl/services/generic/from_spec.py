"""The service that runs the spec named in `cluster.toml`, and what `quorate cluster init` prepares for it."""

import shutil
from collections.abc import Mapping, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any, cast

from attrs import evolve, frozen

from checker.frontend.search_bounds import lift_search_bounds
from checker.lang import Start
from checker.lang.errors import CallError, QuorateError
from checker.lang.node_handlers import parts_of
from checker.library.discovery import file_and_name, is_path
from checker.library.node_specs import (
    find_local_files,
    find_protocol,
    instantiate_protocol,
    require_cluster_size,
)
from checker.library.stray_replies import find_stray_replies
from impl.cluster import settings
from impl.cluster.node_config import build_node_config, identity_of
from impl.cluster.settings import Settings, SpecSettings, Timing
from impl.countdowns import DEFAULT_TICK_S
from impl.node import Batch, Changes, Step
from impl.services.assembly import Assembly, NodeConfig
from impl.services.generic.evolution import SCHEMA, Evolution
from impl.services.generic.node import CheckedNode
from impl.services.generic.service import ProtocolService
from impl.services.generic.setup import assemble_protocol, timer_name
from impl.storage.archive import Archive
from impl.storage.disk import SQLiteDisk
from impl.storage.integrity import Owner

FOLDER = "spec"
"""The subfolder of a cluster that holds its copy of the spec."""


def load_protocol(folder: Path, name: str) -> type[Any]:
    """Return the protocol that the `cluster.toml` in `folder` names."""
    return find_protocol(str(folder / name) if is_path(name) else name)


def assemble(config: NodeConfig, spec: type[Any] | None = None) -> Assembly:
    """Build a node for the cluster's spec, or for the class `spec` with the cluster's constants.

    Raises:
        CallError, SpecError: if the spec cannot be loaded, or cannot run.
    """
    spec = spec or load_protocol(config.folder, config.spec.name)
    protocol = instantiate_protocol(spec, config.spec.constants, len(config.nodes))
    lifted = lift_search_bounds(protocol)[0] if config.lifts_bounds else protocol
    parts = assemble_protocol(lifted, config, concurrent=True)
    service = cast(ProtocolService, parts.service)
    service.find_stray_causes = partial(
        find_stray_replies, lifted, partial(service.types.draw, service.types.command)
    )
    schema = service.types.schema(protocol)
    return evolve(parts, schema=schema, evolution=Evolution(service.types, parts.node.me, schema))


@frozen
class Plan:
    """A spec that is ready to run on a new cluster."""

    source: str  # as the user named it
    constants: tuple[str, ...]
    assembly: Assembly
    checked: Any  # the protocol with the bounds of its model

    def install(
        self, folder: Path, seeds: Mapping[Any, Any], cluster: Settings, *, records: Mapping[str, Changes]
    ) -> None:
        """Copy the spec into a new cluster's folder, and add it and its timers to `cluster.toml`.

        `seeds` are the states that nodes start in, if not those from `boot`. Or they start with the `records` of an export.
        """
        name = self.source
        if is_path(name):
            file = Path(file_and_name(name)[0]).resolve()
            for path, source in find_local_files(file).items():
                target = folder / FOLDER / path
                target.parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(source, target)
            name = f"{FOLDER}/{file.name}:{type(self.assembly.node.protocol).__name__}"
        timed = {
            name
            for part in parts_of(type(self.assembly.node.protocol))
            for name in part.code.__quorate_countdowns__
        }
        timers = {
            timer_name(timer): delay for timer, delay in self.assembly.delays.items() if timer not in timed
        }
        spec, tick = SpecSettings(name, self.constants), DEFAULT_TICK_S if timed else None
        settings.write(folder, evolve(cluster, spec=spec, timers=timers, tick=tick))
        for node, own in records.items():
            store_records(folder, node, own)
        for me, state in seeds.items():
            archive = Archive(self.assembly.node.protocol, me, self.assembly.codec)
            store_records(
                folder,
                self.assembly.names[me],
                archive.changes(Batch([Step("", Start(), None, state, state, ())])),
            )


def store_records(folder: Path, name: str, records: Changes) -> None:
    """Write the first records of a node, which may come from another version of its spec."""
    evolution = assemble(build_node_config(folder, settings.read(folder), name)).evolution
    assert evolution is not None
    with closing(SQLiteDisk(folder / name, Owner(name, identity_of(folder)))) as disk:
        if SCHEMA not in records:
            evolution.adopt(disk)
        disk.write(records)
        evolution.adopt(disk)


def prepare(source: str, constants: Sequence[str], nodes: Sequence[str]) -> Plan:
    """Load a spec and try out each node's first step, so that mistakes show before a cluster exists.

    Raises:
        CallError, SpecError: if the spec cannot run on these nodes.
    """
    cls = find_protocol(source)
    require_cluster_size(source, cls, len(nodes))
    for name in nodes:
        config = NodeConfig(name, tuple(nodes), {}, Timing(), "", spec=SpecSettings(source, tuple(constants)))
        try:
            assembly = assemble(config, cls)
            cast(CheckedNode, assembly.node).try_starting()
        except QuorateError:
            raise
        except Exception as error:
            raise CallError(
                "cluster/cannot-run",
                f"`{cls.__name__}` cannot start on {name}",
                why=f"{type(error).__name__}: {error}",
                instead="Fix `boot`, `start` or `recover`. `quorate check` explains mistakes in more detail.",
            ) from error
    return Plan(source, tuple(constants), assembly, instantiate_protocol(cls, constants, len(nodes)))
