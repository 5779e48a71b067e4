"""Current nodes and commands can use the data that released versions have stored."""

import json
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from attrs import evolve
from click.testing import CliRunner

from checker.cli.app import group
from impl.cluster import local, settings
from impl.cluster.client import Client
from impl.cluster.creation import make
from impl.services.bank.client import BankClient
from impl.services.store.client import Session, StoreClient
from impl.services.store.export_file import read
from impl.services.store.export_lines import build_header, lines
from specs.store.machine import Lock
from specs.store.operations import Entry

HERE = Path(__file__).parent
ROUTES: dict[str, dict[str, dict[str, list[str]]]] = json.loads((HERE / "routes.json").read_text())


def quorate(*arguments: object) -> tuple[int, str]:
    """The exit code and the output of a command."""
    done = CliRunner().invoke(group, [*map(str, arguments)])
    return done.exit_code, done.output


@contextmanager
def running(name: str, service: str, nodes: list[str], folder: Path) -> Iterator[Path]:
    """Run a new cluster on the node folders of the released version."""
    make(folder, nodes, service)
    with tarfile.open(HERE / f"{name}.tar.gz") as packed:
        packed.extractall(folder / "n1" if nodes == ["n1"] else folder, filter="data")
    local.start(folder, settings.read(folder), nodes)
    try:
        yield folder
    finally:
        local.stop(folder, nodes)


def has_all_routes(client: Client, service: str) -> None:
    """Assert that every path, method and response status of the released version still exists."""
    paths: dict[str, Any] = client.persist("GET", "/openapi.json").json()["paths"]
    gone = [
        f"{method} {path}: {sorted(set(answers) - set(paths.get(path, {}).get(method, {}).get('responses', {})))}"
        for path, methods in ROUTES[service].items()
        for method, answers in methods.items()
        if method not in paths.get(path, {}) or set(answers) - set(paths[path][method]["responses"])
    ]
    assert gone == []


def test_a_store_keeps_its_data(tmp_path: Path) -> None:
    """It has keys with their revisions, a counter, a held lock, and a session with a cached answer."""
    with (
        running("store-journal", "store", ["n1"], tmp_path / "c") as folder,
        StoreClient(folder, 60) as store,
    ):
        assert store.list().json()["keys"] == {"greeting": 6, "größe/1": 3}
        assert store.get("greeting").content == b"hello again"
        assert store.get("größe/1").content == b"\x00\xff"
        assert store.get("gone").status_code == 404
        assert store.acquire("printer", "bob", 1000).status_code == 409
        store._idle_sessions.get().append(Session(1, 7))  # the last request of that session, sent again
        assert store.acquire("printer", "ann", 86_400_000).json()["token"] == 9
        assert store.add("visits", 1).json()["value"] == 3
        assert store.release("printer", 9).is_success
        has_all_routes(store, "store")


@pytest.mark.parametrize("service", ["two-phase-bank", "three-phase-bank"])
def test_banks_keep_their_balances_and_outcomes(service: str, tmp_path: Path) -> None:
    """A repeated transfer gets its original outcome."""
    name = f"bank-{service.removesuffix('-bank')}"
    with running(name, service, ["n1", "n2"], tmp_path / "c") as folder, BankClient(folder, 60) as banks:
        assert banks.balances() == {"n1": {"cash@n1": -100, "ann@n1": 70}, "n2": {"bob@n2": 30}}
        assert banks.transfer("ann@n1", "bob@n2", 30, "b00").json()["outcome"] == "commit"
        assert banks.transfer("ann@n1", "bob@n2", 71, "c00").json()["outcome"] == "abort"
        assert banks.balances() == {"n1": {"cash@n1": -100, "ann@n1": 70}, "n2": {"bob@n2": 30}}
        if service in ROUTES:
            has_all_routes(banks, service)


def test_a_causal_store_keeps_the_last_write_to_each_key(tmp_path: Path) -> None:
    with (
        running("causal-store", "causal-store", ["n1", "n2"], tmp_path / "c") as folder,
        StoreClient(folder, 60, node="n1") as store,
    ):
        assert store.get("a").content == b"2"
        assert store.get("b").status_code == 404
        assert store.put("a", b"3").is_success
        assert store.get("a").content == b"3"
        has_all_routes(store, "causal-store")


@pytest.mark.parametrize(
    ("name", "spec"),
    [
        ("store-journal", "raft-snapshots"),
        ("bank-two-phase", "two-phase-commit-sites"),
        ("bank-three-phase", "three-phase-commit-sites"),
        ("causal-store", "causal-replicas"),
    ],
)
def test_released_journals_validate_against_the_current_protocol(
    name: str, spec: str, tmp_path: Path
) -> None:
    with tarfile.open(HERE / f"{name}.tar.gz") as packed:
        packed.extractall(tmp_path, filter="data")
    code, said = quorate("validate", spec, *sorted(tmp_path.rglob("journal.jsonl")))
    assert "the journals match the protocol" in said
    assert code == 0


def test_an_upgraded_node_starts_a_new_journal(tmp_path: Path) -> None:
    """The upgrade changes the node's protocol, so each journal is validated against its own."""
    folder = tmp_path / "c"
    make(folder, ["n1"], "store")
    with tarfile.open(HERE / "store-journal.tar.gz") as packed:
        packed.extractall(folder / "n1", filter="data")
    cluster = evolve(settings.read(folder), journal=True)
    settings.write(folder, cluster)
    local.start(folder, cluster, ["n1"])
    try:
        with StoreClient(folder, 60) as store:
            assert store.put("greeting", b"once more").is_success
    finally:
        local.stop(folder, ["n1"])
    for file, spec in (("journal.2.jsonl", "raft-snapshots"), ("journal.jsonl", "raft-store")):
        code, said = quorate("validate", spec, folder / "n1" / file)
        assert "the journals match the protocol" in said
        assert code == 0


def test_a_released_export_round_trips() -> None:
    """The same state is written as the same lines, so the released version can read the new file too."""
    file = HERE / "store-export.jsonl"
    found = read(str(file))
    assert found.state.entries["a"] == Entry(b"", 21)
    assert found.state.locks["lock"] == Lock("ann", 27, 60_050)
    written = b"".join(lines(found.state, build_header(found.state, {}))).splitlines()
    assert sorted(written[1:-1]) == sorted(file.read_bytes().splitlines()[1:-1])


@pytest.mark.parametrize("file", ["result.json", "trace.json", "trace.itf.json"])
def test_released_results_and_traces_replay(file: str) -> None:
    """Their counterexample reaches the same violation in the current spec."""
    code, said = quorate("replay", "two-phase-commit-unilateral-abort", HERE / file, "-c", "rms=2")
    assert "7 steps replayed" in said
    assert "`consistency` is false in the last state" in said
    assert code == 0


def test_an_old_trace_is_selected_by_the_current_name_of_its_property() -> None:
    arguments = "two-phase-commit-unilateral-abort", HERE / "trace.json", "-c", "rms=2"
    assert quorate("replay", *arguments, "--property", "consistency")[0] == 0
    assert quorate("replay", *arguments, "--property", "termination")[0] == 2


def test_a_search_of_a_property_under_its_former_name_is_resumed(tmp_path: Path) -> None:
    with tarfile.open(HERE / "search-former-name.tar.gz") as archive:
        archive.extractall(tmp_path / "states", filter="data")
    code, output = quorate("check", "--resume", tmp_path / "states", "--property", "consistency")
    assert (code, "1,568 states" in output) == (0, True)
