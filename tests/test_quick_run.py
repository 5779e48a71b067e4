"""The quick tests: how they are chosen, and that `--quick` and `--rest` together run each test once."""

from __future__ import annotations

import re
import subprocess
import sys
from collections import defaultdict

from tests.choose_quick import chosen
from tests.conftest import QUICK
from tests.costs import file_of, function_of, listed
from tests.probes import ROOT

PLACES = {
    "a.py::wide": {"first": 1, "second": 1},
    "a.py::again": {"first": 1},
    "a.py::rare": {"third": 1},
    "b.py::other": {"fourth": 1},
}
LIKELY = {"first": 1, "second": 1, "third": 1, "fourth": 3}
COSTS = dict.fromkeys(PLACES, 1.0)


def test_a_test_of_a_new_place_comes_before_a_second_look() -> None:
    assert chosen(PLACES, LIKELY, COSTS, 3) == ["a.py::rare", "a.py::wide", "b.py::other"]


def test_a_file_costs_once() -> None:
    assert chosen(PLACES, LIKELY, COSTS | {"a.py": 1, "b.py": 9}, 4) == [
        "a.py::again",
        "a.py::rare",
        "a.py::wide",
    ]


def collected(*options: str) -> list[str]:
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", "tests/files", *options]
    lines = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout.splitlines()
    return [line for line in lines if "::" in line]


def test_both_runs_together_have_each_test_once() -> None:
    quick, rest = collected("--quick"), collected("--rest")
    assert quick
    assert rest
    assert sorted([*quick, *rest]) == sorted(collected())


def test_the_list_names_tests_that_exist() -> None:
    """Otherwise the quick run would shrink unnoticed.  Remove the line, or run `python -m tests.choose_quick`."""
    names = defaultdict(set)
    for test in QUICK.read_text(encoding="utf-8").splitlines():
        names[file_of(test)].add(function_of(test).rpartition("::")[2])
    gone = {
        file: missing
        for file, wanted in names.items()
        if (missing := wanted - {*re.findall(r"\btest\w+", (ROOT / file).read_text(encoding="utf-8"))})
    }
    assert (len(names) > 100, gone) == (True, {})


def test_what_is_left_out_keeps_its_cost() -> None:
    """A slow test that is taken for a cheap one would run each time."""
    before = {"tests/a.py::slow": 9.0, "tests/a.py::gone": 9.0, "tests/b.py::other": 3.0}
    found = listed({"tests/a.py::cheap": 0.01, "tests/a.py::new": 4.0}, before, {"tests/a.py::slow"})
    assert found == {"tests/a.py::slow": 9.0, "tests/a.py::new": 4.0, "tests/b.py::other": 3.0}
