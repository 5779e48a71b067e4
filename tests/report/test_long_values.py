"""A trace shows only the changed part of a long value."""

from checker.frontend.display.changes import Change
from checker.lang.values import Map
from checker.report.trace import format_changes


def format_one(old, new, **options):
    [(_, text)] = format_changes([Change("x", old, new)], **options)
    return text


def test_a_string_is_cut_around_its_difference():
    old, new = (f"{'a' * 90}, state: {state}, {'z' * 90}" for state in ("queued", "started"))
    assert (
        format_one(old, new)
        == "x …'aaaaaaa, state: queued, zzzzzzzzzzzz'… -> …'aaaaaaa, state: started, zzzzzzzzzzzz'…"
    )
    assert new in format_one(old, new, full=True)


def test_of_many_rows_only_the_changed_and_the_new_ones_are_shown():
    rows = [Map({"id": n, "name": "n" * 30, "children": 0}) for n in range(5)]
    changed = Map({**rows[1], "children": 1})
    text = format_one(tuple(rows[:4]), (rows[0], changed, *rows[2:]))
    assert text.startswith("x[1]['children'] 0 -> 1, x + {")
    assert text.count("name") == 1
