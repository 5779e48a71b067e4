"""Writes where a process waits in terms of the user's source, and not of the generated classes of its frames."""

from __future__ import annotations

from typing import Any

from checker.frontend.lowering.lowered import Lowering


def format_await(lowering: Lowering, state: str, field: str, key: str, frame: type[Any]) -> str | None:
    """Return the test that the process in `field` has a frame of this class; None if a spec cannot write it.

    `key` is the source of the process's identity, and empty if it has none.
    """
    return _format_call(lowering, "waits_at", state, field, key, frame)


def format_local(
    lowering: Lowering, state: str, field: str, key: str, frame: type[Any], name: str
) -> str | None:
    """Return the source for the field `name` of that frame. It raises unless the test from `format_await` holds."""
    if frame not in lowering.positions:
        return None
    return _format_call(
        lowering, "local_at", state, field, key, frame, lowering.positions[frame].locals[name]
    )


def format_field(lowering: Lowering, state: str, field: str) -> str | None:
    """Return the source for a field of the state. Of the generated ones, only the counts of faults are public."""
    is_public = field not in lowering.fields or field in ("timeouts_so_far", "crashes_so_far")
    return f"{state}.{field}" if is_public else None


def _format_call(
    lowering: Lowering, method: str, state: str, field: str, key: str, frame: type[Any], *names: str
) -> str | None:
    position = lowering.positions.get(frame)
    if position is None or position.process.field != field or method not in lowering.lemma_methods:
        return None
    arguments = [key, *(f'"{name}"' for name in (position.name, *names))]
    return f"{state}.{method}({', '.join(filter(None, arguments))})"
