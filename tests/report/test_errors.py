"""How a mistake is drawn; and that the registry has every error code."""

import ast
import re
from pathlib import Path

from checker.lang.errors import Location, Problem
from checker.report.errors import render_problem
from checker.result.codes import list_explanations

ROOT = Path(__file__).parents[2]
RAISERS = {"Problem", "SpecError", "CallError", "OrphanedTrace", "subset_error", "_error", "_unbounded_error"}


def test_a_problem_shows_what_where_why_and_what_instead(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.py").write_text("x = 1\n\ty = x + zebra\n")
    at = Location(str(tmp_path / "a.py"), 2, 10, 15)
    problem = Problem("a/b", "it is wrong", "because", "write this", at, ("it happened",))
    assert render_problem(problem) == (
        "error[a/b]: it is wrong\n"
        " --> a.py:2:10\n"
        "  |\n"
        "2 | \ty = x + zebra\n"
        "  | \t        ^^^^^\n"
        "why: because\n"
        "note: it happened\n"
        "instead: write this\n"
    )


def test_a_problem_without_a_location_has_no_source():
    assert render_problem(Problem("a/b", "it is wrong")) == "error[a/b]: it is wrong\n"


def test_a_location_in_a_deleted_file_keeps_its_file_name():
    problem = Problem("a/b", "wrong", at=Location("/nowhere/a.py", 3, 1))
    assert render_problem(problem) == "error[a/b]: wrong\n --> /nowhere/a.py:3:1\n"


def test_carets_end_with_the_line():
    problem = Problem("a/b", "wrong", at=Location("command line", 1, 4, 99, "-c x=1"))
    assert render_problem(problem).splitlines()[-1] == " |    ^^^^"


def test_a_long_line_is_cut_to_the_part_around_the_location(tmp_path):
    (tmp_path / "h.json").write_text("a" * 100_000 + "!" + "b" * 100_000)
    text = render_problem(Problem("x/y", "wrong", at=Location(str(tmp_path / "h.json"), 1, 100_001)))
    source, carets = text.splitlines()[3:5]
    assert len(source) < 500
    assert source[carets.index("^")] == "!"


def test_long_remarks_wrap_under_their_first_word():
    lines = render_problem(Problem("a/b", "wrong", why="word " * 40), width=60).splitlines()
    assert all(len(line) <= 60 for line in lines)
    assert all(line.startswith("     word") for line in lines[2:])


def test_colours_are_added_and_nothing_else():
    problem = Problem("a/b", "wrong", "because", "this", Location("command line", 1, 1, 3, "abc"))
    coloured = render_problem(problem, colour=True)
    assert "\x1b[" in coloured
    assert re.sub(r"\x1b\[[\d;]*m", "", coloured) == render_problem(problem)


def codes() -> set[str]:
    """Every code in the source: the first argument of a SpecError or a CallError, the second of `read_text`."""
    codes = set()
    for file in [*(ROOT / "checker").rglob("*.py"), *(ROOT / "impl").rglob("*.py")]:
        for node in ast.walk(ast.parse(file.read_text())):
            if isinstance(node, ast.Call) and getattr(node.func, "id", "") in RAISERS and node.args:
                codes |= _texts(node.args[0])
            elif isinstance(node, ast.Call) and getattr(node.func, "id", "") == "read_text":
                codes |= _texts(node.args[1])
            elif file.parent.name == "lowering" and (code := _refusal(node)):
                codes.add(f"process/{code}")
            elif isinstance(node, ast.Constant) and re.search(r"/coroutines/|/tabulated_", file.as_posix()):
                codes |= set(re.findall(r"^[a-z]+/[a-z-]+$", str(node.value)))
    return codes


def _refusal(node: ast.AST) -> str | None:
    """The code that a call of the lowering's `refuse` passes, without its prefix."""
    match node:
        case ast.Call(func=ast.Attribute(attr="refuse"), args=[ast.Constant(value=str(code)), *_]):
            return code
    return None


def _texts(node: ast.expr) -> set[str]:
    if isinstance(node, ast.JoinedStr):
        return {"".join(part.value if isinstance(part, ast.Constant) else "*" for part in node.values)}
    return {n.value for n in ast.walk(node) if isinstance(n, ast.Constant) and "/" in str(n.value)}


def test_every_code_is_documented_with_its_remedy():
    listed = {explanation.code for explanation in list_explanations() if explanation.severity == "error"}
    used = codes() | {"internal"}
    plain = {code for code in used if "*" not in code}
    patterns = [code.replace("*", "[a-z]+") for code in used if "*" in code]
    matched = {code for code in listed if any(re.fullmatch(pattern, code) for pattern in patterns)}
    assert sorted(plain - listed) == [], "codes that checker/result/codes.toml lacks"
    assert sorted(listed - plain - matched) == [], "codes that no longer exist"
    assert all(any(re.fullmatch(p, code) for code in listed) for p in patterns)
