"""Messages that are not urgent are sent seldom, in order, and the latest is never lost."""

from __future__ import annotations

import math

import pytest

from impl.pacing import PACE_S, Pacing
from impl.simulation.clockwork import Clockwork


class Line:
    """Paced messages in simulated time, and what has left."""

    def __init__(self):
        self.clockwork, self.sent = Clockwork(), []
        self.pacing = Pacing(self.leaves, PACE_S, lambda: self.clockwork.now, self.clockwork.after)

    def leaves(self, to, instance, message):
        self.sent.append((self.clockwork.now / PACE_S, to, message))

    def play(self, *plan):
        """Each item is a time in intervals, a method and its arguments."""
        for at, method, *arguments in plan:
            self.clockwork.after(at * PACE_S, lambda method=method, arguments=arguments: method(*arguments))
        self.clockwork.run(math.inf)
        return [(pytest.approx(at), to, message) for at, to, message in self.sent]


def test_seldom_messages_do_not_wait():
    line = Line()
    paced = line.pacing.send_paced
    sent = line.play((0, paced, "a", "", 1), (0.1, paced, "b", "", 2), (1.5, paced, "a", "", 3))
    assert sent == [(0, "a", 1), (0.1, "b", 2), (1.5, "a", 3)]


def test_of_frequent_messages_the_latest_leaves_in_each_interval():
    line = Line()
    sent = line.play(*((0.3 * number, line.pacing.send_paced, "a", "", number) for number in range(9)))
    assert sent == [(0, "a", 0), (1, "a", 3), (2, "a", 6), (3, "a", 8)]


def test_an_urgent_message_does_not_overtake():
    line = Line()
    paced, urgent = line.pacing.send_paced, line.pacing.send
    sent = line.play((0, urgent, "a", "", 1), (0.2, paced, "a", "", 2), (0.4, urgent, "a", "", 3))
    assert sent == [(0, "a", 1), (0.4, "a", 2), (0.4, "a", 3)]


def test_urgent_messages_leave_no_timers_behind():
    line = Line()
    paced = [(number / 100, line.pacing.send_paced, "a", "", number) for number in range(1000)]
    urgent = [(0.105 * number, line.pacing.send, "a", "", "urgent") for number in range(1, 10)]
    line.play(*paced, *urgent)
    assert [at for at, _, _ in line.sent if at > 1] == pytest.approx(
        [0.945 + later for later in range(1, 11)]
    )


def test_a_node_that_stops_sends_nothing_more():
    line = Line()
    paced = line.pacing.send_paced
    assert line.play((0, paced, "a", "", 1), (0.2, paced, "a", "", 2), (0.4, line.pacing.stop)) == [
        (0, "a", 1)
    ]
