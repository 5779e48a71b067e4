"""`[tool.quorate]` in pyproject.toml: the specs of a project, with their constants, properties and budgets.

    [tool.quorate]
    specs = ["specs/lock.py", { spec = "specs/queue.py", constants = { length = 3 }, timeout = 60 }]
    timeout = 300       # of each spec that does not say otherwise

The rule it keeps: a key that is not known, or a value of the wrong type, ends the command with its line.  A check that a
project asks for in vain would be a check that nobody misses.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import click
from attrs import frozen
from click.core import ParameterSource

from checker.files.toml import read_toml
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
    "temporal",
    "deadlock",
    "strict",
    "strict-bounds",
)
"""Keys that mean what the options of `quorate check` with their names mean."""

KEYS = ("constants", "properties", *OPTIONS)
"""The keys that a spec may have, and the table itself for all its specs."""


class Written(str):
    """A constant as NAME=VALUE, which stands in the file and not on the command line."""

    at: Location

    def __new__(cls, text: str, at: Location) -> Written:
        """The text with its place."""
        made = super().__new__(cls, text)
        made.at = at
        return made


@contextmanager
def blaming_the_file(constants: Sequence[str]) -> Iterator[None]:
    """Let an error about a constant that stands in the file name the file and the key."""
    try:
        yield
    except CallError as error:
        said = error.problem
        written = [one for one in constants if isinstance(one, Written)]
        if not said.code.startswith("constant/") or not written:
            raise
        asked = said.at.source if said.at is not None else None
        wrong = next((one for one in written if f"-c {one}" == asked), None)
        at = said.at if wrong is None else wrong.at
        notes = () if wrong is not None else tuple(f"{one} stands in {one.at}" for one in written)
        raise CallError(
            said.code, said.what, why=said.why, instead=said.instead, at=at, notes=(*said.notes, *notes)
        ) from error


def requests(ctx: click.Context, given: Mapping[str, Any]) -> list[tuple[str, Mapping[str, Any]]]:
    """What the nearest pyproject.toml asks `quorate check` to do; nothing where it has no such table.

    Options on the command line go before those of the file.  Raises CallError for a mistake in the table.
    """
    file = next((found for folder in _folders() if (found := folder / FILE).is_file()), None)
    return [] if file is None else _Project(file, ctx, given).requests()


def entries(file: Path, command: click.Command) -> list[tuple[str, Mapping[str, Any]]]:
    """The specs that a pyproject.toml lists, each with only the options of `command` that the file sets.  Raises CallError."""
    return _Project(file, click.Context(command), {}).requests()


def _folders() -> list[Path]:
    here = Path.cwd()
    return [here, *here.parents]


@frozen
class _Project:
    file: Path
    ctx: click.Context
    given: Mapping[str, Any]

    def requests(self) -> list[tuple[str, Mapping[str, Any]]]:
        table = self._table()
        if table is None:
            return []
        self._known(table, ("specs", *KEYS))
        specs = table.get("specs")
        if not isinstance(specs, list) or not specs:
            raise self._wrong("specs", "`specs` must be a list of specs", 'Write specs = ["specs/lock.py"].')
        common = self._options({key: value for key, value in table.items() if key != "specs"})
        return [self._request(one, common) for one in specs]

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
        found = tool.get("quorate") if isinstance(tool, dict) else None
        if found is None or isinstance(found, dict):
            return found
        raise self._wrong("quorate", f"`{TABLE}` must be a table", f"Write [{TABLE}] on a line of its own.")

    def _request(self, one: Any, common: Mapping[str, Any]) -> tuple[str, Mapping[str, Any]]:
        """A spec, by its name or as a table with options of its own."""
        own = {"spec": one} if isinstance(one, str) else one
        if not isinstance(own, dict) or not isinstance(own.get("spec"), str):
            raise self._wrong(
                "specs",
                f"`{one}` is not a spec",
                'Write the name of a spec, or a table such as { spec = "specs/lock.py", timeout = 60 }.',
            )
        self._known(own, ("spec", *KEYS))
        options = self._options({key: value for key, value in own.items() if key != "spec"}, own["spec"])
        together = {**self.given, **common, **options}
        if "constants" in common and "constants" in options:
            named = {text.partition("=")[0] for text in options["constants"]}
            kept = [text for text in common["constants"] if text.partition("=")[0] not in named]
            together["constants"] = (*kept, *options["constants"])
        return self._seen_from_here(own["spec"]), together

    def _seen_from_here(self, spec: str) -> str:
        """A path in the file is relative to the folder of the file."""
        from checker.library.finding import is_path

        return os.path.relpath(self.file.parent / spec) if is_path(spec) else spec

    def _options(self, table: Mapping[str, Any], spec: str | None = None) -> dict[str, Any]:
        """The values of the options that the keys of a table mean, without those that the command line has.

        `spec` is the one that has the table; None stands for all.
        """
        found = {}
        for key, value in table.items():
            name, read = self._value(key, value, spec)
            if self.ctx.get_parameter_source(name) in (None, ParameterSource.DEFAULT):
                found[name] = read
        return found

    def _value(self, key: str, value: Any, spec: str | None) -> tuple[str, Any]:
        """The name of a parameter of the command, and its value."""
        if key == "constants":
            if not isinstance(value, dict) or not all(isinstance(one, int | str) for one in value.values()):
                raise self._wrong(key, "`constants` must be a table of values", "Write { clients = 3 }.")
            return key, tuple(
                Written(f"{name}={_text(one)}", self._at(name, spec)) for name, one in value.items()
            )
        if key == "properties":
            if not isinstance(value, list) or not value or not all(isinstance(one, str) for one in value):
                raise self._wrong(key, "`properties` must be a list of names", 'Write ["mutual_exclusion"].')
            return key, tuple(value)
        option = next(one for one in self.ctx.command.params if f"--{key}" in one.opts)
        assert isinstance(option, click.Option)
        assert option.name is not None
        if option.is_flag is not isinstance(value, bool) or not isinstance(value, bool | int | float | str):
            need = "true or false" if option.is_flag else "a value, as --" + key + " takes it"
            raise self._wrong(key, f"`{key}` is {_text(value)}", f"Write {need}.")
        try:
            return option.name, value if option.is_flag else option.type.convert(value, option, self.ctx)
        except click.UsageError as error:
            raise self._wrong(
                key, f"`{key}`: {error.message}", f"`quorate check --help` describes --{key}."
            ) from error

    def _known(self, table: Mapping[str, Any], keys: tuple[str, ...]) -> None:
        for key in table:
            if key not in keys:
                raise self._wrong(key, f"`{key}` is no key of [{TABLE}]", suggestion(key, keys))

    def _wrong(self, key: str, what: str, instead: str) -> CallError:
        return CallError("project/wrong", what, instead=instead, at=self._at(key))

    def _at(self, key: str, spec: str | None = None) -> Location:
        """The first line below the heading of the table that has this key; with `spec`, the first from there on."""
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
    """A value as the command line writes it."""
    return str(value).lower() if isinstance(value, bool) else str(value)
