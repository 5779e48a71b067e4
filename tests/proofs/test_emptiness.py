"""A model without behaviours is not proved, and a nearly vacuous proof gets a warning."""

from typing import Annotated, get_args

import pytest

from checker.api import prove
from checker.lang import (
    Between,
    Model,
    action,
    always,
    boundary,
    final,
    frozen,
    initial,
    lemma,
    refines,
    sometimes,
)
from checker.result.proof import MethodChoice
from checker.result.result import Evidence
from tests.one_search import check


@frozen
class Light:
    x: Annotated[int, Between(0, 8)]
    hot: bool


@frozen
class Heats(Model[Light]):
    """x goes 0, 2, 4, 6, 8, 0, and it is hot where x is 6."""

    @initial
    def start(self) -> Light:
        return Light(0, hot=False)

    @action
    def grows(self, s: Light) -> Light | None:
        x = s.x + 2 if s.x < 8 else 0
        return Light(x, x == 6)

    @always
    def cool(self, s: Light) -> bool:
        """False at step 3."""
        return not s.hot


@frozen
class Outside(Heats):
    """No behaviour begins: the first state lies beyond the boundary."""

    @boundary
    def positive(self, s: Light) -> bool:
        return s.x > 0


@frozen
class HotOutside(Outside):
    """The same model, with a hot initial state."""

    @initial
    def start(self) -> Light:
        return Light(0, hot=True)


@frozen
class OutsideRefines(Outside):
    """A refinement that some step breaks, were there a step."""

    @refines(Heats)
    def as_heats(self, s: Light) -> Light:
        return Light(0, s.hot)


@frozen
class Contradictory(Outside):
    """Lemmas that exclude each other, and no state that could refute one of them."""

    @lemma
    def high(self, s: Light) -> bool:
        return s.x > 4

    @lemma
    def low(self, s: Light) -> bool:
        return s.x < 4


@frozen
class Asleep(Heats):
    """The only step leaves the boundary, and it may end where it begins."""

    @boundary
    def at_zero(self, s: Light) -> bool:
        return s.x == 0

    @final
    def anywhere(self, s: Light) -> bool:
        return True

    @always
    def even(self, s: Light) -> bool:
        return s.x % 2 == 0


@frozen
class NeverCools(Heats):
    """An action that no reachable state allows."""

    power: int = 0

    @action
    def boils(self, s: Light) -> Light | None:
        return Light(s.x, hot=True) if self.power > 9 else None

    @always
    def even(self, s: Light) -> bool:
        return s.x % 2 == 0

    @sometimes
    def high(self, s: Light) -> bool:
        return s.x == 8


@pytest.mark.parametrize("method", get_args(MethodChoice))
@pytest.mark.parametrize("model", [Outside(), Contradictory()], ids=["outside", "contradictory"])
def test_a_model_without_behaviours_is_not_proved(model: Heats, method: MethodChoice) -> None:
    """Every method gives unknown, as a search does, and a warning names the boundary."""
    result = prove(model, method=method)
    assert {str(prop.verdict) for prop in result.properties} == {"unknown"}
    assert result.exit_code == 3
    assert result.warnings == ("the boundary excludes every initial state, so any proof would be vacuous.",)
    assert str(check(model).verdict) == "unknown"


def test_the_refinement_of_a_model_without_behaviours_is_not_proved() -> None:
    result = prove(OutsideRefines(), properties=["as_heats"])
    assert {str(prop.verdict) for prop in result.properties} == {"unknown"}


def test_an_initial_state_beyond_the_boundary_still_violates() -> None:
    """A search checks properties in such a state, and so does a proof."""
    result = prove(HotOutside())
    assert result["cool"].verdict.evidence is Evidence.VIOLATED


def test_a_proof_that_covers_only_initial_states_gets_a_warning() -> None:
    result = prove(Asleep(), properties=["even", "cool"])
    assert result["cool"].verdict.evidence is Evidence.PROVED
    assert result.warnings == (
        "no step leads from an initial state to another state within the bounds, so the proof covers "
        "only the initial states.",
    )


def test_an_action_that_the_invariant_rules_out_is_named() -> None:
    """The proof shows nothing about the effect of such an action."""
    result = prove(NeverCools(), properties=["even"])
    assert result["even"].verdict.evidence is Evidence.PROVED
    (warning,) = result.warnings
    assert warning.startswith("never taken: `boils`.")
    assert prove(NeverCools(power=10), properties=["even"]).warnings == ()
