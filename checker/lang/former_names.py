"""The names that the library's properties had in version 0.1. Saved traces and searches have them, and a model cannot use them."""

import tomllib
from pathlib import Path

CURRENT_NAMES: dict[str, list[str]] = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
"""By former name. Different specs may have given one former name different current ones."""


def rename(name: str, cls: type) -> str:
    """Return the current name of a model's property, if the library has renamed it."""
    return next((each for each in (name, *CURRENT_NAMES.get(name, ())) if hasattr(cls, each)), name)
