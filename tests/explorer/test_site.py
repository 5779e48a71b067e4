"""The static site, tested without a browser: the files that it contains, and the answers of its Python code."""

import json
import re
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Callable
from pathlib import Path
from tempfile import gettempdir
from typing import Any
from zipfile import ZipFile

import pytest

from checker.explorer.bounds import raise_capacity
from checker.explorer.links import LinkedTrace, encode_link
from checker.explorer.simulator import Simulator
from checker.explorer.site import Site
from checker.explorer.site_packages import PYODIDE, PYODIDE_VERSION
from checker.library.discovery import library
from checker.library.imports import ROOT
from checker.library.references import find_reference_proof, list_references
from checker.teaching.answers import build_source
from checker.teaching.exercise import Exercise, course, find_exercise
from checker.teaching.traces import build_simulator, parse_steps
from tests.explorer.conftest import build_example_site
from tests.teaching.manual import SOLUTION, quorate, write_example

IN_BROWSER = """
import json, sys, sysconfig, threading
sysconfig.get_paths()                      # which needs to know the real platform once
sys.platform = "emscripten"                # where there are no threads
def no_threads(self): raise RuntimeError("can't start new thread")
threading.Thread.start = no_threads
sys.path[:0] = [sys.argv[1], sys.argv[1] + "/site-packages"]
from checker.explorer.in_browser import Worker
from checker.teaching.on_site import answer
worker = Worker(lambda states, depth: None)
for line in sys.stdin:
    question, spec, data = line.rstrip().split(" ", 2)
    given = json.loads(data)
    print(answer(**given) if question == "grade" else worker.answer(question, spec, data), flush=True)
"""

Ask = Callable[..., Any]


def files_in(site: Path) -> dict[str, bytes]:
    """Return the files in the site's archive, by name."""
    with ZipFile(site / "quorate.zip") as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def copy_of_pyodide(folder: Path, version: str = PYODIDE_VERSION) -> Path:
    """Create a folder that looks like a copy of Pyodide, but cannot run."""
    folder.mkdir()
    for name in PYODIDE:
        (folder / name).write_text(json.dumps({"version": version}))
    return folder


@pytest.fixture(scope="module")
def ask(site: Path, tmp_path_factory: pytest.TempPathFactory) -> Any:
    """A function that queries Python as the page does: with only the archive's files, and without threads."""
    folder = tmp_path_factory.mktemp("unpacked")
    for name, data in files_in(site).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
    command = [sys.executable, "-I", "-S", "-c", IN_BROWSER, str(folder)]
    with subprocess.Popen(
        command, cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:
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


# -- the files --


@pytest.mark.external
def test_the_build_is_reproducible(site: Path, tmp_path: Path) -> None:
    other = build_example_site(tmp_path)
    files = sorted(file.relative_to(site) for file in site.rglob("*") if file.is_file())
    assert files == sorted(file.relative_to(other) for file in other.rglob("*") if file.is_file())
    assert [file for file in files if (site / file).read_bytes() != (other / file).read_bytes()] == []


@pytest.mark.external
def test_the_site_contains_no_local_path_and_names_no_other_host(site: Path) -> None:
    local_paths = {str(Path.home()), ROOT, sys.prefix, gettempdir() + "/"} - {"/"}
    for file in [*site.iterdir(), *site.glob("recordings/*")]:
        if file.suffix in (".html", ".js", ".css", ".txt"):
            text = file.read_text()
            assert not any(path in text for path in local_paths)
            assert "https://" not in text
    for name, data in files_in(site).items():
        assert not name.startswith("/")
        assert ROOT.encode() not in data


@pytest.mark.external
def test_the_archive_contains_only_the_sources_that_the_page_needs(site: Path) -> None:
    names = list(files_in(site))
    rooms = {"/".join(name.split("/")[:2]) for name in names}
    assert "checker/lang" in rooms
    assert rooms.isdisjoint(
        {"checker/engine/native", "checker/cli", "checker/proofs", "checker/pytest_support"}
    )
    assert not any(name.startswith(("impl", "tests")) or "/page/" in name for name in names)
    assert "checker/explorer/server.py" not in names


@pytest.mark.external
def test_every_file_that_a_page_refers_to_exists(site: Path) -> None:
    names = set()
    for file in site.iterdir():
        if file.suffix == ".html":
            names |= set(re.findall(r'(?:src|href)="([^"#?]+)', file.read_text()))
        if file.suffix == ".js":
            names |= set(
                re.findall(r'(?:\} from |"recordings": |new URL\(|new Worker\()"([^"]+)"', file.read_text())
            )
    assert {
        "explore.js",
        "labs/exactly-once.zip",
        "worker.js",
        "quorate.zip",
        "./pyodide/pyodide.mjs",
    } <= names
    assert [name for name in names if not (site / name).exists()] == []


@pytest.mark.external
def test_the_start_page_has_every_protocol(site: Path) -> None:
    page = (site / "index.html").read_text()
    ids = re.findall(r'explore\.html\?spec=([\w-]+)"', page)
    assert len(ids) > 100
    proofs = {find_reference_proof(reference.spec) for reference in list_references()}
    assert sorted(ids) == sorted(entry.id for entry in library()[0] if entry.id not in proofs)


# -- the answers of its Python code --


@pytest.mark.external
def test_a_step_is_taken(ask: Ask) -> None:
    view = ask("look")
    step = view["steps"]["cards"]["rm1"][0]["do"]
    assert ask("look", run=view["run"], at=0, take=step)["at"] == 1


@pytest.mark.external
def test_a_check_gives_the_same_result_as_the_command(ask: Ask) -> None:
    """The spec uses symmetry, a temporal property and a refinement."""
    result = ask("check")
    assert result["good"]
    assert result["said"] == "Every property holds: 288 states in 80 orbits."
    assert result["states"] == 80
    assert {prop["name"]: prop["state"] for prop in result["properties"]}["termination"] == "holds"


@pytest.mark.external
def test_a_counterexample_of_a_broken_variant_can_be_shown(ask: Ask) -> None:
    spec = "two-phase-commit-decides-early"
    broken = next(prop for prop in ask("check", spec)["properties"] if prop["state"] == "violated")
    view = ask("look", spec, run=broken["run"])
    assert view["at"] == broken["steps"]
    assert {light["name"]: light["state"] for light in view["lights"]}[broken["name"]] == "violated"


@pytest.mark.external
def test_a_search_from_a_state_answers_at_once(ask: Ask) -> None:
    assert ask("hunt", "two-phase-commit-decides-early")["answer"]["found"] is True


@pytest.mark.external
def test_an_edited_source_is_checked_and_can_be_reverted(ask: Ask) -> None:
    source = ask("sources")["files"][0]
    guard = "        if s.decision is not None or not self.may_commit(s):\n"
    assert guard in source["text"]
    changed = source["text"].replace(guard, "        if s.decision is not None:\n")
    assert ask("change", texts={source["name"]: changed}) == {}
    result = ask("check")
    assert result["bad"]
    broken = next(prop for prop in result["properties"] if prop["run"] and prop["state"] == "violated")
    assert ask("look", run=broken["run"])["at"] == broken["steps"]
    assert ask("sources")["files"][0] == source
    assert ask("change", texts={}) == {}
    assert ask("check")["good"]


@pytest.mark.external
def test_an_edited_protocol_gets_no_narration(ask: Ask) -> None:
    spec = "reference-pessimistic-lock-without-fencing"
    source = ask("sources", spec)["files"][0]
    for texts in ({source["name"]: source["text"] + "\n"}, {}):
        ask("change", texts=texts)
        assert (ask("look", spec, trace="paused-lock-holder")["scene"]["narration"] is None) is bool(texts)


@pytest.mark.external
def test_a_mistake_in_a_source_is_located(ask: Ask) -> None:
    name = ask("sources")["files"][0]["name"]
    try:
        response = ask("change", texts={name: "import attrs\nclass Broken(:\n"})["error"]
        assert response["at"] == {"file": name, "line": 2}
        assert "is not Python" in response["what"]
    finally:
        assert ask("change", texts={}) == {}


@pytest.mark.external
@pytest.mark.parametrize(
    ("question", "spec", "data"),
    [
        ("look", "no-such-protocol", {}),
        ("look", "specs/transactions/two_phase_commit.py", {}),
        ("look", "own/specs/../../specs/transactions/two_phase_commit.py", {}),
        ("change", "two-phase-commit", {"texts": {"specs/../checker/api.py": ""}}),
        ("end", "two-phase-commit", {}),
        ("__init__", "two-phase-commit", {}),
        ("look", "two-phase-commit", {"run": "no link"}),
        ("change", "two-phase-commit", {"texts": {"../checker/api.py": ""}}),
    ],
)
def test_a_crafted_url_runs_no_code(ask: Ask, question: str, spec: str, data: Any) -> None:
    assert "what" in ask(question, spec, **data)["error"]


# -- exercises --


def grade(ask: Ask, name: str, text: str) -> Any:
    return ask("grade", file=f"own/exercises/{name}/{name}.toml", text=text)


@pytest.mark.external
@pytest.mark.parametrize(
    "exercise",
    [pytest.param(exercise, id=exercise.id) for exercise in course() if exercise.kind != "lab"],
)
def test_exercises_are_graded(ask: Ask, exercise: Exercise) -> None:
    for text, right in ((exercise.solution, True), (exercise.wrong[0][0], False)):
        answer = text
        if exercise.kind == "reach":
            simulator = Simulator(raise_capacity(build_simulator(exercise).model, exercise.constants))
            answer = "#at=0&run=" + encode_link(
                LinkedTrace(parse_steps(simulator, text.strip().splitlines()))
            )
        if exercise.kind == "fix":
            answer = build_source(exercise, text)
        response = grade(ask, exercise.id, answer)
        assert response.get("right") is right, response


@pytest.mark.external
def test_a_counterexample_is_linked_only_if_the_page_can_replay_it(ask: Ask) -> None:
    exercise = find_exercise("who-must-be-asked")
    response = grade(ask, exercise.id, build_source(exercise, exercise.start))
    assert ask("look", exercise.spec, run=response["run"])["verdict"]["status"] == "violated"
    response = grade(
        ask,
        exercise.id,
        build_source(exercise, "self.decide(m.transaction, commit=m.transaction in self.decisions)"),
    )
    assert response["run"] == ""
    assert response["steps"]


@pytest.mark.external
def test_no_file_has_an_answer_or_a_lecturers_hidden_check(site: Path) -> None:
    archive = files_in(site)
    handouts = {
        Path(n).stem: tomllib.loads(data.decode())
        for n, data in archive.items()
        if n.endswith(".toml") and "exercises/" in n
    }
    assert set(handouts) == {"late-update", *(exercise.id for exercise in course() if exercise.kind != "lab")}
    assert all({"solution", "right", "wrong"}.isdisjoint(table) for table in handouts.values())
    assert "hidden_sizes" not in handouts["late-update"]
    contents = [*archive.values(), *(file.read_bytes() for file in site.rglob("*.*"))]
    assert not any(SOLUTION.encode() in content for content in contents)
    catalog = json.loads(re.search("const exercises = (.*);", (site / "explore.js").read_text())[1])
    for name in handouts:
        (recording,) = json.loads((site / catalog[name]["recordings"]).read_text().partition("=")[2][:-2])
        assert (recording["common"]["parted"], recording["comparison"]) == (None, None), name
        assert not any(row["late"] for row in recording["common"]["chart"]["rows"]), name


@pytest.mark.external
def test_a_lecturers_spec_is_edited_and_checked(ask: Ask) -> None:
    spec = "own/specs/replica/replica.py:Replica"
    (source,) = ask("sources", spec)["files"]
    assert ask("check", spec)["bad"]
    ask("change", texts={source["name"]: source["text"].replace("return True", SOLUTION)})
    assert ask("check", spec)["good"]
    assert ask("change", texts={}) == {}


@pytest.mark.external
def test_a_rebuild_without_npm_warns_and_removes_only_its_own_files(
    site: Path, tmp_path: Path, monkeypatch
) -> None:
    shutil.copytree(site, tmp_path / "site")
    (tmp_path / "site" / "slides.pdf").touch()
    monkeypatch.setenv("PATH", "")
    monkeypatch.setenv("QUORATE_NPM_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr("checker.explorer.site.library", lambda: ([], []))
    bare = Site(tmp_path / "site", site / "pyodide")
    bare.write()
    assert "no highlighting" in bare.warnings[0]
    assert list((tmp_path / "site" / "labs").iterdir()) == []
    assert (tmp_path / "site" / "slides.pdf").exists()


# -- a lecturer's files --


@pytest.fixture
def include(tmp_path, monkeypatch):
    """Build a site of the manual's exercise and of `demo.py`, which is its spec with more lines."""
    monkeypatch.setattr("checker.explorer.site.library", lambda: ([], []))
    monkeypatch.setattr("checker.teaching.site_page.course", list)
    exercise = write_example(tmp_path / "course")

    def build(lines, files=(), keys=""):
        demo = exercise.with_name("demo.py")
        demo.write_text(f"{exercise.with_name('replica.py').read_text()}\n{lines}\n")
        exercise.write_text(exercise.read_text() + keys)
        for name, text in dict(files).items():
            (demo.parent / name).parent.mkdir(parents=True, exist_ok=True)
            (demo.parent / name).write_text(text)
        options = [
            f"--include={exercise}",
            f"--include={demo}",
            f"--pyodide={copy_of_pyodide(tmp_path / 'p')}",
        ]
        result = quorate("explore", "--site", tmp_path / "site", *options)
        return result.exit_code, " ".join(result.output.split())

    return build


def test_the_site_has_the_modules_that_a_spec_imports_and_no_private_files(include, tmp_path):
    shipped = {
        "demo_sizes/__init__.py": "",
        "demo_sizes/a.py": "from .b import N",
        "demo_sizes/b.py": "N = 2",
    }
    private = dict.fromkeys(["marks.py", "demo_sizes/c.py", "extra/.env", "extra/.git/config"], "")
    lines = "from demo_sizes.a import N\nif __name__ == '__main__':\n    import marks"
    code, output = include(lines, {**shipped, **private, "extra/notes.txt": ""}, 'files = ["extra"]')
    assert (code, "warning" in output) == (0, False), output
    names = {name.split("/", 3)[3] for name in files_in(tmp_path / "site") if name.startswith("own/")}
    assert names == {*shipped, "demo.py", "replica.py", "late-update.toml", "extra/notes.txt"}


@pytest.mark.parametrize(
    ("lines", "exit_code", "message"),
    [
        (
            f"def accepts(s, version):\n    {SOLUTION}",
            0,
            "demo.py`, which is also on the site, contains the solution",
        ),
        ("import click", 0, "lacks the package `click`"),
        ("@frozen\nclass Base(Replica):\n    writes: int", 0, "`Base` gets no page"),
        ("import pathlib\npathlib.Path(__file__).with_name('n.json').read_text()", 2, "has only demo.py"),
    ],
    ids=["solution", "package", "constant", "data"],
)
def test_the_build_reports_what_is_wrong_with_an_included_spec(include, lines, exit_code, message):
    code, output = include(lines, {"n.json": "2"})
    assert (code, message in output) == (exit_code, True), output


def test_the_site_has_a_package_from_another_folder_and_a_lazy_import_but_none_of_main(
    include, tmp_path, monkeypatch
):
    (tmp_path / "shared").mkdir()
    monkeypatch.syspath_prepend(tmp_path / "shared")
    files = {
        "../shared/demo_far/__init__.py": "N = 2",
        "../shared/demo_far/a.py": "from . import N",
        "marks.py": "",
        "lazy/deep/rule.py": "",
    }
    lines = (
        "from demo_far.a import N\ndef main():\n    import marks\ndef helper():\n    import lazy.deep.rule"
    )
    assert include(lines, files)[0] == 0
    names = {name.split("/", 3)[3] for name in files_in(tmp_path / "site") if name.startswith("own/specs/")}
    assert names == {"demo.py", "demo_far/__init__.py", "demo_far/a.py", "lazy/deep/rule.py"}


# -- builds that are refused --


@pytest.mark.parametrize(("names", "message"), [(["a", "b"], "same address"), (["."], "nothing to put")])
def test_an_include_that_would_be_lost_is_refused(tmp_path: Path, names: list[str], message: str) -> None:
    write_example(tmp_path / "a")
    write_example(tmp_path / "b")
    result = quorate(
        "explore", "--site", tmp_path / "site", *(f"--include={tmp_path / name}" for name in names)
    )
    assert (result.exit_code, message in " ".join(result.output.split())) == (2, True)


def test_without_pyodide_a_message_says_how_to_get_it(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("PATH", "")
    monkeypatch.setenv("QUORATE_NPM_CACHE", str(tmp_path / "cache"))
    result = quorate("explore", "--site", tmp_path / "site")
    assert result.exit_code == 2
    assert f"npm pack pyodide@{PYODIDE_VERSION}" in " ".join(result.output.split())
    assert not (tmp_path / "site").exists()


def test_a_folder_without_the_right_pyodide_is_refused(tmp_path: Path) -> None:
    result = quorate("explore", "--site", tmp_path / "site", "--pyodide", tmp_path)
    assert (result.exit_code, "`pyodide.mjs` is missing" in " ".join(result.output.split())) == (2, True)
    old = copy_of_pyodide(tmp_path / "old", "0.26.1")
    assert "0.26.1" in quorate("explore", "--site", tmp_path / "site", "--pyodide", old).output


@pytest.mark.parametrize("name", ["index.html", "quorate.zip"])
def test_other_files_are_not_overwritten(tmp_path: Path, name: str) -> None:
    python = copy_of_pyodide(tmp_path / "pyodide")
    folder = tmp_path / "mine"
    folder.mkdir()
    (folder / name).write_text("mine")
    result = quorate("explore", "--site", folder, "--pyodide", python)
    assert result.exit_code == 2
    assert [file.read_text() for file in folder.iterdir()] == ["mine"]


@pytest.mark.parametrize("arguments", [("raft", "--site", "site"), ("--save", "page.html")])
def test_a_site_takes_no_spec_and_a_saved_page_needs_one(arguments: tuple[str, ...]) -> None:
    result = quorate("explore", *arguments)
    assert result.exit_code == 2
    assert "SPEC" in result.output
