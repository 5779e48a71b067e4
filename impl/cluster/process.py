"""One node as a process: `python -m impl FOLDER NAME [PARENT]`.

The exit code is 0 after a signal to stop (SIGTERM, SIGINT), 1 if the disk fails, and 2 if anything else prevents the
node from running, such as a port that is in use. The log then says why.
"""

from __future__ import annotations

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

from checker.lang.errors import CallError
from impl.cluster import certificates, files, lineage, settings
from impl.cluster.files import LISTENS, PID, REFUSED
from impl.cluster.introductions import guard_of
from impl.cluster.log_file import LogFile
from impl.cluster.places import place_of
from impl.cluster.ports import listening
from impl.cluster.renewal import Renewal
from impl.cluster.settings import Settings
from impl.cluster.supervisor import notify
from impl.cluster.upkeep import Notices, Upkeep
from impl.gc_tuning import SHORT_PAUSES
from impl.host import Host
from impl.http.server import Server, server_at
from impl.labels import name_in
from impl.monitoring.logs import Log, logger
from impl.network.addresses import Address
from impl.network.links import Links
from impl.network.peers import TRUSTING, Guard
from impl.network.tls import Security
from impl.services.assembly import Assembly
from impl.services.registry import assemble
from impl.storage.archive import Archive
from impl.storage.atomic_files import write_whole
from impl.storage.disk import DiskError, SQLiteDisk
from impl.storage.file_errors import REASONS, reason
from impl.storage.integrity import Owner
from impl.storage.journal import Journal, Silence
from impl.system import allow_files, end_with

OTHERS_S = 2.0
"""Seconds that a starting node waits for its peers, which may be starting too."""
SWITCHES_S = 0.0002
"""The interpreter's thread switch interval. It is short so that request handling does not delay disk writes,
nor snapshots delay requests.
"""
MEGABYTE = 1_000_000
DISK_FAILS = "the disk cannot be used: this node stops"


@frozen
class Running:
    """The components of a running node."""

    parts: Assembly  # its protocol and its service
    host: Host  # takes the steps
    links: Links  # to other nodes
    server: Server  # for clients
    upkeep: Upkeep


async def live(folder: Path, cluster: Settings, name: str, log: Log) -> None:
    """Run a node until it is told to stop."""
    check(folder, cluster, name, log)
    node = await started(folder, cluster, name, log)
    await run(node, folder / name, log)
    log("stops")


def check(folder: Path, cluster: Settings, name: str, log: Log) -> None:
    """Check that a node's files exist, belong to it, and are private.

    Raises:
        CallError, DiskError: if the node must not run with them.
    """
    files.check(folder, cluster, name)
    lineage.check_place(folder, cluster, name)
    if others := files.keep_private(folder, name):
        log("others can read files of this node", level="warning", files=others)
    lineage.check_data(folder / name, cluster)


async def started(folder: Path, cluster: Settings, name: str, log: Log) -> Running:
    """Assemble a node and start listening."""
    own, authority, stem = cluster.nodes[name], folder / files.AUTHORITY, folder / name / "node"
    label = lineage.own_label(folder, name)
    secure = certificates.security(authority, stem) if cluster.tls else Security(None, None)
    parts = assemble(cluster.service, evolve(place_of(folder, cluster, label), log=log))

    owner = Owner(label, certificates.identity(authority))
    disk = SQLiteDisk(folder / name, owner)
    # Write the pid only after locking the disk: another process might be running this node.
    write_whole(folder / name / PID, f"{os.getpid()}\n")
    lineage.begin(folder / name, cluster)

    host = Host(
        parts.node,
        parts.service,
        Archive(parts.node.protocol, parts.node.me, parts.codec),
        disk,
        parts.delays,
        parts.names,
        lambda to, instance, message: links.send(to, instance, message),
        journal_of(folder / name, cluster, label, parts, log),
        parts.patient,
        parts.heartbeat,
    )
    guard = TRUSTING if parts.forgets else guard_of(host, disk, owner, log)
    links = await opened_links(cluster, label, parts, host, secure, guard, log)

    with listening(name, "clients", own.clients):
        application = parts.application(host)
        server = server_at(own.clients, application, stem if cluster.tls else None)
    host.figures.refusals = server.refusals

    async def connect_again() -> None:
        await links.close()
        await links.open(own.peers)

    upkeep = Upkeep(
        disk,
        LogFile(folder / name, cluster.logs.log * MEGABYTE, cluster.logs.files),
        Notices(log),
        Renewal(authority, stem, secure, partial(show, server, stem), connect_again, log)
        if cluster.tls
        else None,
        application.state.vitals,
        host.figures,
    )
    log("starts", service=cluster.service, peers=str(own.peers), clients=str(own.clients))
    server.open()
    return Running(parts, host, links, server, upkeep)


async def opened_links(
    cluster: Settings, label: str, parts: Assembly, host: Host, secure: Security, guard: Guard, log: Log
) -> Links:
    """Open a node's peer links, and connect them to its membership and metrics."""
    name = name_in(label)
    own, routes = cluster.nodes[name].peers, cluster.routes.get(name, {})
    peers = {other: node.peers for other, node in cluster.nodes.items()} | routes
    links = Links(label, peers, secure, parts.codec, parts.message, host, log, guard, parts.for_released)
    parts.service.released = links.released
    with listening(name, "peers", own):
        await links.open(own)
    if parts.roster:
        links.roster = parts.roster
        parts.roster.tell(lambda members: links.follow(addresses(members, peers, routes)))
    figures = host.figures
    figures.traffic, figures.memories, figures.progress = links.traffic, links.memories, links.progress
    figures.connected, figures.missing = links.connected, links.missing
    return links


def journal_of(folder: Path, cluster: Settings, label: str, parts: Assembly, log: Log) -> Journal | Silence:
    """Open the node's journal, or a null journal if journalling is off."""
    if not cluster.journal:
        return Silence(folder)
    max_bytes = cluster.logs.journal * MEGABYTE
    nodes = lineage.first_nodes(cluster)
    return Journal(folder, parts.script(), cluster.service, label, nodes, max_bytes, cluster.logs.files, log)


def show(server: Server, stem: Path) -> None:
    """Load the node's current certificate into its HTTP server."""
    server.show(certificates.for_clients(stem))


async def run(node: Running, folder: Path, log: Log) -> None:
    """Run a node until it is told to stop, is removed from its cluster, or fails."""
    host_task = asyncio.create_task(node.host.run())
    maintenance_task = asyncio.create_task(node.upkeep.run())
    ready_task = asyncio.create_task(tell(node.links, folder, node.host))
    stop = asyncio.create_task(told_to_stop())
    removed_task = asyncio.create_task(node.links.removed.wait())
    tasks: set[asyncio.Task[Any]] = {host_task, maintenance_task, stop, removed_task}
    done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    notify("STOPPING=1")
    if removed_task in done:
        write_whole(folder / lineage.REMOVED, "")
        log("removed from the cluster", why=str(lineage.removed(folder.name)))
    if done <= {stop, removed_task}:
        leave = node.parts.leave
        await asyncio.gather(node.server.leave(), *([leave(node.host)] if leave else []))
        done |= {task for task in (host_task, maintenance_task) if task.done()}
    for task in (maintenance_task, host_task, ready_task, removed_task):
        task.cancel()
    await node.links.close()
    await asyncio.gather(host_task, node.server.close(), return_exceptions=True)
    for task in done - {stop, removed_task}:
        task.result()


def addresses(
    members: Mapping[str, str | None], known: Mapping[str, Address], routes: Mapping[str, Address]
) -> dict[str, Address]:
    """Resolve the members' peer addresses. `routes` override those of later members; `known` has those of the
    initial nodes.
    """
    resolved = {
        label: known[label] for label, address in members.items() if address is None and label in known
    }
    for label, address in members.items():
        if address is not None:
            resolved[label] = routes.get(name_in(label)) or settings.address_of(address)
    return resolved


async def tell(links: Links, folder: Path, host: Host) -> None:
    """Wait briefly for the peers, then write the `listens` file and notify systemd that the node is ready.

    If the peers have refused the node, write the reason to the `refused` file.
    """
    deadline = time.monotonic() + OTHERS_S
    while links.missing() and not host.halted and time.monotonic() < deadline:
        await asyncio.sleep(0.01)
    host.go_on()
    if host.halted:
        write_whole(folder / REFUSED, " ".join(links.memories().get("refused", {}).values()))
    else:
        (folder / REFUSED).unlink(missing_ok=True)
    write_whole(folder / LISTENS, str(os.getpid()))
    notify("READY=1")


async def told_to_stop() -> None:
    """Wait for SIGTERM or SIGINT."""
    stop = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    await stop.wait()


def main(folder: Path, name: str, parent: int | None = None) -> int:
    """Run a node and return its exit code. With `parent`, the node dies when that process exits."""
    if parent is not None:
        end_with(parent)
    os.umask(0o077)  # only the owner may read the files of a node
    log = logger(name)
    allow_files()
    sys.setswitchinterval(SWITCHES_S)
    SHORT_PAUSES.install()
    try:
        with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
            runner.run(live(folder, settings.read(folder), name, log))
    except DiskError as error:
        log(DISK_FAILS, level="error", why=str(error))
        return 1
    except OSError as error:
        if error.errno in REASONS:
            path = Path(error.filename or folder / name)
            log(DISK_FAILS, level="error", why=f"cannot use {path}: {reason(error, path)}")
            return 1
        log("cannot run", level="error", why=str(error))
        return 2
    except CallError as error:
        log("cannot run", level="error", why=str(error))
        return 2
    return 0
