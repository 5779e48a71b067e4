"""Ordinary correct specs pass with symmetry and without warnings, in both engines and in the prover."""

from pathlib import Path

import pytest

from checker.api import prove
from tests.frontend.processes.comparisons import load
from tests.one_search import check
from tests.programs.first_drafts import DRAFTS, draft_source


@pytest.mark.parametrize("name", DRAFTS)
def test_a_draft_raises_no_false_alarm(name: str, tmp_path: Path) -> None:
    result = check(load(draft_source(name), tmp_path).Draft(), engine="python")
    assert all(result.properties)
    assert result.warnings == ()
    assert result.states.represented is not None


@pytest.mark.parametrize("name", DRAFTS)
def test_a_draft_compiles_and_is_proved(name: str, tmp_path: Path) -> None:
    model = load(draft_source(name), tmp_path).Draft()
    assert check(model, engine="native").states == check(model, engine="python").states
    assert all(prove(model).properties)
