"""The short form of a counterexample: a row for each step, the line of each change, and the reason."""

import asyncio
import linecache
import re
import time
from dataclasses import dataclass

import pytest
from quorate import (
    BaseNode,
    Model,
    NodeId,
    Service,
    Shared,
    Size,
    Sort,
    System,
    SystemState,
    action,
    always,
    at_end,
    each,
    evolve,
    frozen,
    initial,
    on_timer,
    process,
)

from checker.api import check_model
from checker.engine.declare import declare_tabulated
from checker.report.behaviour import reason_lines, violation_lines


class Client(Sort): ...


class Store(Service):
    locked: bool = False

    async def get(self) -> bool:
        return self.locked

    async def put(self, locked: bool) -> None:
        self.locked = locked


class Locking(Shared):
    store: Store
    holders: set[Client] = set()  # noqa: RUF012 - `Shared` copies a default


@frozen
class Lock(Model[Locking]):
    clients: Size[Client] = 2

    @process
    async def client(self, s: Locking, me: Client) -> None:
        if not await s.store.get():
            await s.store.put(True)
            s.holders.add(me)

    @always
    def one_holder(self, s: Locking) -> bool:
        return len(s.holders) <= 1


@frozen
class GivesUp(Lock):
    timeouts: int = 2

    @process
    async def client(self, s: Locking, me: Client) -> None:
        for _ in range(2):
            try:
                await s.store.put(True)
                break
            except TimeoutError:
                continue
        s.holders.add(me)

    @always
    def one_holder(self, s: Locking) -> bool:
        return not s.holders or s.store.locked


class Accounts(Shared):
    count: int = 0
    balance: dict[Client, int] = each(0)


@frozen
class LostUpdate(Model[Accounts]):
    clients: Size[Client] = 2

    @process
    async def client(self, s: Accounts, me: Client) -> None:
        old = s.count
        await asyncio.sleep(0)
        s.count = old + 1

    @at_end
    def all_count(self, s: Accounts) -> bool:
        return s.count > 1


@dataclass
class Timing:
    began: float
    laps: list[float]


@frozen
class Timed(LostUpdate):
    @process
    async def client(self, s: Accounts, me: Client) -> None:
        timing = Timing(time.monotonic(), [])
        old = s.count
        await asyncio.sleep(0)
        s.count = old + 1
        timing.laps.append(time.monotonic())


@frozen
class Transfers(Model[Accounts]):
    clients: Size[Client] = 2

    @action
    def pay(self, s: Accounts, payer: Client, payee: Client) -> None:
        if payer != payee:
            s.balance[payer] -= 1
            alias = s.balance
            alias[payee] += 1

    @always
    def no_debt(self, s: Accounts) -> bool:
        return not any(s.balance[c] < 0 for c in s.balance)


@frozen
class Pair:
    left: bool
    right: bool


@frozen
class Frozen(Model[Pair]):
    @initial
    def start(self, right: bool) -> Pair:
        return Pair(False, right)

    def set_left(self, s: Pair) -> Pair:
        return evolve(s, left=True)

    @action
    def step(self, s: Pair) -> Pair:
        moved = self.set_left(s)
        return evolve(moved, right=not moved.right)

    @always
    def not_both(self, s: Pair) -> bool:
        return not (s.left and s.right)


class Voter(BaseNode):
    voted: NodeId | None = None

    def start(self) -> None:
        self.set_timer("vote")

    @on_timer
    def vote(self) -> None:
        self.voted = self.me
        self.set_timer("vote")


@frozen
class Voting(System[Voter]):
    nodes: int = 1
    crashes: int = 1

    @always
    def keeps_vote(self, before: SystemState[Voter], after: SystemState[Voter]) -> bool:
        return all(
            after.nodes[n].voted is not None for n in before.nodes if before.nodes[n].voted is not None
        )


def report(model: Model, width: int = 100, engine: str = "python") -> list[str]:
    """Return the lines of the violation, with the source text in place of each `file:line`."""
    prop = check_model(model, engine=engine, symmetry=False).violated[0]
    lines = [line.text for line in violation_lines(prop, width)]
    assert max(map(len, lines)) <= width

    def quote(match: re.Match[str]) -> str:
        return "# " + "; ".join(linecache.getline(__file__, int(n)).strip() for n in match[1].split(","))

    return [re.sub(r"(?:test_steps\.py)?:([\d,]+)$", quote, text) for text in lines]


def test_each_process_has_a_column_and_each_change_its_statement() -> None:
    assert report(Lock()) == [
        "   client1          client2          changes",
        "1  get() -> False                                         # if not await s.store.get():",
        "2                   get() -> False                        # if not await s.store.get():",
        "3  put(True)                         store.locked = True  # await s.store.put(True)",
        "4                   put(True)                             # await s.store.put(True)",
        "5  holders.add(me)                   holders + client1    # s.holders.add(me)",
        "6                   holders.add(me)  holders + client2    # s.holders.add(me)",
        "",
        "len(s.holders) <= 1 is false: holders = {client1, client2}",
    ]


class Hiring(Shared):
    resumes: Store


@frozen
class Hires(Model[Hiring]):
    @process
    async def recruiter(self, s: Hiring) -> None:
        await s.resumes.put(True)

    @always
    def is_open(self, s: Hiring) -> bool:
        return not s.resumes.locked


@pytest.mark.parametrize("engine", ["python", "asyncio"])
def test_the_name_of_a_service_is_not_taken_for_a_word_of_the_label(engine: str) -> None:
    assert re.match(r"[\d-]+  put\(True\) ", report(Hires(), engine=engine)[1])


def test_coroutines_that_are_run_have_the_same_rows() -> None:
    def rows(engine: str) -> list[str]:
        return sorted(text[1:] for text in report(Lock(), engine=engine))

    assert rows("asyncio") == rows("python")


@pytest.mark.parametrize("engine", ["python", "asyncio"])
def test_a_step_that_only_reads_shows_its_statement_and_locals(engine: str) -> None:
    words = [text.split(maxsplit=1)[-1].split() for text in report(LostUpdate(), engine=engine)[1:3]]
    assert [" ".join(word) for word in words] == ["old = count old = 0 # old = s.count"] * 2


def test_watching_a_step_does_not_count_as_a_use_of_the_clock() -> None:
    result = check_model(Timed(), engine="asyncio")
    assert not declare_tabulated(Timed()).tabulation.tables.context.facts.clock_sites
    assert [statement.text for statement in result.violated[0].trace.steps[-1].statements] == [
        "s.count = old + 1"
    ]


def test_a_step_with_nothing_to_show_shares_a_row_and_keeps_its_number() -> None:
    _, first, second, *_ = report(GivesUp())
    assert first.startswith("1-2  put(True), timeout before the effect")
    assert second.startswith("  3  ")
    assert second.endswith("holders + client1  # s.holders.add(me)")


def test_two_statements_that_change_one_field_are_distinguished() -> None:
    _, row, _, reason = report(Transfers(), 120)
    assert row.endswith("balance[client2] 0 -> 1  # s.balance[payer] -= 1; alias[payee] += 1")
    assert reason == "any(s.balance[c] < 0 for c in s.balance) is true: c = client1, balance[c] = -1"


def test_a_frozen_state_is_changed_where_the_value_is_introduced() -> None:
    start, _, row, *_ = report(Frozen())
    assert start == "initially left = False, right = False"
    assert row.endswith("# return evolve(s, left=True); return evolve(moved, right=not moved.right)")


def test_a_node_shows_its_own_fields_and_a_crash_the_declaration() -> None:
    assert report(Voting())[:3] == [
        "   n1               changes",
        "1  ●  vote timeout  voted = n1        # self.voted = self.me",
        "2  ●  crashes       voted n1 -> None  # voted: NodeId | None = None",
    ]


@pytest.mark.parametrize("width", [50, 60, 80])
def test_many_processes_fit_a_narrow_terminal(width: int) -> None:
    text = " ".join(report(LostUpdate(clients=5), width))
    assert all(f"client{number}" in text for number in range(1, 6))


def test_the_verbose_reason_is_the_whole_tree() -> None:
    (prop,) = check_model(Lock(), engine="python").violated
    assert len(reason_lines(prop, 100)) == 1
    assert [line.text for line in violation_lines(prop, 100, verbose=True)][-3:] == list(prop.why)
