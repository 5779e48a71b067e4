"""Mistakes in a node protocol that would make events or crashes do nothing are errors with a location."""

from pathlib import Path

import pytest

from tests.lang.mistake_templates import cluster, declare_source, mistake
from tests.one_search import check

BASES = "Cluster[Node, Server, Ping, Timer, Ask]"


@pytest.mark.parametrize(
    ("old", "new", "code", "at"),
    [
        (BASES, "Cluster[Node, Server, Ping, Timer]", "protocol/type-arguments", "Made"),
        (BASES, "Cluster[Node, Server, Ping]", "protocol/type-arguments", "Made"),
        (BASES, "Cluster[Node, Server, Ping, None, Ask]", "protocol/type-arguments", "Made"),
        (BASES, "Cluster[Node, Server, Ask, Timer, Ask]", "protocol/type-arguments", "Made"),
        (BASES, "Cluster[Node, Server, Ping, Ask, Timer]", "protocol/type-arguments", "Made"),
        ("sender: Node, message: Ping", "message: Ping", "protocol/handler-parameters", "receive"),
        ("me: Node, node: Server, timer", "node: Server, me: Node, timer", "protocol/handler-parameters", "timeout"),
        ("def boot(self, me: Node)", "def boot(self)", "protocol/handler-parameters", "boot"),
        ("    @always\n", "    @initial\n    def start(self) -> int:\n        return 0\n\n    @always\n",
         "protocol/handler-parameters", "start"),
        ("def off(", "def crashed(", "model/name-taken", "crashed"),
        ("    def boot(", "    def up(self, node: Server, me: Node) -> bool:\n        return True\n\n    def boot(",
         "model/name-taken", "up"),
        ("on: Durable[bool]", "on: bool", "protocol/unmarked-field", "on: bool"),
        ("on: Durable[bool]", "on: Durable[Volatile[bool]]", "protocol/mark-inside", "on: Durable[Volatile[bool]]"),
        ("on: Durable[bool]", "on: Durable[tuple[Volatile[bool], bool]]", "protocol/mark-inside",
         "on: Durable[tuple[Volatile[bool], bool]]"),
        ("on: Durable[bool]", "on: Durable[Disk]", "protocol/mark-inside", "kept: Volatile[bool]"),
        ("on: Durable[bool]", "on: Durable[Map[Node, Disk | None]]", "protocol/mark-inside", "kept: Volatile[bool]"),
        ("on: Durable[bool]", "on: Durable[frozenset[tuple[bool, Disk]]]", "protocol/mark-inside",
         "kept: Volatile[bool]"),
        ("@frozen\nclass Pings", "class Pings", "model/not-frozen", "Pings"),
        ("@frozen\nclass Made", "class Made", "model/not-frozen", "Made"),
    ],
)  # fmt: skip
def test_a_mistake_in_a_protocol_is_located(tmp_path: Path, old: str, new: str, code: str, at: str) -> None:
    """The message points at the class, handler or field that must change."""
    assert mistake(tmp_path, cluster(old, new)) == (code, at)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("on: Durable[bool]", "on: Durable[bool]\n    disk: Volatile[Disk | None] = None"),
        ("sender: Node, message: Ping", "sender: Node, message: Ping | None, *rest: int"),
        ("def timeout(self, ", "@staticmethod\n    def timeout("),
        (
            "def off(",
            "def may_fire(self, w, node, timer):\n        return False\n\n    @always\n    def off(",
        ),
    ],
)
def test_valid_protocols_are_accepted(tmp_path: Path, old: str, new: str) -> None:
    """These have consistent marks, extra parameters, a handler without self, or a method meant to be overridden."""
    text = cluster(old, new).replace("    @always\n    def may_fire", "    def may_fire")
    assert check(declare_source(tmp_path, text).model, deadlock=False)["off"].holds is False
