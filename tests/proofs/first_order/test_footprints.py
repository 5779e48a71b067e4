"""A predicate is skipped for a step only if encoding it again would give the same formulas."""

from quorate import prove

from checker.library.discovery import find
from checker.proofs.first_order.claims import Claims

SPEC = """
from dataclasses import dataclass
from quorate import BaseNode, System, SystemState, always, frozen, on_message, on_request

@dataclass(frozen=True)
class Go: ...

@dataclass(frozen=True)
class Pair:
    left: bool
    right: bool

class Node(BaseNode):
    asked: bool = False
    pair: Pair = Pair(False, False)

    @on_request
    def go(self, request: Go) -> None:
        self.asked = True
        self.broadcast(request)

    @on_message
    def hear(self, m: Go) -> None:
        self.pair = Pair(self.pair.left, True)

def is_right(node: Node) -> bool:
    return node.pair.right

@frozen
class Echo(System[Node]):
    nodes: int = 2

    @always
    def by_name(self, w: SystemState[Node]) -> bool:
        return not any(n.pair.left for n in w.nodes.values())

    @always
    def by_helper(self, w: SystemState[Node]) -> bool:
        return any(n.asked for n in w.nodes.values()) or not any(is_right(n) for n in w.nodes.values())

    @always
    def by_comparison(self, w: SystemState[Node]) -> bool:
        return any(n.asked for n in w.nodes.values()) or all(n.pair == Pair(False, False) for n in w.nodes.values())

    @always
    def by_set(self, w: SystemState[Node]) -> bool:
        return Pair(True, True) not in {n.pair for n in w.nodes.values()}
"""


def test_only_an_unaffected_predicate_is_skipped(tmp_path, monkeypatch):
    may_affect, answers = (
        Claims.may_affect,
        {x: set() for x in ("by_name", "by_helper", "by_comparison", "by_set")},
    )

    def compare(claims, asked, successor):
        for name, seen in answers.items():
            seen.add(is_affected := may_affect(claims, name, successor))
            encoded = claims.model.encode(claims.predicates[name], successor)
            assert is_affected or encoded == claims.pre_state[name]
        return may_affect(claims, asked, successor)

    monkeypatch.setattr(Claims, "may_affect", compare)
    (tmp_path / "echo.py").write_text(SPEC)
    assert prove(find(str(tmp_path / "echo.py"))(), any_size=True, deadlock=False).holds
    assert answers.pop("by_name") == {False}
    assert all(True in seen for seen in answers.values())
