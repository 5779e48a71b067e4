"""Chooses the tests of `pytest --quick`, and writes `tests/quick.txt`: those that are likely to notice most faults in their time.

    python -m tests.choose_quick                  takes about a quarter of an hour
    python -m tests.choose_quick --ran FOLDER     keeps what the tests ran, for the next time and for `tests/seeded_faults.py`

The default tests run once with probes, which tell the blocks of the source that each test runs (`tests/probes.py`).  A test is worth
the possible faults in its blocks (`tests/small_faults.py`), and less for each chosen test that runs them too.  The test with the
best worth per second is chosen next.  Probes take time, so the first choice is larger, and runs again to be measured without them.
"""

from __future__ import annotations

import heapq
import json
import tempfile
from argparse import ArgumentParser
from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from pathlib import Path

from tests.costs import MEASURED, file_of, function_of
from tests.probed_runs import Coverage, copied, faults_by_room, pytest, record, tests_of
from tests.probes import ROOT, block_of

LIST = "tests/quick.txt"
BUDGET_S = 63
"""Processor time of the quick tests, with the import of their files."""
ROUNDS = (2.5, 1.3)
"""The choices that are measured, as multiples of the budget.  A test costs more if none before has filled a cache for it."""
LEAST_S = 0.003
"""What pytest spends on a test."""
FOREIGN = 0.3
"""How much a test of another room counts for a block: it asserts something else."""
UNSEEN = 0.15
"""The share of the faults that only one function among the tests of their room notices, though many run the block."""

Places = Mapping[str, Mapping[str, float]]
"""For each test the places of the source that it looks at, and how closely."""


def places_of(coverage: Coverage) -> tuple[Places, Mapping[str, float]]:
    """What each test looks at, and how likely a fault is in each place.

    A place is a block, or a function of the tests for what it alone asserts.  C and specs have no probes, and so no blocks.
    """
    places: dict[str, dict[str, float]] = {test: {function_of(test): 1} for test in coverage.cost_s}
    likely: dict[str, float] = defaultdict(float)
    for faults in faults_by_room().values():
        each, rooms = len(faults) ** -0.5, tests_of(faults[0].file)
        probed = [one for one in faults if one.file.endswith(".py") and not one.file.startswith("specs/")]
        for block, count in Counter(block_of(one.file, one.line) or "" for one in probed).items():
            likely[block] += count * each
            for test in places.keys() & coverage.by_block.get(block, ()):
                places[test][block] = 1 if test.startswith(rooms) else FOREIGN
        functions = {function_of(test) for test in places if test.startswith(rooms)}
        for function in functions:
            likely[function] += (len(faults) - (1 - UNSEEN) * len(probed)) * each / len(functions)
    return places, likely


def chosen(
    places: Places, likely: Mapping[str, float], cost_s: Mapping[str, float], budget_s: float
) -> list[str]:
    """The tests for a budget.  `cost_s` has the tests that may be chosen, and what the first test of a file costs besides."""
    looks: dict[str, float] = defaultdict(float)
    found: list[str] = []
    files: set[str] = set()

    def price(test: str) -> float:
        return max(LEAST_S, cost_s[test]) + (0 if file_of(test) in files else cost_s.get(file_of(test), 0))

    def rank(test: str) -> tuple[float, str]:
        """A fault escapes n looks once in n + 1 times."""
        gains = (
            likely.get(at, 0) * more / (1 + looks[at]) / (1 + looks[at] + more)
            for at, more in places[test].items()
        )
        return -sum(gains) / price(test), test

    left = places.keys() & cost_s.keys()
    queue = sorted(map(rank, left))
    while queue:
        _, test = heapq.heappop(queue)
        if test not in left or price(test) > budget_s:
            continue
        if queue and (now := rank(test)) > queue[0]:  # other tests have taken a part of its worth
            heapq.heappush(queue, now)
            continue
        budget_s -= price(test)
        found.append(test)
        left.remove(test)
        for at, more in places[test].items():
            looks[at] += more
        if file_of(test) not in files:
            files.add(file_of(test))
            for other in [other for other in left if file_of(other) == file_of(test)]:
                heapq.heappush(queue, rank(other))
    return sorted(found)


def write(tree: Path, tests: Collection[str]) -> None:
    """Let these be the quick tests of a tree."""
    (tree / LIST).write_text("".join(f"{test}\n" for test in tests), encoding="utf-8")


def measured(tree: Path, tests: Collection[str]) -> dict[str, float]:
    """What some tests cost in a fresh tree, and their files; those that fail are left out."""
    write(tree, tests)
    file = tree / ".outside/costs"
    pytest(tree, "--quick", "-p", "tests.costs", **{MEASURED: str(file)})
    return dict(json.loads(file.read_text(encoding="utf-8")))


def main() -> None:
    """Record, choose, measure, and choose again."""
    parser = ArgumentParser(description="Chooses the tests of `pytest --quick`.")
    parser.add_argument("--ran", type=Path, metavar="FOLDER")
    parser.add_argument("--workers", type=int, default=2)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="choose-quick-") as name:
        ran = (options.ran or Path(name)) / "default"
        if not ran.exists():
            record([copied(Path(name, str(worker))) for worker in range(options.workers)], ran)
        coverage = Coverage.recorded(ran)
        places, likely = places_of(coverage)
        cost_s = coverage.cost_s
        for times in ROUNDS:
            tests = chosen(places, likely, cost_s, times * BUDGET_S)
            print(f"measuring {len(tests):,} tests", flush=True)
            cost_s = measured(copied(Path(name, str(times))), tests)
            print(f"they take {sum(cost_s.values()):.0f} s", flush=True)
    tests = chosen(places, likely, cost_s, BUDGET_S)
    write(ROOT, tests)
    print(f"{LIST} has {len(tests):,} tests")


if __name__ == "__main__":
    main()
