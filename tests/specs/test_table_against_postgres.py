"""`Table` allows every history of a real PostgreSQL server at SERIALIZABLE, and only serializable ones."""

import asyncio
import graphlib
import itertools
import math
import random
from dataclasses import dataclass

import pytest
from quorate import Conflict, Table, choose

from tests.specs.choices import finish, outcomes
from tests.specs.servers import postgres_server

psycopg = pytest.importorskip("psycopg", exc_type=ImportError)  # it needs the system's libpq

pytestmark = pytest.mark.slow

ROWS = {"a": 0, "b": 0}
AUTOCOMMIT = 0
"""The client that calls the table itself. The others run one transaction each."""

SQL = {
    "get": "SELECT v FROM t WHERE k = %s",
    "scan": "SELECT json_object_agg(k, v) FROM t",
    "put": "INSERT INTO t VALUES (%s, %s) ON CONFLICT (k) DO UPDATE SET v = excluded.v",
    "delete": "DELETE FROM t WHERE k = %s",
    "commit": "COMMIT",
    "rollback": "ROLLBACK",
}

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


def draw_schedule(seed):
    rng, programs = random.Random(seed), []
    for client in range(4):
        program = []
        for key in rng.choices("abc", k=rng.randint(1, 3)):
            options = [f"get {key}", f"put {key} {rng.randrange(4)}", f"delete {key}", "scan"]
            program += rng.choices(options, [5 if seed % 3 else 1, 4, 1, client == AUTOCOMMIT])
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
            if statement.method in ("commit", "rollback"):
                return await client.__aexit__(None if statement.method == "commit" else Exception, None, None)
            result = await getattr(client, statement.method)(*statement.arguments)
        except Conflict:
            return Conflict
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
    with postgres_server(default_transaction_isolation="serializable", deadlock_timeout="10ms") as server:
        yield server


async def record_all(address, plan, schedules):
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
        await connections[0].execute("DROP TABLE IF EXISTS t; CREATE TABLE t (k text PRIMARY KEY, v int)")
        async with asyncio.timeout(300):
            return [await record(connections, schedule) for schedule in schedules]
    finally:
        for connection in connections:
            await connection.close()


@pytest.mark.parametrize("plan", ["index", "sequential"])
def test_the_model_allows_every_history_of_postgres(address, plan):
    schedules = SCHEDULES | {seed: draw_schedule(seed) for seed in range(100)}
    histories = dict(zip(schedules, asyncio.run(record_all(address, plan, schedules.values())), strict=True))
    assert [name for name, history in histories.items() if not any(outcomes(reproduces, history))] == []
    # The reason for `Table.false_conflicts`.
    assert (Conflict in [statement.result for statement in histories["different rows"]]) == (
        plan == "sequential"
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
            case "get", key if rows.get(key) != statement.result:
                return False
            case ("scan",) if rows != (statement.result or {}):
                return False
    return rows == final


def is_serializable(history, final):
    failed = {s.client for s in history if s.result is Conflict or s.method == "rollback"}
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
