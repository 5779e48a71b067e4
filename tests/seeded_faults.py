"""Puts small faults into the source, one at a time, and says which tests notice: a measure of `pytest --quick`.

    python -m tests.seeded_faults                          100 faults, drawn from seed 1
    python -m tests.seeded_faults --seed 7 --faults 20     other ones
    python -m tests.seeded_faults --only checker/lang      in one folder
    python -m tests.seeded_faults --ran FOLDER             keep what the tests ran, for the next time

The quick tests and the default tests run once, to find out which lines each of them runs (`tests/probes.py`).  Each fault is then tried in a
copy of the tree: on the quick tests that run its line, and if they pass, on the other default tests that do.  A fault that only these
notice is a gap of the quick tests.  A fault that they miss too is a missing test, one for the slow tests, dead code, or no fault.
"""

from __future__ import annotations

import json
import sys
import tempfile
from argparse import ArgumentParser
from collections import Counter
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from itertools import accumulate
from pathlib import Path
from random import Random

from attrs import asdict, frozen

from tests.fault_runner import ENDLESS, WORK
from tests.probed_runs import Coverage, copied, faults_by_room, pytest, record, tests_of
from tests.probes import COLLECTION, ROOT, block_of
from tests.small_faults import Fault

TRIED_S = 45
"""Processor time of the tests that a fault is tried on, in each of both rounds."""
DRIVERS = {
    "checker/native/cycles/": "checker/native/cycles/search.py",
    "checker/native/runtime/graph": "checker/native/graph.py",
    "checker/native/runtime/": "checker/native/engine.py",
}
"""C has no probes: the tests that run this Python run the C too."""


def reaching(coverage: Coverage, fault: Fault) -> list[str]:
    """The tests that a fault is tried on: those of its room first, then the cheapest."""
    rooms, cost_s = tests_of(fault.file), coverage.cost_s
    if not fault.file.endswith(".py"):
        driver = next(file for part, file in DRIVERS.items() if fault.file.startswith(part))
        found = {
            test for block, tests in coverage.by_block.items() if block.startswith(driver) for test in tests
        }
    elif fault.file.startswith("specs/"):
        found = {test for test in cost_s if names(test.partition("::")[0], Path(fault.file).stem)}
    else:
        found = {*coverage.by_block.get(block_of(fault.file, fault.line) or COLLECTION, ())}
        if COLLECTION in found:  # runs once in a process
            found |= {test for test in cost_s if test.startswith(rooms)}
    ordered = sorted(found - {COLLECTION}, key=lambda test: (not test.startswith(rooms), cost_s[test], test))
    total = accumulate(cost_s[test] for test in ordered)
    return [test for test, so_far in zip(ordered, total, strict=True) if so_far < TRIED_S]


@cache
def names(file: str, word: str) -> bool:
    """Whether a file of tests names a module."""
    return word in (ROOT / file).read_text(encoding="utf-8")


@frozen
class Found:
    """Which tests notice a fault: `quick`, `default` or `nothing`; and the first that fails."""

    by: str
    fault: Fault
    test: str = ""


def noticed(tree: Path, trials: Mapping[Fault, Sequence[str]], *arguments: str) -> dict[Fault, str | None]:
    """The first test that notices each fault, of those whose names begin as listed."""
    if not any(trials.values()):
        return dict.fromkeys(trials)
    work = tree / ".outside" / "faults"
    lines = [json.dumps([asdict(fault), beginnings]) for fault, beginnings in trials.items()]
    work.write_text("\n".join(lines), encoding="utf-8")
    answers = work.with_suffix(".found")
    answers.unlink(missing_ok=True)
    files = {begins.partition("::")[0] for beginnings in trials.values() for begins in beginnings}
    pytest(tree, *arguments, "-p", "tests.fault_runner", *sorted(files), **{WORK: str(work)})
    if not answers.exists():
        raise SystemExit((tree / ".outside/log").read_text(encoding="utf-8"))
    found = map(json.loads, answers.read_text(encoding="utf-8").splitlines())
    return dict.fromkeys(trials) | {Fault(**fault): test for fault, test in found}


def tried(tree: Path, faults: Sequence[Fault], quick: Coverage, default: Coverage) -> list[Found]:
    """Try faults on the quick tests, then those that are left on the other default tests."""
    by_quick = noticed(tree, {fault: reaching(quick, fault) for fault in faults}, "--quick")
    others = Coverage(
        {test: cost for test, cost in default.cost_s.items() if test not in quick.cost_s},
        {
            block: [test for test in tests if test not in quick.cost_s]
            for block, tests in default.by_block.items()
        },
    )
    by_default = noticed(tree, {fault: reaching(others, fault) for fault in faults if not by_quick[fault]})
    found = [Found("quick", fault, test) for fault, test in by_quick.items() if test]
    for fault, test in by_default.items():  # so many tests may take as long as a loop without end
        by = "default" if test and test != ENDLESS else "nothing"
        found.append(Found(by, fault, "not all tests were tried" if test == ENDLESS else test or ""))
    return found


def drawn(seed: int, count: int, only: str) -> list[Fault]:
    """Faults from all rooms; a large room has more of them, but not as many more as it has lines."""
    rooms = {
        room: [one for one in faults if one.file.startswith(only)]
        for room, faults in faults_by_room().items()
    }
    random = Random(seed)
    weights = [len(faults) ** 0.5 for faults in rooms.values()]
    return [random.choice(faults) for faults in random.choices([*rooms.values()], weights, k=count)]


def main() -> int:
    """Print a line for each fault, and the share that the quick tests notice."""
    parser = ArgumentParser(description="Says which tests notice small faults in the source.")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--faults", type=int, default=100)
    parser.add_argument("--only", default="", metavar="FOLDER")
    parser.add_argument("--ran", type=Path, metavar="FOLDER")
    parser.add_argument("--workers", type=int, default=2)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="seeded-faults-") as name:
        trees = [copied(Path(name, str(worker))) for worker in range(options.workers)]
        ran = options.ran or Path(name)
        for tests, arguments in (("quick", ["--quick"]), ("default", [])):
            if not (ran / tests).exists():
                record(trees, ran / tests, *arguments)
        quick, default = Coverage.recorded(ran / "quick"), Coverage.recorded(ran / "default")
        faults = drawn(options.seed, options.faults, options.only)
        parts = [faults[worker :: options.workers] for worker in range(options.workers)]
        with ThreadPoolExecutor(options.workers) as pool:
            found = [
                one for part in pool.map(lambda *of: tried(*of, quick, default), trees, parts) for one in part
            ]
    for one in sorted(found, key=lambda one: (one.by, one.fault)):
        print(f"{one.by:8}{one.fault}  {one.test}")
    counts = Counter(one.by for one in found)
    print(
        f"{counts['quick']} of {counts['quick'] + counts['default']} faults that a test notices are noticed by a quick test; "
        f"{counts['nothing']} are noticed by none"
    )
    return 0


if __name__ == "__main__":
    sys.exit(main())
