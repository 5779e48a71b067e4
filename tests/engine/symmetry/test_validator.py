"""The runtime symmetry validator reports every spec that distinguishes members of a sort, and no other."""

from functools import partial
from itertools import combinations

import pytest
import quorate

from checker.engine.symmetry import reduction, validation
from checker.lang import Map, frozen
from checker.report.errors import render_error
from checker.result.diagnostics import NoteCode
from tests.conftest import Golden
from tests.engine.symmetry.models import Flaw, Peer, Waiting, Web
from tests.engine.symmetry.test_search import assert_traces_show

check = partial(quorate.check, engine="python", larger_bounds=False)


@frozen
class Record:
    """The state of one node."""

    term: int
    voted: Peer | None


@frozen
class World:
    """A state with much in one field."""

    at: object


@pytest.fixture(autouse=True)
def no_static_analysis(monkeypatch: pytest.MonkeyPatch) -> None:
    """Disable the static analysis that normally catches named members first, so that the validator is tested."""
    monkeypatch.setattr(reduction, "find_named_sorts", lambda *_: {})


FLAWS = [
    (Flaw.ACTION, "peer_comes"),
    (Flaw.INITIAL, "nobody"),
    (Flaw.PROPERTY, "the_first_is_not_alone"),
    (Flaw.STEP, "the_first_stays"),
    (Flaw.BOUNDARY, "the_second_comes_late"),
    (Flaw.FINAL, "the_third_is_there"),
    (Flaw.ORDER, "all_are_served"),
    (Flaw.TWICE, "peer_leaves"),
]


@pytest.fixture
def breaches(monkeypatch):
    """The errors that end a search with symmetry. Only a search on disk or with Ray passes them on."""
    errors, original = [], validation.SymmetryValidator._error
    monkeypatch.setattr(
        validation.SymmetryValidator, "_error", lambda *args: errors.append(original(*args)) or errors[-1]
    )
    return errors


@pytest.mark.parametrize(("flaw", "culprit"), FLAWS)
def test_an_asymmetry_names_the_function_that_causes_it(flaw: Flaw, culprit: str, breaches) -> None:
    """The error points at the function's definition and shows a swap of two peers."""
    result, unreduced = (
        check(Waiting(flaw=flaw), keep_going=True, symmetry=enabled) for enabled in (True, False)
    )
    assert (result.symmetry, result.states, result.verdict) == (None, unreduced.states, unreduced.verdict)
    assert any(note.code is NoteCode.NO_SYMMETRY and f"`{culprit}`" in note for note in result.notes)
    problem = breaches[0].problem
    assert problem.code == "symmetry/broken"
    assert problem.what == f"`{culprit}` of `Waiting` tells the members of `Peer` apart"
    assert problem.at is not None
    assert problem.at.file.endswith("tests/engine/symmetry/models.py")
    assert problem.notes[1].count("->") == 2


@pytest.mark.parametrize(("flaw", "culprit"), FLAWS)
def test_without_symmetry_an_asymmetric_spec_is_accepted(flaw: Flaw, culprit: str) -> None:
    result = check(Waiting(flaw=flaw), keep_going=True, symmetry=False)
    assert result.symmetry is None
    assert result.states.represented is None
    assert culprit in {prop.name for prop in result.properties} | {a.name for a in result.actions} | {
        "nobody", "the_second_comes_late", "the_third_is_there",
    }  # fmt: skip


def test_an_unselected_asymmetric_property_is_ignored() -> None:
    """Only what the search relies on is validated."""
    result = check(Waiting(flaw=Flaw.PROPERTY), properties=["all_are_there"])
    assert result.has_passed


def test_a_symmetric_spec_passes_validation() -> None:
    """In a small model, every state is validated."""
    result = check(Waiting())
    assert result.has_passed
    assert result.symmetry is not None
    assert (result.symmetry.sorts, result.symmetry.samples) == ((("Peer", 3),), result.states.distinct)
    assert (result.states.distinct, result.states.represented) == (4, 8)


@pytest.mark.parametrize("flaw", [Flaw.ACTION, Flaw.STEP, Flaw.INITIAL, Flaw.PROPERTY])
def test_asymmetry_reports_match_the_golden_files(flaw: Flaw, golden: Golden, breaches) -> None:
    """A report shows the rule, the state, the permutation, the difference and a suggested fix."""
    check(Waiting(flaw=flaw), keep_going=True)
    golden(f"symmetry/{flaw.value}.txt", render_error(breaches[0]))


def test_later_states_are_sampled(monkeypatch: pytest.MonkeyPatch) -> None:
    """The first VALIDATE_FIRST states are all validated, and after that one in every SAMPLE_INTERVAL."""
    monkeypatch.setattr(reduction, "VALIDATE_FIRST", 5)
    monkeypatch.setattr(reduction, "SAMPLE_INTERVAL", 10)
    rules = ((0, 0, 1, 1), (1, 0, 2, 0), (2, 1, 0, 2), (1, 1, 1, 1))
    result = check(Web(rules=rules), keep_going=True)
    assert result.symmetry is not None
    assert result.symmetry.samples == 5 + result.states.distinct // 10


def test_an_asymmetry_that_sampling_misses_gives_no_spurious_trace(monkeypatch: pytest.MonkeyPatch) -> None:
    """A path through orbits that no real behaviour follows is never reported."""
    monkeypatch.setattr(reduction, "VALIDATE_FIRST", 0)
    monkeypatch.setattr(reduction, "SAMPLE_INTERVAL", 10**9)
    for gate in (1, 2, 3):
        model = Waiting(flaw=Flaw.GATE, gate=gate)
        assert_traces_show(model, check(model, properties=["all_are_there", "deadlock_freedom"]))


# -- constants --


def test_a_constant_that_names_a_member_disables_symmetry_for_its_sort() -> None:
    """A note gives the reason."""
    result = check(Waiting(favourite=Peer(2)))
    assert result.symmetry is None
    assert result.states.distinct == 8
    assert result.notes[0] == (
        "no symmetry over `Peer`: the constant `favourite` tells its members apart, so states that "
        "differ only by a renaming are explored separately."
    )


def test_a_symmetric_constant_keeps_the_symmetry() -> None:
    """The set of all pairs is invariant under every permutation."""
    pairs = frozenset(frozenset(pair) for pair in combinations([Peer(1), Peer(2), Peer(3)], 2))
    assert check(Waiting(pairs=pairs)).states.distinct == 4
    assert check(Waiting(pairs=pairs - {frozenset({Peer(1), Peer(2)})})).states.distinct == 8


def test_a_sort_with_one_member_has_no_symmetry_and_no_note() -> None:
    result = check(Waiting(peers=1))
    assert (result.symmetry, result.states.represented) == (None, None)
    assert not any("symmetry" in note for note in result.notes)


def test_only_the_differences_of_a_long_state_are_shown(monkeypatch: pytest.MonkeyPatch, breaches) -> None:
    monkeypatch.setattr(validation, "MAX_STATE_LENGTH", 5)
    check(Waiting(flaw=Flaw.PROPERTY), keep_going=True)
    assert breaches[-1].problem.notes == (
        "The first state is an initial state except for come +p3.",
        "Under p1 -> p3, p3 -> p1 it becomes the second: come -p3, come +p1.",
        "`the_first_is_not_alone`: it is True in the first state and False in the other.",
    )
    check(Waiting(flaw=Flaw.ACTION), keep_going=True)
    assert breaches[-1].problem.notes[2] == (
        "`peer_comes`: from the first it changes come +p2; so from the second it should change come +p1, and changes "
        "come +p2 instead."
    )


def test_a_nested_field_is_named_with_both_values() -> None:
    """A world holds the states of all nodes, and one of them has voted."""
    idle = Record(0, None)
    world = Map({peer: Map({0: idle, 1: idle}) for peer in (Peer(1), Peer(2))})
    voted = world.set(Peer(2), Map({0: idle, 1: Record(1, Peer(1))}))
    assert (
        validation.differences(World(world), World(voted))
        == "at[p2][1].term 0 → 1, at[p2][1].voted None → p1"
    )
    many = (
        World(Map({number: number for number in range(9)})),
        World(Map(dict.fromkeys(range(9), 10))),
    )
    assert validation.differences(*many).endswith("at[5] 5 → 10, and 3 more")
    assert len(validation.differences(World("a"), World("b" * 1000))) < 100
