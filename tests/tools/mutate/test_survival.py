"""The outcomes of mutants, and the survivors that a baseline accepts."""

import subprocess
from pathlib import Path

import pytest
from attrs import evolve

from checker.checking.plan import simulated_traces
from checker.engine.search.budget import Meter
from checker.engine.search.system import NO_MEMORY
from checker.lang.errors import CallError
from checker.library.discovery import load_file
from checker.report.mutation import summary
from checker.result.mutation import MutantResult, Mutation
from checker.tools.mutate import mutation_run, survival
from checker.tools.mutate.baseline import find_stale, read_baseline, read_pinned_constants, with_reasons
from checker.tools.mutate.changed_lines import changed_lines
from checker.tools.mutate.mutants import Mutant, mutants_of
from checker.tools.mutate.mutation_run import MutationRequest, mutate
from checker.tools.mutate.operators import OFF_BY_ONE, REMOVE_CONDITION
from checker.tools.mutate.survival import (
    MutationLimits,
    ReferenceRun,
    check_mutant,
    check_reference,
    passes_simulation,
    simulate_mutant,
    tried,
)
from specs.reference.cas_counter import ReferenceCasCounter

TURNS = load_file(Path(__file__).parents[1] / "diff" / "turns.py")


def mutant_outcome(cls: type, text: str, instead: str, times: int = 3) -> MutantResult:
    """Return the outcome of the mutant that replaces `text` with `instead`."""
    (mutant,) = [
        candidate for candidate in mutants_of(cls) if (candidate.text, candidate.instead) == (text, instead)
    ]
    original, _ = check_reference(cls, {}, None, MutationLimits())
    return check_mutant(cls, mutant, original, None, MutationLimits(times=times))


def test_a_mutant_is_killed_by_a_property() -> None:
    assert mutant_outcome(TURNS.Turns, "not self.is_free(room)", "False").by == ("never_two",)
    assert mutant_outcome(TURNS.PoliteTurns, "len(room.inside) == 0", "True").by == ("never_two",)


def test_a_step_that_exceeds_a_type_kills_the_mutant() -> None:
    """The search does not continue from such a state, so the exceeded bound itself must count as a kill."""
    result = mutant_outcome(TURNS.CarefulTurns, "room.entered < 3", "True")
    assert (result.fate, result.by) == ("noticed", ("the type of entered: 0..3",))


def test_an_equivalent_mutant_is_the_same_program() -> None:
    """With fewer than five workers, the condition is never evaluated."""
    result = mutant_outcome(TURNS.CarefulTurns, "who in self.outside(room)", "False")
    assert result.fate == "same program"


def test_removing_a_redundant_condition_gives_the_same_states() -> None:
    assert mutant_outcome(TURNS.CarefulTurns, "len(room.inside) > 2", "False").fate == "same states"


def test_a_timeout_leaves_a_mutant_undecided() -> None:
    """It does not count as a survivor."""
    (first, *_) = mutants_of(TURNS.Turns)
    original, _ = check_reference(TURNS.Turns, {}, None, MutationLimits())
    result = check_mutant(TURNS.Turns, first, original, None, MutationLimits(deadline=1.0))
    assert result.fate == "undecided"
    assert Mutation("turns", "steps", (), (result,), 1).exit_code == 3


SURVIVOR = MutantResult("Turns.enter", REMOVE_CONDITION, "a > b", "False", "turns.py", 3, "same states")
NOTICED = MutantResult("Turns.enter", OFF_BY_ONE, "a > b", "a >= b", "turns.py", 3, "noticed", ("never_two",))
ENTRY = (
    '[[accepted]]\nspec = "turns"\nmethod = "Turns.enter"\ntext = "a > b"\nreason = "b is never reached."\n'
)


def test_a_baseline_explains_survivors(tmp_path: Path) -> None:
    """Each entry applies to one spec, and to one replacement if it names one."""
    file = tmp_path / "mutants.toml"
    file.write_text(ENTRY)
    assert read_baseline(file, "another") == []
    results = with_reasons([SURVIVOR, NOTICED], read_baseline(file, "turns"))
    assert [mutant.accepted for mutant in results] == ["b is never reached.", None]
    assert [mutant.survives for mutant in results] == [False, False]
    assert Mutation("turns", "steps", (), tuple(results), 2).exit_code == 0
    assert Mutation("turns", "steps", (), (SURVIVOR, NOTICED), 2).exit_code == 3


def test_a_stale_baseline_entry_is_reported(tmp_path: Path) -> None:
    """An entry is stale if its mutant is killed or does not exist."""
    file = tmp_path / "mutants.toml"
    file.write_text(ENTRY + 'instead = "a >= b"\n' + ENTRY.replace("a > b", "a > c"))
    accepted = read_baseline(file, "turns")
    results = with_reasons([SURVIVOR, NOTICED], accepted)
    assert results[0].survives
    assert find_stale(results, accepted) == [
        "Turns.enter: `a > b` → `a >= b`: it is noticed by never_two",
        "Turns.enter: `a > c`: there is no such mutant",
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("accepted = 3", "must contain only"),
        ("constants = 3", "must contain only"),
        ("[[accepted]]\nspec = 3", "needs a string for `spec`"),
        (ENTRY.replace('"b is never reached."', '" "'), "needs a string for `reason`"),
        (ENTRY + 'insted = "True"', "unknown key `insted`"),
        ("[[accepted", "is not a baseline"),
    ],
)
def test_a_malformed_baseline_is_refused(tmp_path: Path, text: str, message: str) -> None:
    """An entry without a reason is malformed too."""
    file = tmp_path / "mutants.toml"
    file.write_text(text)
    with pytest.raises(CallError, match=message):
        read_baseline(file, "turns")


def test_a_baseline_pins_the_constants_for_its_reasons(tmp_path: Path) -> None:
    """These constants are used unless the call gives others."""
    spec = f"{Path(__file__).parents[1] / 'diff' / 'turns.py'}:Turns"
    file = tmp_path / "mutants.toml"
    file.write_text(f'[constants]\n"{spec}" = {{ workers = 1 }}\nother = 3\n')
    assert read_pinned_constants(file, "turns") == ()
    request = MutationRequest(spec, baseline=str(file), at_once=1)
    assert mutate(request).sizes == ((("workers", 1),),)
    assert mutate(evolve(request, constants=("workers=2",))).sizes == ((("workers", 2),),)
    with pytest.raises(CallError, match="constants of `other`"):
        read_pinned_constants(file, "other")


def git(folder: Path, *arguments: str) -> None:
    """Run git in a folder, with a fixed author."""
    someone = ["-c", "user.name=Ann", "-c", "user.email=ann@example.org", "-c", "commit.gpgsign=false"]
    subprocess.run(["git", "-C", str(folder), *someone, *arguments], check=True, capture_output=True)


def test_lines_that_have_changed_since_a_revision(tmp_path: Path) -> None:
    """Line numbers refer to the working tree. Every line of an untracked file counts as changed."""
    old, new = tmp_path / "old.py", tmp_path / "new.py"
    old.write_text("one\ntwo\nthree\nfour\n")
    git(tmp_path, "init", "-q")
    git(tmp_path, "add", "old.py")
    git(tmp_path, "commit", "-q", "-m", "Begin")
    old.write_text("one\n2\nthree\nthree and a half\nfour\n")
    new.write_text("one\ntwo\n")
    assert changed_lines([str(old), str(new)], "HEAD") == {str(old): {2, 4}, str(new): {1, 2}}
    for revision in ("nowhere", "--output=here"):
        with pytest.raises(CallError, match="not a revision"):
            changed_lines([str(old)], revision)
    assert not (tmp_path / "here").exists()


def test_mutants_have_a_source_location() -> None:
    """It is needed to select the mutants on changed lines."""
    (mutant,) = [
        candidate for candidate in mutants_of(TURNS.Turns) if candidate.text == "who not in room.inside"
    ]
    assert isinstance(mutant, Mutant)
    assert mutant.at is not None
    line = Path(mutant.at.file).read_text().splitlines()[mutant.at.line - 1]
    assert "who not in room.inside" in line
    assert [*mutant.lines] == [mutant.at.line]


def test_only_changed_lines_are_mutated(tmp_path: Path) -> None:
    """A multi-line expression counts as changed even if its first line is not."""
    file = tmp_path / "turns.py"
    text = (Path(__file__).parents[1] / "diff" / "turns.py").read_text()
    file.write_text(
        text.replace("len(room.inside) == 0", "(\n            len(room.inside)\n            == 0\n        )")
    )
    git(tmp_path, "init", "-q")
    git(tmp_path, "add", "turns.py")
    git(tmp_path, "commit", "-q", "-m", "Begin")
    request = MutationRequest(f"{file}:Turns", since="HEAD", at_once=1)
    unchanged = mutate(request)
    assert (unchanged.total, unchanged.exit_code) == (0, 0)
    assert "nothing that can be mutated has changed" in summary(unchanged)
    file.write_text(file.read_text().replace("            == 0\n", "            == 1 - 1\n", 1))
    result = mutate(request)
    assert [(mutant.text, mutant.by) for mutant in result.tried] == [
        ("len(room.inside) == 1 - 1", ("never_two",))
    ]


@pytest.mark.parametrize(
    ("text", "instead", "killer"),
    [("m.swapped", "False", "serves"), ("self.pending is not None", "True", "error action/raises")],
    ids=["endless retries", "exception"],
)
def test_a_simulated_mutant_is_killed_without_a_long_replay_or_an_explanation(
    monkeypatch, text, instead, killer
):
    """The client that retries for ever has a trace of 6,000 steps, whose states keep all of its messages."""
    observe = simulated_traces._observe

    def observe_short(trace):
        assert len(trace) < 2 * simulated_traces.MAX_REPLAYED
        return observe(trace)

    monkeypatch.setattr(simulated_traces, "_observe", observe_short)
    monkeypatch.setattr(simulated_traces, "trace_of", None)
    mutant = next(x for x in mutants_of(ReferenceCasCounter) if (x.text, x.instead) == (text, instead))
    reference = ReferenceRun({"max_in_flight": 1, "requests": 2}, frozenset(), 0, 0)
    assert simulate_mutant(ReferenceCasCounter, mutant, reference, None, MutationLimits()).by == (killer,)


def test_an_exception_that_cannot_be_replayed_hides_no_violation_of_the_original():
    """Otherwise the simulator would kill each mutant that only removes the exception."""
    model = load_file(Path(__file__).with_name("early_exception.py")).Early()
    assert not passes_simulation(model, None, MutationLimits(), None)


def test_an_interrupted_simulation_of_the_original_is_no_pass(monkeypatch):
    """Mutants are simulated beside it, and the rest of its runs might have failed as theirs do."""
    monkeypatch.setattr(survival, "MUTANT_STEPS", 0)
    monkeypatch.setattr(Meter, "due", lambda _: True)
    model = load_file(Path(__file__).with_name("early_exception.py")).Early()
    assert passes_simulation(model, None, MutationLimits(), None)
    monkeypatch.setattr(Meter, "look", lambda *_: NO_MEMORY)
    assert not passes_simulation(model, None, MutationLimits(), None)


@pytest.mark.parametrize("at_once", [1, 2])
@pytest.mark.parametrize("passes", [False, True])
def test_the_simulator_kills_mutants_only_if_the_original_passes(monkeypatch, passes, at_once):
    monkeypatch.setattr(mutation_run, "passes_simulation", lambda *_: passes)
    monkeypatch.setattr(mutation_run, "simulate_mutant", lambda _, x, *__: tried(x, "noticed", ["simulated"]))
    monkeypatch.setattr(mutation_run, "may_fork", lambda _: True)  # only a fork has these patches
    spec = str(Path(__file__).with_name("early_exception.py"))
    mutation = mutate(MutationRequest(spec, operators=[REMOVE_CONDITION], at_once=at_once))
    assert any(each.by == ("simulated",) for each in mutation.tried) == passes
    assert any(each.survives for each in mutation.tried) != passes
