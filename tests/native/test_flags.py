"""What is compiled in little time says the same as what is compiled for speed."""

from __future__ import annotations

from pathlib import Path

import pytest

from checker import check
from checker.native.flags import quick_builds
from specs.transactions.two_phase_commit import TwoPhaseCommit


@pytest.mark.slow
def test_quick_libraries_are_libraries_of_their_own(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A search finds the same with both, and nobody is given a slow library who did not ask for one."""
    monkeypatch.setenv("QUORATE_CACHE", str(tmp_path))
    found = []
    for wanted, libraries in ((True, 1), (False, 2), (True, 2)):
        with quick_builds(wanted):
            found.append(check(TwoPhaseCommit(), engine="native"))
        assert len([*tmp_path.glob("TwoPhaseCommit*.so")]) == libraries
    assert found[0].states == found[1].states == found[2].states
    assert found[0].properties == found[1].properties
