"""The service of a bank on atomic commitment: it holds money for transfers, and changes balances with the decision.

It reads the last record in the log of a site.  A bank that cannot do its part votes no: its timer PATIENCE fires
before the site is asked for its vote, and sites of `specs.transactions` then abort.

Old transfers are forgotten by transactions too: see `impl.services.bank.forgetting`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from enum import Enum
from typing import Any

from checker.lang import Request, Start
from impl.calls import Caller
from impl.node import Batch, Changes, Input, Node, Records, Service, Step
from impl.services.bank.forgetting import Forgetting, last_of
from impl.services.bank.ledger import Ledger, number_of, transfer_of
from specs.transactions.transaction_commit import Outcome

PREFIX = "balance/"


class BankService(Service):
    """The service of one bank.

    `patience` is the timer upon which a site that has not voted aborts.  `command` makes the protocol's command from the name of
    a transaction.
    """

    def __init__(
        self,
        ledger: Ledger,
        patience: Enum,
        command: Callable[[str], Any],
        forgetting: Forgetting | None = None,
    ) -> None:
        self.ledger = ledger
        self.command = command
        self.forgetting = forgetting or Forgetting()
        self._patience = patience
        self.outcomes: dict[str, Outcome] = {}  # of transfers
        self.balances: dict[str, int] = {}  # as they are on the disk: clients see no others
        self._names: dict[str, str] = {}  # transactions by number
        self._ends: set[str] = set()  # that are decided
        self._waiting: dict[str, Caller] = {}

    def start(self, node: Node, records: Records) -> Iterable[Input]:
        """Read the balances, and hold the money for undecided transfers again."""
        self._node = node
        node.over = self.forgetting
        for key, value in records.items():
            if key.startswith(PREFIX):
                self.ledger.balances[key.removeprefix(PREFIX)] = int(value)
        self.balances = dict(self.ledger.balances)
        undecided = []
        for name, site in node.states.items():
            if isinstance(site.log, Outcome):
                self.forgetting.decides(name, commit=site.log is Outcome.COMMIT)
                self._remember(name, site.log)
            else:
                undecided.append(name)
                self._take_part(name)
        return [Input(name, Start()) for name in undecided]

    def timers_before(self, input_: Input) -> Iterable[Enum]:
        """Hold the money before the site votes, or let the site abort.

        The bank votes for only one transaction with the same number, so no two of them commit.
        """
        name = input_.instance
        if self._node.states[name].log is not None:
            return ()
        if not self._can(name):
            return (self._patience,)
        self._take_part(name)
        return ()

    def _can(self, name: str) -> bool:
        """Whether this bank votes yes."""
        if self.forgetting.refuses(name):
            return False
        if last_of(name):
            return self.forgetting.may_end(name)
        transfer = transfer_of(name)
        return transfer is not None and not self.rival(name) and self.ledger.can(name, transfer)

    def _take_part(self, name: str) -> None:
        """Hold the money, and the number, for a transaction that is not decided."""
        self.forgetting.begins(name)
        if not last_of(name):
            self._names[number_of(name)] = name
            self.ledger.hold(name)

    def _remember(self, name: str, outcome: Outcome) -> None:
        """A decision is on the disk."""
        if last_of(name):
            self._ends.add(name)
            return
        self.outcomes[name] = outcome
        if outcome is Outcome.COMMIT:
            self._names[number_of(name)] = name
        else:
            self._names.setdefault(number_of(name), name)

    def _forget(self, name: str) -> None:
        """The decision was deleted from the disk."""
        self._ends.discard(name)
        self.outcomes.pop(name, None)
        if self._names.get(number_of(name)) == name:
            del self._names[number_of(name)]

    @property
    def undecided(self) -> int:
        """The number of transactions that have begun and are not decided."""
        return len(self._node.states) - len(self.outcomes) - len(self._ends)

    def is_forgotten(self, transaction: str) -> bool:
        """Whether a transfer is older than those that this bank remembers."""
        return self.forgetting.refuses(transaction)

    def rival(self, transaction: str) -> str | None:
        """Another transaction with the same number that has committed, or may still commit."""
        other = self._names.get(number_of(transaction), transaction)
        return None if other == transaction or self.outcomes.get(other) is Outcome.ABORT else other

    def found(self, name: str) -> str:
        """The transaction with this number, or with this name."""
        return self._names.get(name, name)

    def records(self, batch: Batch) -> Changes:
        """The changed balances, which are written together with the decision.  What has ended is deleted."""
        changed: dict[str, int] = {}
        ended = False
        for step in filter(decides, batch.steps):
            commit = step.after.log is Outcome.COMMIT
            changed.update(self.ledger.settle(step.instance, commit=commit))
            self.forgetting.decides(step.instance, commit=commit)
            ended |= commit and last_of(step.instance) is not None
        if ended:
            batch.forgotten = self.forgetting.forgets()
        return {PREFIX + account: b"%d" % balance for account, balance in changed.items()}

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """Tell clients the outcome, and begin to forget old transfers if there are too many."""
        self.balances = dict(self.ledger.balances)
        for step in batch.steps:
            name = step.instance
            if isinstance(step.event, Request) and step.caller:
                self._waiting[name] = step.caller
            if decides(step):
                self._remember(name, step.after.log)
                if name in self._waiting:
                    self._waiting.pop(name).answer(step.after.log)
        for name in batch.forgotten:
            self._forget(name)
        for refused in batch.refused:  # the transaction has begun before, or this bank cannot do its part
            if refused.instance in self.outcomes:
                refused.caller.answer(self.outcomes[refused.instance])
            elif refused.caller:
                refused.caller.refuse(done=None)
        end = None if self.released else self.forgetting.next_end()
        return () if end is None else [Input(end, Request(self.command(end)))]


def decides(step: Step) -> bool:
    """Whether a site decides in a step."""
    return isinstance(step.after.log, Outcome) and not isinstance(step.before.log, Outcome)
