"""The trace of real coroutines shows what each task does, with the source lines of the packages that it calls."""

import json
import sys
import textwrap

import pytest

from checker.api import check_model as check
from checker.explorer.scene import build_scene
from checker.explorer.simulator import Simulator
from checker.library.discovery import find
from checker.report.as_json import trace_data
from checker.report.behaviour import violation_lines
from checker.report.caveats import list_caveats
from checker.report.story import MAX_EVENTS

PACKAGE = """\
import asyncio
import time

class Gate:
    def __init__(self):
        self.event, self.cache = asyncio.Event(), {}

    async def enter(self):
        try:
            self.cache["hit"]
        except KeyError:
            self.since = time.monotonic()
        await self.event.wait()

    def open(self):
        self.event.set()

async def ping(connection):
    try:
        await connection.ping()
    except Exception:
        return False
    return True

async def guard(work):
    try:
        await work
    except BaseException:
        raise
"""

SPEC = """\
import asyncio, contextlib, random
import story_gate
from quorate import Model, Shared, at_end, frozen, process

class Connection:
    async def ping(self):
        return self.colsed

class State(Shared):
    done: bool = False

@frozen
class Spec(Model[State]):
    @at_end
    def is_done(self, s: State) -> bool:
        return s.done

    @process
    async def app(self, s: State) -> None:
        gate = story_gate.Gate()
"""


@pytest.fixture(scope="module")
def load(tmp_path_factory):
    folder = tmp_path_factory.mktemp("story") / "site-packages"
    folder.mkdir()
    (folder / "story_gate.py").write_text(PACKAGE)

    def load_model(body):
        path = tmp_path_factory.mktemp("spec") / "spec.py"
        path.write_text(SPEC + textwrap.indent(textwrap.dedent(body), " " * 8))
        return find(f"{path}:Spec")()

    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(folder)
        yield load_model
    sys.modules.pop("story_gate", None)


def tell(model):
    """Return the violation, and the events of its short report."""
    prop = next(candidate for candidate in check(model, engine="asyncio").violated if candidate.trace)
    assert not prop.trace.undrawn
    events = [event for step in prop.trace.steps for event in step.story if not event.is_detail]
    return prop, [f"{event.task} {event.text} {event.place}".strip() for event in events]


def report(prop, **options):
    return "\n".join(line.text for line in violation_lines(prop, 120, **options))


LOST_WAKE_UP = """
    first, second = asyncio.create_task(gate.enter()), asyncio.create_task(gate.enter(), name="late")
    await asyncio.sleep(1)
    first.cancel()
    await second
"""


def test_a_hang_shows_each_task_at_the_line_of_the_package_and_ends_with_the_stacks(load):
    prop, events = tell(load(LOST_WAKE_UP))
    assert "app creates enter spec.py:22" in events
    assert "late waits in enter at `await self.event.wait()` story_gate.py:13" in events
    assert events.index("app cancels enter spec.py:24") < events.index("enter ends, cancelled")
    assert "  late waits at\n    story_gate.py:13  Gate.enter: await self.event.wait()" in report(prop)
    last = json.loads(json.dumps(trace_data(prop.trace)))["steps"][-1]
    assert [stack["task"] for stack in last["stacks"]] == ["app", "late"]


def test_the_control_flow_of_a_package_is_only_in_the_verbose_report(load):
    prop, _ = tell(load(LOST_WAKE_UP))
    assert "KeyError" not in report(prop)
    assert "catches KeyError" in report(prop, verbose=True)


def test_a_typo_in_a_stub_that_a_package_swallows_is_shown_with_both_lines(load):
    _, events = tell(load("s.done = await story_gate.ping(Connection())"))
    assert events == [
        "app catches AttributeError ('Connection' object has no attribute 'colsed') from `return self.colsed` "
        "(spec.py:7) with `except Exception` in ping story_gate.py:21"
    ]


def test_a_wake_up_names_its_cause_and_a_later_cancellation_says_so(load):
    body = """
        task = asyncio.create_task(story_gate.guard(gate.enter()))
        await asyncio.sleep(1)
        gate.open()
        task.cancel()
    """
    _, events = tell(load(body))
    assert "app wakes guard in open story_gate.py:16" in events
    assert "app cancels guard (already woken) spec.py:25" in events
    assert (
        "guard runs `except BaseException` in guard, and passes the CancelledError on story_gate.py:28"
        in events
    )
    assert not [event for event in events if "catches" in event]


def test_wait_for_has_no_lane_and_a_signal_after_its_timeout_is_lost(load):
    body = """
        async def client():
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(gate.enter(), 1)

        await asyncio.create_task(client())
        gate.open()
    """
    _, events = tell(load(body))
    assert {event.split()[0] for event in events} == {"app", "client"}
    assert "client its timeout expires" in events
    assert any("catches TimeoutError" in event and "suppress" in event for event in events)
    assert "app signals the Event that client no longer waits for in open story_gate.py:16" in events


def test_the_story_stops_at_a_false_assertion(load):
    body = """
        async def worker():
            with contextlib.suppress(AssertionError):
                assert s.done
            await asyncio.sleep(1)

        await asyncio.create_task(worker())
    """
    assert tell(load(body))[1][-1] == "worker fails at a false assertion at `assert s.done` spec.py:24"


def test_a_long_story_is_shortened_and_says_so(load):
    body = """
        for _ in range(25):
            await asyncio.create_task(asyncio.sleep(0), name="nap")
    """
    prop, events = tell(load(body))
    assert len(events) > 2 * MAX_EVENTS
    assert "left out" in report(prop)
    assert "left out" not in report(prop, verbose=True)


def test_the_explorer_shows_the_same_story(load):
    model = load(LOST_WAKE_UP)
    prop, _ = tell(model)
    simulator = Simulator(model, True)
    steps = [next(simulator.starts()).taken]
    steps += [(step.action, dict(step.arguments)) for step in prop.trace.steps[1:]]
    scene, last = build_scene(simulator, simulator.follow(steps).states), prop.trace.steps[-1]
    assert [event["text"] for event in scene["story"]] == [
        event.text for event in last.story if not event.is_detail
    ]
    # Each task has its dot in a column of its own.
    columns = {(event["task"], event["lanes"].index("●")) for event in scene["story"]}
    assert len(columns) == len(dict(columns)) == len({column for _, column in columns})
    assert [event["task"] for event in scene["stacks"]] == ["app", "late"]


def test_a_short_report_keeps_only_the_stand_ins_that_limit_a_pass(load):
    def list_texts(done, **options):
        body = f"import uuid\nuuid.uuid4(), random.choice('ab'), random.random()\ns.done = {done}"
        return " ".join(text for _, text in list_caveats(check(load(body), engine="asyncio"), **options))

    passing = list_texts(True)
    assert "uuid4" in passing
    assert "`random.random`" in passing
    assert "random.choice" not in passing
    assert "random.choice" in list_texts(True, verbose=True)
    assert "uuid4" not in list_texts(False)
