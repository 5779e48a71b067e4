"""The checker finds what `Table` allows, natively too, and adds no false alarms after faults."""

import pytest
from quorate import Conflict, Model, Shared, Table, frozen, process

from checker.checking.service_limits import describe_service_limits
from checker.engine.declare import declare
from tests.one_search import check


class State(Shared):
    db: Table = Table(rows={"a": 0})


@frozen
class OverwrittenWithSameValue(Model[State]):
    @process
    async def rival(self, s: State) -> None:
        await s.db.put("a", 0)

    @process
    async def client(self, s: State) -> None:
        async with s.db.transaction() as tx:
            await tx.put("a", 1)


@frozen
class RestartsAlone(Model[State]):
    crashes: int = 2

    @process(restart=True)
    async def client(self, s: State) -> None:
        async with s.db.transaction() as tx:
            await tx.put("a", await tx.get("a"))
            await tx.put("b", 1)


@frozen
class WritesForever(Model[State]):
    @process
    async def client(self, s: State, me: bool) -> None:
        while True:
            try:
                async with s.db.transaction() as tx:
                    await tx.put("a", 1)
            except Conflict:
                pass


def test_a_conflict_without_a_changed_value_is_found_natively():
    result = check(OverwrittenWithSameValue(), engine="native")
    assert [violation.name for violation in result.violated] == ["no_process_fails"]


@pytest.mark.parametrize("model", [RestartsAlone(), WritesForever()], ids=repr)
def test_sessions_stay_finite_and_harmless(model):
    result = check(model, engine="python")
    assert (str(result.verdict), result.exit_code) == ("exhaustive for this size", 0)
    (note,) = describe_service_limits(declare(model))
    assert "no row locks" in note
    assert "`LockingTable`" in note
