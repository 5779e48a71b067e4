"""The second process of a comparison: it leaves compiled models in the cache, and nothing else."""

from __future__ import annotations

import os
import time
from collections.abc import Iterator
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from checker.changes import precompile
from checker.lang.model import Model


def test_the_second_process_does_not_outlast_the_comparison(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Also if a spec keeps it in one call of C code for ever; an error in the comparison is still seen."""
    monkeypatch.setattr(precompile, "_is_possible", lambda: True)
    monkeypatch.setattr(precompile, "PATIENCE", 5)
    begun = tmp_path / "begun"

    def stuck() -> Iterator[Model[Any]]:
        begun.write_text(str(os.getpid()))
        sum(count())
        yield from ()

    def compare() -> None:
        with precompile.compiling(stuck()):
            while not begun.exists() or not begun.read_text():
                time.sleep(0.01)
            raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        compare()
    process = int(begun.read_text())
    assert process != os.getpid()
    with pytest.raises(ProcessLookupError):
        os.kill(process, 0)


def test_a_mistake_in_the_second_process_is_not_heard(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    """The comparison comes to the same mistake, and tells of it."""
    monkeypatch.setattr(precompile, "_is_possible", lambda: True)

    def failing() -> Iterator[Model[Any]]:
        print("heard", flush=True)
        (tmp_path / "printed").touch()
        raise ValueError
        yield

    with precompile.compiling(failing()):
        while not (tmp_path / "printed").exists():
            time.sleep(0.01)
    assert capfd.readouterr() == ("", "")
