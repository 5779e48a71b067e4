"""`disk_losses` lets a crashed node restart as if it had never run, in every search."""

from dataclasses import dataclass

import pytest
from quorate import BaseNode, CallError, Durable, Ordering, System, always, frozen, on_timer, prove

from checker.checking.plan.simulation import Simulation
from checker.engine.search.options import CheckOptions
from checker.tools.assumptions.relax import assumptions_of
from tests.one_search import check


class Replica(BaseNode):
    order: Ordering
    has_value: Durable[bool] = False

    def start(self):
        self.set_timer("write")

    @on_timer
    def write(self):
        self.has_value = True


@dataclass(frozen=True)
class Written:
    is_everywhere: frozenset[int] = frozenset()


@frozen
class Copies(System[Replica, Written]):
    """The value survives while fewer disks are lost than there are nodes."""

    nodes: int = 2
    crashes: int = 2

    def remember(self, history, me, before, after):
        return Written(history.is_everywhere | {after.order.index(me)}) if after.has_value else history

    @always
    def value_survives(self, w):
        return len(w.history.is_everywhere) < self.nodes or any(node.has_value for node in w.nodes.values())


@pytest.mark.parametrize(
    "options", [{"engine": "python"}, {"engine": "native"}, {"unbounded_network": True}], ids=str
)
def test_a_search_loses_as_many_disks_as_the_constant_says(options):
    results = [check(Copies(disk_losses=losses), deadlock=False, **options) for losses in (0, 1, 2)]
    assert [(result.holds, bool(result.refuted)) for result in results] == [
        (True, False),
        (True, False),
        (False, True),
    ]


@frozen
class Monotone(System[Replica]):
    nodes: int = 2
    crashes: int = 1

    @always
    def value_stays(self, before, after):
        return all(after.nodes[n].has_value for n in before.nodes if before.nodes[n].has_value)


def test_the_simulator_loses_disks_but_no_more_than_allowed():
    def simulate(model, name):
        return Simulation(model, [name], {}, CheckOptions(), False).run(1_000)

    assert simulate(Monotone(), "value_stays") is None
    assert simulate(Monotone(disk_losses=1), "value_stays").refuted
    assert simulate(Copies(disk_losses=1), "value_survives") is None


@pytest.mark.parametrize("any_size", [False, True])
def test_a_proof_covers_lost_disks_if_the_model_has_them(any_size):
    results = [
        prove(Monotone(disk_losses=n), any_size=any_size, deadlock=False, find_lemmas=False) for n in (0, 1)
    ]
    assert [result.holds for result in results] == [True, False]


def test_a_loss_needs_a_crash():
    with pytest.raises(CallError, match="more than crashes"):
        check(Copies(crashes=0, disk_losses=1))


def test_it_is_an_assumption():
    (assumption,) = (
        candidate for candidate in assumptions_of(Monotone(crashes=0)) if candidate.name == "disk_losses"
    )
    assert "disk_losses=1, crashes=1" in str(assumption)


def test_a_durable_field_beside_an_ordering_is_an_assumption_too():
    (assumption,) = (candidate for candidate in assumptions_of(Monotone()) if candidate.kind == "durable")
    assert assumption.name == "has_value"
