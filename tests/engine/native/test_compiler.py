"""A slow C compiler is killed when the run is interrupted, and leaves no files behind."""

import os
import sys
import time
from pathlib import Path

import pytest

from checker.checking.engines import MAX_TRIAL_STATES
from tests.engine.search.models import Counter
from tests.one_search import check

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="the compiler here is a shell script")


def compiler(folder: Path) -> Path:
    """A fake compiler that starts a child, records both process ids, and takes a minute."""
    script = folder / "cc"
    script.write_text(
        f'#!/bin/sh\nsleep 60 &\ntouch "$TMPDIR/part.o"\necho $$ $! >> "{folder}/processes"\nwait\n'
    )
    script.chmod(0o755)
    return script


@pytest.mark.parametrize("engine", ["auto", "native"])
def test_a_compiler_ends_with_the_run(engine, tmp_path, monkeypatch):
    cache = tmp_path / "cache"
    monkeypatch.setenv("CC", str(compiler(tmp_path)))
    monkeypatch.setenv("QUORATE_CACHE", str(cache))
    result = check(Counter(most=100_000), stopped=(tmp_path / "processes").exists, engine=engine)
    assert result.stopped == "interrupted"
    assert result.exit_code == 3
    assert result.states.distinct == (MAX_TRIAL_STATES if engine == "auto" else 0)
    assert list(cache.iterdir()) == []
    for process in (tmp_path / "processes").read_text().split():
        assert has_ended(int(process))


def has_ended(process: int) -> bool:
    """True if the process has exited or is a zombie."""
    for _ in range(100):
        try:
            os.kill(process, 0)
        except ProcessLookupError:
            return True
        status = Path(f"/proc/{process}/stat")
        if status.exists() and status.read_text().rpartition(")")[2].split()[0] == "Z":
            return True
        time.sleep(0.1)
    return False
