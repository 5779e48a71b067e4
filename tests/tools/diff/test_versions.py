"""Loading two versions of a spec from files, from the library and from git revisions."""

import subprocess
import sys
from pathlib import Path

import pytest

from checker.engine.declare import declare
from checker.frontend.equivalence.same_code import SameCode
from checker.lang.errors import CallError
from checker.tools.diff.changed import changed_methods
from checker.tools.diff.versions import is_revision, two_versions, version_and_origin
from tests.one_search import check
from tests.tools.diff.text_versions import has_same_steps

LEDGER = '''
from enum import Enum

from checker.lang import Model, action, always, evolve, frozen, initial
from amounts import Amount, limit


class Phase(Enum):
    OPEN = 1
    CLOSED = 2


@frozen
class State:
    phase: Phase
    held: Amount


@frozen
class Ledger(Model[State]):
    """An account that is closed in the end."""

    @initial
    def begins(self) -> State:
        return State(Phase.OPEN, 0)

    @action
    def pays_in(self, s: State) -> State | None:
        """Take one more."""
        return evolve(s, held=s.held + 1) if s.phase is Phase.OPEN and s.held < limit() else None

    @action
    def closes(self, s: State) -> State | None:
        return evolve(s, phase=Phase.CLOSED) if s.phase is Phase.OPEN else None

    @always
    def within_limit(self, s: State) -> bool:
        return s.held <= 2
'''
AMOUNTS = """
from typing import Annotated

from checker.lang import Between

Amount = Annotated[int, Between(0, 3)]


def limit() -> int:
    return 2
"""


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Create a repository with one commit, and make it the working directory."""
    (tmp_path / "ledger.py").write_text(LEDGER)
    (tmp_path / "amounts.py").write_text(AMOUNTS)
    monkeypatch.chdir(tmp_path)
    monkeypatch.delitem(sys.modules, "amounts", raising=False)  # left by the previous test
    git("init", "--quiet")
    git("add", ".")
    git("commit", "--quiet", "--message", "Begin")
    return tmp_path


def git(*arguments: str) -> None:
    """Run git with a fixed author and without commit signing."""
    identity = ["-c", "user.name=Ann", "-c", "user.email=ann@example.org", "-c", "commit.gpgsign=false"]
    subprocess.run(["git", *identity, *arguments], check=True)


def compare_sources(old: str, new: str) -> tuple[bool, list[str], bool]:
    """Return whether the state types match, the changed methods, and whether the steps match."""
    before, after = two_versions(old, new)
    same = SameCode()
    models = declare(before.cls()), declare(after.cls())
    names = [method.name for method in changed_methods(before.cls, after.cls, same)]
    return models[0].state == models[1].state, names, has_same_steps(*models)


def test_an_unchanged_file_is_the_same_program(project: Path) -> None:
    """Comments, docstrings and blank lines are ignored."""
    text = LEDGER.replace('"""Take one more."""', '"""Take another one."""  # and one more')
    (project / "ledger.py").write_text("\n\n" + text)
    assert compare_sources("HEAD:ledger.py", "ledger.py") == (True, [], True)


def test_a_changed_guard_is_a_changed_method(project: Path) -> None:
    """Both versions share their state classes, so that their states can be compared."""
    (project / "ledger.py").write_text(LEDGER.replace("s.held < limit()", "s.held <= limit()"))
    assert compare_sources("HEAD:ledger.py", "ledger.py:Ledger") == (True, ["pays_in"], False)


def test_imports_of_a_revision_come_from_that_revision(project: Path) -> None:
    """A helper in another file has changed, and the spec itself has not."""
    (project / "amounts.py").write_text(AMOUNTS.replace("return 2", "return 3"))
    assert compare_sources("HEAD:ledger.py", "ledger.py") == (True, ["pays_in"], False)


def test_a_copy_of_a_file_is_another_version(project: Path) -> None:
    """This is the usual way to experiment: `cp ledger.py mine.py`."""
    (project / "mine.py").write_text(
        LEDGER.replace("evolve(s, phase=Phase.CLOSED)", "State(Phase.CLOSED, 0)")
    )
    assert compare_sources("ledger.py", "mine.py") == (True, ["closes"], False)


def test_a_changed_state_class_is_detected(project: Path) -> None:
    (project / "ledger.py").write_text(
        LEDGER.replace("    held: Amount", "    held: Amount\n    fee: Amount = 0")
    )
    assert compare_sources("HEAD:ledger.py", "ledger.py")[0] is False


def test_a_revision_is_distinguished_from_a_spec(project: Path) -> None:
    """A name that is both a library id and a branch means the library spec."""
    git("branch", "raft")
    git("branch", "old")
    assert [is_revision(text) for text in ("raft", "old", "HEAD", "ledger.py", "nothing")] == [
        False, True, True, False, False,
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("spec", "code"),
    [
        ("v9:ledger.py", "call/unknown-revision"),
        ("--help:ledger.py", "call/unknown-revision"),
        ("HEAD:missing.py", "call/not-in-revision"),
        ("HEAD:../ledger.py", "call/not-in-revision"),
        ("HEAD:ledger.py:Other", "call/unknown-model"),
    ],
)
def test_a_missing_revision_or_file_is_an_error(project: Path, spec: str, code: str) -> None:
    with pytest.raises(CallError) as caught:
        two_versions(spec, "ledger.py")
    assert caught.value.problem.code == code


def test_a_single_variant_is_compared_with_its_base() -> None:
    old, new = version_and_origin("raft-votes-twice")
    assert (old.given, new.given) == ("raft", "raft-votes-twice")
    with pytest.raises(CallError, match="has no base model to compare with"):
        version_and_origin("raft")


def test_two_versions_may_import_different_modules_of_the_same_name(tmp_path: Path) -> None:
    """This happens with two copies of a folder."""
    for folder, limit in (("v1", 2), ("v2", 3)):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "ledger.py").write_text(LEDGER)
        (tmp_path / folder / "amounts.py").write_text(AMOUNTS.replace("return 2", f"return {limit}"))
    old, new = two_versions(str(tmp_path / "v1" / "ledger.py"), str(tmp_path / "v2" / "ledger.py"))
    verdicts = [check(version.cls(), properties=["within_limit"]).holds for version in (old, new)]
    assert verdicts == [True, False]


def test_a_mistyped_revision_gets_a_suggestion(project: Path) -> None:
    git("branch", "release-2")
    with pytest.raises(CallError) as raised:
        version_and_origin("relaese-2")
    assert raised.value.problem.code == "call/unknown-revision"
    assert raised.value.problem.instead == "Did you mean `release-2`?"
    with pytest.raises(CallError, match="release-2"):
        two_versions("relese-2:lock.py", "raft")
