"""Which transfers a bank has forgotten, and which it forgets next.

The rule is that of `specs.transactions.forgotten_outcomes`: all banks vote on the end of the oldest transfers, in a
transaction named `end:` and the last number that is forgotten.  A bank votes yes if none of them is undecided there.
From then on it refuses numbers that are as old and that it does not know.  When the end commits, all that is as old is
deleted, but for the end itself, which is the bank's memory of how far it has forgotten.

One bank begins all ends, so that no two of them meet and abort.  If it is down, no end could commit anyway.
"""

from __future__ import annotations

from impl.node import Instance
from impl.services.bank.numbers import DATED, date_of

KEPT = 10_000
"""Transfers with a dated number whose outcome a bank keeps, at least."""
STEP = 1_000
"""So many more are there before some are forgotten."""
END = "end:"


def last_of(instance: Instance) -> str | None:
    """The last number that a transaction ends; None if it is no end."""
    date = instance.removeprefix(END)
    return date if date != instance and DATED.fullmatch(date) else None


def age_of(instance: Instance) -> str | None:
    """The date of a transfer or of an end; None if it is kept for ever."""
    return last_of(instance) or date_of(instance)


class Forgetting:
    """The dated transactions that a bank knows.  As a container, it holds those that the bank has forgotten."""

    def __init__(self, *, begins_ends: bool = False, kept: int = KEPT, step: int = STEP) -> None:
        self._begins_ends = begins_ends
        self._kept = kept
        self._step = step
        self._next = kept + step  # so many decided transactions lead to the next end
        self._undecided: dict[Instance, str] = {}
        self._decided: dict[Instance, str] = {}
        self._over = ""  # all up to this date was forgotten
        self._refused = ""  # nothing up to this date begins

    def __contains__(self, instance: object) -> bool:
        date = age_of(str(instance))
        return date is not None and date <= self._over and not self._knows(str(instance))

    def refuses(self, instance: Instance) -> bool:
        """Whether a transaction is too old to begin."""
        date = age_of(instance)
        return date is not None and date <= self._refused and not self._knows(instance)

    def may_end(self, end: Instance) -> bool:
        """Whether this bank waits for no decision about what an end would delete."""
        last = last_of(end)
        return last is not None and all(date > last for date in self._undecided.values())

    def begins(self, instance: Instance) -> None:
        """The bank takes part in a transaction from now on."""
        if date := age_of(instance):
            self._undecided[instance] = date
            self._refuse(instance)

    def decides(self, instance: Instance, *, commit: bool) -> None:
        """A transaction is decided, perhaps before this bank has started."""
        if date := age_of(instance):
            self._undecided.pop(instance, None)
            self._decided[instance] = date
            if commit and last_of(instance):
                self._over = max(self._over, date)
            self._refuse(instance)

    def forgets(self) -> frozenset[Instance]:
        """After an end has committed: forget all transactions that are as old, but for the end, and return them."""
        gone = frozenset(
            name
            for name, date in self._decided.items()
            if date <= self._over and name != f"{END}{self._over}"
        )
        for name in gone:
            del self._decided[name]
        self._next = self._kept + self._step
        return gone

    def next_end(self) -> Instance | None:
        """The end that this bank has to begin, if there are too many transfers."""
        if not self._begins_ends or len(self._decided) < self._next:
            return None
        self._next = len(self._decided) + self._step  # should it abort
        return f"{END}{sorted(self._decided.values())[-self._kept - 1]}"

    def _knows(self, instance: Instance) -> bool:
        return instance in self._undecided or instance in self._decided

    def _refuse(self, instance: Instance) -> None:
        """Refuse what an end would delete, until it is aborted."""
        if last_of(instance):
            ends = (date for name, date in self._undecided.items() if last_of(name))
            self._refused = max(self._over, *ends, "")
