"""The same lock class is checked against the modelled store, and runs against a real Redis server."""

import ast
import asyncio
import inspect

import pytest
import redis.asyncio
from quorate import KeyValueStore, Model, Shared, Size, Sort, action, always, frozen, process, step

from checker.frontend.lowering.assembly import lower
from checker.frontend.lowering.lowered import lowering_of
from specs.locks import redis_lock
from specs.locks.redis_lock import RedisLock
from tests.one_search import check
from tests.specs.servers import redis_server

NAME = "lock"


class ReadsThenDeletes(RedisLock):
    """Broken: the lease can expire between the two commands of a release."""

    async def release(self):
        return await self.store.get(self.name) == self.token and await self.store.delete(self.name) == 1


class Client(Sort):
    pass


class State(Shared):
    store: KeyValueStore
    expired: set[Client]


@frozen
class Locking(Model[State]):
    clients: Size[Client] = 2

    def lock(self, store, token):
        return RedisLock(store, NAME, token, ttl=1)

    @process
    async def client(self, s: State, me: Client) -> None:
        lock = self.lock(s.store, me)
        if await lock.acquire():
            await step("critical")
            await lock.release()

    @action
    def lease_expires(self, s: State) -> None:
        if NAME in s.store.data:
            s.expired.add(s.store.data[NAME])
            s.store.tick()

    @always
    def a_valid_lease_holds_the_key(self, s: State) -> bool:
        return all(
            s.store.data.get(NAME) == client
            for client in self.every(Client)
            if s.at(client, "critical") and client not in s.expired
        )


@frozen
class BrokenLocking(Locking):
    def lock(self, store, token):
        return ReadsThenDeletes(store, NAME, token, ttl=1)


class Redis(redis.asyncio.Redis):
    """The real client, with the one command that Redis 7 lacks."""

    async def compare_and_delete(self, name, expected):
        script = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0"
        return await self.eval(script, 1, name, expected) == 1


class Gate:
    """Holds back each command of a client until the test lets it through."""

    def __init__(self, client):
        self.client = client
        self.permits = asyncio.Queue()

    def __getattr__(self, command):
        async def send(*arguments, **keywords):
            await self.permits.get()
            try:
                return await getattr(self.client, command)(*arguments, **keywords)
            finally:
                self.permits.task_done()

        return send

    async def pass_one(self, task):
        """Return when the next command has its reply, or the client's task has ended."""
        self.permits.put_nowait(None)
        await asyncio.wait([asyncio.create_task(self.permits.join()), task], return_when="FIRST_COMPLETED")


@pytest.fixture
def socket_path():
    with redis_server() as path:
        yield path


def run_against(socket_path, scenario):
    async def run():
        async with asyncio.timeout(60), Redis(unix_socket_path=socket_path, decode_responses=True) as client:
            return await scenario(client)

    return asyncio.run(run())


def schedule_of(model, trace):
    """Return the client of each command in a trace, and None for each expiry."""
    steps, schedule = lowering_of(lower(type(model))).steps, []
    for taken in trace.steps[1:]:
        if taken.action == "lease_expires":
            schedule.append(None)
        elif steps[taken.action].start.kind == "call":
            schedule.append(str(dict(taken.arguments)["me"]))
    return schedule


async def replay(client, lock_class, schedule):
    """Run real locks in the order of a schedule. Return the clients that took the lock, and the key's value."""
    holders = []

    async def work(token):
        lock = lock_class(gates[token], NAME, token, ttl=3600)
        if await lock.acquire():
            holders.append(token)
            await lock.release()

    await client.delete(NAME)
    gates = {token: Gate(client) for token in schedule if token is not None}
    tasks = {token: asyncio.create_task(work(token)) for token in gates}
    for token in schedule:
        if token is None:
            assert await client.ttl(NAME) > 0
            await client.expire(NAME, 0)
        else:
            await gates[token].pass_one(tasks[token])
    return holders, await client.get(NAME)


def test_the_lock_imports_only_the_standard_library():
    nodes = list(ast.walk(ast.parse(inspect.getsource(redis_lock))))
    assert not any(isinstance(node, ast.Import) for node in nodes)
    assert [node.module for node in nodes if isinstance(node, ast.ImportFrom)] == ["typing"]


def test_the_lock_passes_against_the_modelled_store():
    result = check(Locking(), engine="python")
    assert (str(result.verdict), result.exit_code) == ("exhaustive for this size", 0)


@pytest.mark.external
def test_the_lock_excludes_other_clients_on_redis(socket_path):
    async def increment(client, token):
        lock = RedisLock(client, NAME, token, ttl=3600)
        while not await lock.acquire():
            await asyncio.sleep(0)
        await client.set("count", int(await client.get("count") or 0) + 1)
        assert await lock.release()
        assert not await lock.release()

    async def scenario(client):
        await asyncio.gather(*(increment(client, f"client {number}") for number in range(8)))
        return await client.get("count")

    assert run_against(socket_path, scenario) == "8"


@pytest.mark.external
def test_the_counterexample_happens_on_redis_only_with_the_broken_lock(socket_path):
    (violation,) = check(BrokenLocking(), engine="python").violated
    assert violation.name == "a_valid_lease_holds_the_key"
    schedule = schedule_of(BrokenLocking(), violation.trace)
    first, second = dict.fromkeys(token for token in schedule if token is not None)
    assert schedule == [first, first, None, second, first]

    broken = run_against(socket_path, lambda client: replay(client, ReadsThenDeletes, schedule))
    assert broken == ([first, second], None)
    # The correct release is one command. Delay it until the moment of the broken lock's DEL.
    delayed = [first, *schedule[2:]]
    correct = run_against(socket_path, lambda client: replay(client, RedisLock, delayed))
    assert correct == ([first, second], second)
