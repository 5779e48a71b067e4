"""`[tool.quorate]` in pyproject.toml: the specs of a project, with their constants, properties and budgets.

    [tool.quorate]
    specs = ["specs/lock.py", { spec = "specs/queue.py", constants = { length = 3 }, timeout = 60 }]
    timeout = 300       # the default for each spec

An unknown key or a value of the wrong type is an error that names its line. Ignoring it would silently skip a check that
the project asked for.
"""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import click
from attrs import evolve, frozen
from click.core import ParameterSource

from checker.files.toml import candidate_files, read_toml
from checker.lang.errors import CallError, Location, suggestion

FILE = "pyproject.toml"
TABLE = "tool.quorate"

OPTIONS = (
    "timeout",
    "memory",
    "max-states",
    "max-depth",
    "engine",
    "workers",
    "larger-bounds",
    "unbounded-network",
    "any-crashes",
    "temporal",
    "deadlock",
    "strict",
    "strict-bounds",
)
"""The keys that correspond to the `quorate check` options of the same name."""

KEYS = ("constants", "properties", "accept", *OPTIONS)
"""The keys allowed for a single spec, and at the top of the table as defaults for all specs."""


class FileConstant(str):
    """A NAME=VALUE constant from pyproject.toml, with its source location."""

    at: Location

    def __new__(cls, text: str, at: Location) -> FileConstant:
        """Create the string with its location."""
        constant = super().__new__(cls, text)
        constant.at = at
        return constant


@contextmanager
def locate_constant_errors(constants: Sequence[str]) -> Iterator[None]:
    """Make errors about a constant from pyproject.toml point to that file instead of the command line."""
    try:
        yield
    except CallError as error:
        problem = error.problem
        written = [constant for constant in constants if isinstance(constant, FileConstant)]
        if not problem.code.startswith("constant/") or not written:
            raise
        source = problem.at.source if problem.at is not None else None
        wrong = next((constant for constant in written if f"-c {constant}" == source), None)
        at = problem.at if wrong is None else wrong.at
        notes = (
            () if wrong is not None else tuple(f"{constant} is set at {constant.at}" for constant in written)
        )
        raise CallError.from_problem(evolve(problem, at=at, notes=(*problem.notes, *notes))) from error


def requests(ctx: click.Context, given: Mapping[str, Any]) -> list[tuple[str, Mapping[str, Any]]]:
    """Return the checks that the nearest pyproject.toml lists; empty if it has no [tool.quorate].

    Options on the command line override those in the file. Raises CallError for an error in the table.
    """
    file = candidate_files()[-1]
    return _Project(file, ctx, given).requests() if file.is_file() else []


def entries(file: Path, command: click.Command) -> list[tuple[str, Mapping[str, Any]]]:
    """Return the specs that a pyproject.toml lists, each with the options of `command` that the file sets.
    Raises CallError.
    """
    return _Project(file, click.Context(command), {}).requests()


@frozen
class _Project:
    file: Path
    ctx: click.Context
    given: Mapping[str, Any]

    def requests(self) -> list[tuple[str, Mapping[str, Any]]]:
        table = self._table()
        if table is None:
            return []
        self._validate_keys(table, ("specs", *KEYS))
        if table.keys() == {"accept"}:
            return []
        specs = table.get("specs")
        if not isinstance(specs, list) or not specs:
            raise self._error("specs", "`specs` must be a list of specs", 'Write specs = ["specs/lock.py"].')
        common = self._options({key: value for key, value in table.items() if key != "specs"})
        return [self._request(spec, common) for spec in specs]

    def _table(self) -> Mapping[str, Any] | None:
        try:
            tool = read_toml(self.file).get("tool", {})
        except (OSError, ValueError) as error:
            line = re.search(r"at line (\d+)", str(error))
            raise CallError(
                "project/unreadable",
                f"the file cannot be read: {error}",
                why="`quorate check` without a SPEC looks there for the specs of the project.",
                instead="Correct the file, or name a SPEC.",
                at=Location(str(self.file), int(line[1]) if line else 1),
            ) from error
        table = tool.get("quorate") if isinstance(tool, dict) else None
        if table is None or isinstance(table, dict):
            return table
        raise self._error("quorate", f"`{TABLE}` must be a table", f"Write [{TABLE}] on a line of its own.")

    def _request(self, entry: Any, common: Mapping[str, Any]) -> tuple[str, Mapping[str, Any]]:
        """Parse one entry of `specs`: a name, or a table with its own options."""
        own = {"spec": entry} if isinstance(entry, str) else entry
        if not isinstance(own, dict) or not isinstance(own.get("spec"), str):
            raise self._error(
                "specs",
                f"`{entry}` is not a spec",
                'Write the name of a spec, or a table such as { spec = "specs/lock.py", timeout = 60 }.',
            )
        self._validate_keys(own, ("spec", *KEYS))
        options = self._options({key: value for key, value in own.items() if key != "spec"}, own["spec"])
        merged = {**self.given, **common, **options}
        if "constants" in common and "constants" in options:
            named = {text.partition("=")[0] for text in options["constants"]}
            kept = [text for text in common["constants"] if text.partition("=")[0] not in named]
            merged["constants"] = (*kept, *options["constants"])
        return self._relative_to_cwd(own["spec"]), merged

    def _relative_to_cwd(self, spec: str) -> str:
        """Convert a spec path that is relative to pyproject.toml into one relative to the working directory."""
        from checker.library.discovery import is_path

        return os.path.relpath(self.file.parent / spec) if is_path(spec) else spec

    def _options(self, table: Mapping[str, Any], spec: str | None = None) -> dict[str, Any]:
        """Convert the keys of a table to option values, skipping options given on the command line.

        `spec` is the spec that the table belongs to, or None for the shared defaults.
        """
        options = {}
        for key, value in table.items():
            name, converted = self._value(key, value, spec)
            if self.ctx.get_parameter_source(name) in (None, ParameterSource.DEFAULT):
                options[name] = converted
        return options

    def _value(self, key: str, value: Any, spec: str | None) -> tuple[str, Any]:
        """Convert one key and value to a parameter name and value of the command."""
        if key == "constants":
            if not isinstance(value, dict) or not all(isinstance(item, int | str) for item in value.values()):
                raise self._error(key, "`constants` must be a table of values", "Write { clients = 3 }.")
            return key, tuple(
                FileConstant(f"{name}={_text(item)}", self._at(name, spec)) for name, item in value.items()
            )
        if key == "accept":
            from checker.checking.accepted import parse_codes

            return key, tuple(parse_codes(value, self.file))
        if key == "properties":
            if not isinstance(value, list) or not value or not all(isinstance(item, str) for item in value):
                raise self._error(key, "`properties` must be a list of names", 'Write ["mutual_exclusion"].')
            return key, tuple(value)
        option = next(parameter for parameter in self.ctx.command.params if f"--{key}" in parameter.opts)
        assert isinstance(option, click.Option)
        assert option.name is not None
        if option.is_flag is not isinstance(value, bool) or not isinstance(value, bool | int | float | str):
            need = "true or false" if option.is_flag else "a value, as --" + key + " takes it"
            raise self._error(key, f"`{key}` is {_text(value)}", f"Write {need}.")
        try:
            return option.name, value if option.is_flag else option.type.convert(value, option, self.ctx)
        except click.UsageError as error:
            raise self._error(
                key, f"`{key}`: {error.message}", f"`quorate check --help` describes --{key}."
            ) from error

    def _validate_keys(self, table: Mapping[str, Any], keys: tuple[str, ...]) -> None:
        for key in table:
            if key not in keys:
                raise self._error(key, f"`{key}` is not a key of [{TABLE}]", suggestion(key, keys))

    def _error(self, key: str, what: str, instead: str) -> CallError:
        return CallError("project/wrong", what, instead=instead, at=self._at(key))

    def _at(self, key: str, spec: str | None = None) -> Location:
        """Return where a key first appears in `[tool.quorate]`. With `spec`, start looking at that spec's entry."""
        lines = self.file.read_text(encoding="utf-8", errors="replace").split("\n")
        heading = next((n for n, line in enumerate(lines) if re.match(r"\s*\[+\s*tool\b.*quorate", line)), 0)
        word = re.compile(rf"(?<![\w-]){re.escape(key)}(?![\w-])")
        if spec is not None:
            heading = next((n for n, line in enumerate(lines) if n >= heading and spec in line), heading)
        for number, line in enumerate(lines[heading:], heading + 1):
            if found := word.search(line.partition("#")[0]):
                return Location(str(self.file), number, found.start() + 1, found.end() + 1)
        return Location(str(self.file), heading + 1)


def _text(value: Any) -> str:
    """Format a value as it would be written on the command line."""
    return str(value).lower() if isinstance(value, bool) else str(value)
