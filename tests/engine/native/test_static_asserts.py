"""Compile-time and runtime assertions in the native engine.

A mismatch between a C struct and its ctypes mirror fails to compile, with a message that names the field. In a
checked build, violating an invariant of the runtime aborts the process.
"""

import ctypes
import os
import shutil
import subprocess
import sys
from ctypes import c_uint64
from enum import IntEnum
from pathlib import Path
from typing import Any

import pytest

from checker.engine.native import cache, library
from checker.engine.native.compiler import require_compiler
from checker.engine.native.static_asserts import static_asserts
from checker.lang.errors import CallError
from tests.engine.native.runtime.harness import MODELS, RUNTIME, compiler

C = """#include <stdint.h>
enum { COLOUR_RED = 1, COLOUR_BLUE = 2 };
typedef struct Point { uint64_t x, y; uint32_t z; } Point;
"""


def mirror(*fields: tuple[str, Any]) -> type[ctypes.Structure]:
    """A ctypes structure with the given fields."""
    return type("Point", (ctypes.Structure,), {"_fields_": list(fields), "__module__": "here"})


X, Y, Z = ("x", c_uint64), ("y", c_uint64), ("z", ctypes.c_uint32)


def compile_with_asserts(structure: type[ctypes.Structure], **colours: int) -> None:
    """Compile the C above with static asserts for a ctypes structure and an enum."""
    numbers: Any = IntEnum("Colour", colours)
    text = C + static_asserts({"Point": structure}, {"COLOUR_": numbers})
    cache.library(text, "point", require_compiler())


def test_matching_declarations_compile() -> None:
    compile_with_asserts(mirror(X, Y, Z), RED=1, BLUE=2)


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ((Y, X, Z), "here.Point has y at a different offset"),
        ((X, Y, ("z", ctypes.c_uint16)), "here.Point has z at a different offset"),
        ((X, Y), "here.Point lacks a field"),
    ],
    ids=["moved", "narrower", "missing"],
)
def test_a_field_that_differs_is_named(fields: Any, message: str) -> None:
    with pytest.raises(CallError) as raised:
        compile_with_asserts(mirror(*fields))
    assert message in str(raised.value)


def test_an_enum_value_that_differs_is_named() -> None:
    with pytest.raises(CallError, match="Colour has another BLUE"):
        compile_with_asserts(mirror(X, Y, Z), RED=1, BLUE=3)


def test_every_shared_structure_has_static_asserts() -> None:
    """A structure or enum that is added to the C interface must be added to the asserts too."""
    structures = [
        value
        for value in vars(library).values()
        if isinstance(value, type) and issubclass(value, (ctypes.Structure, IntEnum)) and value is not IntEnum
    ]
    assert len(structures) >= 8
    assert [
        structure.__name__
        for structure in structures
        if f"library.{structure.__name__} " not in library.STATIC_ASSERTS
    ] == []


# -- rules ----------------------------------------------------------------------------------------

CHECKED = "-DQUORATE_CHECKED"

SEARCHES = """
from quorate import check, simulate
from specs.transactions.two_phase_commit import TwoPhaseCommit
model = TwoPhaseCommit(rms=3)
for options in ({}, {"symmetry": False, "workers": 2}, {"search": "dfs"}, {"compact_bits": 40}):
    print(check(model, engine="native", **options).exit_code)
print(len(simulate(model, engine="native", behaviours=20).violated))
"""


def test_searches_violate_no_runtime_assertion(tmp_path: Path) -> None:
    """Covers searches with and without symmetry, in every order, and with lassos and refinements."""
    environment = {**os.environ, "CFLAGS": f"{CHECKED} -O1", "QUORATE_CACHE": str(tmp_path)}
    result = subprocess.run(
        [sys.executable, "-c", SEARCHES], env=environment, capture_output=True, text=True, timeout=300
    )
    assert (result.returncode, result.stderr) == (0, "")
    assert result.stdout.split() == ["0"] * 5


def test_a_failed_runtime_assertion_aborts_the_process(tmp_path: Path) -> None:
    """The runtime is patched to store a state without reserving space. Only checked builds notice."""
    shutil.copytree(RUNTIME.parent, tmp_path / "native", ignore=shutil.ignore_patterns("*.py", "__pycache__"))
    table = tmp_path / "native" / "runtime" / "table.c"
    text = table.read_text(encoding="utf-8")
    broken = text.replace("if (!storage_ready(w)) return LINE_NO_ROOM;", "storage_ready(w), w->room = 0;")
    assert broken != text
    table.write_text(broken, encoding="utf-8")
    driver = tmp_path / "driver"
    flags = ["-std=c23", "-O1", "-w", "-pthread", f"-I{table.parent}", "-DWIDTH=1", CHECKED]
    subprocess.run([compiler(), *flags, str(MODELS / "driver.c"), "-o", str(driver)], check=True)
    result = subprocess.run([str(driver)], capture_output=True, text=True, timeout=120)
    assert result.returncode != 0
    assert "storage_write" in result.stderr
    assert "w->room > 0" in result.stderr
