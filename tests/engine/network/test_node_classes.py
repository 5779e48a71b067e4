"""The unbounded search calls node classes directly, and audits only the calls that may have distinguished nodes."""

import pytest
from quorate import SpecError

from checker.engine.declare import declare
from checker.engine.network.shared import SharedStates
from checker.engine.network.symmetry import Asymmetric, Permutations
from checker.engine.network.transitions import ClusterTransitions
from checker.engine.reference.system import ReferenceSystem
from checker.engine.tables.engine import Engine
from tests.engine.network.oracle import Recorder, load
from tests.one_search import check

SPEC = """
import heapq
import itertools
from collections import deque
from dataclasses import dataclass
from functools import reduce
from quorate import *

@dataclass(frozen=True)
class Go: ...

@dataclass(frozen=True)
class History:
    chosen: NodeId | None = None

def first(items):
    for item in items:
        return item

class Node(BaseNode):
    favourite: NodeId | None = None
    heard: set[NodeId] = set()
    is_done: bool = False

    @on_request
    def go(self, request: Go) -> None:
        self.heard = set(self.peers)
        self.set_timer("choose")

    @on_timer
    def choose(self) -> None:
        peers = self.peers
        self.is_done = True
        {handler}

@frozen
class Spec(System[Node, History]):
    def remember(self, history, me, before, after):
        {remember}

    def may_fire(self, w, node, timer):
        return {may_fire}

    @always
    def nobody_is_chosen(self, w) -> bool:
        return w.history.chosen is None
"""


def define(folder, handler="pass", remember="return history", may_fire="True", more=""):
    return load(folder, SPEC.format(handler=handler, remember=remember, may_fire=may_fire) + more).Spec()


def audit(model):
    """Return the number of audited calls. The search uses symmetry, whatever the static analysis would say."""
    system = ReferenceSystem(declare(model))
    group = Permutations([dict(system.declaration.state.fields)["nodes"].key])
    tables = ClusterTransitions(system, group, any_crashes=False, skips_idle_steps=True)
    with tables.direct.installed():
        Engine(tables, Recorder(tables.tracker), lambda _: None, lambda: None).search_unbounded()
        tables.audit(lambda: None)
    return tables.audited_calls


@pytest.mark.parametrize(
    "choice",
    [
        "self.favourite = next(iter(peers))",
        "self.favourite = first(peers)",
        "self.favourite = [*peers][0]",
        "self.favourite, _ = peers",
        "[(self.favourite, _)] = [peers]",
        "self.favourite = [a for a, _ in [peers]][0]",
        "self.favourite = [a for a, _ in (peers for _ in 'x')][0]",
        "self.favourite = set(self.heard).pop()",
        "take = set(peers).pop; self.favourite = take()",
        "listed = list; self.favourite = listed(peers)[0]",
        "items = []; items[:] = peers; self.favourite = items[0]",
        "items = []; items[:]: list = peers; self.favourite = items[0]",
        "items = []; items += peers; self.favourite = items[0]",
        "self.favourite = next(heapq.merge(peers))",
        "self.favourite = next(itertools.chain.from_iterable({0: peers}.values()))",
        "self.favourite = next(itertools.chain(*deque([peers])))",
        "self.favourite = next(map(next, map(iter, map(frozenset, [self.heard]))))",
        "self.favourite = reduce(lambda a, _: a, peers)",
        "self.favourite = next(Map.fill(self.heard, 0).pairs())[0]",
        "self.favourite = min(self.heard, key=lambda n: '%s' % (n,))",
        "self.favourite = self.me if f'{self.me}' == 'n1' else None",
    ],
)
def test_a_call_that_distinguishes_nodes_is_audited(tmp_path, choice):
    with pytest.raises(Asymmetric, match="timeout"):
        audit(define(tmp_path, choice))


def test_a_history_that_distinguishes_nodes_is_audited(tmp_path):
    with pytest.raises(Asymmetric, match="remember"):
        audit(
            define(
                tmp_path,
                remember="return History(first(set(after.heard))) if after.is_done > before.is_done else history",
            )
        )


@pytest.mark.parametrize(
    "handler", ["self.heard.add(self.me)", "self.is_done = self.is_majority(peers | {self.me})"]
)
def test_a_call_that_only_stores_and_compares_nodes_needs_no_audit(tmp_path, handler):
    assert audit(define(tmp_path, handler)) == 0


def test_a_step_whose_history_is_not_read_has_no_effect(tmp_path, monkeypatch):
    monkeypatch.setattr(SharedStates, "_compute", None)
    assert check(define(tmp_path), unbounded_network=True, deadlock=False).holds


def test_a_choice_by_the_order_of_a_field_is_still_an_error(tmp_path):
    with pytest.raises(SpecError) as error:
        check(define(tmp_path, "self.favourite = first(self.heard)"), unbounded_network=True, deadlock=False)
    assert error.value.problem.code == "action/order-dependent"


@pytest.mark.parametrize(
    "condition",
    [
        "after.is_done",
        "before.heard and after.is_done",
        "after != before and before.heard",
        "first([after]).is_done",
    ],
)
def test_every_field_that_the_history_reads_keeps_its_value(tmp_path, condition):
    model = define(tmp_path, remember=f"return History(me) if {condition} else history")
    assert check(model, unbounded_network=True, deadlock=False).refuted == ("nobody_is_chosen",)


def test_a_timer_that_distinguishes_nodes_is_audited(tmp_path):
    with pytest.raises(Asymmetric):
        audit(define(tmp_path, may_fire="first(w.nodes[node].heard) == first(w.nodes)"))


def test_an_equal_value_of_another_type_is_an_error(tmp_path):
    with pytest.raises(SpecError, match="is_done"):
        check(define(tmp_path, "self.is_done = 0.0"), unbounded_network=True, deadlock=False)


@pytest.mark.parametrize(
    "call", ["Node.finish(TALLY)", "Alias.finish(Tally)", "finish(Tally)", "BOX[0].finish(Tally)"]
)
def test_a_method_cannot_change_a_global_through_self(tmp_path, call):
    handler = f"{call}; self.is_done = TALLY.is_done\n\n    def finish(self):\n        self.is_done = not self.is_done"
    extra = (
        "class Tally:\n    is_done = False\nTALLY, Alias, finish, BOX = Tally(), Node, Node.finish, (Node,)\n"
    )
    with pytest.raises(SpecError, match=r"(?i)tally"):
        check(define(tmp_path, handler, more=extra), unbounded_network=True, deadlock=False)
