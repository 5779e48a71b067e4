"""TEMPORARY: delete together with its caller in `checker.cli.explore`."""

from pathlib import Path


def add_bytecode(site: Path) -> str:  # TEMPORARY
    """Do nothing."""
    return ""
