"""Where the engine replaces a part of Python, the verdict is that of real asyncio, or the report names what was dropped."""

from pathlib import Path

import pytest

from checker.lang.errors import SpecError
from checker.library.discovery import find
from tests.engine.asyncio.specs import at_end, codes, run, violated_names
from tests.one_search import check

PROGRAMS = Path(__file__).with_name("stand_ins")
FAILING = {
    "as_completed_start_order": "in_order",
    "cached_singleton": "ends_well",
    "dead_local_weak": "no_process_fails",
    "gather_loop": "last_epoch_is_unused",
    "logging_extra": "no_process_fails",
    "millisecond_member": "ends_well",
    "rlock_depth_merged": "no_process_fails",
    "secrets_choice": "ends_well",
    "to_thread_pure": "both_counted",
}
WARNINGS = {
    "hash_differs_between_processes": "`hash` of a string",
    "signal_handler_never_runs": "no signal arrives",
}


@pytest.mark.parametrize("name", sorted(path.stem for path in PROGRAMS.glob("*.py")))
def test_a_program_gets_the_verdict_in_its_docstring(name):
    result = check(find(str(PROGRAMS / f"{name}.py"))(), engine="asyncio")
    assert violated_names(result) == ([FAILING[name]] if name in FAILING else [])
    assert result.has_passed is (name not in FAILING)
    assert name not in WARNINGS or any(WARNINGS[name] in warning for warning in result.warnings)


@pytest.mark.parametrize(
    ("line", "warning"),
    [
        ("s.log.append(hash('a') % 2)", "`hash` of a string"),
        ("s.log.append(hash((1, 2)) % 2)", ""),
        ("{Key('a'): 1}", ""),
        ("sorted([uuid.uuid4(), uuid.uuid4()])", "orders random ids"),
        ("uuid.uuid4() == uuid.uuid4()", ""),
        ("await asyncio.to_thread(Key.__hash__, Key('a'))", "runs in one piece"),
        ("await asyncio.to_thread(len, 'a')", ""),
    ],
)
def test_a_limit_is_reported_only_if_the_code_meets_it(line, warning, tmp_path):
    top = "import uuid\nclass Key(str):\n    def __hash__(self):\n        return hash(str(self))"
    result = run(tmp_path, line, top=top)
    assert result.has_passed
    assert codes(result) == ({"model-limit"} if warning else set())
    assert any(warning in text for text in result.warnings)


@pytest.mark.parametrize("decorator", ["cache", "lru_cache", "lru_cache(typed=True)"])
def test_a_cache_starts_every_run_as_the_import_has_left_it(decorator, tmp_path):
    top = (
        f"@functools.{decorator}\ndef box(*a, **k):\n    return []\nbox(1).append(1)\nbox(2, k=()).append(2)"
    )
    body = """
    await step()
    assert (box(1), box(2, k=()), box(3)) == ([1], [2], [])
    box(1).append(0)
    await step()
    box.cache_clear()
    assert box(1) == []
    """
    assert run(tmp_path, body, top=top).holds


@pytest.mark.parametrize(
    ("stored", "test"),
    [
        ("time.monotonic()", "0 <= time.monotonic() - T < 1"),
        ("int(time.time())", "0 <= time.time() - T < 1"),
        ("time.time_ns()", "0 <= time.time_ns() - T < 10**9"),
        ("time.time() + 3600", "3000 < T - time.time() <= 3600"),
        (
            "datetime.datetime.now().replace(microsecond=1)",
            "0 <= (datetime.datetime.now() - T).total_seconds() < 1",
        ),
        ("1_800_000_000.5", "T == 1_800_000_000.5"),
    ],
)
def test_a_clock_reading_at_import_time_uses_the_simulated_clock(stored, test, tmp_path):
    assert run(tmp_path, f"assert {test}", top=f"import datetime, time\nT = {stored}").holds


def test_a_cancelled_thread_may_still_take_a_lock(tmp_path):
    body = """
    lock = threading.Lock()
    task = asyncio.create_task(asyncio.to_thread(lock.acquire))
    await asyncio.sleep(1)
    task.cancel()
    await asyncio.wait([task])
    await asyncio.sleep(1)
    assert lock.locked() != task.cancelled()
    """
    assert violated_names(run(tmp_path, body)) == ["no_process_fails"]


@pytest.mark.parametrize(("workers", "holds"), [(1, True), (2, False)])
def test_only_an_executor_with_one_worker_keeps_the_order(workers, holds, tmp_path):
    body = f"""
    pool, loop = ThreadPoolExecutor({workers}), asyncio.get_running_loop()
    await asyncio.gather(*(loop.run_in_executor(pool, s.log.append, n) for n in (1, 2)))
    """
    top = "from concurrent.futures import ThreadPoolExecutor"
    assert run(tmp_path, body, top=top, members=at_end("s.log == [1, 2]")).holds is holds


def test_only_to_thread_passes_context_variables_to_a_job(tmp_path):
    body = """
    user.set(1)
    assert await asyncio.to_thread(user.get) == 1
    assert await asyncio.get_running_loop().run_in_executor(None, user.get) == 0
    """
    assert run(tmp_path, body, top="import contextvars\nuser = contextvars.ContextVar('u', default=0)").holds


def test_the_caller_of_a_job_gets_its_exit(tmp_path):
    body = """
    with suppress(SystemExit):
        await asyncio.to_thread(sys.exit)
    """
    assert run(tmp_path, body, top="import sys").holds


@pytest.mark.parametrize("executor", ["Executor()", "ThreadPoolExecutor(initializer=int)"])
def test_an_executor_with_code_of_its_own_is_refused(executor, tmp_path):
    body = f"await asyncio.get_running_loop().run_in_executor({executor}, int)"
    with pytest.raises(SpecError, match="runs code of its own"):
        run(tmp_path, body, top="from concurrent.futures import Executor, ThreadPoolExecutor")


@pytest.mark.parametrize("seed", ["os.urandom(8)", "time.time()", "time.time_ns()"])
@pytest.mark.parametrize("outcome", [0, 1])
def test_any_outcome_may_follow_an_unpredictable_seed(seed, outcome, tmp_path):
    body = f"random.seed({seed}); assert random.randrange(2) == {outcome}"
    assert violated_names(run(tmp_path, body, top="import os, random, time")) == ["no_process_fails"]


def test_a_restored_generator_repeats_its_draws(tmp_path):
    body = """
    random.seed(1)
    state, first = random.getstate(), random.random()
    random.setstate(state)
    assert random.random() == first
    """
    assert run(tmp_path, body, top="import random").holds


@pytest.mark.parametrize(("size", "is_full"), [(1, True), (2, False)])
def test_an_entry_that_a_cache_may_have_evicted_is_reported(size, is_full, tmp_path):
    top = f"@functools.lru_cache({size})\ndef box(key):\n    return []\nbox(0).append(1)"
    result = run(tmp_path, "box(1); assert box(0)", top=top)
    assert any("is full" in warning for warning in result.warnings) is is_full


@pytest.mark.parametrize("cls", ["MagicMock", "AsyncMock"])
def test_mocks_that_have_had_other_calls_are_other_states(cls, tmp_path):
    body = f"""
    mock = {cls}()
    if await s.db.get():
        mock.assert_not_called()
        result = mock.send(1)
        asyncio.iscoroutine(result) and await result
    await step()
    await s.db.put(1)
    assert not mock.send.called
    """
    top = f"from unittest.mock import {cls}"
    assert run(tmp_path, body, top=top).holds
    assert violated_names(run(tmp_path, body, top=top, nodes=2)) == ["no_process_fails"]


@pytest.mark.parametrize("cls", ["Mock", "MagicMock", "AsyncMock"])
def test_the_hash_of_a_mock_is_the_same_in_every_run(cls, tmp_path):
    body = f"key = Key({cls}())\nawait step()\nassert key.hash == Key(key.value).hash"
    top = f"""
    from unittest.mock import {cls}
    class Key:
        def __init__(self, value):
            self.value, self.hash = value, (value,).__hash__()
    """
    assert run(tmp_path, body, top=top).holds


def test_a_dead_local_delays_a_finaliser(tmp_path):
    top = (
        "class Guard:\n    def __init__(self, log): self.log = log\n    def __del__(self): self.log.append(1)"
    )
    body = """
    seen = []
    holder = [Guard(seen)] if choose([False, True]) else []
    await step()
    holder = None
    assert not seen
    """
    assert violated_names(run(tmp_path, body, top=top)) == ["no_process_fails"]


def test_a_timeout_that_expires_while_idle_hides_no_deadlock(tmp_path):
    body = """
    while True:
        with suppress(TimeoutError):
            return await asyncio.wait_for(until(lambda: bool(s.log)), 1)
    """
    assert violated_names(run(tmp_path, body)) == ["deadlock_freedom"]


@pytest.mark.parametrize("engine", ["auto", "asyncio"])
def test_a_service_may_hold_a_defaultdict_which_a_property_reads(engine, tmp_path):
    (tmp_path / "bus.py").write_text("""
from collections import defaultdict
from quorate import *

class Bus(Service):
    topics: dict[str, list[int]] = defaultdict(list)

    async def push(self, topic: str) -> None:
        self.topics[topic].append(1)

class State(Shared):
    bus: Bus

@frozen
class Spec(Model[State]):
    @process
    async def main(self, s: State) -> None:
        await s.bus.push("a")

    @at_end
    def is_stored(self, s: State) -> bool:
        return (s.bus.topics["a"], s.bus.topics["b"]) == ([1], [])
""")
    assert check(find(str(tmp_path / "bus.py"))(), engine=engine).holds


def test_a_swallowed_assert_is_found_while_the_watchdog_looks_for_an_endless_loop(tmp_path):
    top = """
from checker.engine.reference.endless import LoopDetector
import sys

def fail():
    with suppress(AssertionError):
        assert not sys
"""
    body = """
    detector = LoopDetector()
    detector.start([sys._getframe()])
    try:
        fail()
    finally:
        detector.stop()
    """
    assert violated_names(run(tmp_path, body, top=top)) == ["no_process_fails"]
