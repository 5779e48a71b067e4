"""Spec files are distinguished from Quorate's own code and from libraries, wherever their modules are."""

import json
from pathlib import Path

import attrs
import pytest

from checker.lang.owners import is_spec_file

ROOT = Path(__file__).resolve().parents[2]


def test_no_module_of_the_checker_counts_as_a_spec() -> None:
    """Otherwise Quorate's own bugs and running time would be blamed on the user's model."""
    ours = sorted((ROOT / "checker").rglob("*.py"))
    assert len(ours) > 100
    assert [file for file in ours if is_spec_file(str(file))] == []


@pytest.mark.parametrize(
    "file",
    [
        pytest.param(json.__file__, id="json"),
        pytest.param(attrs.__file__, id="attrs"),
        "<string>",
        "<attrs generated init x.Y>",
    ],
)
def test_libraries_and_generated_code_are_not_specs(file: str) -> None:
    """The user cannot fix these files."""
    assert not is_spec_file(file)


@pytest.mark.parametrize(
    "file",
    [
        str(ROOT / "specs" / "consensus" / "raft" / "raft.py"),
        "/home/ann/lock.py",
        "/usr/lib/python3/dist-packages/specs/consensus/raft/raft.py",
    ],
)
def test_library_specs_and_user_files_are_specs(file: str) -> None:
    """It does not matter whether they are installed."""
    assert is_spec_file(file)
