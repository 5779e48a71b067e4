"""A changed `raise` must run like any other line, unless no handler could catch it."""

from pathlib import Path

import pytest

from tests.tools.diff.text_versions import apply_edits, compare

SPEC = """
class State(Shared):
    level: int = 0

def check(s):
    if s.level > 5:
        raise KeyError("high")

@frozen
class Spec(Model[State]):
    @action
    def climbs(self, s: State) -> None:
        try:
            check(s)
        except HANDLED:
            return
        s.level = 1 - s.level

    @always
    def is_low(self, s: State) -> bool:
        return s.level < 2
"""


@pytest.mark.parametrize(("handled", "must_run"), [("LookupError", True), ("ValueError", False)])
def test_a_handler_for_a_base_class_catches_it(tmp_path: Path, handled: str, must_run: bool) -> None:
    old = apply_edits(SPEC, ("HANDLED", handled))
    new = apply_edits(old, ('KeyError("high")', 'IndexError("high")'))
    difference = compare(tmp_path, old, new, "Spec")
    assert any("raise" in line.text for line in difference.unrun) == must_run
