"""Classes that extend the types of their bases. An extension that would lose data is refused."""

from pathlib import Path

import pytest

from checker.api import prove
from tests.lang.mistake_templates import cluster, declare_source, mistake
from tests.one_search import check

EXTENDED = '''

@frozen
class Pong:
    """I am."""


@frozen
class More(Server):
    heard: Volatile[bool]


@frozen
class Ponging(Pings, NodeProtocol[Node, More, Ping | Pong, Timer, Ask]):
    """Who is pinged answers."""

    def boot(self, me: Node) -> More:
        return extend(super().boot(me), More, heard=False)

    def receive(self, me: Node, node: More, sender: Node, message: Ping | Pong) -> Step[More, Node, Ping | Pong, Timer]:
        if isinstance(message, Pong):
            return evolve(node, heard=True), ()
        after, effects = super().receive(me, node, sender, message)
        return after, (*effects, Send(sender, Pong()))


@frozen
class Made(Ponging, Alone, Cluster[Node, More, Ping | Pong, Timer, Ask]):
    """Nodes that ping and answer."""

    @sometimes
    def somebody_has_heard(self, w: World[Node, More, Ping | Pong, Timer]) -> bool:
        return any(w.nodes[n].heard for n in w.nodes)
'''


def edit_source(old: str = "", new: str = "") -> str:
    """Return the spec's source with one replacement."""
    text = cluster("class Made(", "class Alone(") + EXTENDED
    assert old in text
    return text.replace(old, new, 1) if old else text


def test_an_extended_protocol_runs_on_both_engines(tmp_path: Path) -> None:
    model = declare_source(tmp_path, edit_source()).model
    results = [
        check(model, engine=engine, deadlock=False, keep_going=True) for engine in ("python", "native")
    ]
    assert [result["somebody_has_heard"].holds for result in results] == [True, True]
    assert results[0].states == results[1].states


def test_an_extended_protocol_is_proved(tmp_path: Path) -> None:
    text = edit_source(
        "    @sometimes\n    def somebody_has_heard",
        "    @always\n    def timers_are_few(self, w: World[Node, More, Ping | Pong, Timer]) -> bool:\n"
        "        return all(len(w.timers[n]) <= 1 for n in w.nodes)\n\n    @sometimes\n    def somebody_has_heard",
    )
    result = prove(declare_source(tmp_path, text).model, properties=["timers_are_few"])
    assert result["timers_are_few"].holds


PONGS = 'Ping | Pong, Timer, Ask]):\n    """Who'


@pytest.mark.parametrize(
    ("old", "new", "code", "at"),
    [
        ("class More(Server):", "class More:\n    on: Durable[bool]", "protocol/type-arguments", "Ponging"),
        (PONGS, PONGS.replace("Ping | ", ""), "protocol/type-arguments", "Ponging"),
        ("Alone, Cluster[Node, More, Ping | Pong, Timer, Ask]", "Alone", "protocol/type-arguments", "Made"),
        ("Alone, Cluster[Node, More, Ping | Pong,", "Alone, Cluster[Node, More, Ping,", "protocol/type-arguments", "Made"),
        ("heard: Volatile[bool]", "heard: bool", "protocol/unmarked-field", "heard: bool"),
        ("heard: Volatile[bool]", "heard: Volatile[bool]\n    on: Volatile[bool]", "protocol/changed-field",
         "on: Volatile[bool]"),
        ("heard: Volatile[bool]", "heard: Volatile[bool]\n    on: Durable[Ping | None]", "protocol/changed-field",
         "on: Durable[Ping | None]"),
        ("def receive(self, me: Node, node: More, sender: Node, message: Ping | Pong)",
         "def receive(self, me: Node, node: More, sender: Node, message: Ping)", "protocol/handler-parameters", "receive"),
    ],
)  # fmt: skip
def test_an_extension_that_would_lose_data_is_refused(
    tmp_path: Path, old: str, new: str, code: str, at: str
) -> None:
    """The error points at the class, field or method that must change."""
    assert mistake(tmp_path, edit_source(old, new)) == (code, at)


def test_an_inherited_method_that_makes_the_smaller_record_is_refused(tmp_path: Path) -> None:
    """Its result would lack the new fields."""
    text = edit_source(
        "        return node, ()\n\n    def request", "        return Server(node.on), ()\n\n    def request"
    )
    assert mistake(tmp_path, text) == ("protocol/lost-fields", "Server(node.on)")


def test_a_refinement_mapping_may_make_the_smaller_record(tmp_path: Path) -> None:
    """The mapping returns a state of the base model."""
    text = edit_source(
        "    @sometimes\n    def somebody_has_heard",
        "    @refines(Alone)\n"
        "    def as_alone(self, w: World[Node, More, Ping | Pong, Timer]) -> World[Node, Server, Ping, Timer]:\n"
        "        return World(\n"
        "            nodes=w.nodes.map(lambda node: Server(node.on)),\n"
        "            in_flight=Bag(p for p in w.in_flight.elements() if isinstance(p.message, Ping)),\n"
        "            links=w.links.map(lambda link: ()), timers=w.timers, down=w.down, crashes=w.crashes,\n"
        "            requests=w.requests, replies=frozenset(), history=None,\n"
        "        )\n\n"
        "    @sometimes\n    def somebody_has_heard",
    )
    model = declare_source(tmp_path, text).model
    assert check(model, properties=["as_alone"], engine="python", deadlock=False)["as_alone"].holds
