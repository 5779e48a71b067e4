"""What became of the values of a set, in the words of Jepsen: lost, stale, never read.

A value is known to be there once an operation that added or found it has returned.  It is lost if the last read since
then lacks it, stale if only earlier reads do, and never read if no read found it and no read has been called since.
"""

from __future__ import annotations

from collections import Counter as Tally
from collections.abc import Hashable, Sequence
from math import inf

from checker.history.budget import Meter, RanOut
from checker.history.objects.sets import Set, as_answered
from checker.history.operations import Operation, same
from checker.history.wording import called, named, some, text
from checker.lang.errors import counted


def fates(thing: Set, there: Sequence[Operation], meter: Meter) -> tuple[str, ...]:
    """How many values met which fate; nothing where values are taken out, or where time runs out."""
    if not thing.grows:
        return ()
    reads = sorted((each for each in there if each.f == "read" and each.known), key=lambda each: each.called)
    adds = {same(each.value): each.value for each in there if each.f == "add"}
    lost: set[Hashable] = set()
    stale: set[Hashable] = set()
    known = sorted(_known_since(thing, there).items(), key=lambda one: one[1])
    now: set[Hashable] = set()
    at = 0
    try:
        for read in reads:
            meter.look()
            while at < len(known) and known[at][1] < read.called:
                now.add(known[at][0])
                at += 1
            lost = now - thing.members(read)
            stale |= lost
    except RanOut:
        return ()
    found = frozenset().union(*map(thing.members, reads))
    unread = [value for value, since in known[at:] if value not in found]
    said = [
        ("lost", lost),
        ("stale", stale - lost),
        ("never read, for no read was called afterwards", unread),
    ]
    said_twice = _twice(thing, reads)
    return (
        *said_twice,
        *(
            f"{word}: {some(adds.get(value, value) for value in values)} "
            f"({len(values):,} of {counted(len(adds), 'added value')})"
            for word, values in said
            if values
        ),
    )


def _twice(thing: Set, reads: Sequence[Operation]) -> tuple[str, ...]:
    """A remark on lists that have something more than once, which means nothing in a set."""
    longer = [each for each in reads if len(each.result or ()) > len(thing.members(each))]
    if not longer:
        return ()
    tally = Tally(map(same, longer[0].result))
    twice = some(as_answered(longer[0], frozenset(value for value, count in tally.items() if count > 1)))
    return (
        f"{counted(len(longer), 'read')} answered with a value more than once, which counts once: {twice}",
    )


def _known_since(thing: Set, there: Sequence[Operation]) -> dict[Hashable, float]:
    """For each value that somebody put in for certain, or found, the first return that says so."""
    since: dict[Hashable, float] = {}
    for each in sorted(there, key=lambda each: each.until):
        if each.f == "read" and each.known:
            since.update(dict.fromkeys(thing.members(each) - since.keys(), each.until))
        elif each.until < inf:
            since.setdefault(same(each.value), each.until)
    return since


def missed(thing: Set, core: Sequence[Operation], there: Sequence[Operation]) -> tuple[str, ...] | None:
    """Why a read, alone or beside another operation, contradicts real time; `there` are all operations of the set."""
    if not thing.grows:
        return None
    reads = [each for each in core if each.f == "read" and each.known]
    for read in reads:
        early = _called_after(thing, read, read, there)
        if early:
            return (f"{_read(read)} returned before {some(as_answered(read, early))} was added",)
    for before in core:
        for read in reads:
            found = _gone(thing, before, read) if before.f == "read" else _lacks(thing, before, read, there)
            if found:
                return (found,)
    return None


def _called_after(
    thing: Set, read: Operation, before: Operation, there: Sequence[Operation]
) -> frozenset[Hashable]:
    """What a read found, and nobody had begun to add when another operation returned."""
    begun = {same(each.value) for each in there if each.f == "add" and each.called <= before.until}
    found: frozenset[Hashable] = thing.members(read) - thing.start - begun
    return found


def _gone(thing: Set, before: Operation, read: Operation) -> str | None:
    """What was found, and not by a read that came later."""
    gone = thing.members(before) - thing.members(read)
    if not gone or before.until >= read.called:
        return None
    return f"{_read(before)} had found {some(as_answered(before, gone))}, and {_read(read)}, which was called later, did not"


def _lacks(thing: Set, add: Operation, read: Operation, there: Sequence[Operation]) -> str | None:
    """What a read should have found, for it had been added, or something else that the read found was added later."""
    value = same(add.value)
    if value in thing.members(read):
        return None
    if add.until < read.called:
        later = [each for each in there if each.f == "read" and each.known and each.called > read.called]
        last = max(later, key=lambda each: each.called, default=read)
        word = "stale" if value in thing.members(last) else "lost"
        return (
            f"{text(add.value)} is {word}: {named(add)} had returned before {_read(read)} was called, "
            f"which did not find it{'; the last read did' if word == 'stale' else ''}"
        )
    if newer := _called_after(thing, read, add, there):
        what = some(as_answered(read, newer))
        return f"{_read(read)} found {what}, and not {text(add.value)}, which had been added before"
    return None


def _read(read: Operation) -> str:
    """A read without what it found, which may be long."""
    return f"`{called(read)}` of process {read.process}"
