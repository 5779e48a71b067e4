"""The values of `shelf.py`, in a module of their own so that a cluster has to copy two files."""

from dataclasses import dataclass
from enum import Enum
from typing import Annotated, Literal, NamedTuple

from checker.lang import Bag, Between, Durable, Map, MaxLen, Sort, Volatile, frozen


class Node(Sort, label="s"):
    pass


class Colour(Enum):
    RED = 1
    BLUE = 2


Number = Annotated[int, Between(0, "largest")]


class Stamp(NamedTuple):
    node: Node
    number: Number


@dataclass(frozen=True)
class Put:
    number: Number


@frozen
class Paint:
    colours: Map[Node, Colour]
    notes: Annotated[tuple[Number | Literal["none"], ...], MaxLen(2)]


@frozen
class Explode:
    how: Literal["raise", "mistype"]


@frozen
class Stored:
    stamp: Stamp


@frozen
class Shelf:
    numbers: Durable[Annotated[tuple[Number, ...], MaxLen(2)]]
    last: Durable[tuple[Node, Number]]
    seen: Durable[Bag[Stamp]]
    paint: Durable[Paint | None]
    senders: Durable[dict[Node, list[Number]]]
    numbers_heard: Durable[set[Number]]
    pending: Volatile[Stamp | None]
