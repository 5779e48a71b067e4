"""Finds the warnings that a user has reviewed and accepted, with a comment or in `[tool.quorate]`.

Only the commands and the public functions apply this, after any cache, so no stored result depends on it.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from itertools import starmap
from operator import eq
from pathlib import Path
from typing import Any

from attrs import evolve

from checker.files.toml import candidate_files, read_toml
from checker.lang import source
from checker.lang.errors import CallError, Location, suggestion
from checker.result.diagnostics import Diagnostic, WarningCode
from checker.result.result import Evidence, Result, Verdict

_ACCEPT = re.compile(r"#\s*quorate:\s*accept\s*\[([^\]]*)\]", re.IGNORECASE)
_NO_COVER = re.compile(r"#\s*pragma[:\s]?\s*no\s*cover", re.IGNORECASE)


def apply_acceptance(result: Result, cls: type[Any]) -> Result:
    """Move the accepted warnings to `Result.accepted`. If a gap remains, the verdict of a pass becomes unknown."""
    if result.violated or not result.warnings:
        return result
    codes = list_project_codes(cls, result.spec, dict(result.constants))
    accepted = tuple(each for each in result.warnings if is_accepted(each, codes))
    result = evolve(
        result,
        notes=[each for each in result.notes if each not in accepted],
        warnings=[each for each in result.warnings if not is_accepted(each, codes)],
        accepted=accepted,
    )
    return evolve(result, verdict=Verdict(Evidence.UNKNOWN)) if result.gaps and result.has_passed else result


def is_accepted(warning: Diagnostic, project_codes: frozenset[str] = frozenset()) -> bool:
    """True if the project accepts a warning's code, or a comment on its line or on a block around that line."""
    lines = list(_list_enclosing_lines(warning.at)) if warning.at else []
    named = {
        code.strip().lower() for line in lines for text in _ACCEPT.findall(line) for code in text.split(",")
    }
    is_excluded = warning.code is WarningCode.CODE_NOT_RUN and any(map(_NO_COVER.search, lines))
    return is_excluded or warning.code.value in {*named, *project_codes}


def _list_enclosing_lines(at: Location) -> Iterator[str]:
    """Yield a line and the headers of the blocks around it. The syntax tree has no position for an `else`."""
    limit = None
    for number in range(at.line, 0, -1):
        text = (line := source.line_text(at.file, number)).lstrip()
        if text and not text.startswith("#") and (limit is None or len(line) - len(text) < limit):
            limit = len(line) - len(text)
            yield text


def list_project_codes(cls: type[Any], spec: str, constants: dict[str, Any]) -> frozenset[str]:
    """Return the codes that the nearest pyproject.toml accepts for all specs, or for this instance. Raises CallError."""
    file, at, tables = candidate_files()[-1], source.at_class(cls), []

    def is_own(entry: Any) -> bool:
        path, _, name = entry["spec"].partition(":")
        is_same_file = at is not None and (file.parent / path).resolve() == Path(at.file).resolve()
        numbers = (
            (constants.get(key), x) for key, x in entry.get("constants", {}).items() if isinstance(x, int)
        )
        is_same_spec = entry["spec"] == spec or (is_same_file and name in ("", cls.__name__))
        return is_same_spec and all(starmap(eq, numbers))

    with suppress(OSError, ValueError, KeyError, TypeError, AttributeError):  # then it accepts nothing more
        tables.append({**read_toml(file)["tool"]["quorate"]})
        tables += [each for each in tables[0]["specs"] if isinstance(each, dict) and is_own(each)]
    return frozenset(code for table in tables for code in parse_codes(table.get("accept", []), file))


def parse_codes(value: Any, file: Path) -> list[str]:
    """Return the value of the key `accept`. Raises CallError unless it is a list of the codes of warnings."""
    known = [code.value for code in WarningCode]
    if isinstance(value, list) and all(code in known for code in value):
        return value
    what, instead = "`accept` must be a list of codes", 'Write accept = ["inspected-string"].'
    if isinstance(value, list):
        unknown = str(next(code for code in value if code not in known))
        what, instead = f"`{unknown}` in `accept` is not the code of a warning", suggestion(unknown, known)
    lines = enumerate(source.module_text(str(file)).splitlines(), 1)
    at = Location(str(file), next((number for number, line in lines if "accept" in line), 1))
    raise CallError("project/wrong", what, instead=instead, at=at)
