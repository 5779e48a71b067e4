"""Generated code agrees with CPython on every transition and every predicate of a state.

The test covers every correct library spec and some broken variants, in the first reachable states and in random
states. Where CPython raises, generated code must escape to the host. It may escape elsewhere too, but only the
specs in `HOSTED` need to.
"""

import subprocess
from collections import Counter
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from attrs import evolve

from checker.compiler.ir.passes.pipeline import optimise
from checker.engine.native.generate import Generated, generate_code
from checker.engine.native.host import bound_text
from checker.engine.native.library import Kind, Library
from checker.engine.native.search_program import compile_for_search
from checker.frontend.declared import Declaration
from checker.lang.guesses import restart_if_outgrown
from checker.lang.resolve import Resolver
from tests.compiler.interpreter.test_against_cpython import INSTANCES, as_param, declare_spec
from tests.engine.native.emit.harness import WARNINGS
from tests.programs.oracles import RAISES, evaluate_in_cpython, reachable, sample_states

RUNTIME = Path(__file__).resolve().parents[4] / "checker" / "engine" / "native" / "runtime"
BEYOND = "beyond the boundary"
LEFT_TO_THE_HOST = "left to the host"
HOSTED = {
    "raft-sketch",  # a candidate becomes leader at once, in a term beyond the bound
    "raft-any-size",  # the history records a candidate's own vote in a term beyond the bound
    "reference-raft-proof",  # likewise
    "multi-paxos-proof",
    "reference-three-phase-commit-proof",
    "reference-zab-proof",
    "grow-only-counter-adds",  # double counting takes the counters beyond their bounds
    "grow-only-counter-one-entry",
}
"""Specs whose steps beyond a bound put what is out of bounds into a set: its bits have no place for it, so that
CPython says which bound is exceeded."""
TIES = ("causal-replicas", "causal-snapshots")
"""Protocols that go through sets of writes.  In states that nothing leads to two of them may tie, and which stays then
depends on the order in which they come.  So they are compared in states that a search reaches, as are their variants."""
KINDS = {"always": Kind.ALWAYS, "step": Kind.STEP, "sometimes": Kind.SOMETIMES}


def load_library(generated: Generated, folder: Path, *flags: str) -> Library:
    """Compile and load the generated code with the runtime, treating warnings as errors."""
    source, library = folder / "model.c", folder / "model.so"
    source.write_text(generated.text)
    command = ["gcc", "-std=gnu23", "-O1", *WARNINGS, *flags, f"-I{RUNTIME}", "-shared", "-fPIC", "-pthread"]
    result = subprocess.run([*command, str(source), "-o", str(library)], capture_output=True, text=True)
    assert result.returncode == 0, result.stderr[:6000]
    return Library(library)


def evaluate_in_python(
    declaration: Declaration, generated: Generated, pair: tuple[Any, Any]
) -> dict[str, Any]:
    """Evaluate every action and predicate in a state with CPython.

    An action maps to the counts of its successors, each given as packed words or as the bound that it exceeds. A
    predicate maps to its value.
    """
    outcomes = evaluate_in_cpython(declaration, pair)
    expected: dict[str, Any] = {
        p.name: outcomes[p.name] for p in (*declaration.properties, *declaration.lemmas)
    }
    for name in generated.actions:
        choices = outcomes[name]
        actual = {} if choices == RAISES else {a: outcomes[name, a] for a in choices}
        if choices == RAISES or RAISES in actual.values():
            expected[name] = RAISES
            continue
        counts: Counter[Any] = Counter()
        for arguments, successor in actual.items():
            if successor is not None:
                counts[pack_state(declaration, generated, successor)] += choices[arguments]
        expected[name] = counts
    return expected


def pack_state(declaration: Declaration, generated: Generated, state: Any) -> Any:
    """A state as packed words, or the text of the bound that it exceeds, or BEYOND if it is outside the boundary."""
    fault = declaration.state.fault(state)
    if fault is not None:
        return bound_text(fault).removeprefix(".")
    if all(part.function(declaration.model, state) for part in declaration.boundary):
        return generated.codec.encode(state)
    return BEYOND


def evaluate_in_c(library: Library, generated: Generated, pair: tuple[Any, Any]) -> dict[str, Any]:
    """Like `evaluate_in_python`, but evaluated by generated code."""
    words, after = (generated.codec.encode(state) for state in pair)
    assert words is not None
    actual: dict[str, Any] = {name: Counter() for name in generated.actions}
    for listed in library.successors(words):
        name = generated.actions[listed.action]
        if listed.bound < 0:
            actual[name] = LEFT_TO_THE_HOST
        else:
            texts = (None, *generated.packed.bounds, BEYOND)
            text = texts[listed.bound]
            actual[name][text or listed.words] += 1
    names = {"always": generated.always, "step": generated.steps, "sometimes": generated.sometimes}
    for kind, number in KINDS.items():
        for index, name in enumerate(names[kind]):
            answer = library.evaluate(number, index, words, after if kind == "step" else None)
            actual[name] = LEFT_TO_THE_HOST if answer is None else answer
    return actual


def differences(
    declaration: Declaration, folder: Path, number: int, *flags: str, anywhere: bool = True
) -> tuple[list[Any], int]:
    """The disagreements with CPython, and the number of escapes in reachable states.

    In random states, generated code may escape, and CPython may raise where generated code does not: whether one
    member of a set decides a quantifier before another raises depends on the iteration order.
    """
    generated = generate_code(optimise(compile_for_search(evolve(declaration, refinements=()))[0]))
    reached = reachable(declaration, number)
    states = [*reached, *sample_states(declaration, number if anywhere else 0)]
    pairs = list(zip(states, states[1:] + states[:1], strict=True))
    references = [evaluate_in_python(declaration, generated, pair) for pair in pairs[: len(reached)]]
    with patch.object(Resolver, "widen"):  # random states of each wider type would outgrow it again
        references += [evaluate_in_python(declaration, generated, pair) for pair in pairs[len(reached) :]]
    library = load_library(
        generated, folder, *flags
    )  # only now, when no guessed type can be outgrown any more
    wrong, left = [], 0
    for index, (pair, expected) in enumerate(zip(pairs, references, strict=True)):
        actual = evaluate_in_c(library, generated, pair)
        for name, outcome in expected.items():
            if actual[name] == LEFT_TO_THE_HOST:
                left += outcome != RAISES and index < len(reached)
            elif actual[name] != outcome and not (outcome == RAISES and index >= len(reached)):
                wrong.append((name, pair, outcome, actual[name]))
    return wrong, left


@pytest.mark.parametrize("instance", [as_param(instance) for instance in INSTANCES])
@restart_if_outgrown  # a state here may need a wider type than the declaration has guessed
def test_generated_code_agrees_with_cpython_on_library_specs(
    instance: tuple[str, dict[str, Any]], tmp_path: Path
) -> None:
    """Only the specs in `HOSTED` escape to the host."""
    wrong, left = differences(
        declare_spec(*instance), tmp_path, 40, anywhere=not instance[0].startswith(TIES)
    )
    assert wrong == []
    assert (left > 0) == (instance[0] in HOSTED)
