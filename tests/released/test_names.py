"""The names, arguments and options that the docs of the released version show still exist."""

import inspect
import json
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from typing import Any

import click
import pytest
from quorate import SpecError, check, frozen

from checker.cli.app import group
from specs.transactions.two_phase_commit import TwoPhaseCommit

HERE = Path(__file__).parent
NAMES: dict[str, dict[str, list[str] | None]] = json.loads((HERE / "names.json").read_text())
MEMBERS: dict[str, list[str]] = json.loads((HERE / "members.json").read_text())
OPTIONS: dict[str, list[str]] = json.loads((HERE / "options.json").read_text())


def lacks(found: Any, said: list[str]) -> list[str]:
    """Return the arguments or members that a function, class or Enum has lost. A trailing `=` marks a default."""
    if said and all(name.isupper() for name in said):  # members of an Enum
        return [name for name in said if not hasattr(found, name)]
    now = inspect.signature(found).parameters
    known = [name.removesuffix("=") for name in said]
    gone = [name for name in known if name not in now]
    order = [name for name in now if name in known]
    new = [
        name
        for name, one in now.items()
        if name not in known
        and one.default is one.empty
        and one.kind not in {one.VAR_KEYWORD, one.VAR_POSITIONAL}
    ]
    needed = [
        name[:-1]
        for name in said
        if name.endswith("=") and name[:-1] in now and now[name[:-1]].default is inspect.Parameter.empty
    ]
    return gone + new + needed + ([] if gone or order == known else ["their order"])


@pytest.mark.parametrize("module", NAMES)
def test_every_name_keeps_its_signature(module: str) -> None:
    """New arguments may be added after the existing ones, with defaults."""
    there = __import__(module, fromlist=list(NAMES[module]))
    assert [name for name in NAMES[module] if not hasattr(there, name)] == []
    wrong = {
        name: lacks(getattr(there, name), said) for name, said in NAMES[module].items() if said is not None
    }
    assert {name: what for name, what in wrong.items() if what} == {}


@pytest.mark.parametrize("path", MEMBERS)
def test_a_public_class_keeps_its_members(path: str) -> None:
    module, name = path.split(":")
    cls = getattr(import_module(module), name)
    assert [member for member in MEMBERS[path] if not hasattr(cls, member)] == []


@pytest.mark.parametrize("command", OPTIONS)
def test_every_command_keeps_its_options(command: str) -> None:
    """This includes subcommands."""
    found: click.Command = group
    for word in command.split():
        assert isinstance(found, click.Group)
        found = found.get_command(click.Context(found), word) or pytest.fail(f"no command {command}")
    now = {option for each in found.params for option in (*each.opts, *each.secondary_opts)}
    assert set(OPTIONS[command]) <= now


def test_views_can_be_imported_as_a_module() -> None:
    from quorate import views
    from quorate.views import Cell

    assert Cell is views.Cell


def test_an_override_under_a_former_name_is_an_error() -> None:
    """It is false, and the library's `consistency` would pass in its place."""

    @frozen
    class Stricter(TwoPhaseCommit):
        def no_disagreement(self, s) -> bool:
            return super().no_disagreement(s) and s.decision is None

    with pytest.raises(SpecError, match="the library calls it `consistency`"):
        check(Stricter(rms=1))


def test_a_users_program_prints_what_it_did_with_the_released_version() -> None:
    """The program uses the API that the released version documented."""
    done = subprocess.run([sys.executable, HERE / "program.py"], capture_output=True, text=True, check=False)
    assert done.stderr == ""
    assert done.stdout == (
        "states 7 10 5\nsteps 7\nsimulated False\nproved PROVED\nsent True\nhistory Verdict.HOLDS\n"
        "there True 3 LockMachine.TestCase True\n"
    )
