"""Which parts of a property are needed."""

from __future__ import annotations

from pathlib import Path

from checker.changes.mutation_run import MutationRequest
from checker.changes.vacuity import check_vacuity
from tests.changes.comparing import edited
from tests.changes.test_diff import TICKETS


def test_a_part_that_prevents_an_exception_is_needed(tmp_path: Path) -> None:
    """The other parts are still decided."""
    condition = "s.given == 0 or s.served // s.given <= 1 or s.served > 9"
    (tmp_path / "spec.py").write_text(edited(TICKETS, ("s.served <= s.given", condition)))
    result = check_vacuity(MutationRequest(str(tmp_path / "spec.py")))
    assert [one.fate for one in result.tried] == ["noticed", "noticed", "same states"]
