"""Which parts of a property are needed."""

import json
from pathlib import Path

from checker.report.mutation import render_json
from checker.tools.mutate.mutation_run import MutationRequest
from checker.tools.mutate.vacuity import check_vacuity
from tests.tools.diff.test_diff import TICKETS
from tests.tools.diff.text_versions import apply_edits


def test_a_part_that_prevents_an_exception_is_needed(tmp_path: Path) -> None:
    """The other parts are still decided."""
    condition = "s.given == 0 or s.served // s.given <= 1 or s.served > 9"
    (tmp_path / "spec.py").write_text(apply_edits(TICKETS, ("s.served <= s.given", condition)))
    result = check_vacuity(MutationRequest(str(tmp_path / "spec.py")))
    assert [mutant.fate for mutant in result.tried] == ["noticed", "noticed", "same states"]


OVERRIDE = """
from quorate import frozen
from quorate.specs.transactions.two_phase_commit import State, TwoPhaseCommit

class Mixin:
    __slots__ = ()

    def consistency(self, s: State) -> bool:
        return len(s.heard) <= self.rms or s.decision is None

@frozen
class Sub(Mixin, TwoPhaseCommit):
    pass
"""


def test_undecorated_override_in_a_mixin(tmp_path: Path) -> None:
    spec, baseline = tmp_path / "spec.py", tmp_path / "baseline.toml"
    spec.write_text(OVERRIDE)
    baseline.write_text(
        f"[[accepted]]\nspec = '{spec}'\nmethod = 'Mixin.consistency'\ntext = 's.decision is None'\nreason = 'ok'"
    )
    result = check_vacuity(MutationRequest(str(spec), constants=("rms=1",), baseline=str(baseline)))
    assert (result.exit_code, result.stale) == (0, ())
    assert [mutant.method for mutant in result.tried] == ["Mixin.consistency"] * 2
    assert [(mutant["method"], mutant["by"]) for mutant in json.loads(render_json(result))["mutants"]] == [
        ("Mixin.consistency", ["consistency"]),
        ("Mixin.consistency", []),
    ]
