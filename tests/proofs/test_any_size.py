"""The results of `prove` for any size."""

from typing import Annotated, Any

import attrs
import pytest

from checker.api import prove_model as prove
from checker.compiler.compile_model import compile_model
from checker.compiler.ir import nodes
from checker.engine.declare import declare
from checker.lang import Between, Map, Model, Provided, Size, action, always, evolve, frozen, initial
from checker.lang.errors import InternalError, SpecError
from checker.library.discovery import find
from checker.proofs.first_order.free_constants import free_constants
from checker.proofs.first_order.instances import larger_instances
from checker.proofs.first_order.logic import TRUE
from checker.proofs.first_order.transition_formulas import HANDLERS
from checker.proofs.first_order.uniformity import require_uniform
from checker.report.text import render
from tests.proofs.broken_locks import MutexOneTooMany
from tests.proofs.first_order.size_dependent_models import BoundaryRaises, Node
from tests.proofs.first_order.test_axiom_soundness import Adding, Vote
from tests.proofs.first_order.test_soundness import Party
from tests.proofs.locks import TestAndSet


def test_two_phase_commit_is_proved_for_any_number() -> None:
    result = prove(find("two-phase-commit")(), properties=["consistency"], any_size=True)
    assert (str(result.verdict), result.exit_code) == ("proved for any size", 0)
    assert result.proof is not None
    assert result.proof.any_size == ("rms",)


def test_a_property_that_holds_only_for_small_sizes_is_violated() -> None:
    result = prove(Party(), any_size=True, deadlock=False)
    assert (result.exit_code, [value for _, value in result.constants]) == (1, [5])


def test_a_counterexample_comes_from_the_size_that_shows_it() -> None:
    result = prove(MutexOneTooMany(), any_size=True)
    assert result.exit_code == 1
    assert result["mutual_exclusion"].trace is not None


def test_lemmas_are_found_at_one_size_and_proved_for_any() -> None:
    """The proof fails without lemmas. Each reported lemma is part of the invariant that is proved for any size."""
    assert prove(TestAndSet(), any_size=True, deadlock=False, find_lemmas=False).exit_code == 3
    result = prove(TestAndSet(), any_size=True, deadlock=False, find_lemmas=True)
    assert str(result["mutual_exclusion"].verdict) == "proved for any size"
    assert result.proof is not None
    assert result.proof.found
    assert {lemma.name for lemma in result.proof.found} <= set(result.proof.invariant)


def test_bounds_that_limit_a_proof_are_named() -> None:
    """Only fixed bounds are named. An upper bound that is a free constant excludes no state."""
    result = prove(Adding(), properties=["the_sum_is_no_less"], any_size=True)
    assert str(result.verdict) == "proved for any size"
    assert result.proof is not None
    assert result.proof.bounds == ("`small_rises` may leave the bounds of `small`",)
    assert result["the_sum_is_no_less"].evidence.endswith("for states within the bounds only")


# -- free bounds --

Level = Annotated[int, Between(0, "top")]


@frozen
class Gauge:
    level: Level
    alarm: bool


@frozen
class Rises(Model[Gauge]):
    """Only the type of a field mentions `top`."""

    top: Annotated[int, Between(1, 9)] = 2

    @initial
    def begins(self) -> Gauge:
        return Gauge(0, alarm=False)

    @action
    def rises(self, s: Gauge) -> Gauge:
        return evolve(s, level=s.level + 1)

    @always
    def no_alarm(self, s: Gauge) -> bool:
        return not s.alarm


@frozen
class ReadByHelper(Rises):
    """The alarm would ring one step after the bound."""

    def is_too_high(self, level: int) -> bool:
        return level > self.top

    @action
    def rings(self, s: Gauge) -> Gauge | None:
        return evolve(s, alarm=True) if self.is_too_high(s.level) else None


@frozen
class ReadByEvery(ReadByHelper):
    def is_too_high(self, level: int) -> bool:
        return level not in self.every(Level)


@frozen
class ReadByKeys(ReadByHelper):
    def flags(self) -> Map[Level, bool]:
        return Map.fill(self.every(Level), False)

    def is_too_high(self, level: int) -> bool:
        return level not in self.flags()


@frozen
class ReadByParameter(Rises):
    @action
    def jumps(self, s: Gauge, level: Level) -> Gauge:
        return evolve(s, level=level)


@frozen
class ReadByConstant(Rises):
    spare: Annotated[int, Between("top - 2", 9)] = 1


@pytest.mark.parametrize(
    "model", [Rises, ReadByHelper, ReadByEvery, ReadByKeys, ReadByParameter, ReadByConstant]
)
def test_a_free_bound_that_is_read_cuts_behaviours_off(model: type[Rises]) -> None:
    result = prove(model(), any_size=True, deadlock=False)
    assert str(result.verdict) == "proved for any size"
    is_read = model is not Rises
    assert result.limits == (("`rises` may leave the bounds of `level`",) if is_read else ())
    assert result["no_alarm"].evidence.endswith("for states within the bounds only") is is_read


# -- the sizes for which a property holds --


@frozen
class NearlyAll(Vote):
    """Both sides win with a quorum of one of two nodes, which is neither the model's own nor the largest."""

    quorum: Annotated[int, Between(1, 9), Provided("quorum <= nodes and quorum >= nodes - 1")] = 2


def test_every_admissible_quorum_is_tried() -> None:
    result = prove(NearlyAll(), any_size=True, deadlock=False)
    assert (result.exit_code, result.constants) == (1, (("nodes", 2), ("quorum", 1)))


@frozen
class Guests:
    inside: frozenset[Node]
    songs: Level


@frozen
class LoudParty(Model[Guests]):
    nodes: Size[Node] = 2
    quorum: Annotated[int, Between(1, 9), Provided("quorum <= nodes")] = 1
    top: Annotated[int, Between(1, 9)] = 2

    @initial
    def begins(self) -> Guests:
        return Guests(frozenset(), 0)

    @action
    def enters(self, s: Guests, n: Node) -> Guests:
        return Guests(s.inside | {n}, s.songs + 1)

    @always
    def four_fit(self, s: Guests) -> bool:
        return len(s.inside) <= 4


def test_the_evidence_names_the_other_constants_that_were_tried() -> None:
    evidence = prove(LoudParty(), any_size=True, deadlock=False)["four_fit"].evidence
    assert evidence.startswith(
        "holds for sizes 1 to 4 (each admissible quorum from 0 to that size, top=2, within the bounds); not proved"
    )


# -- the cross-check --


def test_the_result_says_what_was_cross_checked() -> None:
    result = prove(Vote(), any_size=True, deadlock=False)
    assert result.exit_code == 0
    assert (
        "cross-checked by a search with nodes=4 quorum=3 (all 81 states) and with nodes=5 quorum=3 (all 243 states)."
        in result.notes
    )


def test_the_cross_check_has_a_budget_of_states() -> None:
    (note,) = prove(Vote(nodes=4, quorum=3), any_size=True, deadlock=False).notes
    assert note.endswith("nodes=6 quorum=4 (the first 300 states).")


@frozen
class Rewires(Rises):
    """With four nodes the parameter has 65,536 values."""

    nodes: Size[Node] = 3

    @action
    def rewires(self, s: Gauge, links: frozenset[tuple[Node, Node]]) -> Gauge:
        return evolve(s, level=0) if links else s


@pytest.mark.parametrize("model", [Rises(top=9), Rewires()], ids=repr)
def test_a_proof_that_is_not_cross_checked_says_so(model: Rises) -> None:
    result = prove(model, any_size=True, deadlock=False)
    assert (
        "not cross-checked by a search: no larger instance is both valid and small enough to search."
        in result.notes
    )


@frozen
class OddVote(Vote):
    quorum: Annotated[int, Between(1, 9), Provided("2 * quorum == nodes + 1")] = 2


def test_larger_instances_satisfy_the_conditions() -> None:
    declaration = declare(OddVote())
    instances = larger_instances(declaration, free_constants(declaration), refined=False)
    assert [instance.model for instance in instances] == [OddVote(5, 3), OddVote(7, 4), OddVote(9, 5)]


@pytest.mark.parametrize("guests", [3, 4])
def test_a_broken_encoding_is_an_internal_error(guests: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Every comparison is encoded as true.  The property is false from five guests on: two more, or one more."""
    monkeypatch.setitem(HANDLERS, nodes.Less, lambda *_: TRUE)
    with pytest.raises(
        InternalError, match="`four_fit` is proved for any size, but a search with guests=5 violates it"
    ):
        prove(Party(guests), any_size=True, deadlock=False)


def test_an_encoding_that_overlooks_an_exception_is_an_internal_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setitem(HANDLERS, nodes.Less, lambda *_: TRUE)
    with pytest.raises(InternalError, match="no step raises an error, but one does with nodes=3"):
        prove(BoundaryRaises(), any_size=True)


@frozen
class Tolerant(Party):
    """`faults` is 0 in every instance that the cross-check searches, and 1 from nine guests on."""

    faults: int = attrs.Factory(lambda self: self.guests // 9, takes_self=True)


@frozen
class TolerantAfterInit(Party):
    faults: int = 0

    def __attrs_post_init__(self) -> None:
        object.__setattr__(self, "faults", self.guests // 9)


def set_faults(model: Party, faults: int) -> None:
    object.__setattr__(model, "faults", faults)


@frozen
class TolerantByHelper(Party):
    faults: int = 0

    def __attrs_post_init__(self) -> None:
        set_faults(self, self.guests // 1000)


@frozen
class TolerantUnlessGiven(Party):
    faults: int = -1

    def __attrs_post_init__(self) -> None:
        if self.faults < 0:
            set_faults(self, self.guests // 9)


def count_faults(_: int, model: Any) -> int:
    return int(model.guests) // 9


@frozen
class TolerantByConverter(Party):
    faults: int = attrs.field(default=0, converter=attrs.Converter(count_faults, takes_self=True))  # type: ignore[misc]


@frozen
class TolerantByValidator(Party):
    faults: int = attrs.field(default=0, validator=lambda self, *_: set_faults(self, self.guests // 9))


@pytest.mark.parametrize(
    "model",
    [
        Tolerant(),
        TolerantAfterInit(),
        TolerantByHelper(),
        TolerantUnlessGiven(),
        TolerantByConverter(),
        TolerantByValidator(),
    ],
)
def test_a_constant_that_is_computed_from_a_free_one_is_refused(model: Party) -> None:
    with pytest.raises(SpecError, match="may depend on guests") as caught:
        prove(model, any_size=True, deadlock=False)
    assert caught.value.problem.code == "prove/any-size"


@frozen
class Patient(Party):
    tries: int = attrs.field(default=2, converter=abs)
    patience: int = attrs.Factory(lambda self: max(self.tries, 3), takes_self=True)

    def __attrs_post_init__(self) -> None:
        assert self.guests > 0


def test_a_constant_that_is_computed_from_fixed_ones_is_kept() -> None:
    declaration = declare(Patient())
    free = free_constants(declaration)
    require_uniform(declaration, compile_model(declaration), free)
    assert "patience" not in free


@frozen
class Attempts:
    count: Annotated[int, Between(0, 3)]


@frozen
class Retrying(Model[Attempts]):
    @initial
    def start(self) -> Attempts:
        return Attempts(0)

    @action
    def retry(self, s: Attempts) -> Attempts:
        return Attempts(s.count + 1)

    @always
    def gives_up(self, s: Attempts) -> bool:
        return s.count <= 5


@pytest.mark.parametrize("any_size", [False, True])
def test_the_headline_says_that_steps_can_leave_the_bounds(any_size: bool) -> None:
    result = prove(Retrying(), any_size=any_size, deadlock=False)
    headline = render(result).splitlines()[1]
    assert headline == f"{result.verdict}, but only within bounds that some steps exceed"
