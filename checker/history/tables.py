"""Events as the rows of a table, as spreadsheets, data frames and databases give it: CSV with any usual separator.

    process,type,f,value
    0,invoke,write,1

The rule it keeps: a cell is the value that JSON has for it, and otherwise a text; an empty one is null.  What a spreadsheet has
rounded is refused, for two values may have become one.
"""

from __future__ import annotations

import csv
import re
from collections.abc import Iterator
from io import StringIO
from typing import Any

from checker.files.strict_json import DECODER
from checker.history.event import Event, event
from checker.history.fields import FIELDS
from checker.lang.errors import CallError, Location

SEPARATORS = (",", ";", "\t", "|")
HEADER_WITHIN = 20
"""Lines in which the header is looked for: titles may stand above it."""

WHOLE = re.compile(r"(0|-?[1-9][0-9]{0,17})(\.0)?")
"""A whole number, also as a data frame saves it in a column that has gaps."""

SHORTENED = re.compile(r"-?[0-9](?:[.,]([0-9]+))?E\+([0-9]{1,4})")
"""How spreadsheets show, and save, a number that is too long for its column: its decimals, and its exponent."""

NO_ROW = re.compile(r"[-+:=|\s]+|\([0-9]+ rows?\)")
"""What Markdown and the consoles of databases draw between and below the rows."""

NAMED = {"true": True, "false": False, "null": None, "nil": None, "none": None}


def header(text: str) -> tuple[int, str] | None:
    """The number of the line that names the columns, from 0, and what separates them; None if there is none."""
    start = text[:100_000].split("\n", HEADER_WITHIN)[:HEADER_WITHIN]
    for number, line in enumerate(start):
        for separator in SEPARATORS:
            names = {cell.strip(" \"'").lower() for cell in line.split(separator)}
            if {"process", "type"} <= names:
                return number, separator
    return None


def table_events(text: str, name: str, first: int, separator: str) -> Iterator[Event]:
    """The events in the rows below a header; CallError for a row that is none."""
    lines = StringIO(text)
    for _ in range(first):
        lines.readline()
    rows = csv.reader(lines, delimiter=separator, skipinitialspace=True)
    cut = 0 if text.endswith("\n") else text.count("\n") + 1
    line = first + 1
    try:
        names = [cell.strip() for cell in next(rows)]
        line = first + rows.line_num + 1
        for row in rows:
            at = Location(name, line)
            line = first + rows.line_num + 1
            if separator == "|":  # blanks fill the columns there
                row = [cell.strip() for cell in row]
                row = [] if NO_ROW.fullmatch(separator.join(row)) else row
            if not any(cell.strip() for cell in row):
                continue
            if any(cell.strip() for cell in row[len(names) :]):
                raise _wrong(f"this row has {len(row)} cells, and the header {len(names)}", at)
            if len(row) < len(names) and line == cut + 1:
                raise _wrong(
                    "the text ends in the middle of this row", at, "Complete the row, and end its line."
                )
            yield event(_cells(names, row, at), at, strict=True)
    except csv.Error as error:  # the lenient reader only rejects a cell that is too long
        raise _wrong(
            f"this row cannot be read: {error}",
            Location(name, line),
            f"A cell may have {csv.field_size_limit():,} characters. Record longer values in a JSON history; "
            "if no value is that long, look for a quote that is not closed.",
        ) from error


def _cells(names: list[str], row: list[str], at: Location) -> dict[str, Any]:
    """The values of a row by the names of the header."""
    cells = {name: cell for name, cell in zip(names, row, strict=False) if name}
    for name, cell in cells.items():
        if name.lower() in FIELDS and name.lower() != "time" and _rounded(cell.strip()):
            raise _wrong(
                f"a spreadsheet has rounded this number to `{cell.strip()}`",
                at,
                "Show the column as text or as whole numbers there, and save the table again.",
            )
    return {name: _value(cell.strip() if name.lower() == "f" else cell) for name, cell in cells.items()}


def _rounded(cell: str) -> bool:
    """Whether a number has more digits before its point than are shown."""
    found = SHORTENED.fullmatch(cell)
    return found is not None and int(found[2]) > len(found[1] or "")


def _value(cell: str) -> Any:
    """What a cell says."""
    plain = cell.strip()
    if plain.lower() in NAMED:
        return NAMED[plain.lower()]
    if not plain:
        return None
    if WHOLE.fullmatch(plain):
        return int(plain.partition(".")[0])
    if plain[0] in '-0123456789[{"':
        try:
            return DECODER.decode(plain)
        except ValueError:
            return cell
    return cell


def _wrong(
    what: str, at: Location, instead: str = "Put quotes around a cell that has the separator in it."
) -> CallError:
    return CallError(
        "history/syntax",
        what,
        why="The file is a table with a header, so each row has a cell for each name.",
        instead=instead,
        at=at,
    )
