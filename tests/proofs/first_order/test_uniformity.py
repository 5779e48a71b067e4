"""A proof for any size must not depend on what only the replay of one instance checks."""

from __future__ import annotations

from pathlib import Path

import pytest

from checker.lang.errors import SpecError
from tests.proofs.test_processes import is_inductive, spec

pytestmark = pytest.mark.slow

SLEEPS = "s.seen.add(me)\ntry:\n await asyncio.sleep({})\nexcept ZeroDivisionError:\n s.bad = True"


def test_a_delay_that_only_the_replay_evaluates_is_refused(tmp_path: Path) -> None:
    model = spec(tmp_path, "seen: set[Client] = set()", SLEEPS.format("1.0 / (7.0 - len(s.seen))"))
    with pytest.raises(SpecError, match="cannot tell whether this expression raises"):
        is_inductive(model)


def test_a_delay_that_cannot_raise_is_accepted(tmp_path: Path) -> None:
    assert is_inductive(spec(tmp_path, "seen: set[Client] = set()", SLEEPS.format("len(s.seen) / 7.0")))
