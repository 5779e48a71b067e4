"""Invalid cluster settings are rejected, with the location and the reason."""

import socket
from pathlib import Path

import pytest
from attrs import evolve

from impl.cluster import local, settings
from impl.cluster.creation import free_ports, make
from impl.cluster.settings import NodeSettings
from impl.network.addresses import Address
from tests.impl.cluster_runs import run_unwrapped as run


def test_nodes_may_have_ipv6_addresses(tmp_path: Path) -> None:
    folder, host = tmp_path / "cluster", "::1"
    try:
        socket.create_server((host, 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has none")
    make(folder, ["n1"], "causal-store", {"n1": host})
    peers, clients = (Address(host, port) for port in free_ports(2))
    settings.write(folder, evolve(settings.read(folder), nodes={"n1": NodeSettings(peers, clients)}))
    try:
        assert run("cluster", "start", cluster=folder)[0] == 0
        assert run("kv", "put", "a", "1", cluster=folder)[0] == 0
    finally:
        local.stop(folder, ["n1"])


WRONG = {
    'journal = "false"': "neither true nor false",
    "timing = { patience = [0.05, 0.05] }": "less than two heartbeats",
    "timing = { heartbeat = [2, 1] }": "not a valid range",
    "logs = { log = -1 }": "not a valid number of megabytes",
    "logs = { files = true }": "not a valid number of megabytes",
    "logs = { size = 1 }": "there is no setting `size`",
}


@pytest.mark.parametrize("line", WRONG)
def test_invalid_settings_are_rejected(line: str, tmp_path: Path) -> None:
    make(tmp_path / "cluster", ["n1"], "store")
    file = tmp_path / "cluster" / settings.FILE
    file.write_text(f"{line}\n{file.read_text()}")
    code, text = run("cluster", "start", cluster=tmp_path / "cluster")
    assert (code, WRONG[line] in text) == (2, True), text


NODE = """
[nodes.a]
peers = "10.0.0.1:7100"
clients = "10.0.0.1:7200"
"""
STORE = 'service = "store"\n'


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (NODE, "required field missing @ cluster.service"),
        (STORE, "required field missing @ cluster.nodes"),
        (f"{STORE}[nodes]", "No nodes are defined"),
        (f'{STORE}[nodes.a]\npeers = "x:1"', "required field missing @ cluster.nodes['a'].clients"),
        (f'{STORE}[nodes]\na = "x:1"', "a table is needed @ cluster.nodes['a']"),
        (STORE + NODE + NODE, "Cannot declare ('nodes', 'a') twice (at line 7"),
        (STORE + NODE + NODE.replace("a]", "b]"), "10.0.0.1:7100, 10.0.0.1:7200 given more than once"),
        (STORE + NODE.replace(".a", '."a/b"'), "No node can be called `a/b`"),
    ],
)
def test_missing_or_duplicate_settings_are_rejected(text: str, reason: str, tmp_path: Path) -> None:
    """Every command that reads the settings reports the problem."""
    (tmp_path / settings.FILE).write_text(text)
    for command in ("start", "status", "stop"):
        code, output = run("cluster", command, cluster=tmp_path)
        assert (code, reason in output) == (2, True), output


def test_nodes_on_one_machine_get_distinct_ports(tmp_path: Path) -> None:
    make(tmp_path / "cluster", ("a", "b"), "store", {"a": "127.0.0.1", "b": "127.0.0.1"})
    nodes = settings.read(tmp_path / "cluster").nodes.values()
    assert len({node.peers for node in nodes}) == len({node.clients for node in nodes}) == 2
    twice = run("cluster", "init", "--node", "a=x", "--node", "a=y", cluster=tmp_path / "twice")
    assert twice[0] == 2


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        ("--nodes 5 --node a=x", "--nodes and --node cannot be combined --> command line | | --nodes 5"),
        ("--node a=x --nodes 3", "--nodes and --node cannot be combined"),
        ("--node a=10.0.0.1:7100", "without a port"),
        ("--node token=x", "No node can be called `token`"),
        ("--node a", "is not a valid host"),
        ("--nodes 1 --service failover", "`failover` needs at least two nodes"),
        ("--nodes 1 --service reference-zab", "`reference-zab` needs at least 2 nodes"),
        ("--nodes 2 --service reference-pessimistic-lock", "needs at least 3 nodes"),
    ],
)
def test_init_rejects_invalid_nodes_and_creates_nothing(arguments: str, reason: str, tmp_path: Path) -> None:
    code, text = run("cluster", "init", *arguments.split(), cluster=tmp_path / "cluster")
    assert (code, reason in text) == (2, True), text
    assert not (tmp_path / "cluster").exists()
