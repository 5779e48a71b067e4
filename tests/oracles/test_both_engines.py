"""Both engines match the state counts that TLC gave for equivalent models.

As in test_tla_models.py, each model has a TLA+ counterpart with the same variables and actions, most of them from
the TLA+ examples. TLC checked each one twice, without and with SYMMETRY over all sorts. TLC enumerates the
disjuncts of a guard and the witnesses of a quantifier in a guard. Either the model here does the same, or the TLA+
guard was written as `(...) = TRUE`.
"""

from typing import Any

import pytest

from checker.engine.search.options import Engine
from checker.lang.model import Model
from checker.result.result import Counts
from tests.one_search import check
from tests.oracles.models.bridge import Bridge
from tests.oracles.models.klotski import Klotski
from tests.oracles.models.paxos_commit import PaxosCommit
from tests.oracles.models.safra import Safra
from tests.oracles.models.snapshots import KeyValueStore

ENGINES: list[Engine] = ["python", "native"]

# Without SYMMETRY, and with it: distinct, generated, depth.
BOTH = [
    pytest.param(Safra(n=2), (496, 2_014, 13), (496, 2_014, 13), id="numbered nodes, constraint"),
    pytest.param(KeyValueStore(keys=1, txs=3), (3_345, 34_579, 15), (366, 3_770, 15), id="three sorts"),
    pytest.param(Bridge(rights=1), (470, 1_947, 22), (255, 1_049, 22), id="a union of sorts"),
    pytest.param(PaxosCommit(rms=1), (1_461, 8_844, 15), (376, 2_262, 15), id="six kinds of messages"),
]

# Likewise for larger models, which only the native engine checks.
NATIVE = [
    pytest.param(Safra(), (19_474, 125_367, 25), (19_474, 125_367, 25), id="numbered nodes, constraint"),
    pytest.param(KeyValueStore(), (28_305, 314_965, 17), (3_654, 40_607, 17), id="three sorts"),
    pytest.param(Bridge(), (3_605, 20_181, 29), (1_065, 5_941, 29), id="a union of sorts"),
    pytest.param(Klotski(), (25_955, 88_049, 168), (25_955, 88_049, 168), id="sets of sets of places"),
]


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(("model", "states", "orbits"), BOTH)
def test_both_engines_count_as_tlc_does(
    model: Model[Any], states: tuple[int, int, int], orbits: tuple[int, int, int], engine: Engine
) -> None:
    """This compares the states without symmetry, and the orbits and represented states with symmetry."""
    _compare(model, states, orbits, engine)


@pytest.mark.parametrize(("model", "states", "orbits"), NATIVE)
def test_the_native_engine_counts_as_tlc_does(
    model: Model[Any], states: tuple[int, int, int], orbits: tuple[int, int, int]
) -> None:
    """These models are larger, and use two workers."""
    _compare(model, states, orbits, "native", workers=2)


def test_paxos_commit_with_two_resource_managers() -> None:
    """TLC counts its orbits in two minutes."""
    states = check(PaxosCommit(), deadlock=False, engine="native").states
    assert states == Counts(119_992, 1_382_227, 28, represented=1_321_761)


def _compare(
    model: Model[Any],
    states: tuple[int, int, int],
    orbits: tuple[int, int, int],
    engine: Engine,
    workers: int = 1,
) -> None:
    plain = check(model, deadlock=False, symmetry=False, engine=engine, workers=workers)
    assert plain.states == Counts(*states)
    assert plain.holds
    all_states = check(model, deadlock=False, engine=engine, workers=workers).states
    assert (all_states.distinct, all_states.generated, all_states.depth) == orbits
    assert (all_states.represented or all_states.distinct) == states[0]
