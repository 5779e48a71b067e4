"""One node as a process: `python -m impl FOLDER NAME [PARENT]`.

The exit code is 0 after a signal to stop (SIGTERM, SIGINT), 1 if the disk fails, and 2 if anything else prevents the
node from running, such as a port that is in use.  The log then says why.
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
"""Seconds for which a node that starts waits for the other nodes, which may start as well."""
SWITCHES_S = 0.0002
"""Seconds after which a thread lets another one run: the disk must not wait for clients to be answered, nor clients for a snapshot."""
MEGABYTE = 1_000_000
DISK_FAILS = "the disk cannot be used: this node stops"


@frozen
class Running:
    """What a running node consists of."""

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
    """Check that the files of a node are there, belong to it, and are closed to others.

    Raises:
        CallError, DiskError: if the node must not run with them.
    """
    files.check(folder, cluster, name)
    lineage.check_place(folder, cluster, name)
    if others := files.keep_private(folder, name):
        log("others can read files of this node", level="warning", files=others)
    lineage.check_data(folder / name, cluster)


async def started(folder: Path, cluster: Settings, name: str, log: Log) -> Running:
    """Put a node together, and let it listen."""
    own, authority, stem = cluster.nodes[name], folder / files.AUTHORITY, folder / name / "node"
    label = lineage.own_label(folder, name)
    secure = certificates.security(authority, stem) if cluster.tls else Security(None, None)
    parts = assemble(cluster.service, evolve(place_of(folder, cluster, label), log=log))

    owner = Owner(label, certificates.identity(authority))
    disk = SQLiteDisk(folder / name, owner)
    # Only now, since another process might have run this node.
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
    """The links of a node.  They follow the members of its cluster, and show in its figures."""
    name = name_in(label)
    own, routes = cluster.nodes[name].peers, cluster.routes.get(name, {})
    peers = {other: node.peers for other, node in cluster.nodes.items()} | routes
    links = Links(label, peers, secure, parts.codec, parts.message, host, log, guard, parts.for_released)
    parts.service.released = links.released
    with listening(name, "peers", own):
        await links.open(own)
    if parts.roster:
        links.roster = parts.roster
        parts.roster.tell(lambda there: links.follow(addresses(there, peers, routes)))
    figures = host.figures
    figures.traffic, figures.memories, figures.progress = links.traffic, links.memories, links.progress
    figures.connected, figures.missing = links.connected, links.missing
    return links


def journal_of(folder: Path, cluster: Settings, label: str, parts: Assembly, log: Log) -> Journal | Silence:
    """The journal of a node, if the cluster keeps journals."""
    if not cluster.journal:
        return Silence(folder)
    most = cluster.logs.journal * MEGABYTE
    nodes = lineage.first_nodes(cluster)
    return Journal(folder, parts.script(), cluster.service, label, nodes, most, cluster.logs.files, log)


def show(server: Server, stem: Path) -> None:
    """Let a server show the certificate that the folder of its node has now."""
    server.show(certificates.for_clients(stem))


async def run(node: Running, folder: Path, log: Log) -> None:
    """Run a node until it is told to stop, is removed from its cluster, or fails."""
    runs = asyncio.create_task(node.host.run())
    checks = asyncio.create_task(node.upkeep.run())
    listens = asyncio.create_task(tell(node.links, folder, node.host))
    stop = asyncio.create_task(told_to_stop())
    leaves = asyncio.create_task(node.links.removed.wait())
    ends: set[asyncio.Task[Any]] = {runs, checks, stop, leaves}
    done, _ = await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
    notify("STOPPING=1")
    if leaves in done:
        write_whole(folder / lineage.REMOVED, "")
        log("removed from the cluster", why=str(lineage.removed(folder.name)))
    if done <= {stop, leaves}:
        leave = node.parts.leave
        await asyncio.gather(node.server.leave(), *([leave(node.host)] if leave else []))
        done |= {task for task in (runs, checks) if task.done()}
    for task in (checks, runs, listens, leaves):
        task.cancel()
    await node.links.close()
    await asyncio.gather(runs, node.server.close(), return_exceptions=True)
    for task in done - {stop, leaves}:
        task.result()


def addresses(
    there: Mapping[str, str | None], known: Mapping[str, Address], routes: Mapping[str, Address]
) -> dict[str, Address]:
    """The addresses of nodes for this one: those of the first nodes are `known`, if they are in `cluster.toml`."""
    found = {label: known[label] for label, address in there.items() if address is None and label in known}
    for label, address in there.items():
        if address is not None:
            found[label] = routes.get(name_in(label)) or settings.address_of(address)
    return found


async def tell(links: Links, folder: Path, host: Host) -> None:
    """Store the number of this process, and tell systemd, when the node serves clients, after a short wait for the other nodes.

    These may refuse it, which is stored as well.
    """
    waits_until = time.monotonic() + OTHERS_S
    while links.missing() and not host.halted and time.monotonic() < waits_until:
        await asyncio.sleep(0.01)
    host.go_on()
    if host.halted:
        write_whole(folder / REFUSED, " ".join(links.memories().get("refused", {}).values()))
    else:
        (folder / REFUSED).unlink(missing_ok=True)
    write_whole(folder / LISTENS, str(os.getpid()))
    notify("READY=1")


async def told_to_stop() -> None:
    """Wait for a signal to stop."""
    told = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, told.set)
    await told.wait()


def main(folder: Path, name: str, parent: int | None = None) -> int:
    """Run a node, for as long as `parent` runs if that is given; returns the exit code."""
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
            place = Path(error.filename or folder / name)
            log(DISK_FAILS, level="error", why=f"cannot use {place}: {reason(error, place)}")
            return 1
        log("cannot run", level="error", why=str(error))
        return 2
    except CallError as error:
        log("cannot run", level="error", why=str(error))
        return 2
    return 0
