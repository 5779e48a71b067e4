"""`Table` allows every history of a real PostgreSQL server at SERIALIZABLE, and only serializable ones.

`LockingTable` also waits in the same statements, at that level and at READ COMMITTED.
"""

import asyncio
import contextvars
import graphlib
import inspect
import itertools
import math
import random
from contextlib import closing, suppress
from dataclasses import dataclass

import pytest
from quorate import Conflict, LockingTable, LockNotAvailable, Service, Table, choose

from tests.specs.choices import finish, outcomes
from tests.specs.servers import postgres_server

pytestmark = pytest.mark.external

with suppress(ImportError):  # it needs the system's libpq; the `address` fixture skips without it
    import psycopg


ROWS = {"a": 0, "b": 0}
AUTOCOMMIT = 0
"""The client that calls the table itself. The others run one transaction each."""

SQL = {
    "get": "SELECT v FROM t WHERE k = %s",
    "scan": "SELECT json_object_agg(k, v) FROM t",
    "put": "INSERT INTO t VALUES (%s, %s) ON CONFLICT (k) DO UPDATE SET v = excluded.v",
    "insert": "WITH w AS (INSERT INTO t VALUES (%s, %s) ON CONFLICT DO NOTHING RETURNING 1) SELECT count(*) > 0 FROM w",
    "compare_and_set": "WITH p (k, old, new) AS (VALUES (%s, %s, %s)), "
    "w AS (UPDATE t SET v = p.new FROM p WHERE t.k = p.k AND v = p.old RETURNING 1) SELECT count(*) > 0 FROM w",
    "batch": "CALL batch(%s, %s, %s)",
    "delete": "DELETE FROM t WHERE k = %s",
    "lock": "SELECT v FROM t WHERE k = %s FOR UPDATE",
    "nowait": "SELECT v FROM t WHERE k = %s FOR UPDATE NOWAIT",
    "skip": "SELECT v FROM t WHERE k = %s FOR UPDATE SKIP LOCKED",
    "commit": "COMMIT",
    "rollback": "ROLLBACK",
}
SQL["set_if_missing"] = SQL["insert"]

BATCH = """
CREATE OR REPLACE PROCEDURE batch(key text, expected int, value int) LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO t VALUES (key, value), ('d', value) ON CONFLICT (k) DO UPDATE SET v = excluded.v;
    IF NOT EXISTS (SELECT FROM t WHERE k = 'b' AND v = expected) THEN RAISE 'stale'; END IF;
END $$
"""
"""`Table.commit`: write a row and `d`, if `b` is as expected."""

CALLS = ["get {}", "scan", "put {} 2", "insert {} 2", "set_if_missing {} 2", "delete {}"]
CALLS += [f"{method} {{}} {expected} 2" for method in ("compare_and_set", "batch") for expected in (0, 1)]


def list_overlaps(*holders):
    """Return each call on the table itself, while a transaction that has accessed its row is open."""
    return [
        f"1 {holder}, 0 {call}, 1 {end}".replace("{}", key)
        for holder in ("get {}", "put {} 0", "put {} 1", "delete {}", *holders)
        for call, key, end in itertools.product(CALLS, "ac", ("commit", "rollback"))
    ]


SCHEDULES = {
    "blind writes": "1 put a 1, 2 put a 2, 1 commit, 2 commit",
    "snapshot": "1 get a, 2 put a 1, 2 put b 1, 2 commit, 1 get b, 1 commit",
    "ABA": "1 get a, 0 put a 1, 0 put a 0, 1 put a 2, 1 commit",
    "stale read commits": "1 get a, 0 put a 1, 1 put b 1, 1 commit",
    "write skew": "1 get a, 2 get b, 1 put b 1, 2 put a 1, 1 commit, 2 commit",
    "read-only aborts": "1 get a, 2 put a 1, 2 commit, 3 get a, 1 put b 1, 1 commit, 3 get b, 3 commit",
    "late reader": "1 get a, 2 put a 1, 2 commit, 3 get a, 3 get b, 3 commit, 1 put b 1, 1 commit",
    "early reader": "1 get a, 3 get b, 2 put a 1, 2 commit, 3 commit, 1 put b 1, 1 commit",
    "deadlock": "1 put a 1, 2 put b 2, 1 put b 1, 2 put a 2, 1 rollback, 2 rollback",
    "different rows": "1 get a, 2 get b, 1 put a 1, 2 put b 1, 1 commit, 2 commit",
}

LOCK_OPTIONS = {"lock": {}, "nowait": {"nowait": True}, "skip": {"skip_locked": True}}

LOCK_SCHEDULES = {
    "holder only locks": "1 lock a, 2 lock a, 1 commit, 2 put a 2, 2 commit",
    "holder writes": "1 lock a, 2 lock a, 1 put a 1, 1 commit, 2 commit",
    "holder deletes": "1 delete a, 2 lock a, 1 commit, 2 commit",
    "holder rolls back": "1 put a 1, 2 lock a, 1 rollback, 2 commit",
    "writers wait": "1 lock a, 2 put a 2, 1 lock b, 0 delete b, 1 commit, 2 commit",
    "writer waits for a writer": "1 put a 1, 2 put a 2, 1 commit, 2 commit",
    "autocommit waits": "1 lock a, 0 put a 2, 1 put a 1, 1 commit",
    "readers do not wait": "1 lock a, 1 put a 1, 2 get a, 0 get a, 0 scan, 2 commit, 1 commit",
    "own locks": "1 lock a, 1 nowait a, 1 put c 1, 1 skip c, 1 delete a, 1 lock a, 1 commit",
    "nowait": "1 lock a, 2 put b 2, 2 nowait a, 1 nowait b, 2 get b, 2 commit, 1 commit",
    "skip locked": "1 skip a, 2 skip a, 2 skip b, 1 commit, 2 skip a, 2 commit",
    "missing rows": "1 lock c, 2 put c 2, 1 nowait c, 0 delete c, 2 commit, 1 lock c, 1 commit",
    "stale and locked": "1 get b, 0 put a 0, 2 lock a, 1 skip a, 1 commit, 2 commit",
    "lost update": "1 get a, 2 get a, 1 put a 1, 2 put a 2, 1 commit, 2 commit",
    "holder replaces": "1 delete a, 1 put a 1, 2 lock a, 3 delete a, 1 commit, 2 lock a, 2 commit, 3 commit",
    "replacement rolls back": "1 delete a, 1 put a 1, 2 lock a, 1 rollback, 3 lock a, 2 put a 2, 2 commit, 3 commit",
    "an error releases": "1 lock b, 2 lock b, 0 put a 1, 1 lock a, 2 commit, 1 rollback",
}
"""Each has one possible history."""

LEVELS = ["read committed", "serializable"]

DEADLOCKS = {
    "1 lock a, 2 lock b, 1 lock b, 2 lock a, 1 commit, 2 commit": 2,
    "1 lock a, 2 lock b, 3 put c 3, 1 put b 1, 2 put c 2, 3 lock a, 1 rollback, 2 rollback, 3 rollback": 3,
}
"""The number of transactions on the cycle, by schedule."""


@dataclass
class Statement:
    client: int
    method: str
    arguments: tuple
    result: object = None
    start: float = 0
    end: float = math.inf


def parse(schedule):
    return [
        Statement(int(client), method, (*arguments[:1], *map(int, arguments[1:])))
        for client, method, *arguments in map(str.split, schedule.split(","))
    ]


def draw_schedule(seed, locks=False):
    rng, programs = random.Random(seed), []
    for client in range(4):
        program = []
        for key in rng.choices("abc", k=rng.randint(1, 3)):
            options = [f"get {key}", f"put {key} {rng.randrange(4)}", f"delete {key}", "scan"]
            program += rng.choices(options, [5 if seed % 3 else 1, 4, 1, client == AUTOCOMMIT])
            if locks and client != AUTOCOMMIT and rng.random() < 0.5:
                program[-1] = f"{rng.choice(['lock', *LOCK_OPTIONS])} {key}"
        if client != AUTOCOMMIT:
            program += rng.choices(["commit", "rollback"], [9, 1])
        programs.append(program)
    clients = [client for client, program in enumerate(programs) for _ in program]
    rng.shuffle(clients)
    return ", ".join(f"{client} {programs[client].pop(0)}" for client in clients)


async def record(connections, schedule):
    """Run a schedule on PostgreSQL, and return its history. A client that waits for a lock falls behind."""
    *clients, monitor = connections
    clock, history, tasks = itertools.count(), parse(schedule), {}
    pids = [client.info.backend_pid for client in clients]

    async def execute(statement):
        statement.start = next(clock)
        while True:
            try:
                cursor = await clients[statement.client].execute(SQL[statement.method], statement.arguments)
                row = await cursor.fetchone() if cursor.description else None
                statement.result = row and row[0]
            except psycopg.errors.LockNotAvailable:
                statement.result = LockNotAvailable
            except psycopg.errors.RaiseException:
                statement.result = Conflict
            except psycopg.Error as error:
                if error.sqlstate not in ("40001", "40P01", "25P02"):  # not serializable, deadlock, aborted
                    raise
                if statement.client == AUTOCOMMIT:
                    continue
                statement.result = Conflict
            return statement

    async def settle():
        """Wait until every statement has its result, or waits for a lock without a deadlock."""
        while running := [pids[client] for client, task in tasks.items() if not task.done()]:
            query = "SELECT pid, pg_blocking_pids(pid) FROM unnest(%s::int[]) pid"
            blockers = dict(await (await monitor.execute(query, [running])).fetchall())
            await asyncio.sleep(0)
            try:
                graphlib.TopologicalSorter(blockers).prepare()
            except graphlib.CycleError:
                continue
            if all(blockers.values()):
                break
        for client in [client for client, task in tasks.items() if task.done()]:
            tasks.pop(client).result().end = next(clock)

    await monitor.execute("DELETE FROM t; INSERT INTO t VALUES ('a', 0), ('b', 0)")
    for client in {statement.client for statement in history} - {AUTOCOMMIT}:
        await clients[client].execute("BEGIN")
    final = Statement(AUTOCOMMIT, "scan", ())
    for unsent in (list(history), [final]):
        while unsent or tasks:
            if statement := next((statement for statement in unsent if statement.client not in tasks), None):
                unsent.remove(statement)
                tasks[statement.client] = asyncio.create_task(execute(statement))
            await settle()
    return [*history, final]


def connect(table):
    """Return a coroutine function that runs a statement on the model."""
    clients = {AUTOCOMMIT: table}

    async def execute(statement):
        if statement.client not in clients:
            clients[statement.client] = await table.transaction().__aenter__()
        client = clients[statement.client]
        try:
            if statement.method == "commit":
                return await client.__aexit__(None, None, None)
            if statement.method == "rollback":
                return await client.__aexit__(Exception, Exception(), None)
            if statement.method == "batch":
                key, expected, row = statement.arguments
                return await client.commit({"b": expected}, {key: row, "d": row})
            if statement.method == "set_if_missing":
                key, row = statement.arguments
                return await client.compare_and_set(key, None, row)
            if statement.method in LOCK_OPTIONS:
                return await client.get_for_update(*statement.arguments, **LOCK_OPTIONS[statement.method])
            result = await getattr(client, statement.method)(*statement.arguments)
        except (Conflict, LockNotAvailable) as error:
            return type(error)
        return None if result == {} else result

    return execute


def reproduces(history):
    """True if the model gives the same results, with each statement's steps between its start and its end."""
    execute, pending, coroutines = connect(Table(rows=dict(ROWS))), dict(enumerate(history)), {}
    while pending:
        deadline = min(statement.end for statement in pending.values())
        index = choose([index for index, statement in pending.items() if statement.start < deadline])
        try:
            if index not in coroutines:
                coroutines[index] = execute(history[index])
                coroutines[index].send(None)
            coroutines[index].send(None)
        except StopIteration as end:
            if end.value != pending.pop(index).result:
                return False
    return True


@pytest.fixture(scope="module")
def address():
    pytest.importorskip("psycopg", exc_type=ImportError)
    with postgres_server(deadlock_timeout="10ms") as server:
        yield server


async def record_all(address, plan, schedules, isolation="serializable"):
    options = (
        f"-c enable_{'seqscan' if plan == 'index' else 'indexscan'}=off -c enable_bitmapscan=off -c jit=off"
    )
    # The driver manages prepared statements with statements of its own, which can take the snapshot early.
    connections = [
        await psycopg.AsyncConnection.connect(
            address, autocommit=True, prepare_threshold=None, options=options
        )
        for _ in range(5)
    ]
    try:
        for connection in connections:
            await connection.execute(f"SET default_transaction_isolation = '{isolation}'")
        await connections[0].execute("DROP TABLE IF EXISTS t; CREATE TABLE t (k text PRIMARY KEY, v int)")
        await connections[0].execute(BATCH)
        async with asyncio.timeout(300):
            return [await record(connections, schedule) for schedule in schedules]
    finally:
        for connection in connections:
            await connection.close()


@pytest.mark.parametrize("plan", ["index", "sequential"])
def test_the_model_allows_every_history_of_postgres(address, plan):
    schedules = SCHEDULES | {seed: draw_schedule(seed) for seed in range(100)}
    schedules |= {schedule: schedule for schedule in list_overlaps()}
    histories = dict(zip(schedules, asyncio.run(record_all(address, plan, schedules.values())), strict=True))
    assert [name for name, history in histories.items() if not any(outcomes(reproduces, history))] == []
    # The reason for `Table.false_conflicts`.
    assert (Conflict in [statement.result for statement in histories["different rows"]]) == (
        plan == "sequential"
    )


def test_a_read_that_fails_can_cause_a_false_conflict():
    """PostgreSQL sometimes aborts both 1 and 3, because the read of 1 locks the whole table before it fails."""
    schedule = "1 put a 1, 3 get a, 2 put c 2, 2 commit, 1 get c, 3 delete a, 3 commit, 1 commit"
    assert any(
        [statement.client for statement in history if statement.result is Conflict] == [1, 3]
        for history, _ in outcomes(simulate, schedule)
    )


def simulate(schedule, false_conflicts=True):
    """Run a schedule on the model. Return its history and the final rows."""
    table, history = Table(rows=dict(ROWS), false_conflicts=false_conflicts), parse(schedule)
    execute = connect(table)
    for statement in history:
        statement.result = finish(execute(statement))
    assert table.open_sessions == {}
    return history, table.rows


def is_serial(transactions, final):
    rows = dict(ROWS)
    for statement in itertools.chain(*transactions):
        match statement.method, *statement.arguments:
            case "put", key, row:
                rows[key] = row
            case "delete", key:
                rows.pop(key, None)
            case "get" | "lock" | "nowait", key if rows.get(key) != statement.result:
                return False
            case "skip", key if statement.result not in (None, rows.get(key)):
                return False
            case ("scan",) if rows != (statement.result or {}):
                return False
    return rows == final


def is_serializable(history, final):
    failed = {s.client for s in history if s.result in (Conflict, LockNotAvailable) or s.method == "rollback"}
    transactions = [[s] for s in history if s.client == AUTOCOMMIT]
    transactions += [[s for s in history if s.client == client] for client in {1, 2, 3} - failed]
    return any(is_serial(order, final) for order in itertools.permutations(transactions))


def test_committed_transactions_are_serializable():
    for schedule in [*SCHEDULES.values(), *map(draw_schedule, range(500))]:
        assert all(is_serializable(*outcome) for outcome in outcomes(simulate, schedule)), schedule


@pytest.mark.parametrize(
    ("schedule", "false_conflicts"),
    [
        (SCHEDULES["snapshot"], True),
        (SCHEDULES["stale read commits"], True),
        ("1 put a 1, 2 put b 1, 1 commit, 2 commit", True),
        ("1 put a 1, 2 put a 2, 1 rollback, 2 commit", True),
        ("1 get a, 2 get a, 2 put a 1, 2 commit, 1 get b, 1 commit", True),
        (SCHEDULES["different rows"], False),
        (SCHEDULES["early reader"], False),
    ],
)
def test_harmless_overlaps_never_abort(schedule, false_conflicts):
    for history, _ in outcomes(simulate, schedule, false_conflicts):
        assert Conflict not in [statement.result for statement in history]


def run_in_own_context(coroutine):
    """Run a coroutine as a task does: a service records in a context variable that its method is running."""
    context = contextvars.copy_context()
    while True:
        try:
            yield context.run(coroutine.send, None)
        except StopIteration as end:
            return end.value


def simulate_locks(schedule, isolation, false_conflicts=True):
    """Run a schedule on a LockingTable, as `record` does on PostgreSQL."""
    table = LockingTable(rows=dict(ROWS), isolation=isolation, false_conflicts=false_conflicts)
    history = parse(schedule)
    execute, clock, final, tasks = connect(table), itertools.count(), Statement(AUTOCOMMIT, "scan", ()), {}
    unsent = [*history]
    while unsent or tasks:
        statement = next(statement for statement in unsent if statement.client not in tasks)
        unsent.remove(statement)
        statement.start = next(clock)
        tasks[statement.client] = statement, run_in_own_context(execute(statement)), None
        while ready := [client for client, (*_, condition) in tasks.items() if not condition or condition()]:
            statement, coroutine, _ = tasks.pop(choose(ready))
            try:
                tasks[statement.client] = statement, coroutine, coroutine.send(None)
            except StopIteration as end:
                statement.result, statement.end = end.value, next(clock)
    final.result = finish(execute(final))
    assert (table.open_sessions, table.locks, table.waits, table.missed) == ({}, {}, {}, {})
    assert not table.deleted
    return [*history, final]


def observe(history):
    """Return the result of each statement, and the number of statements that were sent while it waited."""
    return [(s.result, sum(s.start < other.start < s.end for other in history[:-1])) for s in history[:-1]], (
        history[-1].result
    )


@pytest.mark.parametrize(
    ("isolation", "plan"),
    [("read committed", "index"), ("serializable", "index"), ("serializable", "sequential")],
)
def test_the_model_waits_for_row_locks_as_postgres_does(address, isolation, plan):
    schedules = [
        *(SCHEDULES.values() if isolation == "read committed" else ()),
        *LOCK_SCHEDULES.values(),
        *DEADLOCKS,
        *list_overlaps("lock {}", "lock {}, 1 put {} 1"),
        "1 lock a, 2 put a 2, 1 delete a, 1 commit, 2 commit",
        "1 lock a, 2 lock b, 3 lock a, 2 lock a, 1 lock b, 1 commit, 2 commit, 3 commit",
        *(draw_schedule(seed, locks=True) for seed in range(100)),
    ]
    histories = asyncio.run(record_all(address, plan, schedules, isolation))
    assert not [
        (schedule, observe(history))
        for schedule, history in zip(schedules, histories, strict=True)
        if observe(history) not in map(observe, outcomes(simulate_locks, schedule, isolation))
    ]


@pytest.mark.parametrize("isolation", LEVELS)
@pytest.mark.parametrize("later", ["get a", "put b 1", "lock b", "commit"])
def test_terminate_is_a_lost_connection(address, isolation, later):
    asyncio.run(record_all(address, "index", ["0 scan"]))
    write, *others = parse(f"1 put a 1, 1 {later}, 2 nowait a")
    with closing(psycopg.connect(address)) as holder, psycopg.connect(address) as other:
        for connection in (holder, other):
            connection.execute(f"SET TRANSACTION ISOLATION LEVEL {isolation}")
        holder.execute(SQL["put"], write.arguments)
        other.execute("SELECT pg_terminate_backend(%s, 60000)", [holder.info.backend_pid])
        with pytest.raises(psycopg.OperationalError):
            holder.execute(SQL[others[0].method], others[0].arguments)
        (row,) = other.execute(SQL["nowait"], ["a"]).fetchone()

    async def run(table):
        execute = connect(table)
        await execute(write)
        table.terminate("a")
        return [await execute(statement) for statement in others]

    assert asyncio.run(run(LockingTable(rows=dict(ROWS), isolation=isolation))) == [Conflict, row]


def test_every_public_method_is_compared():
    """The `tx_` methods are the server's side of a transaction's statements."""

    def list_public(value):
        methods = inspect.getmembers(type(value), inspect.isfunction)
        return {
            name for name, _ in methods if not name.startswith(("_", "tx_")) and not hasattr(Service, name)
        }

    called = {call.split()[0] for call in CALLS} - {"batch", "set_if_missing"}
    assert list_public(LockingTable()) == called | {"commit", "transaction", "terminate"}
    assert list_public(LockingTable().transaction()) == {"get", "put", "delete", "get_for_update"}


@pytest.mark.parametrize("isolation", LEVELS)
@pytest.mark.parametrize("name", LOCK_SCHEDULES)
def test_row_locks_allow_no_other_history(name, isolation):
    first, *others = map(observe, outcomes(simulate_locks, LOCK_SCHEDULES[name], isolation, False))
    assert all(other == first for other in others)


@pytest.mark.parametrize("isolation", LEVELS)
@pytest.mark.parametrize(("schedule", "length"), DEADLOCKS.items())
def test_any_one_transaction_is_the_victim_of_a_deadlock(schedule, length, isolation):
    victims = {
        tuple(statement.client for statement in history if statement.result is Conflict)
        for history in outcomes(simulate_locks, schedule, isolation)
    }
    assert victims == {(client + 1,) for client in range(length)}


def test_transactions_with_row_locks_are_serializable():
    for schedule in (draw_schedule(seed, locks=True) for seed in range(100)):
        for *history, final in outcomes(simulate_locks, schedule, "serializable"):
            assert is_serializable(history, final.result or {}), schedule
