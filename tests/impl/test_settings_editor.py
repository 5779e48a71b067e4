"""Nodes come into `cluster.toml` and go, and what the operator has written stays."""

from __future__ import annotations

import pytest
from attrs import evolve

from impl.cluster.settings import NodeSettings, in_text
from impl.cluster.settings_editor import changed
from impl.network.addresses import Address

TEXT = """\
# ours
service = "store"     # keys
journal = false

[timing]              # slow disks
patience = [1.0, 2.0]

[nodes.n1]            # the old machine
peers = "10.0.0.1:7100"
clients = "10.0.0.1:7200"

[nodes.n2]
peers = "10.0.0.2:7100"
clients = "10.0.0.2:7200"
"""
THIRD = NodeSettings(Address("10.0.0.3", 7100), Address("10.0.0.3", 7200))


def test_a_node_comes_and_goes_and_comments_stay() -> None:
    before = in_text(TEXT)
    more = evolve(before, nodes={**before.nodes, "n3": THIRD}, began_with=["n1", "n2"])
    text = changed(TEXT, more)
    assert in_text(text) == more
    assert all(line in text for line in TEXT.splitlines())
    fewer = evolve(more, nodes={"n1": before.nodes["n1"]})
    assert in_text(changed(text, fewer)) == fewer
    assert "10.0.0.2" not in changed(text, fewer)
    assert "# the old machine" in changed(text, fewer)


def test_a_node_gets_other_addresses() -> None:
    before = in_text(TEXT)
    moved = evolve(before, nodes={**before.nodes, "n1": THIRD})
    assert in_text(changed(TEXT, moved)) == moved
    assert "10.0.0.1" not in changed(TEXT, moved)


@pytest.mark.parametrize(
    "nodes",
    [
        '[nodes.n1]\npeers = "h:1"\nclients = "h:2"\n[logs]\nfiles = 2\n[nodes.n2]\npeers = "h:3"\nclients = "h:4"',
        '[nodes]\nn1 = {peers = "h:1", clients = "h:2"}',
        '[nodes]\nn1.peers = "h:1"\nn1.clients = "h:2"',
        'nodes = {n1 = {peers = "h:1", clients = "h:2"}}',
        'nodes.n1.peers = "h:1"\nnodes.n1.clients = "h:2"',
    ],
)
def test_settings_in_another_form_are_right_as_well(nodes: str) -> None:
    text = f'service = "store"\n{nodes}\n'
    before = in_text(text)
    more = evolve(before, nodes={**before.nodes, "n3": THIRD}, began_with=["n1"])
    assert in_text(changed(text, more)) == more
    fewer = evolve(more, nodes={name: node for name, node in more.nodes.items() if name != "n1"})
    assert in_text(changed(changed(text, more), fewer)) == fewer
