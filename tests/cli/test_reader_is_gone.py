"""A reader that stops reading, as `head` does, is no violation."""

import os
import subprocess
import sys

import pytest


@pytest.mark.skipif(sys.platform == "win32", reason="pipes end in another way there")
def test_a_report_that_nobody_reads_ends_quietly() -> None:
    """The exit code is that of other programs in such a pipe, and none that speaks of a spec."""
    reader, writer = os.pipe()
    os.close(reader)
    try:
        command = [sys.executable, "-m", "checker", "check", "transaction-commit", "--no-larger-bounds"]
        done = subprocess.run(command, stdout=writer, stderr=subprocess.PIPE, text=True)
    finally:
        os.close(writer)
    assert (done.returncode, done.stderr) == (141, "")
