"""redis-py's blocking client in a process that is a plain `def`."""

import asyncio
import select
import time

import pytest
from quorate import Model, RedisServer, Shared, at_end, frozen, process

from checker.api import check_model
from checker.lang.errors import SpecError
from checker.result.diagnostics import WarningCode

pytestmark = pytest.mark.external

redis = pytest.importorskip("redis")

ADDRESS = {"host": "cache.invalid", "port": 6379}
POOL = redis.ConnectionPool(**ADDRESS)
CLIENT = redis.Redis(**ADDRESS)
INCREMENT = CLIENT.register_script("return redis.call('SET', KEYS[1], redis.call('GET', KEYS[1]) + 1)")


class State(Shared):
    redis: RedisServer = RedisServer(data={"n": "0"})


def idle(_):
    pass


def check(first, second=idle, *, total=None, **faults):
    """Each function gets the service. At the end, the key `n` must be `total`."""

    @frozen
    class Spec(Model[State]):
        timeouts: int = 0
        crashes: int = 0

        @process
        def one(self, s: State) -> None:
            first(s.redis)

        @process
        def two(self, s: State) -> None:
            second(s.redis)

        @at_end
        def has_total(self, s: State) -> bool:
            return total is None or s.redis.data["n"] in total

    result = check_model(Spec(**faults))
    assert result.violated or not (result.bounds_reached or result.stopped)
    return result


def list_limits(result):
    return [warning for warning in result.warnings if warning.code is WarningCode.MODEL_LIMIT]


def retry_options(count):
    errors = [redis.ConnectionError, redis.TimeoutError]  # redis-py 5 retries no others
    return {"retry": redis.retry.Retry(redis.backoff.NoBackoff(), count), "retry_on_error": errors}


def read_and_write(client):
    client.set("n", int(client.get("n")) + 1)


async def read_and_write_later(client):
    await client.set("n", int(await client.get("n")) + 1)


def watch(client):
    def update(pipeline):
        value = int(pipeline.get("n"))
        pipeline.multi()
        pipeline.set("n", value + 1)

    client.transaction(update, "n")


def run_script_in_a_pipeline(client):
    pipeline = client.pipeline()
    INCREMENT(["n"], client=pipeline)
    pipeline.execute()


@pytest.mark.parametrize(
    "connect",
    [
        lambda server: server.client(),
        lambda _: CLIENT,
        lambda _: redis.Redis(connection_pool=POOL),
        lambda _: redis.Redis(**ADDRESS, single_connection_client=True, health_check_interval=1, protocol=3),
        lambda _: redis.from_url("rediss://user:secret@cache.invalid/2"),
        lambda _: redis.Redis(connection_pool=redis.BlockingConnectionPool.from_url("unix:///nowhere/redis")),
    ],
)
def test_every_client_leads_to_the_service(connect):
    def lose(server):
        read_and_write(connect(server))

    def count(server):
        connect(server).incr("n")

    assert check(lose, lose, total=["2"]).violated
    result = check(count, count, total=["2"])
    assert (bool(result.violated), list_limits(result)) == (False, [])


@pytest.mark.parametrize("update", [watch, lambda _: INCREMENT(["n"]), run_script_in_a_pipeline])
def test_an_atomic_update_is_not_lost(update):
    assert not check(lambda _: update(CLIENT), lambda _: update(CLIENT), total=["2"]).violated


def test_a_lock_excludes():
    def work(_):
        if (lock := CLIENT.lock("lock")).acquire(blocking_timeout=0.15):
            assert CLIENT.incr("n") == 1
            CLIENT.decr("n")
            lock.release()

    assert not check(work, work, total=["0"]).violated


@pytest.mark.parametrize("is_atomic", [False, True])
def test_only_a_transaction_survives_a_crash_in_one_piece(is_atomic):
    def work(_):
        CLIENT.pipeline(transaction=is_atomic).incr("n").decr("n").execute()

    assert bool(check(work, total=["0"], crashes=1).violated) is not is_atomic


def test_a_retry_after_a_lost_reply_repeats_the_command():
    def count(retries):
        def work(server):
            try:
                server.client(**retry_options(retries)).incr("n")
            except redis.TimeoutError:
                return

        return check(work, total=["0", "1"], timeouts=1)

    assert count(1).violated
    assert not count(0).violated


def test_a_blocking_pop_waits_for_the_push():
    def pop(server):
        assert server.client(socket_timeout=None).blpop("jobs") == (b"jobs", b"a")

    assert not check(pop, lambda _: CLIENT.rpush("jobs", "a")).violated
    assert check(pop).violated


def test_a_blocking_pop_and_a_socket_time_out():
    def pop(server):
        client, start = server.client(socket_timeout=5, retry=None), time.time()
        assert client.blpop("jobs", 3) is None
        assert time.time() >= start + 3
        try:
            client.blpop("jobs")
        except redis.TimeoutError:
            client.incr("n")

    assert not check(pop, total=["1"]).violated


def subscribe(server):
    client = server.client(socket_timeout=None)
    with client.pubsub() as pubsub:
        pubsub.subscribe("news")
        assert pubsub.get_message(timeout=1)["type"] == "subscribe"
        client.rpush("ready", 1)
        assert next(pubsub.listen())["data"] == b"hello"
        assert pubsub.get_message(timeout=1) is None


def test_a_message_reaches_only_an_earlier_subscriber():
    def publish(server):
        server.client(socket_timeout=None).blpop("ready")
        assert CLIENT.publish("news", "hello") == 1

    assert not check(subscribe, publish).violated
    assert check(subscribe, lambda _: CLIENT.publish("news", "hello")).violated


def test_a_subscriber_subscribes_again_after_a_fault():
    def listen(server):
        pubsub = server.client(**retry_options(1), socket_timeout=None).pubsub()
        pubsub.subscribe("news")
        assert next(pubsub.listen())["type"] == "subscribe"

    assert not check(listen, timeouts=1).violated


@pytest.mark.parametrize(
    "connect", [lambda server: server.client(), lambda _: redis.asyncio.Redis(**ADDRESS)]
)
def test_the_asyncio_client_works_inside_asyncio_run(connect):
    async def lose(server):
        await read_and_write_later(connect(server))

    async def count(server):
        async with connect(server) as client, client.lock("own", blocking_timeout=0.15):
            await client.pipeline().incr("n").execute()

    assert check(*[lambda server: asyncio.run(lose(server))] * 2, total=["2"]).violated
    assert not check(lambda server: asyncio.run(count(server)), total=["1"]).violated


@pytest.mark.parametrize("other", [{"host": "other.invalid"}, {"port": 6380}, {"db": 1}])
def test_a_second_address_is_a_warning_even_in_another_process(other):
    result = check(lambda _: CLIENT.get("n"), lambda _: redis.Redis(**ADDRESS | other).get("n"))
    assert ["both lead to the same one" in limit for limit in list_limits(result)] == [True]


def test_a_client_finds_its_own_name():
    def look_up(_):
        CLIENT.client_setname("worker")
        assert [client["name"] for client in CLIENT.client_list()] == ["worker"]

    result = check(look_up)
    assert not result.violated
    assert ["CLIENT LIST" in limit for limit in list_limits(result)] == [True]


@pytest.mark.parametrize(
    "use",
    [
        lambda _: redis.Sentinel([("sentinel.invalid", 1)]).master_for("main").get("n"),
        lambda _: redis.RedisCluster(**ADDRESS).get("n"),
    ],
)
def test_sentinel_and_cluster_are_refused(use):
    with pytest.raises(SpecError, match="does not support the command"):
        check(use)


def test_the_client_of_the_service_takes_no_address():
    with pytest.raises(SpecError, match="cannot take the option `host`"):
        check(lambda server: server.client(**ADDRESS))


def test_with_two_servers_only_their_own_clients_work():
    class Two(Shared):
        left: RedisServer
        right: RedisServer

    @frozen
    class Spec(Model[Two]):
        is_own: bool

        @process
        def main(self, s: Two) -> None:
            s.left.client().set("k", 1)
            assert (s.right.client() if self.is_own else CLIENT).get("k") is None

    assert not check_model(Spec(is_own=True)).violated
    with pytest.raises(SpecError, match="2 services of type `RedisServer`"):
        check_model(Spec(is_own=False))


def wait_with_poll(socket, seconds):
    poller = select.poll()
    poller.register(socket, select.POLLIN)
    return poller.poll(seconds and seconds * 1000)


def wait_with_select(socket, seconds):
    return select.select([socket.fileno()], [], [], seconds)[0]


@pytest.mark.parametrize("wait", [wait_with_poll, wait_with_select])
@pytest.mark.parametrize(("seconds", "is_lost"), [(None, False), (1, True)])
def test_a_poll_can_give_up_on_a_command_that_still_takes_its_element(wait, seconds, is_lost):
    def consume(service):
        service.client().rpush("jobs", "a")
        connection = redis.Connection(**ADDRESS)
        connection.send_command("BRPOP", "jobs", 0)
        has_job = wait(connection._sock, seconds) and connection.read_response()
        connection.disconnect()
        assert has_job or service.client().llen("jobs")

    assert bool(check(consume).violated) == is_lost


@pytest.mark.parametrize(
    "use",
    [lambda connection: connection._sock.recv(1), lambda connection: connection._parser.read_response()],
)
def test_a_feature_missing_from_the_fake_is_not_a_violation(use):
    def read(_):
        connection = redis.Connection(**ADDRESS)
        connection.send_command("PING")
        use(connection)

    with pytest.raises(SpecError, match="does not replace"):
        check(read)
