"""Says which operations of a counterexample a consistency model cannot explain."""

from __future__ import annotations

from typing import Any

from attrs import evolve

from checker.frontend.declared import Declaration
from checker.frontend.display.show import show
from checker.lang.consistency import Consistency
from checker.lang.operations import History
from checker.lang.values import order


def explain_operations(declaration: Declaration, model: Consistency, state: Any) -> list[str]:
    """List the operations whose replies contradict each other, and the others that may have taken effect."""
    history: History = declaration.thaw(state).operations
    core = history
    for index in range(len(history)):
        fewer = _without_reply(core, index)
        if not declaration.guard.call(model.holds, fewer):
            core = fewer
    name = model.sequential.__name__
    lines = [f"the replies are not {model.title}: no order of these requests makes `{name}` give them"]
    for index, (operation, kept) in enumerate(zip(history, core, strict=True)):
        replies = " and ".join(map(show, sorted(operation.replies, key=order)))
        outcome = f"returns {replies}" if kept.replies else "may take effect, or not"
        earlier = [f"#{each + 1}" for each in sorted(kept.after) if model.orders(history[each], operation)]
        after = f", and began after {', '.join(earlier)} had returned" if earlier else ""
        lines.append(f"#{index + 1} {show(operation.request)} at {show(operation.node)} {outcome}{after}")
    return lines


def _without_reply(history: History, position: int) -> History:
    """Forgetting a reply only allows more orders, so what is still impossible was so before."""
    return tuple(
        evolve(
            each, after=each.after - {position}, replies=frozenset() if index == position else each.replies
        )
        for index, each in enumerate(history)
    )
