"""A run as a text for the address of a page: the names and arguments of its steps, and constants that differ.

    {"constants": {"nodes": "5"}, "steps": [["boots", {"lost": ...}], ["timer_fires", {"node": "n1", ...}], ...]}

is deflated, and written in the letters that an address may hold.  There are neither states nor ordinals in it, which would mean
something else in another version of a spec.  A link may come from anybody.  So it is read as data, up to a size limit,
and a malformed link is refused whole.
"""

from __future__ import annotations

import json
import zlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from binascii import Error as NotBase64
from collections.abc import Mapping
from typing import Any

from attrs import field, frozen

from checker.lang.errors import CallError

Taken = tuple[str, Mapping[str, Any]]
"""The name of an action, and its arguments as JSON; the first of a run is the source of its initial state."""

LARGEST = 4_000_000
"""So many bytes a link may hold when it is inflated; a run of a thousand steps has a tenth of that."""

MOST_STEPS = 5_000


@frozen
class Run:
    """The steps of a run, and the constants that its reader has chosen, as they are typed."""

    steps: tuple[Taken, ...] = ()
    constants: Mapping[str, str] = field(factory=dict)


def written(run: Run) -> str:
    """The text of a run."""
    data = {"constants": dict(run.constants), "steps": [[name, dict(given)] for name, given in run.steps]}
    text = json.dumps(data, separators=(",", ":"), ensure_ascii=False)
    packed = zlib.compress(text.encode(), 9, wbits=-15)
    return urlsafe_b64encode(packed).decode().rstrip("=")


def read(text: str) -> Run:
    """The run of a text; an empty one is a run that has not begun.

    Raises CallError for a text that is no link.
    """
    if not text:
        return Run()
    try:
        inflating = zlib.decompressobj(wbits=-15)
        packed = urlsafe_b64decode(text.encode("ascii") + b"=" * (-len(text) % 4))
        plain = inflating.decompress(packed, LARGEST)
        if not inflating.eof:
            raise _no_link("it is cut off, or too long")
        data = json.loads(plain)
    except (zlib.error, NotBase64, ValueError, RecursionError) as error:
        raise _no_link("a part of it is missing, or was changed") from error
    return _checked(data)


def _checked(data: Any) -> Run:
    if not isinstance(data, dict):
        raise _no_link("it holds no run")
    constants, steps = data.get("constants", {}), data.get("steps", [])
    if not isinstance(constants, dict) or not all(isinstance(value, str) for value in constants.values()):
        raise _no_link("its constants are no texts")
    if not isinstance(steps, list) or len(steps) > MOST_STEPS:
        raise _no_link(f"it holds no list of at most {MOST_STEPS} steps")
    return Run(tuple(map(taken_from, steps)), constants)


def taken_from(data: Any) -> Taken:
    """A step that stands in JSON; CallError where it is none."""
    match data:
        case [str(name), dict(given)]:
            return name, given
    raise _no_link("one of its steps is no action with arguments")


def _no_link(why: str) -> CallError:
    return CallError(
        "explore/no-link",
        "the address holds no run",
        why=f"The part after # is not as the explorer writes it: {why}.",
        instead="Copy the whole link again, or leave out what stands after #.",
    )
