"""Standard output carries only reports. If it cannot be written, the error is a single line."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
QUORATE = (sys.executable, "-m", "checker")


@pytest.fixture
def talkative(tmp_path, specs) -> Path:
    """A counter spec that prints on import, in an action and in a property."""
    text = (specs / "counter.py").read_text()
    text = text.replace(
        "        return s.count <= self.limit",
        "        print('judging')\n        return s.count <= self.limit",
    )
    text = text.replace("        if s.count >=", "        print('acting')\n        if s.count >=")
    file = tmp_path / "counter.py"
    file.write_text(text + "\n\nprint('importing')\n")
    return file


@pytest.mark.parametrize("command", ["check", "simulate"])
def test_what_a_spec_prints_does_not_corrupt_json(quorate, talkative, command):
    """The spec's output goes to standard error."""
    result = quorate(command, talkative, "--format", "json")
    assert json.loads(result.stdout)["spec"] == "counter"
    for line in ("importing\n", "acting\n", "judging\n"):
        assert line in result.stderr


def test_what_a_spec_prints_is_not_in_a_replay(quorate, talkative, tmp_path):
    """This covers output during both the import and the replay."""
    trace = tmp_path / "trace.json"
    quorate("check", talkative, "-c", "jump=5", "--save-trace", trace)
    result = quorate("replay", talkative, trace)
    assert "PASS: the trace is a behaviour of Counter" in result.stdout
    assert "ing\n" not in result.stdout
    assert "importing\n" in result.stderr


def test_what_a_spec_prints_is_not_in_show(quorate, talkative):
    """`show` only imports the spec."""
    result = quorate("show", talkative)
    assert result.stdout.startswith("counter\n")
    assert result.stderr == "importing\n"
    assert "importing" not in result.stdout


def test_what_the_library_prints_is_not_in_list(tmp_path, monkeypatch, quorate):
    """A module that is imported for the list prints to standard error."""
    (tmp_path / "loud.py").write_text("print('importing')\n")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr("checker.library.discovery._module_names", lambda: iter(["loud"]))
    result = quorate("list", "--all")
    assert "importing" not in result.stdout
    assert result.stderr == "importing\n"


def test_standard_output_is_restored_after_a_command(quorate, talkative):
    """It is restored after an error too."""
    before = sys.stdout
    quorate("check", talkative, "-c", "limits=3")
    assert sys.stdout is before


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="needs /dev/full")
@pytest.mark.parametrize("command", ["--help", "check --help", "list", "check two-phase-commit"])
def test_a_full_disk_is_reported_in_one_line(command):
    """There is no traceback, and the exit code cannot be mistaken for a verdict."""
    with open("/dev/full", "w") as full:
        result = subprocess.run(
            [*QUORATE, *command.split()],
            cwd=ROOT,
            stdout=full,
            stderr=subprocess.PIPE,
            text=True,
            check=False,
        )
    message = "standard output cannot be written: No space left on device"
    assert result.stderr == f"error[call/cannot-write]: {message}\n"
    assert result.returncode == 2


def test_a_closed_standard_output_is_reported_in_one_line():
    """A shell's `>&-` closes it like this."""
    result = subprocess.run(
        ["sh", "-c", 'exec "$0" -m checker show two-phase-commit >&-', sys.executable],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.stderr == "error[call/cannot-write]: standard output cannot be written: it is closed\n"
    assert result.returncode == 2


def test_a_bare_checkout_without_click_says_what_to_install():
    """Without site-packages, no dependency is available."""
    result = subprocess.run(
        [sys.executable, "-S", "-E", "-m", "checker", "list"],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.stderr.startswith("quorate needs attrs, click, psutil, rich: run `")
    assert all(word in result.stderr for word in (sys.executable, "pip install", '"click>=', '"z3-solver>='))
    assert result.stdout == ""
    assert result.returncode == 2
