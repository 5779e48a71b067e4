"""Banks forget old transfers once every bank knows the outcome, and never mistake a forgotten one for a new one."""

import asyncio
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any

import httpx
import pytest
from attrs import evolve
from click.testing import CliRunner

from checker.cli.app import group
from checker.lang import Request
from checker.tools.validate.nodes import Explained, Unexplained, validate
from impl.cluster.creation import make
from impl.cluster.settings import Timing
from impl.node import Input
from impl.services.assembly import NodeConfig
from impl.services.bank.client import BankClient
from impl.services.bank.forgetting import Forgetting
from impl.services.bank.http import FORGOTTEN
from impl.services.bank.ledger import Transfer, number_of
from impl.services.bank.numbers import UUID7, date_of, new_number, seconds_of
from impl.services.bank.simulated import Customer
from impl.services.registry import assemble
from impl.simulation.cluster import Cluster, Parts
from impl.simulation.faults import Faults
from impl.simulation.schedules import Run, play, schedule
from impl.simulation.services import ServiceSubject
from specs.transactions.transaction_commit import RM, Outcome
from specs.transactions.two_phase_commit_site import Local, Record
from tests.impl.cluster_runs import find_violation
from tests.impl.test_bank import THREE, TWO, Commitment, balances, cluster
from tests.impl.test_bank import Customer as Learner

KEPT, STEP = 5, 3
PROTOCOLS = pytest.mark.parametrize("by", [TWO, THREE], ids=["two phases", "three phases"])


def make_uuid7(milliseconds: int, random_bits: int = 0) -> str:
    """A UUID of version 7."""
    return f"{0x19B_0000_0000 + milliseconds:012x}70008{random_bits:015x}"


def forgetful(banks: Cluster) -> Cluster:
    """Banks that keep few transfers."""
    for host in banks.hosts.values():
        make_forgetful(host.parts)
    return banks


def make_forgetful(parts: Parts) -> None:
    """Make a bank keep few transfers. Call this before the bank starts."""
    service: Any = parts.service
    service.forgetting = parts.node.over = Forgetting(
        proposes_markers=parts.node.me == RM(1), kept=KEPT, step=STEP
    )


def transfer(banks: Cluster, milliseconds: int, by: Commitment, amount: int = 1, at: int = 1) -> Learner:
    """Pay something in, and wait for the outcome."""
    customer = Learner()
    name = Transfer("cash@n1", "ann@n2", amount).transaction_name(make_uuid7(milliseconds))
    banks.hosts[RM(at)].enqueue(Input(name, Request(by.command(name, at)), customer))
    banks.scheduler.run(banks.scheduler.now + 1)
    return customer


def count_transactions(banks: Cluster) -> list[int]:
    """How many transactions each bank has on its disk."""
    return [sum(key.startswith("state/") for key in host.records) for host in banks.hosts.values()]


@PROTOCOLS
def test_disk_and_memory_use_stay_bounded(by: Commitment) -> None:
    """Each bank keeps only the latest transfers, and the journals still validate."""
    banks = forgetful(cluster(by=by))
    for milliseconds in range(40):
        assert transfer(banks, milliseconds, by, at=1 + milliseconds % 3).told == [Outcome.COMMIT]
        assert max(count_transactions(banks)) <= KEPT + STEP + 3
    for host in banks.hosts.values():
        service: Any = host.parts.service
        node = host.parts.node
        assert len(service.outcomes) >= KEPT
        assert len(node.states) == len(node._started) <= KEPT + STEP + 3
        assert {name for name, _ in node._timer_versions} <= {*node.states}
        assert host.parts.archive._written.keys() == node.states.keys()
        assert service.undecided == 0
    assert balances(banks) == {"cash@n1": -40, "ann@n2": 40}
    assert isinstance(validate(by.protocol, banks.journal.logs), Explained)


@PROTOCOLS
def test_an_old_transfer_is_not_mistaken_for_a_new_one(by: Commitment) -> None:
    """This holds at every bank, and after a restart."""
    banks = forgetful(cluster(by=by))
    for milliseconds in range(20):
        transfer(banks, milliseconds, by)
    for at in (1, 2, 3):
        assert transfer(banks, 0, by, at=at).told == [None]
        assert transfer(banks, 19, by, at=at).told == [Outcome.COMMIT]
    for host in banks.hosts.values():
        host.crash(written=True, lasts=0.1)
    banks.scheduler.run(banks.scheduler.now + 1)
    for at in (1, 2, 3):
        service: Any = banks.hosts[RM(at)].parts.service
        assert service.is_forgotten(Transfer("cash@n1", "ann@n2", 1).transaction_name(make_uuid7(0)))
        assert not service.is_forgotten(Transfer("cash@n1", "ann@n2", 1).transaction_name(make_uuid7(19)))
        assert transfer(banks, 0, by, at=at).told == [None]
    assert balances(banks) == {"cash@n1": -20, "ann@n2": 20}


@PROTOCOLS
def test_nothing_is_forgotten_while_a_bank_is_down(by: Commitment) -> None:
    """That bank cannot acknowledge the outcomes. The others forget them once it is back."""
    banks = forgetful(cluster(by=by))
    banks.hosts[RM(3)].crash(written=True, lasts=1000)
    for milliseconds in range(20):
        assert transfer(banks, milliseconds, by).told == [Outcome.ABORT]
    assert min(count_transactions(banks)[:2]) >= 20
    banks.scheduler.run(1001)
    make_forgetful(banks.hosts[RM(3)].parts)
    for milliseconds in range(20, 40):
        assert transfer(banks, milliseconds, by).told == [Outcome.COMMIT]
    assert max(count_transactions(banks)) <= KEPT + STEP + 3


def test_numbers_without_a_date_are_kept_forever() -> None:
    """Released versions guarantee this."""
    banks = forgetful(cluster())
    name = Transfer("cash@n1", "ann@n2", 7).transaction_name("1f")
    for _ in range(2):
        customer = Learner()
        banks.hosts[RM(1)].enqueue(Input(name, Request(name), customer))
        banks.scheduler.run(banks.scheduler.now + 1)
        assert customer.told == [Outcome.COMMIT]
        for milliseconds in range(20):
            transfer(banks, milliseconds, TWO)
    assert balances(banks) == {"cash@n1": -27, "ann@n2": 27}


class Dated(Customer):
    """A customer whose numbers have dates, in the order of its transfers."""

    def command(self, host: Any) -> tuple[str, Any]:
        """Use the same number for every retry."""
        number, sent = self.left[0]
        name = sent.transaction_name(make_uuid7(100 - len(self.left), int(number, 16)))
        service: Any = host.parts.service
        return name, service.command(name)


class Forgetful(ServiceSubject):
    """Banks that keep few transfers, also after a crash."""

    def parts(self, me: Any) -> Parts:
        """The parts of a node that starts."""
        made = super().parts(me)
        make_forgetful(made)
        return made

    def work(self, chance: Random, seconds: float) -> tuple[tuple[int, Any], ...]:
        """Generate enough transfers for the banks to forget most of them."""
        return tuple((user, Dated.drawn(chance)) for _ in range(15) for user in range(3))


def wrong(subject: Forgetful, faults: Faults, seed: int) -> tuple[object, Run]:
    """Simulate one seed. Return its failure or violation, if any, and the run."""
    run = play(subject, schedule(subject, seed, faults, 4))
    result = validate(subject.protocol, run.notes.logs)
    unexplained = result if isinstance(result, Unexplained) else None
    return run.failed or unexplained or find_violation(run.history, subject.model), run


@pytest.mark.parametrize(
    ("service", "faults"),
    [("two-phase-bank", Faults()), ("three-phase-bank", Faults(lossy=0, pauses=0, partitions=0))],
)
def test_no_money_is_lost_under_faults_while_banks_forget(service: str, faults: Faults) -> None:
    """Banks crash, messages are delayed, lost or duplicated, and customers retry."""
    subject = Forgetful(service, Dated)
    forgot = finished = 0  # runs
    for seed in range(12):
        violation, run = wrong(subject, faults, seed)
        assert violation is None, f"seed {seed}"
        forgot += any(getattr(record, "forgotten", ()) for log in run.notes.logs.values() for record in log)
        finished += run.finished
    assert forgot > 5
    assert finished > 5


def test_a_bank_that_mistakes_old_transfers_for_new_ones_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """This shows that the previous test can fail."""
    monkeypatch.setattr(Forgetting, "refuses", lambda self, instance: False)
    monkeypatch.setattr(Forgetting, "__contains__", lambda self, instance: False)
    subject = Forgetful("two-phase-bank", Dated)
    assert any(wrong(subject, Faults(), seed)[0] for seed in range(20))


def test_a_bank_accepts_an_end_marker_only_if_no_older_transfer_is_pending() -> None:
    """It then refuses new transfers that are older than the marker, unless the marker is aborted."""
    name = Transfer("cash@n1", "ann@n2", 1).transaction_name
    bank = Forgetting()
    bank.record_start(name(make_uuid7(5)))
    bank.record_decision(name(make_uuid7(3)), commit=True)
    assert not bank.may_end(f"end:{make_uuid7(5)}")
    end = f"end:{make_uuid7(4)}"
    assert bank.may_end(end)
    bank.record_start(end)
    assert bank.refuses(name(make_uuid7(4)))
    assert not bank.refuses(name(make_uuid7(3)))  # it is known
    assert not bank.refuses(name(make_uuid7(6)))
    assert not bank.refuses(name("1f"))
    bank.record_decision(end, commit=False)
    assert not bank.refuses(name(make_uuid7(4)))
    later = f"end:{make_uuid7(4, 1)}"
    bank.record_decision(later, commit=True)
    assert bank.collect() == {name(make_uuid7(3)), end}
    assert name(make_uuid7(3)) in bank
    assert name(make_uuid7(5)) not in bank
    assert later not in bank


def test_new_numbers_are_ordered_by_date() -> None:
    """A transfer with long account names gets a shorter number."""
    short = Transfer("cash@n1", "ann@n2", 1)
    numbers = [new_number(short) for _ in range(100)]
    assert all(map(UUID7.fullmatch, numbers))
    assert [number[:12] for number in numbers] == sorted(number[:12] for number in numbers)
    assert abs(seconds_of(numbers[0]) - seconds_of(make_uuid7(0))) < 50 * 365 * 24 * 3600
    name = "a" * 40 + "@" + "b" * 40
    assert len(new_number(Transfer(name, name, 10**17))) == 16
    for other in ("1f", "0" * 32, "f" * 32, make_uuid7(0)[:-1], "end:" + make_uuid7(0)):
        assert date_of(short.transaction_name(other)) is None
    assert (
        number_of(short.transaction_name(make_uuid7(5)))
        == date_of(short.transaction_name(make_uuid7(5)))
        == make_uuid7(5)
    )


def send_request(parts: Any, method: str, number: str) -> httpx.Response:
    """Send a request to a bank's HTTP application, with no running node behind it."""
    body = {"payer": "cash@n1", "payee": "ann@n2", "amount": 1} if method == "PUT" else None

    async def ask() -> httpx.Response:
        host: Any = SimpleNamespace(node=parts.node)
        transport = httpx.ASGITransport(parts.application(host))
        headers = {"Authorization": "Bearer secret"}
        async with httpx.AsyncClient(transport=transport, base_url="http://a", headers=headers) as client:
            return await client.request(method, f"/v1/transfers/{number}", json=body)

    return asyncio.run(ask())


def test_a_request_for_a_forgotten_transfer_gets_a_clear_error() -> None:
    """This includes an id dated in the future, which would be kept longer than all others."""
    parts = assemble("two-phase-bank", NodeConfig("n1", ("n1", "n2"), {}, Timing(), "secret"))
    service: Any = parts.service
    known = Transfer("cash@n1", "ann@n2", 1).transaction_name(make_uuid7(3))
    parts.node.states = {
        f"end:{make_uuid7(5)}": Local(Outcome.COMMIT, frozenset()),
        known: Local(Outcome.COMMIT, frozenset()),
    }
    assert service.start(parts.node, {}) == []
    for method in ("PUT", "GET"):
        old = send_request(parts, method, make_uuid7(4))
        assert (old.status_code, "older than those that the banks remember" in old.json()["error"]) == (
            410,
            True,
        )
        assert send_request(parts, method, make_uuid7(3)).json() == {
            "outcome": "commit",
            "transaction": known,
        }
    assert send_request(parts, "GET", make_uuid7(6)).json()["outcome"] is None
    assert send_request(parts, "GET", "1f").json()["outcome"] is None
    early = send_request(parts, "PUT", make_uuid7(10 * 365 * 24 * 3600 * 1000))
    assert (early.status_code, "correct the client's clock" in early.json()["error"]) == (422, True)


def test_the_command_reports_an_unknown_outcome_for_a_forgotten_transfer(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    make(tmp_path / "banks", ["n1", "n2"], "two-phase-bank")
    answer = httpx.Response(410, json={"error": FORGOTTEN})
    monkeypatch.setattr(BankClient, "transfer", lambda *_: answer)
    words = f"transfer --cluster {tmp_path / 'banks'} cash@n1 ann@n2 1 --number {make_uuid7(0)}"
    result = CliRunner().invoke(group, words.split())
    assert (result.exit_code, result.output) == (3, f"{FORGOTTEN}\n")


def test_a_journal_that_forgets_a_pending_transfer_fails_validation() -> None:
    banks = forgetful(cluster())
    transfer(banks, 0, TWO)
    log = banks.journal.logs[RM(2)]
    for index, record in enumerate(log):
        if getattr(record, "after", None) == Local(Record.YES, frozenset()):
            banks.journal.logs[RM(2)] = [*log[:index], evolve(record, forgotten=(record.instance,))]
    result = validate(TWO.protocol, banks.journal.logs)
    assert isinstance(result, Unexplained)
    assert "which still has a pending timer" in result.why
