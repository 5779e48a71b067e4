"""The private `redis-server` of this process, and blocking connections to it.

It listens only on a Unix socket in a new folder. Nothing here accepts an address, because every use erases all keys.
"""

from __future__ import annotations

import atexit
import os
import shutil
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from itertools import groupby, zip_longest
from pathlib import Path

from checker.lang.errors import CallError, InternalError, QuorateError, SpecError
from checker.redis_service.values import Command, Error, Reply, Text, to_bytes, to_text

TIMEOUT_S = 20.0
"""Seconds to wait for the server to start or to reply."""

_SUPERVISOR = 'exec 3<&0; { read line <&3; rm -rf -- "$0"; kill -9 0; } & exec "$@"'
"""Runs the server in a new process group, which ends when Python's end of the pipe closes, even by SIGKILL."""

_INSTALL = (
    "Install Redis 7.0 or later: `apt install redis-server`, `brew install redis` or "
    "`conda install -c conda-forge redis-server`. On Windows, use WSL."
)
_MAX_FOLDER_LENGTH = 70  # the path of a Unix socket has about 100 bytes


@dataclass(frozen=True)
class Setup:
    """All that a command can depend on or affect: the keys, and what other connections wait for."""

    keys: tuple[Command, ...]
    """The commands that create the keys."""
    watched: tuple[Text, ...] = ()
    subscriptions: tuple[tuple[Command, ...], ...] = ()
    """The commands of each subscriber."""


class Channel:
    """A blocking connection that speaks RESP2 or RESP3."""

    def __init__(self, path: str) -> None:
        self._socket = socket.socket(socket.AF_UNIX)
        self._socket.settimeout(TIMEOUT_S)
        try:
            self._socket.connect(path)
        except OSError:
            self._socket.close()
            raise
        self._input = self._socket.makefile("rb")

    def close(self) -> None:
        """Close this process's end of the connection."""
        self._input.close()
        self._socket.close()

    def send(self, commands: Sequence[Command]) -> list[Reply]:
        """Run commands, and return their replies."""
        parts = []
        for command in commands:
            parts.append(b"*%d\r\n" % len(command))
            parts += [b"$%d\r\n%b\r\n" % (len(raw), raw) for raw in map(to_bytes, command)]
        self._socket.sendall(b"".join(parts))
        return [self._read() for _ in commands]

    def query(self, *command: Text) -> Reply:
        """Run one command. It runs in a transaction, where a blocking command returns nil at once."""
        _, queued, replies = self.send([("MULTI",), command, ("EXEC",)])
        return queued if isinstance(queued, Error) else replies[0]

    def drain(self) -> list[Reply]:
        """Return the messages that this subscriber has received. The channel must speak RESP2."""
        [message] = self.send([("PING",)])
        messages = []
        while message not in ("PONG", ["pong", ""]):
            messages.append(message)
            message = self._read()
        # Redis delivers a message to several patterns in the order of a randomly seeded hash table.
        groups = groupby(messages, key=lambda message: message[2:] if message[0] == "pmessage" else object())
        return [item for _, group in groups for item in sorted(group, key=lambda item: to_bytes(item[1]))]

    def _read(self) -> Reply:
        line = self._input.readline()
        marker, rest = line[:1], line[1:-2]
        match marker:
            case b"":
                raise ConnectionError("redis-server closed the connection")
            case b"+":
                return to_text(rest)
            case b"-":
                return Error(rest.decode(errors="replace"))
            case b":" | b"(":
                return int(rest)
            case b",":
                return float(rest)
            case b"#":
                return rest == b"t"
            case _ if marker == b"_" or rest == b"-1":
                return None
            case b"$" | b"=":
                return to_text(self._input.read(int(rest) + 2)[4 if marker == b"=" else 0 : -2])
            case b"*":
                return [self._read() for _ in range(int(rest))]
            case b"~":
                return tuple(self._read() for _ in range(int(rest)))
            case b"%":
                return {self._read(): self._read() for _ in range(int(rest))}
        raise InternalError(f"cannot parse the reply {line!r} of redis-server")


class Server:
    """A new `redis-server` without a port or persistence. Raises CallError if it cannot be started."""

    def __init__(self) -> None:
        program = shutil.which("redis-server")
        if program is None or os.name != "posix":
            raise CallError(
                "redis/no-server",
                "`RedisServer` needs the program `redis-server`, which is not on the PATH",
                why="Quorate starts a private server to compute the commands. It never uses a running one.",
                instead=_INSTALL,
            )
        parent = tempfile.gettempdir()
        fits = len(os.fsencode(parent)) <= _MAX_FOLDER_LENGTH
        self.folder = tempfile.mkdtemp(prefix="quorate-redis-", dir=parent if fits else "/tmp")  # noqa: S108 (mode 700)
        self.path = os.path.join(self.folder, "socket")
        self.channels: dict[int, Channel] = {}
        """A connection for each version of the protocol."""
        self._watchers: list[Channel] = []
        self._subscribers: list[Channel] = []
        options = ["--port", "0", "--unixsocket", self.path, "--save", "", "--appendonly", "no"]
        options += ["--rename-command", "MIGRATE", ""]  # with which a script could reach another server
        log = Path(self.folder, "log")
        with log.open("wb") as output:
            self.process = subprocess.Popen(  # noqa: S603 (no argument comes from the spec)
                ["/bin/sh", "-c", _SUPERVISOR, self.folder, os.path.abspath(program), *options],
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=output,
                cwd=self.folder,
                start_new_session=True,
            )
        try:
            self._connect(log)
        except BaseException:
            self.stop()
            raise

    def _connect(self, log: Path) -> None:
        deadline = time.monotonic() + TIMEOUT_S
        while not self.channels:
            try:
                self.channels[2] = Channel(self.path)
            except OSError:
                if self.process.poll() is not None or time.monotonic() > deadline:
                    why = log.read_text(errors="replace").strip()[-500:]
                    raise CallError(
                        "redis/no-server", "`redis-server` did not start", why=why, instead=_INSTALL
                    ) from None
                time.sleep(0.002)
        self.channels[3] = Channel(self.path)
        [hello] = self.channels[3].send([("HELLO", "3")])
        if isinstance(hello, Error) or int(hello["version"].partition(".")[0]) < 7:
            raise CallError("redis/no-server", "the installed `redis-server` is too old", instead=_INSTALL)

    def load(self, setup: Setup) -> None:
        """Replace all keys, watches and subscriptions."""
        for reply in self.channels[2].send([("FLUSHALL", "SYNC"), ("SCRIPT", "FLUSH", "SYNC"), *setup.keys]):
            if isinstance(reply, Error):
                raise SpecError("redis/data", f"Redis rejects the data of a `RedisServer`: {reply.message}")
        for channels, count in (
            (self._watchers, len(setup.watched)),
            (self._subscribers, len(setup.subscriptions)),
        ):
            while len(channels) < count:
                channels.append(Channel(self.path))
        for key, watcher in zip(setup.watched, self._watchers, strict=False):
            watcher.send([("UNWATCH",), ("WATCH", key)])
        for subscriber, commands in zip_longest(self._subscribers, setup.subscriptions, fillvalue=None):
            assert subscriber is not None
            subscriber.drain()  # what a script published before it was stopped
            subscriber.send([("RESET",), *(commands or ())])

    def find_touched(self, setup: Setup) -> frozenset[Text]:
        """Return the watched keys that were written since `load`, even with the value that they had."""
        pairs = zip(setup.watched, self._watchers, strict=False)
        return frozenset(key for key, watcher in pairs if watcher.send([("MULTI",), ("EXEC",)])[1] is None)

    def collect_messages(self, setup: Setup) -> list[list[Reply]]:
        """Return the messages that each subscriber got since `load`."""
        return [subscriber.drain() for subscriber in self._subscribers[: len(setup.subscriptions)]]

    def detach(self) -> None:
        """Close this process's connections and pipe. The server ends when no process holds the pipe."""
        for channel in (*self.channels.values(), *self._watchers, *self._subscribers):
            channel.close()
        assert self.process.stdin is not None
        self.process.stdin.close()

    def stop(self) -> None:
        """End the server, and remove its folder."""
        self.detach()
        with suppress(subprocess.TimeoutExpired):
            self.process.wait(1)
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)


_server: Server | None = None
_lock = threading.RLock()


@contextmanager
def use_server() -> Iterator[Server]:
    """Give one thread at a time this process's server, which starts on first use."""
    global _server
    with _lock:
        if _server is None:
            _server = Server()
        try:
            yield _server
        except QuorateError:
            raise
        except BaseException as error:
            stop_server()  # a reply may be in flight, and would be taken for that of the next command
            # An OSError must not escape: the client would take it for an injected fault, and retry.
            if isinstance(error, OSError):
                raise SpecError(
                    "redis/no-reply",
                    f"the private `redis-server` did not reply: {error}",
                    instead="Check that every loop in a Lua script ends.",
                ) from None
            raise


@atexit.register
def stop_server() -> None:
    """End this process's server, if it has one."""
    global _server
    server, _server = _server, None
    if server is not None:
        server.stop()


def _forget_parents_server() -> None:
    global _server, _lock
    if _server is not None:
        _server.detach()
        _server.process.returncode = 0  # it is not a child of this process
    _server, _lock = None, threading.RLock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_parents_server)
