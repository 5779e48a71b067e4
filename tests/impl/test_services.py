"""Services whose protocols answer clients directly run as real processes, survive kills, and match their specs."""

import time
from collections.abc import Callable
from pathlib import Path

import pytest
from attrs import evolve

from checker.cli.journals import explain
from impl.cluster import local, settings
from impl.cluster.client import Unanswered
from impl.cluster.creation import make
from impl.cluster.status import collect_status
from impl.services.bank.client import BankClient
from impl.services.store.client import StoreClient
from impl.storage.journal import FILE

NODES = ("n1", "n2", "n3")


def start_cluster(folder: Path, service: str) -> settings.Settings:
    """Start a cluster that keeps journals."""
    make(folder, NODES, service)
    cluster = evolve(settings.read(folder), journal=True)
    settings.write(folder, cluster)
    local.start(folder, cluster, NODES)
    return cluster


def wait_until(condition: Callable[[], bool]) -> None:
    """Wait until the condition holds, with a timeout."""
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


def assert_journals_valid(folder: Path) -> bool:
    """Assert that the nodes' journals are a behaviour of their protocol."""
    text, code = explain([folder / name / FILE for name in NODES], None)
    assert code == 0, text
    return True


def value(folder: Path, node: str, key: str) -> bytes | None:
    """Return the value of a key at one node."""
    with StoreClient(folder, node=node) as near:
        answer = near.get(key)
    return answer.content if answer.is_success else None


def test_a_causal_store_stays_available_on_its_last_node(tmp_path: Path) -> None:
    """The other nodes get its writes when they return."""
    folder = tmp_path / "cluster"
    cluster = start_cluster(folder, "causal-store")
    try:
        with StoreClient(folder, node="n1") as near:
            assert near.put("a", b"1").is_success
        wait_until(lambda: value(folder, "n3", "a") == b"1")
        local.kill(folder, "n1")
        local.kill(folder, "n2")
        with StoreClient(folder, node="n3") as near:
            assert near.put("b", b"\x00\xff").is_success
            assert near.delete("a").is_success
        local.start(folder, cluster, ["n1", "n2"])
        wait_until(lambda: (value(folder, "n1", "a"), value(folder, "n1", "b")) == (None, b"\x00\xff"))
        for name in NODES:
            with StoreClient(folder, node=name) as near:
                wait_until(lambda near=near: near.list().json()["keys"] == {"b": None})  # type: ignore[misc]
    finally:
        local.stop(folder, NODES)
    assert assert_journals_valid(folder)


def test_a_register_fails_over_when_its_primary_is_killed(tmp_path: Path) -> None:
    """Acknowledged writes survive."""
    folder = tmp_path / "cluster"
    cluster = start_cluster(folder, "failover")
    try:
        with StoreClient(folder) as store:
            assert store.put("a", b"x" * (4 << 10)).is_success
            longer = store.put("a", b"x" * ((4 << 10) + 1))  # each heartbeat would carry it
            assert (longer.status_code, "at most 4096 bytes" in longer.json()["error"]) == (413, True)
            first = store.put("a", b"1").json()["epoch"]
            primary = next(row["node"] for row in collect_status(folder) if row.get("primary of") == 1)
            backup = next(name for name in NODES if name != primary)
            with (
                StoreClient(folder, node=backup) as nearby,
                pytest.raises(Unanswered, match=f"try {primary}"),
            ):
                nearby.get("a")
            local.kill(folder, primary)
            assert store.get("a").content == b"1"
            assert store.put("a", b"2").json()["epoch"] > first
            local.start(folder, cluster, [primary])
            assert store.get("a").content == b"2"
            assert store.put("b\n", b"1").is_success
            assert store.list().json()["keys"] == {"a": None, "b\n": None}
            assert store.delete("a").is_success
            primary = next(row["node"] for row in collect_status(folder) if row.get("primary of"))
            local.kill(folder, primary)
            assert store.get("a").status_code == 404
            assert store.list().json()["keys"] == {"b\n": None}
            local.start(folder, cluster, [primary])
            assert store.get("a").status_code == 404
    finally:
        local.stop(folder, NODES)
    assert assert_journals_valid(folder)


def test_only_a_dead_node_is_suspected(tmp_path: Path) -> None:
    """The suspicion ends when the node returns."""
    folder = tmp_path / "cluster"
    cluster = start_cluster(folder, "failure-detector")

    def suspects() -> list[list[str]]:
        return [row["suspects"] for row in collect_status(folder) if "suspects" in row]

    try:
        wait_until(lambda: suspects() == [[], [], []])
        local.kill(folder, "n2")
        wait_until(lambda: suspects() == [["n2"], ["n2"]])
        local.start(folder, cluster, ["n2"])
        wait_until(lambda: suspects() == [[], [], []])
    finally:
        local.stop(folder, NODES)


@pytest.mark.parametrize("service", ["two-phase-bank", "three-phase-bank"])
def test_the_journals_of_banks_validate(service: str, tmp_path: Path) -> None:
    """They contain a committed and an aborted transfer."""
    folder = tmp_path / "cluster"
    start_cluster(folder, service)
    try:
        with BankClient(folder) as banks:
            assert banks.transfer("cash@n1", "ann@n2", 5).is_success
            assert banks.transfer("ann@n2", "bob@n3", 6).status_code == 409
            local.kill(folder, "n3")
            assert banks.balances() == {"n1": {"cash@n1": -5}, "n2": {"ann@n2": 5}, "n3": None}
    finally:
        local.stop(folder, NODES)
    assert assert_journals_valid(folder)


def test_a_store_without_revisions_rejects_conditional_writes(tmp_path: Path) -> None:
    """Ignoring the condition would mislead the client."""
    folder = tmp_path / "cluster"
    start_cluster(folder, "causal-store")
    try:
        with StoreClient(folder, node="n1") as near:
            assert near.put("a", b"1", revision=7).status_code == 422
            assert near.get("a").status_code == 404
    finally:
        local.stop(folder, NODES)


def test_a_journal_with_one_altered_event_fails_validation(tmp_path: Path) -> None:
    """The report starts with the location."""
    folder = tmp_path / "cluster"
    start_cluster(folder, "store")
    with StoreClient(folder) as store:
        assert store.put("a", b"1").is_success
    local.stop(folder, NODES)
    assert assert_journals_valid(folder)
    journal = folder / "n1" / FILE
    lines = journal.read_text().splitlines(keepends=True)
    index = next(at for at, line in enumerate(lines) if '"granted":true' in line or '"success":true' in line)
    lines[index] = (
        lines[index].replace('"granted":true', '"granted":false').replace('"success":true', '"success":false')
    )
    journal.write_text("".join(lines))
    text, code = explain([folder / name / FILE for name in NODES], None)
    assert code == 1, text
    assert text.startswith(f"{folder}/n")


def test_the_torture_command_passes(tmp_path: Path) -> None:
    """It injects each type of fault, then checks the client history and the journals."""
    from click.testing import CliRunner

    from checker.cli.app import group

    result = CliRunner().invoke(
        group, ["cluster", "torture", "--seconds", "40", "--folder", str(tmp_path / "torture"), "--seed", "3"]
    )
    assert result.exit_code == 0, result.output
    assert "the client history is linearizable" in result.output
