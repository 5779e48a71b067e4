"""Provers for any number of nodes, each measured as a whole command: ours, Ivy and mypyvy.

A run counts only where the prover says that everything it was asked holds.  The models of Ivy and mypyvy lie in folders
of these names.  Each run has a seed, which every prover hands to Z3.
"""

import json
import os
import shutil
import sys
from pathlib import Path
from typing import Any, Protocol

from attrs import define, frozen

from tests.benchmarks.measure import Process, Unavailable, WrongResult, measured, run_build_step
from tests.benchmarks.peers.prover import LIMIT_S, ROOT

BENCHMARKS = Path(__file__).resolve().parents[1]
PROVED = "proved for any size"

IVY = "ms-ivy==1.8.26"
IVY_PYTHON = "python3.10"
"""This release of Ivy has wheels for no other Python, and no source."""

TIMED = """
import atexit, runpy, sys, time
from checker.proofs.solvers.deadlines import SolverThread
seconds, made = [0.0], SolverThread.__init__
def timed(self, work, interrupt):
    def timed_work():
        began = time.perf_counter()
        try:
            return work()
        finally:
            seconds.append(time.perf_counter() - began)
    made(self, timed_work, interrupt)
SolverThread.__init__ = timed
atexit.register(lambda: print(max(seconds), file=sys.stderr))
runpy.run_module("checker", run_name="__main__")
"""
"""The command `quorate`, which ends by telling the seconds of its slowest query: its report has only their sums."""


@frozen
class Proof:
    """One measured proof: the cost of the whole process, and of the slowest query where that is known."""

    wall_s: float
    cpu_s: float
    slowest_s: float | None = None


@frozen
class Case:
    """A library protocol and its safety property."""

    spec: str
    safety: str


class Prover(Protocol):
    """A prover that can be measured."""

    @property
    def name(self) -> str:
        """The name shown in the table."""
        ...

    def prove(self, case: Case, seed: int) -> Proof:
        """Prove once; `WrongResult` unless all is proved."""
        ...


@frozen
class Ours:
    """`quorate prove --any-size`, for all properties if `everything` is set, otherwise only for safety."""

    cache: Path
    everything: bool
    name: str = "Quorate"

    def prove(self, case: Case, seed: int) -> Proof:
        options = [] if self.everything else ["--property", case.safety, "--no-deadlock"]
        options += ["--seed", str(seed), "--timeout", str(LIMIT_S), "--format", "json"]
        completed = measured(
            [sys.executable, "-c", TIMED, "prove", "--no-cache", case.spec, "--any-size", *options],
            cwd=ROOT,
            env={"QUORATE_CACHE": str(self.cache / "compiled")},
        )
        try:
            result = json.loads(completed.output)
        except json.JSONDecodeError:
            raise WrongResult(
                f"{case.spec}: exit {completed.exit_code}\n{completed.output}{completed.errors}"
            ) from None
        require_proved(case, result)
        return Proof(completed.wall_s, completed.cpu_s, float(completed.errors.split()[-1]))


def require_proved(case: Case, result: dict[str, Any]) -> None:
    """`WrongResult` unless a result proves for any size the safety property, and all else that induction can prove."""
    by_title = {candidate["title"]: candidate for candidate in result["properties"]}
    if case.safety not in by_title:
        raise WrongResult(f"{case.spec}: the result says nothing of {case.safety}")
    for name, prop in by_title.items():
        if prop["kind"] != "sometimes" and not name.endswith(".fairness") and prop["verdict"] != PROVED:
            raise WrongResult(f"{case.spec}: {name} is {prop['verdict']}, {prop['evidence']}")


@define
class Peer:
    """Another prover: where its models lie, and the last line that it prints when all invariants are inductive."""

    name: str
    suffix: str
    success: str

    def build(self, cache: Path) -> None:
        """Make it ready to run; `Unavailable` if that cannot be."""
        raise NotImplementedError

    def command(self, model: Path, seed: int) -> list[str | Path]:
        """The command that checks a model in the current folder."""
        raise NotImplementedError

    def model(self, case: Case) -> Path:
        """This prover's model of a protocol."""
        return BENCHMARKS / self.name.lower() / f"{case.spec.replace('-', '_')}{self.suffix}"

    def check(self, model: Path, seed: int) -> Process:
        """Run the prover on a model, without checking the outcome."""
        return measured(self.command(Path(model.name), seed), cwd=model.parent)

    def accepts(self, done: Process) -> bool:
        """True if everything is proved. The exit code is not enough: mypyvy exits with 0 when Z3 gives up."""
        return done.exit_code == 0 and done.output.strip().splitlines()[-1:] == [self.success]

    def prove(self, case: Case, seed: int) -> Proof:
        process = self.check(self.model(case), seed)
        if not self.accepts(process):
            raise WrongResult(f"{self.name} does not prove {case.spec}:\n{process.output}{process.errors}")
        return Proof(process.wall_s, process.cpu_s)


@define
class Ivy(Peer):
    """`ivy_check`: the one that IVY_CHECK names, the one on the PATH, or one that pip installs in the cache."""

    name: str = "Ivy"
    suffix: str = ".ivy"
    success: str = "OK"
    program: Path = Path()

    def find(self, cache: Path) -> Path | None:
        """The path of the program, if it is already installed."""
        if given := os.environ.get("IVY_CHECK"):
            return _program(given, "IVY_CHECK")
        found = shutil.which("ivy_check") or shutil.which(cache / "ivy" / "bin" / "ivy_check")
        return None if found is None else Path(found).absolute()

    def build(self, cache: Path) -> None:
        self.program = self.find(cache) or self._installed(cache.absolute())

    @staticmethod
    def _installed(cache: Path) -> Path:
        remedy = f"put `{IVY_PYTHON}` on the PATH, or install `{IVY}` and set IVY_CHECK to its `ivy_check`"
        if (python := shutil.which(IVY_PYTHON)) is None:
            raise Unavailable(f"there is no `ivy_check`, and no Python 3.10 to install it with; {remedy}")
        try:
            run_build_step([python, "-m", "venv", cache / "ivy"], cwd=cache)
            run_build_step([cache / "ivy" / "bin" / "pip", "install", "--quiet", IVY], cwd=cache)
        except Unavailable as reason:
            raise Unavailable(f"there is no `ivy_check`, and {reason}; {remedy}") from None
        return cache / "ivy" / "bin" / "ivy_check"

    def command(self, model: Path, seed: int) -> list[str | Path]:
        return [self.program, f"seed={seed}", model]


@define
class Mypyvy(Peer):
    """`mypyvy verify`, from the checkout that MYPYVY names, run by MYPYVY_PYTHON or else by this Python."""

    name: str = "mypyvy"
    suffix: str = ".pyv"
    success: str = "all ok!"
    program: tuple[Path, ...] = ()

    def build(self, cache: Path) -> None:
        checkout = os.environ.get("MYPYVY")
        script = Path(checkout or "").absolute() / "src" / "mypyvy.py"
        if not checkout or not script.is_file():
            wrong = f"there is no {script}" if checkout else "MYPYVY is not set"
            raise Unavailable(f"{wrong}; set MYPYVY to a checkout of https://github.com/wilcoxjay/mypyvy")
        self.program = (_program(os.environ.get("MYPYVY_PYTHON") or sys.executable, "MYPYVY_PYTHON"), script)
        try:
            run_build_step([*self.program, "--help"], cwd=cache)
        except Unavailable as reason:
            raise Unavailable(f"{reason}; set MYPYVY_PYTHON to a Python that has what mypyvy needs") from None

    def command(self, model: Path, seed: int) -> list[str | Path]:
        return [*self.program, "verify", "--seed", str(seed), model]


def _program(name: str, variable: str) -> Path:
    """The program that an environment variable names."""
    if (path := shutil.which(name)) is None:
        raise Unavailable(f"{variable} is {name}, which is no program; correct it, or unset it")
    return Path(path).absolute()
