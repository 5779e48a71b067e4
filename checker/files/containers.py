"""Finds the container that wrote a line, in the merged output of `docker compose logs` or `kubectl logs --prefix`.

They do that as the lines come, so only the lines of one container are in the order of time.
"""

from __future__ import annotations

import re

_NAME = re.compile(r"(?:\x1b\[[\d;]*+m)*+\s*+(\[pod/[^\]\s]++\]|[\w.-]++(?=\s++\|))")


def container_of(prefix: str) -> str | None:
    """The name of the container in what stands before the content of a line; None if there is none."""
    found = _NAME.match(prefix)
    return None if found is None else found[1]
