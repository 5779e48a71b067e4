"""The default report is short, and omits no limit that can hide a bug."""

import re
from pathlib import Path

import pytest
from attrs import evolve

from checker.api import check_model as check
from checker.library.discovery import find
from checker.report.checks import Checked, CheckReport
from checker.report.verdict_line import COLUMNS, fit_verdict_line
from checker.result.cluster import ClusterSize
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode
from checker.result.exploration import BoundReached, Compaction
from checker.result.larger import Sample, WithLarger
from checker.result.result import Result

SPECS = Path(__file__).parents[1] / "cli" / "specs"

HARMLESS = {
    NoteCode.COUNT_OVERFLOW,
    NoteCode.CROSS_CHECKED,
    NoteCode.K_INDUCTION_FAILED,
    NoteCode.SEED,
    NoteCode.SHORTENED_TRACE,
    NoteCode.SHORTENED_WALK,
    NoteCode.SOMETIMES_SKIPPED,  # the user left them out, and an unreached one is a warning
    NoteCode.COROUTINES_RUN,
    NoteCode.REPLACED_EXACTLY,  # what that excludes has codes of its own
    NoteCode.NO_SYMMETRY,
    NoteCode.PACKAGE_LIMIT,
    NoteCode.PYTHON_FALLBACK,
}
"""Listed again here, so that hiding another code needs a second look."""

CLAIMED = {"unfinished_claims": ((("top", 4),),)}


@pytest.fixture(scope="module")
def passed() -> Result:
    return check(find(f"{SPECS / 'rounds.py'}:Rounds")())


@pytest.fixture(scope="module")
def failed() -> Result:
    return check(find(str(SPECS / "counter.py"))(jump=5))


def report(*results: Result, verbose: bool = False, arguments: tuple[str, ...] = ()) -> str:
    outcomes = tuple(Checked(result, result.exit_code, arguments=arguments) for result in results)
    return CheckReport(outcomes, verbose=verbose).text()


@pytest.mark.parametrize("code", [*WarningCode, *NoteCode])
def test_a_pass_shows_every_code_that_is_not_known_to_be_harmless(passed, code):
    note = Diagnostic(code, "the message")
    result = evolve(passed, notes=(note,), warnings=(note,))
    assert ("the message" in report(result)) == (code not in HARMLESS)
    last = report(result).splitlines()[-1]
    assert last.startswith("INCONCLUSIVE") == note.is_gap
    assert ("1 warning" in last) == (isinstance(code, WarningCode) and not note.is_gap)
    assert "the message" in report(result, verbose=True)


@pytest.mark.parametrize(
    ("fields", "text"),
    [
        ({"notes": ("no code",)}, "note: no code"),
        ({"compaction": Compaction(bits=40, missed=0.01)}, "a state was missed is at most 0.01"),
        ({"bounds_reached": (BoundReached("type", "n: 0..3", 1, "", 2, path="n"),)}, "reached: n: 0..3"),
        ({"larger_bounds": (WithLarger((("top", 4),), "not finished"),), **CLAIMED}, "4  not finished"),
        ({"larger_bounds": (WithLarger((("top", 4),), "refused"),)}, "4  cannot be checked"),
        (
            {"larger_bounds": (WithLarger((("top", 4),), "sampled", sample=Sample(0, 3, 9, 1)),)},
            "1 abandoned",
        ),
        ({"unfinished_claims": ((("top", 4),), (("top", 5),))}, "to the end: top=4, or top=5"),
        ({"cluster": ClusterSize(3, None, None, bounded=("x",))}, "any  holds (not checked: x)"),
        ({"stopped": "a reason"}, "stopped: a reason"),
    ],
)
@pytest.mark.parametrize("verbose", [False, True])
def test_limits_without_a_code_are_shown(passed, fields, text, verbose):
    expected = text.removeprefix("reached: ") if verbose else text
    assert expected in report(evolve(passed, **fields), verbose=verbose)


def test_a_recheck_does_not_inherit_an_unbounded_network(passed):
    constants = ("top", 3), ("crashes", 1), ("max_in_flight", 2)
    attempts = (WithLarger((("top", 4),), "not finished"),)
    result = evolve(
        passed, constants=constants, cluster=ClusterSize(3, None, None), larger_bounds=attempts, **CLAIMED
    )
    assert re.search(r"3 +any +any  holds\n +4 +1 +2  not finished\n", report(result))


def test_the_last_line_fits_and_keeps_its_caveats(passed, failed):
    bounds = tuple(BoundReached("type", f"f{n}: 0..3", 1, "", 2, path=f"f{n}") for n in range(4))
    notes = [
        Diagnostic(code, "long " * 40) for code in (WarningCode.NO_SOMETIMES, NoteCode.PROPERTIES_SKIPPED)
    ]
    limited = evolve(passed, notes=notes, warnings=notes, bounds_reached=bounds, spec="s" * 90)
    assert "bounds reached: f0; f1; f2; f3\n" in report(limited)
    stopped = evolve(limited, properties=(), verdict=failed["reaches_limit"].verdict, stopped="why " * 40)
    renamed = evolve(failed, properties=tuple(evolve(prop, name="p" * 120) for prop in failed.properties))
    for results in ([limited], [stopped], [limited, stopped], [renamed], [renamed, stopped]):
        last = report(*results).splitlines()[-1]
        assert len(last) <= COLUMNS
        assert not last.endswith("…")
        assert ("warning" in last) == (results != [renamed])
        assert "bounds" in last or results not in ([limited], [limited, stopped])


def test_a_verdict_line_is_cut_only_if_no_wording_fits():
    assert fit_verdict_line(0, "x" * 95, "y" * 94, "z") == "PASS: " + "y" * 94
    assert fit_verdict_line(1, "x" * 95) == "FAIL: " + "x" * 93 + "…"


def test_the_verdict_appears_once_and_statistics_not_at_all(passed, failed):
    assert report(passed).count("exhaustive") == report(failed).count("violated") == 1
    assert not re.search(r"orbit|engine|generated|unknown|\d s\b", report(passed, failed))


def test_each_of_several_specs_has_its_evidence(passed, failed):
    lines = report(passed, failed).splitlines()
    assert any("exhaustive for this size" in text for text in lines[:-1])
    assert "stays_below is violated (counterexample of 1 step)" in lines


def test_a_trace_that_violates_two_properties_appears_once(failed):
    (prop,) = failed.violated
    text = report(evolve(failed, properties=(prop, evolve(prop, name="other"))))
    assert "other, by the same steps:" in text
    assert text.count(prop.trace.steps[-1].action) == report(failed).count(prop.trace.steps[-1].action)


@pytest.mark.parametrize(
    ("attempt", "command"),
    [
        (WithLarger((("top", 4),), "not finished"), "check 'a b.py' -c x=1 -c top=4"),
        (
            WithLarger((), "not finished", unbounded=True),
            "check 'a b.py' -c x=1 -c top=2 --unbounded-network",
        ),
    ],
)
def test_an_unfinished_recheck_has_a_command(passed, attempt, command):
    text = report(evolve(passed, larger_bounds=(attempt,), **CLAIMED), arguments=("a b.py", "x=1", "top=2"))
    assert f"To finish: quorate {command}\n" in text


def test_a_simulated_counterexample_is_explored_from_a_file(failed):
    attempt = WithLarger((), "violated", sample=Sample(0, 1, 1, 0))
    text = report(evolve(failed, larger_bounds=(attempt,)), arguments=("spec.py",))
    assert (
        "found: by simulation\nSee it: add --save-trace t.json, then quorate explore spec.py --load" in text
    )
