"""Mixed-version clusters: one compiled model covers all mixtures, and nodes can be upgraded during a run."""

from pathlib import Path
from typing import Any

import pytest

from checker.engine.declare import declare
from checker.engine.native.compiled_model import compiled
from checker.frontend.equivalence.same_code import SameCode
from checker.lang.errors import SpecError
from checker.lang.model import constants_of
from checker.library.discovery import load_file
from checker.tools.diff.diff import compare_versions
from checker.tools.diff.mixtures import OLD_NODES, mixed, patched
from checker.tools.diff.release_schema import Mixtures, mixtures_of
from checker.tools.diff.rolling import UNDERSTOOD, Rolling
from checker.tools.diff.searching import ComparisonRequest, Searching
from checker.tools.diff.upgrades import build_rolling_upgrade, reaches_initial_state
from checker.tools.diff.versions import two_versions
from tests.one_search import check

BALLOTS = load_file(Path(__file__).parent / "ballots.py")
OLD, NEW, RELUCTANT = BALLOTS.Ballots, BALLOTS.NextTerm, BALLOTS.Reluctant
NODES = tuple(BALLOTS.Node(number) for number in (1, 2, 3))
CHANGED = ("boot", "may_vote", "voted")


def summarise_search(model: Any, engine: str = "python") -> tuple[Any, ...]:
    """Search without symmetry, and return the state counts, the violations and the action counts."""
    result = check(model, engine=engine, symmetry=False, deadlock=False, keep_going=True)  # type: ignore[arg-type]
    return result.states, [prop.name for prop in result.violated], [action.taken for action in result.actions]


def combine_mixtures(new: type[Any], methods: tuple[str, ...] = ()) -> Mixtures:
    """Return one model class for all mixtures with the old version."""
    mixtures = mixtures_of(OLD, new, constants_of(new()), NODES, SameCode(), methods)
    assert mixtures is not None
    return mixtures


@pytest.mark.parametrize("engine", ["python", "native"])
def test_one_model_covers_every_mixture(engine: str) -> None:
    """It has the same states, steps and verdicts as a separate model of each mixture."""
    together, apart = combine_mixtures(NEW), mixed(OLD, NEW, SameCode())
    for old in ((), NODES[:1], NODES[1:], NODES):
        assert summarise_search(together.of(old), engine) == summarise_search(
            apart(**{OLD_NODES: frozenset(old)})
        )


@pytest.mark.parametrize("engine", ["python", "native"])
def test_one_model_covers_every_intermediate_release(engine: str) -> None:
    """This includes unsafe releases, in which a node writes terms in the new format and reads them in the old one."""
    together, verdicts = combine_mixtures(NEW, CHANGED), set()
    for first in (("may_vote",), ("boot", "voted")):
        between = patched(OLD, NEW, first)
        for before, after, arguments in ((OLD, between, ((), first)), (between, NEW, (first, CHANGED))):
            expected = summarise_search(mixed(before, after, SameCode())(**{OLD_NODES: frozenset(NODES[:1])}))
            assert summarise_search(together.of(NODES[:1], *arguments), engine) == expected
            verdicts.add(bool(expected[1]))
    assert verdicts == {True, False}


def test_all_mixtures_share_one_library() -> None:
    together = combine_mixtures(NEW, CHANGED)
    models = [together.of(NODES[:1]), together.of(NODES[:2], ("voted",), CHANGED)]
    assert len({id(compiled(declare(model), quick=True).library) for model in models}) == 1


def test_an_upgrade_reads_what_the_old_version_has_written() -> None:
    """A durable field whose meaning has changed lets a node vote twice. Both engines count the same states."""
    results = [
        check(build_rolling_upgrade(OLD, NEW)(), engine=engine, deadlock=False)
        for engine in ("python", "native")
    ]
    assert [[prop.name for prop in item.violated] for item in results] == [["one_is_elected"]] * 2
    assert results[0].states == results[1].states


def test_volatile_fields_are_lost_in_an_upgrade() -> None:
    """An upgraded node loses the votes it had collected, and keeps its durable mark."""
    result = check(build_rolling_upgrade(OLD, NEW)(), deadlock=False, engine="native")
    trace = result.violated[0].trace
    assert trace is not None
    before, after = next(
        (step.state, other.state)
        for step, other in zip(trace.steps, trace.steps[1:], strict=False)
        if other.action == "node_is_upgraded"
    )
    node = next(name for name in before.nodes if before.nodes[name] != after.nodes[name])
    assert before.nodes[node].mark == after.nodes[node].mark
    assert after.nodes[node].votes == frozenset()


def test_all_fixed_mixtures_are_safe_and_an_upgrade_is_not() -> None:
    """The search tries upgrades after the fixed mixtures, and reports that the violation needs an upgrade."""
    mixed = check_rolling(NEW).mixture()
    assert mixed.refuted is not None
    assert (mixed.refuted.name, mixed.upgraded, mixed.old_nodes) == ("one_is_elected", True, NODES)


def test_a_safe_change_can_be_rolled_out() -> None:
    mixed = check_rolling(RELUCTANT).mixture()
    assert (mixed.refuted, mixed.stopped) == (None, None)


def test_a_model_that_cannot_be_upgraded_is_inconclusive(monkeypatch: pytest.MonkeyPatch) -> None:

    def unable(old: type[Any], new: type[Any]) -> type[Any]:
        raise SpecError("changes/no-upgrade", "the state is a number")

    monkeypatch.setattr("checker.tools.diff.rolling.build_rolling_upgrade", unable)
    mixed = check_rolling(RELUCTANT).mixture()
    assert (mixed.refuted, mixed.stopped) == (
        None,
        "no node was upgraded during a run: the state is a number",
    )


def check_rolling(new: type[Any]) -> Rolling:
    """Return the check of a cluster that mixes the old version with `new`."""
    searching = Searching(ComparisonRequest(rolling=True))
    return Rolling(OLD, new, new(), ("one_is_elected",), searching, SameCode())


GREETS = (
    ("Ask | Vote", "Ask | Vote | Hello"),
    ("@frozen\nclass Voter:", "@frozen\nclass Hello:\n    pass\n\n\n@frozen\nclass Voter:"),
    ("(SetTimer(Timer.STAND),)", "(SetTimer(Timer.STAND), *(Send(n, Hello()) for n in self.every(Node) if n != me))"),
    ("if isinstance(message, Vote):", "if isinstance(message, Hello):\n            return voter, ()\n        if isinstance(message, Vote):"),
)  # fmt: skip
"""What a version with one more message says instead."""


def test_a_message_that_only_one_version_knows_is_not_a_spec_error(tmp_path: Path) -> None:
    """An old node fails on the message, so every node must be able to receive it before any node sends it."""
    plain = (Path(__file__).parent / "ballots.py").read_text().partition("@frozen\nclass NextTerm")[0]
    plain = plain.replace("w: World[Node, Voter, Ask | Vote, Timer]", "w: World")
    greets = plain
    for old, new in GREETS:
        assert old in greets
        greets = greets.replace(old, new)
    (tmp_path / "plain.py").write_text(plain)
    (tmp_path / "greets.py").write_text(greets)
    files = str(tmp_path / "plain.py"), str(tmp_path / "greets.py")
    request = ComparisonRequest(constants=["nodes=2"], rolling=True)

    added = compare_versions(*two_versions(*files), request)
    assert added.mixture is not None
    assert added.mixture.refuted is not None
    assert added.mixture.refuted.name == UNDERSTOOD
    assert added.order == (("receive",), ("start",))

    removed = compare_versions(*two_versions(*reversed(files)), request)
    assert removed.exit_code == 3
    assert removed.mixture is not None
    assert "the versions have different types" in str(removed.mixture.stopped)


@pytest.mark.parametrize(("new", "expected"), [(RELUCTANT, True), (NEW, False)])
def test_upgrades_in_the_initial_state_give_a_mixture(new: type[Any], expected: bool) -> None:
    """The exception is a new version that reinterprets a field that the old version has written."""
    mixture = mixed(OLD, new, SameCode())(**{OLD_NODES: frozenset(NODES[:1])})
    assert reaches_initial_state(build_rolling_upgrade(OLD, new)(), NODES[1:], mixture) is expected
