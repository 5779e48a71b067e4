"""The checkpoint file `search.json`, which describes the search whose states a folder holds.

The rule it keeps: the file is replaced as a whole, after everything that it mentions has reached the disk.  What other files
have beyond the lengths named here was written later, and is cut off.
"""

from __future__ import annotations

import json
import os
from base64 import b64decode, b64encode
from hashlib import sha256
from pathlib import Path
from typing import Any

from attrs import Factory, asdict, define

from checker.lang.errors import CallError
from checker.native.library import Words

NAME = "search.json"
FORMAT, VERSION = "quorate.search", 2

OUTDATED = 1
"""Searches of this version did not check invariants on states out of bounds, so they can only be started again."""


@define
class Part:
    """What is saved of one part of the states.

    Its file has `states`, of which the first `expanded` are expanded.  `ends` says how many there are up to the end of
    each depth that is complete; what lies behind the last one was found since.  `total` is the sum of their hashes.
    """

    states: int = 0
    expanded: int = 0
    ends: list[int] = Factory(list)
    total: int = 0

    @property
    def complete(self) -> int:
        """How many states there are up to the last complete depth."""
        return self.ends[-1] if self.ends else 0

    @property
    def last_level(self) -> int:
        """The place of the first state of the last complete depth."""
        return self.ends[-2] if len(self.ends) > 1 else 0

    @property
    def growth(self) -> int:
        """How many states the next turn will add, by the size of the last level."""
        return 3 * (self.complete - self.last_level) + 1000

    def in_level(self, depth: int) -> range:
        """The places of the states that were found at a depth."""
        return range(self.ends[depth - 2] if depth > 1 else 0, self.ends[depth - 1])


@define
class Parcel:
    """States that were sent to a part: how many records its file has, and the sum of their hashes."""

    records: int = 0
    total: int = 0


@define
class Checkpoint:
    """A search that was set aside.

    Its states up to `depth` - 1 are expanded, and some of those of `depth`.  `counted` is all that was counted, and `settled`
    what of it an uninterrupted search knows when it has found all states of `depth`; `decided` says that this was enough to
    go on.  The files of a search that is `kept` stay when it has a result.  `asked` are the options of the runtime that decide what it looks for.  `taken` are the parts that have taken in their parcels of `depth`.
    """

    identity: str
    spec: str
    asked: dict[str, int]
    arguments: dict[str, Any]
    made_folder: bool = False
    kept: bool = False
    depth: int = 1
    parts: list[Part] = Factory(list)
    parcels: list[Parcel] = Factory(list)
    next_parcels: list[Parcel] = Factory(list)
    taken: list[bool] = Factory(list)
    decided: bool = False
    counted: bytes = b""
    settled: bytes = b""
    offered: list[tuple[int, Words, Words]] = Factory(list)
    left_to_python: dict[str, int] = Factory(dict)
    version: int = VERSION

    @property
    def states(self) -> int:
        """How many states are saved."""
        return sum(part.states for part in self.parts)

    def levels(self, *, settled: bool) -> tuple[tuple[int, ...], int]:
        """How many states each depth has, and how many depths are complete; `settled` leaves out what lies deeper."""
        levels = [
            sum(len(part.in_level(depth)) for part in self.parts if len(part.ends) >= depth)
            for depth in range(1, self.depth + 1)
        ]
        complete = self.depth if all(self.taken) else self.depth - 1
        if not settled:
            levels.append(0)
            for part in self.parts:
                levels[len(part.ends)] += part.states - part.complete
        while levels and levels[-1] == 0:
            levels.pop()
        return tuple(levels), min(complete, len(levels))


def no_parcels(parts: int) -> list[Parcel]:
    """An empty parcel for each part."""
    return [Parcel() for _ in range(parts)]


def write(folder: Path, checkpoint: Checkpoint) -> None:
    """Replace what the folder says."""
    content = {"format": FORMAT, "version": checkpoint.version, **asdict(checkpoint)}
    for name in ("counted", "settled"):
        content[name] = b64encode(content[name]).decode("ascii")
    content["digest"] = _digest(content)
    new = folder / f"{NAME}.new"
    with new.open("w", encoding="utf-8") as file:
        json.dump(content, file)
        file.flush()
        os.fsync(file.fileno())
    new.replace(folder / NAME)
    sync_folder(folder)


def sync_folder(folder: Path) -> None:
    """Let the names in a folder reach the disk."""
    handle = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)


def exists(folder: Path) -> bool:
    """Whether a folder has a search that was set aside."""
    return (folder / NAME).is_file()


def read(folder: Path) -> Checkpoint:
    """What a folder says; CallError where it has no search, or one that cannot be read."""
    path = folder / NAME
    try:
        content = json.loads(path.read_text(encoding="utf-8"))
    except FileNotFoundError:
        raise CallError(
            "disk/no-search",
            f"{folder} has no saved search",
            why=f"There is no file {NAME}: no search has saved anything there, or it has finished.",
            instead="Name the folder that `--disk` was given, or begin with `--disk`.",
        ) from None
    except (OSError, ValueError) as error:
        raise damaged(path, str(error)) from error
    if not isinstance(content, dict) or content.pop("format", None) != FORMAT:
        raise damaged(path, f"it is no {FORMAT}")
    version = content.pop("version", None)
    if version not in (OUTDATED, VERSION):
        raise CallError(
            "disk/version",
            f"{folder} has a search in version {version} of its format",
            why=f"This version of Quorate reads version {VERSION}.",
            instead="Go on with the version that has begun the search, or begin again in another folder.",
        )
    if content.pop("digest", None) != _digest({"format": FORMAT, "version": version, **content}):
        raise damaged(path, "its content has changed")
    try:
        return _checkpoint({**content, "version": version})
    except (TypeError, KeyError, ValueError, AttributeError) as error:
        raise damaged(path, f"{type(error).__name__}: {error}") from error


def _digest(content: dict[str, Any]) -> str:
    return sha256(json.dumps(content).encode()).hexdigest()


def _checkpoint(content: dict[str, Any]) -> Checkpoint:
    content["parts"] = [Part(**one) for one in content["parts"]]
    for name in ("parcels", "next_parcels"):
        content[name] = [Parcel(**one) for one in content[name]]
    for name in ("counted", "settled"):
        content[name] = b64decode(content[name], validate=True)
    content["offered"] = [(depth, tuple(one), tuple(two)) for depth, one, two in content["offered"]]
    return Checkpoint(**content)


def damaged(path: Path, why: str) -> CallError:
    """The error for a file that is not as it was written."""
    return CallError(
        "disk/damaged",
        f"{path} is damaged",
        why=f"{why[:1].upper()}{why[1:]}.",
        instead="Begin again in another folder. A verdict from damaged states would mean nothing.",
    )
