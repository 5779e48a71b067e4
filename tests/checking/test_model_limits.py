"""Deadlines that cannot pass, faults that are never injected, and selections that could pass vacuously."""

import asyncio
import contextlib

import pytest
from quorate import (
    Clock,
    KeyValueStore,
    Model,
    Service,
    Shared,
    action,
    always,
    choose,
    frozen,
    initial,
    process,
    prove,
    sometimes,
    step,
    until,
)

from checker.checking import one_check
from checker.checking.time_limits import OUT_OF_PHASE
from checker.engine.coroutine_replay import coverage
from checker.engine.search.storage import DiskOptions
from checker.proofs import beyond_induction
from checker.result.diagnostics import LIMIT_CODES, WarningCode
from tests.one_search import check


def limits(result):
    return [warning.code for warning in result.warnings if warning.code in LIMIT_CODES]


class Leases(Service):
    expired: bool = False

    async def compare(self, deadline: int, now: int) -> None:
        self.expired = deadline < now


class Timed(Shared):
    clock: Clock
    leases: Leases
    deadline: int = 0
    late: bool = False


@frozen
class StoredDeadline(Model[Timed]):
    lease: int = 2
    ticks: bool = True

    @process
    async def client(self, s: Timed) -> None:
        s.deadline = s.clock.time() + self.lease
        await step()
        s.late = s.deadline < s.clock.time()

    @action(when="ticks")
    def tick(self, s: Timed) -> None:
        s.clock.tick()


@frozen
class Elapsed(StoredDeadline):
    @process
    async def client(self, s: Timed) -> None:
        began = s.clock.time(0)
        await step()
        s.late = s.clock.time(0) - began > self.lease

    @action
    def drift(self, s: Timed, forward: bool) -> None:
        s.clock.drift(0, forward)


@frozen
class ComparedByService(StoredDeadline):
    @process
    async def client(self, s: Timed) -> None:
        deadline = s.clock.time() + self.lease
        await step()
        await s.leases.compare(deadline, s.clock.time())


@pytest.mark.parametrize("cls", [StoredDeadline, Elapsed, ComparedByService])
def test_a_lease_beyond_the_horizon_is_a_warning(cls):
    result = check(cls())
    assert (limits(result), [bound.kind for bound in result.bounds_reached]) == ([], ["horizon"])
    assert limits(check(cls(ticks=False))) == [WarningCode.CLOCK_HORIZON]
    for lease in (3, 30_000):
        result = check(cls(lease=lease))
        assert limits(result) == [WarningCode.CLOCK_HORIZON]
        assert any(f"Clock(horizon={lease + 1})" in warning for warning in result.warnings)


class Timers(Service):
    async def is_due(self, deadline: int, now: int) -> bool:
        return now == deadline


class WithTimers(Shared):
    clock: Clock
    timers: Timers
    late: bool = False


@frozen
class Equals(Model[WithTimers]):
    lease: int = 1

    async def is_due(self, s, began):
        return began + self.lease == s.clock.time()

    @process
    async def client(self, s: WithTimers) -> None:
        began = s.clock.time()
        await step()
        s.late = await self.is_due(s, began)

    @action
    def tick(self, s: WithTimers) -> None:
        s.clock.tick()


@frozen
class EqualsInService(Equals):
    async def is_due(self, s, began):
        return await s.timers.is_due(began + self.lease, s.clock.time())


@frozen
class Huge(Equals):
    async def is_due(self, s, began):
        return abs(began - s.clock.time()) > self.lease**9


@frozen
class Scaled(Equals):
    async def is_due(self, s, began):
        return (s.clock.time() - began) * 10 // 5 == 2 * self.lease


@frozen
class Periodic(Equals):
    async def is_due(self, s, began):
        return s.clock.time() % (self.lease + 1) == self.lease


@pytest.mark.parametrize(
    ("cls", "horizon"), [(Equals, 12), (EqualsInService, 12), (Huge, 11**9 + 1), (Scaled, 12), (Periodic, 12)]
)
def test_an_exact_or_computed_deadline_beyond_the_horizon_is_a_warning(cls, horizon):
    assert limits(check(cls())) == []
    result = check(cls(lease=11))
    assert limits(result) == [WarningCode.CLOCK_HORIZON]
    assert any(f"Clock(horizon={horizon})" in warning for warning in result.warnings)


@frozen
class ComparedMuchLater(StoredDeadline):
    @process
    async def client(self, s: Timed) -> None:
        began = s.clock.time()
        await step()
        ended = s.clock.time()
        for _ in range(5):
            await step()
        s.late = ended - began > self.lease


@pytest.mark.parametrize(("lease", "codes"), [(2, []), (30, [WarningCode.CLOCK_HORIZON])])
def test_a_reading_is_followed_until_it_is_compared(lease, codes):
    assert limits(check(ComparedMuchLater(lease))) == codes


@frozen
class NeverDrifts(StoredDeadline):
    max_drift: int = 1

    @initial
    def begin(self, s: Timed) -> None:
        s.clock.max_drift = self.max_drift

    @process
    async def client(self, s: Timed) -> None:
        s.late = s.clock.time("a") > s.clock.time("b")


@pytest.mark.parametrize(("max_drift", "codes"), [(0, []), (1, [WarningCode.MODEL_LIMIT])])
def test_clocks_of_nodes_that_never_drift_are_a_warning(max_drift, codes):
    assert limits(check(NeverDrifts(max_drift=max_drift))) == codes


@frozen
class Sleeps(StoredDeadline):
    blocks: bool = False

    @process
    async def client(self, s: Timed) -> None:
        await s.clock.sleep(self.lease)
        await s.clock.sleep(self.lease)
        await until(lambda: not self.blocks)


def test_a_deadlock_at_the_horizon_names_it():
    result = check(Sleeps(lease=4))
    assert result.violated
    assert limits(result) == [WarningCode.CLOCK_HORIZON]


@pytest.mark.parametrize(("lease", "codes"), [(1, []), (2, [WarningCode.CLOCK_HORIZON])])
def test_a_late_start_is_no_deadlock_but_delays_must_fit_the_horizon(lease, codes):
    result = check(Sleeps(lease))
    assert (result.has_passed, limits(result)) == (True, codes)


def test_a_wait_at_the_horizon_hides_no_later_deadlock():
    assert [prop.name for prop in check(Sleeps(lease=1, blocks=True)).violated] == ["deadlock_freedom"]


class Stores(Shared):
    locks: KeyValueStore
    cache: KeyValueStore
    ticks: int = 0


@frozen
class NoTick(Model[Stores]):
    ttl: int = 3

    @process
    async def client(self, s: Stores) -> None:
        await s.locks.set("lock", 1, ex=self.ttl)
        await s.locks.delete("lock")


@frozen
class Ticks(NoTick):
    @action
    def tick(self, s: Stores) -> None:
        s.locks.tick()


@frozen
class TicksInProcess(NoTick):
    @process(daemon=True)
    async def timer(self, s: Stores) -> None:
        while True:
            await step()
            s.locks.tick()


@frozen
class TicksAnotherStore(NoTick):
    @action
    def tick(self, s: Stores) -> None:
        s.cache.tick()


@frozen
class TicksTooRarely(NoTick):
    @action
    def tick(self, s: Stores) -> None:
        if s.ticks < 1:
            s.ticks += 1
            s.locks.tick()


@frozen
class RenewsForTooLong(TicksTooRarely):
    @process
    async def client(self, s: Stores) -> None:
        await s.locks.set("lock", 1, ex=1)
        await s.locks.expire("lock", self.ttl)


@pytest.mark.parametrize("cls", [NoTick, TicksAnotherStore, TicksTooRarely, RenewsForTooLong])
def test_a_key_that_cannot_expire_is_a_warning(cls):
    assert limits(check(cls())) == [WarningCode.NO_EXPIRY]


@pytest.mark.parametrize("model", [Ticks(), Ticks(ttl=200), TicksInProcess()], ids=repr)
def test_a_key_that_can_expire_is_no_warning(model):
    assert limits(check(model)) == []


class TimedStore(Shared):
    clock: Clock
    store: KeyValueStore


@frozen
class TicksBoth(Model[TimedStore]):
    together: bool
    wait: int

    @process
    async def client(self, s: TimedStore) -> None:
        await s.store.set("a", 1, ex=2)
        await s.store.set("b", 1, ex=2)
        began = s.clock.time()
        await step()
        assert s.clock.time() < began + self.wait or "b" not in s.store.data

    @action
    def tick(self, s: TimedStore) -> None:
        s.clock.tick()
        s.store.tick(self.together)


@pytest.mark.parametrize(
    ("together", "wait", "holds", "warns"),
    [(False, 3, False, True), (True, 3, True, False), (True, 1, False, False)],
)
def test_a_counterexample_in_which_a_key_lags_behind_the_clock_says_so(together, wait, holds, warns):
    result = check(TicksBoth(together, wait), engine="python")
    assert (result.holds, OUT_OF_PHASE in result.warnings) == (holds, warns)


@frozen
class CatchesEverything(Model[Stores]):
    @process
    async def client(self, s: Stores) -> None:
        with contextlib.suppress(Exception):
            await s.cache.incr("visits")


def test_a_store_error_does_not_count_as_a_timeout():
    assert limits(check(CatchesEverything())) == [WarningCode.FAULT_NOT_INJECTED]


class BatchStore(KeyValueStore):
    async def set_all(self, names: list[str]) -> None:
        for name in names:
            await self.set(name, 1, ex=1)


class Batches(Shared):
    store: BatchStore


@frozen
class SetsInLoop(Model[Batches]):
    @process
    async def client(self, s: Batches) -> None:
        await s.store.set_all(["a", "b"])

    @action
    def tick(self, s: Batches) -> None:
        s.store.tick()

    @always
    def expire_together(self, s: Batches) -> bool:
        return len(s.store.data) != 1


def test_a_subclass_can_set_times_to_live_in_a_loop():
    result = check(SetsInLoop())
    assert (result.engine, [prop.name for prop in result.violated]) == ("tables", ["expire_together"])


class Gateway(Service):
    async def charge(self) -> None:
        pass

    async def refund(self) -> None:
        if choose([False, True]):
            raise ConnectionError


class Shop(Shared):
    gateway: Gateway
    failed: bool = False


@frozen
class Handles(Model[Shop]):
    timeouts: int = 0

    @process
    async def client(self, s: Shop) -> None:
        try:
            await s.gateway.charge()
        except Exception:
            s.failed = True


@frozen
class Suppresses(Handles):
    @process
    async def client(self, s: Shop) -> None:
        with contextlib.suppress(TimeoutError, ConnectionError):
            await asyncio.wait_for(s.gateway.charge(), 1)


@frozen
class InspectsResults(Handles):
    @process
    async def client(self, s: Shop) -> None:
        results = await asyncio.gather(s.gateway.charge(), return_exceptions=True)
        s.failed = isinstance(results[0], Exception)


@frozen
class HandlesAnotherError(Handles):
    @process
    async def client(self, s: Shop) -> None:
        try:
            await s.gateway.charge()
        except TimeoutError:
            pass
        except ConnectionError:
            s.failed = True


@frozen
class HandlesRaisedError(Handles):
    @process
    async def client(self, s: Shop) -> None:
        try:
            await s.gateway.refund()
        except asyncio.CancelledError:
            raise
        except ConnectionError:
            s.failed = True


@frozen
class HandlesTheRest(Handles):
    @process
    async def client(self, s: Shop) -> None:
        try:
            await s.gateway.charge()
        except TimeoutError:
            pass
        except OSError:  # a base of TimeoutError
            s.failed = True


class Recorder:
    def __init__(self, shop):
        self.shop = shop

    async def __aenter__(self):
        pass

    async def __aexit__(self, cls, error, traceback):
        self.shop.failed = cls is not None
        return True


@frozen
class HandlesOnExit(Handles):
    @process
    async def client(self, s: Shop) -> None:
        async with Recorder(s):
            await s.gateway.charge()


@frozen
class HandlesInFinally(Handles):
    @process
    async def client(self, s: Shop) -> None:
        is_charged = False
        try:
            await s.gateway.charge()
            is_charged = True
        finally:
            if not is_charged:
                s.failed = True


@frozen
class CleansUpAlways(Handles):
    @process
    async def client(self, s: Shop) -> None:
        try:
            await s.gateway.charge()
        finally:
            if s.failed:
                s.failed = False


@pytest.mark.parametrize("model", [HandlesTheRest(1), HandlesOnExit(), HandlesInFinally()], ids=repr)
def test_a_handler_that_is_shadowed_or_has_no_except_is_a_warning(model):
    assert limits(check(model)) == [WarningCode.FAULT_NOT_INJECTED]


@pytest.mark.parametrize("model", [HandlesOnExit(1), HandlesInFinally(1), CleansUpAlways()], ids=repr)
def test_a_cleanup_that_can_run_is_no_warning(model):
    assert limits(check(model)) == []


@frozen
class Restarts(Model[Shop]):
    crashes: int = 0

    @process(restart=True)
    async def client(self, s: Shop) -> None:
        await s.gateway.charge()


@pytest.mark.parametrize(
    "model", [Handles(), Suppresses(), InspectsResults(), HandlesAnotherError(1), Restarts()], ids=repr
)
def test_a_fault_that_is_handled_but_never_injected_is_a_warning(model):
    assert limits(check(model)) == [WarningCode.FAULT_NOT_INJECTED]


@pytest.mark.parametrize(
    "model", [Handles(1), Suppresses(1), InspectsResults(1), HandlesRaisedError(), Restarts(1)], ids=repr
)
def test_a_handler_that_can_run_is_no_warning(model):
    assert limits(check(model)) == []


@pytest.mark.parametrize("model", [Handles(), NoTick(), StoredDeadline(lease=3)], ids=repr)
def test_a_proof_reports_the_same_limits(model):
    assert limits(prove(model)) == limits(check(model)) != []


@pytest.mark.parametrize("model", [NoTick(), StoredDeadline(lease=3, ticks=False)], ids=repr)
def test_a_proof_without_time_for_a_search_warns_of_deadlines(model, monkeypatch):
    monkeypatch.setattr(beyond_induction, "search_in_session", lambda *_: None)
    assert WarningCode.MODEL_LIMIT in limits(prove(model))


@frozen
class Guarded(Model[Shop]):
    fails: bool = False

    @process
    async def client(self, s: Shop) -> None:
        s.failed = self.fails

    @always
    def fails_only_if_asked(self, s: Shop) -> bool:
        return s.failed <= self.fails

    @sometimes
    def has_failed_once(self, s: Shop) -> bool:
        return s.failed


@pytest.mark.parametrize(("fails", "codes"), [(False, [WarningCode.VACUOUS_PROPERTY]), (True, [])])
def test_a_selection_keeps_the_sometimes_properties_as_guards(fails, codes):
    result = check(Guarded(fails), properties=["fails_only_if_asked"])
    assert [prop.name for prop in result.properties] == ["fails_only_if_asked"]
    assert [warning.code for warning in result.warnings] == codes


@pytest.mark.parametrize(("fails", "codes"), [(False, [WarningCode.VACUOUS_PROPERTY]), (True, [])])
def test_a_search_on_disk_keeps_the_guards(fails, codes, tmp_path):
    for resume in (False, True):
        disk = DiskOptions(tmp_path, keep=True, resume=resume)
        result = check(Guarded(fails), properties=["fails_only_if_asked"], disk=disk)
        assert [warning.code for warning in result.warnings] == codes


def test_a_search_that_was_saved_without_guards_resumes_with_a_warning(tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(one_check, "list_guards", lambda *_: ())
        check(Guarded(), properties=["fails_only_if_asked"], disk=DiskOptions(tmp_path, keep=True))
    result = check(Guarded(), properties=["fails_only_if_asked"], disk=DiskOptions(tmp_path, resume=True))
    assert (result.holds, result.warnings) == (True, (one_check.UNGUARDED,))


class Counter(Shared):
    count: int = 0
    alarm: bool = False


@frozen
class DeepBranch(Model[Counter]):
    depth: int = 50

    @process
    async def client(self, s: Counter) -> None:
        while True:
            await step()
            s.count = (s.count + 1) % 60
            if s.count == self.depth:
                s.alarm = True


@pytest.mark.parametrize(("depth", "is_missed"), [(10, False), (50, True), (70, False)])
@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_reachable_line_that_the_replay_misses_is_a_warning(depth, is_missed, engine, monkeypatch):
    for name, value in (("SMALL_MODEL", 5), ("PATIENCE", 5), ("LINE_PATIENCE", 20)):
        monkeypatch.setattr(coverage, name, value)
    result = check(DeepBranch(depth), engine=engine)
    assert (WarningCode.NOT_REPLAYED in [warning.code for warning in result.warnings]) == is_missed
