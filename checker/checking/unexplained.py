"""Says which operations of a counterexample a consistency model cannot explain."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from attrs import evolve

from checker.frontend.display.show import show
from checker.lang.consistency import Consistency
from checker.lang.goals import find_id_field
from checker.lang.operations import History
from checker.lang.values import order


def explain_operations(cls: type[Any], model: Consistency, history: History) -> list[str]:
    """List the operations whose replies contradict each other, and the others that may have taken effect."""
    core = history
    for index in range(len(history)):
        fewer = _without_reply(core, index)
        if not model.holds(fewer):
            core = fewer
    name = model.sequential.__name__
    lines = [f"the replies are not {model.title}: no order of these requests makes `{name}` give them"]
    for index, (operation, kept) in enumerate(zip(history, core, strict=True)):
        replies = " and ".join(map(show, sorted(operation.replies, key=order)))
        outcome = f"returns {replies}" if kept.replies else "may take effect, or not"
        earlier = [f"#{each + 1}" for each in sorted(kept.after) if model.orders(history[each], operation)]
        after = f", and began after {', '.join(earlier)} had returned" if earlier else ""
        lines.append(f"#{index + 1} {show(operation.request)} at {show(operation.node)} {outcome}{after}")
    with suppress(Exception):  # the class need not accept this order
        lines.append(
            f"in this order, `{name}` would return {', '.join(map(show, _run_in_order(model, history)))}"
        )
    overlaps = any(
        a.node == b.node and i not in b.after
        for j, b in enumerate(history)
        for i, a in enumerate(history[:j])
    )
    if overlaps and find_id_field(cls, type(history[0].request)) is None:
        lines.append(
            "requests overlap at a node, so a reply may belong to an earlier one; a `RequestId` would tell"
        )
    return lines


def _run_in_order(model: Consistency, history: History) -> list[Any]:
    state, replies = model.sequential(), []
    for operation in history:
        state, reply = state._take(operation.request)
        replies.append(reply)
    return replies


def _without_reply(history: History, position: int) -> History:
    """Forgetting a reply only allows more orders, so what is still impossible was so before."""
    return tuple(
        evolve(
            each, after=each.after - {position}, replies=frozenset() if index == position else each.replies
        )
        for index, each in enumerate(history)
    )
