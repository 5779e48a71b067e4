"""The replay of the real coroutines: what it reports, and that it notices a model that differs from them."""

import asyncio
import logging

import pytest

from checker.api import prove, simulate
from checker.engine.coroutine_replay.coverage import replay_by_coverage
from checker.engine.coroutine_replay.replay import replay_trace
from checker.frontend.lowering import assembly
from checker.frontend.lowering.lowered import Resumption
from checker.lang.errors import SpecError
from tests.frontend.processes.comparisons import check_lowered, compare_everywhere, load, state_graph
from tests.one_search import check

ACCOUNT = """
class Bank(Service):
    balance: int = 1

    async def read(self):
        return self.balance

    async def write(self, amount):
        if amount > 2:
            raise OverflowError
        self.balance = amount

class State(Shared):
    bank: Bank
    is_open: bool = False
    notes: int = 0

@frozen
class Account(Model[State]):
    timeouts: int = 1
    crashes: int = 1
    late: bool = True

    @process
    async def owner(self, s):
        await until(lambda: s.is_open)
        old = await s.bank.read()
        print("read", old)
        logging.error("read %s", old)
        try:
            await s.bank.write(old + choose([1, 2]))
        except (OverflowError, TimeoutError):
            pass
        finally:
            s.notes = old

    @action
    def unlock(self, s):
        s.is_open = True
"""


def build_trace(graph, *actions):
    """Return the trace that takes these actions, each with its last arguments."""
    trace = next(iter(graph.traces.values()))
    for name in actions:
        moves = graph.moves[trace[-1].state]
        trace = [*trace, [move for move in moves if graph.declaration.actions[move.action].name == name][-1]]
    return trace


@pytest.fixture(scope="module")
def account(tmp_path_factory):
    return state_graph(load(ACCOUNT, tmp_path_factory.mktemp("account")).Account())


def test_each_step_reports_its_call_and_the_live_locals(account, capsys, caplog):
    trace = build_trace(account, "unlock", "owner_until", "owner_read", "owner_write")
    first, unlock, wait, read, write = replay_trace(account.declaration, trace)
    assert (first, unlock, wait.call) == (None, None, None)
    assert (read.call.service, read.call.method, read.call.result) == (("bank",), "read", 1)
    assert read.locals == (("old", 1),)
    assert (write.call.arguments, write.call.raised) == ((("amount", 3),), "OverflowError")
    assert capsys.readouterr() == ("", "")
    assert not caplog.records
    assert logging.getLogger().isEnabledFor(logging.ERROR)


def test_a_crash_runs_no_finally_and_its_call_arrives_late(account):
    trace = build_trace(account, "unlock", "owner_until", "owner_read", "owner_crashes", "owner_write_late")
    *_, crash, late = replay_trace(account.declaration, trace)
    assert (crash.step.outcome, crash.end) == (Resumption.CRASH, None)
    assert late.call.took_effect
    assert trace[-1].state.notes == 0


def test_the_replay_works_while_a_loop_is_running(account):
    async def in_notebook():
        return replay_trace(account.declaration, build_trace(account, "unlock", "owner_until", "owner_read"))

    assert asyncio.run(in_notebook())[-1].call.result == 1


def test_a_trace_that_starts_in_the_middle_is_not_replayed(account):
    assert replay_trace(account.declaration, build_trace(account, "unlock", "owner_until")[1:]) == (
        None,
        None,
    )


def seed_fault(monkeypatch, old, new):
    """Replace some text in the code that is generated from now on."""
    tidy = assembly._tidy
    monkeypatch.setattr(assembly, "_tidy", lambda line: tidy(line).replace(old, new))


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("s.notes = old", "s.notes = 0", "`s.notes` is 1 in CPython, but 0"),
        ("old = reply", "old = 0", "the local `old`"),
        ("if not s.is_open", "if False", "are blocked"),
        ("if not s.is_open", "if True", "the real coroutines can take a step"),
        ("frozenset([1, 2])", "frozenset([1])", r"with the choices \[2\]"),
        ("frozenset([1, 2])", "frozenset([0, 1, 2])", "other options"),
        ("if self.late and group", "if False", "late calls"),
        ("s.timeouts_so_far >= self.timeouts", "True", r"can take a step \((lost|unanswered)\)"),
        ("s.crashes_so_far += 1", "pass", "the number of crashes"),
        ("s.owner = OwnerRead()", "s.owner = OwnerUntil()", "the kind of await"),
    ],
)
def test_a_fault_in_generated_code_is_found(old, new, message, monkeypatch, tmp_path):
    seed_fault(monkeypatch, old, new)
    with pytest.raises(SpecError, match=message):
        compare_everywhere(state_graph(load(ACCOUNT, tmp_path).Account()))


@pytest.mark.parametrize("command", [check_lowered, prove])
def test_no_command_passes_a_model_that_differs(command, monkeypatch, tmp_path):
    seed_fault(monkeypatch, "old = reply", "old = 0")
    module = load(ACCOUNT, tmp_path)
    with pytest.raises(SpecError) as raised:
        command(module.Account(timeouts=0, crashes=0))
    assert (raised.value.problem.code, raised.value.problem.at.file) == ("process/inexact", module.__file__)


@pytest.mark.parametrize("command", [check, simulate])
def test_the_coroutines_are_run_if_the_model_differs(command, monkeypatch, tmp_path):
    seed_fault(monkeypatch, "old = reply", "old = 0")
    assert command(load(ACCOUNT, tmp_path).Account(timeouts=0, crashes=0)).engine == "tables"


SAFETY = """
    @always
    def is_small(self, s):
        return s.notes < 2
"""

LIVENESS = """
    @temporal
    def is_small_again(self):
        return leads_to(lambda s: s.notes == 2, lambda s: s.notes < 2)
"""


@pytest.mark.parametrize("engine", ["python", "native"])
@pytest.mark.parametrize("prop", [SAFETY, LIVENESS], ids=["trace", "lasso"])
def test_every_counterexample_is_replayed(prop, engine, monkeypatch, tmp_path):
    monkeypatch.setattr("checker.engine.coroutine_replay.coverage.MAX_TRANSITIONS", 0)
    seed_fault(monkeypatch, "s.notes = old", "s.notes = 2")
    text = f"from quorate import leads_to, temporal\n{ACCOUNT}{prop}"
    with pytest.raises(SpecError, match="is 1 in CPython, but 2"):
        check_lowered(load(text, tmp_path).Account(timeouts=0, crashes=0), engine=engine)


LIMITS = """
TICKETS = itertools.count()

class State(Shared):
    name: str | None = None
    n: int = 0

@frozen
class Logs(Model[State]):
    @process
    async def main(self, s):
        await step()
        logging.info("%s", s.n.upper)

@frozen
class Counts(Model[State]):
    @process
    async def main(self, s):
        await step()
        s.n = min(next(TICKETS), 0)
"""


@pytest.mark.parametrize(
    ("name", "code", "text"),
    [("Logs", "process/raised", "AttributeError"), ("Counts", "process/global", "TICKETS")],
)
def test_a_known_limit_is_a_mistake_in_the_spec(name, code, text, monkeypatch, tmp_path):
    # The replay must find the change by itself, as it would if the lowering had dropped the statement.
    monkeypatch.setattr(
        "checker.frontend.adapter.call_atomic", lambda function, arguments, _: function(*arguments)
    )
    module = load(LIMITS, tmp_path)
    with pytest.raises(SpecError, match=text) as raised:
        replay_by_coverage(state_graph(getattr(module, name)()).declaration)
    problem = raised.value.problem
    assert (problem.code, problem.at.file) == (code, module.__file__)
    assert "1. main: `await step()`" in problem.notes[0]
