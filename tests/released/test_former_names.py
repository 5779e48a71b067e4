"""The names that library properties had in version 0.1 work in subclasses, options, results and stored files."""

import json
from importlib import import_module

import pytest
from click.testing import CliRunner
from quorate import always, final, frozen, prove, simulate

from checker.cli.app import group
from checker.engine.declare import declare
from checker.frontend.methods import find_method
from checker.library.discovery import library
from checker.tools.assumptions.relax import assumptions_of
from checker.tools.diff.rewriting import Draft, derived
from specs.availability.failure_detector import FailureDetector
from specs.backend.cache_aside import CacheAside
from specs.former_names import FORMER_NAMES
from specs.transactions.transaction_commit import Phase
from specs.transactions.two_phase_commit import State, TwoPhaseCommit, TwoPhaseCommitUnilateralAbort
from tests.one_search import check

BROKEN = "two-phase-commit-unilateral-abort"

run = CliRunner().invoke


@frozen
class Stricter(TwoPhaseCommit):
    def no_disagreement(self, s: State) -> bool:
        return super().no_disagreement(s) and Phase.ABORTED not in s.phase.values()


class NeverDecides:
    def everyone_decides(self):
        raise AssertionError


@frozen
class Waived(TwoPhaseCommitUnilateralAbort):
    no_disagreement = None


@frozen
class Both(TwoPhaseCommit):
    @always
    def no_disagreement(self, s: State) -> bool:
        return s.decision is None

    @always
    def consistency(self, s: State) -> bool:
        return len(s.heard) <= self.rms


@pytest.mark.parametrize("engine", ["python", "native"])
def test_an_override_of_the_former_name_replaces_the_property(engine):
    result = check(Stricter(rms=1), engine=engine)
    assert [(prop.name, prop.title) for prop in result.violated] == [("no_disagreement", "consistency")]
    assert not [note for note in result.notes if "nothing calls" in note]


def test_an_override_in_a_mixin_replaces_the_property():
    @frozen
    class Mixed(NeverDecides, TwoPhaseCommit): ...

    assert Mixed.termination is NeverDecides.everyone_decides


def test_a_mixin_is_left_as_it_is():
    @frozen
    class Mixed(NeverDecides, TwoPhaseCommit): ...

    assert not hasattr(NeverDecides, "termination")


def test_an_override_after_the_class_statement_counts():
    @frozen
    class Unfair(TwoPhaseCommit): ...

    Unfair.whoever_can_end_it_does = None
    assert declare(Unfair(rms=1)).fairness == ()


@frozen
class OwnConsistency(TwoPhaseCommitUnilateralAbort):
    @always
    def consistency(self, s: State) -> bool:
        return s.decision is not None or self.no_disagreement(s)


@frozen
class OwnConsistencyOnly(OwnConsistency):
    no_disagreement = None


@frozen
class Overridden(TwoPhaseCommitUnilateralAbort):
    def consistency(self, s: State) -> bool:
        return s.decision is None


def test_a_users_property_with_the_current_name_does_not_replace_the_librarys():
    result = check(OwnConsistency(rms=2), engine="python", keep_going=True)
    assert result["consistency"].holds
    assert not result["no_disagreement"].holds
    assert "consistency" in [prop.name for prop in declare(OwnConsistencyOnly(rms=2)).properties]


def test_an_undecorated_override_of_the_current_name_replaces_it():
    assert Overridden.no_disagreement is Overridden.consistency
    assert len(declare(Overridden(rms=1)).properties) == len(declare(TwoPhaseCommit(rms=1)).properties)


@pytest.mark.parametrize("cls", [Overridden, OwnConsistency])
def test_an_override_does_not_inherit_the_description(cls):
    docs = {prop.name: prop.doc for prop in declare(cls(rms=1)).properties}
    assert docs["consistency"] == ""
    assert any(docs.values())


def clashes(model):
    return [
        warning for warning in check(model, engine="python").warnings if "one replaces the other" in warning
    ]


class Helper:
    def consistency(self, s: State) -> bool:
        return len(s.heard) <= self.rms


class Caller:
    @always
    def hears_each_once(self, s: State) -> bool:
        return self.consistency(s)


def call_helper(model: Helper, s: State) -> bool:
    return model.consistency(s)


class IndirectCaller:
    @always
    def hears_each_once(self, s: State) -> bool:
        return call_helper(self, s)


class FormerOverride:
    def no_disagreement(self, s: State) -> bool:
        return s.decision is None


class OwnFinal:
    @final
    def consistency(self, s: State) -> bool:
        return s.decision is not None


class OwnInvariant:
    @always
    def consistency(self, s: State) -> bool:
        return s.decision is None


class Extension(TwoPhaseCommit):
    def consistency(self, s: State) -> bool:
        return super().consistency(s) and len(s.heard) <= self.rms


@pytest.mark.parametrize(
    ("bases", "owner"),
    [
        ((Caller, Helper, TwoPhaseCommit), "Helper"),
        ((IndirectCaller, Helper, TwoPhaseCommit), "Helper"),
        ((TwoPhaseCommit, Caller, Helper), "Helper"),
        ((FormerOverride, Caller, Helper, TwoPhaseCommit), "Helper"),
        ((OwnFinal, TwoPhaseCommit), "OwnFinal"),
        ((TwoPhaseCommit, OwnInvariant), "OwnInvariant"),
    ],
)
def test_a_method_that_clashes_with_a_renamed_property_gets_a_warning(bases, owner):
    @frozen
    class Mine(*bases): ...

    (warning,) = clashes(Mine(rms=1))
    assert f"`consistency` of `{owner}`" in warning
    assert "`no_disagreement`" in warning


@pytest.mark.parametrize("bases", [(Helper, TwoPhaseCommit), (Caller, Extension), (Caller, Stricter)])
def test_an_intended_override_gets_no_warning(bases):
    @frozen
    class Mine(*bases): ...

    assert not clashes(Mine(rms=1))


def test_a_generated_override_gets_no_warning():
    method = find_method(TwoPhaseCommit, "consistency")
    assert not clashes(derived(TwoPhaseCommit, "Generated", [Draft(method.node, method.function)])(rms=1))


@frozen
class OwnConstant(TwoPhaseCommitUnilateralAbort):
    consistency: bool = True


@frozen
class OwnOptionalConstant(TwoPhaseCommitUnilateralAbort):
    consistency: bool | None = None


@frozen
class OwnStaticMethod(TwoPhaseCommitUnilateralAbort):
    @staticmethod
    def consistency(level: int) -> bool:
        return level > 0


@pytest.mark.parametrize("cls", [OwnConstant, OwnOptionalConstant, OwnStaticMethod])
def test_a_constant_or_static_method_with_the_current_name_keeps_the_librarys_property(cls):
    assert not check(cls(rms=2), engine="python", keep_going=True)["no_disagreement"].holds


def test_the_former_name_removes_the_property():
    assert "consistency" not in [prop.name for prop in declare(Waived(rms=1)).properties]


def test_a_class_that_defines_both_names_has_both_properties():
    result = check(Both(rms=1), engine="python", keep_going=True)
    assert result["consistency"].holds
    assert not result["no_disagreement"].holds


@pytest.mark.parametrize("name", ["no_disagreement", "consistency"])
@pytest.mark.parametrize("run_model", [check, simulate, prove])
def test_either_name_selects_and_programs_get_the_former(run_model, name):
    result = run_model(Stricter(rms=1), properties=[name])
    assert {prop.name for prop in result.violated} == {"no_disagreement"}
    assert result["no_disagreement"] is result["consistency"]


def test_json_has_the_former_name_and_text_the_current():
    arguments = ["check", BROKEN, "-c", "rms=2", "--engine", "python", "--property", "no_disagreement"]
    (prop,) = json.loads(run(group, [*arguments, "--format", "json"]).stdout)["properties"]
    assert (prop["name"], prop["title"]) == ("no_disagreement", "consistency")
    text = run(group, arguments).stdout
    assert "consistency is violated" in text
    assert "no_disagreement" not in text
    assert 'name="no_disagreement' in run(group, [*arguments, "--format", "junit"]).stdout


def test_tables_are_keyed_by_the_former_name():
    options = ["-c", "rms=2", "--property", "no_disagreement", "--format", "json"]
    (model,) = json.loads(run(group, ["matrix", BROKEN, *options]).stdout)["models"]
    assert list(model["verdicts"]) == ["no_disagreement"]


def test_a_former_name_of_a_fairness_assumption_can_be_dropped():
    assumption = "whoever_can_end_it_does: weak tm_aborts"
    done = run(group, ["check", "two-phase-commit", "-c", "rms=1", "--without", assumption])
    assert done.stdout.splitlines()[-1].startswith("FAIL: termination")
    assert "renamed" not in done.stdout


@pytest.mark.parametrize("command", [["mutate", BROKEN], ["diff", "two-phase-commit", BROKEN]])
def test_other_commands_find_the_violation_by_the_former_name(command):
    done = run(group, [*command, "-c", "rms=2", "--property", "no_disagreement"])
    assert "consistency" in done.output
    assert done.exit_code != 0


def test_lowering_a_subclass_adds_no_property():
    @frozen
    class Mine(CacheAside): ...

    lowered = type(declare(Mine()).model)
    assert lowered.nothing_stale_remains is lowered.cache_converges_to_database


def test_a_renamed_helper_keeps_its_former_name():
    assert FailureDetector.time_goes_on is FailureDetector.clocks_keep_ticking


def test_every_former_name_is_an_attribute_of_a_class_in_its_module():
    library()
    for module, names in FORMER_NAMES.items():
        classes = [cls for cls in vars(import_module(f"specs.{module}")).values() if isinstance(cls, type)]
        for current, former in names.items():
            owners = [cls for cls in classes if current in vars(cls)]
            assert owners, current
            assert all(vars(cls)[former] is vars(cls)[current] for cls in owners), former


def test_a_renamed_helper_is_one_assumption() -> None:
    names = [assumption.name for assumption in assumptions_of(FailureDetector())]
    assert names == ["clocks_keep_ticking", "the_network_settles"]
