"""Common code runs without escapes to CPython, and a search that has many names their line."""

from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from checker.lang.errors import SpecError
from checker.lang.source import line_text
from checker.report.caveats import list_caveats
from checker.result.diagnostics import NoteCode
from checker.result.result import Result
from tests.frontend.processes.comparisons import load
from tests.one_search import check

SELECTIONS = """
from itertools import combinations, permutations, product
from quorate import *

class State(Shared):
    ring: tuple[int, ...] = ()
    size: int = 0
    counts: tuple[int, int, int] = (0, 0, 0)

@frozen
class Spec(Model[State]):
    n: int = 5

    def rings(self):
        return frozenset(permutations(range(self.n)))

    @initial
    def start(self, s: State, ring: tuple[int, ...] = one_of(rings)) -> None:
        s.ring = ring

    @action
    def count(self, s: State) -> None:
        if s.size < 3 and s.ring[0] == 0:
            s.size += 1
            s.counts = (
                sum(p[0] < p[-1] + p[1] for p in permutations(s.ring)),
                sum(a < b for a, b in permutations(s.ring, 2)) + sum(c[0] for c in combinations(s.ring, s.size)),
                sum(1 for p in product(s.ring, repeat=s.size) if sum(p) == 4),
            )

    @always
    def is_counted(self, s: State) -> bool:
        return s.size == 0 or s.counts[0] > 0
"""


def search(text: str, folder: Path, **constants: Any) -> Result:
    """Check a spec natively, and compare the result with CPython's."""
    model = load(text, folder).Spec(**constants)
    native, python = (check(model, engine=engine, deadlock=False) for engine in ("native", "python"))
    assert (native.verdict, native.states) == (python.verdict, python.states)
    return native


def fallbacks(result: Result) -> list[Any]:
    return [note for note in result.notes if note.code is NoteCode.PYTHON_FALLBACK]


def test_selections_of_any_length_do_not_escape(tmp_path: Path) -> None:
    assert not fallbacks(search(SELECTIONS, tmp_path))


COUNTER = """
from typing import Annotated
from quorate import *

Small = Annotated[int, Between(0, 1)]

class State(Shared):
    n: Annotated[int, Between(0, "limit")] = 0
    small: set[Small] = set()
    table: dict[Small, bool] = {{}}

@frozen
class Spec(Model[State]):
    limit: int = 150

    def helper(self, s: State) -> int:
        {line}
        return 0

    @action
    def count(self, s: State) -> None:
        s.n += 1

    @action
    def work(self, s: State, step: Small) -> None:
        if step == 1:
            s.n += {in_action}

    @always
    def holds(self, s: State) -> bool:
        return {in_property} == 0
"""

CAUSES = {
    "return len([i for i in range(s.n)] + [0]) // 1000": "room for 16",
    "return (s.n + 2) ** 70 % 1": "more than 64 bits",
    "s.small.add(2)": "a member of a set exceeds its bound",
    "s.table[2] = True": "a key exceeds its bound",
}


def counter(line: str, *, in_property: bool = False) -> str:
    calls = ["self.helper(s)", "0"]
    return COUNTER.format(line=line, in_action=calls[in_property], in_property=calls[not in_property])


@pytest.mark.parametrize("line", CAUSES, ids=range(len(CAUSES)))
def test_a_note_names_the_line_of_frequent_escapes(line: str, tmp_path: Path) -> None:
    result = search(counter(line), tmp_path)
    (note,) = fallbacks(result)
    assert (note.name, line_text(note.at.file, note.at.line).strip()) == ("work", line)
    assert CAUSES[line] in note
    assert ("note", note) in list_caveats(result)


def test_a_note_names_the_line_of_a_property(tmp_path: Path) -> None:
    line = "return (s.n + 2) ** 70 % 1"
    note = fallbacks(search(counter(line, in_property=True), tmp_path))[0]
    assert (note.name, line_text(note.at.file, note.at.line).strip()) == ("holds", line)


def test_rare_escapes_get_no_line(tmp_path: Path) -> None:
    (note,) = fallbacks(search(counter("s.small.add(2)"), tmp_path, limit=20))
    assert note.at is None


@pytest.mark.parametrize(
    "line",
    [
        "return int(any(x < 0 for x in [1 // (k - 150) for k in (0, s.n)])) - 1",
        "for x in [1 // (k - 150) for k in (0, s.n)]:\n            if x < 0:\n                return 0",
    ],
    ids=["any", "break"],
)
def test_an_early_exit_hides_no_exception_of_a_list(
    line: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("checker.engine.native.engine.Audit", Mock())  # a sample could find it too
    model = load(counter(line), tmp_path).Spec(limit=200)
    for engine in ("python", "native"):
        with pytest.raises(SpecError, match="ZeroDivisionError"):
            check(model, engine=engine, deadlock=False)
