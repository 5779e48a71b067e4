"""The functions that generated steps call. They are compiled along with the steps."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, TypeVar

T = TypeVar("T")
E = TypeVar("E", bound=BaseException)


def free_key(table: Collection[int]) -> int:
    """Return the lowest natural number that is not a key of the table."""
    return min(key for key in range(len(table) + 1) if key not in table)


def assigned(value: T, is_assigned: bool, name: str) -> T:
    """Return the value of a local that is assigned on only some paths."""
    if not is_assigned:
        raise UnboundLocalError(f"`{name}` is read before it is assigned")
    return value


def require_sequence(items: Any) -> None:
    """Check the iterable of a loop that awaits. Other processes can observe its order, so it must have one."""
    if not isinstance(items, (list, tuple, range)):
        raise TypeError(
            "a loop that awaits needs a list, a tuple or a range: iterate over list(...), or for a set or a "
            "dict over sorted(...) or any_order(...)"
        )


def bare_exception(cls: type[E]) -> E:
    """Return an instance of an exception class without running its constructor. A state keeps only the class."""
    return cls.__new__(cls)
