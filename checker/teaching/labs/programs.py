"""Runs a solution with one limited process for each node, so that nodes share no memory."""

import json
import os
import shutil
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from attrs import evolve

from checker.engine.simulation.library import build_schedulers
from checker.engine.tables.system import MAX_BOUNDED_NODES
from checker.installation.processes import module_command
from checker.lang.errors import CallError
from checker.teaching.environment import environment_error, explain_environment_failure, timeout_error
from checker.teaching.interpreters import JAVASCRIPT, require_interpreters
from checker.teaching.labs.lab import Lab
from checker.teaching.limits import Limits, limit_command
from checker.teaching.programs import read_program
from checker.teaching.roster import list_children
from checker.tools.test.adapter_values import Malformed
from checker.tools.test.child import Child
from checker.tools.test.child_process import ChildFailure, ChildProcess, Silent
from checker.tools.test.interface import NO_FINGERPRINT, Event, Manifest, Network, Transition, thaw

MAX_PROGRAM_BYTES = 64 << 20

REPLIES_PER_SOLUTION = 15
"""The wall-clock limit of a whole solution, in units of `Limits.reply_s`. It only ends one that sleeps in every step."""

_FORMS = (
    "Give a Python file, a JavaScript file or an executable. In a folder with several, "
    "call the main one `solution.py`, `solution.js` or `solution`."
)


class _Processes(Child):
    """The processes of a solution. They serve clusters of several sizes, and each node has its own options."""

    def __init__(self, file: Path, build_command: Callable[[], str]) -> None:
        self._file, self._builder = file, build_command
        self._names: Sequence[str] = ()
        self._node_options: Sequence[Mapping[str, Any]] = ()
        super().__init__(file.name, None, {})

    def configure(self, names: Sequence[str], options: Sequence[Mapping[str, Any]]) -> None:
        self.nodes, self._names, self._node_options = len(names), names, options
        self._held.clear()

    def read_fields(self, me: int, snapshot: Any) -> Any:
        self._held.pop(me, None)
        lines = {"type": "load", "me": me, "snapshot": snapshot}, {"type": "fields"}
        return self._step(me, [*map(json.dumps, lines)]).view

    def format_message(self, message: Any) -> Any:
        return self._step(0, [json.dumps({"type": "format", "message": thaw(message)})]).view

    def _encode_boot(self, me: int) -> str:
        return json.dumps({**json.loads(super()._encode_boot(me)), "names": self._names})

    def close(self) -> None:
        for process in self._processes.values():
            process.kill()

    def _select_process(self, me: int) -> int:
        return me

    def _build_command(self) -> str:
        return self._builder()

    def _get_options(self, me: int) -> Mapping[str, Any]:
        return self._node_options[me]

    def _explain(
        self, process: ChildProcess, failure: ChildFailure | Malformed, requests: list[str], output: bytes
    ) -> CallError:
        if cause := explain_environment_failure(process.exit_code, process.stderr_tail):
            return environment_error(cause)
        if isinstance(failure, Silent):
            return timeout_error("the time for one step")
        problem = super()._explain(process, failure, requests, output).problem
        if self._file.suffix.lower() != ".py":
            return CallError(
                "exercise/broken-program", problem.what, notes=problem.notes, instead=problem.instead
            )
        reason = process.stderr_tail.rpartition("\n")[2]  # the last line explains the exit
        return CallError(
            "exercise/broken-program", f"`{self._file.name}` {failure}" + (f": {reason}" if reason else "")
        )


class Program:
    """The `Implementation` of a solution. Call `configure` before each search, and `close` at the end."""

    manifest = Manifest("solution", Network.UNORDERED, ())

    def __init__(self, submission: Path, limits: Limits, lab: Lab) -> None:
        """Raises CallError if the file or folder holds no program, or this machine cannot run it."""
        self.nodes = self.steps = 0
        self._lab = lab
        while submission.is_dir() and len(children := list_children(submission)) == 1:
            if children[0].is_symlink() or not children[0].is_dir():
                break
            submission = children[0]  # an archive of a folder has that folder at its top
        self._submission, self._file, self._limits = submission, _find_main_file(submission), limits
        self._python = None
        if self._file.suffix.lower() == ".py":  # the files beside a single file may be other students'
            self._python = read_program(self._file, neighbours=submission.is_dir())
        else:
            require_interpreters(self._file, limits)
        self._processes: _Processes | None = None
        self._simulators: dict[int, ChildProcess] = {}
        self._views: dict[tuple[int, Any], Any] = {}
        self._cleanup = ExitStack()
        self.deadline = time.monotonic() + REPLIES_PER_SOLUTION * limits.reply_s

    def configure(self, names: Sequence[str], options: Sequence[Mapping[str, Any]]) -> None:
        """Prepare a cluster of named nodes. The solution runs the first ones: one for each item of `options`."""
        if self._processes is None:
            self._processes = _Processes(self._file, self._prepare_folder)
        self.nodes, self._views = len(options), {}
        self._processes.configure(names, options)
        for me in range(self.nodes):  # a runtime may take longer to start than a handler is allowed to
            self.run(me, [])

    def run(self, me: int, events: Sequence[Event]) -> Transition:
        """Boot a fresh node, give it the events, and return its last transition."""
        return self._normalise(me, self._get_processes().run(me, events))

    def resume(self, me: int, snapshot: Any, event: Event) -> Transition:
        """Give one event to a node that is restored from a snapshot."""
        return self._normalise(me, self._get_processes().resume(me, snapshot, event))

    def read_fields(self, me: int, snapshot: Any) -> Any:
        """Return the fields of a Python solution's node in a snapshot, as texts."""
        return self._get_processes().read_fields(me, snapshot)

    def format_message(self, message: Any) -> str | None:
        """Return a message as a solution in Python prints it, and None if the solution has no class for it."""
        text = self._get_processes().format_message(message) if self.is_python else None
        return text if isinstance(text, str) and text.isprintable() else None

    @property
    def is_python(self) -> bool:
        """True for a solution in Python."""
        return self._python is not None

    def start_simulator(self, index: int, lab_file: Path | None) -> ChildProcess:
        """Return a process that simulates a Python solution in place. It gets a copy of a lecturer's lab."""
        if index not in self._simulators or not self._simulators[index].running:
            cls = type(self._lab)
            modules = {} if lab_file is None else read_program(lab_file, is_answer=False).sources
            place = cls.__module__ if lab_file is None else f"lab/{lab_file.name}"
            files = {f"lab/{name}.py": text.encode() for name, text in modules.items()}
            files["schedulers.so"] = build_schedulers().read_bytes()  # another user may not read the cache
            # It does the work of a whole cluster.
            limits = evolve(self._limits, cpu_s=MAX_BOUNDED_NODES * self._limits.cpu_s)
            command = self._prepare_python(limits, files, lab=f"{place}:{cls.__name__}")
            self._simulators[index] = ChildProcess(command)
            self._cleanup.callback(self._simulators[index].kill)
        return self._simulators[index]

    def close(self) -> None:
        """Kill the processes, and remove their folders."""
        if self._processes is not None:
            self._processes.close()
        self._cleanup.close()

    def _get_processes(self) -> _Processes:
        assert self._processes is not None
        if time.monotonic() > self.deadline:
            raise timeout_error(f"its {REPLIES_PER_SOLUTION * self._limits.reply_s:g} s for all checks")
        return self._processes

    def _normalise(self, me: int, transition: Transition) -> Transition:
        """Drop the claims that a lab does not read. A view may show more than the fingerprint, so the first stands."""
        if transition.fingerprint is NO_FINGERPRINT:
            raise CallError(
                "exercise/broken-program",
                f"an answer of `{self._file.name}` has no `fingerprint`",
                instead="Give a string that covers the node's whole state. The grader's searches need it.",
            )
        self.steps = self._get_processes().steps
        view = self._views.setdefault((me, transition.fingerprint), transition.view)
        return evolve(transition, view=view, timers=(), operations=(), may_restart=True)

    def _prepare_folder(self) -> str:
        """Fill a new folder for one process, and return its command."""
        if self._python is not None:
            return self._prepare_python(self._limits, {})
        folder = self._create_folder()
        if self._submission.is_dir():
            shutil.copytree(self._submission, folder, symlinks=True, dirs_exist_ok=True)
        else:
            shutil.copy(self._file, folder)
        interpreter = ["node"] if self._file.suffix.lower() in JAVASCRIPT else []
        return limit_command([*interpreter, f"./{self._file.name}"], folder, self._limits)

    def _prepare_python(self, limits: Limits, files: Mapping[str, bytes], **settings: str) -> str:
        assert self._python is not None
        setup = {
            "sources": self._python.sources,
            "main": self._python.main,
            "call_cpu_s": limits.call_cpu_s,
            "names": [self._lab.fired_timers, self._lab.grader_messages],
        }
        folder = self._create_folder()
        for name, data in {**files, "solution.json": json.dumps(setup | settings).encode()}.items():
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_bytes(data)
        return limit_command(module_command("checker.teaching.host", "solution.json"), folder, limits)

    def _create_folder(self) -> Path:
        scratch = TemporaryDirectory(prefix="quorate-submission-", ignore_cleanup_errors=True)
        return Path(self._cleanup.enter_context(scratch))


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
    # The main file is the one that imports the others.
    if len(programs) > 1 and all(file.suffix.lower() == ".py" for file in programs):
        programs = [file for file in programs if len(read_program(file).sources) == len(programs)]
    if len(programs) != 1:
        what = (
            f"`{submission}` is not one program"
            if submission.exists()
            else f"there is no file `{submission}`"
        )
        raise CallError("exercise/no-file", what, instead=_FORMS)
    size = sum(file.lstat().st_size for file in (submission.rglob("*") if is_folder else files))
    if size > MAX_PROGRAM_BYTES:
        what = f"`{submission}` is larger than {MAX_PROGRAM_BYTES >> 20} MB"
        raise CallError("exercise/no-file", what, instead="Leave out what the program does not need to run.")
    return programs[0]
