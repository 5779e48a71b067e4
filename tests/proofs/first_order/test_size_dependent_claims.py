"""A claim that holds for a model's default constants but fails for others is not proved for any size."""

from collections.abc import Callable
from typing import Any

import pytest

from checker.api import prove
from checker.lang import Model, Size, action, always, frozen, initial, lemma
from checker.lang.errors import SpecError
from checker.result.diagnostics import WarningCode
from checker.result.result import Evidence, Result
from tests.one_search import check
from tests.proofs.first_order.size_dependent_models import FALSE_WITH, Node, Up


def get_evidence(run: Callable[[], Result]) -> set[Evidence] | None:
    """Return the evidence for the claims, or for deadlock freedom if there are none. Return None on a SpecError."""
    try:
        actual = {prop.name: prop.verdict.evidence for prop in run().properties}
    except SpecError:
        return None
    claims = {evidence for name, evidence in actual.items() if name.startswith("claim")}
    return claims or {actual["deadlock_freedom"]}


@pytest.mark.parametrize(("model", "constants"), FALSE_WITH, ids=[case.__name__ for case, _ in FALSE_WITH])
def test_a_claim_that_holds_only_for_small_constants_is_not_proved(
    model: type[Any], constants: dict[str, int], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Searches are the oracle: they pass with the default constants and fail with the others.

    The cross-check and the small instances are disabled, so only the encoding can prevent a wrong proof.
    """
    monkeypatch.setattr("checker.proofs.any_size.cross_check", lambda *_, **__: [])
    monkeypatch.setattr("checker.proofs.any_size.small_instances", lambda *_: [])
    small = get_evidence(lambda: check(model(), engine="python"))
    large = get_evidence(lambda: check(model(**constants), engine="python"))
    assert small is not None
    assert Evidence.VIOLATED not in small
    assert large is None or Evidence.VIOLATED in large
    proof = get_evidence(
        lambda: prove(model(), any_size=True, timeout_s=60, deadlock=not hasattr(model, "claim"))
    )
    assert proof is None or Evidence.PROVED_ANY not in proof


@frozen
class Taken(Model[Up]):
    """A property has a name that the prover needs."""

    nodes: Size[Node] = 2

    @initial
    def begins(self) -> Up:
        return Up(frozenset())

    @action
    def starts(self, s: Up, n: Node) -> Up:
        return Up(s.up | {n})

    @always
    def well_defined(self, s: Up) -> bool:
        return len(s.up) < 2


@pytest.mark.parametrize("any_size", [False, True])
def test_a_property_with_a_reserved_name_is_refused(any_size: bool) -> None:
    """The built-in claim of that name would hide the property, which would then never be checked."""
    with pytest.raises(SpecError) as caught:
        prove(Taken(), any_size=any_size)
    assert caught.value.problem.code == "prove/reserved-name"


@frozen
class Count:
    """A plain integer."""

    value: int


@frozen
class Unbounded(Model[Count]):
    """With a lemma and a plain integer, the proof skips the finite instance."""

    can_start: bool = True

    @initial
    def begins(self) -> Count | None:
        return Count(0) if self.can_start else None

    @action
    def sets(self, s: Count) -> Count:
        return Count(1)

    @action
    def repairs(self, s: Count) -> Count | None:
        return Count(0) if s.value < 0 else None

    @lemma
    def is_bit(self, s: Count) -> bool:
        return 0 <= s.value <= 1

    @always
    def claim(self, s: Count) -> bool:
        return s.value >= 0


def test_vacuity_is_reported_without_a_finite_instance() -> None:
    (warning,) = prove(Unbounded(), any_size=True).warnings
    assert warning.code is WarningCode.ACTION_NOT_TAKEN
    assert "`repairs`" in str(warning)
    with pytest.raises(SpecError) as caught:
        prove(Unbounded(can_start=False), any_size=True)
    assert caught.value.problem.code == "model/no-initial-state"
