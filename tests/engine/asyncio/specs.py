"""Builds a spec around the body of one process, and checks it by running its coroutines."""

from textwrap import dedent, indent

from tests.frontend.processes.comparisons import load
from tests.one_search import check

TEMPLATE = """
import datetime, json, os, secrets, socket, threading, uuid
from collections import defaultdict, deque
from typing import Annotated
from quorate import Cancellations, Crashes, KeyValueStore, Timeouts, sometimes, temporal, eventually

class Node(Sort): ...

class Cell(Service):
    value: Any = 0

    async def get(self):
        return self.value

    async def put(self, value):
        self.value = value

    async def add(self):
        self.value += 1
        return self.value

{top}

class State(Shared):
    db: Cell
    other: Cell
    n: int = 0
    log: list[Any] = []
{fields}

@frozen
class Spec(Model[State]):
    nodes: Size[Node] = {nodes}
{members}

    @process({options})
    {define} main(self, s, me: Node):
{body}
"""


def build(folder, body, *, top="", fields="", members="", nodes=1, options="", define="async def"):
    def block(text, depth):
        return indent(dedent(text), "    " * depth)

    text = TEMPLATE.format(
        top=block(top, 0),
        fields=block(fields, 1),
        members=block(members, 1),
        nodes=nodes,
        options=options,
        define=define,
        body=block(body, 2),
    )
    return load(text, folder)


def run(folder, body, **parts):
    return check(build(folder, body, **parts).Spec(), engine="asyncio")


def violated_names(result):
    return [prop.name for prop in result.violated]


def codes(result):
    return {warning.code.value for warning in result.warnings} - {"no-sometimes"}


def at_end(condition):
    return f"@at_end\ndef goal(self, s):\n    return {condition}\n"


def always(condition):
    return f"@always\ndef goal(self, s):\n    return {condition}\n"
