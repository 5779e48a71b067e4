"""Exchanges lines with a child process without deadlock, and ends the child and its descendants.

One loop serves all three pipes, so neither a large request nor a flood on stderr can block the child while it owes an answer.
"""

import os
import select
import shlex
import signal
import subprocess
import time
import weakref
from contextlib import suppress

MAX_LINE_BYTES = 64 << 20
STDERR_TAIL_BYTES = 4000
STDERR_TAIL_LINES = 20
EXIT_S = 1.0
"""How long a child may take to exit after its stdin or stdout has closed."""

_CHUNK_BYTES = 1 << 16

_GUARD = ("/bin/sh", "-c", "read line; kill -s KILL 0")
"""Kills its own process group when its stdin closes, so the child ends even if a signal kills Quorate."""


class ChildFailure(Exception):
    """The child did not produce exactly one line. The message is a predicate whose subject is the child."""


class Silent(ChildFailure):
    """The child produced no line within the time limit."""


class Exited(ChildFailure):
    """The child closed its stdout."""


class Surplus(ChildFailure):
    """The child printed more than it was asked for."""

    def __init__(self, output: bytes) -> None:
        super().__init__("printed a line that answers no request")
        self.output = output


class ChildProcess:
    """A running command. Raises OSError or ValueError if it cannot be started."""

    def __init__(self, command: str) -> None:
        arguments = shlex.split(command)
        if not arguments:
            raise ValueError("the command is empty")
        # A process group lets `kill` reach the program behind a launcher such as `go run`.
        guard = subprocess.Popen(_GUARD, stdin=subprocess.PIPE, process_group=0)  # noqa: S603 -- a constant
        group = [guard]
        self._finalizer = weakref.finalize(self, _kill, group)
        try:
            process = subprocess.Popen(  # noqa: S603 -- the user's own command, without a shell
                arguments,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                bufsize=0,
                process_group=guard.pid,
            )
        except BaseException:
            self.kill()
            raise
        group.append(process)
        assert process.stdin is not None
        assert process.stdout is not None
        assert process.stderr is not None
        self._process, self._input = process, process.stdin
        self._stdin, self._stdout = process.stdin.fileno(), process.stdout.fileno()
        self._stderr = process.stderr.fileno()
        os.set_blocking(self._stdin, False)
        self._poll = select.poll()
        self._open = {self._stdout, self._stderr}
        for pipe in self._open:
            self._poll.register(pipe, select.POLLIN)
        self._unsent = memoryview(b"")
        self._received = bytearray()
        self._log = b""

    @property
    def running(self) -> bool:
        """False after `kill` or `finish`."""
        return self._finalizer.alive

    @property
    def exit_code(self) -> int | None:
        """The child's exit code, or minus the signal that ended it; None while it runs."""
        return self._process.poll()

    @property
    def stderr_tail(self) -> str:
        """The last lines that the child has written to stderr."""
        return "\n".join(self._log.decode(errors="replace").splitlines()[-STDERR_TAIL_LINES:])

    def send(self, request: bytes) -> None:
        """Write as much of a request as the pipe takes. An `exchange` of nothing writes the rest, and reads the answer."""
        self._unsent = memoryview(request)
        self._poll.register(self._stdin, select.POLLOUT)
        self._write()

    def exchange(self, request: bytes, limit_s: float) -> bytes:
        """Write a request, which may be empty, and return the one line that answers it."""
        deadline = time.monotonic() + limit_s
        if request:
            self._unsent = memoryview(request)
            self._poll.register(self._stdin, select.POLLOUT)
        searched = 0
        while (end := self._received.find(b"\n", searched)) < 0:
            searched = len(self._received)
            if searched > MAX_LINE_BYTES:
                raise ChildFailure(f"printed a line of more than {MAX_LINE_BYTES >> 20} MB")
            if self._stdout not in self._open:
                raise Exited(self._await_exit())
            if not self._transfer(deadline):
                raise Silent(f"printed no complete line within {limit_s:g} s")
        if self._unsent or end + 1 < len(self._received):
            raise Surplus(bytes(self._received))
        line = bytes(self._received[:end])
        self._received.clear()
        return line

    def finish(self) -> None:
        """Close the child's stdin, and give it time to exit. Raises `Surplus` if it had more to print."""
        try:
            self._input.close()
            deadline = time.monotonic() + EXIT_S
            while self._open and not self._received and self._transfer(deadline):
                pass
        finally:
            self.kill()
        if self._received:
            raise Surplus(bytes(self._received))

    def kill(self) -> None:
        """End the child and its descendants now."""
        self._finalizer()

    def _transfer(self, deadline: float) -> bool:
        """Wait until a pipe is ready, and serve it. Return False if the deadline has passed."""
        left_s = deadline - time.monotonic()
        if left_s <= 0:
            return False
        ready = dict(self._poll.poll(left_s * 1000))
        if self._stderr in ready:
            self._log = (self._log + self._read(self._stderr))[-STDERR_TAIL_BYTES:]
        # Reading comes before writing, so that a stale line is never taken for the answer.
        if self._stdout in ready:
            self._received += self._read(self._stdout)
        elif self._stdin in ready:
            self._write()
        return True

    def _read(self, pipe: int) -> bytes:
        data = os.read(pipe, _CHUNK_BYTES)
        if not data:
            self._poll.unregister(pipe)
            self._open.remove(pipe)
        return data

    def _write(self) -> None:
        try:
            self._unsent = self._unsent[os.write(self._stdin, self._unsent) :]
        except BlockingIOError:
            return
        except BrokenPipeError:
            self._unsent = memoryview(b"")  # the end of stdout or the deadline reports the failure
        if not self._unsent:
            self._poll.unregister(self._stdin)

    def _await_exit(self) -> str:
        """Collect the rest of stderr, and describe how the child has ended."""
        deadline = time.monotonic() + EXIT_S
        while self._open and self._transfer(deadline):
            pass
        try:
            code = self._process.wait(EXIT_S)
        except subprocess.TimeoutExpired:
            return "closed its stdout"
        return f"exited with code {code}" if code >= 0 else f"was killed by signal {-code}"


def _kill(group: list[subprocess.Popen[bytes]]) -> None:
    """Kill the process group that the first process leads, and release the listed processes."""
    with suppress(ProcessLookupError, PermissionError):  # macOS refuses if only zombies are left
        os.killpg(group[0].pid, signal.SIGKILL)
    for process in group:
        with process:  # closes the pipes, and waits
            process.kill()  # it may have left the group
