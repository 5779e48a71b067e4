"""If the process runs out of memory, it reports its partial results instead of a spec error or an internal error."""

from typing import Annotated

import pytest
from quorate import simulate

from checker.engine.search.system import NO_MEMORY
from checker.lang import Between, Model, action, always, frozen, initial
from checker.lang.errors import SpecError
from checker.report.text import render_brief
from tests.one_search import check


@frozen
class Held:
    number: Annotated[int, Between(0, 1000)]


@frozen
class Growing(Model[Held]):
    """Counts until the memory of the machine is used up."""

    enough: int = 20

    @initial
    def nothing(self) -> Held:
        return Held(0)

    @action
    def grow(self, s: Held) -> Held | None:
        if s.number == self.enough:
            raise MemoryError
        return Held(s.number + 1)

    @always
    def is_a_number(self, s: Held) -> bool:
        """It is one in every state."""
        return s.number >= 0


def test_a_search_reports_what_it_has_found() -> None:
    """The report does not suggest `--memory`, since that cannot raise the system's limit."""
    result = check(Growing())
    assert (result.stopped, result.exit_code) == (NO_MEMORY, 3)
    assert result.states is not None
    assert result.states.distinct == 21
    assert not result["is_a_number"].holds
    assert "--memory" not in render_brief(result)


def test_a_simulation_stops_too() -> None:
    """The action that happened to be running is not blamed."""
    result = simulate(Growing(), behaviours=3)
    assert result.stopped == NO_MEMORY
    assert result.exit_code == 3


def test_a_native_search_without_memory_is_not_an_internal_error(monkeypatch: pytest.MonkeyPatch) -> None:
    """A container may allow less memory than a search allocates at the start."""

    def refused(*_: object) -> None:
        raise MemoryError

    monkeypatch.setattr("checker.checking.native_search.search_by_native_code", refused)
    result = check(Growing(enough=900), engine="native")
    assert (result.stopped, result.exit_code) == (NO_MEMORY, 3)


def test_running_out_of_memory_without_any_result_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:

    def refused(*_: object) -> None:
        raise MemoryError

    monkeypatch.setattr("checker.checking.whole_check.run_check", refused)
    with pytest.raises(SpecError, match=f"stopped without a result: {NO_MEMORY}") as raised:
        check(Growing())
    assert raised.value.problem.code == "run/unfinished"
