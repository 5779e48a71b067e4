"""Finds out which tests run which blocks of the source, also in the processes that they start.

A run of pytest with this module as a plugin writes a file for each test into the folder `QUORATE_PROBES`: its name after `@`, its processor
time and whether it failed after `=`, and the blocks that it ran, as `file:line` of their first statement.  The source is compiled with a probe in
each block; files stay as they are.  Specs have no probes, because their bytecode is a part of what is checked.
"""

from __future__ import annotations

import ast
import builtins
import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType
from typing import Any

FOLDER = "QUORATE_PROBES"
TEST = "QUORATE_PROBES_TEST"
"""The number of the test that runs; the processes that it starts inherit it."""
ROOT = Path(__file__).resolve().parents[1]
PROBED = tuple(f"{ROOT / folder}{os.sep}" for folder in ("checker", "impl"))

COLLECTION = "collection"
"""Instead of a test: what runs when modules are imported."""

_usual = SourceFileLoader.source_to_code
_seen: set[str] = set()
_file = -1


def blocks(tree: ast.AST) -> Iterator[list[ast.stmt]]:
    """The lists of statements that run as a whole, in the functions of a module."""
    inside = [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]
    found: dict[int, list[ast.stmt]] = {}
    for node in [node for function in inside for node in ast.walk(function)]:
        for part in ("body", "orelse", "finalbody"):
            block = getattr(node, part, None)
            if isinstance(block, list) and block and not isinstance(node, ast.ClassDef):
                found[id(block)] = block
    yield from found.values()


def block_of(file: str, line: int) -> str | None:
    """The innermost block that has a line, as tests name it; the head of a function belongs to the body."""
    found = max((first for lines, first in _spans(file) if line in lines), default=None)
    return None if found is None else f"{file}:{found}"


@cache
def _spans(file: str) -> list[tuple[range, int]]:
    """The lines of each block, and the line of its first statement."""
    tree = ast.parse((ROOT / file).read_bytes())
    functions = [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]
    return [
        *(
            (range(block[0].lineno, (block[-1].end_lineno or 0) + 1), block[0].lineno)
            for block in blocks(tree)
        ),
        *((range(node.lineno, node.body[0].lineno), node.body[0].lineno) for node in functions),
    ]


def _with_probes(self: SourceFileLoader, data: Any, path: Any, **options: Any) -> CodeType:
    if not (isinstance(data, bytes) and str(path).startswith(PROBED)):
        return _usual(self, data, path, **options)
    tree = ast.parse(data, path)
    file = Path(path).relative_to(ROOT).as_posix()
    for block in [*blocks(tree)]:
        name = f"{file}:{block[0].lineno}"
        probe = ast.parse(f"{name!r} in __seen__ or __ran__({name!r})").body[0]
        for node in ast.walk(probe):
            ast.copy_location(node, block[0])
        has_docstring = isinstance(block[0], ast.Expr) and isinstance(block[0].value, ast.Constant)
        block.insert(int(has_docstring), probe)
    return _usual(self, tree, path, **options)


def _ran(name: str) -> None:
    _seen.add(name)
    with suppress(OSError):
        os.write(_file, f"{name}\n".encode())


def _begin(test: str) -> None:
    global _file
    if _file >= 0:
        os.close(_file)
    _file = os.open(Path(os.environ[FOLDER], test), os.O_CREAT | os.O_APPEND | os.O_WRONLY)
    _seen.clear()


def install() -> None:
    """Let each module that is imported from here on have probes."""
    sys.pycache_prefix = str(
        ROOT / ".outside/compiled"
    )  # a process without probes must not find this bytecode
    vars(builtins).update(__seen__=_seen, __ran__=_ran)
    setattr(SourceFileLoader, "source_to_code", _with_probes)  # noqa: B010 - a method, for a type checker
    _begin(os.environ.get(TEST, COLLECTION))


class Plugin:
    """Gives each test a file of its own."""

    count = 0

    def pytest_runtest_protocol(self, item: Any) -> None:
        """Before its first fixture."""
        self.count += 1
        os.environ[TEST] = str(self.count)
        _begin(str(self.count))
        self.before = sum(os.times()[:4])
        os.write(_file, f"@ {item.nodeid}\n".encode())

    def pytest_runtest_logreport(self, report: Any) -> None:
        """After each phase of a test."""
        if report.when == "teardown":
            os.write(_file, f"= {sum(os.times()[:4]) - self.before:.3f}\n".encode())
        if report.failed:
            os.write(_file, b"= failed\n")


def pytest_configure(config: Any) -> None:
    """As a plugin, `-p probes`."""
    config.pluginmanager.register(Plugin())


if FOLDER in os.environ and "__seen__" not in vars(builtins):
    install()
