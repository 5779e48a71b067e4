"""What the compiler knows about mutable objects: where they are, and which may be reachable in two ways.

The IR has only values. So each tree of mutable objects is the value of a *cell*, a hidden variable, and a `Place`
is a path into a cell. A source variable that holds a mutable object is a `Ref` to a place, and a mutation
replaces the value of the cell. That is exact as long as each object has one place.

    rows = {k: s.xs for k in (0, 1)}    # one list, in three places
    rows[0].append(1)                   # Python changes all three, and the IR would change one

Invariant: if an object may have two places, `Heap.shared` has a pair whose sides are at or above these places.
Changing an object at or below one side makes the other side's cell *stale*, and code that reads it is refused. So every
value that is read is Python's. Keys count as equal unless they are provably different, and branches unite their pairs.
A needless pair can only refuse a program.

This assumes that whatever builds a value from mutable objects reports each of them as a `Source`.
`tests/compiler/test_mutation.py` compares generated programs that alias and mutate with CPython.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence

from attrs import evolve, field, frozen

from checker.compiler.ir.nodes import Expr, Literal
from checker.lang.errors import Location
from checker.lang.plain import is_text
from checker.lang.types import IntType

Step = str | Expr | None
"""A field name, a key or index, or ANY."""

ANY = None
"""A step that may be any field, key or index."""

DRAFT = "#draft"
"""The cell of the state that an action changes."""

CONSTANT = "#constant"
"""Stands for the objects that outlive a step, such as a list in a module. They must not change."""

SEALED = "#sealed"
"""Is paired with a place that has the type of a set, but holds a frozenset until the step ends."""


@frozen
class Place:
    """A part of the value of a cell."""

    cell: str
    steps: tuple[Step, ...] = ()

    def at(self, *steps: Step) -> Place:
        """Return a place below this one."""
        return Place(self.cell, (*self.steps, *steps))

    def contains(self, other: Place) -> bool:
        """True if `other` is certain to be this place or below it."""
        is_prefix = other.cell == self.cell and other.steps[: len(self.steps)] == self.steps
        return is_prefix and ANY not in self.steps

    def may_contain(self, other: Place) -> bool:
        """True unless `other` is certain to be neither this place nor below it."""
        return len(self.steps) <= len(other.steps) and self.overlaps(other)

    def overlaps(self, other: Place) -> bool:
        """True if either place may contain the other."""
        return self.cell == other.cell and all(map(_may_be_equal, self.steps, other.steps))

    def moved(self, old: Place, new: Place) -> Place:
        """Return what this place becomes when the object at `old` moves to `new`."""
        return new.at(*self.steps[len(old.steps) :]) if old.contains(self) else self

    def expressions(self) -> Iterator[Expr]:
        """Yield the keys and indices on the way to this place."""
        return (step for step in self.steps if step is not ANY and not isinstance(step, str))


def _may_be_equal(left: Step, right: Step) -> bool:
    if isinstance(left, str) and isinstance(right, str):
        return left == right
    if isinstance(left, Literal) and isinstance(right, Literal):
        if is_text(left.type) and is_text(right.type):
            return bool(left.value.value == right.value.value)
        if isinstance(left.type, IntType) and isinstance(right.type, IntType):
            return bool(left.value == right.value or min(left.value, right.value) < 0)
    return True


@frozen
class Ref:
    """The binding of a variable that is the object at a place.

    An `optional` reference is None if the last key is absent, as after `d.get(key)`. A `partial` one is a variable
    that a loop may have left unassigned: its cell holds None or `(value,)`. `cache` pairs a value of the cell with
    the IR variable that holds the object for that value.
    """

    place: Place
    optional: bool = False
    partial: bool = False
    cache: tuple[Expr, Expr] | None = field(default=None, eq=False)


@frozen
class Lock:
    """A collection that a loop is iterating over.

    A `deep` lock forbids every change of the place or below it, and any other only changes of the collection itself.
    Assigning to the item at `key`, the current one, is allowed. After a change at `broken_at`, the loop must end.
    """

    place: Place
    deep: bool = False
    key: Expr | None = None
    broken_at: Location | None = None


@frozen
class Source:
    """Says that the part of a new value at `steps` may share objects with `place`.

    If it is `exact`, the part can only be the object at that place. A `place` of None means that the part may hold
    one object twice.
    """

    steps: tuple[Step, ...]
    place: Place | None
    exact: bool = False


Pair = tuple[Place, Place]


@frozen
class Heap:
    """The sharing between places at one point in a function.

    `borrowed` cells belong to the caller, so the function cannot change them. `unordered` are the cells that
    existed before the innermost enclosing loop over a set began. With `compares_keys`, an assignment branches on whether
    it replaces an object that a variable refers to.
    """

    shared: frozenset[Pair] = frozenset()
    stale: frozenset[str] = frozenset()
    borrowed: frozenset[str] = frozenset()
    locks: tuple[Lock, ...] = ()
    unordered: frozenset[str] = frozenset()
    compares_keys: bool = False

    def with_pairs(self, pairs: Iterable[Pair]) -> Heap:
        """Return the heap with more pairs. Each is stored in both directions."""
        return evolve(self, shared=self.shared.union(*(((a, b), (b, a)) for a, b in pairs)))

    def joined(self, other: Heap) -> Heap:
        """Return the heap with the pairs and the stale cells of another."""
        return evolve(self, shared=self.shared | other.shared, stale=self.stale | other.stale)

    def share(self, new: Place, old: Place, *, exact: bool) -> Heap:
        """Record that `new` may share with `old`, and so with everything that `old` shares with."""

        def below(side: Place) -> Place:
            return new.at(*side.steps[len(old.steps) :]) if exact else new

        pairs = [(new, old)]
        for near, far in self.shared:
            if near.overlaps(old) and old.cell != SEALED:
                pairs.append((below(near), far))
                if far.overlaps(old):
                    pairs.append((below(near), below(far)))
        stale = self.stale | {new.cell} if old.cell in self.stale else self.stale
        return evolve(self.with_pairs(pairs), stale=stale)

    def fill(self, place: Place, sources: Iterable[Source]) -> Heap:
        """Record the sharing of a new value at `place`."""
        heap = self
        for source in sources:
            part = place.at(*source.steps)
            if source.place is None:
                heap = heap.with_pairs([(part, part)])
            else:
                heap = heap.share(part, source.place, exact=source.exact)
        return heap

    def partners(self, sources: Sequence[Source]) -> set[str]:
        """Return the cells that a new value shares with. "" is among them if it may hold one object twice."""
        cells = {source.place.cell for source in sources if source.place is not None}
        heap = Heap(
            frozenset(pair for pair in self.shared if pair[0].cell in cells)
        )  # `fill` copies all pairs
        return {far.cell for near, far in heap.fill(Place(""), sources).shared if near.cell == ""}

    def affected(self, changed: Place) -> set[str]:
        """Return the cells that may also hold the object at a place."""
        return {far.cell for near, far in self.shared if near.may_contain(changed)}

    def mapped(self, change: Callable[[Place], Place]) -> Heap:
        """Return the heap with a function applied to both sides of each pair."""
        return evolve(self, shared=frozenset((change(a), change(b)) for a, b in self.shared))

    def restricted(self, cells: Collection[str]) -> Heap:
        """Return the heap without what it says about cells that nothing refers to any more."""
        kept = {*cells, *self.borrowed, *(lock.place.cell for lock in self.locks), CONSTANT, SEALED}
        shared = frozenset((a, b) for a, b in self.shared if a.cell in kept and b.cell in kept)
        return evolve(self, shared=shared, stale=self.stale & kept)

    def expressions(self) -> Iterator[Expr]:
        """Yield every expression that the heap mentions."""
        for place in (*(near for near, _ in self.shared), *(lock.place for lock in self.locks)):
            yield from place.expressions()
        yield from (lock.key for lock in self.locks if lock.key is not None)
