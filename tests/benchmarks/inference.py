"""The section on lemma inference: proofs for any size of protocols that have no lemmas.

The search may be tuned on the protocols in `tuning`, but not on those in `held_out`, so the halves are reported
separately. Each round has another seed.
"""

import json
import math
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from statistics import median

from attrs import frozen

from tests.benchmarks.measure import Process, WrongResult, measured
from tests.benchmarks.peers.any_size_provers import PROVED
from tests.benchmarks.peers.prover import ROOT, VIOLATED
from tests.benchmarks.table import NOTHING, head, row

FOLDER = Path(__file__).resolve().parent
HALVES = ("tuning", "held_out")

LIMIT_S = 120
"""The `--timeout` of each proof."""

KILL_S = LIMIT_S + 15
"""When a command that overruns its timeout is killed."""


@frozen
class Attempt:
    """One measured command. `lemmas` counts the inferred lemmas."""

    verdict: str
    lemmas: int
    wall_s: float
    cpu_s: float

    @property
    def proved(self) -> bool:
        return self.verdict == PROVED


def list_protocols(half: str) -> list[Path]:
    """List the spec files of one half."""
    return sorted((FOLDER / half).glob("*.py"))


def section(cache: Path, *, runs: int, quick: bool) -> list[str]:
    """Measure the protocols, or only one if `quick`, and format the tables."""
    paths = [path for half in HALVES for path in list_protocols(half)]
    if quick:
        paths = [FOLDER / "tuning" / "lock_server.py"]
    attempts: dict[Path, list[Attempt]] = {path: [] for path in paths}
    for seed in range(runs):
        for path in paths:
            attempt = prove(path, seed, cache)
            attempts[path].append(attempt)
            print(
                f"round {seed + 1}: {path.stem}, {attempt.verdict}, {attempt.wall_s:.1f} s", file=sys.stderr
            )
    return [*format_protocols(attempts), "", *format_halves(attempts)]


def prove(path: Path, seed: int, cache: Path) -> Attempt:
    """Run one proof. Deadlock freedom is left out, because many of the protocols terminate."""
    options = ["--any-size", "--no-deadlock", "--seed", str(seed), "--timeout", str(LIMIT_S)]
    process = measured(
        [sys.executable, "-m", "checker", "prove", path, "--no-cache", *options, "--format", "json"],
        cwd=ROOT,
        env={"QUORATE_CACHE": str(cache / "compiled")},
        limit_s=KILL_S,
    )
    return Attempt(*read_verdict(path, process), process.wall_s, process.cpu_s)


def read_verdict(path: Path, process: Process) -> tuple[str, int]:
    """Return the verdict on the safety properties and the number of lemmas. Raise WrongResult on a violation."""
    if process.wall_s >= KILL_S:
        return "timeout", 0
    if process.exit_code == 2:
        return "refused", 0
    if process.exit_code not in (0, 1, 3) or not process.output:
        return f"crashed, exit {process.exit_code}", 0
    result = json.loads(process.output)
    if violated := [prop["name"] for prop in result["properties"] if prop["verdict"] == VIOLATED]:
        raise WrongResult(f"{path}: {violated[0]} is violated")
    if {prop["verdict"] for prop in result["properties"] if prop["kind"] in ("always", "step")} != {PROVED}:
        return "unknown", 0
    proof = result["proof"]
    lemmas = len(proof["found"])
    if fixed := sorted(result["constants"].keys() - {*proof["any_size"], *proof["any_bound"]}):
        return f"only for fixed {', '.join(fixed)}", lemmas
    return "only within bounds" if proof["bounds"] else PROVED, lemmas


def format_protocols(attempts: Mapping[Path, Sequence[Attempt]]) -> list[str]:
    """Format a row for each protocol, with medians over rounds."""
    lines = head(["half", "protocol", "verdict", "lemmas", "command, s", "CPU, s"])
    for path, rounds in attempts.items():
        lemmas = [attempt.lemmas for attempt in rounds if attempt.proved]
        cells = [
            "; ".join(dict.fromkeys(attempt.verdict for attempt in rounds)),
            f"{median(lemmas):g}" if lemmas else NOTHING,
            f"{median(attempt.wall_s for attempt in rounds):.1f}",
            f"{median(attempt.cpu_s for attempt in rounds):.1f}",
        ]
        lines.append(row([path.parent.name, path.stem, *cells]))
    return lines


def format_halves(attempts: Mapping[Path, Sequence[Attempt]]) -> list[str]:
    """Format a row for each half. A protocol that fails in any round counts as infinitely slow."""
    lines = head(["half", PROVED, "median of all, s", "median of the proved, s"])
    for half in HALVES:
        seconds = [_time_to_proof(rounds) for path, rounds in attempts.items() if path.parent.name == half]
        proved = [time for time in seconds if time < math.inf]
        if seconds:
            count = f"{len(proved)} of {len(seconds)}"
            lines.append(row([half, count, _format_median(seconds), _format_median(proved)]))
    return lines


def _time_to_proof(rounds: Sequence[Attempt]) -> float:
    if all(attempt.proved for attempt in rounds):
        return median(attempt.wall_s for attempt in rounds)
    return math.inf


def _format_median(seconds: Sequence[float]) -> str:
    return f"{median(seconds):.1f}" if seconds and median(seconds) < math.inf else NOTHING
