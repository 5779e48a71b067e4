"""The parsed objects of a log, with the position in the file of every part.

The rule it keeps: whatever is read from a log can be pointed at, down to the column.  It does not know what the objects mean,
nor in which forms logs have them (`checker.traces.lines`).
"""

from __future__ import annotations

import linecache
import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from attrs import evolve, frozen

from checker.files.strict_json import decode_shape
from checker.lang.errors import CallError, Location, QuorateError
from checker.lang.types import FiniteType
from checker.result.codec import decode

Route = tuple[str | int, ...]
"""The names and places that lead to a part of a JSON text."""


@frozen(eq=False)
class Line:
    """An object in a log: its file, the number of its first line, from 1, a text that holds it, its data, and where in
    the text it begins.  `line_start` is where its first line begins."""

    file: str
    number: int
    text: str
    data: dict[str, Any]
    start: int = 0
    line_start: int = 0

    def __str__(self) -> str:
        return f"{self.file}:{self.number}"

    @property
    def piece(self) -> Piece:
        """All of it, as a piece to take apart."""
        return Piece(self.data, self)

    @property
    def shown(self) -> str:
        """The object alone, in one line."""
        begin = _blank(self.text, self.start)
        return " ".join(self.text[begin : decode_shape(self.text, begin)[1]].split("\n"))


@frozen(eq=False)
class Piece:
    """A part of a line: its data, and the names and places that lead to it."""

    data: Any
    line: Line
    path: Route = ()

    def __getitem__(self, step: str | int) -> Piece:
        return Piece(self.data[step], self.line, (*self.path, step))

    @property
    def name(self) -> str:
        """The path to it, as messages show it."""
        return ".".join(map(str, self.path))

    @property
    def at(self) -> Location:
        """Where it stands."""
        _, start, end = _stretch(self.line.text, self.path, self.line.start)
        return self._location(start, end)

    @property
    def key_at(self) -> Location:
        """Where the name stands under which it is given."""
        start, end = _stretch(self.line.text, self.path, self.line.start)[0]
        return self._location(start, end)

    def _location(self, start: int, end: int) -> Location:
        number = self.line.number + self.line.text.count("\n", self.line.start, start)
        # A whole log may be on one line, so the search for its start stays within the object.
        begin = self.line.text.rfind("\n", self.line.start, start) + 1 or self.line.line_start
        return place_in(self.line.file, number, self.line.text, start, end, begin)

    def decode(self, kind: FiniteType) -> Any:
        """The value of a type that it stands for; a located CallError where it is none."""
        try:
            return decode(self.data, kind, self.name)
        except CallError as error:
            raise located(error, self.at) from None


@frozen(eq=False)
class Log:
    """What one file holds: its objects in order, and the lines that hold none, each with its number."""

    file: str
    lines: tuple[Line, ...]
    others: tuple[tuple[int, str], ...] = ()


def polled(lines: Iterable[Line], poll: Callable[[], None]) -> Iterator[Line]:
    """Yield the lines, and check the budget after every thousand, so that a short log always gets a report."""
    for count, line in enumerate(lines, 1):
        if count % 1000 == 0:
            poll()
        yield line


def located(error: QuorateError, at: Location) -> CallError:
    """The same mistake, with its place."""
    problem = evolve(error.problem, at=error.problem.at or at)
    return CallError(
        problem.code,
        problem.what,
        why=problem.why,
        instead=problem.instead,
        at=problem.at,
        notes=problem.notes,
    )


LONG = 2000
"""Of a line with more characters a message shows only the surroundings of the place."""


def place_in(file: str, number: int, text: str, start: int, end: int, begin: int) -> Location:
    """Where a stretch of a text stands, in the line of that number that starts at `begin`; it is told as far as that line goes."""
    stop = text.find("\n", start, start + LONG + 1)
    stop = min(len(text), start + LONG + 1) if stop < 0 else stop
    column, end = start - begin + 1, min(end, stop + 1) - begin + 1
    if stop - begin > LONG:
        from_here = max(begin, start - 40)
        source, shift = text[from_here : min(stop, start + 60)], from_here - begin
        return Location(f"{file}:{number}:{column}", number, column - shift, end - shift, source)
    cached = linecache.getline(file, number) if file in linecache.cache else None
    if cached is None or cached.rstrip("\n") != text[begin:stop]:
        # The file may be a pipe, compressed or in UTF-16, and the message is to show the line all the same.
        before = [""] * (number - 1 - text.count("\n", 0, begin))
        linecache.cache[file] = (0, None, before + text.split("\n"), file)
    return Location(file, number, column, end)


_BETWEEN = re.compile(r"[\s,:]*")


def _stretch(text: str, path: Route, begin: int = 0) -> tuple[tuple[int, int], int, int]:
    """Where the value at a path stands in a JSON text, after where its name stands; ends are exclusive."""
    start = _blank(text, begin)
    key = (start, start + 1)
    for step in path:
        place, inside = 0, _blank(text, start + 1)
        while True:
            name: str | int = place
            if isinstance(step, str):
                begun = inside
                name, inside = decode_shape(text, inside)
                key, inside = (begun, inside), _blank(text, inside)
            if name == step:
                break
            place, inside = place + 1, _blank(text, decode_shape(text, inside)[1])
        start = inside
    return key, start, decode_shape(text, start)[1]


def _blank(text: str, start: int) -> int:
    """The next place that holds neither a blank nor a mark between two values."""
    found = _BETWEEN.match(text, start)
    return start if found is None else found.end()
