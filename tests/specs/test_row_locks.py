"""A `LockingTable` releases its locks when it should, and the checker finds the hangs that they cause."""

import asyncio

import pytest
from quorate import Conflict, LockingTable, LockNotAvailable, Model, Shared, action, at_end, frozen, process

from checker.checking.service_limits import describe_service_limits
from checker.engine.declare import declare
from tests.one_search import check


class State(Shared):
    db: LockingTable = LockingTable(rows={"job": "new"})


@frozen
class Workers(Model[State]):
    """A worker that crashes keeps its lock until the server ends its transaction."""

    crashes: int = 1
    terminates: bool = False

    @process
    async def worker(self, s: State, me: bool) -> None:
        try:
            async with s.db.transaction() as tx:
                await tx.get_for_update("job")
        except Conflict:
            pass

    @action
    def connection_is_lost(self, s: State) -> None:
        if self.terminates and "job" in s.db.locks:
            s.db.terminate("job")


@frozen
class WaitsForItself(Model[State]):
    @process
    async def worker(self, s: State) -> None:
        async with s.db.transaction() as tx:
            await tx.put("job", "running")
            await s.db.put("job", "done")  # on another connection


class Counter(Shared):
    db: LockingTable = LockingTable(rows={"count": 0})


@frozen
class Increments(Model[Counter]):
    for_update: bool = True

    @process
    async def client(self, s: Counter, me: bool) -> None:
        async with s.db.transaction() as tx:
            count = await tx.get_for_update("count") if self.for_update else await tx.get("count")
            await tx.put("count", count + 1)

    @at_end
    def no_update_is_lost(self, s: Counter) -> bool:
        return s.db.rows["count"] == 2


class Jobs(Shared):
    db: LockingTable = LockingTable(rows={0: "new", 1: "new"})
    claimed: list[int]


@frozen
class ClaimsJobs(Model[Jobs]):
    skip_locked: bool = True

    @process
    async def worker(self, s: Jobs, me: bool) -> None:
        async with s.db.transaction() as tx:
            for job in range(2):
                row = (
                    await tx.get_for_update(job, skip_locked=True) if self.skip_locked else await tx.get(job)
                )
                if row == "new":
                    s.claimed.append(job)
                    await tx.put(job, "claimed")
                    break

    @at_end
    def each_job_is_claimed_once(self, s: Jobs) -> bool:
        return sorted(s.claimed) == [0, 1]


@pytest.mark.parametrize(
    ("model", "violated"),
    [
        (Increments(), []),
        (Increments(for_update=False), ["no_update_is_lost"]),
        (ClaimsJobs(), []),
        (ClaimsJobs(skip_locked=False), ["each_job_is_claimed_once"]),
    ],
    ids=repr,
)
def test_read_committed_needs_a_lock_to_read_and_then_write(model, violated):
    """Both engines run the table's own code. Lowering it takes seconds, so only the lost update is lowered."""
    if "no_update_is_lost" in violated:
        result = check(declaration := declare(model), engine="python")
        assert describe_service_limits(declaration) == []
    else:
        result = check(model, engine="asyncio")
        assert "no row locks" not in str(result.notes)
    assert [violation.name for violation in result.violated] == violated
    assert result.holds == (not violated)


@pytest.mark.parametrize(("skip_locked", "claimed"), [(True, [0, 1]), (False, [0, 0])])
def test_concurrent_workers_skip_locked_jobs(skip_locked, claimed):
    async def run(model, state):
        await asyncio.gather(model.worker(state, False), model.worker(state, True))

    state = Jobs()
    asyncio.run(run(ClaimsJobs(skip_locked=skip_locked), state))
    assert state.claimed == claimed


def test_an_unknown_isolation_level_is_rejected():
    with pytest.raises(ValueError, match="isolation"):
        LockingTable(isolation="repeatable read").transaction()


@pytest.mark.parametrize(
    ("model", "engine", "violated"),
    [
        (Workers(terminates=True), "native", []),
        (Workers(), "python", ["deadlock_freedom"]),
        (WaitsForItself(), "python", ["deadlock_freedom"]),
    ],
    ids=repr,
)
def test_a_lock_that_is_never_released_is_a_deadlock(model, engine, violated):
    assert [violation.name for violation in check(model, engine=engine).violated] == violated


@pytest.mark.parametrize(
    ("method", "arguments", "waits"),
    [
        ("get", ("old",), False),
        ("put", ("old", 2), True),
        ("put", ("free", 2), False),
        ("delete", ("old",), True),
        ("delete", ("new",), False),
        ("insert", ("old", 2), False),
        ("insert", ("new", 2), True),
        ("compare_and_set", ("old", 0, 2), True),
        ("compare_and_set", ("old", 1, 2), False),
        ("commit", ({}, {"free": 2, "old": 2}), True),
        ("commit", ({"old": 0}, {"free": 2}), False),
    ],
)
def test_a_call_waits_only_to_write_a_locked_row(method, arguments, waits):
    async def run(table):
        async with table.transaction() as tx:
            await tx.get_for_update("old")
            await tx.put("new", 1)
            call = asyncio.create_task(getattr(table, method)(*arguments))
            for _ in range(10):
                await asyncio.sleep(0)
            assert call.done() != waits
        await call

    asyncio.run(run(LockingTable(rows={"old": 0})))


@pytest.mark.parametrize("error", [KeyError, TimeoutError, asyncio.CancelledError])
def test_an_exception_releases_the_locks(error):
    async def run(table):
        async with table.transaction() as tx:
            await tx.put("a", 1)
            raise error

    table = LockingTable()
    with pytest.raises(error):
        asyncio.run(run(table))
    assert (table.locks, table.rows) == ({}, {})


def test_a_terminated_transaction_cannot_commit():
    async def run(table):
        async with table.transaction() as first:
            await first.put("a", 1)
            with pytest.raises(LockNotAvailable):
                async with table.transaction() as second:
                    await second.get_for_update("a", nowait=True)
            table.terminate("a")
            async with table.transaction() as third:
                assert await third.get_for_update("a", nowait=True) == 0
                with pytest.raises(ValueError, match="only one"):
                    await third.get_for_update("a", nowait=True, skip_locked=True)

    table = LockingTable(rows={"a": 0})
    with pytest.raises(Conflict):
        asyncio.run(run(table))
    assert table == LockingTable(rows={"a": 0})


class Replaced(Shared):
    db: LockingTable = LockingTable(rows={"a": 0})


@frozen
class Replace(Model[Replaced]):
    @process
    async def replacer(self, s: Replaced) -> None:
        async with s.db.transaction() as tx:
            await tx.delete("a")
            await tx.put("a", 1)


@frozen
class ReplaceAndDelete(Replace):
    @process
    async def deleter(self, s: Replaced) -> None:
        await s.db.delete("a")


@pytest.mark.parametrize("engine", ["python", "asyncio"])
@pytest.mark.parametrize(("model", "warns"), [(Replace, False), (ReplaceAndDelete, True)])
def test_a_row_that_postgres_could_miss_is_reported(model, warns, engine):
    assert any("never misses a row" in warning for warning in check(model(), engine=engine).warnings) == warns
