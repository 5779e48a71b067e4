"""Customers of banks in simulated time, and an auditor who looks at all accounts before and after."""

from __future__ import annotations

from collections.abc import Mapping
from random import Random
from typing import Any, cast

from impl.services.bank.ledger import CASH, Transfer
from impl.services.bank.service import BankService
from impl.simulation.cluster import Cluster, Host
from impl.simulation.services import Served
from impl.simulation.users import Event, History, User
from specs.transactions.transaction_commit import Outcome

BANKS = ("n1", "n2", "n3")
OWNERS = ("ann", "bob")
HOARD = 1_000_000
"""The balance of `cash` at the start of the history, so that no account in it is overdrawn."""
AUDITOR = -1


class Customer(User):
    """A customer who transfers money, through any bank."""

    @classmethod
    def drawn(cls, chance: Random) -> tuple[str, Transfer]:
        """A transfer between two accounts, or from the cash of a bank, with a number of its own."""
        payer, payee = chance.sample([f"{owner}@{bank}" for owner in OWNERS for bank in BANKS], 2)
        if chance.random() < 0.5:
            payer = f"{CASH}@{chance.choice(BANKS)}"
        return f"{chance.getrandbits(48):x}", Transfer(payer, payee, chance.randint(1, 9))

    @classmethod
    def over(cls, cluster: Cluster, history: History) -> bool:
        """When all transfers are decided, the auditor reads all accounts."""
        banks = [cast(BankService, host.parts.service) for host in cluster.hosts.values()]
        decided = all(
            host.up and not bank.undecided for host, bank in zip(cluster.hosts.values(), banks, strict=True)
        )
        if decided:
            balances = dict.fromkeys((f"{owner}@{bank}" for owner in (*OWNERS, CASH) for bank in BANKS), 0)
            before = audit(balances, 0)
            for bank in banks:
                balances |= bank.balances
            history[:] = [*before, *history, *audit(balances, cluster.clockwork.now)]
        return decided

    def command(self, host: Host) -> tuple[str, Any]:
        """The transaction, and the command that begins it."""
        number, transfer = self.left[0]
        name = transfer.named(number)
        return name, cast(BankService, host.parts.service).command(name)

    def hosts(self) -> list[Host]:
        """The banks that get the request.  Some customers send it to two banks at once."""
        return self.cluster.chance.sample(
            [*self.cluster.hosts.values()], self.cluster.chance.choice((1, 1, 2))
        )

    def retry(self, *, done: bool | None) -> None:
        """Send the request again: the transfer happens once."""
        self.later()

    def called(self, time: float) -> Event:
        """A transfer begins."""
        return self._event(time, "invoke")

    def answered(self, time: float, answer: Outcome | None) -> Event:
        """A transfer ends, with or without a commit."""
        return self._event(time, "ok" if answer is Outcome.COMMIT else "fail")

    def _event(self, time: float, kind: str) -> Event:
        transfer = self.left[0][1]
        value = {"from": transfer.payer, "to": transfer.payee, "amount": transfer.amount}
        return {"process": self.name, "time": time, "type": kind, "f": "transfer", "value": value}


def audit(balances: Mapping[str, int], time: float) -> list[Event]:
    """The auditor reads all accounts."""
    shown = {
        account: balance + HOARD * account.startswith(f"{CASH}@") for account, balance in balances.items()
    }
    event = {"process": AUDITOR, "time": time, "f": "read"}
    return [{**event, "type": "invoke", "value": None}, {**event, "type": "ok", "value": shown}]


def two_phase_bank() -> Served:
    """Banks with two-phase commit, in a simulation."""
    return Served("two-phase-bank", Customer)


def three_phase_bank() -> Served:
    """Banks with three-phase commit, in a simulation."""
    return Served("three-phase-bank", Customer)
