"""TEMPORARY: delete together with its caller in `checker.changes.diff`."""

from contextlib import nullcontext

compiling = nullcontext  # TEMPORARY
