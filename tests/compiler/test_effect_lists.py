"""The ways in which a handler builds its list of effects all compile."""

from pathlib import Path
from textwrap import indent

import pytest

from checker.compiler.compile_model import compile_model
from checker.frontend.declarations import declare
from tests.processes.comparisons import load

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
