"""The sections on large searches and on changes make rows of right results, and of nothing else."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.benchmarks import changes, large
from tests.benchmarks.expected import two_phase
from tests.benchmarks.measure import Run, WrongResult


def test_a_ratio_compares_the_runs_of_one_round(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A slow round counts for both sides.  Checkpoints are a share of their own search."""
    seconds = {"in memory": [30.0, 2.0, 1.0], "`--disk`, a tenth of the memory": [60.0, 8.0, 3.0]}

    def run(way: large.Way, rms: int, cache: Path) -> tuple[Run, float]:
        took = seconds.get(way.name, [1.0]).pop()
        return Run(two_phase(rms), took, took + 1, 5_000_000), took / 50

    monkeypatch.setattr(large.Way, "run", run)
    lines = large.section(tmp_path, runs=3, quick=True)
    assert "| `--disk`, a tenth of the memory | 2 | 8.0 | 9.0 | in memory | 3.00 | 2.0% | 5 |" in lines


@pytest.mark.slow
def test_a_search_that_runs_out_of_memory_is_no_row(tmp_path: Path) -> None:
    with pytest.raises(WrongResult, match="did not finish"):
        large.Way("too small", 1, ("--memory", "0.001")).run(7, tmp_path)


@pytest.mark.slow
def test_a_command_with_another_exit_code_is_no_row() -> None:
    with pytest.raises(WrongResult, match="exit 2"):
        changes.Command("diff no-such-spec", 1).run()
