"""The bank service on top of atomic commitment: reserves funds for a transfer and updates balances on the decision.

The service reads the last record in a site's log. To vote no, it fires the PATIENCE timer before the site is
asked for its vote, which makes the sites of `specs.transactions` abort.

Old transfers are garbage-collected by transactions too: see `impl.services.bank.forgetting`.
"""

from collections.abc import Callable, Iterable
from enum import Enum
from typing import Any

from checker.lang import Request, Start
from impl.calls import Caller
from impl.node import Batch, Changes, Input, Node, Records, Service, Step
from impl.services.bank.forgetting import Forgetting, marker_cutoff
from impl.services.bank.ledger import Ledger, number_of, parse_transfer
from specs.transactions.transaction_commit import Outcome

PREFIX = "balance/"


class BankService(Service):
    """The service of one bank.

    `patience` is the timer that makes a site abort if it has not voted. `command` builds the protocol command
    for a transaction name.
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
        self.balances: dict[str, int] = {}  # durable balances, the only ones that clients see
        self._names: dict[str, str] = {}  # transactions by number
        self._decided_markers: set[str] = set()
        self._waiting: dict[str, Caller] = {}

    def start(self, node: Node, records: Records) -> Iterable[Input]:
        """Load the balances and reserve the funds of undecided transfers again."""
        self._node = node
        node.over = self.forgetting
        for key, value in records.items():
            if key.startswith(PREFIX):
                self.ledger.balances[key.removeprefix(PREFIX)] = int(value)
        self.balances = dict(self.ledger.balances)
        undecided = []
        for name, site in node.states.items():
            if isinstance(site.log, Outcome):
                self.forgetting.record_decision(name, commit=site.log is Outcome.COMMIT)
                self._remember(name, site.log)
            else:
                undecided.append(name)
                self._reserve(name)
        return [Input(name, Start()) for name in undecided]

    def timers_before(self, input_: Input) -> Iterable[Enum]:
        """Reserve the funds before the site votes, or make the site abort.

        The bank votes yes for at most one transaction per transfer number, so two with the same number never
        both commit.
        """
        name = input_.instance
        if self._node.states[name].log is not None:
            return ()
        if not self._votes_yes(name):
            return (self._patience,)
        self._reserve(name)
        return ()

    def _votes_yes(self, name: str) -> bool:
        """True if this bank should vote yes on the transaction."""
        if self.forgetting.refuses(name):
            return False
        if marker_cutoff(name):
            return self.forgetting.may_end(name)
        transfer = parse_transfer(name)
        return transfer is not None and not self.find_conflict(name) and self.ledger.can_pay(name, transfer)

    def _reserve(self, name: str) -> None:
        """Reserve the funds and the transfer number of an undecided transaction."""
        self.forgetting.record_start(name)
        if not marker_cutoff(name):
            self._names[number_of(name)] = name
            self.ledger.hold(name)

    def _remember(self, name: str, outcome: Outcome) -> None:
        """Record a decision that is now durable."""
        if marker_cutoff(name):
            self._decided_markers.add(name)
            return
        self.outcomes[name] = outcome
        if outcome is Outcome.COMMIT:
            self._names[number_of(name)] = name
        else:
            self._names.setdefault(number_of(name), name)

    def _forget(self, name: str) -> None:
        """Drop a decision that was deleted from disk."""
        self._decided_markers.discard(name)
        self.outcomes.pop(name, None)
        if self._names.get(number_of(name)) == name:
            del self._names[number_of(name)]

    @property
    def undecided(self) -> int:
        """The number of transactions that have started but are not decided."""
        return len(self._node.states) - len(self.outcomes) - len(self._decided_markers)

    def is_forgotten(self, transaction: str) -> bool:
        """True if a transfer is older than any that this bank remembers."""
        return self.forgetting.refuses(transaction)

    def find_conflict(self, transaction: str) -> str | None:
        """Return another transaction with the same number that has committed or may still commit, if any."""
        other = self._names.get(number_of(transaction), transaction)
        return None if other == transaction or self.outcomes.get(other) is Outcome.ABORT else other

    def resolve_name(self, name: str) -> str:
        """Return the transaction name for a transfer number. Any other string is returned unchanged."""
        return self._names.get(name, name)

    def records(self, batch: Batch) -> Changes:
        """Return the changed balances, to be written atomically with the decision, and mark old transactions
        for deletion.
        """
        changed: dict[str, int] = {}
        has_committed_marker = False
        for step in filter(is_decision, batch.steps):
            commit = step.after.log is Outcome.COMMIT
            changed.update(self.ledger.settle(step.instance, commit=commit))
            self.forgetting.record_decision(step.instance, commit=commit)
            if commit and marker_cutoff(step.instance) is not None:
                has_committed_marker = True
        if has_committed_marker:
            batch.forgotten = self.forgetting.collect()
        return {PREFIX + account: b"%d" % balance for account, balance in changed.items()}

    def after_write(self, batch: Batch) -> Iterable[Input]:
        """Reply to waiting clients, and propose an end marker if too many transfers have accumulated."""
        self.balances = dict(self.ledger.balances)
        for step in batch.steps:
            name = step.instance
            if isinstance(step.event, Request) and step.caller:
                self._waiting[name] = step.caller
            if is_decision(step):
                self._remember(name, step.after.log)
                if name in self._waiting:
                    self._waiting.pop(name).answer(step.after.log)
        for name in batch.forgotten:
            self._forget(name)
        for refused in batch.refused:  # the transaction had already started, or this bank votes no
            if refused.instance in self.outcomes:
                refused.caller.answer(self.outcomes[refused.instance])
            elif refused.caller:
                refused.caller.refuse(done=None)
        marker = self.forgetting.next_end()
        return () if marker is None else [Input(marker, Request(self.command(marker)))]


def is_decision(step: Step) -> bool:
    """True if the site reaches its decision in this step."""
    return isinstance(step.after.log, Outcome) and not isinstance(step.before.log, Outcome)
