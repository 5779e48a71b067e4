"""A finite loop is followed to its end, and an endless one is cut off, even if the caps cannot be raised."""

import pytest

from tests.engine.asyncio.specs import at_end, codes, run

TOP = """
LIMIT = 5

async def pages():
    for page in range(5):
        yield page

async def consume(queue, cell):
    while True:
        await queue.get()
        await cell.add()
        queue.task_done()
"""

FINITE = {
    "gather": (3, "for _ in range(3):\n    await asyncio.gather(s.db.add(), s.other.add())"),
    "gather, with no rank": (
        3,
        "while await s.db.get() < 3:\n    await asyncio.gather(s.db.add(), s.other.add())",
    ),
    "range": (5, "for _ in range(5):\n    await s.db.add()"),
    "nested": (9, "for _ in range(3):\n    for _ in 'abc':\n        await s.db.add()"),
    "wrapped list": (5, "for _ in enumerate(zip([0] * 5, itertools.count())):\n    await s.db.add()"),
    "comprehension": (5, "[await s.db.add() for _ in dict.fromkeys('abcde')]"),
    "generator": (5, "async for _ in pages():\n    await s.db.add()"),
    "counter": (5, "n = 0\nwhile n < self.attempts:\n    n += 1\n    await s.db.add()"),
    "counter with break": (
        5,
        "n = 0\nwhile True:\n    await s.db.add()\n    if n + 1 == LIMIT:\n        break\n    n += 1",
    ),
    "countdown": (5, "n = 5\nwhile n:\n    n -= 1\n    await s.db.add()"),
    "work list": (5, "work = [0] * 5\nwhile work:\n    work.pop()\n    await s.db.add()"),
    "task group": (
        5,
        "for _ in range(5):\n    async with asyncio.TaskGroup() as group:\n        group.create_task(s.db.add())",
    ),
    "wait_for": (5, "for _ in range(5):\n    await asyncio.wait_for(s.db.add(), 1)"),
    "create_task": (5, "for _ in range(5):\n    await asyncio.create_task(s.db.add())"),
    "loops of two tasks": (
        6,
        """
        async def work():
            for _ in range(3):
                await s.db.add()
        await asyncio.gather(work(), work())
        """,
    ),
    "worker of a finite producer": (
        5,
        """
        queue = asyncio.Queue()
        worker = asyncio.create_task(consume(queue, s.db))
        for item in range(5):
            queue.put_nowait(item)
            await queue.join()
        worker.cancel()
        """,
    ),
    "worker of a full queue": (
        5,
        """
        queue = asyncio.Queue()
        for item in range(5):
            queue.put_nowait(item)
        worker = asyncio.create_task(consume(queue, s.db))
        await queue.join()
        worker.cancel()
        """,
    ),
}

ENDLESS = {
    "gather": "for _ in itertools.count():\n    await asyncio.gather(s.db.get(), s.other.get())",
    "long range": "for _ in range(10**30):\n    await s.db.get()",
    "around a finite loop": "for _ in itertools.count():\n    for _ in range(2):\n        await s.db.get()",
    "growing list": "work = [0]\nfor item in work:\n    work += [item, item]\n    await s.db.get()",
    "counter past its limit": "n = 0\nwhile n != 3:\n    n += 2\n    await s.db.get()",
    "recursion": "async def poll():\n    await s.db.get()\n    await poll()\nawait poll()",
    "more and more tasks": "while True:\n    asyncio.create_task(asyncio.Event().wait())\n    await s.db.get()",
}


@pytest.fixture(autouse=True)
def _keep_lowest_caps(monkeypatch):
    monkeypatch.setattr("checker.checking.tabulated_search.WIDENING_WORK", 0)


@pytest.mark.parametrize("name", FINITE)
def test_a_finite_loop_is_followed_to_its_end(name, tmp_path):
    total, body = FINITE[name]
    result = run(tmp_path, body, top=TOP, members="attempts: int = 5\n" + at_end(f"s.db.value == {total}"))
    assert result.has_passed
    assert str(result["goal"].verdict) == "exhaustive for this size"


def test_timers_that_fire_one_by_one_are_no_loop(tmp_path):
    body = """
    def tick():
        s.n += 1
    for _ in range(4):
        asyncio.get_running_loop().call_later(1, tick)
    await until(lambda: s.n == 4)
    """
    assert not run(tmp_path, body, top="from quorate import until").bounds_reached


def test_tasks_that_go_deeper_one_by_one_are_no_loop(tmp_path):
    body = """
    async def hang():
        await asyncio.Event().wait()
    async def work(turn):
        await until(lambda: s.n == turn)
        s.n += 1
        await hang_deeper()
    async def hang_deeper():
        await hang()
    await asyncio.gather(*map(work, range(6)))
    """
    assert not run(tmp_path, body, top="from quorate import until", options="daemon=True").bounds_reached


@pytest.mark.parametrize("name", ENDLESS)
def test_an_endless_loop_is_cut_off(name, tmp_path):
    result = run(tmp_path, ENDLESS[name], options="daemon=True")
    assert str(result.verdict) == "exhaustive within bounds"
    assert "at most 4 iterations" in result.bounds_reached[0].bound
    assert "guessed-bound" in codes(result)


ALWAYS_ADVANCING = {
    "nested ranks": "for _ in itertools.count():\n    for _ in range(30):\n        for _ in range(30):\n"
    "            await s.db.get()",
    "a new rank in each iteration": """
        queues = []
        while True:
            queues.append(asyncio.Queue())
            queues[-1].put_nowait(1)
            await s.db.get()
            queues[-1].get_nowait()
        """,
}


@pytest.mark.parametrize("name", ALWAYS_ADVANCING)
def test_decreasing_ranks_do_not_excuse_an_infinite_loop(name, tmp_path):
    result = run(tmp_path, ALWAYS_ADVANCING[name], options="daemon=True")
    assert str(result.verdict) == "exhaustive within bounds"
    assert "at most 64 iterations" in result.bounds_reached[0].bound
    assert "guessed-bound" in codes(result)
