"""A change to a large durable field writes only the part that changed, and a restart restores the whole field."""

from dataclasses import dataclass, field, replace
from random import Random

import pytest

from checker.lang import Durable, Map, NodeProtocol, Request, Size, Sort, Start, frozen
from impl.node import Batch, Input, Step
from impl.services.generic.node import CheckedNode
from impl.services.generic.types import Types
from impl.storage import patches
from impl.storage.archive import Archive


class Node(Sort, label="n"):
    pass


@frozen
class Inner:
    log: tuple[str, ...]


@dataclass
class Local:
    seeded: Durable[tuple[str, ...]] = ("sentinel",)
    listed: Durable[list[str]] = field(default_factory=list)
    members: Durable[frozenset[str]] = frozenset()
    nested: Durable[Inner | None] = None
    by_node: Durable[Map[Node, tuple[str, ...]]] = field(default_factory=lambda: Map({Node(1): ()}))
    by_name: Durable[dict[str, list[str]]] = field(default_factory=dict)


APPENDS = {
    "seeded": lambda old, item: (*old, item),
    "listed": lambda old, item: [*old, item],
    "members": lambda old, item: old | {item},
    "nested": lambda old, item: Inner((*(old.log if old else ()), item)),
    "by_node": lambda old, item: old.set(Node(1), (*old[Node(1)], item)),
    "by_name": lambda old, item: {**old, item[-1]: [*old.get(item[-1], []), item]},
}


@frozen
class Appender(NodeProtocol[Node, Local, None, None, str, str]):
    nodes: Size[Node] = 1

    def boot(self, me):
        return Local()

    def request(self, me, local, command):
        return replace(local, nested=Inner((*(local.nested.log if local.nested else ()), command))), ()


TYPES = Types(Appender(), {Node(1): "n1"}, {})


class Disk:
    def __init__(self):
        self.records, self.written = {}, 0
        self.restart()

    def restart(self):
        self.archive = Archive(TYPES.protocol, Node(1), TYPES.codec)
        return self.archive.states(self.records).get("", Local())

    def write(self, batch):
        for key, value in self.archive.changes(batch).items():
            self.written += len(value or b"")
            self.records[key] = value
            if value is None:
                del self.records[key]

    def store(self, state):
        self.write(Batch([Step("", Start(), None, None, state, ())]))


@pytest.mark.parametrize("name", APPENDS)
def test_appends_write_a_multiple_of_their_own_size(name):
    disk, state = Disk(), Local()
    for number in range(400):
        state = replace(state, **{name: APPENDS[name](getattr(state, name), f"{number:100}")})
        disk.store(state)
    assert disk.written < 5 * 400 * 100  # whole fields would take 200 times their size
    assert disk.restart() == state
    disk.write(Batch(forgotten=[""]))
    assert disk.records == {}


def shrink(rng, value):
    if isinstance(value, Inner):
        return None if rng.random() < 0.1 else Inner(shrink(rng, value.log))
    if isinstance(value, Map):
        return value.map(lambda log: shrink(rng, log))
    if isinstance(value, dict):
        keys = [key for key in value if rng.random() < 0.9]
        return {key: value[key] for key in (keys[::-1] if rng.random() < 0.2 else keys)}
    if isinstance(value, frozenset):
        return frozenset(item for item in sorted(value) if rng.random() < 0.9)
    return value and rng.choice([value[1:], value[:-2], value[:1] + value[2:], value[::-1]])


@pytest.mark.parametrize("seed", range(3))
def test_restart_restores_any_sequence_of_changes(seed):
    rng, disk, state, patched = Random(seed), Disk(), Local(), set()
    for _ in range(800):
        name = rng.choice([*APPENDS])
        old = getattr(state, name)
        new = APPENDS[name](old, f"{rng.randrange(40):200}") if rng.random() < 0.8 else shrink(rng, old)
        if new != old:
            state = replace(state, **{name: new})
            disk.store(state)
        if rng.random() < 0.05:
            patched |= {key.split("/")[2] for key in disk.records if "+" in key}
            restored = disk.restart()
            assert (restored, [*restored.by_name]) == (state, [*state.by_name])
            state = restored
    assert patched == {*APPENDS}


def test_node_reads_back_only_the_new_item(monkeypatch):
    node = CheckedNode(TYPES, Node(1), lambda *args, **fields: None)
    node.handle([Input("", Request("a")), Input("", Request("b"))])
    packed, plain = [], TYPES.codec.plain
    monkeypatch.setattr(TYPES.codec, "plain", lambda value, hint: packed.append(value) or plain(value, hint))
    node.handle([Input("", Request("c")), Input("", Request(4))])
    assert (packed, node.failures, node.states[""].nested) == (["c", 4], 1, Inner(("a", "b", "c")))


def test_patch_keeps_the_order_of_an_equal_dict():
    old, new = Local(by_name={"a": [], "b": []}), Local(listed=["x"], by_name={"b": [], "a": []})
    patch = patches.diff(TYPES.codec, old, new, Local, TYPES.codec.plain)
    assert [*patches.apply(TYPES.codec, old, Local, [patch]).by_name] == ["b", "a"]
