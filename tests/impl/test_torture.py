"""`quorate cluster torture`: runs that end early, and faults on nodes that have joined."""

import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import psutil
import pytest
from click.testing import CliRunner

from checker.cli.app import group
from checker.cli.client_histories import check_client_history
from checker.cli.torture import LISTED, format_faults
from checker.engine.search.budget import Meter, OutOfBudget
from checker.lang.errors import CallError
from impl.cluster import local
from impl.cluster.membership import ChangeRejected
from impl.services.store.client import StoreClient
from impl.services.store.histories import completion_event, invocation_event
from impl.torture import recovery, run
from impl.torture.clients import Clients
from impl.torture.nemesis import Nemesis
from specs.store import operations as op

NODES = ("n1", "n2", "n3")


@contextmanager
def start_torture(folder: Path) -> Iterator[subprocess.Popen[str]]:
    """Start the command, and yield its process once all nodes are listening."""
    command = [
        sys.executable,
        "-m",
        "checker",
        "cluster",
        "torture",
        "--folder",
        str(folder),
        "--seconds",
        "600",
    ]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            while not all(local.listens(folder, name) for name in NODES):
                assert process.poll() is None
                time.sleep(0.05)
            yield process
        finally:
            process.kill()


def test_nodes_do_not_outlive_a_torture_that_is_killed(tmp_path: Path) -> None:
    """The killed command has no chance to stop them."""
    with start_torture(tmp_path / "torture") as process:
        nodes = psutil.Process(process.pid).children()
        assert nodes
        process.kill()
        assert psutil.wait_procs(nodes, timeout=60)[1] == []


def test_an_interrupted_torture_still_checks_its_history(tmp_path: Path) -> None:
    """The history is also saved."""
    with start_torture(tmp_path / "torture") as process:
        with StoreClient(tmp_path / "torture") as store:
            while not store.list().json()["keys"]:
                time.sleep(0.05)
        process.send_signal(signal.SIGINT)
        output, _ = process.communicate(timeout=60)
    assert process.returncode == 0, output
    assert "the client history is linearizable" in output
    assert (tmp_path / "torture" / "kv.jsonl").read_text()


def test_faults_also_apply_to_a_node_that_has_joined(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Its traffic goes through the proxies, and the loss of its disk is detected, even under a reused name."""
    proxied: set[tuple[str, str]] = set()

    def strike(self: Nemesis) -> None:
        self.adds_and_removes("n1")
        self.adds_and_removes("n2")
        self.wipes("n4")
        proxied.update(link for link, connections in self._proxies._open.items() if connections)
        self.wipes("n1")
        self.done.append("all")

    monkeypatch.setattr(Nemesis, "strike", strike)
    result = run.torture(
        tmp_path / "torture", lambda: bool(proxied), seconds=600, nodes=3, clients=1, seed=0, members=True
    )
    assert (result.noticed, result.unnoticed, result.failure) == (("n4", "n1"), (), None)
    assert {("n1", "n3"), ("n3", "n1")} <= proxied


def ends(nemesis: Nemesis, monkeypatch: pytest.MonkeyPatch) -> None:
    local.kill(nemesis._folder, "n2")


def stays_cut_off(nemesis: Nemesis, monkeypatch: pytest.MonkeyPatch) -> None:
    for link in nemesis._proxies.links:
        nemesis._proxies.cut(link)
    monkeypatch.setattr(recovery, "RECOVERS_S", 1.0)


def refuses_a_change(nemesis: Nemesis, monkeypatch: pytest.MonkeyPatch) -> None:
    raise ChangeRejected("no majority")


def fails_on_an_empty_disk(nemesis: Nemesis, monkeypatch: pytest.MonkeyPatch) -> None:
    start = local.start

    def failing(*args: Any, **options: Any) -> None:
        start(*args, **options)
        raise CallError("cluster/no-node", "n2 is gone")

    monkeypatch.setattr(local, "start", failing)
    nemesis.wipes("n2")


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        (ends, "no process is running for n2"),
        (stays_cut_off, "clients got no answer for 1 s"),
        (refuses_a_change, "no majority"),
        (fails_on_an_empty_disk, "n2 is gone"),
    ],
)
def test_a_cluster_that_does_not_recover_is_checked_and_does_not_pass(
    fault: Any, reason: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder, struck = tmp_path / "torture", []

    def strike(self: Nemesis) -> None:
        while not run.count_completed(histories[0]):
            time.sleep(0.05)
        self.done.append("kills n2")
        struck.append(fault(self, monkeypatch))

    def torture(folder: Path, stopped: Any, **kwargs: Any) -> run.TortureResult:
        return original(folder, lambda: bool(struck), **kwargs)

    original, histories = run.torture, []
    monkeypatch.setattr(run, "torture", torture)
    monkeypatch.setattr(run, "PROGRESS_S", 0.0)
    monkeypatch.setattr(Nemesis, "strike", strike)
    start = Clients.start
    monkeypatch.setattr(Clients, "start", lambda self: (histories.append(self.history), start(self)))
    result = CliRunner().invoke(
        group, ["cluster", "torture", "--folder", str(folder), "--seconds", "600", "--members"]
    )
    assert result.exit_code == 3, result.output
    assert "no membership change happened" in result.output
    for words in ("0 of 600 s: 0 faults", "is linearizable", f"did not recover from `kills n2`: {reason}"):
        assert words in result.output
    assert (folder / "strikes.txt").read_text() == "kills n2\n"


def test_many_faults_are_summarised_by_type() -> None:
    assert format_faults(["kills n1", "cuts off n2"]) == "kills n1, cuts off n2"
    assert format_faults(["kills n1", *["cuts off n2"] * LISTED]) == "cuts off a node (30), kills a node (1)"


def test_a_history_that_is_not_decided_in_time_is_no_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    def run_out(self: Meter) -> None:
        raise OutOfBudget("the time ran out")

    both = op.Transact((), (op.Write("a", b"1"),), ("b",))
    events = [invocation_event(0, 0, both), completion_event(0, 1, both, op.Committed(1, (None,)))]
    assert check_client_history(events, "linearizable") == (None, 0)
    monkeypatch.setattr(Meter, "check_limits", run_out)
    assert check_client_history(events, "linearizable") == (
        "what clients saw of the store: unknown: the time ran out",
        3,
    )


def test_a_run_that_is_too_short_for_any_fault_still_has_a_kill(tmp_path):
    result = run.torture(tmp_path / "torture", lambda: False, seconds=0, nodes=3, clients=1, seed=0)
    assert ([strike.split()[0] for strike in result.strikes], result.failure) == (["kills"], None)
