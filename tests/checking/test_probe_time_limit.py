"""The time limit of a command includes the probe, and ends it."""

import time
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest
from quorate import Model, Shared, action, frozen, prove

from checker.frontend import probe, reader
from checker.result.diagnostics import StopReason
from tests.one_search import check


class State(Shared):
    count: int = 0


def new_model() -> Any:
    @frozen
    class Counter(Model[State]):
        @action
        def add(self, s: State) -> None:
            s.count = (s.count + 1) % 200

    return Counter()


@pytest.mark.parametrize("command", [check, prove])
def test_the_time_limit_ends_the_probe(command: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    visit = Mock(wraps=probe._Probe._is_new_and_inside)
    monkeypatch.setattr(probe._Probe, "_is_new_and_inside", visit)
    command(new_model(), timeout_s=1e-9)
    assert visit.call_count < 10  # of 200 states


def test_the_probe_counts_towards_the_time_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    later = SimpleNamespace(monotonic=lambda: time.monotonic() + 3600, process_time=time.process_time)

    def take_an_hour(*args: Any) -> Any:
        monkeypatch.setattr("checker.engine.search.budget.time", later)
        return probe.probe(*args)

    monkeypatch.setattr(reader, "probe", take_an_hour)
    assert check(new_model(), timeout_s=600).stop_reason is StopReason.TIME_LIMIT
