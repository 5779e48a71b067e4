"""Ordinary asyncio code gets the verdict that real asyncio gives. Each bug comes with its fix."""

import pytest

from checker.api import prove
from checker.lang.errors import SpecError
from checker.report.text import render
from tests.engine.asyncio.specs import always, at_end, build, codes, run, violated_names
from tests.one_search import check

INCREMENT = """
async def increment():
    await s.db.put(await s.db.get() + 1)
"""

PAIRS = {
    "task group with a lock": (
        """
        lock = asyncio.Lock()
        async def increment():
            async with {}:
                await s.db.put(await s.db.get() + 1)
        async with asyncio.TaskGroup() as group:
            group.create_task(increment())
            group.create_task(increment())
        """,
        ("asyncio.Lock()", "lock"),
        at_end("s.db.value == 2"),
    ),
    "shield": (
        """
        async def transfer():
            await s.db.add()
            await s.other.add()
        inner = asyncio.ensure_future(transfer())
        outer = {}
        await asyncio.sleep(1)
        outer.cancel()
        await asyncio.wait([inner])
        """,
        ("inner", "asyncio.shield(inner)"),
        at_end("s.db.value == s.other.value"),
    ),
    "queue": (
        """
        queue = asyncio.Queue()
        async def worker():
            while True:
                await queue.get()
                await s.db.add()
                queue.task_done()
        task = asyncio.create_task(worker())
        queue.put_nowait(1)
        await {}
        task.cancel()
        """,
        ("asyncio.sleep(5)", "queue.join()"),
        at_end("s.db.value == 1"),
    ),
    "semaphore": (
        """
        limit = asyncio.Semaphore({})
        async def work():
            async with limit:
                s.n += 1
                await asyncio.sleep(0)
                s.n -= 1
        await asyncio.gather(work(), work(), work())
        """,
        ("3", "2"),
        always("s.n <= 2"),
    ),
    "asynchronous generator": (
        """
        async def pages():
            s.n = 1
            try:
                while True:
                    yield await s.db.add()
            finally:
                s.n = 0
        generator = pages()
        async for page in generator:
            if page == 2:
                break
        {}
        assert s.n == 0
        """,
        ("pass", "await generator.aclose()"),
        "",
    ),
    "json, floats and formatted strings": (
        """
        await s.db.put(json.dumps({{"owner": f"{{me}}", "share": 0.1 + 0.2}}))
        assert json.loads(await s.db.get())["share"] {} 0.3
        """,
        ("==", ">"),
        "",
    ),
    "condition that is not tested again": (
        """
        ready, items = asyncio.Condition(), deque()
        async def consume():
            async with ready:
                {} not items:
                    await ready.wait()
                items.popleft()
        async def produce():
            for item in (1, 2):
                await s.db.get()
                async with ready:
                    items.append(item)
                    ready.notify_all()
        await asyncio.gather(consume(), consume(), produce())
        """,
        ("if", "while"),
        "",
    ),
    "task that nothing awaits": (
        """
        async def background():
            await s.db.get()
            raise ValueError
        task = asyncio.create_task(background())
        await s.other.get()
        {}
        """,
        ("pass", "await asyncio.gather(task, return_exceptions=True)"),
        "",
    ),
    "assertion that a handler swallows": (
        """
        async def verify():
            assert await s.db.get() == {}
        await asyncio.gather(verify(), return_exceptions=True)
        """,
        ("1", "0"),
        "",
    ),
    "value between two turns of the loop": (
        """
        s.n = 1
        {}
        s.n = 0
        """,
        ("await asyncio.sleep(0)", "await asyncio.Lock().acquire()"),
        always("s.n == 0"),
    ),
    "reply in the turn after an event is set": (
        """
        event, box = asyncio.Event(), []
        async def produce():
            await s.db.get()
            box.append(1)
            event.set()
        async def consume():
            await event.wait()
            assert box {}
        async def clear():
            await s.other.get()
            if event.is_set():
                box.clear()
        await asyncio.gather(produce(), consume(), clear())
        """,
        ("", "is not None"),
        "",
    ),
    "future that is resolved in the turn of its timeout": (
        """
        loop = asyncio.get_running_loop()
        future = loop.create_future()
        async def answer():
            await s.db.get()
            if not future.done():
                future.set_result(1)
                s.n = 1
        task = asyncio.create_task(answer())
        try:
            async with asyncio.timeout(1):
                await future
        except TimeoutError:
            assert s.n == 0 {}
        await task
        """,
        ("", "or future.result()"),
        "timeouts: Annotated[int, Timeouts()] = 1",
    ),
}


@pytest.mark.parametrize("name", PAIRS)
def test_a_bug_is_found_and_its_fix_passes(name, tmp_path):
    body, (bug, fix), members = PAIRS[name]
    body = body.replace(
        "await s.db.get()\n            if not",
        "with suppress(TimeoutError): await s.db.get()\n            if not",
    )
    assert violated_names(run(tmp_path, body.format(bug), members=members)) in (
        ["goal"],
        ["no_process_fails"],
    )
    fixed = run(tmp_path, body.format(fix), members=members)
    assert fixed.holds
    assert not fixed.bounds_reached


def test_a_process_that_cannot_be_lowered_is_run_and_the_report_says_so(tmp_path):
    spec = build(tmp_path, "await asyncio.create_task(s.db.add())", members=always("s.db.value == 0")).Spec()
    result = check(spec)
    assert result.engine == "tables"
    assert "coroutines-run" in [note.code.value for note in result.notes]
    trace = result.violated[0].trace
    assert list(map(str, trace.lanes)) == ["node1", "db", "other"]
    assert trace.steps[-1].event.label == "db.add() → 1"
    assert trace.steps[-1].source.endswith("await asyncio.create_task(s.db.add())")
    with pytest.raises(SpecError, match="A proof needs"):
        prove(spec)


def test_a_deadline_passes_without_a_fault_if_nothing_comes_sooner(tmp_path):
    body = """
    with suppress(TimeoutError):
        await asyncio.wait_for(asyncio.sleep({}), 2)
        s.n = 1
    """
    assert violated_names(run(tmp_path, body.format(3), members=at_end("s.n == 1"))) == ["goal"]
    shorter = run(tmp_path, body.format(1), members=at_end("s.n == 1"))
    assert shorter.has_passed
    assert codes(shorter) == {"fault-not-injected"}


def test_an_exception_that_code_reports_is_not_blamed_on_a_task(tmp_path):
    body = """
    asyncio.get_running_loop().call_exception_handler({"message": "closing", "exception": ValueError()})
    await s.db.get()
    """
    result = run(tmp_path, body)
    assert violated_names(result) == ["no_process_fails"]
    assert "reported to the loop's exception handler" in " ".join(render(result).split())


def test_a_polling_loop_closes(tmp_path):
    body = """
    if await s.db.add() == 1:
        await s.other.put(1)
    while not await s.other.get():
        await asyncio.sleep(0.1)
    """
    result = run(tmp_path, body, nodes=2)
    assert str(result.verdict) == "exhaustive for this size"


def test_a_loop_that_never_repeats_is_bounded_in_the_verdict(tmp_path, monkeypatch):
    monkeypatch.setattr("checker.checking.tabulated_search.WIDENING_WORK", 0)
    body = """
    for attempt in itertools.count():
        await asyncio.sleep(1)
    """
    result = run(tmp_path, body)
    assert "no run ends" in result.properties[0].evidence
    assert "at most 4 iterations" in result.bounds_reached[0].bound
    assert codes(result) == {"guessed-bound"}


def test_the_bound_on_loops_is_raised_while_that_is_cheap(tmp_path):
    body = """
    for attempt in range(9):
        await asyncio.sleep(1)
    s.n = 1
    """
    assert violated_names(run(tmp_path, body, members=always("s.n == 0"))) == ["goal"]


@pytest.mark.parametrize(
    "wait", ["await asyncio.Event().wait()", "while not await s.db.get(): await asyncio.sleep(1)"]
)
def test_waiting_forever_is_a_deadlock_except_in_a_daemon(wait, tmp_path):
    assert violated_names(run(tmp_path, wait)) == ["deadlock_freedom"]
    assert run(tmp_path, wait, options="daemon=True").holds
    assert violated_names(run(tmp_path, wait, options="daemon=True", members=at_end("False"))) == ["goal"]


def test_labels_and_actions_work(tmp_path):
    members = """
    @action
    def poke(self, s, node: Node):
        if s.at(node, "inside"):
            s.n = choose([1, 2])
    @always
    def goal(self, s):
        return s.n < 2
    """
    assert violated_names(run(tmp_path, 'await step("inside")', members=members)) == ["goal"]
    with pytest.raises(SpecError, match="insde"):
        run(tmp_path, 'await step("inside")', members=members.replace('"inside"', '"insde"'))


def test_an_explicit_bound_cuts_the_search(tmp_path):
    fields = "count: Annotated[int, Between(0, 2)] = 0"
    body = "while True:\n    s.count += 1\n    await step()"
    result = run(tmp_path, body, top="from quorate import Between", fields=fields)
    assert [bound.bound for bound in result.bounds_reached] == ["count: 0..2"]


@pytest.mark.parametrize(
    ("body", "code"),
    [
        ("await step()\ns.db.add()\nawait step()", "process/not-awaited"),
        ("with suppress(Exception):\n    missing()", "process/name"),
        ("await Cell().get()", "process/service"),
        ("await s.db.put(asyncio.Lock())", "process/service"),
    ],
)
def test_a_mistake_is_an_error_at_its_line(body, code, tmp_path):
    with pytest.raises(SpecError) as raised:
        run(tmp_path, body)
    assert raised.value.problem.code == code
    assert raised.value.problem.at.file.startswith(str(tmp_path))


@pytest.mark.parametrize(("tick", "limits"), [("s.store.tick()", set()), ("s.n = 1", {"no-expiry"})])
def test_keys_that_no_action_expires_get_a_warning(tick, limits, tmp_path):
    members = f"@action\ndef tick(self, s):\n    {tick}"
    result = run(
        tmp_path, "await s.store.set('k', 0.5, ex=1)", fields="store: KeyValueStore", members=members
    )
    assert codes(result) == limits


def test_the_limits_of_ready_made_services_are_noted(tmp_path):
    body = "async with s.table.transaction() as tx:\n    await tx.put(1, 0.5)\nawait s.queue.send(1)"
    fields = "table: Table\nqueue: MessageQueue"
    result = run(tmp_path, body, top="from quorate import MessageQueue, Table", fields=fields)
    assert [note.code.value for note in result.notes].count("service-limit") == 2
