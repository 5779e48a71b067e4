"""A process that is a plain `def` has the outcomes of the same code with `await`, and is refused where it could differ."""

import linecache
import re

import pytest

from checker.lang.errors import SpecError
from checker.report.behaviour import violation_lines
from tests.engine.asyncio.specs import at_end, build, run, violated_names
from tests.one_search import check

TOP = "import random, subprocess, time\nEND = []"


def run_blocking(folder, body, top="", **parts):
    return run(folder, body, top=f"{TOP}\n{top}", define="def", **parts)


BODIES = {
    "lost update": ("value = await s.db.get()\nawait s.db.put(value + 1)", ""),
    "one call": ("value = await s.db.add()\ns.log.append(value)", ""),
    "field across a call": ("n = s.n\nawait s.db.get()\ns.n = n + 1", ""),
    "alias across a call": ("log = s.log\nvalue = await s.db.add()\nlog.append(value)", ""),
    "step": ("n = s.n\nawait step()\ns.n = n + 1", ""),
    "until": ("s.n += 1\nawait until(lambda: s.n == 2)\nvalue = await s.db.add()\ns.log.append(value)", ""),
    "choose": ("s.n += choose([1, 10])", ""),
    "crash": ("await s.db.add()\ns.n += 1", "crashes: int = 1"),
    "restart": ("await s.db.add()\ns.n += 1", "crashes: int = 1\nrestarts: bool = True"),
    "timeout": ("try:\n    await s.db.add()\nexcept TimeoutError:\n    s.n += 1", "timeouts: int = 1"),
    "late call": (
        "try:\n    await s.db.add()\nexcept TimeoutError:\n    s.n = await s.db.get()",
        "timeouts: int = 1\nlate: bool = True",
    ),
}
CANDIDATES = [(n, value) for n in (0, 1, 2, 11, 20) for value in range(4)]


@pytest.mark.parametrize("name", BODIES)
def test_the_outcomes_are_those_of_a_coroutine(name, tmp_path):
    body, faults = BODIES[name]
    goals = "".join(
        f"@sometimes\ndef has_{n}_{value}_{index}(self, s):\n"
        f"    return (s.n, s.db.value, s.log) == ({n}, {value}, {log})\n"
        for n, value in CANDIDATES
        for index, log in enumerate(([], [1, 2], [2, 1]))
    )

    def list_outcomes(folder, body, define):
        folder.mkdir()
        spec = build(folder, body, members=f"{faults}\n{goals}", nodes=2, define=define).Spec()
        return {prop.name for prop in check(spec, engine="asyncio").properties if prop.trace is not None}

    expected = list_outcomes(tmp_path / "coroutine", body, "async def")
    assert len(expected) > 1
    assert list_outcomes(tmp_path / "blocking", body.replace("await ", ""), "def") == expected


@pytest.mark.parametrize(
    ("body", "condition", "holds"),
    [
        ("n = s.n\ntime.sleep(1)\ns.n = n + 1", "s.n == 2", False),
        ("n = s.n\nlen(str(n))\ns.n = n + 1", "s.n == 2", True),
        ("s.n += random.choice([0, 1])", "s.n < 2", False),
        ("s.log.append(str(uuid.uuid4()))", "len(set(s.log)) == 2", True),
        ("start = time.time()\ntime.sleep(5)\ns.log.append(time.time() - start >= 5)", "all(s.log)", True),
        (
            "async def both():\n    s.log.append(await s.db.add())\nasyncio.run(both())",
            "sorted(s.log) == [1, 2]",
            True,
        ),
    ],
)
def test_sleeps_choices_ids_and_clocks(body, condition, holds, tmp_path):
    result = run_blocking(tmp_path, body, nodes=2, members=at_end(condition))
    assert (result.holds, violated_names(result)) == (holds, [] if holds else ["goal"])


@pytest.mark.parametrize(
    ("top", "call"),
    [
        ("from time import sleep", "sleep"),
        ("pause = (lambda sleep: lambda seconds: sleep(seconds))(time.sleep)", "pause"),
        ("class Timer: ...\nTIMERS = [Timer()]\nTIMERS[0].sleep = time.sleep", "TIMERS[0].sleep"),
    ],
    ids=["global", "closure", "attribute"],
)
def test_a_function_that_was_stored_on_import_is_replaced(top, call, tmp_path):
    body = f"n = s.n\n{call}(0.001)\ns.n = n + 1"
    assert violated_names(run_blocking(tmp_path, body, top, nodes=2, members=at_end("s.n == 2"))) == ["goal"]


def test_an_exception_names_its_line(tmp_path):
    result = run_blocking(tmp_path, "if s.db.add() == 2:\n    {}['missing']", nodes=2)
    assert violated_names(result) == ["no_process_fails"]
    assert re.search(
        r"uncaught KeyError: 'missing' \(\w+\.py:47\)",
        "\n".join(line.text for line in violation_lines(result.violated[0], 200)),
    )


@pytest.mark.parametrize(
    "body",
    [
        "try:\n    assert s.db.add() == 1\nexcept Exception:\n    pass",
        "async def fail():\n    raise ValueError\n"
        "async def start():\n    asyncio.create_task(fail())\n    await asyncio.sleep(1)\nasyncio.run(start())",
    ],
    ids=["assertion", "task"],
)
def test_a_swallowed_failure_counts(body, tmp_path):
    assert violated_names(run_blocking(tmp_path, body, nodes=2)) == ["no_process_fails"]


def test_a_swallowed_mistake_is_reported(tmp_path):
    body = "try:\n    {}\nexcept Exception:\n    pass".format
    assert "looks like a mistake" in str(run_blocking(tmp_path, body("s.db.missing()")).warnings)
    with pytest.raises(SpecError, match="name 'missing' is not defined"):
        run_blocking(tmp_path, body("missing()"))


def test_an_alias_into_a_service_stays_up_to_date(tmp_path):
    top = "class Box(Service):\n    items: list[int] = []\n    async def push(self):\n        self.items.append(1)"
    body = "items = s.box.items\ns.box.push()\nuntil(lambda: len(items) == 2)"
    assert run_blocking(tmp_path, body, top, fields="box: Box", nodes=2).holds


@pytest.mark.parametrize(
    ("body", "is_reported"),
    [
        ("job = s.jobs[0]\nstep()\ns.n += job['n']\ns.jobs.pop(0)", True),
        ("log = s.log\nstep()\nlog.append(1)\ns.log = []", True),
        ("job = s.jobs.pop(0)\ns.log.append(s.db.add())\ns.n += job['n']", False),
        ("s.log = [*s.log, 1]\nstep()\ns.log = []", False),
    ],
)
def test_an_alias_of_a_replaced_object_is_reported(body, is_reported, tmp_path):
    result = run_blocking(tmp_path, body, fields="jobs: list[Any] = [{'n': 0}, {'n': 5}]", nodes=2)
    assert ("replaces or moves" in str(result.warnings)) == is_reported


def test_a_global_is_private_and_the_report_says_so(tmp_path):
    result = run_blocking(
        tmp_path, "END.append(1)\ns.db.get()\ns.n = len(END)", nodes=2, members=at_end("s.n == 1")
    )
    assert result.has_passed
    assert any(re.search(r"changes `\S*END`", warning) for warning in result.warnings)


@pytest.mark.parametrize(
    "line",
    [
        "threading.Thread(target=print).start()",
        "subprocess.run(['true'])",
        "open(os.path.join(os.path.dirname(__file__), 'log'), 'w')",
        "socket.socket(socket.AF_UNIX).connect(os.path.join(os.path.dirname(__file__), 'absent'))",
    ],
)
def test_the_outside_world_is_refused_even_if_the_error_is_caught(line, tmp_path):
    with pytest.raises(SpecError) as raised:
        run_blocking(tmp_path, f"try:\n    {line}\nexcept BaseException:\n    pass")
    assert raised.value.problem.code.startswith("process/")
    assert line in linecache.getline(raised.value.problem.at.file, raised.value.problem.at.line)
    assert not (tmp_path / "log").exists()


def test_a_command_can_find_its_modules_and_parse_its_arguments(tmp_path, monkeypatch):
    monkeypatch.setenv("LANGUAGE", "de")  # argparse then looks for a translation
    body = "argparse.ArgumentParser().parse_args([])\ns.n = len([*pkgutil.iter_modules([os.path.dirname(__file__)])])"
    assert run_blocking(tmp_path, body, top="import argparse, pkgutil", members=at_end("s.n > 0")).holds


def test_a_thread_is_refused_with_advice_for_blocking_code(tmp_path):
    with pytest.raises(SpecError, match="another thread") as raised:
        run_blocking(tmp_path, "threading.Thread(target=print).start()")
    assert "without a pool" in raised.value.problem.instead


def test_a_process_that_differs_between_runs_is_refused(tmp_path):
    top = "import ctypes\nPID = ctypes.CDLL(None).getpid"
    with pytest.raises(SpecError) as raised:
        run_blocking(tmp_path, "s.db.put(PID())", top=top)
    assert raised.value.problem.code in ("process/nondeterministic", "process/outside")


def test_a_coroutine_that_is_dropped_is_refused(tmp_path):
    with pytest.raises(SpecError) as raised:
        run_blocking(tmp_path, "count(s)", top="async def count(s):\n    s.n += 1")
    assert raised.value.problem.code == "process/not-awaited"


def test_a_long_loop_runs_to_its_end(tmp_path):
    result = run_blocking(tmp_path, "for _ in range(20):\n    s.db.add()", members=at_end("s.db.value < 20"))
    assert violated_names(result) == ["goal"]


def test_a_loop_that_polls_is_never_a_plain_pass(tmp_path):
    result = run_blocking(tmp_path, "while not s.db.get():\n    pass", members=at_end("False"))
    assert not result.holds
    assert any("cannot tell when a blocking process repeats" in warning for warning in result.warnings)
