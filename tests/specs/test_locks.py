"""Textbook histories of transactions."""

import pytest

from specs.locks.serialisation import History, Item, Operation, Transaction, Use, nothing_done

T1, T2 = Transaction(1), Transaction(2)
X, Y = Item(1), Item(2)
BOTH = frozenset({T1, T2})


def history(text: str) -> History:
    """Parse a history. In `r1x w2y`, transaction 1 reads x, and then transaction 2 writes y."""
    state = nothing_done(BOTH, frozenset({X, Y}))
    for use, client, item in text.split():
        operation = Operation({"x": X, "y": Y}[item], {"r": Use.READ, "w": Use.WRITE}[use])
        state = state.after({"1": T1, "2": T2}[client], operation)
    return state


@pytest.mark.parametrize(
    ("text", "serialisable", "lost_update"),
    [
        ("r1x w1x r2x w2x", True, False),  # one after the other
        ("r1x r2x r1y r2y", True, False),  # reads do not conflict
        ("r1x w2x w2y", True, False),  # 1 is serialised first, though it may commit last
        ("r1x r2x w1x w2x", False, True),  # a lost update
        ("r1x r1y r2x r2y w1x w2y", False, False),  # write skew
        ("w1x r2x w2y r1y", False, False),  # each has read what the other has written
    ],
)
def test_a_history_is_classified_as_in_the_textbook(text: str, serialisable: bool, lost_update: bool) -> None:
    """Bernstein, Hadzilacos and Goodman 1987, chapter 2; Berenson and others 1995 for the anomalies."""
    events = history(text)
    assert serialisable == events.is_serialisable(BOTH)
    assert lost_update == events.has_lost_update(BOTH)


def test_an_aborted_transaction_leaves_no_trace() -> None:
    """The other transaction's operations stay, and no ordering constraint remains."""
    assert history("r2x") == history("r1x r2x w1x w2y").without(T1).without(T2).after(
        T2, Operation(X, Use.READ)
    )
    assert history("r1x r2x w1x").without(T1) == history("r2x")
