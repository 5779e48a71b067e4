"""Every command block in README and docs runs, and prints what the page says it prints.

In a page, a ```python, ```toml or ```yaml block that starts with `# file: NAME` is a file; a ```sh block is a list of
commands, each expected to exit with 0 or with the code in its comment (`# exit 1`); a ```text block
right after a ```sh block is what the last command prints, up to seconds (those in a proof's table stand
after a mark, without a unit).  `pytest --rewrite` brings
such a block up to date.  Commands that set up an environment or run tests are run by `.ci/run`, not here.

To update one page: `pytest -m "" tests/docs --rewrite -k PAGE`.
"""

import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from checker.cli.app import group as quorate

ROOT = Path(__file__).resolve().parents[2]
PAGES = [
    ROOT / "README.md",
    ROOT / "CONTRIBUTING.md",
    ROOT / "tests/benchmarks/README.md",
    *sorted((ROOT / "docs").rglob("*.md")),
]
BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
PAGES_TO_RUN = [
    pytest.param(page, id=str(page.relative_to(ROOT)))
    for page in PAGES
    if not page.name.endswith(".zh.md")  # test_translations.py: it has the blocks of the English page
]
EXIT = re.compile(r"#\s*exit (\d+)\s*$")
SECONDS = re.compile(r"\d+(\.\d+)? s\b|(?<=[✓✗?] )\d+\.\d\d")
SERVES = re.compile(r"quorate explore\b(?!.*--(save|site))")
SETS_UP = re.compile(
    r"-m venv|pip install|\bnpm\b|--pyodide|http\.server|activate|\bpytest\b|\bruff\b|\.ci/run|\bgit\b(?! init| add| commit)"
)


def workshop(folder: Path) -> dict[str, str]:
    """A folder that looks like the checkout, and an environment in which `quorate` is ours."""
    for name in ("specs", "checker", "impl", "docs", "tests"):
        (folder / name).symlink_to(ROOT / name)
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    git = {f"GIT_{who}_{what}": "docs" for who in ("AUTHOR", "COMMITTER") for what in ("NAME", "EMAIL")}
    return {**os.environ, **git, "PATH": path, "NO_COLOR": "1", "BROWSER": "true", "COLUMNS": "100"}


def run(line: str, folder: Path, env: dict[str, str]) -> str:
    """Run one command, and see that it exits as its comment says."""
    expected = int(found.group(1)) if (found := EXIT.search(line)) else 0
    done = subprocess.run(["bash", "-c", line], cwd=folder, env=env, capture_output=True, text=True)
    assert (expected, line) == (done.returncode, line), done.stdout + done.stderr
    return done.stdout


def run_until_it_serves(line: str, folder: Path, env: dict[str, str]) -> str:
    """Run a command that serves a page until somebody ends it: end it once it says where the page is."""
    command = ["bash", "-c", f"exec {line}"]
    with subprocess.Popen(command, cwd=folder, env=env, stdout=subprocess.PIPE, text=True) as serving:
        assert serving.stdout is not None
        said = serving.stdout.readline()
        while serving.poll() is None:  # a test that runs in the background has children that ignore the first
            serving.send_signal(signal.SIGINT)
            with suppress(subprocess.TimeoutExpired):
                serving.wait(2)
        rest = serving.stdout.read()
    assert (serving.returncode, "http://localhost:" in said) == (0, True), said + rest
    return said + rest


def commands(body: str) -> list[str]:
    """The commands of a block; a backslash joins lines."""
    joined = body.replace("\\\n", " ").splitlines()
    return [line for line in joined if line.strip() and not line.startswith("#")]


@pytest.fixture
def running(tmp_path: Path) -> Iterator[None]:
    """Stops the clusters that a page has started, if it did not come to its end."""
    yield
    for settings in tmp_path.rglob("cluster.toml"):
        CliRunner().invoke(quorate, ["cluster", "stop", "--cluster", str(settings.parent)])


@pytest.mark.external
@pytest.mark.usefixtures("running")
@pytest.mark.parametrize("page", PAGES_TO_RUN)
def test_every_command_of_a_page_does_what_the_page_says(
    page: Path, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    """Files are written, commands run in order, and their output is the text that follows."""
    text = page.read_text()
    if (rewritten := run_page(text, tmp_path, rewrites=request.config.getoption("--rewrite"))) != text:
        page.write_text(rewritten)


def run_page(text: str, tmp_path: Path, *, rewrites: bool = False) -> str:
    """Run the blocks of a text. With `rewrites`, return it with the actual output instead of comparing that."""
    env = workshop(tmp_path)
    printed: str | None = None
    shown_at = -1
    rewritten: list[tuple[tuple[int, int], str]] = []
    for block in BLOCK.finditer(text):
        kind, body = block.groups()
        if kind in ("python", "toml", "yaml") and (named := re.match(r"# file: (\S+)\n", body)):
            (tmp_path / named.group(1)).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / named.group(1)).write_text(body)
        elif kind == "sh":
            for line in commands(body):
                if SERVES.match(line):
                    run_until_it_serves(line, tmp_path, env)
                elif not SETS_UP.search(line):
                    printed, shown_at = run(line, tmp_path, env), block.end()
        elif kind == "text" and printed is not None and text[shown_at : block.start()].strip() == "":
            shown, actual = SECONDS.sub("… s", body), SECONDS.sub("… s", printed)
            if not rewrites:
                assert shown == actual
            elif shown != actual:
                rewritten.append((block.span(2), printed))
            printed = None
    for (start, end), output in reversed(rewritten):
        text = text[:start] + output + text[end:]
    return text


def test_ci_expects_the_exit_codes_that_a_page_names(tmp_path: Path) -> None:
    """A reason may stand before the code, and no comment becomes a part of a command."""
    page = tmp_path / "page.md"
    page.write_text(
        "```sh\n# a comment\ntrue\nfalse  # why  # exit 1\ntrue  # no code\ntest a#b = 'a#b'\n```\n"
    )
    script = [sys.executable, str(ROOT / ".ci" / "readme_commands.py"), str(page)]
    lines = subprocess.run(script, capture_output=True, text=True, check=True).stdout.splitlines()
    assert lines == ["true", "false; test $? -eq 1", "true", "test a#b = 'a#b'"]


def test_jobs_run_commands_that_their_page_runs() -> None:
    """No test runs a workflow, so its commands stand in a block of the page that a test runs."""
    blocks = BLOCK.findall(
        "".join((ROOT / "docs" / page).read_text() for page in ("changes.md", "projects.md"))
    )
    tested = {EXIT.sub("", line).strip() for kind, body in blocks if kind == "sh" for line in commands(body)}
    jobs = "\n".join(body for kind, body in blocks if kind == "yaml")
    used = re.findall(r"(?:run|entry): (quorate .*)", jobs)
    assert len(used) == 3
    assert set(used) <= tested


def commands_of(group: click.Group, words: tuple[str, ...] = ("quorate",)) -> Iterator[str]:
    """Every command under a group that does something itself, as it is typed."""
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        if isinstance(command, click.Group):
            yield from commands_of(command, (*words, name))
        else:
            yield " ".join((*words, name))


def test_the_page_of_commands_has_an_example_of_each() -> None:
    """A command that is new needs a line there."""
    blocks = BLOCK.findall((ROOT / "docs" / "commands.md").read_text())
    shown = "\n".join(body for kind, body in blocks if kind == "sh")
    missing = [one for one in commands_of(quorate) if not re.search(rf"\b{one}\b", shown)]
    assert missing == []


def test_every_page_is_in_the_index() -> None:
    text = (ROOT / "docs" / "index.md").read_text()
    pages = [page.name for page in (ROOT / "docs").glob("*.md") if page.name != "index.md"]
    assert [page for page in pages if f"({page})" not in text] == []


def test_the_readme_starts_with_its_commands() -> None:
    first_screen = "\n".join((ROOT / "README.md").read_text().splitlines()[:20])
    assert all(command in first_screen for command in ("pip install", "quorate check", "pytest -q"))


def test_every_python_file_of_the_docs_passes_the_strict_type_checker(tmp_path: Path) -> None:
    """What the pages teach is what a type checker accepts."""
    for page in PAGES:
        for kind, body in BLOCK.findall(page.read_text()):
            named = re.match(r"# file: (\S+)\n", body)
            if kind == "python" and named and "from django" not in body:  # Django has no type hints
                (tmp_path / named.group(1)).write_text(body)
    files = [str(path) for path in sorted(tmp_path.glob("*.py"))]
    mypy = [sys.executable, "-m", "mypy", "--strict", "--config-file", str(ROOT / "pyproject.toml"), *files]
    done = subprocess.run(mypy, cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout
