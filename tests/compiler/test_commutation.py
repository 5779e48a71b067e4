"""A loop over a set loses its run-time check of orders only if CPython gives one result in every order."""

from itertools import permutations
from pathlib import Path
from textwrap import indent
from typing import Any

import pytest
from attrs import evolve

from checker.compiler.compile_model import compile_model
from checker.compiler.ir.printer import format_program
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.frontend.declared import Declaration
from checker.lang.node_handlers import list_running_classes
from checker.lang.protocol import Send
from checker.library.constants import instantiate
from checker.library.discovery import find
from checker.result.diagnostics import NoteCode
from tests.compiler.ir.verifier import verify
from tests.frontend.processes.comparisons import load
from tests.one_search import check

SPEC = """
from typing import Annotated
from quorate import *

Small = Annotated[int, Between(0, 9)]

@frozen
class Ping:
    n: Small

class Peer(BaseNode, replies=Ping):
    count: Small = 0
    last: Small = 0
    next: dict[NodeId, Small] = each(0)
    seen: dict[NodeId, Small] = {{}}
    told: set[NodeId] = set()

    def start(self) -> None:
        self.set_timer("tick")

    @on_message
    def hear(self, m: Ping, sender: NodeId) -> None:
        pass

    @on_timer
    def idle(self) -> None:
        pass

    def catch_up(self, peer: NodeId) -> None:
        for n in range(self.next[peer], 2):
            self.send(peer, Ping(n + self.count))
        self.next[peer] = max(self.next[peer], 2)

    def take_number(self) -> int:
        self.count += 1
        return self.count

    @on_timer
    def tick(self) -> None:
        for {head}:
{body}

@frozen
class Peers(System[Peer]):
    pass
"""

COMMUTE = [
    "self.send(peer, Ping(self.next[peer]))",
    "self.catch_up(peer)",
    "if self.next[peer] == self.count:\n self.catch_up(peer)\n self.send(peer, Ping(9))",
    "to = peer\nself.send(to, Ping(1))\nself.told.add(to)\nself.count += 1\nself.last = 1",
    "if peer in self.told:\n continue\nself.told.add(peer)\nself.send(peer, Ping(0))",
    "self.seen[peer] = self.seen.get(peer, 0) + 1\nself.send(peer, Ping(self.seen[peer]))",
    "self.last = max(self.last, self.next[peer])",
]

SHARE_A_LINK = [
    "self.send(self.me, Ping(self.next[peer]))",
    "self.broadcast(Ping(self.next[peer]))",
    "for other in self.peers:\n self.send(other, Ping(self.next[peer]))",
    "n = self.next[peer]\npeer = self.me\nself.send(peer, Ping(n))",
    "self.send(peer if self.count else self.me, Ping(self.next[peer]))",
    "self.send(peer, Ping(0))\nfor other in self.peers:\n if other != peer:\n  self.send(other, Ping(1))",
]

DEPEND = [
    "self.count += 1\nself.send(peer, Ping(self.count))",
    "self.send(peer, Ping(self.take_number()))",
    "self.catch_up(peer)\nself.count += 1",
    "self.send(peer, Ping(len(self.told)))\nself.told.add(peer)",
    "self.send(peer, Ping(sum(self.next.values())))\nself.next[peer] += 1",
    "self.send(peer, Ping(self.next[self.me]))\nself.next[self.me] += 1",
    "self.seen[peer] = len(self.seen)",
    "table = self.next\nself.send(peer, Ping(self.next[self.me]))\ntable[self.me] = 5",
    "old = self.last\nself.last = 1\nself.send(peer, Ping(old))",
    "self.last = self.next[peer]",
    "self.last = 1 if self.next[peer] else 2",
    "self.last = max(self.last, 3) if self.next[peer] else min(self.last, 1)",
    "if self.next[peer]:\n self.told.add(self.me)\nelse:\n self.told.discard(self.me)",
    "self.told.add(peer)\nif not self.next[peer]:\n self.told = set()",
    "if self.next[peer]:\n self.set_timer('idle')\nelse:\n self.cancel_timer('idle')",
    "self.reply(Ping(self.next[peer]))",
    "self.send(peer, Ping(0))\nbreak",
    "self.send(peer, Ping(0))\nif self.next[peer]:\n return",
    "for other in self.peers:\n self.next[other] = self.next[peer]",
    "old = new = self.last\nfor _ in range(2):\n old = new\n new = self.next[peer]\nself.last = old",
]


def declare_loop(body: str, folder: Path, head: str = "peer in self.peers", **constants: Any) -> Declaration:
    return declare(load(SPEC.format(head=head, body=indent(body, " " * 12)), folder).Peers(**constants))


def compares_orders(declaration: Declaration) -> bool:
    program = compile_model(declaration)
    verify(program)
    timeout = evolve(program, functions=(program.function("timeout"),), initial=(), actions=(), properties=())
    return "depends on the order" in format_program(timeout)


def count_outcomes(declaration: Declaration) -> int:
    """Run the handler as plain Python for each order of three peers that differ, and count its distinct results."""
    model: Any = declaration.model
    (running,) = list_running_classes(type(model))
    me, *peers = nodes = list(next(iter(ReferenceSystem(declaration).initial())).nodes)
    outcomes = set()
    for order in permutations(peers):
        fields = {"count": 0, "last": 0, "next": {me: 0} | {p: i for i, p in enumerate(peers)}, "seen": {}}
        node = running(me=me, nodes=frozenset(nodes), peers=order, _effects=[], told=set(), **fields)
        node.tick()
        sends = [effect for effect in node._effects if isinstance(effect, Send)]
        links = [[send.message.n for send in sends if send.to == to] for to in nodes]
        others = [effect for effect in node._effects if not isinstance(effect, Send)]
        tables = [[(node.next[n], node.seen.get(n), n in node.told) for n in nodes], node.count, node.last]
        outcomes.add(repr((links if model.fifo else [*map(sorted, links)], others, tables)))
    return len(outcomes)


@pytest.mark.parametrize("fifo", [False, True])
@pytest.mark.parametrize("body", COMMUTE, ids=range(len(COMMUTE)))
def test_iterations_with_their_own_link_and_entries_need_no_check(
    body: str, fifo: bool, tmp_path: Path
) -> None:
    declaration = declare_loop(body, tmp_path, nodes=4, fifo=fifo)
    assert count_outcomes(declaration) == 1
    assert not compares_orders(declaration)


@pytest.mark.parametrize("fifo", [False, True])
@pytest.mark.parametrize("body", SHARE_A_LINK, ids=range(len(SHARE_A_LINK)))
def test_messages_on_one_link_are_checked_if_it_is_fifo(body: str, fifo: bool, tmp_path: Path) -> None:
    declaration = declare_loop(body, tmp_path, nodes=4, fifo=fifo)
    assert (count_outcomes(declaration) > 1) == compares_orders(declaration) == fifo


@pytest.mark.parametrize("body", DEPEND, ids=range(len(DEPEND)))
def test_iterations_that_depend_on_each_other_are_checked(body: str, tmp_path: Path) -> None:
    declaration = declare_loop(body, tmp_path, nodes=4)
    assert count_outcomes(declaration) > 1
    assert compares_orders(declaration)


@pytest.mark.parametrize(
    ("head", "is_checked"),
    [
        ("peer in self.seen", False),
        ("peer, n in self.seen.items()", False),
        ("peer, n in self.next.items()", False),
        ("peer in [p for p in self.peers if self.next[p]]", False),
        ("n, peer in {p: self.me for p in self.peers}.items()", True),
        ("peer in [p for p in self.peers for _ in self.told]", True),
        ("peer in [p if self.next[p] else self.me for p in self.peers]", True),
    ],
)
def test_a_key_is_an_iterations_own_only_if_no_item_repeats_it(
    head: str, is_checked: bool, tmp_path: Path
) -> None:
    body = "self.send(peer, Ping(self.next[peer]))\nself.next[peer] += 1"
    assert compares_orders(declare_loop(body, tmp_path, head, fifo=True)) == is_checked


def test_a_dict_that_a_loop_fills_does_not_get_the_canonical_order(tmp_path: Path) -> None:
    body = (
        "order = {}\nfor p in self.peers:\n order[p] = self.next[p]\nfor n in order.values():\n self.last = n"
    )
    assert compares_orders(declare_loop(body, tmp_path, "_ in range(1)"))


@pytest.mark.parametrize("fifo", [False, True])
def test_five_nodes_stay_in_generated_code(fifo: bool, tmp_path: Path) -> None:
    model = declare_loop("self.catch_up(peer)", tmp_path, nodes=5, fifo=fifo, max_in_flight=8).model
    native, python = (
        check(model, engine=engine, deadlock=False, max_depth=3) for engine in ("native", "python")
    )
    assert native.states == python.states
    assert NoteCode.PYTHON_FALLBACK not in {note.code for note in native.notes}


@pytest.mark.parametrize("spec", ["reference-raft", "multi-paxos", "reference-timestamp-store"])
def test_the_references_compare_no_orders(spec: str) -> None:
    assert "depends on the order" not in format_program(compile_model(declare(instantiate(find(spec), ()))))
