"""TEMPORARY: import `without_guards` from `checker.result.why.walker`."""

from checker.result.why.walker import without_guards as without_guards  # TEMPORARY
