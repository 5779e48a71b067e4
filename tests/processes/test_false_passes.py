"""Faulty specs that would pass if the checker assumed too much. Each is violated or refused."""

from __future__ import annotations

from textwrap import indent

import pytest

from checker.api import check
from checker.lang.errors import SpecError
from tests.processes.comparisons import load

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
    "a set that is computed from a global": "rest = PEERS - {3}\nrest.discard(1)\ns.bad = len(rest) == 1",
    "a list that is computed from a constant": "rest = 2 * self.menu\nrest.pop()\ns.bad = len(rest) == 1",
    "a division of constants": "try:\n    share = 1 // self.zero\nexcept ZeroDivisionError:\n    s.bad = True",
}

REFUSED = {
    "a subclass of a caught exception, from a method that is not inlined": (
        "try:\n    s.jobs[0].validate()\nexcept Rejected:\n    s.bad = True\nexcept ValueError:\n    pass",
        "raises",
    ),
    "a choice in a method that is not inlined": ("s.bad = s.jobs[0].pick() == 50", "nondeterministic"),
    "a choice in a comprehension": ("s.bad = [flip() for _ in s.jobs] == [50]", "nondeterministic"),
    "a class attribute without an annotation": ("await s.db.record()", "nondeterministic"),
    "a global that a helper changes": ("s.left = [1]\nremember(PEERS)", "nondeterministic"),
}


@pytest.fixture(autouse=True)
def no_samples(monkeypatch):
    """The replay covers only samples of a large model, so the search itself must find each fault."""
    monkeypatch.setattr("checker.explore.twin.replay.SAMPLE_STEPS", 0)


def check_body(body, folder):
    return check(load(SURROUNDINGS + indent(body, " " * 8), folder).Spec(), engine="python")


@pytest.mark.parametrize("case", VIOLATED)
def test_the_violation_is_found(case, tmp_path):
    assert [prop.name for prop in check_body(VIOLATED[case], tmp_path).violated] == ["is_fine"]


@pytest.mark.parametrize("case", REFUSED)
def test_code_that_cannot_be_checked_is_refused(case, tmp_path):
    body, code = REFUSED[case]
    with pytest.raises(SpecError) as raised:
        check_body(body, tmp_path)
    assert [problem.code for problem in raised.value.problems] == [f"action/{code}"]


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


@pytest.mark.parametrize(("identity", "who"), [("", ""), (", me: bool", "True, ")])
def test_a_label_covers_every_process_that_uses_it(identity, who, tmp_path):
    result = check(load(LABELS.format(identity=identity, who=who), tmp_path).Spec(), engine="python")
    assert [prop.name for prop in result.violated] == ["is_empty"]
