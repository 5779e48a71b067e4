"""Syntax-checks C for other platforms, with the clang and the headers of the `ziglang` wheel."""

import importlib.util
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from checker.engine.native import cache
from checker.engine.native.cache import RUNTIME
from checker.engine.native.remedies import ZIG_COMMAND
from tests.one_search import check

MACHINES = {
    "arm64-apple-macosx11": ["any-darwin-any", "any-macos-any"],
    "x86_64-apple-macosx11": ["any-darwin-any", "any-macos-any"],
    "aarch64-linux-gnu": ["aarch64-linux-gnu", "generic-glibc", "aarch64-linux-any", "any-linux-any"],
    "x86_64-linux-musl": ["x86_64-linux-musl", "generic-musl", "x86-linux-any", "any-linux-any"],
}
"""Each platform's clang target and header folders. One folder's name depends on the version of the wheel."""

COMPILERS = {"gcc": ("gcc",), "clang": ZIG_COMMAND}

WARNINGS = ["-Wall", "-Wextra", "-Wno-unused", "-Wno-unused-parameter", "-Werror"]


def zig() -> Path:
    """The wheel's folder. Skips the test if the wheel is missing."""
    package = importlib.util.find_spec("ziglang")
    if package is None or not package.submodule_search_locations:
        pytest.skip("the wheel ziglang, which knows other machines, is not installed")
    return Path(package.submodule_search_locations[0])


def complaints(
    source: Path, machine: str, include: Path = RUNTIME, warnings: Sequence[str] = WARNINGS
) -> str:
    """Clang's diagnostics for a file on a target platform, without generating code."""
    folder = zig()
    headers = [folder / "lib/include", *[folder / "lib/libc/include" / name for name in MACHINES[machine]]]
    include_flags = [part for header in headers if header.is_dir() for part in ("-isystem", str(header))]
    command = [
        str(folder / "zig"),
        "clang",
        f"--target={machine}",
        "-nostdinc",
        *include_flags,
        f"-I{include}",
    ]
    result = subprocess.run(
        [*command, "-std=gnu23", "-fsyntax-only", *warnings, str(source)], capture_output=True, text=True
    )
    return result.stderr or ("" if result.returncode == 0 else f"ended with {result.returncode}")


class _Made(BaseException):
    """Carries a model's generated C out of a check, before it is compiled."""


def generate_c(model: Any, monkeypatch: pytest.MonkeyPatch) -> str:
    """The C that a check of a model would compile."""

    def give(unit: cache.Unit, *_: Any) -> None:
        raise _Made(unit.text)

    with monkeypatch.context() as patch:
        patch.setattr(cache, "build_ahead", lambda *_: None)
        patch.setattr(cache, "find", give)  # which first looks for the optimised library
        with pytest.raises(_Made) as raised:
            check(model, engine="native")
    return str(raised.value.args[0])
