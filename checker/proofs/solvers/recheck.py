"""Recheck an SMT-LIB query with an independent solver in a subprocess.

If that solver crashes or hangs, the answer is "unknown" with a reason; this process is unaffected.
"""

from __future__ import annotations

import importlib.util
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Literal

from attrs import frozen

from checker.installation.processes import module_command
from checker.installation.requirements import install_advice
from checker.lang.errors import CallError
from checker.proofs.solvers.deadlines import Stopwatch
from checker.proofs.solvers.runner import OUT_OF_MEMORY
from checker.proofs.solvers.solver import Status

SolverName = Literal["cvc5", "z3"]
DEFAULT_MEMORY_MB = 4000
_ANSWERS: dict[str, Status] = {"sat": "sat", "unsat": "unsat", "unknown": "unknown"}


@frozen
class RecheckAnswer:
    """A solver's answer for one file. `reason` explains an "unknown".

    `unlimited` says why the solver had no memory limit, on systems that cannot set one.
    """

    solver: str
    version: str
    status: Status
    seconds: float
    reason: str = ""
    unlimited: str = ""


def require_solver(name: SolverName) -> None:
    """Raise CallError if the solver's package is not installed."""
    if importlib.util.find_spec(name) is not None:
        return
    raise CallError(
        "prove/no-solver",
        f"the solver {name} is not installed",
        why="Rechecking a proof runs every query through this second solver.",
        instead=install_advice("cvc5" if name == "cvc5" else "core"),
    )


def recheck(
    file: Path,
    solver: SolverName = "cvc5",
    *,
    seed: int = 1,
    timeout_s: float | None = None,
    memory_mb: int = DEFAULT_MEMORY_MB,
    stopped: Callable[[], bool] | None = None,
) -> RecheckAnswer:
    """Run a solver on the single query in a file. Raises CallError if the solver is not installed."""
    require_solver(solver)
    watch = Stopwatch(timeout_s, stopped)
    command = module_command("checker.proofs.solvers.runner", solver, str(seed), str(memory_mb), str(file))
    with subprocess.Popen(  # noqa: S603 -- runs our own module with the current interpreter
        command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, start_new_session=True
    ) as process:
        try:
            reason = _wait(process, watch)
        finally:
            process.kill()
        assert process.stdout is not None
        first, _, output = process.stdout.read().partition("\n")
        version, _, unlimited = first.partition("\t")
        code = process.wait()
    status, explanation = _parse_outcome(code, output.strip(), memory_mb)
    if reason:
        status, explanation = "unknown", reason
    return RecheckAnswer(solver, version, status, watch.seconds, explanation, unlimited)


def _wait(process: subprocess.Popen[str], watch: Stopwatch) -> str:
    """Wait for the process to exit, or return early with the reason to stop."""
    while process.poll() is None:
        reason = watch.reason_to_stop()
        if reason:
            return reason
        time.sleep(min(watch.poll_interval(), 0.01))
    return ""


def _parse_outcome(code: int, output: str, memory_mb: int) -> tuple[Status, str]:
    """Derive the status and its reason from the exit code and output of the solver process."""
    if code == OUT_OF_MEMORY or "memory" in output or "bad_alloc" in output:
        return "unknown", f"memory: more than {memory_mb} MB"
    if code < 0:
        return "unknown", f"the solver was killed by signal {-code}; it was allowed {memory_mb} MB"
    if code > 0:
        return "unknown", f"the solver ended with exit code {code}"
    first, _, rest = output.partition(" ")
    if first not in _ANSWERS or (rest and first != "unknown"):
        return "unknown", f"unexpected solver output: {output or 'nothing'}"
    return _ANSWERS[first], (rest or "it gave no reason") if first == "unknown" else ""
