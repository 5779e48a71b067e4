"""Formats the C functions for symmetry reduction, with one statement per line and long lines wrapped."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from checker.native.layout.function import LONGEST_LINE, Definition, function

INSIDE = 12
"""Columns reserved for indentation: the function body and up to two loops."""


def definition(name: str, result: str, parameters: Sequence[str], lines: Iterable[str]) -> Definition:
    """Build a `static inline` C function from its statements, wrapping long lines."""
    body = [part for line in "\n".join(lines).split("\n") for part in folded(line)]
    return function(name, result, parameters, body)


def folded(line: str) -> list[str]:
    """Wrap a long line, breaking it as late as possible among the points of shallowest bracket nesting."""
    indent = len(line) - len(line.lstrip())
    lines = []
    while len(line) > LONGEST_LINE - INSIDE and (index := _break(line, indent + 8)):
        lines.append(line[:index].rstrip())
        line = " " * (indent + 4) + line[index:]
    return [*lines, line]


def _break(line: str, after: int) -> int:
    """Return the best index beyond `after` at which to break a line, or 0 if there is none."""
    depth, best, best_depth = 0, 0, len(line)
    for index, char in enumerate(line[: LONGEST_LINE - INSIDE]):
        depth += (char in "([{") - (char in ")]}")
        can_break = line.startswith(("| ", "&& "), index) or line[:index].endswith(", ")
        if can_break and index > after and depth <= best_depth:
            best, best_depth = index, depth
    return best
