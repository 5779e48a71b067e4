"""Builds the dependency graph of transactions from their reads, and finds a serial order that respects the graph.

Where every value is written once under its key, an answer names the transaction that it read from.  Lists that were read also
say in which order others appended (Kingsbury and Alvaro, "Elle", VLDB 2020).  So for lists alone the graph of these dependencies
decides: the history is serialisable exactly if it has no circle (Adya 1999).

Of values that are overwritten, only a part of the order is known.  A third transaction wrote before the one that was read from, or
after the reader (Papadimitriou 1979).  Where neither follows from what is known, an order is guessed and held against the answers,
and at last both are tried.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Container, Hashable, Iterable, Iterator, Mapping, Sequence, Set
from heapq import heapify, heappop, heappush
from itertools import pairwise
from math import inf
from typing import TYPE_CHECKING, Any, Protocol

from attrs import frozen

from checker.history.objects import UNDECIDED, Undecided
from checker.history.operations import Operation
from checker.history.wording import named, text

if TYPE_CHECKING:
    from checker.history.budget import Meter
    from checker.history.objects import Order, Task

Edge = tuple[int, int]


@frozen
class Touch:
    """What a transaction did to one key: whether it saw what had been there, what that was, and what it wrote, in order."""

    saw: bool = False
    found: Hashable = None
    wrote: tuple[Hashable, ...] = ()


class Database(Protocol):
    """What the dependency analysis needs from the transactional object."""

    @property
    def lists(self) -> Container[Hashable]:
        """The keys whose values are append-only lists."""

    def first(self, key: Hashable, /) -> Hashable:
        """Return the initial value of a key."""

    def touched(self, operation: Operation, /) -> dict[Hashable, Touch] | None:
        """Return a transaction's reads and writes by key, or None if it contradicts itself."""


class _Impossible(Exception):
    """No order can be: the reason, and the transactions that show it."""

    def __init__(self, why: str, *places: int) -> None:
        super().__init__(why)
        self.places = places


class _Repeated(Exception):
    """A value was written twice, so the writer that a read saw is unknown."""


def arrange(
    thing: Database, given: Task, order: Order, meter: Meter
) -> tuple[Operation, ...] | Undecided | None:
    """An order of all bound transactions and the free ones that were seen; None if there is none."""
    every = (*given.bound, *given.free)
    count = len(given.bound)
    try:
        known = _Dependencies(thing, every, meter)
    except _Repeated:
        return UNDECIDED
    except _Impossible:
        return None
    links = [(_place(one, count), _place(other, count)) for one, other in order.links()]
    found = _Search(known, links, meter).order()
    return None if found is None else tuple(every[place] for place in found)


def _place(place: int, count: int) -> int:
    """A search writes free operations as `~place`; here they come after the bound ones."""
    return place if place >= 0 else count + ~place


@frozen
class _Read:
    """A transaction that read a value under a key, and the one that wrote it."""

    place: int
    source: int
    key: Hashable


class _Dependencies:
    """What is known from the answers alone; _Impossible if an answer cannot be, _Repeated if nothing is known."""

    def __init__(self, thing: Database, operations: Sequence[Operation], meter: Meter) -> None:
        self.operations = operations
        self.next: defaultdict[int, dict[int, str]] = defaultdict(dict)
        self.reads: list[_Read] = []
        self.touched: list[dict[Hashable, Touch]] = []
        self._thing = thing
        self._writers: dict[tuple[Hashable, Hashable], int] = {}
        keys: defaultdict[Hashable, list[int]] = defaultdict(list)
        for place, each in enumerate(operations):
            meter.tick()
            touched = thing.touched(each)
            if touched is None:
                raise _Impossible("it does not see what it wrote itself, or reads two things at once", place)
            self.touched.append(touched)
            for key, touch in touched.items():
                keys[key].append(place)
                for value in touch.wrote:
                    if self._writers.setdefault((key, value), place) != place or value in self._first(key):
                        raise _Repeated
                if len(set(touch.wrote)) < len(touch.wrote):
                    raise _Repeated
        for key, places in keys.items():
            (self._list if key in thing.lists else self._value)(key, places, meter)

    def _first(self, key: Hashable) -> tuple[Hashable, ...]:
        first: Any = self._thing.first(key)
        return first if key in self._thing.lists else (first,)

    def _before(self, one: int, other: int, why: str) -> None:
        if one != other:
            self.next[one].setdefault(other, why)

    # -- keys to which values are appended --

    def _list(self, key: Hashable, places: Sequence[int], meter: Meter) -> None:
        """The longest list that a transaction read gives the order of all appends in that list."""
        longest, witness = self._longest(key, places)
        ends = {len(self._first(key)): -1}
        end, last = len(self._first(key)), -1
        while end < len(longest):
            meter.tick()
            writer = self._writers.get((key, longest[end]))
            if writer is None:
                raise _Impossible(
                    f"nobody appended {text(longest[end])} to {text(key)}, or who did it failed", witness
                )
            wrote = self.touched[writer][key].wrote
            if longest[end : end + len(wrote)] != wrote:
                raise _Impossible(
                    f"{text(key)} was read with a part of what one transaction appended", witness, writer
                )
            if last >= 0:
                self._before(
                    last,
                    writer,
                    f"{text(longest[end])} stands after {text(longest[end - 1])} in {text(key)}",
                )
            end += len(wrote)
            ends[end] = last = writer
        following = dict(pairwise(ends.values()))
        seen = set(following.values())
        unseen = [place for place in places if self.touched[place][key].wrote and place not in seen]
        for place in places:
            touch = self.touched[place][key]
            if touch.saw:
                found: Any = touch.found
                if len(found) not in ends:
                    raise _Impossible(
                        f"{text(key)} was read with a part of what one transaction appended", place
                    )
                source = ends[len(found)]
                if source >= 0:
                    self._before(source, place, f"the second read {text(found[-1])} in {text(key)}")
                for later in [following[source]] if source in following else unseen:
                    meter.tick()
                    self._missed(place, later, key)
        for later in unseen if last >= 0 else []:
            self._before(
                last, later, f"what the second appended to {text(key)} was not there when others read it"
            )

    def _missed(self, reader: int, writer: int, key: Hashable) -> None:
        value = self.touched[writer][key].wrote[0]
        self._before(reader, writer, f"the first did not see {text(value)} in {text(key)}")

    def _longest(self, key: Hashable, places: Sequence[int]) -> tuple[tuple[Hashable, ...], int]:
        """The longest list that is known to have been there, and its witness; all other lists are prefixes of it."""
        known: list[tuple[tuple[Hashable, ...], int]] = [(self._first(key), -1)]
        for place in places:
            touch = self.touched[place][key]
            if touch.saw:
                found: Any = touch.found
                known.append(((*found, *touch.wrote), place))
        longest, witness = max(known, key=lambda each: len(each[0]))
        for there, place in known:
            if longest[: len(there)] != there:
                raise _Impossible(
                    f"the lists that were read in {text(key)} contradict each other", place, witness
                )
        if len(set(longest)) < len(longest):
            raise _Impossible(f"a value stands in {text(key)} twice, and was appended once", witness)
        return longest, witness

    # -- keys whose values are overwritten --

    def _value(self, key: Hashable, places: Sequence[int], meter: Meter) -> None:
        writers = [place for place in places if self.touched[place][key].wrote]
        for place in places:
            touch = self.touched[place][key]
            if not touch.saw:
                continue
            if (touch.found,) == self._first(key):
                for writer in writers:
                    meter.tick()
                    self._before(place, writer, f"the first read {text(key)} as it was at the beginning")
                continue
            source = self._writers.get((key, touch.found))
            if source is None or source == place:
                raise _Impossible(
                    f"nobody wrote {text(touch.found)} to {text(key)}, or who did it failed", place
                )
            if self.touched[source][key].wrote[-1] != touch.found:
                raise _Impossible(
                    f"{text(touch.found)} in {text(key)} was overwritten within the same transaction",
                    place,
                    source,
                )
            self._before(source, place, f"the second read {text(touch.found)} in {text(key)}")
            self.reads.append(_Read(place, source, key))


@frozen
class _Choice:
    """Another transaction wrote between a write and its reader: it has to move before the one or behind the other."""

    other: int
    read: _Read

    @property
    def sides(self) -> tuple[Edge, Edge]:
        """What has to come before what, in one way or the other."""
        return (self.other, self.read.source), (self.read.place, self.other)

    def shorter(self, where: Mapping[int, int]) -> Edge:
        """The side that moves it less far, from where it is in an order."""
        to_source = where[self.other] - where[self.read.source]
        to_reader = where[self.read.place] - where[self.other]
        return self.sides[to_reader < to_source]


class _Search:
    """Looks for an order that keeps to what is known, and in which each reader finds what it read."""

    def __init__(self, known: _Dependencies, links: Iterable[Edge], meter: Meter) -> None:
        self._known = known
        self._meter = meter
        self._size = len(known.operations)
        self._edges = [*links, *((one, other) for one, others in known.next.items() for other in others)]
        self._late = [each.until if each.until < inf else each.called for each in known.operations]
        self._writers: defaultdict[Hashable, int] = defaultdict(int)
        """For each key a bit for each transaction that writes there."""
        for place, touched in enumerate(known.touched if known.reads else ()):
            for key, touch in touched.items():
                if touch.wrote:
                    self._writers[key] |= 1 << place

    def order(self) -> list[int] | None:
        """The order, or None if there is none."""
        waiting = [self._edges]
        while waiting:
            edges = waiting.pop()
            order = self._settled(edges)
            if order is None:
                continue
            choices = self._choices(order)
            if not choices:
                return order
            if (guessed := self._guessed(order, edges, choices)) is not None:
                return guessed
            one, other = choices[0].sides
            waiting += [[*edges, other], [*edges, one]]
        return None

    def _settled(self, edges: list[Edge]) -> list[int] | None:
        """An order that keeps to all edges, after whatever follows from them was added; None if they make a circle."""
        while (order := self._sorted(edges)) is not None and self._known.reads:
            news = self._forced(order, edges)
            if not news:
                break
            edges += news
        return order

    def _sorted(self, edges: Sequence[Edge]) -> list[int] | None:
        """An order that keeps to all edges, those that returned first in front; None if they make a circle."""
        followers = self._followers(edges)
        missing = [0] * self._size
        for others in followers:
            for other in others:
                missing[other] += 1
        late = self._late
        ready = [(late[place], place) for place in range(self._size) if not missing[place]]
        heapify(ready)
        order = []
        while ready:
            self._meter.tick()
            place = heappop(ready)[1]
            order.append(place)
            for other in followers[place]:
                missing[other] -= 1
                if not missing[other]:
                    heappush(ready, (late[other], other))
        return order if len(order) == self._size else None

    def _followers(self, edges: Iterable[Edge]) -> list[list[int]]:
        followers: list[list[int]] = [[] for _ in range(self._size)]
        for one, other in edges:
            followers[one].append(other)
        return followers

    def _forced(self, order: Sequence[int], edges: Sequence[Edge]) -> list[Edge]:
        """Implied edges: a write after a read's source follows the read; a write before the read precedes its source."""
        after = self._reached(order[::-1], self._followers(edges))
        before = self._reached(order, self._followers((other, one) for one, other in edges))
        news = []
        for read in self._known.reads:
            self._meter.tick()
            writers = self._writers[read.key]
            later = after[read.source] & writers & ~after[read.place] & ~(1 << read.place)
            news += [(read.place, writer) for writer in _bits(later)]
            earlier = before[read.place] & writers & ~before[read.source] & ~(1 << read.source)
            news += [(writer, read.source) for writer in _bits(earlier)]
        return news

    def _reached(self, order: Sequence[int], followers: Sequence[Sequence[int]]) -> list[int]:
        """A bit for each transaction that can be reached from each; `order` has the followers first."""
        reached = [0] * self._size
        for place in order:
            self._meter.tick()
            bits = 0
            for other in followers[place]:
                bits |= reached[other] | 1 << other
            reached[place] = bits
        return reached

    def _choices(self, order: Sequence[int]) -> list[_Choice]:
        """The readers that do not find what they read, with each transaction that wrote in between."""
        reads: defaultdict[int, list[_Read]] = defaultdict(list)
        for read in self._known.reads:
            reads[read.place].append(read)
        wrote: defaultdict[Hashable, list[int]] = defaultdict(list)
        found = []
        for place in order:
            for read in reads[place]:
                there = wrote[read.key]
                step = len(there) - 1
                while there[step] != read.source:
                    self._meter.tick()
                    found.append(_Choice(there[step], read))
                    step -= 1
            for key, touch in self._known.touched[place].items():
                if touch.wrote:
                    wrote[key].append(place)
        return found

    def _guessed(
        self, order: list[int] | None, edges: Sequence[Edge], choices: Sequence[_Choice]
    ) -> list[int] | None:
        """An order that is found by moving all intervening writers the shorter way; None if that leads nowhere."""
        for _ in range(GUESSES):
            if order is None or not choices:
                return order
            where = {place: number for number, place in enumerate(order)}
            edges = [*edges, *(each.shorter(where) for each in choices)]
            order = self._sorted(edges)
            choices = self._choices(order) if order else ()
        return None


GUESSES = 20
"""How often all intervening writers are moved at once, before they are moved one at a time."""


def _bits(number: int) -> Iterator[int]:
    """The places of the bits that are set."""
    while number:
        low = number & -number
        yield low.bit_length() - 1
        number ^= low


def explain(
    thing: Database, given: Task, order: Order, meter: Meter
) -> tuple[tuple[str, ...], tuple[Operation, ...]] | None:
    """Why transactions have no order, and those that show it; None where answers and `order` do not say it at once."""
    every = (*given.bound, *given.free)
    try:
        known = _Dependencies(thing, every, meter)
    except _Repeated:
        return None
    except _Impossible as reason:
        return (str(reason),), tuple(every[place] for place in reason.places if place >= 0)
    edges = {one: dict(others) for one, others in known.next.items()}
    for one, other in order.links():
        edges.setdefault(_place(one, len(given.bound)), {}).setdefault(
            _place(other, len(given.bound)), order.why
        )
    around = _circle(edges, meter)
    if around is None:
        return None
    why = tuple(
        f"{named(every[one])} comes before {named(every[other])}: {edges[one][other]}"
        for one, other in pairwise([*around, around[0]])
    )
    return why, tuple(every[place] for place in around)


STARTS = 50
"""Transactions from which the way back to themselves is looked for."""


def _circle(edges: Mapping[int, Mapping[int, str]], meter: Meter) -> list[int] | None:
    """A short circle of edges, or None if there is none."""
    from networkx import DiGraph, strongly_connected_components  # slow to import, and few histories need it

    graph: DiGraph[int] = DiGraph((one, other) for one, others in edges.items() for other in others)
    circles = [part for part in strongly_connected_components(graph) if len(part) > 1]
    best: list[int] | None = None
    for part in sorted(circles, key=lambda part: (len(part), min(part)))[:STARTS]:
        for start in sorted(part)[:STARTS]:
            found = _way_back(edges, start, part, meter)
            if best is None or len(found) < len(best):
                best = found
    return best


def _way_back(edges: Mapping[int, Mapping[int, str]], start: int, part: Set[int], meter: Meter) -> list[int]:
    """The shortest way from a transaction to itself; `part` is what it is in a circle with."""
    came: dict[int, int] = {}
    waiting = deque([start])
    while start not in came:
        here = waiting.popleft()
        meter.tick()
        for other in edges.get(here, ()):
            if other in part and other not in came:
                came[other] = here
                waiting.append(other)
    way = [came[start]]
    while way[-1] != start:
        way.append(came[way[-1]])
    return way[::-1]
