"""A failed process violates `no_process_fails` and is not a deadlock, whichever properties are selected."""

from pathlib import Path

import pytest

from tests.frontend.processes.comparisons import load
from tests.one_search import check

SPEC = """
class State(Shared):
    n: int = 0

@frozen
class Failing(Model[State]):
    @process
    async def worker(self, s):
        await step()
        raise RuntimeError
"""


@pytest.mark.parametrize("properties", [None, ["deadlock_freedom"]])
def test_a_failure_is_reported_once(properties: list[str] | None, tmp_path: Path) -> None:
    result = check(load(SPEC, tmp_path).Failing(), engine="python", properties=properties, keep_going=True)
    assert [prop.name for prop in result.violated] == ["no_process_fails"]
