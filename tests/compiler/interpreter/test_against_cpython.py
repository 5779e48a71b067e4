"""The IR interpreter agrees with CPython in every state, before and after each pass.

The test covers every correct library spec and some broken variants, in the first reachable states and in random
states. It compares all transitions with their arguments, all predicates, and which calls raise.
"""

from collections import Counter
from collections.abc import Iterator
from typing import Any

import pytest
from attrs import evolve

from checker.api import check_model as check
from checker.compiler.compile_model import compile_model
from checker.compiler.ir.passes.pipeline import PASSES
from checker.compiler.ir.printer import format_program
from checker.compiler.ir.program import Program
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.budget import Budget, Meter
from checker.engine.search.search import Checks, ExhaustiveSearch
from checker.frontend.declared import Declaration
from checker.lang.guesses import restart_if_outgrown
from checker.lang.values import order
from checker.library.discovery import find, library
from specs.consensus.zab_store import ZabStore
from specs.fault_tolerance.quorum_replicas import QuorumReplicas
from specs.reference.zab import ReferenceZab
from specs.store.world import Image
from tests.compiler.interpreter.system import InterpretedSystem
from tests.compiler.ir.verifier import verify
from tests.conftest import Golden
from tests.manifest import PYTHON_ONLY
from tests.programs.oracles import evaluate_in_cpython, evaluate_in_interpreter, reachable, sample_states

ENTRIES = [entry for entry in library()[0] if entry.id not in PYTHON_ONLY]
SPECS = [entry.id for entry in ENTRIES]

SMALL: dict[str, list[dict[str, Any]]] = {
    "raft": [
        {"nodes": 2},
        {"nodes": 2, "crashes": 1, "duplicating": True, "lossy": True},
        {"nodes": 2, "crashes": 1, "lossy": False, "fifo": True, "max_in_flight": 2},
    ],
    "raft-commits-earlier-terms": [{"nodes": 2}],
}
"""Constants that bring out other paths, or that keep a spec small."""

BROKEN = [entry.id for entry in ENTRIES if entry.broken]
"""They differ from their originals in a method or two, so a fixed sample of them is compared."""

INSTANCES = [
    (spec, constants)
    for spec in [spec for spec in SPECS if spec not in BROKEN] + BROKEN[::16]
    for constants in SMALL.get(spec, [{}])
]


def as_param(instance: tuple[str, dict[str, Any]]) -> Any:
    """Wrap a spec instance as a test parameter with a readable id."""
    spec, constants = instance
    name = " ".join([spec, *map(str, constants.items())])
    return pytest.param(instance, id=name)


RARE_STEPS = {"cache-aside", "lease-client", "lease-client-proof", "store-leases"}
"""Specs with steps that only a full search reaches. Until then, their guessed types are too narrow."""


def declare_spec(spec: str, constants: dict[str, Any]) -> Declaration:
    if spec in RARE_STEPS:
        check(find(spec)(**constants), engine="native")
    return declare(find(spec)(**constants))


def stages(program: Program) -> Iterator[tuple[str, Program]]:
    """Yield the program as compiled and after each pass, verifying each version."""
    verify(program)
    yield "compiled", program
    for ir_pass in PASSES:
        program = ir_pass(program)
        verify(program)
        yield ir_pass.__name__, program


def keep_one_copy_per_key(node: Any) -> Any:
    """With several matches in a set, `next` depends on CPython's order, so the IR gives it no value."""
    copies = {copy.key: copy for copy in sorted(node.copies, key=order)}
    return evolve(node, copies=frozenset(copies.values()))


def keep_one_value_per_key(image: Image) -> Image:
    """The same for the tables of a store, which are sets of pairs."""
    tables = {
        name: getattr(image, name) for name in ("entries", "counters", "locks", "sessions", "ends", "due")
    }
    return evolve(
        image, **{name: frozenset(dict(sorted(pairs, key=order)).items()) for name, pairs in tables.items()}
    )


def deliver_only_from_history(node: Any) -> Any:
    """Otherwise one member of a set may raise and another be false, and CPython's order decides which comes first."""
    return evolve(node, delivered=min(node.delivered, len(node.history)))


def states_of(declaration: Declaration, number: int) -> list[tuple[Any, Any]]:
    """Pairs of reachable and random states on which to compare."""
    samples = sample_states(declaration, number)
    if isinstance(declaration.model, QuorumReplicas | ZabStore):
        samples = [evolve(state, nodes=state.nodes.map(keep_one_copy_per_key)) for state in samples]
    if isinstance(getattr(samples[0], "store", None), Image):
        samples = [evolve(state, store=keep_one_value_per_key(state.store)) for state in samples]
    if isinstance(declaration.model, ReferenceZab):
        samples = [evolve(state, nodes=state.nodes.map(deliver_only_from_history)) for state in samples]
    states = [*reachable(declaration, number), *samples]
    return list(zip(states, states[1:] + states[:1], strict=True))


@pytest.mark.parametrize("instance", [as_param(instance) for instance in INSTANCES])
@restart_if_outgrown  # a state here may need a wider type than the declaration has guessed
def test_the_interpreter_agrees_with_cpython_on_library_specs(instance: tuple[str, dict[str, Any]]) -> None:
    """Compares initial states, action outcomes and predicates after every pass."""
    declaration = declare_spec(*instance)
    pairs = states_of(declaration, 12)
    expected = [evaluate_in_cpython(declaration, pair) for pair in pairs]
    for name, program in stages(compile_model(declaration)):
        system = InterpretedSystem(program)
        assert Counter(system.initial()) == Counter(ReferenceSystem(declaration).initial())
        for pair, outcomes in zip(pairs, expected, strict=True):
            assert (name, evaluate_in_interpreter(system, declaration, pair)) == (name, outcomes)


@pytest.mark.parametrize("instance", [
    ("two-phase-commit", {"rms": 2}), ("consensus", {}), ("voting", {"acceptors": 2}),
    ("paxos", {"acceptors": 2, "values": 1}),
])  # fmt: skip
def test_a_search_on_the_interpreter_matches_the_reference_engine(
    instance: tuple[str, dict[str, Any]],
) -> None:
    """States, counts and depth match at every stage, including the last, where guards skip choices."""
    declaration = declare_spec(*instance)
    expected = ExhaustiveSearch(ReferenceSystem(declaration), Checks(), Meter(Budget()))
    counts = expected.run()
    for _, program in stages(compile_model(declaration)):
        search = ExhaustiveSearch(InterpretedSystem(program), Checks(), Meter(Budget()))
        result = search.run()
        assert (result.distinct, result.generated, result.depth) == (
            counts.distinct,
            counts.generated,
            counts.depth,
        )
        assert result.actions == counts.actions
        assert set(search.states) == set(expected.states)


PRINTED = ["consensus", "voting", "paxos", "two-phase-commit", "two-phase-commit-sites"]
"""Specs whose intermediate form is reviewed: they have every construct between them, and are short."""


@pytest.mark.parametrize("spec", PRINTED)
def test_the_ir_of_library_specs_matches_the_golden_files(spec: str, golden: Golden) -> None:
    golden(f"ir/{spec}.txt", format_program(compile_model(declare_spec(spec, {}))))
