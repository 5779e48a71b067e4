"""The log says once what somebody has to do, however long it lasts."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

from impl.cluster.maintenance import HealthLogger
from impl.monitoring.metrics import STARTS, Vitals


class Told:
    """A log that remembers what was said."""

    def __init__(self) -> None:
        self.lines: list[tuple[str, dict[str, Any]]] = []

    def __call__(self, event: str, /, *, level: str = "info", **details: Any) -> None:
        self.lines.append((event, details))

    def events(self) -> list[str]:
        """What has happened since the last question."""
        found, self.lines = [event for event, _ in self.lines], []
        return found


def test_trouble_that_lasts_is_told_once() -> None:
    """An election is over before the third look, and no trouble."""
    told = Told()
    notices = HealthLogger(told)
    for trouble in (STARTS, STARTS, "", "", "a", "a", "", *"aaaa", *"bbb", "a", "", ""):
        notices.update(Vitals(trouble), None)
    assert [(event, *details.values()) for event, details in told.lines] == [
        ("ready",),
        ("not ready", "a"),
        ("not ready", "b"),
        ("ready",),
    ]


def test_each_share_of_the_size_is_told_once() -> None:
    """Also if the size goes up and down around it; and again after much was deleted."""
    told = Told()
    notices = HealthLogger(told)
    for size in (10, 49, 50, 49, 51, 60, 76, 74, 76, 96, 97, 100, 20, 55):
        notices.update(Vitals(size=size, limit=100), None)
    assert [details["percent"] for _, details in told.lines[1:]] == [50, 76, 96, 55]


def test_a_certificate_that_expires_is_told_at_each_of_some_days() -> None:
    """And a new one ends that."""
    told, now = Told(), datetime.now(UTC)
    notices = HealthLogger(told)
    notices.update(Vitals(), now + timedelta(days=31))
    assert told.events() == ["ready"]
    for _ in range(3):
        notices.update(Vitals(), now + timedelta(days=6))
    assert told.events() == ["certificate expires soon"]
    notices.update(Vitals(), now - timedelta(days=1))
    assert told.events() == ["certificate has expired"]
    notices.update(Vitals(), now + timedelta(days=300))
    assert told.events() == []
