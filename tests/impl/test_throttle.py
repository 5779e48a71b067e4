"""Throttled work rests in proportion to its work, and only while there is other work."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from impl import throttle
from impl.throttle import LONGEST_REST_S, PORTION_S, SAMPLE_S, STALE_S, Load, Throttle


@pytest.mark.parametrize(
    ("applies", "worked_s", "rest_s"), [(True, 0.01, 0.03), (False, 0.01, 0), (True, 60, LONGEST_REST_S)]
)
def test_a_rest_follows_from_the_share(applies, worked_s, rest_s):
    assert Throttle(0.25, lambda: applies).rest_s(worked_s) == pytest.approx(rest_s)


def test_a_thread_rests_for_the_work_of_making_and_using_items(monkeypatch):
    worked, rests = [0.0], []
    monkeypatch.setattr(throttle, "time", SimpleNamespace(thread_time=lambda: worked[0], sleep=rests.append))

    def made():
        for item in range(9):
            worked[0] += PORTION_S / 5
            yield item

    used = []
    for item in Throttle(0.5, lambda: True).slowly(made()):
        worked[0] += PORTION_S / 5
        used.append(item)
    assert (used, rests) == ([*range(9)], [pytest.approx(1.2 * PORTION_S)] * 3)


def test_a_load_is_high_until_it_is_measured():
    at = SimpleNamespace(now=0.0, count=0)
    load = Load(lambda: at.count, 100, lambda: at.now)

    def after(seconds, rate):
        at.now, at.count = at.now + seconds, at.count + seconds * rate
        return load.is_high()

    plan = [(0, 0), (SAMPLE_S / 2, 0), (SAMPLE_S, 0), (1, 99), (1, 101), (1, 0), (STALE_S + 1, 0), (1, 0)]
    assert [after(*step) for step in plan] == [True, True, False, False, True, False, True, False]
