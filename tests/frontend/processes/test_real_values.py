"""A spec that relies on order or identity gets the verdict of Python, an error or a warning."""

import pytest

from checker.lang.errors import SpecError
from checker.result.diagnostics import WarningCode
from tests.frontend.processes.comparisons import check_lowered, load
from tests.one_search import check

SPEC = """
from typing import NamedTuple
from quorate import Bag, initial

class Config(NamedTuple):
    epoch: int

FIRST = Config(1)

class State(Shared):
    a: dict[int, int] = {{}}
    b: dict[int, int] = {{}}
    up: dict[int, int] = {{1: 0, 2: 0}}
    down: dict[int, int] = {{2: 0, 1: 0}}
    config: Config = FIRST
    lists: list[list[int]] = [[0]]
    log: list[int] = []
    bag: Bag[int] = Bag([1, 2])
    n: int = 0

async def count(items):
    size = len(items)
    await step()
    return size

async def grow(items):
    items.append(1)
    await step()

@frozen
class Spec(Model[State]):
    @initial
    def begin(self, s: State):
        s.config = FIRST

    {header}:
        {body}

    @{kind}
    def is_fine(self, s):
        return {holds}
"""
ALONE = "@process\n    async def main(self, s)"
PAIR = "@process\n    async def main(self, s, key: Literal[1, 2])"
ACTION = "@action\n    def main(self, s, key: Literal[1, 2])"
SAME = "list(s.a) == list(s.b)"


def decide(folder, header, body, holds="s.n < 9", command=check, engine="python"):
    """Return the code of the error or the warning, or else whether the properties hold."""
    text = SPEC.format(header=header, body=body, holds=holds, kind="always" if header is ACTION else "at_end")
    try:
        result = command(load(text, folder).Spec(), engine=engine, deadlock=False)
    except SpecError as error:
        return error.problem.code
    ignored = (WarningCode.NO_SOMETIMES, WarningCode.SUSPICIOUS_CODE)
    return next((w.code.value for w in result.warnings if w.code not in ignored), result.holds)


@pytest.mark.parametrize(
    ("header", "body", "holds", "outcome"),
    [
        (PAIR, "s.a[key] = s.b[key] = 1", SAME, True),
        (PAIR, "s.a[key] = s.b[key] = 1", f"not {SAME}", False),
        (PAIR, "s.a[key] = 1; await step(); s.b[key] = 1", SAME, False),
        (PAIR, "s.n = 1", "list(s.up) == list(s.down)", False),
        (ACTION, "s.a[key] = s.b[key] = 1", SAME, True),
        (ACTION, "s.a.pop(key, 0); s.a[key] = s.b[key] = 1", SAME, False),
        (ACTION, "s.n = 1", "list(s.up) == list(s.down)", False),
        (
            ALONE,
            "old = s.config; await step(); s.config = Config(1); s.n += s.config is old",
            "s.n == 0",
            "model-limit",
        ),
        (ALONE, "old = s.config; await step(); s.n += s.config is old", "s.n == 0", False),
        (ALONE, "s.n += s.config is FIRST", "s.n == 0", "model-limit"),
    ],
)
def test_order_and_identity(header, body, holds, outcome, tmp_path):
    assert decide(tmp_path, header, body, holds) == outcome


@pytest.mark.parametrize(
    ("header", "body", "outcome"),
    [
        (PAIR, "s.lists[0].append(1); (s.n,) = await asyncio.gather(count(s.lists[0]))", "model-limit"),
        (
            PAIR,
            "s.lists[0].append(1); (s.n,) = await asyncio.gather(*(count(x) for x in s.lists))",
            "model-limit",
        ),
        (PAIR, "s.lists[0].append(1); (s.n,) = await asyncio.gather(count(list(s.lists[0])))", True),
        (PAIR, "s.log.append(1); (s.n,) = await asyncio.gather(count(s.log))", True),
        (PAIR, "(s.n,) = await asyncio.gather(count(s.lists[0]))", True),
        (ALONE, "s.lists[0].append(1); (s.n,) = await asyncio.gather(count(s.lists[0]))", True),
        (ALONE, "await asyncio.gather(grow(s.lists[0]))", True),
        (PAIR, "await asyncio.gather(grow(s.lists[0]))", "state/shared-object"),
    ],
)
def test_first_lines_of_a_task(header, body, outcome, tmp_path):
    assert decide(tmp_path, header, body, command=check_lowered) == outcome
    assert decide(tmp_path, header, body, engine="auto") is True


def test_another_process_can_run_before_the_first_lines_of_a_task(tmp_path):
    body = "s.lists[0].append(1); n = len(s.lists[0]); assert [n] == await asyncio.gather(count(s.lists[0]))"
    assert decide(tmp_path, PAIR, body, engine="auto") is False


@pytest.mark.parametrize(
    ("body", "outcome"),
    [
        ("s.n = next(iter(s.bag))", "order-dependent-choice"),
        ("s.n = list(s.bag.elements())[0]", "order-dependent-choice"),
        ("for item in s.bag: s.n = item", "order-dependent-choice"),
        ("s.n = sorted(s.bag)[0]", True),
        ("s.n = sum(s.bag.elements())", True),
    ],
)
def test_order_of_a_bag(body, outcome, tmp_path):
    assert decide(tmp_path, ACTION, body) == outcome


def test_a_browser_reports_that_it_replays_nothing(monkeypatch, tmp_path):
    monkeypatch.setattr("checker.checking.exactness.can_replay", lambda _: False)
    assert decide(tmp_path, ALONE, "s.n = 1") == "not-replayed"
