"""Runs a student's program within limits on time, memory and files, in a scratch folder with a clean environment.

The limits contain accidents and ordinary cheating. They are not a sandbox: the program runs as the grader's user.
"""

from __future__ import annotations

import json
import shlex
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from attrs import frozen

if TYPE_CHECKING:
    from checker.implementations.child_process import ChildProcess


@frozen
class Limits:
    """The resources of one submission.

    `cpu_s` is the processor time of a process, and `call_cpu_s` that of one call into the submission. `reply_s` is the
    wall-clock time to wait for one reply; it only ends a program that sleeps, so it is generous.
    """

    cpu_s: int = 30
    call_cpu_s: float = 2
    reply_s: float = 20
    memory_mib: int = 512
    file_mib: int = 8


DEFAULT_LIMITS = Limits()


def limit_command(
    command: Sequence[str], folder: Path, limits: Limits, environment: Mapping[str, str] | None = None
) -> str:
    """Return a command line for `ChildProcess` that runs `command` in `folder`, within the limits.

    The program gets the grader's PATH and the variables in `environment`, and none of the grader's others.
    """
    settings = {
        "folder": str(folder),
        "environment": dict(environment or {}),
        "limits": {
            "RLIMIT_CPU": limits.cpu_s,
            "RLIMIT_DATA": limits.memory_mib
            << 20,  # not RLIMIT_AS: Go and Java reserve far more than they use
            "RLIMIT_FSIZE": limits.file_mib << 20,
            "RLIMIT_CORE": 0,
        },
    }
    launcher = Path(__file__).with_name("limited_launcher.py")
    return shlex.join([sys.executable, "-I", "-S", str(launcher), json.dumps(settings), *command])


@contextmanager
def start_limited(command: Sequence[str], limits: Limits) -> Iterator[ChildProcess]:
    """Run a command in a new scratch folder. Afterwards, kill its process group and remove the folder."""
    from checker.implementations.child_process import ChildProcess  # the browser has no processes

    with TemporaryDirectory(prefix="quorate-submission-", ignore_cleanup_errors=True) as folder:
        child = ChildProcess(limit_command(command, Path(folder), limits))
        try:
            yield child
        finally:
            child.kill()
