"""Common code runs without escapes to CPython, and a search that has many names their line."""

from pathlib import Path
from typing import Any

from checker.api import check
from checker.result.result import Result
from tests.processes.comparisons import load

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
    return [note for note in result.notes if note.code == "python-fallback"]


def test_selections_of_any_length_do_not_escape(tmp_path: Path) -> None:
    assert not fallbacks(search(SELECTIONS, tmp_path))
