"""The old location of the owners of files."""

# TEMPORARY: delete this file when `checker.cli.verdict_cache` imports the new one.
from checker.lang.spec_files import Owner, location_of, owner_of

__all__ = ["Owner", "location_of", "owner_of"]
