"""Logs whose beginning is a snapshot: the state of the store in place of the entries that made it.

In `specs.consensus.raft_snapshots` the log is the whole log, so that properties can read it.  The rules read no entry that the
snapshot covers, but for the last one.  So the same functions run on a `CompactedLog`, which does not have the others.  A rule
that reads one of them gets an `IndexError`.

The latest configuration counts for a server at each step.  So a snapshot has that of the entries that it covers, and a log knows
where its other configurations are.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, cast

from attrs import field, frozen

from checker.lang.shared_tuple import SharedTuple
from specs.consensus.raft_membership import Configuration
from specs.consensus.raft_server import Entry
from specs.consensus.raft_snapshots import Compacted

Apply = Callable[[Any, Any], tuple[Any, Any]]
"""A function from a state and a command to the next state and the answer."""


@frozen(eq=False)
class Applied:
    """The state after `length` entries, of which `last` was the last."""

    apply: Apply = field(repr=False)
    state: Any = field(repr=False)
    length: int = 0
    last: Entry | None = None
    configuration: Configuration | None = None  # the latest among these entries
    later: list[Applied] = field(factory=list, repr=False)
    """States after further entries that were applied already, so that a new snapshot need not apply these entries again."""

    def __len__(self) -> int:
        return self.length

    def __eq__(self, other: object) -> bool:
        """Whether the same entries were applied, with the same result."""
        if not isinstance(other, Applied) or (self.length, self.last) != (other.length, other.last):
            return False
        return self.state is other.state or bool(self.state == other.state)

    def __hash__(self) -> int:
        return hash((self.length, self.last))

    def after(self, entries: tuple[Entry, ...]) -> Applied:
        """The state after some more entries."""
        for (
            known
        ) in self.later:  # if the last entry and its index are the same, all earlier entries are the same too
            if entries and len(known) == len(self) + len(entries) and known.last == entries[-1]:
                return known
        return self.answering(entries)[0]

    def answering(
        self, entries: tuple[Entry, ...], note: Callable[[Any, Any], object] = lambda before, after: None
    ) -> tuple[Applied, list[Any]]:
        """The state after some more entries, and the answer to each.  `note` gets the states before and after each request."""
        state, configuration, answers = self.state, self.configuration, list[Any]()
        for entry in entries:
            if isinstance(entry.command, Configuration):
                configuration = answer = entry.command
            else:
                before = state
                state, answer = self.apply(state, entry.command)
                note(before, state)
            answers.append(answer)
        if not entries:
            return self, []
        return Applied(self.apply, state, self.length + len(entries), entries[-1], configuration), answers


Changes = tuple[tuple[int, Configuration], ...]
"""Configurations, each with the index of its entry."""


def changes_in(entries: Iterable[Entry], before: int) -> Changes:
    """The configurations among some entries, which follow the index `before`."""
    return tuple(
        [
            (index, entry.command)
            for index, entry in enumerate(entries, before + 1)
            if isinstance(entry.command, Configuration)
        ]
    )


def _shared(entries: Iterable[Entry]) -> SharedTuple[Entry]:
    return entries if isinstance(entries, SharedTuple) else SharedTuple(entries)


@frozen(eq=False)
class CompactedLog:
    """A log as a server holds it: a snapshot, and the entries that follow.  It stands for the tuple of all entries."""

    snapshot: Applied
    entries: SharedTuple[Entry] = field(default=(), converter=_shared)
    changes: Changes = field(repr=False)

    @changes.default
    def _changes(self) -> Changes:
        return changes_in(self.entries, self.snapshot.length)

    @property
    def configuration(self) -> Configuration | None:
        """The latest, committed or not; None if there was never any."""
        return self.changes[-1][1] if self.changes else self.snapshot.configuration

    @property
    def changed_at(self) -> int:
        """The index of the latest configuration, or one that the snapshot covers."""
        return self.changes[-1][0] if self.changes else 0

    def __len__(self) -> int:
        return self.snapshot.length + len(self.entries)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, CompactedLog):
            return NotImplemented
        return self.entries == other.entries and self.snapshot == other.snapshot

    def __hash__(self) -> int:
        return hash((self.snapshot, self.entries))

    def __getitem__(self, part: Any) -> Any:
        """The last covered entry and those that follow; slices of what follows; and the log up to an entry."""
        covered, entries = self.snapshot.length, self.entries
        if isinstance(part, int):
            place = len(entries) - 1 if part == -1 else part - covered
            if 0 <= place < len(entries):
                return entries[place]
            if place >= len(entries):
                raise IndexError(f"{part} of a log of {len(self)} entries")
            if part in (-1, covered - 1) and self.snapshot.last is not None:
                return self.snapshot.last
        elif part.step is None and part.start is None and part.stop is not None and part.stop >= covered:
            changes = tuple([change for change in self.changes if change[0] <= part.stop])
            # An empty slice would keep all entries in memory for as long as a snapshot is in flight.
            return CompactedLog(self.snapshot, entries[: part.stop - covered] or (), changes)
        elif part.step is None and part.start is not None and part.start >= covered:
            return tuple(
                entries[part.start - covered : None if part.stop is None else max(0, part.stop - covered)]
            )
        raise IndexError(f"{part} of a log whose first {covered} entries are in its snapshot")

    __iter__ = None  # otherwise Python would iterate over the indices

    def __add__(self, entries: tuple[Entry, ...]) -> CompactedLog:
        return CompactedLog(
            self.snapshot, self.entries + entries, self.changes + changes_in(entries, len(self))
        )

    def compacted(self, end: int) -> CompactedLog:
        """The same log with its first entries, up to `end`, in the snapshot."""
        new = end - self.snapshot.length
        if not 0 <= new <= len(self.entries):
            raise IndexError(f"a snapshot of {end} entries cannot be made of a log of {len(self)}")
        changes = tuple([change for change in self.changes if change[0] > end])
        # Copied, because a slice would keep the compacted entries in memory.
        return CompactedLog(
            self.snapshot.after(tuple(self.entries[:new])), tuple(self.entries[new:]), changes
        )


def log_of(server: Compacted) -> CompactedLog:
    """Return the log of a running server, which the spec annotates as a tuple."""
    return cast(CompactedLog, server.log)
