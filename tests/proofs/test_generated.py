"""On generated programs, no verdict of a proof contradicts an exhaustive search in CPython.

A proved property holds, a violated one has a shortest counterexample of the same length, and a bounded one holds up
to its depth. The prover's own search sees only the initial states, so the verdicts come from the formulas.
"""

from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.lang.errors import SpecError
from checker.lang.model import Model
from checker.result.result import Evidence, PropertyResult, Result
from tests.one_search import check
from tests.programs.generated_types import BOOL, NODE, Bag, Int, Kind, Map, Seq, Set
from tests.programs.models import ModelMaker, load
from tests.programs.random_source import Chance
from tests.programs.statements import Lines
from tests.proofs.without_search import prove_blindly

AT_ONCE = 20
"""Programs in one test."""

DEPTH = 4


class Maker(ModelMaker):
    """Generates deeper models with more properties, some of which only a few states violate."""

    def action(self, place: int) -> list[Lines]:
        """An ordinary action, and a guarded one that changes a field slightly."""
        name, kind = self.chance.of(self.state.fields)
        parameter, value = self.moved(f"s.{name}", kind)
        with self.knowing({"s": self.state, "n": NODE}):
            guard = self.make(BOOL, 1)
        head = f"def moves_{place}(self, s: State, n: Node{parameter}) -> State | None:"
        body = [f"    return None if ({guard}) else evolve(s, {name}={value})"]
        return [*super().action(place), ["@action", head, *body]]

    def moved(self, path: str, kind: Kind) -> tuple[str, str]:
        """A parameter, and the new value of a field."""
        match kind:
            case Int(high=high):
                return "", self.chance.of([f"min({high}, {path} + 1)", f"{path} + 1"])
            case Set() | Bag():
                added = f"{path} | {{x}}" if isinstance(kind, Set) else f"{path}.add(x)"
                return f", x: {kind.item.text}", added
            case Seq():
                return f", x: {kind.item.text}", f"(*{path}, x)[-2:]"
            case Map():
                return f", k: {kind.key.text}, x: {kind.value.text}", f"{path}.set(k, x)"
        return f", x: {kind.text}", "x"

    def predicate(self, place: int) -> Lines:
        made = super().predicate(place)
        for number in range(3):
            with self.knowing({"n": NODE}, ordered=False):
                chosen = [self.chance.of(self.state.fields) for _ in range(2 + self.chance.below(2))]
                tests = [f"s.{name} != ({self.rich(kind, 2)})" for name, kind in chosen]
            made += ["", "@always", f"def differs_{place}_{number}(self, s: State) -> bool:"]
            made += [f"    return all({' or '.join(tests)} for n in self.every(Node))"]
        return made


def search_fully(model: Model[Any]) -> Result | None:
    """Return the result of a complete search, or None if it does not finish or the spec raises."""
    try:
        result = check(
            model, engine="python", symmetry=False, keep_going=True, max_states=2000, timeout_s=10.0
        )
    except SpecError:
        return None
    return None if result.stopped else result


def trace_length(prop: PropertyResult) -> int | None:
    return None if prop.trace is None else len(prop.trace.steps)


def assert_consistent(truth: PropertyResult, prop: PropertyResult) -> str:
    """Assert that a verdict is consistent with the search, and return its category."""
    evidence, wrong = prop.verdict.evidence, truth.verdict.evidence is Evidence.VIOLATED
    if prop.kind == "sometimes":
        if prop.trace is not None:
            assert not wrong
            assert trace_length(prop) == trace_length(truth)
        assert evidence is not Evidence.PROVED
        return "sometimes"
    if evidence is Evidence.PROVED:
        assert not wrong, f"{prop.name} is proved and violated"
        return "proved"
    if evidence is Evidence.VIOLATED:
        assert wrong, f"{prop.name} is said to be violated"
        assert trace_length(prop) == trace_length(truth)
        return "violated" if trace_length(prop) == 1 else "violated later"
    if evidence is Evidence.BOUNDED:
        assert prop.verdict.depth is not None
        assert not wrong or (trace_length(truth) or 0) > prop.verdict.depth, f"{prop.name} is violated"
        return "bounded"
    assert evidence is Evidence.UNKNOWN
    return "unknown"


def attempts(model: Model[Any], truth: Result) -> list[Result]:
    """Prove with each method. Bounded checking also runs on the properties that no initial state violates."""
    early = {prop.name for prop in truth.violated if trace_length(prop) == 1}
    later = [prop.name for prop in truth.properties if prop.name not in early and prop.kind != "sometimes"]
    results = [
        prove_blindly(model, "induction", query_timeout_s=5.0),
        prove_blindly(model, "k-induction", 3, query_timeout_s=5.0),
        prove_blindly(model, "bmc", DEPTH, query_timeout_s=5.0),
    ]
    if later:
        results.append(prove_blindly(model, "bmc", DEPTH, properties=later, query_timeout_s=5.0))
    return results


def attempt_proofs(model: Model[Any], truth: Result) -> list[Result]:
    """Return the proof attempts, or none if the model cannot be compiled."""
    try:
        compile_model(declare(model))
    except SpecError:
        return []
    return attempts(model, truth)


@pytest.mark.parametrize("begin", range(0, AT_ONCE + 50, AT_ONCE))
def test_no_verdict_contradicts_a_search(begin: int, tmp_path: Path) -> None:
    seen: Counter[str] = Counter()
    for seed in range(begin, begin + AT_ONCE):
        model = load(Maker(Chance.seeded(seed)).source(), tmp_path)
        truth = search_fully(model)
        if truth is None:
            continue
        for result in attempt_proofs(model, truth):
            for prop in result.properties:
                seen[assert_consistent(truth[prop.name], prop)] += 1
    assert min(seen[word] for word in ("proved", "violated", "violated later", "bounded")) >= 3, seen


def test_a_spec_that_raises_in_a_reachable_state_is_never_proved(tmp_path: Path) -> None:
    """If a search raises a SpecError, the proof raises one too, or is incomplete."""
    raised = 0
    for seed in range(30):
        model = load(Maker(Chance.seeded(seed)).source(), tmp_path)
        truth = outcome(lambda model=model: check(model, engine="python", symmetry=False, max_states=300))
        if isinstance(truth, SpecError):
            raised += 1
            attempt = outcome(lambda model=model: prove_blindly(model, "k-induction", 2, query_timeout_s=5.0))
            assert isinstance(attempt, SpecError) or attempt.verdict.evidence is not Evidence.PROVED, truth
    assert raised >= 2


def outcome(work: Callable[..., Result]) -> Result | SpecError:
    """Return the result, or the SpecError that was raised."""
    try:
        return work()
    except SpecError as error:
        return error
