"""The ways in which a handler builds its list of effects compile, and are stuck only if their order matters."""

from collections import Counter
from pathlib import Path
from textwrap import indent

import pytest

from checker.compiler.compile_model import ModelCompiler, compile_model
from checker.compiler.interpreter.stuck import Stuck
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.lang.errors import SpecError
from checker.result.diagnostics import NoteCode
from tests.compiler.interpreter.system import InterpretedSystem
from tests.compiler.ir.verifier import verify
from tests.frontend.processes.comparisons import load
from tests.one_search import check

SPEC = """
from dataclasses import dataclass
from enum import Enum
from quorate import *

class Node(Sort): ...

class Timer(Enum):
    RETRY = 1

@frozen
class Ping: ...

@{decorator}
class Peer:
    heard: Durable[bool]

@frozen
class Pings(Cluster[Node, Peer, Ping, Timer]):
    nodes: Size[Node] = 2
    lossy: bool = True

    def boot(self, me):
        return Peer(False)

    def start(self, me, node):
        return node, [SetTimer(Timer.RETRY)]

    def receive(self, me, node, sender, message):
        return Peer(True), []

    def timeout(self, me, node, timer):
{body}
"""

BODIES = [
    "return node, [Send(n, Ping()) for n in self.every(Node) if n != me] + [SetTimer(Timer.RETRY)]",
    "return node, [SetTimer(Timer.RETRY)] + [Send(n, Ping()) for n in self.every(Node)]",
    "out = [Send(n, Ping()) for n in self.every(Node)]\nout += [SetTimer(timer)]\nreturn node, out",
    "out = []\nfor n in self.every(Node):\n out.append(Send(n, Ping()))\nout.append(SetTimer(timer))\nreturn node, out",
]


@pytest.mark.parametrize("decorator", ["frozen", "dataclass"])
@pytest.mark.parametrize("body", BODIES)
def test_a_list_of_sends_and_timers_compiles(body: str, decorator: str, tmp_path: Path) -> None:
    text = SPEC.format(decorator=decorator, body=indent(body, " " * 8))
    assert compile_model(declare(load(text, tmp_path).Pings())).actions


MIXED = """
from dataclasses import dataclass
from enum import Enum
from typing import Literal
from quorate import *

class Node(Sort): ...

{types}

@frozen
class Peer:
    heard: Durable[bool]
    peers: Durable[{peers}[Node]]

@frozen
class Pings(Cluster[Node, Peer, Message, Timer]):
    nodes: Size[Node] = 2

    def boot(self, me):
        return Peer(False, frozenset(self.every(Node)))

    def start(self, me, node):
        return node, (SetTimer({retry}),)

    def receive(self, me, node, sender, message):
        return evolve(node, heard=message == {pong}), ()

    def timeout(self, me, node, timer):
{body}
        return node, tuple(out)
"""

STRINGS = {
    "types": "Message = Literal['ping', 'pong']\nTimer = Literal['retry', 'idle']",
    "peers": "set",
    "ping": "'ping'",
    "pong": "'pong'",
    "retry": "'retry'",
    "idle": "'idle'",
}
RECORDS = {
    "types": "@frozen\nclass Ping: ...\n@frozen\nclass Pong: ...\nMessage = Ping | Pong\n"
    "class Timer(Enum):\n RETRY = 1\n IDLE = 2",
    "peers": "frozenset",
    "ping": "Ping()",
    "pong": "Pong()",
    "retry": "Timer.RETRY",
    "idle": "Timer.IDLE",
}
GROWING = [
    "out = []\nif node.heard:\n out.append(Send(me, {ping}))\nout.append(Send(me, {pong}))",
    "out = [Send(me, {ping})]\nout.insert(0, Send(me, {pong}))",
    "out = [Send(me, {ping})]\nout[0] = Send(me, {pong})",
    "out = [Send(me, {ping})]\nout += [Send(n, {pong}) for n in self.every(Node)]",
    "out = [Send(me, {ping})]\nif Send(me, {pong}) not in out:\n out = [*out, Send(me, {pong})]",
    "out = [CancelTimer({retry}), SetTimer({retry})]\nfor n in self.every(Node):\n out.append(Send(n, {ping}))\n"
    "out.append(CancelTimer({idle}))\nout.append(SetTimer({idle}))",
    "out = [Send(n, {ping}) for n in self.every(Node)]\nout.append(CancelTimer({idle}))\nout.append(SetTimer({idle}))",
    "out = [CancelTimer({idle}), SetTimer({idle})] + [Send(n, {ping}) for n in self.every(Node)]",
    "out = [CancelTimer({idle}), SetTimer({idle})]\nout.extend(Send(n, {ping}) for n in self.every(Node))",
    "out = [Send(me, {pong})] + [Send(n, {ping}) for n in self.every(Node)]",
    "out = []\nfor n in self.every(Node):\n out.append(Send(n, {ping}))\n out += [Send(n, {pong})]",
]


def compare(body: str, names: dict[str, str], folder: Path, **constants: bool) -> None:
    """Check that the compiled steps from the initial states are CPython's. Raises Stuck."""
    text = MIXED.format(body=indent(body.format(**names), " " * 8), **names)
    declaration = declare(load(text, folder).Pings(**constants))
    program = compile_model(declaration)
    verify(program)
    python, compiled = ReferenceSystem(declaration), InterpretedSystem(program)
    for state in python.initial():
        actual, expected = (
            Counter((action, after) for action, _, after in system.successors(state))
            for system in (compiled, python)
        )
        assert actual == expected != Counter()


@pytest.mark.parametrize("names", [STRINGS, RECORDS], ids=["strings", "records"])
@pytest.mark.parametrize("body", GROWING, ids=range(len(GROWING)))
def test_a_list_of_mixed_effects_is_never_stuck(body: str, names: dict[str, str], tmp_path: Path) -> None:
    compare(body, names, tmp_path, fifo=True)


@pytest.mark.parametrize("fifo", [False, True])
def test_mixed_effects_are_not_stuck_on_a_lossy_network(fifo: bool, tmp_path: Path) -> None:
    compare(GROWING[5], STRINGS, tmp_path, fifo=fifo, lossy=True)


ORDER_MATTERS = [
    "out = [SetTimer({idle}) if n == me else CancelTimer({idle}) for n in node.peers]",
    "out = [Send(me, {ping} if n == me else {pong}) for n in node.peers]",
    "out = []\nfor n in node.peers:\n out.append(Send(me, {ping} if n == me else {pong}))",
    "out = [Send(n, {ping}) for n in node.peers]\nfor n in node.peers:\n"
    " out = out + [SetTimer({idle}) if n == me else CancelTimer({idle})]",
    "sends = [Send(n, {ping}) for n in node.peers]\n"
    "out = [SetTimer({idle}) if send.to == me else CancelTimer({idle}) for send in sends]",
    "out = [Send(n, {ping}) for n in node.peers]\n"
    "if not node.heard:\n out = [Send(me, {ping} if n == me else {pong}) for n in node.peers]",
]


@pytest.mark.parametrize("body", ORDER_MATTERS, ids=range(len(ORDER_MATTERS)))
def test_effects_on_one_timer_or_link_in_arbitrary_order_are_stuck(body: str, tmp_path: Path) -> None:
    with pytest.raises(Stuck, match="depends on the order"):
        compare(body, STRINGS, tmp_path, fifo=True)


def test_a_cluster_that_observes_the_order_of_a_broadcast_is_stuck(tmp_path: Path) -> None:
    body = "return node, [Send(n, {ping}) for n in node.peers]"
    method = "    def with_message(self, w, packet):\n        return evolve(w, down=frozenset([packet.to]))\n"
    text = MIXED.format(body=indent(body.format(**STRINGS), " " * 8), **STRINGS) + method
    system = InterpretedSystem(compile_model(declare(load(text, tmp_path).Pings())))
    with pytest.raises(Stuck, match="depends on the order"):
        list(system.successors(next(iter(system.initial()))))


def test_a_proof_refuses_a_tuple_of_timers_in_the_order_of_a_set(tmp_path: Path) -> None:
    body = "out = [SetTimer(t) if node.heard else CancelTimer(t) for t in self.every(Timer)]"
    text = MIXED.format(body=indent(body, " " * 8), **RECORDS)
    compiler = ModelCompiler(declare(load(text, tmp_path).Pings()), checks_order=True)
    with pytest.raises(SpecError, match="no order"):
        compiler.program(None)


def test_the_native_engine_applies_mixed_effects_as_cpython_does(tmp_path: Path) -> None:
    body = f"{GROWING[5]}\nout = [] if node.heard or timer == {{idle}} else out + [Send(me, {{pong}})]"
    text = MIXED.format(body=indent(body.format(**STRINGS), " " * 8), **STRINGS)
    model = load(text, tmp_path).Pings(max_in_flight=3)
    native, python = (check(model, engine=engine, deadlock=False) for engine in ("native", "python"))
    assert native.states == python.states
    assert NoteCode.PYTHON_FALLBACK not in {note.code for note in native.notes}
