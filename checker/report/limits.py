"""Which option raises the limit that ran out, by the words with which searches and solvers name a limit.

The rule it keeps: an option is named only where its limit is what ended something.
"""

from __future__ import annotations

from collections.abc import Iterable

_RAISES = {
    "time budget": "--timeout",
    "--query-timeout": "--query-timeout",
    "memory budget": "--memory",
    "memory: more than": "--memory",
    "states ran out": "--max-states",
    "disk budget": "--disk-limit",
    "depth budget": "--max-depth",
}
"""What a reason says, and the option that allows more."""


def options_for(reasons: Iterable[str | None]) -> list[str]:
    """The options that allow more of what ran out; none where no limit of theirs was reached."""
    said = [reason for reason in reasons if reason]
    found = [option for words, option in _RAISES.items() if any(words in reason for reason in said)]
    return list(dict.fromkeys(found))


def more_of(reasons: Iterable[str | None]) -> str:
    """The same as the end of a sentence: "more `--timeout` or `--memory`"; empty for none."""
    found = [f"`{option}`" for option in options_for(reasons)]
    return f"more {' or '.join(found)}" if found else ""
