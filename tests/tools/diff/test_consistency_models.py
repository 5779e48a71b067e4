"""`diff` compares the code that is generated for node classes: consistency models, countdowns and disk losses."""

import pytest

from checker.engine.declare import declare
from checker.result.result import Evidence
from checker.tools.diff.old_properties import check_old_properties
from checker.tools.diff.same_property import Match, PropertyMatcher, properties_of
from checker.tools.diff.searching import ComparisonRequest, Searching
from checker.tools.diff.versions import two_versions
from tests.tools.diff.text_versions import apply_edits, compare, outcomes

SPEC = """
from quorate import *
from dataclasses import dataclass

@dataclass(frozen=True)
class Take: ...

@dataclass(frozen=True)
class Granted:
    is_first: bool

@dataclass(frozen=True)
class Busy: ...

class Server(BaseNode, replies=Granted | Busy):
    is_taken: Durable[bool] = False

    @on_request
    def take(self, request: Take) -> None:
        self.reply(Granted(not self.is_taken))
        self.is_taken = True

class Token:
    is_gone: bool = False

    def apply(self, request: Take) -> Granted:
        was_gone = self.is_gone
        self.is_gone = True
        return Granted(not was_gone)

@frozen
class Tokens(System[Server]):
    nodes: int = 1
    requests: int = 2
    consistent = Linearizable(Token)
"""

TIMED = apply_edits(
    SPEC,
    (
        "        self.is_taken = True\n",
        """        self.is_taken = True
        self.set_timer("rest", 2)

    @on_timer
    def rest(self) -> None:
        pass
""",
    ),
    (
        "    consistent = Linearizable(Token)\n",
        """    crashes: int = 1
    disk_losses: int = 1

    @always
    def is_bounded(self, w):
        return w.disk_losses <= 1 and all((node.ticks_left("rest") or 0) <= 2 for node in w.nodes.values())
""",
    ),
)

SHARED_CLASS = apply_edits(
    SPEC,
    ("class Token:", "@dataclass\nclass Token:"),
    ("class Server(", "class Unused("),
    (
        "@frozen\n",
        """class Server(BaseNode, replies=Granted):
    token: Token = Token()

    @on_request
    def take(self, request: Take) -> None:
        self.reply(self.token.apply(request))

@frozen
""",
    ),
)
"""The node runs the sequential class itself, so that class is also part of the state."""


def build_matcher(folder, old, new):
    for name, text in (("old", old), ("new", new)):
        (folder / f"{name}.py").write_text(text)
    versions = two_versions(str(folder / "old.py"), str(folder / "new.py"))
    return PropertyMatcher(*(declare(version.cls()) for version in versions))


def check_old_property(folder, old, new, name):
    matcher = build_matcher(folder, old, new)
    return check_old_properties([name], matcher.old, matcher, Searching(ComparisonRequest()), 1_000)[name]


def list_changed_properties(folder, old, new):
    matcher = build_matcher(folder, old, new)
    return [name for name in properties_of(matcher.old) if matcher.match(name) is not Match.SAME]


@pytest.mark.parametrize(
    "spec",
    [
        SPEC,
        SPEC.replace("Linearizable", "Sequential"),
        SPEC.replace("Linearizable", "Causal"),
        TIMED,
        SHARED_CLASS,
    ],
    ids=["linearizable", "sequential", "causal", "timed", "shared class"],
)
def test_a_copy_has_the_same_properties(tmp_path, spec):
    assert list_changed_properties(tmp_path, spec, spec) == []


@pytest.mark.parametrize("name", ["Token", "Take", "Granted", "is_gone", "was_gone", "consistent"])
def test_a_rename_keeps_the_properties(tmp_path, name):
    renamed = SPEC.replace("Tokens", "Service").replace(name, f"{name}2")
    assert list_changed_properties(tmp_path, SPEC.replace("Tokens", "Service"), renamed) == []


@pytest.mark.parametrize("spec", [SPEC, SHARED_CLASS], ids=["own class", "shared class"])
@pytest.mark.parametrize(
    "edit",
    [
        ("self.is_gone = True", "self.is_gone = False"),
        ("is_gone: bool = False", "is_gone: bool = True"),
        ("-> Granted:", "-> Granted | Take:"),
        ("Linearizable", "Sequential"),
        ("Linearizable", "Causal"),
    ],
    ids=["method", "first value", "replies", "sequential", "causal"],
)
def test_an_edited_consistency_model_is_a_changed_property(tmp_path, spec, edit):
    assert "consistent" in list_changed_properties(tmp_path, spec, apply_edits(spec, edit))


@pytest.mark.parametrize("spec", [SPEC, TIMED], ids=["linearizable", "timed"])
def test_a_copy_passes(tmp_path, spec):
    assert compare(tmp_path, spec, spec, "Tokens").exit_code == 0


BROKEN = ("self.is_taken = True", "self.is_taken = False")


@pytest.mark.usefixtures("small_budgets")
def test_a_broken_protocol_is_a_regression(tmp_path):
    difference = compare(tmp_path, SPEC, apply_edits(SPEC, BROKEN), "Tokens")
    assert (difference.exit_code, outcomes(difference)) == (1, {"consistent": "lost"})


def test_a_removed_model_is_a_changed_property(tmp_path):
    assert "consistent" in list_changed_properties(
        tmp_path, SPEC, SPEC.replace("Linearizable(Token)", "None")
    )


def test_the_old_model_is_checked_on_the_new_steps(tmp_path):
    assert check_old_property(
        tmp_path, SPEC, apply_edits(SPEC, ("Linearizable", "Sequential")), "consistent"
    ).holds


def test_a_sequential_class_that_follows_a_bug_does_not_hide_it(tmp_path):
    new = apply_edits(SPEC, BROKEN, ("self.is_gone = True", "self.is_gone = False"))
    assert check_old_property(tmp_path, SPEC, new, "consistent").verdict.evidence is Evidence.VIOLATED


@pytest.mark.parametrize("name", ["consistent", "take_is_answered"])
@pytest.mark.parametrize(
    "edit",
    [("Linearizable(Token)", "None"), ("-> Granted:", "-> Granted | Busy:")],
    ids=["no replies", "more replies"],
)
def test_the_old_model_is_not_checked_on_another_history(tmp_path, edit, name):
    assert (
        check_old_property(tmp_path, SPEC, apply_edits(SPEC, edit), name).verdict.evidence is Evidence.UNKNOWN
    )


def test_an_old_property_can_read_the_disk_losses(tmp_path):
    new = apply_edits(TIMED, ("w.disk_losses <= 1", "w.disk_losses <= 9"))
    assert check_old_property(tmp_path, TIMED, new, "is_bounded").holds
