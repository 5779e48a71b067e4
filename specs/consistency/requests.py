"""The requests and replies of the key-value stores that run as node protocols.

Every request has an id that the client never uses again, such as a random number. The reply repeats it. A
protocol may also use the id to recognise late messages, and to order concurrent writes if it is a number.
"""

from typing import Annotated, ClassVar, Generic, TypeVar

from quorate import Between, Sort, frozen


class Replica(Sort, label="r"):
    """A server with a copy of the store and one local client."""


class Key(Sort, label="k"):
    """A key of the store."""


class Data(Sort, label="d"):
    """A value that clients store under a key."""


Number = Annotated[int, Between(1, "max_id")]
"""A request id that can be compared with others."""

Id = TypeVar("Id")


@frozen
class Put(Generic[Id]):
    """A request to write a key."""

    shown_as: ClassVar[str] = "#{id} writes {key} = {value}"
    id: Id
    key: Key
    value: Data


@frozen
class Get(Generic[Id]):
    """A request to read a key."""

    shown_as: ClassVar[str] = "#{id} reads {key}"
    id: Id
    key: Key


@frozen
class Answer(Generic[Id]):
    """The reply to a request: the value that it wrote or read, or None for a key that has no value."""

    shown_as: ClassVar[str] = "#{id} returns {value}"
    id: Id
    value: Data | None
