"""A pytest plugin that derives each test's tier and shard from its measured duration. See tests/README.md.

pytest-split has shards but no tiers, and would need a second file that lists every test.
"""

import re
import sysconfig
import tomllib
from collections import Counter, defaultdict
from itertools import filterfalse
from pathlib import Path

import pytest

from tests.suite.durations import estimate_duration, load_durations, split_id

REQUIRED = Path(__file__).with_name("required.toml")

QUICK_SECONDS = 0.1
"""The limit for a case in the quick tier."""

CHEAP_SECONDS, FUNCTION_SECONDS = 0.3, 1.0
"""CI runs every cheap case, and then the next cheapest of each function, up to this total. Required tests come on top."""

LONG_SECONDS = 2.0
"""A required case that takes this long is left to the jobs `long-N`, with the exceptions of `find_long`."""

OVERHEAD_SECONDS = 0.01

IN_ALL_SHARDS = pytest.StashKey[int]()
"""The number of selected tests. One shard may be empty, but not all."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--shard", default="1/1", metavar="K/N", help="run shard K of N of the selected tests")


def pytest_configure(config: pytest.Config) -> None:
    parse_shard(config.getoption("--shard"))


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]):
    """Mark the tiers, let `-m` and `-k` select, and keep one shard of what is left."""
    durations = load_durations()
    seconds = {item.nodeid: estimate_duration(durations, item.nodeid) for item in items}
    is_whole = config.getoption("--no-skips") and config.args_source == config.ArgsSource.TESTPATHS
    required = find_required(list(seconds), is_whole=is_whole)
    in_ci, long = find_affordable(seconds).union(*required.values()), find_long(seconds, required)
    for item in items:
        if any(map(item.get_closest_marker, ("slow", "long", "full"))):
            raise pytest.UsageError(
                f"{item.nodeid} sets its own tier: remove the marker, and use --store-durations"
            )
        if seconds[item.nodeid] >= QUICK_SECONDS or item.get_closest_marker("external"):
            item.add_marker("slow" if item.nodeid in in_ci else "full")
            if item.nodeid in long:
                item.add_marker("long")
    config.hook.pytest_deselected(items=list(filterfalse(is_for_this_python, items)))
    items[:] = filter(is_for_this_python, items)
    yield
    config.stash[IN_ALL_SHARDS] = len(items)
    index, count = parse_shard(config.getoption("--shard"))
    shard = split_shards({item.nodeid: seconds[item.nodeid] for item in items}, count)[index - 1]
    config.hook.pytest_deselected(items=[item for item in items if item.nodeid not in shard])
    items[:] = [item for item in items if item.nodeid in shard]


def is_for_this_python(item: pytest.Item) -> bool:
    return all(mark.args == (sysconfig.get_python_version(),) for mark in item.iter_markers("python"))


def find_required(tests: list[str], *, is_whole: bool) -> dict[str, set[str]]:
    """Return the tests that required.toml names, by reason. If the collection `is_whole`, each pattern must name one."""
    by_file = defaultdict(list)
    for test in tests:
        by_file[test.partition("::")[0]].append(test)
    required, unmatched = defaultdict(set), []
    for reason, patterns in tomllib.loads(REQUIRED.read_text("utf-8")).items():
        for pattern in patterns:
            regex = re.compile(re.escape(f"tests/{pattern}").replace(r"\*", ".*") + r"($|::|\[)")
            matches = set(filter(regex.match, by_file[f"tests/{pattern.partition('::')[0]}"]))
            required[reason] |= matches
            if not matches:
                unmatched.append(pattern)
    if unmatched and is_whole:
        raise pytest.UsageError(
            f"{REQUIRED} names no collected test with {unmatched}: write FILE::TEST, without tests/"
        )
    return required


def find_long(seconds: dict[str, float], required: dict[str, set[str]]) -> set[str]:
    """Return the expensive required cases, except those that are `never_long`, and one of each test of a false pass."""
    dearest_first = sorted(required["false_passes"], key=lambda test: (seconds[test], test), reverse=True)
    cheapest = {split_id(test)[0]: test for test in dearest_first}
    optional = set().union(*required.values()) - required["never_long"] - set(cheapest.values())
    return {test for test in optional if seconds[test] >= LONG_SECONDS}


def find_affordable(seconds: dict[str, float]) -> set[str]:
    affordable, spent = set(), Counter()
    for test in sorted(seconds, key=seconds.get):
        function, _ = split_id(test)
        spent[function] += seconds[test]
        if seconds[test] < CHEAP_SECONDS or spent[function] <= FUNCTION_SECONDS:
            affordable.add(test)
    return affordable


def split_shards(seconds: dict[str, float], count: int) -> list[set[str]]:
    """Cut the tests into runs of equal duration. Neighbours stay together, since they share fixtures and compiled models."""
    shards: list[set[str]] = [set() for _ in range(count)]
    total, elapsed = sum(seconds.values()) + OVERHEAD_SECONDS * len(seconds), 0.0
    for test in sorted(seconds):
        cost = seconds[test] + OVERHEAD_SECONDS
        shards[int((elapsed + cost / 2) / total * count)].add(test)
        elapsed += cost
    return shards


def parse_shard(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if match is None or not 1 <= int(match[1]) <= int(match[2]):
        raise pytest.UsageError(f"--shard {text}: write K/N with 1 <= K <= N, for example 2/4")
    return int(match[1]), int(match[2])
