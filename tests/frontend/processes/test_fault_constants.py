"""A fault budget that is declared wrongly is the user's error. It neither crashes nor is ignored."""

from pathlib import Path

import pytest

from checker.lang.errors import CallError, SpecError
from checker.result.result import Result
from tests.frontend.processes.comparisons import load
from tests.one_search import check

SPEC = """
from typing import ClassVar

class Store(Service):
    async def get(self):
        return 1

class State(Shared):
    db: Store

@frozen
class Base(Model[State]):
    {base}

    @process
    async def client(self, s):
        await s.db.get()

@frozen
class Spec(Base):
    {own}
"""


def check_spec(folder: Path, base: str, own: str = "pass") -> Result:
    return check(load(SPEC.format(base=base, own=own), folder).Spec())


@pytest.mark.parametrize(
    ("base", "attributes", "advice"),
    [
        ("timeouts = 2", "pass", "timeouts: int = 2"),
        ("pass", "crashes = 1", "crashes: int = 1"),
        ("timeouts = 0", "timeouts = 1", "timeouts: int = 1"),
        ("timeouts: int = 1", "late = True", "late: bool = True"),
        ("timeouts = None", "pass", "timeouts: int = 1"),
        ("timeouts: ClassVar[int] = 1", "pass", "timeouts: int"),
        ("timeouts: float = 1.0", "pass", "timeouts: int"),
        ("crashes: bool = True", "pass", "crashes: int"),
        ("timeouts: int | None = None", "pass", "timeouts: int"),
        ("timeouts: int = 1", "late: int = 1", "late: bool"),
        ("pass", "@property\n    def timeouts(self): return 1", "timeouts: int = 1"),
        ("pass", "@action\n    def crashes(self, s): pass", "rename"),
    ],
)
def test_a_budget_must_be_a_typed_constant(base: str, attributes: str, advice: str, tmp_path: Path) -> None:
    with pytest.raises(SpecError) as caught:
        check_spec(tmp_path, base, attributes)
    (problem,) = (problem for problem in caught.value.problems if problem.code == "process/fault")
    assert advice in problem.instead
    assert problem.at is not None


@pytest.mark.parametrize("value", ["'1'", "None", "1.5", "True", "(1,)"])
def test_a_budget_must_be_an_integer(value: str, tmp_path: Path) -> None:
    with pytest.raises((SpecError, CallError)):
        check_spec(tmp_path, "timeouts: int = 0", f"timeouts = {value}")


def test_a_subclass_need_not_repeat_the_type(tmp_path: Path) -> None:
    assert check_spec(tmp_path, "timeouts: int = 0", "timeouts = 1").violated


@pytest.mark.parametrize(
    "line", ["timeouts = 0", "timeouts: int = -1", "late = False", "def late(self): pass"]
)
def test_an_attribute_that_promises_no_fault_is_allowed(line: str, tmp_path: Path) -> None:
    assert not check_spec(tmp_path, line).violated
