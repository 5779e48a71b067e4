"""The reference implementations, and the proof that belongs to a spec. Both are read from the manifest, so no spec is imported."""

import sys
from pathlib import Path
from typing import Any

from attrs import frozen

from checker.lang.errors import CallError
from checker.lang.node_handlers import parts_of
from checker.library.discovery import file_and_name, is_concrete, is_path, on_command_line
from checker.library.manifest import read_table

PROOF_SUFFIX = "_proof"


@frozen
class Reference:
    """A row of the library's front page.

    `nodes` is the largest cluster that a default check searches. `unproved` names the consistency model, if the spec
    declares one, since only a check decides that. `min_nodes` is the smallest cluster that can run; by default,
    that has one node for each role.
    """

    spec: str
    subject: str
    system: str
    guarantee: str
    page: str
    nodes: int = 3
    unproved: str | None = None
    min_nodes: int | None = None


def list_references() -> list[Reference]:
    """Return the reference implementations, grouped by subject."""
    return [Reference(**entry) for entry in read_table("reference")]


def list_proofs(spec: str) -> list[str]:
    """Return the ids of the library's specs that only add lemmas to this one."""
    entries = (*read_table("any_size"), *read_table("proof"))
    return list(dict.fromkeys(entry["spec"] for entry in entries if entry.get("of") == spec))


def find_reference_proof(spec: str) -> str | None:
    """Return the id of the spec that has the lemmas of a reference implementation, if it needs any."""
    is_reference = any(reference.spec == spec for reference in list_references())
    return next(iter(list_proofs(spec)), None) if is_reference else None


def find_proof_file(spec: str) -> Path | None:
    """Return `x_proof.py` for the spec `x.py`, if it exists."""
    if not is_path(spec):
        return None
    file = Path(file_and_name(spec)[0])
    proof = file.with_name(f"{file.stem}{PROOF_SUFFIX}.py")
    return proof if proof.is_file() else None


def require_proof_of_copy(spec: str, cls: type[Any]) -> None:
    """Raise CallError if `x_proof.py` was copied from the library with `x.py`, and still extends the original.

    Its proof would succeed whatever the user has changed in the copy. A proof that runs a node class of `x.py` is fine.
    """
    file = Path(file_and_name(spec)[0])
    copy = file.with_name(f"{file.stem.removesuffix(PROOF_SUFFIX)}.py") if is_path(spec) else file
    if copy == file or not copy.is_file() or b"System[" not in copy.read_bytes():
        return
    files = {base: _find_file(base) for base in cls.__mro__ if is_concrete(base)}
    originals = [base for base in files if base.__module__.startswith("quorate.specs.reference.")]
    nodes = (_find_file(base) for part in parts_of(cls) for base in part.code.__mro__)
    if originals and copy.resolve() not in {*files.values(), *nodes}:
        module = originals[0].__module__.removeprefix("quorate.")
        raise CallError(
            "call/contradiction",
            f"`{file}` proves the library's `{originals[0].__name__}`, and not `{copy}` beside it",
            why="The proof would succeed whatever you have changed in your copy.",
            instead=f"In `{file}`, replace `from {module} import` by `from {copy.stem} import`.",
            at=on_command_line(spec),
        )


def _find_file(cls: type[Any]) -> Path:
    return Path(getattr(sys.modules.get(cls.__module__), "__file__", None) or "").resolve()
