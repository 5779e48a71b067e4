"""Reads TOML files within the limits on input."""

import re
import tomllib
from os import PathLike
from pathlib import Path
from typing import Any

from checker.files.limits import MAX_DEPTH, TOO_DEEP, TOO_MANY_DIGITS, OverLimit, check_value
from checker.files.text import decode, read_bytes

MAX_BYTES = 4 << 20

_DEEP_KEY = re.compile(
    rf"""(?:\.[ \t]*+(?:[\w-]++|"(?:[^"\\\n]++|\\.)*+"|'[^'\n]*+')[ \t]*+){{{MAX_DEPTH}}}"""
)
"""Matches a dotted key with too many parts, for which tomllib would need quadratic time and memory."""


def candidate_files() -> list[Path]:
    """Return the paths at which pyproject.toml is searched for, from the current folder up to the first that exists."""
    here, files = Path.cwd(), []
    for folder in (here, *here.parents):
        files.append(folder / "pyproject.toml")
        if files[-1].is_file():
            break
    return files


def read_toml(path: str | PathLike[str]) -> dict[str, Any]:
    """Read and parse a TOML file.

    Raises:
        OSError: if the file cannot be read.
        ValueError: if it is not TOML, or exceeds a limit.
    """
    return parse_toml(decode(read_bytes(str(path), MAX_BYTES), limit=MAX_BYTES))


def parse_toml(text: str) -> dict[str, Any]:
    """Parse TOML; raise ValueError if the text is malformed or exceeds a limit."""
    if _DEEP_KEY.search(text):
        raise OverLimit(f"a dotted key has more than {MAX_DEPTH} parts")
    try:
        data = tomllib.loads(text)
    except tomllib.TOMLDecodeError:
        raise
    except ValueError:  # from `int`
        raise OverLimit(TOO_MANY_DIGITS) from None
    except RecursionError:
        raise OverLimit(TOO_DEEP) from None
    check_value(data)
    return data
