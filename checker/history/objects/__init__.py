"""What an object does when operations come one after the other: its sequential specification.

An object turns an operation into a `Step`: a function from a state to the next one, or to `NO` where the object could
not have answered like that.  States are hashable.  Nothing here knows how operations overlap.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterable, Sequence
from enum import Enum
from typing import Any, ClassVar, Final, Protocol

from attrs import field, frozen

from checker.history.budget import Meter
from checker.history.operations import Operation, freed, refused, same
from checker.history.pruning import Pruning
from checker.history.wording import text


class _No(Enum):
    NO = "no"


NO: Final = _No.NO
"""In place of a state: this cannot be."""


class Undecided(Enum):
    """In place of an order, or of none: it has to be searched for."""

    UNDECIDED = "undecided"


UNDECIDED: Final = Undecided.UNDECIDED


@frozen
class Contradiction:
    """In place of an order: operations that have none, whatever the others did.

    With `by_answers` that holds only as long as it is known what the others answered, whenever they took effect.
    """

    operations: tuple[Operation, ...]
    by_answers: bool = False


State = Any
Apply = Callable[[State], State]


@frozen
class Step:
    """What an operation does to a state.

    A `pure` step asks and does not change; but it may settle what was unknown of a state.  A step that leaves the very
    same object as state has settled nothing.
    """

    apply: Apply
    pure: bool = False


class Pending(Enum):
    """How operations that may or may not take effect can be put off, which makes searches short.

    Such an operation, followed by one that was possible without it, could as well have come later or never:

    FORGETS: also where the next one is of its own kind, since what it wrote is overwritten or was not looked at.
    COMMUTES: operations of its own kind can change places with it.
    LASTS: only where the next one overwrites all that it wrote, or the two can change places; the object says so.
    ORDERED: it cannot be put off, for others are sensitive to where it stands.
    """

    FORGETS = "forgets"
    COMMUTES = "commutes"
    LASTS = "lasts"
    ORDERED = "ordered"


Done = Any
"""What has been put in order, as an `Order` writes it; hashable."""


class Order(Protocol):
    """Which operations may come next.  Bound ones have to be put in order, free ones need not."""

    start: Done
    in_real_time: bool
    why: str
    """Why one of its links has to be kept."""

    def links(self) -> Iterable[tuple[int, int]]:
        """Pairs of operations, free ones as `~place`, of which the first comes first; the others follow from these."""

    def bound(self, done: Done) -> Sequence[int]:
        """The bound operations that may come next, those that returned first in front."""

    def free(self, done: Done, among: Sequence[int] | None = None) -> Sequence[int]:
        """The free operations that may come next, of all or `among` some in their order; of those alike only the first."""

    def after(self, done: Done, place: int) -> Done:
        """After one more bound operation."""

    def after_free(self, done: Done, place: int) -> Done:
        """After one more free operation."""

    def has(self, done: Done, place: int) -> bool:
        """Whether a bound operation is in order."""

    def has_free(self, done: Done, place: int) -> bool:
        """Whether a free one is."""

    def complete(self, done: Done) -> bool:
        """Whether all bound operations are in order."""


@frozen
class Task:
    """Operations as steps of one object."""

    object: SequentialObject
    bound: tuple[Operation, ...]
    free: tuple[Operation, ...]
    steps: tuple[Apply, ...] = field(repr=False)
    pure: tuple[bool, ...] = field(repr=False)
    free_steps: tuple[Apply, ...] = field(repr=False)


class SequentialObject(ABC):
    """An object by its sequential specification; `f` of its operations are in `operations`."""

    name: ClassVar[str]
    operations: ClassVar[tuple[str, ...]]
    depends_on_process: ClassVar[bool] = False
    """True if the effect of an operation depends on the process that calls it."""
    pending: Pending = Pending.FORGETS
    initial: Any = None
    """What it begins with, as JSON."""
    start: State = None
    """The state that this is."""

    @abstractmethod
    def step(self, operation: Operation) -> Step | None:
        """What the operation does; None if nothing can be learned from it.  CallError if it means nothing."""

    def alike(self, operation: Operation) -> Any:
        """A key that is equal for two unanswered operations with the same effect, whichever process called them."""
        return None

    def touches(self, operation: Operation) -> tuple[int | None, set[Any], set[Any]] | None:
        """For an object whose state is one value: None, the values that it needs to find, those that it may leave."""
        return None

    def could_hold(self, operations: Sequence[Operation]) -> Sequence[State] | None:
        """States that stand for all in which it could be before these; None if that would be too many."""
        return None

    def freed(self, operation: Operation) -> Operation:
        """The operation if it may take effect at any time after its call, or never, whatever it answered."""
        return freed(operation)

    def overwrites(self, one: Operation, other: Operation) -> bool:
        """Whether nothing is left of one after another one, which is possible without it."""
        return False

    def swaps(self, one: Operation, other: Operation) -> bool:
        """Whether one could as well come after another one, which is possible without it."""
        return False

    def needs(self, operation: Operation) -> Hashable:
        """One of the `facts` without which an operation that has no answer cannot take effect; None if there is no such fact."""
        return None

    def facts(self, state: State) -> Iterable[Hashable]:
        """Each fact of a state that an operation `needs`, once."""
        return ()

    def related(self, one: Operation, other: Operation) -> bool:
        """Whether the two are likely to be in each other's way: they see or leave the same value."""
        first, second = self.touches(one), self.touches(other)
        return (
            first is not None
            and second is not None
            and first[0] == second[0]
            and bool((first[1] | first[2]) & (second[1] | second[2]))
        )

    def helpful(self, free: Sequence[Operation], bound: Sequence[Operation]) -> Sequence[Operation]:
        """Of operations that need not take effect, those that could make the others possible."""
        return free

    def linearized(
        self, bound: Sequence[Operation], free: Sequence[Operation], meter: Meter
    ) -> tuple[Operation, ...] | Contradiction | Undecided:
        """What a search in real time would find, for an object that needs none; or what has no order."""
        return UNDECIDED

    def real_time_pruning(self, bound: Sequence[Operation], free: Sequence[Operation]) -> Pruning | None:
        """Return this object's own pruning rule for a search in real-time order, or None to use the generic rule."""
        return None

    def arrange(self, given: Task, order: Order, meter: Meter) -> tuple[Operation, ...] | Undecided | None:
        """What a search would find, for an object that knows a quicker way."""
        return UNDECIDED

    def explain(
        self, given: Task, order: Order, meter: Meter
    ) -> tuple[tuple[str, ...], tuple[Operation, ...]] | None:
        """Why operations have no order, and those that show it, for an object that can tell."""
        return None

    def objection(self, operations: Iterable[Operation]) -> tuple[str, tuple[Operation, ...]] | None:
        """A reason for which these cannot come in any order at all, and the operations that show it."""
        return None


def whole_number(operation: Operation, value: Any, what: str) -> int:
    """A value that has to be a whole number."""
    if type(value) is not int:
        raise refused(operation, f"has {text(value)} as {what}", "Write a whole number.")
    return value


def nothing(operation: Operation, value: Any, what: str = "value") -> None:
    """See that nothing stands where nothing has a meaning."""
    if value is not None:
        raise refused(operation, f"has the {what} {text(value)}", "It has none.", "Leave it out.")


def echo(operation: Operation) -> None:
    """The answer to something that only changes: nothing, `true`, or once more what it was called with."""
    result = operation.result
    if (
        operation.known
        and result is not None
        and result is not True
        and same(result) != same(operation.value)
    ):
        raise refused(
            operation,
            f"was called with {text(operation.value)}, and gives {text(result)}",
            "Its answer says that it took effect, and nothing else.",
            'Repeat the value in the answer or leave it out; write `"type": "fail"` if it did not take effect.',
        )


def unversioned(operation: Operation) -> None:
    """See that there are no versions where they have no meaning."""
    if operation.expects is not None or operation.version is not None:
        raise refused(
            operation,
            "has a version",
            "Only the keys of a `kv` have versions.",
            "Leave it out, or take `kv`.",
        )
