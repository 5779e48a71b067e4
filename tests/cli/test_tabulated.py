"""The commands on processes that cannot be lowered: each works, or names the obstacle."""

import json
from pathlib import Path

import pytest

from checker.library.dependencies import Dependencies, recording
from checker.library.inputs import Aspect, Input
from tests.one_search import check
from tests.unlowered import FIXED, LATE, LEARNS, LIVENESS, LOWERED, load, run, write


@pytest.mark.parametrize("command", ["compile", "prove"])
def test_refusal_names_the_obstacle(tmp_path: Path, command: str) -> None:
    result = run(command, write(tmp_path / "spec.py", FIXED))
    assert result.exit_code == 2
    assert "needs the processes translated" in result.output
    assert "create_task" in result.output


def test_show(tmp_path: Path) -> None:
    spec = write(tmp_path / "spec.py", LIVENESS, *LEARNS)
    text = run("show", spec).output
    assert all(
        part in text for part in ("Store", "client2", "not lowered to actions", "in every fair behaviour")
    )
    assert run("show", spec, "--graph", str(tmp_path / "graph.json")).exit_code == 0


@pytest.mark.parametrize("command", ["check", "simulate", "matrix", "assumptions"])
def test_obstacle_that_only_a_step_shows(tmp_path: Path, command: str) -> None:
    assert run(command, write(tmp_path / "racy.py", *LATE)).exit_code == 1
    assert run(command, write(tmp_path / "fixed.py", FIXED, *LATE)).exit_code == 3 * (command == "simulate")


@pytest.mark.parametrize("command", ["simulate", "matrix", "assumptions"])
def test_engine_option(tmp_path: Path, command: str) -> None:
    assert run(command, write(tmp_path / "spec.py", LOWERED), "--engine", "asyncio").exit_code == 1


def test_data_calls_the_asyncio_engine_tables(tmp_path: Path) -> None:
    spec = write(tmp_path / "spec.py", LOWERED)
    assert "engine asyncio" in " ".join(run("check", spec, "--engine", "asyncio", "--verbose").stdout.split())
    assert (
        json.loads(run("check", spec, "--engine", "asyncio", "--format", "json").stdout)["engine"] == "tables"
    )
    assert check(load(tmp_path / "spec.py", LOWERED), engine="asyncio").engine == "tables"


@pytest.mark.parametrize("edits", [LEARNS, LATE])
def test_simulation_shows_a_behaviour(tmp_path: Path, edits: tuple[tuple[str, str], ...]) -> None:
    assert "client2 has ended" in run("simulate", write(tmp_path / "spec.py", *edits, FIXED), "--show").output


@pytest.mark.parametrize("command", ["check", "matrix", "assumptions"])
def test_liveness(tmp_path: Path, command: str) -> None:
    fair = "@process", "@process(fair=True)"
    assert run(command, write(tmp_path / "unfair.py", FIXED, LIVENESS)).exit_code == 1
    assert run(command, write(tmp_path / "fair.py", FIXED, LIVENESS, fair)).exit_code == 0


@pytest.mark.parametrize("form", ["markdown", "json", "junit", "sarif", "github", "mermaid", "svg"])
def test_formats(tmp_path: Path, form: str) -> None:
    result = run("check", write(tmp_path / "spec.py"), "--format", form)
    assert (result.exit_code, "counted" in result.output) == (1, True)


def test_larger_bounds_are_tried(tmp_path: Path) -> None:
    edits = [
        ("done: int = 0", 'done: Annotated[int, Between(0, "most")] = 0'),
        ("#model", "most: int = 1"),
        ("clients: Size[Client] = 2", "clients: Size[Client] = 3"),
        ("s.store.value >= s.done", "s.done < 3"),
    ]
    result = run("check", write(tmp_path / "spec.py", FIXED, *edits))
    assert (result.exit_code, "most=2" in result.output) == (1, True)


def test_unfinished_search_suggests_only_what_applies(tmp_path: Path) -> None:
    text = run(
        "check",
        write(tmp_path / "spec.py", FIXED, LIVENESS, ("@process", "@process(fair=True)")),
        "--max-states",
        "3",
    ).output
    assert "to try: -c clients=1; --no-temporal; more --max-states." in text


def test_package_that_a_process_imports_is_watched(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    package = tmp_path / "site-packages" / "imported_late.py"
    package.parent.mkdir()
    package.write_text("STEP = 1")
    monkeypatch.syspath_prepend(package.parent)
    lazy = ("s.done += 1", "import imported_late\n        s.done += imported_late.STEP")
    with recording(Dependencies()) as dependencies:
        assert check(load(tmp_path / "spec.py", FIXED, lazy))
    assert Input(Aspect.CONTENT, str(package)) in dependencies.inputs


def test_verdict_is_not_cached(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("QUORATE_NO_CACHE")
    spec = write(tmp_path / "spec.py", FIXED, LOWERED, ("import asyncio\n", ""))
    for _ in range(2):
        result = run("check", spec, "--engine", "asyncio", "--format", "json")
        assert json.loads(result.output)["from_cache"] is None
