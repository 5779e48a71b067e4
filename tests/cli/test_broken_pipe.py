"""A closed pipe, as with `| head`, is not reported as a violation."""

import os
import subprocess
import sys

import pytest


@pytest.mark.skipif(sys.platform == "win32", reason="pipes end in another way there")
def test_a_broken_pipe_ends_the_command_quietly() -> None:
    """The exit code is the usual one for a broken pipe, and cannot be mistaken for a verdict."""
    reader, writer = os.pipe()
    os.close(reader)
    try:
        command = [sys.executable, "-m", "checker", "check", "transaction-commit", "--no-larger-bounds"]
        result = subprocess.run(command, stdout=writer, stderr=subprocess.PIPE, text=True)
    finally:
        os.close(writer)
    assert (result.returncode, result.stderr) == (141, "")
