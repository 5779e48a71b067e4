"""Ports for nodes of this machine: free when a cluster is made, and still free when it starts again.

The system uses ports above a certain number for outgoing connections, so such a port may be in use when a node wants
it back.  Nodes therefore get lower ports.  A stopped cluster keeps its ports: a file lists those of all clusters that
this user has made.
"""

from __future__ import annotations

import errno
import fcntl
import os
import socket
import tempfile
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from random import SystemRandom
from typing import IO

import psutil

from checker.lang.errors import CallError
from impl.cluster.settings import FILE
from impl.network.addresses import Address

LOCAL = "127.0.0.1"
LENT = Path("/proc/sys/net/ipv4/ip_local_port_range")
LENT_FROM = 32768
"""The first port for outgoing connections, if the system does not tell it."""
MOST = 30_000
"""The first port of Kubernetes' services."""
SPAN = 10_000
LEAST = 1024
"""Lower ports need a privilege."""


def room() -> range:
    """The ports that nodes may get."""
    try:
        lent_from = int(LENT.read_text(encoding="utf-8").split()[0])
    except (OSError, ValueError, IndexError):
        lent_from = LENT_FROM
    end = min(MOST, lent_from)
    if end < LEAST + 100:  # the system uses all of them for outgoing connections
        end = MOST
    return range(max(LEAST, end - SPAN), end)


@contextmanager
def reserved(count: int, folder: Path | None = None) -> Iterator[list[int]]:
    """Reserve some free ports.

    They stay reserved while `cluster.toml` in that folder names them; without that file, while this process runs.

    Raises:
        CallError: if there are not enough.
    """
    holder = str(os.getpid() if folder is None else folder.resolve())
    with _register() as file:
        lines = (line.rstrip("\n").partition(" ") for line in file or ())
        held = {port: who for port, _, who in lines if _holds(who, port)}
        found = _free(count, held)
        if file:
            held |= dict.fromkeys(map(str, found), holder)
            file.seek(0)
            file.truncate()
            file.writelines(f"{port} {who}\n" for port, who in held.items())
            file.flush()
        yield found


def free_ports(count: int) -> list[int]:
    """Free ports of this machine, reserved while this process runs."""
    with reserved(count) as found:
        return found


@contextmanager
def _register() -> Iterator[IO[str] | None]:
    """The file with the reserved ports of this user; None if it cannot be used."""
    folder = Path(tempfile.gettempdir()) / f"quorate-ports-{os.getuid()}"
    file = None
    with suppress(OSError):
        folder.mkdir(mode=0o700, exist_ok=True)
        if folder.lstat().st_uid == os.getuid():
            file = (folder / "ports").open("a+", encoding="utf-8", errors="surrogateescape")
            fcntl.flock(file, fcntl.LOCK_EX)
            file.seek(0)
    try:
        yield file
    finally:
        if file:
            file.close()


def _holds(holder: str, port: str) -> bool:
    """Whether a reservation is still valid: the process runs, or the cluster names the port."""
    if holder.isdecimal():
        return psutil.pid_exists(int(holder))
    try:
        return f':{port}"' in (Path(holder) / "cluster.toml").read_text(encoding="utf-8", errors="replace")
    except OSError:
        return False


def _free(count: int, held: Collection[str]) -> list[int]:
    found: list[int] = []
    candidates = [port for port in room() if str(port) not in held]
    SystemRandom().shuffle(candidates)
    for port in candidates:
        if len(found) == count:
            break
        if is_free(port):
            found.append(port)
    if len(found) < count:
        raise CallError(
            "cluster/no-ports",
            f"there are no {count} free ports between {room().start} and {room().stop - 1}",
            why="Each node of this machine listens on two.",
            instead="Delete clusters that are not needed any more; or name the ports in cluster.toml.",
        )
    return found


def is_free(port: int) -> bool:
    """Whether a port of this machine is free."""
    with socket.socket() as probe:
        probe.setsockopt(
            socket.SOL_SOCKET, socket.SO_REUSEADDR, 1
        )  # as nodes do, so that a connection that has just ended does not count
        try:
            probe.bind((LOCAL, port))
        except OSError:
            return False
        return True


def user_of(port: int) -> str:
    """The process that listens on a port, if the system shows it: ` (process 123, python)`."""
    with suppress(psutil.Error, OSError):
        for one in psutil.net_connections("tcp"):
            if one.status == psutil.CONN_LISTEN and one.laddr and one.laddr.port == port and one.pid:
                return f" (process {one.pid}, {psutil.Process(one.pid).name()})"
    return ""


@contextmanager
def listening(name: str, setting: str, address: Address) -> Iterator[None]:
    """Listen inside this context.  If that fails, the error names the address and its setting.

    Raises:
        CallError: if the port is in use, or the address belongs to another machine.
    """
    try:
        yield
    except OSError as error:
        port = address.port
        why, instead = {
            errno.EADDRINUSE: (
                f"port {port} is in use by another program{user_of(port)}",
                "End that program",
            ),
            errno.EADDRNOTAVAIL: (f"{address.host} is not an address of this machine", "Name one that is"),
            errno.EACCES: (f"port {port} needs a privilege that this user has not", "Take one above 1023"),
        }.get(error.errno or 0, (error.strerror or str(error), "Name an address of this machine"))
        raise CallError(
            "cluster/cannot-listen",
            f"`{name}` cannot listen at {address}: {why}.",
            why=f"The address is `{setting}` of [nodes.{name}] in {FILE}.",
            instead=f"{instead}, or stop all nodes and change that line, on all machines of the cluster.",
        ) from error
