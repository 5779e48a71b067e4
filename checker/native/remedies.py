"""Finds a remedy when C does not compile on this machine, by compiling small test programs.

The rule it keeps: no remedy names a compiler that has just failed, and a compiler of this machine is named only after it
has compiled something.
"""

from __future__ import annotations

import importlib.util
import shlex
import shutil
import sys
from collections.abc import Callable, Iterator

from checker.installation.requirements import install_command
from checker.native import flags
from checker.native.flags import SMALL, Compiles

HEADERS = """\
#include <pthread.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
"""
"""What generated code needs of the C library."""

OF_PYTHON = (sys.executable, "-P", "-m", "ziglang", "cc")
"""The compiler that the wheel `ziglang` brings."""

PACKAGES = {
    "apt-get": "apt-get install gcc libc6-dev",
    "dnf": "dnf install gcc glibc-devel",
    "apk": "apk add gcc musl-dev",
    "pacman": "pacman -S gcc",
    "zypper": "zypper install gcc glibc-devel",
}
"""How a compiler with its headers is installed, by the command of a Linux distribution that does it."""


def how_to_get_one() -> str:
    """How a C compiler and its headers come onto this machine."""
    return f"`{_by_system() or install_command('compiler')}`"


def _by_system() -> str | None:
    if sys.platform == "darwin":
        return "xcode-select --install"
    return next((how for tool, how in PACKAGES.items() if shutil.which(tool)), None)


def installed() -> Iterator[tuple[str, ...]]:
    """The commands of all C compilers of this machine, in the order in which they are tried."""
    for name in ("cc", "gcc", "clang"):
        if shutil.which(name):
            yield (name,)
    if importlib.util.find_spec("ziglang") is not None:
        yield OF_PYTHON


def remedy(failed: tuple[str, ...], works: Callable[[tuple[str, ...]], Compiles]) -> str:
    """What to do about a compiler that did not compile generated code; `works` tries a compiler."""
    compiles, given = works(failed), flags.of_user()
    if compiles(HEADERS + SMALL, flags.NEEDED):
        if given and not compiles(HEADERS + SMALL, (*flags.NEEDED, *given)):
            return f"CFLAGS is `{shlex.join(given)}`, and with that not even a small program compiles: unset or correct it."
        return f"{_another(failed, works)} Small programs compile here, so please report this one."
    if compiles(SMALL, flags.NEEDED):
        return f"The headers of the C library are missing. Install them: {how_to_get_one()}."
    return f"It compiles no program at all. {_another(failed, works)}"


def _another(failed: tuple[str, ...], works: Callable[[tuple[str, ...]], Compiles]) -> str:
    """A compiler that works, or how to get one; in any case there is the reference engine."""
    for command in installed():
        if shutil.which(command[0]) != shutil.which(failed[0]) and works(command)(
            HEADERS + SMALL, flags.NEEDED
        ):
            return f"Use the other compiler of this machine: set CC to `{shlex.join(command)}`. Or run with --engine python."
    if "ziglang" in failed:
        return f"Install another: {how_to_get_one()}. Or run with --engine python."
    return f"Install another, `{install_command('compiler')}`, and set CC to `{shlex.join(OF_PYTHON)}`. Or run with --engine python."
