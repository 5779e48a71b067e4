"""What a line of progress says of a divided search, beside its counts."""

from __future__ import annotations

import time
from collections.abc import Sequence

from checker.native.parts.part_files import size_text
from checker.result.unfinished import Unfinished


def format_detail(levels: Sequence[int], disk_bytes: int | None, saved_at: float | None) -> str:
    """What is on the disk and since when, where there is a folder; and how the complete levels grow."""
    known = Unfinished(len(levels), tuple(levels))
    words = [] if disk_bytes is None else [f"{size_text(disk_bytes)} on disk"]
    if saved_at is not None:
        words.append(f"saved {time.monotonic() - saved_at:.0f} s ago")
    if known.seen is not None:
        words.append(f"about {round(known.seen, 1):.0%} of all states")
    elif known.last:
        words.append(f"levels grow by {known.last[-1] / known.last[-2]:.1f}")
    return ", ".join(words)
