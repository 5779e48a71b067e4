"""Faulty specs that would pass if the checker assumed too much. Each is violated or refused."""

from functools import partial
from textwrap import indent

import pytest

from checker.api import prove, simulate
from checker.lang.errors import SpecError
from tests.frontend.processes.comparisons import load
from tests.one_search import check

SURROUNDINGS = """
PEERS = {1, 2}

class Rejected(ValueError): ...

@dataclass
class Job:
    size: int = 0

    def validate(self):
        raise Rejected

    def pick(self):
        return choose(range(50))

class Store(Service):
    value: int = 0
    history = []

    async def put(self, value):
        self.value = value

    async def record(self):
        self.history.append(1)

class State(Shared):
    db: Store
    left: list[int] = []
    right: list[int] = []
    jobs: list[Job] = [Job()]
    bad: bool = False

def flip():
    return choose(range(50))

def remember(seen):
    seen.add(3)

@frozen
class Spec(Model[State]):
    zero: int = 0
    menu: list[int] = [1]

    @always
    def is_fine(self, s):
        return not s.bad and s.db.value == len(s.right)

    @process
    async def main(self, s):
"""

VIOLATED = {
    "a reference that depends on the path, after a reply": """
await s.db.put(1)
if self.zero:
    items = s.left
else:
    items = s.right
items.append(1)
""",
    "a subclass of a caught exception, from a method of an item": (
        "try:\n    s.jobs[0].validate()\nexcept Rejected:\n    s.bad = True\nexcept ValueError:\n    pass"
    ),
    "a set that is computed from a global": "rest = PEERS - {3}\nrest.discard(1)\ns.bad = len(rest) == 1",
    "a list that is computed from a constant": "rest = 2 * self.menu\nrest.pop()\ns.bad = len(rest) == 1",
    "a division of constants": "try:\n    share = 1 // self.zero\nexcept ZeroDivisionError:\n    s.bad = True",
}

RUN = {
    "a choice in a method that is not inlined": "s.bad = s.jobs[0].pick() == 49",
    "a choice in a comprehension": "s.bad = [flip() for _ in s.jobs] == [49]",
    "a global that a helper changes": "s.left = [1]\nremember(PEERS)\nawait step()\ns.bad = 3 in PEERS",
}


@pytest.fixture(autouse=True)
def no_samples(monkeypatch):
    """The replay covers only samples of a large model, so the search itself must find each fault."""
    monkeypatch.setattr("checker.engine.coroutine_replay.coverage.MAX_TRANSITIONS", 0)


def check_body(body, folder):
    return check(load(SURROUNDINGS + indent(body, " " * 8), folder).Spec(), engine="python")


@pytest.mark.parametrize("case", VIOLATED)
def test_the_violation_is_found(case, tmp_path):
    assert [prop.name for prop in check_body(VIOLATED[case], tmp_path).violated] == ["is_fine"]


@pytest.mark.parametrize("case", RUN)
def test_the_violation_is_found_in_code_that_the_lowered_search_gives_up_on(case, tmp_path):
    result = check_body(RUN[case], tmp_path)
    assert (result.engine, [prop.name for prop in result.violated]) == ("tables", ["is_fine"])


def test_a_service_cannot_change_a_class_attribute_without_an_annotation(tmp_path):
    with pytest.raises(SpecError, match="history") as raised:
        check_body("await s.db.record()", tmp_path)
    assert raised.value.problem.code == "process/global"


LABELS = """
class State(Shared):
    n: int = 0

@frozen
class Spec(Model[State]):
    @process(daemon=True)
    async def first(self, s{identity}):
        await until(lambda: False)
        await step("inside")

    @process
    async def second(self, s{identity}):
        s.n = 1
        await step("inside")

    @always
    def is_empty(self, s):
        return not s.at({who}"inside")
"""


@pytest.mark.parametrize(("identity", "users"), [("", ""), (", me: bool", "True, ")])
def test_a_label_covers_every_process_that_uses_it(identity, users, tmp_path):
    result = check(load(LABELS.format(identity=identity, who=users), tmp_path).Spec(), engine="python")
    assert [prop.name for prop in result.violated] == ["is_empty"]


FAULTS = """
class Inbox(Service):
    is_full: bool = False

    async def take(self):
        await until(lambda: self.is_full)

class State(Shared):
    inbox: Inbox

@frozen
class Stuck(Model[State]):
    timeouts: int = 1
    crashes: int = 1

    @process
    async def main(self, s):
        with suppress(TimeoutError):
            await s.inbox.take()

    @at_end
    def is_empty(self, s):
        return not s.inbox.is_full

@frozen
class Deadline(Stuck):
    async def main(self, s):
        with suppress(TimeoutError):
            await asyncio.wait_for(s.inbox.take(), 1)
"""

COMMANDS = {
    "python": partial(check, engine="python"),
    "native": partial(check, engine="native"),
    "python walks": partial(simulate, engine="python"),
    "native walks": partial(simulate, engine="native"),
    "prove": partial(prove, properties=["deadlock_freedom"]),
}


@pytest.mark.parametrize("command", COMMANDS)
def test_a_fault_does_not_prevent_a_deadlock(command, tmp_path):
    result = COMMANDS[command](load(FAULTS, tmp_path).Stuck())
    assert [prop.name for prop in result.violated] == ["deadlock_freedom"]


def test_a_fault_is_not_the_only_way_to_end(tmp_path):
    assert not check(load(FAULTS, tmp_path).Stuck(), engine="python", deadlock=False).holds


def test_a_deadline_in_the_code_ends_a_wait(tmp_path):
    assert check(load(FAULTS, tmp_path).Deadline(), engine="python").holds
