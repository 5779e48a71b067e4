"""Reads the journals of nodes, and refuses files that `impl.storage.journal` has not written.

A node leaves out no number while it runs.  If a number is missing before the line of a start, a crash has lost that
line.  Any other gap means that somebody has changed the file.  A journal may be compressed, or saved with another
encoding or other line endings.
"""

from __future__ import annotations

import json
from base64 import b64decode
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from attrs import frozen

from checker.files.text import read_text
from checker.lang.errors import CallError, Location
from checker.lang.journal import Noted, Started, Stepped
from impl.codec import Codec, Malformed, exactly
from impl.labels import LATER
from impl.services.registry import SERVICES
from impl.storage.journal import EARLIER, FORMAT, VERSION, VERSIONS, Script, whole

PLAIN = Codec({})
NAME_IT = "Name the journal.jsonl of a node."


@frozen
class Heading:
    """The first line of a journal."""

    format: str
    version: int
    service: str
    node: str
    nodes: tuple[str, ...]
    line: int


def heading(path: Path) -> Heading:
    """The node and the cluster of a journal.

    Raises:
        CallError: if it is none.
    """
    first = next(_lines(path), None)
    if first is None:
        raise _wrong(path, 1, "it is empty: the node has never run with `journal = true`", "Leave it out.")
    if first.get("format") != FORMAT or first.get("version") not in VERSIONS:
        raise _wrong(path, 1, f"it is no journal of version {EARLIER} to {VERSION}", NAME_IT)
    try:
        found: Heading = PLAIN.value(first, Heading)
    except Malformed as error:
        raise _wrong(path, 1, f"no node writes this: {error}", NAME_IT) from error
    if found.service not in SERVICES or not (found.node in found.nodes or LATER.fullmatch(found.node)):
        raise _wrong(path, 1, f"there is no node `{found.node}` of a `{found.service}`", NAME_IT)
    return found


def same_cluster(headings: Iterable[Heading]) -> bool:
    """Whether journals are of different nodes of one cluster."""
    found = [*headings]
    return len({(one.service, one.nodes) for one in found}) == 1 and len({one.node for one in found}) == len(
        found
    )


def read(path: Path, script: Script) -> list[Noted]:
    """The contents of a journal, without a last line that a crash has left incomplete.

    Raises:
        CallError: if a line was changed, added or moved.
    """
    noted: list[Noted] = []
    last, turn, missing = 0, 0, range(0)
    for place, line in enumerate(_lines(path), 1):
        number = _number(path, place, line)
        if number != last + 1:
            _check_lost(path, place, line, last)
            missing = range(last + 1, number)
        last = number
        if place > 1:
            noted.append(found := _noted(path, place, line, script, missing))
            missing = range(0)
            turn = _turn(path, place, found, number, turn) if isinstance(found, Stepped) else 0
    return noted


def _turn(path: Path, place: int, found: Stepped, number: int, before: int) -> int:
    """The turn of a step, which is the number of its first line: this line, or the turn of the step `before`."""
    if found.turn in (number, before):
        return found.turn
    why = (
        f"line {number} is of turn {found.turn}, and a turn has the number of its first line: it was changed."
    )
    raise _altered(path, place, why)


def _check_lost(path: Path, place: int, line: Mapping[str, Any], last: int) -> None:
    """Check that the lines before this one may have been lost in a crash, or belong to runs without a journal."""
    number = line["line"]
    if number > last and (place == 1 or "starts" in line):
        return
    how = "cut out or swapped" if number > last else "doubled or swapped"
    why = f"line {number} follows line {last}, and the node did not stop in between: lines were {how}."
    raise _altered(path, place, why)


def _lines(path: Path) -> Iterator[dict[str, Any]]:
    content = _content(path)
    end = whole(content)
    if _is_object(content[end:]):  # an editor has removed the end of the last line, which is complete
        end = len(content)
    for place, line in enumerate(content[:end].splitlines(), 1):
        try:
            found = json.loads(line, object_hook=_bytes_in)
        except (ValueError, TypeError, RecursionError) as error:
            raise _wrong(path, place, f"it is not JSON as nodes write it: {error}") from error
        if not isinstance(found, dict):
            raise _wrong(path, place, "no node writes this: it is no object")
        yield found


def _content(path: Path) -> bytes:
    """The contents of a file as the node has written them: unpacked, and in UTF-8."""
    try:
        content = path.read_bytes()
    except OSError as error:
        raise _wrong(path, 1, str(error), NAME_IT) from error
    if content.startswith(b'{"') or not content.strip(b"\0"):
        return content  # perhaps with the rest of a crash, which is no text
    # A line may hold a whole snapshot.
    return read_text(path, "journal/unreadable", NAME_IT, long_lines=True).encode()


def _is_object(line: bytes) -> bool:
    try:
        return isinstance(json.loads(line), dict)
    except (ValueError, RecursionError):
        return False


def _bytes_in(value: dict[str, Any]) -> Any:
    return b64decode(value["#bytes"]) if [*value] == ["#bytes"] else value


def _number(path: Path, place: int, line: Mapping[str, Any]) -> int:
    try:
        return exactly(int, line["line"])
    except (KeyError, TypeError) as error:
        raise _wrong(path, place, "no node writes this: it has no number") from error


def _noted(path: Path, place: int, line: Mapping[str, Any], script: Script, missing: range) -> Noted:
    codec, kinds = script.codec, script.kinds
    try:
        if "starts" in line:
            states = exactly(dict, line["starts"]).items()
            return Started({name: codec.value(state, kinds.state) for name, state in states}, missing)
        return Stepped(
            exactly(int, line["turn"]),
            exactly(str, line["instance"]),
            codec.value(line["event"], kinds.event),
            codec.value(line["effects"], kinds.effects),
            exactly(str, line["after"]),
            tuple(exactly(str, name) for name in exactly(list, line.get("forgets", []))),
            exactly(bool, line.get("early", False)),
        )
    except (Malformed, KeyError, TypeError) as error:
        raise _wrong(path, place, f"no node writes this: {error}") from error


def _altered(path: Path, place: int, why: str) -> CallError:
    """The error for a line of a node that was changed or moved."""
    return CallError(
        "journal/altered",
        f"`{path}` is not as the node has written it",
        why=why,
        instead="Take the journal from the node's folder again.",
        at=Location(str(path), place),
    )


def _wrong(path: Path, place: int, why: str, instead: str = "") -> CallError:
    """The error for a line that no node has written."""
    return CallError(
        "journal/unreadable",
        f"`{path}` cannot be read",
        why=why,
        instead=instead,
        at=Location(str(path), place),
    )
