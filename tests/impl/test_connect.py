"""`quorate.connect` and `quorate.connect_async` against real nodes."""

import asyncio
import inspect
import itertools
import json
import pickle
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import quorate
from attrs import evolve
from quorate import (
    Change,
    Condition,
    ConditionFailed,
    Entry,
    LeaseLost,
    LockTimeout,
    Operation,
    Store,
    StoreError,
    check_history,
)

from impl.cluster import local, settings
from impl.cluster.client import Unanswered, read_endpoints
from impl.cluster.creation import make
from impl.services.store.client import StoreClient

NODES = ("n1", "n2", "n3")
DEADLINE_S = 120


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    folder = tmp_path_factory.mktemp("connect") / "cluster"
    make(folder, NODES, "store")
    local.start(folder, settings.read(folder), NODES)
    yield folder
    local.stop(folder, NODES)


@pytest.fixture
def store(cluster: Path) -> Iterator[Store]:
    with quorate.connect(str(cluster), timeout=DEADLINE_S) as store:
        yield store


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def test_keys(store: Store) -> None:
    revision = store.put("keys/a", "ä", revision=0)
    assert (store.entry("keys/a"), store.get("keys/b")) == (Entry("ä".encode(), revision), None)
    for stale in (
        lambda: store.put("keys/a", "", revision=0),
        lambda: store.delete("keys/a", revision=10**9),
    ):
        with pytest.raises(ConditionFailed) as failure:
            stale()
        assert failure.value.failed == {"keys/a": revision}
    assert [store.swap("keys/b", None, b"\xff") for _ in range(2)] == [True, False]
    assert store.list("keys/") == ["keys/a", "keys/b"]
    assert [store.swap("keys/b", old, None) for old in (b"", b"\xff")] == [False, True]
    assert [store.delete("keys/a") for _ in range(2)] == [True, False]
    assert (store.counter("c"), store.add("c"), store.add("c", -3), store.counter("c")) == (0, 1, -2, -2)


def test_a_list_has_all_pages(store: Store) -> None:
    keys = [f"pages/{number:04}" for number in range(1002)]
    for part in (keys[:501], keys[501:]):
        store.transact(put=dict.fromkeys(part, ""))
    assert store.list("pages/") == keys


def test_a_transaction_returns_what_it_read_even_if_it_fails(store: Store) -> None:
    first = store.put("txn/a", "")
    commit = store.transact([Condition("txn/a", value=b"")], put={"txn/a": "2"}, get=["txn/a", "txn/b"])
    assert commit.entries == {"txn/a": Entry(b"", first), "txn/b": None}
    with pytest.raises(ConditionFailed) as failure:
        store.transact([Condition("txn/a", first)], delete=["txn/a"], get=["txn/a"])
    error = pickle.loads(pickle.dumps(failure.value))
    assert (error.failed, error.entries) == (
        {"txn/a": commit.revision},
        {"txn/a": Entry(b"2", commit.revision)},
    )


def test_invalid_requests_raise(store: Store) -> None:
    for invalid in (lambda: store.get(""), lambda: store.put("k" * 70_000, ""), store.transact):
        with pytest.raises(StoreError):
            invalid()
    for mistyped in (lambda: store.put("k", 5), lambda: store.transact(delete="key")):
        with pytest.raises(TypeError):
            mistyped()
    with pytest.raises(StoreError, match="has never had"):
        next(store.watch("k", after=10**9))
    with pytest.raises(ValueError, match="ttl"), store.lock("l", ttl=0):
        pass


def test_a_watch_starts_when_it_is_created(store: Store) -> None:
    store.put("watch/old", "")
    changes = store.watch("watch/", prefix=True)
    revision = store.transact(put={"watch/a": "1"}, delete=["watch/old"], ttl=0.05).revision
    assert {next(changes), next(changes)} == {
        Change("watch/a", b"1", revision),
        Change("watch/old", None, revision),
    }
    expiry = next(changes)
    assert (expiry.key, expiry.value, expiry.expired) == ("watch/a", None, True)
    changes.close()


def test_the_url_of_any_node_is_enough(cluster: Path) -> None:
    token, authority = (cluster / "token").read_text(), cluster / "authority.pem"
    for node in settings.read(cluster).nodes.values():
        url = f"https://{node.clients}/"
        with quorate.connect(url, token=token, authority=authority, timeout=DEADLINE_S) as store:
            changes = store.watch("url")
            assert store.put("url", url) == next(changes).revision
            changes.close()
    with (
        quorate.connect(url, token="other", authority=authority) as store,
        pytest.raises(StoreError, match="token="),
    ):
        store.get("url")
    with (
        quorate.connect(url, token=token, timeout=0.1) as store,
        pytest.raises(StoreError, match="authority="),
    ):
        store.get("url")


def test_a_lock_is_exclusive_and_released_after_an_exception(store: Store) -> None:
    with (
        pytest.raises(LockTimeout),
        store.lock("exclusive", ttl=600) as first,
        store.lock("exclusive", timeout=0.05),
    ):
        pass
    assert first.lost
    with store.lock("exclusive", ttl=600, timeout=0) as second:
        second.check()
        assert second.token > first.token


def test_a_late_grant_does_not_block_others(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("impl.client.lease.read_clock", itertools.count(step=400).__next__)
    with pytest.raises(LockTimeout), store.lock("late", ttl=600, timeout=0):
        pass
    assert store.holder("late") is None


def test_locks_and_counters_are_listed(store: Store) -> None:
    for name, amount in (("listed/b", 2**60), ("listed/a", -1), ("unlisted", 1)):
        store.add(name, amount)
    assert [*store.counters("listed/").items()] == [("listed/a", -1), ("listed/b", 2**60)]
    with store.lock("listed/ab", ttl=600):
        assert store.holder("listed/a") is None
        with store.lock("listed/a", ttl=600) as lease:
            holder = store.holder("listed/a")
            assert (holder.owner, holder.token, 0 < holder.ttl <= 600) == (lease.owner, lease.token, True)
            assert [*store.locks("listed/")] == ["listed/a", "listed/ab"]
    assert store.locks("listed/") == {}


def test_a_lock_expires_for_readers_of_an_idle_store(store: Store) -> None:
    assert store._client.acquire("idle", "ann", 100).is_success
    wait_until(lambda: store.holder("idle") is None)


def test_a_lease_is_renewed_until_it_is_released(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    """The renewals are brought forward, so that a slow machine cannot make the lease expire."""
    monkeypatch.setattr("impl.client.lease.RENEW_AFTER", 0)
    with store.lock("renewed", ttl=600) as lease:
        expires, revision = lease._lock.expires, store.revision()
        wait_until(lambda: lease._lock.expires > expires and store.revision() > revision + 2)
    with store.lock("renewed", ttl=600, timeout=0):
        pass


def test_a_lock_that_was_taken_away_is_reported(store: Store, cluster: Path) -> None:
    """By the next renewal, which must not keep the lock under a new token, or else by the release."""
    with StoreClient(cluster, DEADLINE_S) as operator:
        with pytest.raises(LeaseLost), store.lock("taken", ttl=600) as lease:
            operator.release("taken", lease.token)
        with pytest.raises(LeaseLost), store.lock("taken", ttl=1) as lease:  # noqa: PT012
            operator.release("taken", lease.token)
            wait_until(lambda: lease.lost)
        assert operator.acquire("taken", "operator", 1).is_success


def test_a_lease_that_cannot_be_renewed_is_lost(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object, **__: object) -> None:
        raise Unanswered("cut off")

    with pytest.raises(LeaseLost), store.lock("cut off", ttl=0.5) as lease:  # noqa: PT012
        monkeypatch.setattr(store._client, "persist", fail)
        wait_until(lambda: lease.lost)
    with pytest.raises(quorate.StoreUnavailable) as failure:
        store.put("k", "")
    assert failure.value.outcome_unknown


def test_waiting_tasks_do_not_use_up_the_executor(cluster: Path) -> None:
    """It has one thread here. A cancelled holder releases its lock, and a cancelled watch does not delay the exit."""

    async def increment(store: quorate.AsyncStore) -> None:
        async with store.lock("async", ttl=600):
            await store.put("async", str(int(await store.get("async") or 0) + 1))

    async def hold(store: quorate.AsyncStore, held: asyncio.Event) -> None:
        async with store.lock("async", ttl=600):
            held.set()
            await anext(store.watch("idle"))

    async def main() -> None:
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
        async with asyncio.timeout(DEADLINE_S), quorate.connect_async(cluster, timeout=DEADLINE_S) as store:
            changes, held = store.watch("async", after=await store.revision()), asyncio.Event()
            holder = asyncio.create_task(hold(store, held))
            await held.wait()
            waiting = asyncio.gather(anext(changes), *(increment(store) for _ in range(3)))
            assert await store.get("async") is None
            holder.cancel()
            first, *_ = await waiting
            assert [first.value, (await anext(changes)).value, await store.get("async")] == [b"1", b"2", b"3"]

    asyncio.run(main())


def test_a_transaction_refuses_a_lease_of_another_cluster(store, cluster):
    (url, *_), token = read_endpoints(cluster).urls.values(), read_endpoints(cluster).token
    with store.lock("foreign") as lease, quorate.connect(cluster) as same:
        same.transact([lease], put={"foreign": "1"})
        with quorate.connect(url, token=token) as by_url:
            assert lease.fence(by_url._client).token == lease.token
        with quorate.connect(url, token="other") as other, pytest.raises(ValueError, match="another cluster"):
            other.transact([lease], put={"foreign": "2"})
    assert store.get("foreign") == b"1"


def test_a_fenced_write_needs_the_lock(store: Store, cluster: Path) -> None:
    with pytest.raises(LeaseLost), store.lock("fence", ttl=600) as lease:  # noqa: PT012
        store.put_fenced(lease, "fenced", "1")
        with quorate.connect(cluster) as other, pytest.raises(ValueError, match="another client"):
            other.put_fenced(lease, "fenced", "2")
        store._client.release("fence", lease.token)
        with pytest.raises(LeaseLost):
            store.put_fenced(lease, "fenced", "3")
    assert store.get("fenced") == b"1"


def test_a_transaction_can_depend_on_a_lease(store: Store) -> None:
    with store.lock("guard", ttl=600) as former:
        store.transact([former], put={"guarded": "1"})
        with pytest.raises(ConditionFailed):
            store.transact([former, Condition("guarded", 0)], put={"guarded": "2"})
    with (
        store.lock("guard", ttl=600) as lease,
        pytest.raises(LeaseLost, match=f"held with token {lease.token}"),
    ):
        store.transact([former, Condition("guarded")], put={"guarded": "3"})
    assert store.get("guarded") == b"1"


def test_a_lease_that_a_transaction_finds_stale_is_lost(store: Store) -> None:
    with store.lock("kept", ttl=600) as kept, pytest.raises(LeaseLost), store.lock("gone", ttl=600) as gone:  # noqa: PT012
        store._client.release("gone", gone.token)
        with pytest.raises(LeaseLost):
            store.transact(iter([kept, gone]), put={"unwritten": "1"})
        assert (kept.lost, gone.lost) == (False, True)


def test_an_update_starts_over_after_a_conflict(store: Store) -> None:
    def append(old: bytes | None) -> bytes:
        if old is None:
            store.put("conflict", "a")
        return (old or b"") + b"b"

    assert store.update("conflict", append) == b"ab"
    with pytest.raises(ZeroDivisionError):
        store.update("conflict", lambda _: 1 / 0)
    assert store.get("conflict") == b"ab"


def test_only_a_receipt_resolves_a_lost_reply(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    transact = store._client.transact

    def lose_reply(*arguments: object, **keywords: object) -> None:
        transact(*arguments, **keywords)
        raise Unanswered("the reply was lost")

    def append(old: bytes | None) -> bytes:
        return (old or b"") + b"x"

    monkeypatch.setattr(store._client, "transact", lose_reply)
    for write in (
        lambda: store.update("lost/text", append),
        lambda: store.increment("lost/number"),
        lambda: store.increment_vector("lost/vector", "east"),
        lambda: store.update_once("lost/text", append, receipt="lost/1", attempts=1),
    ):
        with pytest.raises(quorate.StoreUnavailable) as failure:
            write()
        assert pickle.loads(pickle.dumps(failure.value)).outcome_unknown
    assert (store.get("lost/number"), store.vector("lost/vector")) == (b"1", {"east": 1})
    results = [store.update_once("lost/text", append, receipt=f"lost/{number}") for number in (2, 1, 2)]
    assert (results, store.get("lost/text")) == ([b"xxx", b"xx", b"xxx"], b"xxx")


def test_updates_refuse_values_of_another_type(store: Store) -> None:
    for value in (b"007", b"", b"\xff", b'{"east": -1}'):
        store.put("mistyped", value)
        for write in (lambda: store.increment("mistyped"), lambda: store.merge_vector("mistyped", {})):
            with pytest.raises(StoreError, match="holds"):
                write()
    with pytest.raises(TypeError):
        store.increment("absent", 0.5)
    with pytest.raises(ValueError, match="vector"):
        store.merge_vector("absent", {"east": "1"})
    with pytest.raises(ValueError, match="receipt"):
        store.update_once("absent", bytes, receipt="absent")


@pytest.fixture(scope="module")
def histories(cluster: Path) -> dict[str, list[Operation]]:
    """The operations of forked workers by recipe, from one run in which the leader is killed."""
    try:
        script = Path(__file__).with_name("forked_workers.py")
        result = subprocess.run(
            [sys.executable, script, cluster], capture_output=True, text=True, timeout=300
        )
        assert result.returncode == 0, result.stderr
        assert sum(local.running(cluster, name) is None for name in NODES) == 1
    finally:
        local.start(cluster, settings.read(cluster), NODES)
    histories = defaultdict(list)
    for recipe, fields in json.loads(result.stdout):
        histories[recipe].append(Operation(**fields))
    return dict(histories)


def test_forked_workers_share_a_lock_and_a_counter_while_the_leader_is_killed(
    histories: dict[str, list[Operation]], store: Store
) -> None:
    assert check_history(histories["lock"], object="lock").holds
    for recipe in ("fenced", "add"):
        assert check_history(histories[recipe], object="counter").holds
    assert (store.get("workers/fenced"), store.counter("workers")) == (b"12", 12)


def test_optimistic_updates_and_cas_increments_are_linearizable_across_the_kill(
    histories: dict[str, list[Operation]], store: Store
) -> None:
    for recipe in ("optimistic", "cas"):
        assert check_history(histories[recipe], object="counter").holds
        assert store.get(f"workers/{recipe}") == b"12"


def test_votes_outvote_a_wrong_reader_across_the_kill(histories: dict[str, list[Operation]]) -> None:
    assert check_history(histories["add"] + histories["vote"], object="counter").holds


def test_a_request_of_two_workers_takes_effect_once_across_the_kill(
    histories: dict[str, list[Operation]], store: Store
) -> None:
    """Both calls together are one increment, which takes effect before either returns."""
    requests = []
    for number in range(6):
        first, second = sorted(histories[f"retry/{number}"], key=lambda call: call.called)
        assert first.result == second.result
        requests.append(evolve(first, returned=min(first.returned, second.returned)))
    assert check_history(requests, object="counter").holds
    assert store.get("workers/retry") == b"6"


def test_versioned_counters_converge_across_the_kill(
    histories: dict[str, list[Operation]], store: Store
) -> None:
    """Each site's own entry is a linearizable counter, which concurrent merges do not disturb."""
    for site, other in itertools.permutations(("east", "west")):
        assert check_history(histories[site], object="counter").holds
        assert store.merge_vector(f"workers/{site}", store.vector(f"workers/{other}")) == {
            "east": 6,
            "west": 6,
        }


def test_both_clients_have_the_same_methods() -> None:
    for name in {name for name in vars(Store) if not name.startswith("_")} - {"watch_batches"}:
        blocking, asynchronous = (
            inspect.signature(getattr(cls, name)) for cls in (Store, quorate.AsyncStore)
        )
        assert blocking.parameters == asynchronous.parameters


def test_a_wrong_target_is_refused(tmp_path: Path) -> None:
    make(tmp_path / "banks", NODES, "two-phase-bank")
    for folder in ("banks", "missing"):
        with pytest.raises(StoreError):
            quorate.connect(tmp_path / folder)
    for target, token in (("https://127.0.0.1:1", None), ("redis://127.0.0.1:1", "t"), (tmp_path, "t")):
        with pytest.raises(ValueError, match="URL"):
            quorate.connect(target, token=token)
