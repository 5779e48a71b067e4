"""The C compiler: which one there is, and how it is called.

In this order: what the environment variable CC names, `cc`, `gcc` or `clang` of the machine, and the
one that the wheel `ziglang` brings (the extra `compiler`).  What CFLAGS names is added to
the flags.  Nothing here knows what is compiled.
"""

from __future__ import annotations

import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from attrs import frozen

from checker.installation.requirements import install_command
from checker.lang.errors import CallError
from checker.native import flags
from checker.native.remedies import how_to_get_one, installed, remedy

_ZIG_FLAGS = ("-fno-sanitize=undefined",)  # which its debug builds would turn on

WAIT_S = 0.1
"""So long a wait for the compiler lasts before Python gets a turn."""

FIRST_ERRORS = 3
"""So many lines of what a compiler complains about are shown."""

_taken: dict[tuple[str, ...], tuple[str, ...]] = {}
"""The flags that a compiler takes, where it was asked because it refused some."""


@frozen
class Compiler:
    """A C compiler: the command that runs it, and the file behind it."""

    command: tuple[str, ...]
    binary: str

    @property
    def identity(self) -> str:
        """What changes when the compiler or the machine that it makes code for does."""
        file = Path(self.binary).stat()
        return f"{self.command} {file.st_size} {file.st_mtime_ns} {_processor()}"

    @property
    def flags(self) -> tuple[str, ...]:
        """The flags for a shared library that is as fast as this machine allows, and then the user's.

        Those that the compiler refuses are among them: the same question has the same flags, asked or not.
        """
        return (*flags.ALL, *self._own_flags, *flags.of_effort(), *flags.of_user())

    @property
    def _own_flags(self) -> tuple[str, ...]:
        return _ZIG_FLAGS if "ziglang" in self.command else ()

    def run(self, source: Path, library: Path, include: Path) -> None:
        """Compile one file to a shared library; CallError with what the compiler said if it fails.

        Ctrl-C at a terminal does not reach the compiler; whatever ends this call ends that too.
        """

        def compiled() -> subprocess.CompletedProcess[str]:
            given = (*_taken.get(self.command, flags.ALL), *self._own_flags)
            given = (*given, *flags.of_effort(), *flags.of_user())
            return _run(
                [*self.command, *given, f"-I{include}", str(source), "-o", str(library)], library.parent
            )

        done = compiled()
        if _has_failed(done, library) and self.command not in _taken:
            taken = flags.taken(partial(self.compiles, library.parent))
            if taken is not None and taken != flags.ALL:
                _taken[self.command] = taken
                done = compiled()
        if _has_failed(done, library):
            raise CallError(
                "native/compiler-fails",
                f"the C compiler `{shlex.join(self.command)}` does not compile the generated code",
                why=_first_errors(done.stderr) or f"It ended with {done.returncode} and said nothing.",
                instead=remedy(self.command, lambda one: partial(Compiler(one, "").compiles, library.parent)),
            )

    def compiles(self, folder: Path, text: str, given: Sequence[str]) -> bool:
        """Whether a small program compiles to a shared library, with these flags and no others of the user."""
        with tempfile.TemporaryDirectory(dir=folder) as room:
            source, library = Path(room, "small.c"), Path(room, "small.so")
            source.write_text(text, encoding="utf-8")
            command = [*self.command, *given, *self._own_flags, str(source), "-o", str(library)]
            return not _has_failed(_run(command, Path(room)), library)


def _has_failed(done: subprocess.CompletedProcess[str], library: Path) -> bool:
    return done.returncode != 0 or not library.exists()


def _first_errors(said: str) -> str:
    """The first complaints of a compiler; whatever it says first where none of it is called an error."""
    lines = [line.strip() for line in said.splitlines() if line.strip()]
    errors = [line for line in lines if "error" in line.lower()]
    return "; ".join((errors or lines)[:FIRST_ERRORS])


def _run(command: Sequence[str], folder: Path) -> subprocess.CompletedProcess[str]:
    """Run a compiler, which keeps what it needs meanwhile in a folder, and wait so that the waiting can be ended."""
    environment = {**os.environ, "TMPDIR": str(folder), "LC_ALL": "C"}  # complaints are read, in English
    try:
        process = subprocess.Popen(  # noqa: S603
            command,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            encoding="utf-8",
            errors="replace",
            start_new_session=True,
            env=environment,
        )
    except OSError as error:  # a program for another system, or a script that does not say what runs it
        return subprocess.CompletedProcess(command, 127, "", f"{command[0]}: {error.strerror}")
    try:
        while True:
            with suppress(subprocess.TimeoutExpired):
                _, said = process.communicate(timeout=WAIT_S)
                return subprocess.CompletedProcess(command, process.returncode, "", said)
    finally:
        if process.poll() is None:
            _kill(process)


def _kill(process: subprocess.Popen[str]) -> None:
    """End a compiler and the programs that it runs."""
    if hasattr(os, "killpg"):
        os.killpg(process.pid, signal.SIGKILL)
    else:
        process.kill()
    process.communicate()


def find_compiler() -> Compiler | None:
    """The compiler to use, or None where there is none.

    Raises CallError if CC names a command that does not exist.
    """
    command = flags.words_of("CC")
    if command:
        binary = shutil.which(command[0])
        if binary is None:
            raise CallError(
                "native/no-such-compiler",
                f"the environment variable CC names `{command[0]}`, and there is no such command",
                instead="Unset CC to use the machine's own compiler, or set it to one that exists.",
            )
        return Compiler(command, binary)
    at_hand = next(installed(), None)
    return None if at_hand is None else Compiler(at_hand, shutil.which(at_hand[0]) or at_hand[0])


def needed_compiler() -> Compiler:
    """The compiler to use; CallError where there is none, or where what it makes could not run."""
    if sys.platform == "win32":
        raise CallError(
            "native/no-system",
            "the native engine does not run on Windows itself",
            why="It needs the threads and the memory of a POSIX system.",
            instead="Run Quorate in WSL, the Linux of Windows, where all of it works; or with --engine python.",
        )
    compiler = find_compiler()
    if compiler is None:
        raise CallError(
            "native/no-compiler",
            "there is no C compiler on this machine",
            why="The native engine makes C of a spec.",
            instead=f"Install one: {how_to_get_one()}, or anywhere `{install_command('compiler')}`. Or run with --engine python.",
        )
    return compiler


def _processor() -> str:
    """What tells this processor from one that lacks some of its instructions."""
    try:
        lines = Path("/proc/cpuinfo").read_text(encoding="utf-8", errors="replace").splitlines()
    except OSError:
        import platform

        return f"{platform.machine()} {platform.processor()}"
    return next((line for line in lines if line.startswith(("flags", "Features"))), "")
