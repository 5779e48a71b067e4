"""The formulas of every library spec agree with the interpreter on successors and properties.

Every choice of every action is tried in states from random walks. The interpreter is itself compared with CPython
(tests/compiler/interpreter) and with the native engine (tests/engine/native).
"""

from random import Random
from typing import Any

import pytest

from checker.compiler.compile_model import compile_model
from checker.library.discovery import library
from tests.compiler.interpreter.system import InterpretedSystem
from tests.compiler.interpreter.test_against_cpython import BROKEN, declare_spec
from tests.manifest import PROVES, PYTHON_ONLY, TOO_LARGE
from tests.proofs.symbolic.oracles import OracleComparison, assert_all_agree, assert_same_enabled

SPECS = [entry.id for entry in library()[0] if entry.id not in PYTHON_ONLY | TOO_LARGE]

OTHERS: list[tuple[str, dict[str, Any]]] = [
    ("two-phase-commit", {"rms": 2}),
    ("two-phase-commit-sites", {"sites": 2}),
    ("voting", {"acceptors": 2, "values": 1}),
    ("paxos", {"acceptors": 3, "values": 2, "max_ballot": 2}),
    ("raft", {"nodes": 2}),
    ("raft", {"nodes": 2, "duplicating": True, "lossy": True, "max_log": 1}),
    ("raft", {"nodes": 2, "lossy": False, "fifo": True, "max_in_flight": 2}),
]
"""Constants that bring out other paths."""

MANY: list[tuple[str, dict[str, Any]]] = [
    ("raft", {}),
    ("raft", {"fifo": True}),
    ("raft", {"lossy": False, "max_in_flight": 3}),
    ("raft", {"duplicating": True}),
    ("raft", {"nodes": 3, "max_term": 4, "max_log": 3}),
]

FEW_SUBSETS = ("two-phase-commit", "consensus", "voting", "paxos")
"""Specs whose actions have so few choices that all of them can be listed in one formula."""


LARGE = (
    "raft",
    "zab",
    "two-phase-commit-sites",
    "three-phase-commit-sites",
    "causal-replicas",
    "sequential-servers",
)
"""Specs of which formulas take long to make; those of Zab take minutes each, and are not made at all here."""


REFERENCES = [spec for spec in SPECS if spec.startswith("reference-") and spec not in BROKEN]
"""Their proofs are for any size. With the default constants, the formulas for one size are mostly too large."""

FIT_BY_DEFAULT = ("reference-failure-detector", "reference-pessimistic-lock")
SMALLEST = {"nodes": 2, "requests": 1, "max_in_flight": 1, "crashes": 0}

TOO_MANY_OUTPUTS = ("reference-raft", "reference-zab")
"""A step may lose any subset of its messages, and these have more than a formula can list."""


def sample_reachable(system: InterpretedSystem, walks: int, steps: int) -> list[Any]:
    """Return the last states of some random walks."""
    random = Random(1)
    states = []
    for _ in range(walks):
        state = random.choice(list(system.initial()))
        for _ in range(random.randrange(steps)):
            after = [t for _, _, t in system.successors(state) if system.fault(t, None) is None]
            state = random.choice(after) if after else state
        states.append(state)
    return list(dict.fromkeys(states))


def agree(spec: str, constants: dict[str, Any], walks: int) -> None:
    comparison = OracleComparison.of(compile_model(declare_spec(spec, constants)))
    states = sample_reachable(comparison.system, walks, 30)
    assert_all_agree(comparison, states, enabled=spec.startswith(FEW_SUBSETS) or constants.get("nodes") == 2)


@pytest.mark.parametrize(
    "spec", [spec for spec in SPECS if spec not in (*BROKEN, *REFERENCES) and not spec.startswith(LARGE)]
)
def test_a_spec_means_the_same_as_a_formula(spec: str) -> None:
    """Uses the default constants.

    Broken variants are left out: their IR differs little, and the translation to the IR is tested elsewhere.
    """
    agree(spec, {}, 30)


@pytest.mark.parametrize("spec", [spec for spec in REFERENCES if spec not in (*PROVES, *TOO_MANY_OUTPUTS)])
def test_a_reference_means_the_same_as_a_formula(spec: str) -> None:
    """Uses the smallest instance, or the default one where that fits."""
    assert_all_agree(*sample_reference(spec), enabled=False)


@pytest.mark.parametrize(
    "spec", [spec for spec in REFERENCES if spec not in (*PROVES, *TOO_MANY_OUTPUTS, *FIT_BY_DEFAULT)]
)
def test_the_actions_of_a_reference_are_enabled_as_their_formulas_say(spec: str) -> None:
    assert_same_enabled(*sample_reference(spec))


def sample_reference(spec: str) -> tuple[OracleComparison, list[Any]]:
    declaration = declare_spec(spec, {} if spec in FIT_BY_DEFAULT else SMALLEST)
    comparison = OracleComparison.of(compile_model(declaration))
    return comparison, sample_reachable(comparison.system, 20, 30)


@pytest.mark.parametrize(("spec", "constants"), OTHERS, ids=[f"{s} {c}" for s, c in OTHERS])
def test_a_spec_means_the_same_as_a_formula_with_other_constants(
    spec: str, constants: dict[str, Any]
) -> None:
    """The constants give fewer participants, more ballots or other networks."""
    agree(spec, constants, 6 if spec == "raft" else 20)


@pytest.mark.parametrize("spec", ["raft-elections", "raft-snapshots", "raft-membership"])
def test_an_extension_of_raft_means_the_same_as_a_formula(spec: str) -> None:
    """Uses the default constants."""
    agree(spec, {}, 20)


@pytest.mark.parametrize(("spec", "constants"), MANY, ids=[f"{s} {c}" for s, c in MANY])
def test_a_large_spec_means_the_same_as_a_formula(spec: str, constants: dict[str, Any]) -> None:
    """Raft with three nodes, over every kind of network."""
    agree(spec, constants, 20)
