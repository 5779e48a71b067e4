"""A cluster of three real processes keeps every acknowledged write, whichever node is killed."""

import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from threading import Thread

import httpx
import psutil
import pytest
from attrs import evolve
from click.testing import CliRunner

from checker.cli.app import group
from impl.cluster import local, settings
from impl.cluster.creation import make
from impl.services.bank.client import BankClient
from impl.services.store.client import StoreClient
from tests.impl.cluster_runs import run

NODES = ("n1", "n2", "n3")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A running store."""
    folder = tmp_path_factory.mktemp("store") / "cluster"
    make(folder, NODES, "store")
    local.start(folder, settings.read(folder), NODES)
    yield folder
    local.stop(folder, NODES)


def leader(folder: Path) -> str:
    """Wait for a leader, and return its name."""
    code, name = run("cluster", "leader", cluster=folder)
    assert code == 0
    return name.strip()


def test_client_commands_work(cluster: Path) -> None:
    """They exit with 1 if the operation does not take effect."""
    assert run("kv", "put", "a", "1", cluster=cluster)[0] == 0
    assert run("kv", "get", "a", cluster=cluster) == (0, "1\n")
    assert run("kv", "get", "b", cluster=cluster) == (1, "there is no `b`\n")
    assert run("kv", "swap", "a", "2", "3", cluster=cluster)[0] == 1
    assert run("kv", "swap", "a", "1", "3", cluster=cluster)[0] == 0
    assert run("kv", "put", "a", "4", "--revision", "0", cluster=cluster)[0] == 1
    missing = "there is no `b`: use --revision 0 to create it\n"
    assert run("kv", "put", "b", "1", "--revision", "5", cluster=cluster) == (1, missing)
    assert run("kv", "swap", "b", "1", "2", cluster=cluster) == (1, "there is no `b`\n")
    assert run("kv", "put", "b", "1", "--revision", "0", cluster=cluster)[0] == 0
    assert run("kv", "list", cluster=cluster)[1].split()[::3] == ["a", "b"]
    assert run("kv", "list", "b", cluster=cluster)[1].split()[::3] == ["b"]
    assert run("kv", "put", "", "1", cluster=cluster)[0] == 2
    assert run("lock", "release", "l", "0", cluster=cluster)[0] == 2
    assert run("kv", "delete", "a", cluster=cluster)[0] == 0
    assert run("counter", "add", "c", "5", cluster=cluster) == (0, "value 5\n")
    assert run("counter", "add", "c", "-2", cluster=cluster) == (0, "value 3\n")
    assert run("counter", "list", "c", cluster=cluster) == (0, "c  value 3\n")
    code, granted = run("lock", "acquire", "l", "--owner", "me", cluster=cluster)
    assert (code, run("lock", "acquire", "l", "--owner", "you", cluster=cluster)[0]) == (0, 1)
    token = granted.split()[1]
    assert run("lock", "get", "l", cluster=cluster)[1].split()[2:4] == ["token", token]
    assert run("lock", "list", cluster=cluster)[1].startswith("l  owner ")
    fenced = ("kv", "txn", "--if-lock", "l", token, "--delete", "fenced")
    assert run(*fenced, cluster=cluster)[0] == 0
    assert run("lock", "release", "l", token, cluster=cluster) == (0, "released true\n")
    assert run("lock", "get", "l", cluster=cluster) == (1, "the lock `l` is free\n")
    assert run(*fenced, cluster=cluster) == (
        1,
        f"not done: token {token} does not hold the lock 'l', which is free\n",
    )
    assert run("lock", "release", "l", token, cluster=cluster) == (
        1,
        "released false\nThis token does not hold the lock: the lease expired or was already released.\n",
    )


def test_a_node_reports_latency_in_its_status_and_metrics(cluster: Path) -> None:
    with StoreClient(cluster, node=leader(cluster)) as store:
        store.put("measured", b"1")
        status, metrics = store.persist("GET", "/v1/status").json(), store.persist("GET", "/metrics").text
    assert 0 < status["median ms"] <= status["99% ms"]
    figures = dict(line.rsplit(" ", 1) for line in metrics.splitlines() if not line.startswith("#"))
    assert float(figures["quorate_answer_seconds_count"]) > 0
    assert float(figures['quorate_frames_total{fate="sent"}']) > 0
    assert float(figures["quorate_term"]) == status["term"]


def test_acknowledged_writes_survive_killing_the_leader(cluster: Path) -> None:
    store = StoreClient(cluster)
    for round_ in range(3):
        first = leader(cluster)
        assert store.put(f"key {round_}/ä", b"%d" % round_).is_success
        local.kill(cluster, first)
        assert store.get(f"key {round_}/ä").content == b"%d" % round_
        assert leader(cluster) != first
        local.start(cluster, settings.read(cluster), [first])
    assert store.add("rounds", 1).json() == {"value": 1, "text": "1"}


def test_data_survives_a_clean_restart_of_all_nodes(cluster: Path) -> None:
    assert run("counter", "add", "kept", "7", cluster=cluster)[0] == 0
    assert run("cluster", "stop", cluster=cluster) == (0, "n1, n2, n3: stopped\n")
    code, text = run("cluster", "status", "--format", "json", cluster=cluster)
    assert (code, [row["role"] for row in json.loads(text)]) == (1, ["does not answer"] * 3)
    assert run("cluster", "start", cluster=cluster) == (0, "n1, n2, n3: running\n")
    assert run("counter", "get", "kept", cluster=cluster) == (0, "value 7\n")


def test_a_read_fails_without_a_majority(cluster: Path) -> None:
    local.kill(cluster, "n1")
    local.kill(cluster, "n2")
    store = StoreClient(cluster, patience_s=1)
    with pytest.raises(Exception, match="1 of 3 nodes run"):
        store.get("a")
    local.start(cluster, settings.read(cluster), ["n1", "n2"])


def test_values_may_be_large_up_to_a_limit(cluster: Path) -> None:
    """Together, these values do not fit into one message between nodes."""
    with StoreClient(cluster) as store:
        for number in range(12):
            assert store.put(f"long {number}", b"x" * (1 << 20)).is_success
        assert store.get("long 11").content == b"x" * (1 << 20)
        assert store.put("longer", b"x" * (1 << 20) + b"x").status_code == 413


def test_a_node_reports_that_its_port_is_in_use(cluster: Path, tmp_path: Path) -> None:
    """The error quotes the last line of the node's log."""
    folder = tmp_path / "other"
    make(folder, NODES, "store")
    taken = settings.read(cluster).nodes["n1"]
    settings.write(folder, evolve(settings.read(folder), nodes={"n1": taken}))
    code, text = run("cluster", "start", "n1", cluster=folder)
    assert (code, "failed to start" in text, "in use" in text) == (2, True, True)


def test_stopping_a_copy_of_a_cluster_folder_stops_no_other_process(cluster: Path, tmp_path: Path) -> None:
    """The copy has the original's pid files, and those pids may belong to any process by now."""
    copy = tmp_path / "copy"
    shutil.copytree(cluster, copy)
    before = [local.running(cluster, name) for name in NODES]
    assert None not in before
    assert [local.running(copy, name) for name in NODES] == [None] * 3
    assert run("cluster", "stop", cluster=copy)[0] == 0
    assert [local.running(cluster, name) for name in NODES] == before
    (copy / "n1" / "pid").write_text(str(os.getpid()))
    assert local.running(copy, "n1") is None


def test_a_renamed_cluster_can_still_be_stopped(tmp_path: Path) -> None:
    """No pid file is left behind."""
    make(tmp_path / "old", ("n1",), "causal-store")
    local.start(tmp_path / "old", settings.read(tmp_path / "old"), ["n1"])
    new = (tmp_path / "old").rename(tmp_path / "new")
    pid = local.running(new, "n1")
    assert pid is not None
    assert run("cluster", "stop", cluster=new)[0] == 0
    assert not psutil.pid_exists(pid)
    assert not (new / "n1" / "pid").exists()


def test_a_foreground_node_can_be_found_and_stopped(tmp_path: Path) -> None:
    make(tmp_path / "cluster", ("n1",), "causal-store")
    arguments = ["cluster", "start", "--foreground", "n1", "--cluster", str(tmp_path / "cluster")]
    with subprocess.Popen([sys.executable, "-m", "checker", *arguments], stderr=subprocess.DEVNULL) as node:
        while not local.listens(tmp_path / "cluster", "n1"):
            assert node.poll() is None
            time.sleep(0.05)
        assert local.running(tmp_path / "cluster", "n1") == node.pid
        assert run("cluster", "stop", cluster=tmp_path / "cluster")[0] == 0
        assert node.wait() == 0


def test_init_refuses_an_existing_cluster(cluster: Path) -> None:
    """Like other usage errors, this exits with 2."""
    assert run("cluster", "init", cluster=cluster)[0] == 2
    assert run("cluster", "start", "n4", cluster=cluster)[0] == 2
    assert run("kv", "get", "a", cluster=cluster / "nowhere")[0] == 2


def test_banks_move_money(tmp_path: Path) -> None:
    """Transfers are atomic, and a bank that was killed recovers its balances."""
    folder = tmp_path / "banks"
    assert run("cluster", "init", "--service", "two-phase-bank", cluster=folder)[0] == 0
    try:
        assert run("cluster", "start", cluster=folder)[0] == 0
        assert run("transfer", "cash@n1", "ann@n1", "100", cluster=folder) == (0, "commit\n")
        assert run("transfer", "ann@n1", "bob@n2", "101", cluster=folder)[0] == 1
        assert run("transfer", "ann@n1", "bob@n2", "30", cluster=folder) == (0, "commit\n")
        local.kill(folder, "n2")
        assert run("cluster", "start", "n2", cluster=folder)[0] == 0
        expected = ["ann@n1", "70", "bob@n2", "30", "cash@n1", "-100"]
        deadline = time.monotonic() + 30  # a bank that was killed may have to ask the others for the decision
        while time.monotonic() < deadline:
            code, text = run("transfer", cluster=folder)
            if text.split() == expected:
                break
        assert (code, text.split()) == (0, expected)
        assert run("transfer", "ann", "bob@n2", "30", cluster=folder)[0] == 2
        empty = run("transfer", "ann@n1", "bob@n2", "30", "--number", "", cluster=folder)
        assert (empty[0], run("transfer", cluster=folder)) == (2, (0, text)), empty  # no new transfer
        with BankClient(folder) as banks:
            assert banks.persist("GET", "/v1/balances?as=text").json().popitem()[1].strip("-").isdigit()
        code, text = run("transfer", "ann@n1", "bob@n9", "30", cluster=folder)
        assert (code, "there is no node `n9`" in text) == (2, True), text
    finally:
        local.stop(folder, NODES)


def test_values_may_be_any_bytes(cluster: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Values come back unchanged. Keys must be valid text."""
    result = CliRunner().invoke(
        group, ["kv", "put", "bytes", "-", "--cluster", str(cluster)], input=b"\xff\x00\n"
    )
    assert result.exit_code == 0, result.output
    raw = CliRunner().invoke(group, ["kv", "get", "bytes", "--raw", "--cluster", str(cluster)])
    assert raw.stdout_bytes == b"\xff\x00\n"
    with StoreClient(cluster) as store:
        assert store.persist("PUT", "/v1/kv/%FF", content=b"").status_code == 422
        assert store.put("\N{REPLACEMENT CHARACTER}", b"").is_success
    assert run("kv", "get", "..", cluster=cluster) == (1, "there is no `..`\n")


def test_a_key_with_a_trailing_newline_is_a_different_key(cluster: Path) -> None:
    for key, value in (("abc", "precious"), ("abc\n", "--help")):
        assert run("kv", "put", key, value, cluster=cluster)[0] == 0
    assert run("kv", "get", "abc\n", cluster=cluster) == (0, "--help\n")
    listed = run("kv", "list", "abc", cluster=cluster)[1].splitlines()
    assert [line.partition("  ")[0] for line in listed] == ["abc", '"abc\\n"']
    listed = json.loads(run("kv", "list", "abc", "--format", "json", cluster=cluster)[1])
    assert [row["key"] for row in listed] == ["abc", "abc\n"]
    assert run("kv", "delete", "abc\n", cluster=cluster)[0] == 0
    assert run("kv", "get", "abc\n", cluster=cluster) == (1, 'there is no `"abc\\n"`\n')
    assert run("kv", "get", "abc", cluster=cluster) == (0, "precious\n")


def test_an_oversized_key_or_value_exits_with_2_and_states_the_limit(cluster: Path) -> None:
    long = b"x" * ((1 << 20) + 1)
    result = CliRunner().invoke(group, ["kv", "put", "a", "-", "--cluster", str(cluster)], input=long)
    assert (result.exit_code, "at most 1048576 bytes" in result.output) == (2, True)
    code, text = run("kv", "put", "k" * 100_000, "1", cluster=cluster)
    assert (code, "at most 64,000 bytes" in " ".join(text.split())) == (2, True)


def test_counters_are_also_sent_and_accepted_as_strings(cluster: Path) -> None:
    """Some languages round JSON numbers above 2^53."""
    with StoreClient(cluster) as store:
        assert store.add("large", (1 << 53) + 1).json() == {
            "value": (1 << 53) + 1,
            "text": "9007199254740993",
        }
        again = store.ask("POST", "/v1/counters/large", json={"amount": "-9007199254740992"})
        assert again.json() == {"value": 1, "text": "1"}
        assert store.ask("POST", "/v1/counters/large", json={"amount": "1.0"}).status_code == 422


def test_a_stopping_leader_leaves_no_request_with_an_unknown_outcome(tmp_path: Path) -> None:
    """Each request succeeds, gets a 503 or fails to connect. No connection is cut in the middle of a request."""
    folder = tmp_path / "cluster"
    make(folder, NODES, "store")
    local.start(folder, settings.read(folder), NODES)
    first = leader(folder)
    ends: list[str] = []

    def write(number: int) -> None:
        with StoreClient(folder, node=first) as store:
            while True:
                try:
                    answer = store._http.put(f"{store.urls[first]}/v1/kv/{number}", content=b"1")
                except httpx.ConnectError:
                    return
                except httpx.TransportError as error:
                    ends.append(repr(error))
                    return
                ends.append(str(answer.status_code))

    try:
        clients = [Thread(target=write, args=(number,)) for number in range(4)]
        for client in clients:
            client.start()
        while ends.count("200") < 20:
            time.sleep(0.01)
        local.stop(folder, [first])
        for client in clients:
            client.join()
        assert {*ends} <= {"200", "503"}
    finally:
        local.stop(folder, NODES)


def test_a_follower_names_the_leader(cluster: Path) -> None:
    """With `--node`, the command fails at once and does not follow the redirect."""
    name = leader(cluster)
    other = next(node for node in NODES if node != name)
    code, text = run("kv", "get", "a", "--node", other, cluster=cluster)
    assert (code, text.splitlines()[0].endswith(f"this node is not the leader: try {name}")) == (3, True), (
        text
    )


def test_a_node_that_lost_its_database_refuses_to_start(tmp_path: Path) -> None:
    """It could vote twice. A node also refuses the data of another service or another list of nodes."""
    folder = tmp_path / "cluster"
    make(folder, NODES, "store")
    cluster = settings.read(folder)
    local.start(folder, cluster, NODES)
    local.stop(folder, NODES)
    settings.write(folder, evolve(cluster, service="failover"))
    refused = run("cluster", "start", "n1", cluster=folder)[1]
    assert "holds data of the service `store`" in " ".join(refused.split())
    settings.write(folder, evolve(cluster, nodes=dict(reversed(cluster.nodes.items()))))
    refused = run("cluster", "start", "n1", cluster=folder)[1]
    assert "of n1, n2, n3, and cluster.toml has n3, n2, n1." in " ".join(refused.split())
    settings.write(folder, cluster)
    (folder / "n1" / "node.db").unlink()
    code, text = run("cluster", "start", "n1", cluster=folder)
    assert (code, "is missing" in " ".join(text.split())) == (2, True), text


def test_stop_works_on_nodes_that_are_still_starting(cluster: Path, tmp_path: Path) -> None:
    """Here one node failed to start. The error names it, gives the cause, and lists the nodes that are running."""
    folder = tmp_path / "other"
    make(folder, NODES, "store")
    config, taken = settings.read(folder), settings.read(cluster).nodes["n1"]
    settings.write(folder, evolve(config, nodes={**config.nodes, "n1": taken}))
    code, text = run("cluster", "start", cluster=folder)
    assert (code, "`n1` failed to start" in text, "in use" in text) == (2, True, True), text
    assert "on this machine: `n2`, `n3`" in text
    assert run("cluster", "stop", cluster=folder)[0] == 0
    assert [local.running(folder, name) for name in NODES] == [None] * 3


def test_a_single_node_is_a_majority(tmp_path: Path) -> None:
    """It elects itself, commits writes, and recovers them after a crash."""
    folder = tmp_path / "one"
    make(folder, ["solo"], "store")
    local.start(folder, settings.read(folder), ["solo"])
    try:
        assert run("kv", "put", "a", "1", cluster=folder)[0] == 0
        local.kill(folder, "solo")
        local.start(folder, settings.read(folder), ["solo"])
        assert run("kv", "get", "a", cluster=folder) == (0, "1\n")
    finally:
        local.stop(folder, ["solo"])
