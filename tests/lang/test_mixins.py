"""Properties that several models share, declared with a type parameter for the state."""

from typing import Annotated, Generic, Protocol, TypeVar

from checker.lang import Between, Model, action, always, frozen, initial
from tests.one_search import check


class Counted(Protocol):
    """A state with a count."""

    @property
    def count(self) -> int:
        """How many."""


S = TypeVar("S", bound=Counted)


@frozen(slots=False)
class Small(Model[S], Generic[S]):
    @always
    def is_small(self, s: S) -> bool:
        """The count is at most two."""
        return s.count <= 2


@frozen
class Bit:
    count: Annotated[int, Between(0, 1)]


@frozen
class Flip(Small[Bit]):
    """Stays small."""

    @initial
    def begins(self) -> Bit:
        return Bit(0)

    @action
    def flips(self, s: Bit) -> Bit:
        return Bit(1 - s.count)


def test_a_generic_property_applies_to_the_state_of_each_model() -> None:
    assert [check(Flip(), engine=engine)["is_small"].holds for engine in ("python", "native")] == [True, True]
