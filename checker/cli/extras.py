"""Tells the user how to install an optional package when a command fails to import it.

The rule it keeps: a package that is missing is the caller's to install, and no fault of Quorate's.  `tests/cli/test_extras.py`
compares the table with what the package declares.
"""

from __future__ import annotations

import sys

from checker.lang.errors import CallError

PACKAGES = {
    "quorate": ("attr", "attrs", "click", "networkx", "psutil", "rich", "z3"),
    "quorate[cluster]": (
        "cattrs",
        "cryptography",
        "httptools",
        "httpx",
        "immutables",
        "msgpack",
        "prometheus_client",
        "starlette",
        "structlog",
        "tomli_w",
        "uvicorn",
        "uvloop",
        "yaml",
    ),
    "quorate[compiler]": ("ziglang",),
    "quorate[cvc5]": ("cvc5",),
    "hypothesis": ("hypothesis",),
    "pytest": ("pytest",),
}
"""What to install for which modules."""

OF_POSIX = ("fcntl", "resource", "uvloop")
"""Modules that Python has on Linux and on a Mac, and not on Windows."""


def missing(error: BaseException) -> CallError | None:
    """What to tell where the import of a module failed that can be installed; None for any other error."""
    if not isinstance(error, ModuleNotFoundError) or error.name is None:
        return None
    module = error.name.partition(".")[0]
    if sys.platform == "win32" and module in OF_POSIX:
        return CallError(
            "call/no-system",
            "this part of Quorate does not run on Windows itself",
            why=f"It needs `{module}`, which Python has on Linux and on a Mac only.",
            instead="Run it in WSL, the Linux of Windows.",
        )
    package = next((name for name, modules in PACKAGES.items() if module in modules), None)
    if package is None:
        return None
    return CallError(
        "call/no-package",
        f"this needs the package `{module}`, which is not installed",
        why="Quorate installs by itself only what checking a spec needs.",
        instead=f"Install it: `pip install '{package}'`{_in_a_checkout(package)}.",
    )


def _in_a_checkout(package: str) -> str:
    """The other way to install an extra of Quorate; empty for any other package."""
    name, _, extra = package.partition("[")
    return f", or in a checkout `pip install --editable '.[{extra}'`" if name == "quorate" else ""
