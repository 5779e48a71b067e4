"""An error in a non-initial state lists the steps to that state, on every engine."""

from typing import Annotated, Any, NoReturn

import pytest

from checker.checking import native_search
from checker.checking.one_check import run_check
from checker.engine.search.options import CheckOptions
from checker.engine.search.system import OutOfBudget
from checker.lang import Between, Model, action, always, evolve, frozen, initial
from checker.lang.errors import SpecError
from checker.report.text import render_brief
from tests.one_search import check


@frozen
class Height:
    n: Annotated[int, Between(0, 900)]


@frozen
class Climbs(Model[Height]):
    """Raises an error at one height."""

    action_at: int = -1
    property_at: int = -1

    @initial
    def start(self) -> Height:
        return Height(0)

    @action
    def up(self, s: Height) -> Height | None:
        return evolve(s, n=s.n + 1 // (s.n != self.action_at)) if s.n < 900 else None

    @always
    def counts(self, s: Height) -> bool:
        return 1 // (s.n != self.property_at) == 1


def notes(engine: Any = "python", **constants: int) -> tuple[str, ...]:
    """The notes attached to the error."""
    with pytest.raises(SpecError) as raised:
        check(Climbs(**constants), engine=engine)
    assert raised.value.problem.notes[-1] in str(raised.value)
    return raised.value.problem.notes


@pytest.mark.parametrize("engine", ["python", "native"])
@pytest.mark.parametrize("where", ["action_at", "property_at"])
def test_the_steps_are_listed(engine: str, where: str) -> None:
    """Checked for an error in an action and for one in a property."""
    state, steps = notes(engine, **{where: 2})
    assert state.endswith("in the state Height(n=2).")
    assert steps == "Steps to this state:\n1. up()\n2. up()"


def test_an_initial_state_needs_no_steps() -> None:
    assert notes(action_at=0)[-1] == "This is an initial state."


def test_only_the_end_of_a_long_path_is_shown() -> None:
    """The note says how many steps are omitted."""
    lines = notes(action_at=45)[-1].splitlines()
    assert lines[1:3] == ["(the first 5 steps are omitted)", "6. up()"]
    assert lines[-1] == "45. up()"


def test_a_timeout_during_compilation_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise the user would not know why the native engine was not used."""

    def late(*_: Any, **__: Any) -> NoReturn:
        raise OutOfBudget("the time budget of 6 s ran out")

    monkeypatch.setattr(native_search, "compiled", late)
    result = run_check(Climbs(), CheckOptions(skips_trial=True))
    assert result.not_native == native_search.NOT_READY
    assert "while the spec was being compiled" in " ".join(render_brief(result).split())
