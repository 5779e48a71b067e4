"""Names of entries, counters, locks and registers: any text, as a part of a URL.

The rule it keeps: two texts that differ at all are two names.  Names are not trimmed, normalised or shortened.
"""

from __future__ import annotations

from urllib.parse import quote

from checker.lang.errors import CallError

MAX_IN_URL = 64_000
"""Bytes of a path.  A server reads at most 64 KiB before the body, and that includes the headers."""
TOO_LONG = (
    f"a name has at most {MAX_IN_URL:,} bytes as it stands in a URL, where a letter or digit of ASCII takes one, "
    "and each byte of anything else three"
)


def in_url(name: str) -> str:
    """A name as the last part of a path.

    Raises:
        CallError: if the name is too long, or no valid text.
    """
    try:
        quoted = quote(name, safe="", errors="strict")
    except UnicodeEncodeError as error:
        raise CallError(
            "store/name",
            f"{name!r} is no text",
            why="Names are texts in UTF-8.",
            instead="Only values may be any bytes.",
        ) from error
    if len(quoted) > MAX_IN_URL - 100:  # for the rest of the path
        raise too_long(name)
    return (
        quoted.replace(".", "%2E") if name in {".", ".."} else quoted
    )  # unquoted, clients take these for folders


def too_long(name: str) -> CallError:
    """The error for a name that is too long."""
    return CallError(
        "store/name",
        f"a name of {len(name.encode()):,} bytes is too long",
        why=f"Names are asked for by URL: {TOO_LONG}.",
        instead="Take a shorter one; up to 20,000 bytes always fit.",
    )
