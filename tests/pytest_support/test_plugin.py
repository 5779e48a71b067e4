"""The pytest plugin: a failing assertion shows the counterexample, and nothing else changes."""

import pytest

import checker.api

pytest_plugins = ["pytester"]

assert checker.api
"""Loaded before the runs below, each of which forgets the modules that were loaded in it."""

BROKEN = """
    from quorate import check
    from specs.transactions.two_phase_commit import TwoPhaseCommit, TwoPhaseCommitUnilateralAbort

    def test_broken():
        assert check(TwoPhaseCommitUnilateralAbort(rms=2)).holds
"""


def run(pytester: pytest.Pytester, text: str, *options: str) -> pytest.RunResult:
    """Run pytest on one test file."""
    pytester.makepyfile(text)
    return pytester.runpytest_inprocess("-p", "no:cacheprovider", *options)


def test_a_failing_check_shows_the_counterexample(pytester: pytest.Pytester) -> None:
    """The failure shows the violated property, and the actions of the trace with their arguments."""
    result = run(pytester, BROKEN)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*quorate: two-phase-commit-unilateral-abort*", "*consistency*"])
    assert "rm_learns_commit" in result.stdout.str()


def test_the_counterexample_shows_without_captured_output(pytester: pytest.Pytester) -> None:
    """Options that hide captured output or shorten tracebacks do not hide it."""
    result = run(pytester, BROKEN, "--show-capture=no", "--tb=short")
    assert "rm_learns_commit" in result.stdout.str()


@pytest.mark.parametrize("workers", ["-n2", "-n0"])
def test_the_counterexample_survives_xdist(pytester: pytest.Pytester, workers: str) -> None:
    """A worker's failure is shown by the main process like any other."""
    pytester.makepyfile(BROKEN)
    result = pytester.runpytest_subprocess("-p", "no:cacheprovider", workers)
    result.assert_outcomes(failed=1)
    assert "rm_learns_commit" in result.stdout.str()


def test_results_of_other_tests_are_not_shown(pytester: pytest.Pytester) -> None:
    """A violation that an earlier test expected is not attributed to this one."""
    result = run(
        pytester,
        BROKEN
        + """
    def test_expected():
        assert not check(TwoPhaseCommitUnilateralAbort(rms=2)).holds

    def test_unrelated():
        assert 1 == 2
    """,
        "-k",
        "expected or unrelated",
    )
    result.assert_outcomes(passed=1, failed=1)
    assert "quorate:" not in result.stdout.str()


def test_results_that_hold_are_not_shown(pytester: pytest.Pytester) -> None:
    """An unrelated failure after a passing check gets no report."""
    result = run(
        pytester,
        BROKEN
        + """
    def test_holds():
        assert check(TwoPhaseCommit(rms=2)).states.distinct == 57
    """,
        "-k",
        "test_holds",
    )
    result.assert_outcomes(failed=1)
    assert "quorate:" not in result.stdout.str()


def test_an_assertion_of_the_result_itself_fails_and_shows_the_counterexample(
    pytester: pytest.Pytester,
) -> None:
    """`.holds` is easily forgotten."""
    result = run(pytester, BROKEN.replace(").holds", ")"))
    result.assert_outcomes(failed=1)
    assert "rm_learns_commit" in result.stdout.str()


DOUBTFUL = """
    from quorate import check
    from checker.lang import Model, action, always, frozen, initial

    @frozen
    class State:
        on: bool

    @frozen
    class Lamp(Model[State]):
        @initial
        def start(self) -> State:
            return State(False)

        @action
        def press(self, s: State) -> State | None:
            return State(not s.on)

        @action
        def breaks(self, s: State) -> State | None:
            return None

        @always
        def exists(self, s: State) -> bool:
            return s.on or not s.on

    def test_no_warnings():
        assert check(Lamp()).warnings == ()
"""


def test_the_warnings_of_a_passing_check_are_shown(pytester: pytest.Pytester) -> None:
    """The report is short, and uses full sentences."""
    text = run(pytester, DOUBTFUL).stdout.str()
    assert "quorate: lamp" in text
    assert "warning: never taken: `breaks`. Their effects have not been checked." in text
    assert "taken   added" not in text


def test_other_errors_are_left_alone(pytester: pytest.Pytester) -> None:
    """Only a failed assertion gets a report, since other exceptions explain themselves."""
    result = run(
        pytester,
        BROKEN
        + """
    def test_raises():
        check(TwoPhaseCommitUnilateralAbort(rms=2))
        raise KeyError("mine")
    """,
        "-k",
        "test_raises",
    )
    result.assert_outcomes(failed=1)
    assert "quorate:" not in result.stdout.str()


def test_a_check_in_a_fixture_counts(pytester: pytest.Pytester) -> None:
    """A check that a fixture runs is attributed to the test."""
    result = run(
        pytester,
        """
    import pytest
    from quorate import check
    from specs.transactions.two_phase_commit import TwoPhaseCommitUnilateralAbort

    @pytest.fixture
    def checked():
        return check(TwoPhaseCommitUnilateralAbort(rms=2))

    def test_it(checked):
        assert checked.holds
    """,
    )
    result.assert_outcomes(failed=1)
    assert "rm_learns_commit" in result.stdout.str()


def test_the_last_of_many_results_is_kept(pytester: pytest.Pytester) -> None:
    """A test that checks a hundred models shows the one that failed it."""
    result = run(
        pytester,
        BROKEN
        + """
    def test_many():
        for _ in range(100):
            assert check(TwoPhaseCommit(rms=1)).holds
        assert check(TwoPhaseCommitUnilateralAbort(rms=2)).holds
    """,
        "-k",
        "test_many",
    )
    assert "rm_learns_commit" in result.stdout.str()


UNRELATED = """
import sys

import pytest

import checker.api
import impl


def test_nothing_of_quorate_is_loaded():
    assert "_quorate_pytest" in sys.modules
    assert not {"quorate", "checker.library.imports"} & sys.modules.keys()
    assert "LibraryFinder" not in str(sys.meta_path)


def test_a_missing_module_is_missing():
    with pytest.raises(ImportError):
        import impl.storage


def test_a_list_is_unchanged():
    assert checker.api.recent == ["example.org"]


def test_an_assertion_is_not_rewritten():
    with pytest.raises(AssertionError, match=r"^negative$"):
        impl.require_positive(-1)


def test_importing_quorate_changes_no_list():
    import quorate


def test_the_list_is_still_unchanged():
    assert checker.api.recent == ["example.org"]
"""


def test_a_project_that_does_not_use_quorate_is_unaffected(pytester: pytest.Pytester) -> None:
    """Its packages have the names of ours. The metadata lists them as that of an installed wheel does."""
    files = {
        "checker/__init__.py": "",
        "checker/api.py": "recent = ['example.org']",
        "impl/__init__.py": "def require_positive(x):\n    assert x > 0, 'negative'",
        "quorate-0.dist-info/METADATA": "Name: quorate\nVersion: 0",
        "quorate-0.dist-info/RECORD": "checker/__init__.py,,\nimpl/__init__.py,,",
        "quorate-0.dist-info/entry_points.txt": "[pytest11]\nquorate = _quorate_pytest",
        "test_unrelated.py": UNRELATED,
    }
    for name, text in files.items():
        (pytester.path / name).parent.mkdir(exist_ok=True)
        (pytester.path / name).write_text(text)
    result = pytester.runpytest_subprocess("-p", "no:hypothesispytest", "-p", "no:cacheprovider")
    result.assert_outcomes(passed=6)
