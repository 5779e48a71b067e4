"""Why a few operations are impossible, in a sentence where there is a simple reason.

The rule it keeps: each sentence is checked against the operations before it is said.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from checker.history.budget import Meter, RanOut
from checker.history.lost_values import missed
from checker.history.objects import Order, SequentialObject, Task
from checker.history.objects.registers import READS, denied, seen, written
from checker.history.objects.sets import Set
from checker.history.operations import Operation, Outcome, same
from checker.history.search import task
from checker.history.wording import named, text

EXPLAINING_S = 5.0
"""Seconds that an explanation may take: a verdict is there already."""

CELLS = ("register", "cas-register", "kv")


def reasons(
    thing: SequentialObject, core: Sequence[Operation], there: Sequence[Operation]
) -> tuple[str, ...]:
    """Why the operations of a core cannot be put in any order that respects real time; `there` are all of the key."""
    objection = thing.objection(there)
    if objection is not None and all(any(each is one for one in objection[1]) for each in core):
        return (objection[0],)
    if thing.name in CELLS:
        for each in core:
            if each.known and not denied(each) and (found := _too_late(thing, each, core, there)):
                return found
    if thing.name == "queue" and (found := _not_empty(core, there)):
        return found
    if thing.name == "queue" and not thing.start and (found := _not_its_turn(core, there)):
        return found
    if isinstance(thing, Set) and (found := missed(thing, core, there)):
        return found
    if thing.name == "lock" and (found := _not_higher(core) or _still_held(core, there)):
        return found
    if len(core) == 1:
        return ("whatever the others did, the object could not have answered like this",)
    return (
        f"these {len(core)} contradict each other: in every order that keeps to their calls and returns, "
        "one of them gets another answer",
    )


def explained(
    thing: SequentialObject,
    bound: Sequence[Operation],
    free: Sequence[Operation],
    order: Callable[[Task], Order],
    meter: Meter,
) -> tuple[tuple[str, ...], list[Operation]]:
    """What the object itself says of a contradiction, if anything, and the bound operations, with those that show it in front."""
    given = task(thing, bound, free)
    try:
        with meter.at_most(EXPLAINING_S):
            said = thing.explain(given, order(given), meter)
    except RanOut:
        said = None
    if said is None:
        return (), list(bound)
    shown = {id(each) for each in said[1]}
    return said[0], sorted(bound, key=lambda each: id(each) not in shown)


def _too_late(
    thing: SequentialObject, read: Operation, core: Sequence[Operation], there: Sequence[Operation]
) -> tuple[str, ...] | None:
    """A value that was seen before it was written, or after it was overwritten."""
    wanted = seen(read)
    if not wanted:
        return None
    value = text(read.result if read.f in READS else read.value[0])
    sources = [each for each in there if written(each) == wanted and each is not read]
    at_first = {same(getattr(thing, "initial", None))} == wanted
    if not at_first and sources and all(each.called > read.until for each in sources):
        return (f"{named(read)} returned before {value} was written",)
    for other in core:
        if (
            written(other)
            and written(other) != wanted
            and other.until < read.called
            and all(each.until < other.called for each in sources)
        ):
            if not sources:
                first = f"{value} was there only at the beginning, and had been overwritten"
                return (f"{first}: {named(other)} returned before {named(read)} was called",)
            return (
                f"{value} had been overwritten: {named(other)} was called after {value} was written, "
                f"and returned before {named(read)} was called",
            )
    return None


def _not_its_turn(core: Sequence[Operation], there: Sequence[Operation]) -> tuple[str, ...] | None:
    """A value that came out of a queue while another one was in front of it."""
    for out in core:
        if out.f != "dequeue" or not out.known or out.result is None:
            continue
        into = [each for each in there if each.f == "enqueue" and same(each.value) == same(out.result)]
        for ahead in core:
            if ahead.f != "enqueue" or not into or any(each.called < ahead.until for each in into):
                continue
            if not any(_may_have_taken(each, ahead, out) for each in there):
                first, last = text(ahead.value), text(out.result)
                return (f"{first} was in front of {last}, and nobody had taken it out",)
    return None


def _not_empty(core: Sequence[Operation], there: Sequence[Operation]) -> tuple[str, ...] | None:
    """A queue in which nothing was found, and something had been put in that nobody can have taken out."""
    for out in core:
        if out.f != "dequeue" or not out.known or out.result is not None:
            continue
        for into in core:
            if (
                into.f == "enqueue"
                and into.until < out.called
                and not any(_may_have_taken(each, into, out) for each in there)
            ):
                return (f"{text(into.value)} was in it, and nobody had taken it out",)
    return None


def _may_have_taken(dequeue: Operation, ahead: Operation, out: Operation) -> bool:
    """Whether it may have taken out what was ahead before the other one came out."""
    if dequeue.f != "dequeue" or dequeue.outcome is Outcome.FAIL or dequeue.called > out.until:
        return False
    return not dequeue.known or same(dequeue.result) == same(ahead.value)


def _not_higher(core: Sequence[Operation]) -> tuple[str, ...] | None:
    """A fencing token that is not higher than one that was given, or released, before."""
    tokens = [(each, each.result if each.f == "acquire" else each.value) for each in core if each.known]
    for first, given in tokens:
        for second, next_given in tokens:
            if (
                first.until < second.called
                and second.f == "acquire"
                and type(given) is type(next_given) is int
                and next_given <= given
            ):
                return (
                    f"fencing tokens grow: {next_given} was given out after {given}, "
                    "so a resource would refuse the new holder",
                )
    return None


def _still_held(core: Sequence[Operation], there: Sequence[Operation]) -> tuple[str, ...] | None:
    """A lock that somebody got while somebody else had it."""
    held = [each for each in core if each.f == "acquire" and each.known and each.result is not False]
    for first in held:
        for second in held:
            if first.until < second.called and not any(
                each.f == "release"
                and each.outcome is not Outcome.FAIL
                and each.called < second.until
                and each.until > first.called
                and (each.value is not None or each.process == first.process)
                for each in there
            ):
                return (
                    f"process {first.process} had it, and had not released it when process {second.process} got it",
                )
    return None
