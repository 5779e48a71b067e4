"""The axioms about sums hold for all addends of small instances."""

import pytest

from checker.proofs.first_order.integers import INTEGER, at_most, constant_term
from checker.proofs.first_order.logic import Apply, Sort, Symbol
from checker.proofs.first_order.quorum_sizes import QuorumFamily
from checker.proofs.first_order.signature import Signature
from checker.proofs.first_order.sums import Sum, quorum_axiom, sum_axioms
from tests.proofs.first_order.grounding import Instance
from tests.proofs.first_order.two_encodings import possible

NODE = Sort("Node", object)


@pytest.mark.parametrize(
    ("nodes", "count", "is_count"),
    [(1, 3, True), (4, 3, True), (3, 2, False)],
)
def test_axioms_are_valid(nodes, count, is_count):
    sums = [
        Sum(Symbol(f"sum{n}", (), INTEGER), Symbol(f"addend{n}", (NODE,), INTEGER), is_count)
        for n in range(count)
    ]
    signature = Signature(sums={part.total: part for part in sums}, size_constants={object: "nodes"})
    axioms = list(sum_axioms(sums, {NODE: constant_term("nodes")}))
    if is_count:
        axioms.append(quorum_axiom(sums[0], signature.quorum(NODE)[1], QuorumFamily("nodes").size_term))

    def is_valid(formula):
        instance = Instance(signature, {object: nodes}, {"nodes": nodes})
        return not possible(instance.circuit, [-instance.holds(formula), *instance.facts])

    assert all(map(is_valid, axioms))
    assert not is_valid(at_most(Apply(sums[0].total), Apply(sums[1].total)))
