"""Our prover, measured from outside: `quorate prove` as a command that prints JSON.

A row is made only where the command came to the verdict that is expected; of a broken variant also the
length of the counterexample, which breadth-first search knows.  What was not decided within `LIMIT_S` is
a row that says so.  Each round has a seed of its own: no figure may rest on luck.
"""

import json
import sys
from pathlib import Path
from typing import Any, Literal

from attrs import frozen

from tests.benchmarks.measure import WrongResult, measured

ROOT = Path(__file__).resolve().parents[3]

LIMIT_S = 600
"""The most seconds for one command."""

OPEN = ("unknown", "bounded", "exhaustive")
"""The prefixes of the verdicts that leave a proof undecided."""

PROVED = "proved for this size"
VIOLATED = "violated"


@frozen
class ProofRun:
    """One measured proof: its outcome, its own time, and the cost of the whole process."""

    outcome: str
    queries: int
    seconds: float
    wall_s: float
    cpu_s: float
    peak_bytes: int


@frozen
class Proving:
    """`quorate prove` on one model. With `steps`, it looks for a violation of `property` of that length."""

    spec: str
    constants: str
    method: Literal["induction", "bmc"]
    properties: tuple[str, ...]
    steps: int | None = None

    @property
    def model(self) -> str:
        words = [self.spec, self.constants]
        return ", ".join(word for word in words if word)

    def run(self, seed: int, cache: Path) -> ProofRun:
        """Run the proof or refutation once. Raises `WrongResult` on an unexpected outcome."""
        options = {
            "induction": ["--method", "induction"],
            "bmc": ["--method", "bmc", "--depth", str((self.steps or 0) + 1)],
        }[self.method]
        options += [word for pair in self.constants.split() for word in ("-c", pair)]
        options += [word for name in self.properties for word in ("--property", name)]
        options += ["--seed", str(seed), "--timeout", str(LIMIT_S), "--format", "json"]
        completed = measured(
            [sys.executable, "-m", "checker", "prove", self.spec, "--no-cache", *options],
            cwd=ROOT,
            env={"QUORATE_CACHE": str(cache / "compiled")},
        )
        try:
            result: dict[str, Any] = json.loads(completed.output)
        except json.JSONDecodeError:
            raise WrongResult(
                f"{self.model}: exit {completed.exit_code}\n{completed.output}{completed.errors}"
            ) from None
        return ProofRun(
            self.checked(result),
            result["proof"]["queries"],
            result["seconds"],
            completed.wall_s,
            completed.cpu_s,
            completed.peak_bytes,
        )

    def checked(self, result: dict[str, Any]) -> str:
        """The outcome, for the table."""
        expected = PROVED if self.steps is None else VIOLATED
        props = [prop for prop in result["properties"] if prop["title"] in self.properties]
        for prop in props:
            if prop["verdict"].startswith(OPEN):
                return f"not decided, {prop['title']}: {prop['evidence']}"
            if prop["verdict"] != expected:
                raise WrongResult(f"{self.model}: {prop['title']} is {prop['verdict']}, {prop['evidence']}")
        if self.steps is not None:
            lengths = [len(prop["trace"]["steps"]) - 1 for prop in props]
            if lengths != [self.steps]:
                raise WrongResult(f"{self.model}: {lengths} steps, where {self.steps} is shortest")
            return f"violated in {self.steps} steps"
        return f"proved, {len(result['proof']['invariant'])} conjuncts"
