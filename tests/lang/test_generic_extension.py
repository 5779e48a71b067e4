"""A record that derives from a parameterised record may replace it as a type argument."""

from typing import Generic, TypeVar

from checker.lang import frozen
from checker.lang.hints import extends

T = TypeVar("T")


@frozen
class Box(Generic[T]):
    item: T


@frozen
class CountedBox(Box[bool]):
    count: int


def test_record_extends_only_the_base_with_its_own_arguments():
    assert extends(CountedBox, Box[bool])
    assert not extends(CountedBox, Box[str])
    assert not extends(Box[bool], CountedBox)
