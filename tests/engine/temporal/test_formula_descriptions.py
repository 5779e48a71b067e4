"""How reports describe formulas: titles, explanations, error locations and notes on symmetry."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import quorate

from checker.engine.temporal.titles import formula_title, steps_title
from checker.lang import (
    Formula,
    Map,
    Model,
    Size,
    Sort,
    action,
    all_of,
    eventually,
    eventually_always,
    evolve,
    fairness,
    frozen,
    infinitely_often,
    initial,
    strongly_fair,
    taken,
    temporal,
    weakly_fair,
)
from checker.lang.errors import SpecError
from tests.engine.temporal.engines import ENGINES, run
from tests.engine.temporal.engines import temporal as judged
from tests.engine.temporal.test_errors import Count, Counting, expect_error, with_property

each_engine = pytest.mark.parametrize("engine", ENGINES)


# -- titles ----------------------------------------------------------------------------------------


def test_a_constant_lambda_is_shown_in_full() -> None:
    """`True` alone would be read as a formula."""
    assert formula_title(eventually(lambda s: True)) == "eventually(lambda s: True)"


def test_a_where_that_is_always_true_is_omitted() -> None:
    assert steps_title(taken(Counting.adds, where=lambda s, t: True)) == "adds"
    assert steps_title(taken(where=lambda s, after: True)) == "any step"
    assert steps_title(taken(where=lambda s: s.n == 1)) == "any step where s.n == 1"


def test_a_predicate_with_the_wrong_arity_is_shown_with_its_parameters() -> None:
    error = expect_error(with_property(lambda m: eventually(lambda s, t: True)))
    assert error.problem.what == "`lambda s, t: True` does not take one state"


# -- predicates that return no bool ----------------------------------------------------------------


def is_high(s: Count) -> Any:
    """Returns a non-bool when `s.n` is 1."""
    if s.n == 1:
        return 3
    return s.n == 2


def is_high_too(self: Any, s: Count) -> Any:
    """Like `is_high`, but used as a method."""
    return 4 if s.n else False


NO_BOOL: dict[str, Callable[[Any], Any]] = {
    "a lambda": lambda m: eventually(lambda s: None),
    "a lambda, later": lambda m: eventually(lambda s: None if s.n else False),
    "a function": lambda m: eventually(is_high),
    "a method": lambda m: eventually(m.is_high),
    "a where": lambda m: infinitely_often(taken(m.sets, where=lambda s, to: to)),
}


@pytest.mark.parametrize("description", NO_BOOL)
def test_a_non_bool_result_is_located_in_the_spec(description: str) -> None:
    """The location is the body of a lambda, or the `return` that was executed."""
    error = expect_error(with_property(NO_BOOL[description], is_high=is_high_too))
    location = error.problem.at
    assert location is not None
    lines = Path(__file__).read_text().splitlines()
    expected = {
        "a lambda": "None",
        "a lambda, later": "None if s.n else False",
        "a function": "3",
        "a method": "return 4 if s.n else False",
        "a where": "to",
    }
    assert error.problem.code == "property/not-a-bool"
    assert (
        Path(location.file).name,
        lines[location.line - 1][location.column - 1 : (location.end or 0) - 1],
    ) == (
        "test_formula_descriptions.py",
        expected[description],
    )


@pytest.mark.parametrize("description", ["a lambda", "a lambda, later", "a where"])
def test_both_engines_report_the_same_location(description: str) -> None:
    """The compiler rejects the type and CPython the first value, but both point at the expression."""
    locations = []
    for engine in ENGINES:
        with pytest.raises(SpecError) as caught:
            quorate.check(with_property(NO_BOOL[description]), engine=engine, deadlock=False)  # type: ignore[arg-type]
        locations.append(caught.value.problem.at)
    assert len(locations) == 2
    assert locations[0] == locations[1]


# -- reasons ---------------------------------------------------------------------------------------


@each_engine
def test_a_stuttering_lasso_is_not_described_as_recurring(engine: str) -> None:
    model = with_property(lambda m: eventually_always(lambda s: s.n == 2))
    prop = judged(run(model, engine))["asked"]
    assert prop.trace is not None
    assert prop.trace.stops
    assert prop.why == ("`s.n == 2` never becomes permanently true: it is false in state 0, where it stops",)


def test_a_cyclic_lasso_is_described_as_recurring() -> None:
    """The offending state is in the loop."""
    model = with_property(lambda m: eventually_always(~taken(m.sets)))
    (explanation,) = judged(run(model))["asked"].why
    assert explanation.endswith(", which recurs infinitely often")


# -- notes on symmetry -----------------------------------------------------------------------------


class Cat(Sort, label="c"):
    """A cat that may sleep."""


@frozen
class Awake:
    """The cats that are awake."""

    awake: Map[Cat, bool]


@frozen
class Cats(Model[Awake]):
    """Cats fall asleep and wake up."""

    cats: Size[Cat] = 2

    @initial
    def asleep(self) -> Awake:
        return Awake(Map.fill(self.every(Cat), False))

    @action
    def turns(self, s: Awake, c: Cat) -> Awake:
        return evolve(s, awake=s.awake.set(c, not s.awake[c]))


@frozen
class NamedByAProperty(Cats):
    """A property names cats."""

    @temporal
    def wakes(self, c: Cat) -> Formula[Awake]:
        return eventually(lambda s: s.awake[c])


@frozen
class NamedByFairness(Cats):
    """Fairness of the model names cats."""

    @action(fair="weak", per="c")
    def turns(self, s: Awake, c: Cat) -> Awake:
        return evolve(s, awake=s.awake.set(c, not s.awake[c]))

    @temporal
    def one_wakes(self) -> Formula[Awake]:
        return eventually(lambda s: any(s.awake.values()))


@pytest.mark.parametrize(
    ("model", "who"),
    [
        (NamedByAProperty(), "the temporal property `wakes`, by `s.awake[c] (c = c1)`,"),
        (NamedByFairness(), "weak fairness of turns(c1)"),
    ],
    ids=lambda value: type(value).__name__,
)
@each_engine
def test_the_note_on_symmetry_names_what_distinguishes_members(
    model: Model[Any], who: str, engine: str
) -> None:
    """That is either the property or the fairness assumption."""
    (note,) = [note for note in run(model, engine).notes if note.startswith("no symmetry")]
    assert note.startswith(f"no symmetry over `Cat`: {who} tells its members apart")


# -- why a lasso is fair ---------------------------------------------------------------------------


@frozen
class EachCat(Cats):
    """Fairness for each cat, in several ways of saying which."""

    cats: Size[Cat] = 3

    @fairness
    def all_turn(self) -> Formula[Awake]:
        return all_of(*(one for c in self.every(Cat) for one in self.turning(c)))

    def turning(self, c: Cat) -> list[Formula[Awake]]:
        return [
            weakly_fair(self.turns, c),
            strongly_fair(self.turns, c=c),
            weakly_fair(taken(self.turns, where=lambda s: s.awake[c])),
        ]

    @temporal
    def all_stay_awake(self) -> Formula[Awake]:
        return eventually_always(lambda s: all(s.awake.values()))


def test_assumptions_that_differ_only_in_values_are_grouped() -> None:
    """The values may be positional arguments, keyword arguments, or variables that a `where` captures."""
    prop = judged(run(EachCat()))["all_stay_awake"]
    assert prop.trace is not None
    kinds: dict[str, int] = {}
    for assumption in prop.trace.fairness:
        kinds[assumption.kind] = kinds.get(assumption.kind, 0) + 1
    assert kinds == {
        "weak fairness of turns(c)": 3,
        "strong fairness of turns(c)": 3,
        "weak fairness of turns where s.awake[c]": 3,
    }
