"""A proof warns if `@tolerates` claims more than it covers."""

import pytest

from checker.api import prove
from checker.lang import Model, Shared, Size, Sort, action, always, frozen, tolerates
from checker.result.result import Result


class Node(Sort): ...


class State(Shared):
    is_lost: bool = False


@tolerates(nodes=3)
@tolerates(nodes=3, failures=1)
@frozen
class Fragile(Model[State]):
    nodes: Size[Node] = 2
    failures: int = 0

    @action
    def node_runs(self, s: State, node: Node) -> None:
        s.is_lost = self.failures > 0

    @always
    def nothing_is_lost(self, s: State) -> bool:
        return not s.is_lost


def claim_warnings(result: Result) -> list[str]:
    return [text for text in result.warnings if text.code.value.startswith("claim-not-")]


@pytest.mark.parametrize(
    ("any_size", "options"), [(True, "`-c failures=1`"), (False, "`-c nodes=3 -c failures=1`")]
)
def test_a_declared_fault_that_the_proof_leaves_out_is_a_warning(any_size: bool, options: str) -> None:
    (warning,) = claim_warnings(prove(Fragile(), any_size=any_size, deadlock=False))
    assert "keeps failures=0" in warning
    assert options in warning


def test_the_declared_instance_has_no_warning() -> None:
    result = prove(Fragile(failures=1), any_size=True, deadlock=False)
    assert (result.exit_code, claim_warnings(result)) == (1, [])
