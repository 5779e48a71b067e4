"""A network that has nothing but loopback, for Ray, which looks for its address by way of a public one."""

from __future__ import annotations

import shutil
import subprocess

ALONE = ("unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh")
"""Begins a command that has such a network."""


def namespaces() -> bool:
    """Whether this user may have such a network."""
    if not shutil.which("unshare") or not shutil.which("ip"):
        return False
    return subprocess.run([*ALONE, "true"], capture_output=True).returncode == 0
