"""The site without a server, as far as no browser is needed: what it holds, and what its Python answers."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest
from click.testing import CliRunner, Result

from checker.browser.links import LinkedTrace, encode_link
from checker.browser.site import PAGE, PYODIDE, PYODIDE_VERSION, write_site
from checker.cli.app import group
from checker.exercises.exercise import Exercise, course
from checker.exercises.site_page import build_course_files
from checker.exercises.traces import build_simulator, parse_steps
from checker.library.discovery import library
from checker.library.imports import ROOT

pytestmark = pytest.mark.slow

IN_BROWSER = """
import json, sys, sysconfig, threading
sysconfig.get_paths()                      # which needs to know the real platform once
sys.platform = "emscripten"                # where there are no threads
def no_threads(self): raise RuntimeError("can't start new thread")
threading.Thread.start = no_threads
sys.path[:0] = [sys.argv[1], sys.argv[1] + "/site-packages"]
from checker.browser.in_browser import Worker
from checker.exercises.on_site import answer
worker = Worker(lambda states, depth: None)
for line in sys.stdin:
    question, spec, data = line.rstrip().split(" ", 2)
    given = json.loads(data)
    print(answer(**given) if question == "judge" else worker.answer(question, spec, data), flush=True)
"""

Ask = Callable[..., Any]


def files_in(site: Path) -> dict[str, bytes]:
    """Return the files in the site's archive, by name."""
    with ZipFile(site / "quorate.zip") as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def copy_of_pyodide(folder: Path, version: str = PYODIDE_VERSION) -> Path:
    """What looks like a copy of Pyodide to whoever does not run it."""
    folder.mkdir()
    for name in PYODIDE:
        (folder / name).write_text(json.dumps({"version": version}))
    return folder


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("sites")
    write_site(folder / "site", copy_of_pyodide(folder / "pyodide"), build_course_files)
    return folder / "site"


@pytest.fixture(scope="module")
def ask(site: Path, tmp_path_factory: pytest.TempPathFactory) -> Any:
    """Asks Python as the page does: with the files of the archive alone, and without threads."""
    folder = tmp_path_factory.mktemp("unpacked")
    for name, data in files_in(site).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
    command = [sys.executable, "-I", "-S", "-c", IN_BROWSER, str(folder)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdin is not None
        assert process.stdout is not None

        def asking(question: str, spec: str = "two-phase-commit", **data: Any) -> Any:
            assert process.stdin is not None
            assert process.stdout is not None
            process.stdin.write(f"{question} {spec} {json.dumps(data)}\n")
            process.stdin.flush()
            return json.loads(process.stdout.readline())

        yield asking
        process.stdin.close()


# -- what it holds --


def test_a_site_is_the_same_every_time(site: Path, tmp_path: Path) -> None:
    """Also where it replaces another one."""
    other = tmp_path / "other"
    python = copy_of_pyodide(tmp_path / "pyodide")
    write_site(other, python)
    write_site(other, python, build_course_files)
    files = sorted(file.relative_to(site) for file in site.rglob("*") if file.is_file())
    assert files == sorted(file.relative_to(other) for file in other.rglob("*") if file.is_file())
    assert [file for file in files if (site / file).read_bytes() != (other / file).read_bytes()] == []


def test_it_holds_no_path_of_this_machine_and_names_no_other_host(site: Path) -> None:
    own = {str(Path.home()), ROOT, sys.prefix} - {"/"}
    for file in site.iterdir():
        if file.suffix in (".html", ".js", ".css", ".txt"):
            text = file.read_text()
            assert not any(path in text for path in own)
            assert "https://" not in text
    for name, data in files_in(site).items():
        assert not name.startswith("/")
        assert ROOT.encode() not in data


def test_it_holds_the_sources_that_answer_and_no_others(site: Path) -> None:
    names = list(files_in(site))
    rooms = {"/".join(name.split("/")[:2]) for name in names}
    assert "checker/lang" in rooms
    assert rooms.isdisjoint({"checker/native", "checker/cli", "checker/proofs", "checker/testing"})
    assert not any(name.startswith(("impl", "tests")) or "/page/" in name for name in names)
    assert "checker/browser/server.py" not in names


def test_every_file_that_a_page_names_is_there(site: Path) -> None:
    named = set()
    for file in site.iterdir():
        if file.suffix == ".html":
            named |= set(re.findall(r'(?:src|href)="([^"#?]+)', file.read_text()))
        if file.suffix == ".js":
            named |= set(re.findall(r'(?:from |new URL\(|new Worker\()"([^"]+)"', file.read_text()))
    assert {"app.js", "./source.js", "worker.js", "quorate.zip", "./pyodide/pyodide.mjs"} <= named
    assert [name for name in named if not (site / name).exists()] == []


def test_the_start_page_has_every_protocol(site: Path) -> None:
    page = (site / "index.html").read_text()
    ids = re.findall(r'explore\.html\?spec=([^"#]+)"', page)
    assert len(ids) > 100
    assert sorted(ids) == sorted(entry.id for entry in library()[0])


def test_the_page_imports_what_its_source_gives() -> None:
    """The site has another `source.js`, and the page of the server has to find there what it imports."""
    exported = set(
        re.findall(r"export (?:async )?(?:function|const) (\w+)", (PAGE / "source-in-browser.js").read_text())
    )
    for file in PAGE.glob("*.js"):
        for names in re.findall(r'import \{([^}]+)\} from "\./source\.js"', file.read_text()):
            assert {name.strip() for name in names.split(",")} <= exported, file.name


# -- what its Python answers --


def test_a_step_is_taken(ask: Ask) -> None:
    view = ask("look")
    step = view["steps"]["cards"]["rm1"][0]["do"]
    assert ask("look", run=view["run"], at=0, take=step)["at"] == 1


def test_a_check_says_what_the_command_says(ask: Ask) -> None:
    """With symmetry, a temporal property, and a refinement."""
    result = ask("check")
    assert result["good"]
    assert result["said"] == "Every property holds: 288 states in 80 orbits."
    assert result["states"] == 80
    assert {one["name"]: one["state"] for one in result["properties"]}["everyone_decides"] == "holds"


def test_a_run_of_a_broken_variant_can_be_shown(ask: Ask) -> None:
    spec = "two-phase-commit-decides-early"
    broken = next(one for one in ask("check", spec)["properties"] if one["state"] == "violated")
    view = ask("look", spec, run=broken["run"])
    assert view["at"] == broken["steps"]
    assert {light["name"]: light["state"] for light in view["lights"]}[broken["name"]] == "violated"


def test_a_search_from_a_state_answers_at_once(ask: Ask) -> None:
    assert ask("hunt", "two-phase-commit-decides-early")["answer"]["found"] is True


def test_a_changed_source_is_checked_and_taken_back(ask: Ask) -> None:
    source = ask("sources")["files"][0]
    guard = "        if s.decision is not None or not self.may_commit(s):\n"
    assert guard in source["text"]
    changed = source["text"].replace(guard, "        if s.decision is not None:\n")
    assert ask("change", texts={source["name"]: changed}) == {}
    result = ask("check")
    assert result["bad"]
    broken = next(one for one in result["properties"] if one["run"] and one["state"] == "violated")
    assert ask("look", run=broken["run"])["at"] == broken["steps"]
    assert ask("sources")["files"][0] == source
    assert ask("change", texts={}) == {}
    assert ask("check")["good"]


def test_a_mistake_in_a_source_is_located(ask: Ask) -> None:
    name = ask("sources")["files"][0]["name"]
    try:
        told = ask("change", texts={name: "import attrs\nclass Broken(:\n"})["error"]
        assert told["at"] == {"file": name, "line": 2}
        assert "is not Python" in told["what"]
    finally:
        assert ask("change", texts={}) == {}


@pytest.mark.parametrize(
    ("question", "spec", "data"),
    [
        ("look", "no-such-protocol", {}),
        ("look", "specs/transactions/two_phase_commit.py", {}),
        ("end", "two-phase-commit", {}),
        ("__init__", "two-phase-commit", {}),
        ("look", "two-phase-commit", {"run": "no link"}),
        ("change", "two-phase-commit", {"texts": {"../checker/api.py": ""}}),
    ],
)
def test_what_an_address_may_hold_runs_nothing(ask: Ask, question: str, spec: str, data: Any) -> None:
    assert "what" in ask(question, spec, **data)["error"]


# -- exercises --


LONG = {"reported-votes", "what-it-rests-on", "who-must-be-asked"}
"""Exercises whose judge searches for some seconds without a compiler."""


@pytest.mark.parametrize(
    "exercise",
    [pytest.param(one, id=one.id, marks=[pytest.mark.slow] if one.id in LONG else []) for one in course()],
)
def test_exercises_are_judged(ask: Ask, exercise: Exercise) -> None:
    """With what a reader types, or has on the screen: the solution is right, and what is wrong is not."""
    for text, right in ((exercise.solution, True), (exercise.wrong[0][0], False)):
        answer = text
        if exercise.kind == "reach":
            steps = parse_steps(build_simulator(exercise), exercise.solution.strip().splitlines())
            answer = "#at=0&run=" + encode_link(LinkedTrace(steps if right else steps[:2]))
        if exercise.kind == "fix":
            answer = re.sub("return .*", text, exercise.start)
        told = ask("judge", name=exercise.id, text=answer)
        assert told.get("right") is right, told


def test_the_page_of_the_exercises_tells_no_solution(site: Path) -> None:
    asked = json.loads((site / "exercises.json").read_text())
    assert set(asked) == {exercise.id for exercise in course()}
    assert not any("solution" in one for one in asked.values())
    assert (site / "exercises.html").read_text().count("explore.html?spec=") == len(asked)


# -- what cannot be written --


def quorate(*arguments: object) -> Result:
    return CliRunner().invoke(group, [str(a) for a in arguments], prog_name="quorate")


def test_without_pyodide_a_message_says_how_to_get_it(tmp_path: Path) -> None:
    done = quorate("explore", "--site", tmp_path / "site")
    assert done.exit_code == 2
    assert f"npm pack pyodide@{PYODIDE_VERSION}" in done.output
    assert not (tmp_path / "site").exists()


def test_another_folder_than_pyodide_is_refused(tmp_path: Path) -> None:
    done = quorate("explore", "--site", tmp_path / "site", "--pyodide", tmp_path)
    assert (done.exit_code, "`pyodide.mjs` is missing" in " ".join(done.output.split())) == (2, True)
    old = copy_of_pyodide(tmp_path / "old", "0.26.1")
    assert "0.26.1" in quorate("explore", "--site", tmp_path / "site", "--pyodide", old).output


def test_other_files_are_not_overwritten(tmp_path: Path) -> None:
    python = copy_of_pyodide(tmp_path / "pyodide")
    folder = tmp_path / "mine"
    folder.mkdir()
    (folder / "index.html").write_text("mine")
    done = quorate("explore", "--site", folder, "--pyodide", python)
    assert done.exit_code == 2
    assert [file.read_text() for file in folder.iterdir()] == ["mine"]


@pytest.mark.parametrize("given", [("raft", "--site", "site"), ()])
def test_a_spec_or_a_site_but_not_both(given: tuple[str, ...]) -> None:
    done = quorate("explore", *given)
    assert done.exit_code == 2
    assert "SPEC" in done.output
