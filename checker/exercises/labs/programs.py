"""Runs a solution with one limited process for each node, so that nodes share no memory."""

from __future__ import annotations

import os
import shutil
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from attrs import evolve

from checker.exercises.limits import Limits, limit_command
from checker.exercises.roster import list_children
from checker.files.text import read_text
from checker.implementations.child import Child
from checker.implementations.interface import Event, Manifest, Network, Transition
from checker.lang.errors import CallError

JAVASCRIPT = (".js", ".cjs", ".mjs")
MAX_SOURCE_BYTES, MAX_PROGRAM_BYTES = 1 << 20, 64 << 20

REPLIES_PER_SOLUTION = 15
"""The wall-clock limit of a whole solution, in units of `Limits.reply_s`. It only ends one that sleeps in every step."""

_FORMS = (
    "Give a Python file, a JavaScript file or an executable. In a folder with several, "
    "call the main one `solution.py`, `solution.js` or `solution`."
)


class BrokenProgram(Exception):
    """The solution cannot be searched: it has exited, hung, or broken the adapter protocol."""


class _NodeProcess(Child):
    """A child that serves one node number in clusters of several sizes."""

    def configure(self, nodes: int, options: Mapping[str, Any]) -> None:
        self.nodes, self._options, self._held = nodes, dict(options), None

    def kill(self) -> None:
        self._process.kill()


class Program:
    """The `Implementation` of a solution. Call `configure` before each search, and `close` at the end."""

    manifest = Manifest("solution", Network.UNORDERED, ())

    def __init__(self, submission: Path, limits: Limits) -> None:
        """Raises CallError if the file or folder holds no program."""
        self.nodes = self.steps = 0
        while submission.is_dir() and len(children := list_children(submission)) == 1:
            if children[0].is_symlink() or not children[0].is_dir():
                break
            submission = children[0]  # an archive of a folder has that folder at its top
        self._submission, self._file, self._limits = submission, _find_main_file(submission), limits
        self._source: str | None = None
        if self._file.suffix.lower() == ".py":
            self._source = read_text(self._file, "exercise/no-file", _FORMS, limit=MAX_SOURCE_BYTES)
        elif self._file.suffix.lower() in JAVASCRIPT and shutil.which("node") is None:
            what = "a solution in JavaScript needs `node`, which is not on the PATH"
            raise CallError("exercise/no-interpreter", what, instead="Install Node.js.")
        self._processes: list[_NodeProcess] = []
        self._cleanup = ExitStack()
        self._deadline = time.monotonic() + REPLIES_PER_SOLUTION * limits.reply_s

    def configure(self, nodes: int, options: Sequence[Mapping[str, Any]]) -> None:
        """Prepare a cluster of `nodes`. The solution runs the first ones: one for each item of `options`."""
        self.nodes = len(options)
        with self._explaining():
            while len(self._processes) < len(options):
                self._processes.append(self._start())
        for process, each in zip(self._processes, options, strict=False):
            process.configure(nodes, each)

    def run(self, me: int, events: Sequence[Event]) -> Transition:
        """Boot a fresh node, give it the events, and return its last transition."""
        with self._explaining():
            return _normalise(self._processes[me].run(me, events))

    def resume(self, me: int, snapshot: Any, event: Event) -> Transition:
        """Give one event to a node that is restored from a snapshot."""
        with self._explaining():
            return _normalise(self._processes[me].resume(me, snapshot, event))

    def close(self) -> None:
        """Kill the processes, and remove their folders."""
        self._cleanup.close()

    def _start(self) -> _NodeProcess:
        scratch = TemporaryDirectory(prefix="quorate-submission-", ignore_cleanup_errors=True)
        folder = Path(self._cleanup.enter_context(scratch))
        if self._source is None:
            if self._submission.is_dir():
                shutil.copytree(self._submission, folder, symlinks=True, dirs_exist_ok=True)
            else:
                shutil.copy(self._file, folder)
            command = ["node"] * (self._file.suffix.lower() in JAVASCRIPT) + [f"./{self._file.name}"]
        else:
            (folder / "solution.py").write_text(self._source, encoding="utf-8")
            host = str(Path(__file__).with_name("host.py"))
            arguments = "solution.py", self._file.name, str(self._limits.call_cpu_s)
            command = [sys.executable, "-P", "-S", host, *arguments]
        process = _NodeProcess(limit_command(command, folder, self._limits), None, {})
        self._cleanup.callback(process.kill)
        return process

    @contextmanager
    def _explaining(self) -> Iterator[None]:
        """Report a failure of the child without the launcher's command line."""
        if time.monotonic() > self._deadline:
            raise BrokenProgram(f"{self._file.name} is too slow: no handler may sleep or wait.")
        try:
            yield
        except CallError as error:
            problem = error.problem
            what = f"{self._file.name} {problem.what.rpartition('` ')[2]}"
            if problem.code == "adapter/protocol":
                what = f"{self._file.name} {problem.what[problem.what.rfind('` printed ') + 2 :]}"
            if self._source is None:
                raise BrokenProgram("\n".join([f"{what}.", *problem.notes, problem.instead])) from error
            log = [note for note in problem.notes if note.startswith("Its stderr")]
            detail = f": {log[0].splitlines()[-1].strip()}" if log else ""
            raise BrokenProgram(f"{what}{detail}.") from error


def _find_main_file(submission: Path) -> Path:
    is_folder = submission.is_dir()
    files = [file for file in (sorted(submission.iterdir()) if is_folder else [submission]) if file.is_file()]
    programs = [
        file
        for file in files
        if file.suffix.lower() in (".py", *JAVASCRIPT)
        or (file.suffix in ("", ".sh") and os.access(file, os.X_OK))
        if not (is_folder and (file.is_symlink() or file.name.startswith(".")))
    ]
    programs = [file for file in programs if file.stem.lower() == "solution"] or programs
    if len(programs) != 1:
        what = (
            f"`{submission}` is not one program"
            if submission.exists()
            else f"there is no file `{submission}`"
        )
        raise CallError("exercise/no-file", what, instead=_FORMS)
    if (
        sum(file.lstat().st_size for file in (submission.rglob("*") if is_folder else files))
        > MAX_PROGRAM_BYTES
    ):
        what = f"`{submission}` is larger than {MAX_PROGRAM_BYTES >> 20} MB"
        raise CallError("exercise/no-file", what, instead="Leave out what the program does not need to run.")
    return programs[0]


def _normalise(transition: Transition) -> Transition:
    """Drop the claims that a lab does not read."""
    if transition.view is None and not transition.timers and not transition.operations:
        return transition
    return evolve(transition, view=None, timers=(), operations=())
