"""Chooses the C compiler flags, dropping optimisation flags that the compiler rejects.

No flag depends on the compiler's name. The compiler is probed with a small program, and only after a build
with all flags has failed, so probing costs nothing if it accepts them all.
"""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar

from checker.lang.errors import CallError

REQUIRED = ("-O2", "-std=gnu11", "-shared", "-fPIC", "-pthread", "-w")
"""Required flags. -O3 takes 50% longer to compile and speeds up a search by a few per cent at most."""

TUNING = (("-fpeel-loops",), ("-funswitch-loops",), ("-march=native", "-mcpu=native"))
"""Optional optimisation flags. A compiler gets the first flag of each group that it accepts."""

ALL = (*REQUIRED, *(group[0] for group in TUNING))

QUICK = ("-Og",)
"""Overrides the optimisation level: compiling takes a third of the time, and the search 50% longer.

This pays off below a few hundred thousand states.
"""

_quick: ContextVar[bool] = ContextVar("quick", default=False)

PROBE_SOURCE = "int quorate_small(void) { return 0; }\n"
"""A test program that any compiler accepts if its flags are valid."""

Compiles = Callable[[str, Sequence[str]], bool]
"""Tests whether a C source compiles with the given flags."""


@contextmanager
def quick_builds(wanted: bool = True) -> Iterator[None]:
    """Favour compile time over search speed inside the `with` block."""
    before = _quick.set(wanted)
    try:
        yield
    finally:
        _quick.reset(before)


def quick_flags() -> tuple[str, ...]:
    """Return the extra flags for a quick build, if one was requested."""
    return QUICK if _quick.get() else ()


def cflags() -> tuple[str, ...]:
    """Return the flags in the environment variable CFLAGS."""
    return split_variable("CFLAGS")


def split_variable(variable: str) -> tuple[str, ...]:
    """Split an environment variable as a shell would. Raises CallError if its quoting is invalid."""
    text = os.environ.get(variable, "")
    try:
        return tuple(shlex.split(text))
    except ValueError as error:
        raise CallError(
            "native/unclosed-quote",
            f"the environment variable {variable} is `{text}`, which is not valid shell syntax: {str(error).lower()}",
            instead=f"Close the quotation mark, or unset {variable}.",
        ) from error


def probe_flags(compiles: Compiles) -> tuple[str, ...] | None:
    """Return the flags that a compiler accepts, or None if it cannot compile anything."""
    if not compiles(PROBE_SOURCE, REQUIRED):
        return None
    accepted = [
        next((flag for flag in group if compiles(PROBE_SOURCE, (*REQUIRED, flag))), None) for group in TUNING
    ]
    return (*REQUIRED, *(flag for flag in accepted if flag is not None))
