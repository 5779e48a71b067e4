"""The source of a model class is analysed once, regardless of its constants."""

import pytest

from checker.engine.declare import declare
from checker.engine.symmetry.named_members import MemberUseFinder, order_dependent_choices
from checker.frontend.declared import Declaration
from checker.frontend.per_class import once_per_class
from checker.lang import Model, Size, Sort, action, frozen, initial


class Node(Sort):
    """A node of the models below."""


@frozen
class Chosen:
    leader: Node | None


@frozen
class Electing(Model[Chosen]):
    """The first node to act becomes the leader."""

    nodes: Size[Node] = 3

    @initial
    def nobody(self) -> Chosen:
        return Chosen(None)

    @action
    def elect(self, s: Chosen) -> Chosen:
        return Chosen(next(iter(frozenset(self.every(Node)))))


@frozen
class ElectingAgain(Electing):
    """The same model as a separate class."""


def test_each_class_is_analysed_once() -> None:
    seen: list[str] = []

    @once_per_class
    def look(declaration: Declaration) -> str:
        seen.append(type(declaration.model).__name__)
        return seen[-1]

    results = [look(declare(model)) for model in (Electing(), Electing(nodes=2), ElectingAgain(), Electing())]
    assert results == ["Electing", "Electing", "ElectingAgain", "Electing"]
    assert seen == ["Electing", "ElectingAgain"]


def test_an_error_is_raised_each_time() -> None:
    """Exceptions are not cached."""

    @once_per_class
    def look(declaration: Declaration) -> str:
        raise LookupError(declaration.name)

    for _ in range(2):
        with pytest.raises(LookupError):
            look(declare(Electing()))


def test_the_search_for_order_dependent_choices_is_cached(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only a class with a suspect is analysed again, because the types that may clear it depend on the constants."""

    @frozen
    class ElectingAny(Electing):
        @action
        def elect(self, s: Chosen, node: Node) -> Chosen:
            return Chosen(node)

    (choice,) = order_dependent_choices(declare(Electing()))
    assert "`elect`" in choice
    assert order_dependent_choices(declare(Electing(nodes=4))) == (choice,)
    assert order_dependent_choices(declare(ElectingAny())) == ()
    monkeypatch.setattr(MemberUseFinder, "of", lambda _: pytest.fail("looked at again"))
    assert order_dependent_choices(declare(ElectingAny(nodes=4))) == ()
