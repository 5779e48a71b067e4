"""Deadlocks of processes that a polling loop, a daemon or an action of the environment would hide."""

import asyncio
from typing import Annotated

import pytest
from quorate import (
    Between,
    Clock,
    Model,
    Service,
    Shared,
    Table,
    action,
    at_end,
    choose,
    final,
    frozen,
    process,
    prove,
    step,
    until,
)

from checker.engine.reference import hangs
from checker.result.diagnostics import WarningCode
from tests.one_search import check


class Flag(Service):
    value: bool = False

    async def read(self) -> bool:
        return self.value


class State(Shared):
    flag: Flag
    locks: set[bool]
    noise: bool = False


@frozen
class Locks(Model[State]):
    """Two workers take two locks, and deadlock unless they agree on the order."""

    ordered: bool = False

    async def acquire(self, s, lock):
        await until(lambda: lock not in s.locks)
        s.locks.add(lock)

    async def transfer(self, s, me):
        await self.acquire(s, me or self.ordered)
        await step()
        await self.acquire(s, not (me or self.ordered))
        await step()
        s.locks.clear()

    @process
    async def worker(self, s: State, me: bool) -> None:
        await self.transfer(s, me)


@frozen
class Polls(Locks):
    async def acquire(self, s, lock):
        while lock in s.locks:
            await asyncio.sleep(1)
        s.locks.add(lock)


@frozen
class PollsAndWrites(Locks):
    async def acquire(self, s, lock):
        while lock in s.locks:
            s.noise = not s.noise
            await asyncio.sleep(1)
        s.locks.add(lock)


@frozen
class PollsUntilReturn(Locks):
    async def acquire(self, s, lock):
        while True:
            await s.flag.read()
            if lock not in s.locks:
                s.locks.add(lock)
                return


@frozen
class PollsInEndlessWorker(Polls):
    @process
    async def worker(self, s: State, me: bool) -> None:
        while True:
            await self.transfer(s, me)


@frozen
class PollsInTasks(Polls):
    @process
    async def worker(self, s: State) -> None:
        await asyncio.gather(self.transfer(s, False), self.transfer(s, True))


@frozen
class PollsAndMayCrash(Polls):
    @action(fault=True)
    def wipe(self, s: State) -> None:
        s.locks.clear()


@frozen
class WithAction(Locks):
    @action
    def flicker(self, s: State) -> None:
        s.noise = not s.noise


@frozen
class WithDaemon(Locks):
    @process(daemon=True)
    async def heartbeat(self, s: State) -> None:
        while True:
            await step()
            s.noise = not s.noise


def outcome(result):
    if result.violated:
        return [prop.name for prop in result.violated]
    return [warning.code for warning in result.warnings if warning.code is not WarningCode.NO_SOMETIMES]


WAITS = [
    Locks,
    Polls,
    PollsAndWrites,
    PollsUntilReturn,
    PollsInEndlessWorker,
    PollsInTasks,
    PollsAndMayCrash,
    WithAction,
    WithDaemon,
]


@pytest.mark.parametrize(
    ("cls", "engine"),
    [
        *((cls, "python") for cls in WAITS),
        (PollsAndMayCrash, "native"),
        (PollsAndWrites, "native"),
        (WithDaemon, "native"),
        *((cls, "asyncio") for cls in WAITS if cls is not PollsInEndlessWorker),  # that one gets a warning
    ],
)
def test_every_way_to_wait_gets_the_verdict_of_until(cls, engine):
    assert outcome(check(cls(), engine=engine)) == ["deadlock_freedom"]
    assert outcome(check(cls(ordered=True), engine=engine)) == []


def test_a_proof_does_not_hide_the_hang():
    assert outcome(prove(Polls())) == ["deadlock_freedom"]


def test_a_search_without_the_graph_says_so():
    assert WarningCode.MODEL_LIMIT in outcome(check(WithAction(), compact_bits=64))
    assert outcome(check(WithAction(), deadlock=False)) == [WarningCode.NO_PROPERTIES]


def test_an_exhausted_budget_is_a_warning(monkeypatch):
    monkeypatch.setattr(hangs, "MAX_STATES", 1)
    assert outcome(check(WithAction())) == [WarningCode.END_NOT_CHECKED]


@frozen
class Rescued(Polls):
    @action
    def expire(self, s: State) -> None:
        s.locks.clear()


@frozen
class PollingDaemon(Model[State]):
    @process(daemon=True)
    async def consumer(self, s: State) -> None:
        while not await s.flag.read():
            await asyncio.sleep(1)


@pytest.mark.parametrize("cls", [Rescued, PollingDaemon])
def test_a_wait_that_can_end_or_may_last_is_no_deadlock(cls):
    assert outcome(check(cls())) == []


@frozen
class WritesWhilePolling(Model[State]):
    @process
    async def client(self, s: State) -> None:
        while not await s.flag.read():
            s.noise = not s.noise


@frozen
class ReadsForever(Model[State]):
    @process
    async def monitor(self, s: State) -> None:
        while True:
            while await s.flag.read():
                pass


@frozen
class DaemonHidesTheEnd(Model[State]):
    @process(daemon=True)
    async def consumer(self, s: State) -> None:
        while not await s.flag.read():
            s.locks ^= {True}

    @process
    async def producer(self, s: State) -> None:
        s.flag.value = True
        await step()
        s.flag.value = False

    @at_end
    def is_quiet(self, s: State) -> bool:
        return not s.noise


@frozen
class EndsOnlyByCrash(WritesWhilePolling):
    crashes: int = 1


@pytest.mark.parametrize("cls", [WritesWhilePolling, EndsOnlyByCrash, ReadsForever, DaemonHidesTheEnd])
def test_a_loop_that_may_be_intended_is_a_warning(cls):
    code = WarningCode.END_NOT_CHECKED if cls is DaemonHidesTheEnd else WarningCode.HIDDEN_DEADLOCK
    assert outcome(check(cls())) == [code]


class Attempts(Shared):
    count: Annotated[int, Between(0, 2)] = 0


@frozen
class CountsAttempts(Model[Attempts]):
    may_succeed: bool

    @process
    async def client(self, s: Attempts) -> None:
        while not choose({False, self.may_succeed}):
            s.count += 1
            await step()


@pytest.mark.parametrize(("may_succeed", "codes"), [(True, []), (False, [WarningCode.END_NOT_CHECKED])])
def test_a_loop_that_only_a_bound_ends_is_a_warning(may_succeed, codes):
    assert outcome(check(CountsAttempts(may_succeed))) == codes


@frozen
class Cleans(Model[State]):
    """Daemons remove a lock when the flag is set. If it is set `early`, the lock can remain."""

    early: bool = False

    async def wait(self, s):
        await until(lambda: s.flag.value)

    @process
    async def producer(self, s: State) -> None:
        s.flag.value = self.early
        await step()
        s.locks.add(True)
        s.flag.value = s.flag.value or not self.early

    @process(daemon=True)
    async def cleaner(self, s: State, me: bool) -> None:
        while True:
            await self.wait(s)
            s.flag.value = False
            s.locks.clear()

    @at_end
    def is_clean(self, s: State) -> bool:
        return not s.locks


@frozen
class CleansByPolling(Cleans):
    async def wait(self, s):
        while not await s.flag.read():
            await asyncio.sleep(1)


@frozen
class CleansBeforeAction(CleansByPolling):
    @action
    def expire(self, s: State) -> None:
        s.locks.clear()


@frozen
class CleansWhenWoken(CleansByPolling):
    @action
    def wake(self, s: State) -> None:
        s.noise = True
        if s.locks:
            s.flag.value = True


@frozen
class CleansWithFinal(CleansByPolling):
    @final
    def is_quiet(self, s: State) -> bool:
        return not s.flag.value


@frozen
class CleansInTasks(CleansByPolling):
    async def clean(self, s):
        while True:
            await step()
            if s.flag.value:
                s.flag.value = False
                s.locks.clear()

    @process(daemon=True)
    async def cleaner(self, s: State, me: bool) -> None:
        await asyncio.gather(self.clean(s), self.clean(s))


@frozen
class BusyUntilAction(Model[State]):
    @process(daemon=True)
    async def heartbeat(self, s: State) -> None:
        while not await s.flag.read():
            s.noise = not s.noise

    @action
    def stop(self, s: State) -> None:
        s.flag.value = True

    @at_end
    def is_clean(self, s: State) -> bool:
        return not s.locks

    @at_end
    def is_stopped(self, s: State) -> bool:
        return s.flag.value


def test_a_violation_behind_a_busy_daemon_is_a_warning():
    for engine in ("auto", "asyncio"):
        stopped = check(BusyUntilAction(), properties=["is_stopped"], engine=engine)
        assert outcome(stopped) == [WarningCode.END_NOT_CHECKED]
        assert outcome(check(BusyUntilAction(), properties=["is_clean"], engine=engine)) == []


@pytest.mark.parametrize(
    ("cls", "options"),
    [
        (Cleans, {}),
        (CleansWhenWoken, {"engine": "python"}),
        (CleansWithFinal, {"engine": "python"}),
        (CleansInTasks, {"engine": "python"}),
        (CleansByPolling, {"engine": "python"}),
        (CleansByPolling, {"properties": ["is_clean"]}),
        (CleansBeforeAction, {"engine": "native"}),
        (CleansByPolling, {"engine": "asyncio"}),
        (CleansBeforeAction, {"engine": "asyncio"}),
        (CleansWhenWoken, {"engine": "asyncio"}),
        (CleansWithFinal, {"engine": "asyncio"}),
    ],
)
def test_a_polling_daemon_counts_as_ended(cls, options):
    assert outcome(check(cls(early=True), **options)) == ["is_clean"]
    result = check(cls(), **options)
    assert (result.holds, outcome(result)) == (True, [])


def test_a_proof_evaluates_the_end_behind_a_polling_daemon():
    assert outcome(prove(CleansWhenWoken(early=True), properties=["is_clean"])) == ["is_clean"]


@frozen
class CrashesHoldingLock(Locks):
    ordered: bool = True
    crashes: int = 1


def test_a_crashed_process_is_not_described_as_ended():
    (deadlock,) = check(CrashesHoldingLock(), engine="python").violated
    assert any(move.outcome.endswith("has crashed") for move in deadlock.trace.steps)
    assert any(line.endswith("has ended or crashed") for line in deadlock.why)


class Timed(Shared):
    clock: Clock


@frozen
class Drifts(Model[Timed]):
    wakes: bool = True

    @process
    async def client(self, s: Timed) -> None:
        deadline = s.clock.time() + 1
        while s.clock.time() < deadline or not self.wakes:
            await asyncio.sleep(1)

    @action
    def tick(self, s: Timed) -> None:
        s.clock.tick()

    @action
    def drift(self, s: Timed, forward: bool) -> None:
        s.clock.drift(0, forward)


@frozen
class BacksOffByClock(Drifts):
    @process
    async def client(self, s: Timed) -> None:
        while True:
            await s.clock.sleep(1)
            if self.wakes:
                return


@pytest.mark.parametrize("cls", [Drifts, BacksOffByClock])
def test_drift_hides_no_deadlock_and_the_horizon_causes_none(cls):
    assert outcome(check(cls(wakes=False))) == ["deadlock_freedom"]
    assert outcome(check(cls())) == []


@frozen
class Sleeps(Model[Timed]):
    """No step at all remains at the horizon."""

    wakes: bool = True

    @process
    async def client(self, s: Timed) -> None:
        await step()
        await s.clock.sleep(1)
        await until(lambda: self.wakes)

    @action
    def tick(self, s: Timed) -> None:
        s.clock.tick()


@frozen
class OnlyOneWakes(Sleeps):
    """The other process is deadlocked, and the sleeper always waits beyond the horizon."""

    @process
    async def client(self, s: Timed) -> None:
        await s.clock.sleep(5)

    @process
    async def other(self, s: Timed) -> None:
        await until(lambda: self.wakes)


class Beats(Timed):
    is_odd: bool = False


@frozen
class Renews(Model[Beats]):
    wakes: bool = True

    @process
    async def client(self, s: Beats) -> None:
        while True:
            await s.clock.sleep(1)
            await until(lambda: self.wakes)
            s.is_odd = not s.is_odd

    @action
    def tick(self, s: Beats) -> None:
        s.clock.tick()


@pytest.mark.parametrize("cls", [Drifts, BacksOffByClock, Sleeps, OnlyOneWakes, Renews])
def test_the_horizon_causes_no_deadlock_when_coroutines_are_run(cls):
    assert outcome(check(cls(wakes=False), engine="asyncio")) == ["deadlock_freedom"]
    assert outcome(check(cls(), engine="asyncio")) == [WarningCode.CLOCK_HORIZON]


@frozen
class FailsBeyondHorizon(Drifts):
    asserts: bool = True

    @process
    async def client(self, s: Timed) -> None:
        began = s.clock.time()
        await s.clock.sleep(1)
        if self.asserts:
            assert began < 3
        elif 1 // (3 - began):
            await step()


@pytest.mark.parametrize("asserts", [False, True])
def test_a_failure_beyond_the_horizon_is_no_harmless_wait(asserts):
    assert WarningCode.CLOCK_HORIZON in outcome(check(FailsBeyondHorizon(asserts=asserts)))
    assert check(FailsBeyondHorizon(asserts=asserts), engine="asyncio").violated


class Database(Shared):
    db: Table


@frozen
class PollsInTransaction(Model[Database]):
    @process
    async def client(self, s: Database) -> None:
        while True:
            async with s.db.transaction() as tx:
                if await tx.get("ready"):
                    return


def test_a_read_only_transaction_is_no_progress():
    result = check(PollsInTransaction())
    assert outcome(result) == ["deadlock_freedom"]
    assert not any("aborted" in line for line in result.violated[0].why)  # an attribute of the transaction
