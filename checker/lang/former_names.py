"""The names that the library's properties had in version 0.1. Saved traces have them, and a model cannot use them."""

import tomllib
from pathlib import Path

CURRENT_NAMES: dict[str, list[str]] = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
"""By former name. Different specs may have given one former name different current ones."""
