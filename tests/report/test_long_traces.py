"""A long trace of nodes is condensed without losing a step or a value, and ends with the nodes' state."""

from enum import Enum

import pytest
from attrs import evolve

from checker.frontend.display.show import show
from checker.lang import frozen
from checker.lang.types import RecordType
from checker.lang.values import Bag, Map
from checker.lang.world import World
from checker.report.behaviour import trace_lines, violation_lines
from checker.result.result import Evidence, PropertyResult, Verdict
from checker.result.trace import Event, Step, Trace

Node = Enum("Node", "n1 n2 n3")


@frozen
class Entry:
    term: int
    command: str


@frozen
class Server:
    log: tuple[Entry, ...]
    next_index: Map[Node, int]


@frozen
class Witness:
    votes: int


def build_trace(steps):
    """In each step, n2 appends an entry. The witness n3 has other fields, and is down."""
    entries = [Entry(term, "a long command") for term in range(1, steps + 1)]

    def build_world(length):
        servers = [Server(tuple(entries[:count]), Map(dict.fromkeys(Node, count))) for count in (0, length)]
        nodes = Map(dict(zip(Node, [*servers, Witness(7)], strict=True)))
        return World(nodes, Bag(), Map({}), Map({}), frozenset({Node.n3}), 0, 0, frozenset(), None)

    trace = [Step(None, (), build_world(0))]
    for index, entry in enumerate(entries):
        label = f"AppendEntries(term={entry.term}, prev_log_index={index}, entry={show(entry)})"
        trace.append(Step("delivers", (), build_world(index + 1), Event(Node.n2, label, Node.n1)))
    return Trace("counterexample", tuple(trace), RecordType(World, ()), tuple(Node))


def report(trace, width=100, **options):
    violation = PropertyResult("safe", "invariant", "", Verdict(Evidence.VIOLATED), "", trace=trace)
    return [line.text for line in violation_lines(violation, width, **options)]


def test_a_step_takes_two_lines_and_names_its_entry():
    lines = report(build_trace(9))
    assert lines.index("") == 1 + 2 * 9
    assert lines[3:5] == [
        "2  ○──▶●   │  AppendEntries(term=2, prev_log_index=1, entry=E#2)",
        "   │   │   │    log + E#2, next_index = {n1: 2, n2: 2, n3: 2}",
    ]
    assert "E#2 = Entry(term=2, command='a long command')" in lines
    assert any("--verbose" in line for line in lines)


def test_the_last_state_is_a_table_with_the_fields_of_every_role():
    lines = report(build_trace(9))
    assert lines[lines.index("") + 1 :][:4] == [
        "in the end  log                                            next_index             votes",
        "n1          ()                                             {n1: 0, n2: 0, n3: 0}",
        "n2          (E#1, E#2, E#3, E#4, E#5, E#6, E#7, E#8, E#9)  {n1: 9, n2: 9, n3: 9}",
        "n3 (down)                                                                         7",
    ]


@pytest.mark.parametrize("width", [50, 70, 100])
def test_a_condensed_trace_fits_the_width_and_keeps_every_message(width):
    lines = report(build_trace(30), width)
    assert max(map(len, lines)) <= width
    text = "\n".join(lines)
    assert all(f"prev_log_index={index}," in text for index in range(30))
    assert "{n1: 30, n2: 30, n3: 30}" in text[text.index("in the end") :]


def test_short_and_verbose_traces_and_those_of_other_commands_are_not_condensed():
    replayed = [line.text for line in trace_lines(build_trace(9), 100)]
    for lines in (report(build_trace(2)), report(build_trace(9), verbose=True), replayed):
        assert not any("E#1" in line or "in the end" in line for line in lines)


@pytest.mark.parametrize("steps", [3, 9])
def test_a_goal_marks_where_faults_stop_and_where_its_loop_begins(steps):
    lines = report(evolve(build_trace(steps), faults_stop=0, repeats_from=2))
    assert lines[1] == "   ── no faults from here on"
    assert lines[lines.index("   ── the loop begins: the steps below repeat") + 1].startswith("3  ")
