"""A fault hits exactly what it is aimed at."""

import pytest

from checker.lang.errors import SpecError
from tests.engine.asyncio.specs import at_end, build, codes, run, violated_names
from tests.one_search import check

CALLS = """
for name, call in [("get", s.db.get), ("add", s.db.add), ("other", s.other.get)]:
    try:
        await call()
    except (TimeoutError, ConnectionError, asyncio.CancelledError) as error:
        s.log.append((name, type(error).__name__))
"""


def list_hits(folder, mark):
    members = f"faults: Annotated[int, {mark}] = 1\n"
    members += "".join(
        f"@sometimes\ndef {n}(self, s): return any(e[0] == {n!r} for e in s.log)\n"
        for n in ("get", "add", "other")
    )
    result = check(build(folder, CALLS, members=members).Spec())
    assert result.engine == "tables"
    return [prop.name for prop in result.properties if prop.kind == "sometimes" and prop.holds]


@pytest.mark.parametrize(
    ("mark", "hits"),
    [
        ("Timeouts()", ["get", "add", "other"]),
        ("Timeouts('db')", ["get", "add"]),
        ("Timeouts('db.get', 'other')", ["get", "other"]),
        ("Timeouts('main', 'db.add', raises=ConnectionError)", ["add"]),
        ("Cancellations()", ["get", "add", "other"]),
        ("Cancellations('other.get')", ["other"]),
    ],
)
def test_a_fault_hits_only_its_targets(mark, hits, tmp_path):
    assert list_hits(tmp_path, mark) == hits


@pytest.mark.parametrize(("target", "holds"), [("main", False), ("bystander", True)])
def test_a_crash_hits_one_kind_of_process(target, holds, tmp_path):
    members = f"crashes: Annotated[int, Crashes({target!r})] = 1\n{at_end('s.db.value == s.other.value')}"
    members += "@process\nasync def bystander(self, s):\n    await step()"
    assert run(tmp_path, "await s.db.add()\nawait s.other.add()", members=members).holds is holds


def test_a_cancellation_runs_finally_blocks_and_is_no_failure(tmp_path):
    members = f"cancels: Annotated[int, Cancellations()] = 1\n{at_end('s.db.value == 0')}"
    inside = "try:\n    await s.db.put(1)\n    await step()\nfinally:\n    await asyncio.shield(s.db.put(0))"
    outside = "await s.db.put(1)\ntry:\n    await step()\nfinally:\n    await asyncio.shield(s.db.put(0))"
    assert run(tmp_path, inside, members=members).has_passed
    assert violated_names(run(tmp_path, outside, members=members)) == ["goal"]
    assert violated_names(run(tmp_path, inside, members=f"late: bool = True\n{members}")) == ["goal"]


def test_a_target_that_names_nothing_is_an_error(tmp_path):
    with pytest.raises(SpecError, match=r"Did you mean `db\.add`"):
        run(tmp_path, "await s.db.add()", members="lost: Annotated[int, Timeouts('db.ad')] = 1")


def test_a_budget_that_never_hits_is_a_warning(tmp_path):
    result = run(tmp_path, "await s.db.add()", members="lost: Annotated[int, Timeouts('db.put')] = 1")
    assert codes(result) == {"fault-not-injected"}
