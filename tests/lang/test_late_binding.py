"""Domains and models that are defined in a loop capture the right values, or are refused."""

from typing import Annotated, Any

import pytest

from checker.lang import Between, Model, action, always, frozen, initial, one_of
from checker.lang.errors import SpecError
from tests.one_search import check

# ruff: noqa: B023 - variables of loops in functions are what this is about

Small = Annotated[int, Between(0, 5)]


@frozen
class Place:
    x: Small


@frozen
class Still(Model[Place]):
    @initial
    def start(self) -> Place:
        return Place(0)


def test_a_domain_captures_the_loop_variable_at_its_definition() -> None:
    """Each model has as many states as the value of `count` in its own iteration."""
    models: list[Any] = []
    for count in range(1, 4):

        @frozen
        class Moving(Still):
            @action
            def go(self, s: Place, to: Small = one_of(lambda self, s: range(count))) -> Place:
                return Place(to)

        models.append(Moving())
    counts: list[Any] = [check(model, engine="python").states for model in models]
    assert [states.distinct for states in counts] == [1, 2, 3]


def test_a_model_from_an_earlier_iteration_is_refused() -> None:
    """Its methods would see the last value of the loop variable. During its own iteration it can be checked."""
    models: list[Any] = []
    for top in range(3):

        @frozen
        class Bounded(Still):
            @action
            def go(self, s: Place, to: Small) -> Place:
                return Place(to)

            @always
            def is_small(self, s: Place) -> bool:
                return s.x <= top

        models.append(Bounded())
        assert check(models[-1], engine="python").exit_code == 1
    with pytest.raises(SpecError, match="only the last `top`"):
        check(models[0])
