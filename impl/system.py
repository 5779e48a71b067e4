"""Operating system calls that differ between Linux and macOS."""

import ctypes
import errno
import fcntl
import os
import resource
import signal
import socket
import time
from contextlib import suppress
from threading import Thread

DEATH_SIGNAL = 1
"""Linux's PR_SET_PDEATHSIG."""
POLL_S = 0.1
"""Seconds between polls for the parent process, on systems without a parent-death signal."""
DROP_TIME = 0x80
"""The macOS socket option TCP_RXT_CONNDROPTIME (in seconds), for which Python has no constant."""
UNSUPPORTED = (errno.ENOTSUP, errno.EOPNOTSUPP, errno.EINVAL, errno.ENOTTY)
"""The errors of a file system that lacks F_FULLFSYNC, such as a network mount."""
FILE_LIMITS = (1 << 20, 1 << 16, 10_240)
"""Open-file limits to try when the hard limit is `unlimited` but the system rejects that value. macOS accepts
the last.
"""


def read_clock() -> float:
    """Return a monotonic time in seconds, which includes the time for which the machine was suspended."""
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


def set_ack_timeout(connection: socket.socket, milliseconds: int) -> None:
    """Make the kernel drop a connection whose data stays unacknowledged for this long."""
    if hasattr(socket, "TCP_USER_TIMEOUT"):
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, milliseconds)
        return
    with suppress(OSError):  # without the option, a dead connection just times out later
        connection.setsockopt(socket.IPPROTO_TCP, DROP_TIME, max(1, milliseconds // 1000))


def limit_unsent(connection: socket.socket, length: int) -> None:
    """Limit the unsent data that the kernel buffers for a connection to `length` bytes."""
    if hasattr(socket, "TCP_NOTSENT_LOWAT"):
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, length)


def raise_file_limit() -> None:
    """Raise the open-file limit as far as the system allows, since each connection needs a descriptor."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    for limit in (hard, *FILE_LIMITS):
        if limit == soft:
            return
        with suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard))
            return


def die_with_parent(parent: int) -> None:
    """Arrange for this process to be killed when its parent exits, for any reason."""
    try:
        ctypes.CDLL(None).prctl(DEATH_SIGNAL, signal.SIGKILL)
    except AttributeError:
        Thread(target=_watch_parent, args=(parent,), daemon=True).start()
    if os.getppid() != parent:  # the parent has ended already
        signal.raise_signal(signal.SIGKILL)


def _watch_parent(parent: int) -> None:
    while os.getppid() == parent:
        time.sleep(POLL_S)
    os.kill(os.getpid(), signal.SIGKILL)


def full_fsync(descriptor: int) -> None:
    """Flush a file to stable storage. On macOS, plain `fsync` does not flush the drive's cache."""
    full = getattr(fcntl, "F_FULLFSYNC", None)
    if full is not None:
        try:
            fcntl.fcntl(descriptor, full)
            return
        except OSError as error:
            if error.errno not in UNSUPPORTED:  # a second attempt can succeed although the data is lost
                raise
    os.fsync(descriptor)
