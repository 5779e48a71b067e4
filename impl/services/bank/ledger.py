"""One bank: its accounts, and the money that is held for transfers.

A transfer is a transaction.  The name of the transaction contains the accounts and the amount, so every bank that
receives the name knows the transfer.  Money enters through the account `cash` of a bank, the only account that may be
overdrawn.  So the sum of all accounts of all banks is always zero.
"""

from __future__ import annotations

import re
from collections import Counter

from attrs import frozen

CASH = "cash"
ACCOUNT = re.compile(r"[a-z0-9-]{1,40}@[A-Za-z0-9-]{1,40}")
TRANSFER = re.compile(rf"([0-9a-f]{{1,32}}):({ACCOUNT.pattern}):({ACCOUNT.pattern}):([1-9][0-9]{{0,17}})")


@frozen
class Transfer:
    """An amount from one account to another; an account is `owner@bank`."""

    payer: str
    payee: str
    amount: int

    def named(self, number: str) -> str:
        """The name of the transaction for this transfer."""
        return f"{number}:{self.payer}:{self.payee}:{self.amount}"


def transfer_of(transaction: str) -> Transfer | None:
    """The transfer of a transaction; None if the name is not valid."""
    found = TRANSFER.fullmatch(transaction)
    return None if found is None else Transfer(found[2], found[3], int(found[4]))


def number_of(transaction: str) -> str:
    """The number that the client has chosen."""
    return transaction.partition(":")[0]


class Ledger:
    """The balances of one bank, and the money that is held for undecided transfers."""

    def __init__(self, bank: str) -> None:
        self.bank = bank
        self.balances: Counter[str] = Counter()
        self._held: dict[str, Transfer] = {}

    def can(self, transaction: str, transfer: Transfer) -> bool:
        """Whether this bank can do its part of a transfer: it has the money, or the payer's account is at another bank."""
        owner, _, bank = transfer.payer.partition("@")
        held = sum(
            other.amount
            for name, other in self._held.items()
            if other.payer == transfer.payer and name != transaction
        )
        return bank != self.bank or owner == CASH or self.balances[transfer.payer] - held >= transfer.amount

    def hold(self, transaction: str) -> None:
        """Hold the money for a transfer until it is decided."""
        if transfer := transfer_of(transaction):
            self._held[transaction] = transfer

    def settle(self, transaction: str, *, commit: bool) -> dict[str, int]:
        """Do this bank's part of a transfer, or release the money; returns the changed balances."""
        transfer = self._held.pop(transaction, None)
        if transfer is None or not commit:
            return {}
        for account, change in ((transfer.payer, -transfer.amount), (transfer.payee, transfer.amount)):
            if account.endswith(f"@{self.bank}"):
                self.balances[account] += change
        ours = {transfer.payer, transfer.payee} & {*self.balances}
        return {account: self.balances[account] for account in sorted(ours)}
