"""One node as a process: `python -m impl FOLDER NAME [PARENT]`.

The exit code is 0 after a signal to stop (SIGTERM, SIGINT), 1 if the disk fails, and 2 if anything else prevents the
node from running, such as a port that is in use. The log then says why.
"""

import asyncio
import os
import signal
import sys
import time
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

import uvloop
from attrs import evolve, frozen

from checker.lang.errors import CallError, SpecError
from impl.cluster import certificates, files, lineage, settings
from impl.cluster.files import LISTENS, PID, REFUSED
from impl.cluster.introductions import create_guard
from impl.cluster.log_file import CANNOT_RUN, DISK_FAILS, LogFile
from impl.cluster.maintenance import HealthLogger, Maintenance
from impl.cluster.node_config import build_node_config
from impl.cluster.ports import explain_bind_errors
from impl.cluster.renewal import Renewal
from impl.cluster.schema_guard import SchemaGuard, check_database
from impl.cluster.settings import Settings
from impl.cluster.supervisor import notify
from impl.countdowns import DEFAULT_TICK_S, find_countdowns
from impl.gc_tuning import SHORT_PAUSES
from impl.host import Host
from impl.http.server import Server, create_server
from impl.labels import name_in
from impl.monitoring.logs import Log, logger
from impl.network.addresses import Address
from impl.network.links import Links
from impl.network.peers import TRUSTING, Guard
from impl.network.tls import Security
from impl.services.assembly import Assembly
from impl.services.registry import assemble
from impl.storage.archive import Archive
from impl.storage.atomic_files import write_atomically
from impl.storage.disk import DiskError, SQLiteDisk
from impl.storage.file_errors import REASONS, explain_file_error
from impl.storage.integrity import Owner
from impl.storage.journal import Journal, NullJournal
from impl.system import die_with_parent, raise_file_limit

PEER_WAIT_S = 2.0
"""Seconds that a starting node waits for its peers, which may be starting too."""
SWITCH_INTERVAL_S = 0.0002
"""The interpreter's thread switch interval.

It is short so that no thread holds up another: requests must not delay disk writes, and snapshots must not
delay requests.
"""
MEGABYTE = 1_000_000


@frozen
class RunningNode:
    """The components of a running node."""

    parts: Assembly  # its protocol and its service
    host: Host  # takes the steps
    links: Links  # to other nodes
    server: Server  # for clients
    upkeep: Maintenance


async def serve(folder: Path, cluster: Settings, name: str, log: Log) -> None:
    """Run a node until it is told to stop."""
    check(folder, cluster, name, log)
    node = await start_node(folder, cluster, name, log)
    await run(node, folder / name, log)
    log("stops")


def check(folder: Path, cluster: Settings, name: str, log: Log) -> None:
    """Check that a node's files exist, belong to it, and are private.

    Raises:
        CallError, DiskError: if the node must not run with them.
    """
    files.check(folder, cluster, name)
    lineage.check_membership(folder, cluster, name)
    if exposed := files.restrict_permissions(folder, name):
        log("others can read files of this node", level="warning", files=exposed)
    lineage.check_data(folder / name, cluster)


async def start_node(folder: Path, cluster: Settings, name: str, log: Log) -> RunningNode:
    """Assemble a node and start listening."""
    addresses, authority, stem = cluster.nodes[name], folder / files.AUTHORITY, folder / name / "node"
    label = lineage.own_label(folder, name)
    security = certificates.load_security(authority, stem) if cluster.tls else Security(None, None)
    config = evolve(build_node_config(folder, cluster, label), log=log)
    parts = assemble(cluster.service, config)

    owner = Owner(label, certificates.identity(authority))
    disk = SQLiteDisk(folder / name, owner)
    # Write the pid only after locking the disk: another process might be running this node.
    write_atomically(folder / name / PID, f"{os.getpid()}\n")
    lineage.record_lineage(folder / name, cluster)
    if parts.evolution:
        parts.evolution.adopt(disk, log)
    elif parts.schema:
        check_database(disk, parts.schema, parts.earlier_schema)

    def send(to: str, instance: str, message: Any) -> None:
        if to != label:
            links.send(to, instance, message)
        elif host.has_room():
            host.deliver(label, instance, message, 0)

    host = Host(
        parts.node,
        parts.service,
        Archive(parts.node.protocol, parts.node.me, parts.codec),
        disk,
        parts.delays,
        parts.names,
        send,
        open_journal(folder / name, cluster, label, parts, log),
        parts.deferrable_timers,
        parts.heartbeat,
        parts.idle_slowdown,
    )
    guard: Guard = TRUSTING if parts.tolerates_disk_loss else create_guard(host, disk, owner, log)
    if parts.schema:
        tick = (cluster.tick or DEFAULT_TICK_S) if find_countdowns(parts.node) else None
        guard = SchemaGuard(guard, parts.schema, label, parts.evolution, tick)
    links = await open_links(cluster, label, parts, host, security, guard, log)

    with explain_bind_errors(name, "clients", addresses.clients):
        application = parts.application(host)
        server = create_server(addresses.clients, application, stem if cluster.tls else None)
    host.metrics.refusals = server.refusals

    async def reconnect() -> None:
        await links.close()
        await links.open(addresses.peers)

    upkeep = Maintenance(
        disk,
        LogFile(folder / name, cluster.logs.log * MEGABYTE, cluster.logs.files),
        HealthLogger(log),
        Renewal(authority, stem, security, partial(reload_certificate, server, stem), reconnect, log)
        if cluster.tls
        else None,
        application.state.vitals,
        host.metrics,
    )
    log("starts", service=cluster.service, peers=str(addresses.peers), clients=str(addresses.clients))
    server.open()
    return RunningNode(parts, host, links, server, upkeep)


async def open_links(
    cluster: Settings, label: str, parts: Assembly, host: Host, security: Security, guard: Guard, log: Log
) -> Links:
    """Open a node's peer links, and connect them to its membership and metrics."""
    name = name_in(label)
    address, routes = cluster.nodes[name].peers, cluster.routes.get(name, {})
    peers = {other: node.peers for other, node in cluster.nodes.items()} | routes
    links = Links(label, peers, security, parts.codec, parts.message, host, log, guard)
    links.is_ordered, links.on_disconnect = parts.schema is not None, host.note_peer_lost
    links.is_redundant, links.downgrade = parts.is_redundant, parts.downgrade
    host.outdated_peers = links.outdated
    if isinstance(guard, SchemaGuard):
        links.translate = guard.translate
    with explain_bind_errors(name, "peers", address):
        await links.open(address)
    if parts.roster:
        links.roster = parts.roster
        parts.roster.subscribe(lambda members: links.set_peers(resolve_addresses(members, peers, routes)))
    metrics = host.metrics
    metrics.traffic, metrics.memories, metrics.progress = links.traffic, links.identity_status, links.progress
    metrics.connected, metrics.missing = links.connected, links.missing
    return links


def open_journal(
    folder: Path, cluster: Settings, label: str, parts: Assembly, log: Log
) -> Journal | NullJournal:
    """Open the node's journal, or a null journal if journalling is off."""
    if not cluster.journal:
        return NullJournal(folder)
    max_bytes = cluster.logs.journal * MEGABYTE
    nodes = lineage.initial_nodes(cluster)
    return Journal(
        folder,
        parts.script(),
        cluster.service,
        label,
        nodes,
        max_bytes,
        cluster.logs.files,
        log,
        cluster.spec.constants,
    )


def reload_certificate(server: Server, stem: Path) -> None:
    """Load the node's current certificate into its HTTP server."""
    server.set_tls_context(certificates.client_port_context(stem))


async def run(node: RunningNode, folder: Path, log: Log) -> None:
    """Run a node until it is told to stop, is removed from its cluster, or fails."""
    host_task = asyncio.create_task(node.host.run())
    maintenance_task = asyncio.create_task(node.upkeep.run())
    ready_task = asyncio.create_task(announce_ready(node.links, folder, node.host))
    stop_task = asyncio.create_task(wait_for_stop_signal())
    removed_task = asyncio.create_task(node.links.removed.wait())
    tasks: set[asyncio.Task[Any]] = {host_task, maintenance_task, stop_task, removed_task}
    done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    notify("STOPPING=1")
    if removed_task in done:
        write_atomically(folder / lineage.REMOVED, "")
        log("removed from the cluster", why=str(lineage.removed_error(folder.name)))
    if done <= {stop_task, removed_task}:
        leave = node.parts.leave
        await asyncio.gather(node.server.drain(), *([leave(node.host)] if leave else []))
        done |= {task for task in (host_task, maintenance_task) if task.done()}
    for task in (maintenance_task, host_task, ready_task, removed_task):
        task.cancel()
    await node.links.close()
    await asyncio.gather(host_task, node.server.close(), return_exceptions=True)
    for task in done - {stop_task, removed_task}:
        task.result()


def resolve_addresses(
    members: Mapping[str, str | None], known: Mapping[str, Address], routes: Mapping[str, Address]
) -> dict[str, Address]:
    """Resolve the members' peer addresses.

    `known` has the addresses of the initial nodes. `routes` overrides the addresses of nodes that joined
    later.
    """
    resolved = {
        label: known[label] for label, address in members.items() if address is None and label in known
    }
    for label, address in members.items():
        if address is not None:
            resolved[label] = routes.get(name_in(label)) or settings.parse_address(address)
    return resolved


async def announce_ready(links: Links, folder: Path, host: Host) -> None:
    """Wait briefly for the peers, then write the `listens` file and notify systemd that the node is ready.

    If the peers have refused the node, write the reason to the `refused` file.
    """
    while not host.metrics.turns:
        await asyncio.sleep(0.01)
    deadline = time.monotonic() + PEER_WAIT_S
    while links.missing() and not host.halted and time.monotonic() < deadline:
        await asyncio.sleep(0.01)
    host.resume()
    if host.halted:
        write_atomically(folder / REFUSED, " ".join(links.identity_status().get("refused", {}).values()))
    elif not links.connected() and (mismatched := links.identity_status().get("mismatched")):
        peer = min(mismatched)
        write_atomically(folder / REFUSED, f"does not match its peers: {peer} {mismatched[peer]}")
    else:
        (folder / REFUSED).unlink(missing_ok=True)
    write_atomically(folder / LISTENS, str(os.getpid()))
    notify("READY=1")


async def wait_for_stop_signal() -> None:
    """Wait for SIGTERM or SIGINT."""
    stop = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    await stop.wait()


def main(folder: Path, name: str, parent: int | None = None) -> int:
    """Run a node and return its exit code. With `parent`, the node dies when that process exits."""
    if parent is not None:
        die_with_parent(parent)
    os.umask(0o077)  # only the owner may read the files of a node
    log = logger(name)
    raise_file_limit()
    sys.setswitchinterval(SWITCH_INTERVAL_S)
    SHORT_PAUSES.install()
    try:
        with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
            runner.run(serve(folder, settings.read(folder), name, log))
    except DiskError as error:
        log(DISK_FAILS, level="error", why=str(error))
        return 1
    except OSError as error:
        if error.errno in REASONS:
            path = Path(error.filename or folder / name)
            log(DISK_FAILS, level="error", why=f"cannot use {path}: {explain_file_error(error, path)}")
            return 1
        log(CANNOT_RUN, level="error", why=str(error))
        return 2
    except (CallError, SpecError) as error:
        log(CANNOT_RUN, level="error", why=str(error))
        return 2
    return 0
