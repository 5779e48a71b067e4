"""Markers for `Annotated` that make a type finite. `checker.lang.resolve` interprets them.

A bound is an integer, or a string with an expression over the model's constants, such as `"max_ballot"` or
`"2 * nodes"`. It is a string because types are defined above the model that holds the constants. Markers have
no effect on a type checker or on a running system.
"""

from collections.abc import Container
from string import ascii_lowercase
from typing import TYPE_CHECKING, Annotated, Any, TypeVar

from attrs import frozen

from checker.lang.introspection import own_annotations

T = TypeVar("T")

Bound = int | str


@frozen
class Between:
    """Bounds an integer, inclusive at both ends: `Annotated[int, Between(0, "max_ballot")]`."""

    low: Bound
    high: Bound


@frozen
class MaxLen:
    """Sets the maximum length of a sequence: `Annotated[tuple[Entry, ...], MaxLen("max_log")]`."""

    limit: Bound


@frozen
class Capacity:
    """Sets the maximum size of a set or bag: `Annotated[frozenset[Message], Capacity(4)]`.

    In a `Bag`, every copy counts. A set over a small type needs no capacity, nor does a bag that has a
    `MaxCount`.
    """

    limit: Bound


@frozen
class MaxCount:
    """Sets the maximum number of copies of each member of a bag: `Annotated[Bag[Message], MaxCount(2)]`."""

    limit: Bound


@frozen
class SizeOf:
    """Marks a constant as the number of members of a sort; written `Size[Node]`."""

    sort: Any


@frozen
class Durability:
    """Records whether a field of a node's state survives a crash; written `Durable[...]` or `Volatile[...]`."""

    durable: bool


@frozen
class Relaxed:
    """Marks a constant as an assumption, and gives the value that drops the assumption.

        pauses: Annotated[bool, Relaxed(True, "a client may pause anywhere")] = False

    The marker is not a bound. `quorate assumptions` rechecks each property with `value` in place of the
    model's own, and describes that case with `words`. `along` names another assumption that must be dropped
    for this one to matter: for example, whether nodes restart is irrelevant unless they crash.
    """

    value: bool | int | None
    words: str
    along: str = ""


@frozen(init=False)
class Faults:
    """Marks a constant as the budget of a fault. The `targets` name processes, services or methods of services."""

    targets: tuple[str, ...]
    raises: type[Exception] = TimeoutError

    def __init__(self, *targets: str) -> None:
        self.__attrs_init__(targets)


class Timeouts(Faults):
    """Lets calls fail, before or after their effect: `lost: Annotated[int, Timeouts("store.set")] = 1`.

    They raise `raises`. If that is `TimeoutError`, the code's own deadlines around such calls can expire too.

    A target is a process, a service ("db", or "replicas" for all in a dict), or a method ("db.put"; for Redis, a
    command in lower case). A fault must match one of the named processes, if any, and one of the named calls, if
    any. The same holds for `Crashes` and `Cancellations`.

    In a process whose coroutines are run, a deadline also expires without a fault in these cases:

    - It is less than a millisecond away.
    - The process waits for no call, no `until` and no shorter timer.
    - It is at most four sleeps away, and the process sleeps that long.
    - All processes are blocked.
    """

    def __init__(self, *targets: str, raises: type[Exception] = TimeoutError) -> None:
        self.__attrs_init__(targets, raises)


class Crashes(Faults):
    """Lets processes crash: `crashes: Annotated[int, Crashes("relay")] = 1`."""


class Cancellations(Faults):
    """Cancels the task of a process at any await: `cancels: Annotated[int, Cancellations("client")] = 1`.

    The process may end with `CancelledError`. A call that is cancelled in the step that made it stays in flight,
    even without `late`. So a spec that passes when it is lowered can fail with a late effect when it is run.
    Declare `late` to look for such bugs on every engine.
    """


@frozen
class Pauses:
    """Lets the clock jump before a process reads it: `pauses: Annotated[int, Pauses(seconds=60)] = 1`.

    A model whose coroutines are run has one pause of 30 days, unless a constant has this marker.

    A value of 0 turns pauses off. Each process has its own clock and pauses, until a reading reaches the state or a
    service. All processes then share one clock. In place of a pause, two readings of it can fall in the same
    millisecond.

    A reading that a module has stored on import is moved to the start of the virtual clock. Such readings are
    recognised by their values, and an integer that may be a deadline is left alone.

    Blocking processes are searched without pauses first, and then with them within a budget that `--max-states`
    raises.
    """

    seconds: float = 30 * 86_400


@frozen
class Provided:
    """Restricts a constant to the values that satisfy a condition over the model's constants.

        quorum: Annotated[int, Between(1, 9), Provided("2 * quorum > replicas")] = 2

    The marker is not a bound. `quorate prove --any-size` proves the properties for all values that satisfy
    the condition.
    """

    condition: str


@frozen
class NamesRequest:
    """The marker of `RequestId`."""


@frozen
class BoundsSearch:
    """The marker of `SearchBound`."""


SAMPLED = "__quorate_sampled__"
"""The attribute of a model that lists the fields of its requests that have no bounds, as (class, name, type)."""

MENTIONED = "__quorate_mentioned__"
"""The attribute of such a model that holds the strings and numbers which its nodes compare values with."""

NEEDS_IDS = "__quorate_needs_ids__"
"""The attribute of a model that is true if each request needs an id of its own, as for a consistency model."""

EXTRA_IDS = "extra_request_ids"
"""A constant that the explorer adds in free play: how many more values a `RequestId` with a single one gets."""

SMALLEST_INT = "smallest_int"
SAMPLE_CONSTANTS: dict[type[Any], str] = {int: "largest_int", str: "strings"}
"""The constants that limit the values which clients put into those fields."""

RequestId = Annotated[T, NamesRequest()]
"""Marks the integer field that a command and its reply share: `id: RequestId[Id]`. A running node fills it in."""

SearchBound = Annotated[T, BoundsSearch()]
"""Marks a constant that only keeps the search finite, so that a check may raise it: `max_term: SearchBound[int] = 2`.

A constant that a type names, as in `Between(0, "max_term")`, needs no marker.
"""

Durable = Annotated[T, Durability(durable=True)]
"""Marks a field as kept on stable storage, so that it survives a crash: `Durable[Term]`."""

Volatile = Annotated[T, Durability(durable=False)]
"""Marks a field as kept in memory, so that a crash resets it to its value from `boot`: `Volatile[Role]`."""

if TYPE_CHECKING:
    type Size[T] = int
else:

    class Size:
        """The type of a constant that sets the number of members of a sort: `nodes: Size[Node] = 3`."""

        def __class_getitem__(cls, sort: Any) -> Any:
            return Annotated[int, SizeOf(sort)]


def is_sampled(model: Any, kind: type[Any]) -> bool:
    """True if requests have a field of this type that has no bounds, so that clients send only some of its values."""
    return any(sampled is kind for _, _, sampled in getattr(model, SAMPLED, ()))


def choose_sample_strings(named: Container[str], count: int) -> list[str]:
    """Return the strings that clients send to stand for all those that the handlers do not name."""
    return [letter for letter in ascii_lowercase if letter not in named][:count]


def may_send_negatives(model: Any) -> bool:
    """True if requests have an `int` without bounds, and neither the model's class nor the user has set its least value."""
    is_declared = any(
        SMALLEST_INT in own_annotations(base) and SAMPLED not in vars(base) for base in type(model).__mro__
    )
    return getattr(model, SMALLEST_INT, None) == 0 and not is_declared
