"""A failure of the grader's machine leaves a submission without a grade."""

import errno
import os
import shlex
import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest

from checker.lang.errors import CallError
from checker.result.diagnostics import StopReason
from checker.teaching import environment, fixes, marking
from checker.teaching.answers import build_source
from checker.teaching.autograder import choose_memory_limit
from checker.teaching.environment import explain_environment_failure
from checker.teaching.exercise import find_exercise, read_exercise
from checker.teaching.interpreters import require_interpreters
from checker.teaching.limits import Limits, limit_command
from checker.teaching.roster import Entry
from tests.teaching.manual import SOLUTION, pack, quorate, write_example

LAB_LIMITS = Limits(memory_mib=choose_memory_limit(find_exercise("exactly-once")))


@pytest.fixture
def mark(tmp_path, monkeypatch):
    """Grade the body of a method, in this process so that patches apply."""
    monkeypatch.setattr(marking, "side_by_side", lambda work, batch, _: (work(item, bool) for item in batch))
    exercise = read_exercise(write_example(tmp_path / "course"))

    def mark(body=SOLUTION):
        file = tmp_path / "ada.zip"
        with file.open("wb") as stream:
            stream.write(pack({"mine.py": build_source(exercise, body)}))
        (result,) = marking.mark_entries(exercise, [Entry("ada", file, "")], Limits(), 1)
        return result

    return mark


def fail_with(error):
    def fail(*_, **__):
        raise error

    return fail


def write_script(file, text):
    file.write_text(text)
    file.chmod(0o755)
    return file


def run_limited(command, folder):
    arguments = shlex.split(limit_command(command, folder, LAB_LIMITS))
    return subprocess.run(arguments, input="", capture_output=True, text=True, timeout=60)


@pytest.mark.parametrize(
    ("script", "cause"),
    [
        ("#!/bin/sh\nexec no-such-runtime Main", "missing"),
        ("#!/no/such/shell\n", "cannot be started"),
        ("#!/bin/sh\nkill -9 $$", "out of memory"),
        ("#!/bin/sh\nsh -c 'kill -9 $$'\nexit $?", "out of memory"),
        ("#!/bin/sh\necho 'secret: No space left on device' >&2; exit 1", "disk is full"),
        ("#!/bin/sh\necho 'secret: 1: Cannot fork' >&2; exit 2", "another process"),
        ("#!/bin/sh\necho 'java.lang.UnsupportedClassVersionError: secret' >&2; exit 1", "older"),
        ("#!/bin/sh\necho 'java.lang.OutOfMemoryError: Java heap space' >&2; exit 1", None),
        ("#!/bin/sh\necho 'SyntaxError' >&2; exit 1", None),
        ("#!/bin/sh\nkill -XCPU $$", "processor time"),
    ],
)
def test_the_end_of_a_process_is_the_machines_fault_or_its_own(tmp_path, script, cause):
    run = run_limited([str(write_script(tmp_path / "solution", script))], tmp_path)
    explanation = explain_environment_failure(run.returncode, run.stderr)
    assert explanation is None if cause is None else cause in explanation and "secret" not in explanation


@pytest.mark.parametrize(
    ("name", "text", "node", "problem"),
    [
        ("a.js", "", None, "not installed"),
        ("a.js", "", "echo v12.22.9", "version 12"),
        ("a.mjs", "", "echo broken >&2; exit 1", "does not start.*broken"),
        ("solution", "#!/usr/bin/env -S A=1 node --flag\n", "echo v12.22.9", "version 12"),
        ("solution", "#!/usr/bin/no-ruby\n", None, "no-ruby"),
        ("solution", "#!/bin/sh\ncd . && exec java Main\n", None, "java"),
        ("solution", "#!/bin/sh\n# start; node 1\nexec ./node 1\n", None, None),
        ("a.js", "", "echo v24.0.0", None),
        ("a.py", "#!/no/python\n", None, None),
    ],
)
def test_interpreters_are_checked_before_a_start(tmp_path, monkeypatch, name, text, node, problem):
    monkeypatch.setenv("PATH", str(tmp_path))
    if node is not None:
        write_script(tmp_path / "node", f"#!/bin/sh\n{node}")
    file = write_script(tmp_path / name, text)
    if problem is None:
        require_interpreters(file)
    else:
        with pytest.raises(CallError, match=problem) as caught:
            require_interpreters(file)
        assert caught.value.problem.code == "exercise/no-interpreter"


@pytest.mark.external
@pytest.mark.parametrize(
    "command", ["java -XX:MaxRAM=512g -version", "node --input-type=module --eval 'await import(`fs`)'"]
)
def test_runtimes_start_within_the_autograders_limit_on_a_large_machine(tmp_path, command):
    if shutil.which(command.split()[0]) is None:
        pytest.skip("the runtime is not installed")
    run = run_limited(shlex.split(command), tmp_path)
    assert (run.returncode, run.stdout) == (0, ""), run.stderr


@pytest.mark.parametrize("code", ["native/no-compiler", "native/compiler-fails", "exercise/environment"])
def test_an_error_about_the_machine_is_not_graded(mark, monkeypatch, code):
    monkeypatch.setattr(marking, "grade_fix", fail_with(CallError(code, "the cause")))
    assert (mark().grade, mark().failure) == (None, "the cause")


def test_a_file_that_the_disk_cannot_read_is_not_graded(mark, monkeypatch):
    monkeypatch.setattr("checker.files.text.read_bytes", fail_with(OSError(errno.EIO, "I/O error")))
    assert mark().grade is None


def test_a_full_disk_during_unpacking_is_not_graded(mark, monkeypatch):
    monkeypatch.setattr(Path, "write_bytes", fail_with(OSError(errno.ENOSPC, "full")))
    assert "cannot be unpacked" in mark().failure


def test_a_worker_that_cannot_start_is_not_graded(mark, monkeypatch):
    monkeypatch.setattr(marking, "side_by_side", fail_with(OSError(errno.EAGAIN, "no more processes")))
    assert "cannot start" in mark().failure


def test_only_a_right_answer_is_graded_on_a_full_disk(mark, monkeypatch):
    monkeypatch.setattr(environment, "MIN_FREE_BYTES", 1 << 70)
    assert (mark("return True").grade, mark().grade.right) == (None, True)


def test_a_killed_answer_is_not_graded(mark):
    assert "out of memory" in mark("import signal\nsignal.raise_signal(9)").failure


def test_a_search_without_memory_is_not_graded(mark, monkeypatch):
    result = SimpleNamespace(stop_reason=StopReason.MEMORY_LIMIT, stopped="too little memory", violated=())
    monkeypatch.setattr(fixes, "run_check", lambda *_: result)
    assert "too little memory" in mark().failure


@pytest.mark.parametrize(("user", "problem"), [("no-such-user", "no user"), ("nobody", "only root")])
def test_a_user_that_cannot_be_used_gives_no_grades(tmp_path, monkeypatch, user, problem):
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    run = quorate("grade", write_example(tmp_path), tmp_path / "replica.py", "--user", user)
    assert (run.exit_code, problem in run.output) == (2, True)
