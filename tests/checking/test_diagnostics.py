"""Stop reasons, warnings and notes carry codes, and nothing depends on their wording."""

import copy
import json
import pickle
from typing import Any

import pytest
from attrs import evolve, frozen

from checker.api import check_model as check
from checker.api import prove_model as prove
from checker.api import simulate
from checker.cli.verdict_cache import is_reproducible
from checker.lang import Model, action, always, initial
from checker.report.as_json import render
from checker.report.unfinished import outlook
from checker.result.codes import list_explanations
from checker.result.diagnostics import Diagnostic, NoteCode, StopReason, WarningCode
from checker.result.larger import WithLarger
from checker.result.result import Result
from checker.result.strictness import exit_code
from checker.tools.diff import compared_properties
from checker.tools.mutate import survival
from checker.tools.mutate.mutants import mutants_of
from specs.transactions.two_phase_commit import TwoPhaseCommit, TwoPhaseCommitUnilateralAbort

UNCLASSIFIED = (StopReason.OTHER, WarningCode.OTHER, NoteCode.OTHER)


@frozen
class Lamp:
    on: bool
    broken: bool


@frozen
class Careless(Model[Lamp]):
    """Broken: it makes several different mistakes, each of which causes a warning."""

    @initial
    def start(self) -> Lamp:
        return Lamp(on=False, broken=False)

    @action
    def switch_on(self, s: Lamp) -> Lamp | None:
        return evolve(s, on=True)

    @action
    def repair(self, s: Lamp) -> Lamp | None:
        return evolve(s, broken=False) if s.broken else None

    @always
    def dark_if_broken(self, s: Lamp) -> bool:
        return not s.broken or not s.on

    def forgotten(self, s: Lamp) -> bool:
        return s.on


def diagnostics(result: Result) -> list[Diagnostic]:
    return [diagnostic for diagnostic in (result.stopped, *result.notes, *result.warnings) if diagnostic]


def test_the_docs_list_exactly_the_codes_and_their_severities() -> None:
    listed = [
        (explanation.code, explanation.severity)
        for explanation in list_explanations()
        if explanation.severity != "error"
    ]
    codes = [*StopReason, *WarningCode, *NoteCode]
    assert sorted(listed) == sorted((code.value, Diagnostic(code, "").severity) for code in codes)
    assert len({code.value for code in codes}) == len(codes)


def test_every_warning_has_a_code_and_a_location() -> None:
    result = check(Careless(), engine="python")
    assert {warning.code for warning in result.warnings} == {
        WarningCode.VACUOUS_PROPERTY,
        WarningCode.SUSPICIOUS_DECLARATION,
        WarningCode.ACTION_NOT_TAKEN,
        WarningCode.NO_SOMETIMES,
        WarningCode.HIDDEN_DEADLOCK,
        WarningCode.BROKEN_VARIANT_PASSED,
    }
    assert {(warning.severity, warning.at and warning.at.file) for warning in result.warnings} == {
        ("warning", __file__)
    }
    (vacuous,) = [warning for warning in result.warnings if warning.code is WarningCode.VACUOUS_PROPERTY]
    assert (vacuous.name, vacuous.at) == ("dark_if_broken", dict(result.places)["dark_if_broken"])


def test_no_diagnostic_of_any_mode_is_unclassified() -> None:
    model = TwoPhaseCommit(rms=2)
    results = [
        check(model, temporal=False, max_depth=2),
        check(TwoPhaseCommitUnilateralAbort(rms=2), properties=["deadlock_freedom"]),
        simulate(model, behaviours=2, depth=3),
        prove(Careless()),
        prove(Careless(), timeout_s=1e-9),
    ]
    for result in results:
        assert diagnostics(result)
        assert [diagnostic for diagnostic in diagnostics(result) if diagnostic.code in UNCLASSIFIED] == []
        assert [note for note in result.notes if note.severity == "warning"] == list(result.warnings)


@pytest.mark.parametrize("engine", ["python", "native"])
@pytest.mark.parametrize(
    ("limit", "reason"), [("max_states", StopReason.STATE_LIMIT), ("max_depth", StopReason.DEPTH_LIMIT)]
)
def test_a_stop_reason_reaches_the_result_and_json(engine: Any, limit: str, reason: StopReason) -> None:
    options: dict[str, Any] = {limit: 3}
    result = check(TwoPhaseCommit(rms=3), engine=engine, temporal=False, symmetry=False, **options)
    data = json.loads(render(result))
    assert result.stop_reason is reason
    assert (data["stopped"], data["stop_reason"]) == (result.stopped, reason.value)
    assert data["diagnostics"][0]["severity"] == "stop"
    assert [diagnostic["message"] for diagnostic in data["diagnostics"]] == [data["stopped"], *data["notes"]]


def test_a_diagnostic_is_a_string_that_keeps_its_code_when_copied() -> None:
    original = Diagnostic(WarningCode.VACUOUS_PROPERTY, "text", name="safe")
    for clone in (pickle.loads(pickle.dumps(original)), copy.deepcopy(original)):
        assert (clone, clone.code, clone.name) == ("text", original.code, "safe")
    assert json.dumps([original]) == '["text"]'


def test_a_message_without_a_code_is_never_taken_for_a_limit() -> None:
    result = evolve(check(Careless(), engine="python"), stopped="the budget of 5 states ran out")
    assert result.stop_reason is StopReason.OTHER
    larger = WithLarger((), "not finished", said="the budget of 5 states ran out")
    assert not is_reproducible(evolve(result, stopped=None, larger_bounds=(larger,)))


def decisions() -> list[object]:
    """Everything that is decided from a diagnostic: verdicts, exit codes, vacuity, caching, advice, mutants."""
    passed = check(Careless(), engine="python")
    limited = check(TwoPhaseCommit(rms=3), engine="python", temporal=False, max_states=20)
    assert limited.stopped is not None
    larger = WithLarger((), "not finished", said=limited.stopped)
    limits = survival.MutationLimits(engine="python")
    original, _ = survival.check_reference(Careless, {}, None, limits)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(survival, "check_with_recheck", lambda *_, **__: limited)
        fate = survival.check_mutant(Careless, mutants_of(Careless)[0], original, None, limits).fate
    return [
        [str(prop.verdict) for result in (passed, limited) for prop in result.properties],
        [exit_code(result, strict=True) for result in (passed, limited)],
        compared_properties._is_vacuous(passed, "dark_if_broken"),
        is_reproducible(evolve(passed, larger_bounds=(larger,))),
        outlook(limited),
        fate,
    ]


@pytest.mark.parametrize(
    "wording", ["reworded", "left out: memory, time budget, no symmetry over, nothing tests"]
)
def test_rewording_every_message_changes_no_decision(wording: str, monkeypatch: pytest.MonkeyPatch) -> None:
    expected = decisions()
    assert (expected[2], expected[3], expected[5]) == (True, True, "other states")
    create = Diagnostic.__new__

    def reworded(cls: Any, code: Any, _text: str, *rest: Any, **kwargs: Any) -> Diagnostic:
        return create(cls, code, wording, *rest, **kwargs)

    monkeypatch.setattr(Diagnostic, "__new__", reworded)
    assert set(check(Careless(), engine="python").warnings) == {wording}
    assert decisions() == expected
