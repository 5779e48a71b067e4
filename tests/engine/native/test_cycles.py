"""The C search for fair lassos, checked against the Python search and against the semantics of LTL."""

import random
import subprocess
import threading
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from checker.engine.native.cycles import search as cycles
from checker.engine.native.cycles.search import find
from checker.engine.search.system import OutOfBudget
from checker.engine.temporal.automaton import ANYTHING, Automaton, Edge, automaton_of
from checker.engine.temporal.graph import Constraint
from checker.engine.temporal.graph import Path as Lasso
from checker.engine.temporal.normal_form import FALSE, TRUE, Bit, Next, Normal, both, release, until
from checker.lang.errors import InternalError, SpecError
from tests.engine.native.lassos import (
    PLENTY,
    Steps,
    graph,
    no_poll,
    random_fairness,
    random_formula,
    random_graph,
    search,
    view,
    wrong,
)

WEAK_0, STRONG_0 = Constraint("weak", 0), Constraint("strong", 0)


def atom(number: int) -> Normal:
    """The formula that an atom holds in the current state."""
    return Bit("atom", number, True)


def infinitely_often(formula: Normal) -> Normal:
    """The formula that `formula` holds infinitely often."""
    return release(FALSE, until(TRUE, formula))


def ring(states: int, marks: int = 1) -> Steps:
    """The steps of a cycle through all states."""
    return [[((state + 1) % states, marks)] for state in range(states)]


# -- against the Python search and the oracle -----------------------------------------------------


@settings(max_examples=800, deadline=None, suppress_health_check=list(HealthCheck))
@given(st.integers(1, 9), st.integers(0, 4), st.integers(0, 2**32))
def test_finds_a_lasso_exactly_if_one_exists(states: int, depth: int, seed: int) -> None:
    """Both searches agree on existence, and the oracle accepts the lassos of both."""
    chance = random.Random(seed)
    made = random_graph(chance, states)
    formula, fair = random_formula(chance, depth), random_fairness(chance)
    automaton = automaton_of(formula)
    found, listed = search(made, automaton, fair), made.find(automaton, fair)
    assert (found is None) == (listed is None)
    for path in (found, listed):
        assert path is None or wrong(path, made, formula, fair) == ""


def test_lassos_are_rarely_longer_than_those_of_the_python_search() -> None:
    """They are shorter in total, and never more than three states longer."""
    ours, theirs, longest = 0, 0, 0
    for seed in range(400):
        rng = random.Random(seed)
        state_graph, automaton = random_graph(rng, 9), automaton_of(random_formula(rng, 3))
        fair = random_fairness(rng)
        result, listed = search(state_graph, automaton, fair), state_graph.find(automaton, fair)
        if result is not None and listed is not None:
            ours, theirs = ours + len(result.states), theirs + len(listed.states)
            longest = max(longest, len(result.states) - len(listed.states))
    assert ours < theirs
    assert longest <= 3


# -- stopping -------------------------------------------------------------------------------------


def test_a_behaviour_may_stutter_in_the_initial_state() -> None:
    """Without fairness nothing forces the first step."""
    assert search(graph(ring(3)), ANYTHING) == Lasso((0,), (), 0)


@pytest.mark.parametrize("fair", [WEAK_0, STRONG_0])
def test_fairness_forbids_stuttering_while_a_step_is_enabled(fair: Constraint) -> None:
    """The behaviour continues until nothing is enabled."""
    state_graph = graph([[(1, 1)], [(2, 1)], []])
    assert search(state_graph, ANYTHING, [fair]) == Lasso((0, 1, 2), (1, 1), 2)


def test_an_enabled_step_without_an_edge_still_forbids_stuttering() -> None:
    """A step that leaves the boundary is always enabled and never taken."""
    assert search(graph([[]], enabled=[1]), ANYTHING, [WEAK_0]) is None


def test_stutters_only_where_the_automaton_accepts_infinite_stuttering() -> None:
    """Stuttering cannot satisfy a formula that requires a step to be taken or an atom to change."""
    state_graph = graph([[(1, 1)], []], atoms=[0, 1])
    assert search(state_graph, automaton_of(infinitely_often(Bit("taken", 0, True)))) is None
    assert search(state_graph, automaton_of(both(Next(atom(0)), Bit("taken", 0, False)))) is None
    assert search(state_graph, automaton_of(Next(atom(0)))) == Lasso((0, 1), (1,), 1)
    both_ways = both(infinitely_often(atom(0)), infinitely_often(Bit("atom", 1, False)))
    assert search(state_graph, automaton_of(both_ways)) == Lasso((0, 1), (1,), 1)


def test_stuttering_can_pass_through_several_automaton_states() -> None:
    edges = (
        (Edge(frozenset(), 1, 0),),
        (Edge(frozenset(), 2, 1),),
        (Edge(frozenset(), 1, 2), Edge(frozenset({Bit("atom", 0, True)}), 2, 3)),
    )
    assert search(graph([[]]), Automaton(edges, 2)) == Lasso((0,), (), 0)
    dead = (*edges[:2], (Edge(frozenset(), 2, 1), Edge(frozenset({Bit("atom", 0, True)}), 2, 3)))
    assert search(graph([[]]), Automaton(dead, 2)) is None


# -- cycles ---------------------------------------------------------------------------------------


def test_the_loop_visits_every_acceptance_set() -> None:
    """Three atoms that hold in different states must each hold infinitely often."""
    state_graph = graph(ring(6, 0), atoms=[0, 1, 0, 2, 0, 4])
    formula = both(*(infinitely_often(atom(number)) for number in range(3)))
    result = search(state_graph, automaton_of(formula))
    assert result is not None
    assert (wrong(result, state_graph, formula, []), len(result.states), result.stops) == ("", 7, False)
    missing = graph(ring(6, 0), atoms=[0, 1, 0, 2, 0, 0])
    assert search(missing, automaton_of(formula)) is None


def test_weak_fairness_is_satisfied_where_the_step_is_disabled() -> None:
    """A loop must take a step that is continuously enabled, but not one that is sometimes disabled."""
    forever = infinitely_often(Bit("taken", 1, True))
    steps = [[(1, 2)], [(0, 2)]]
    assert search(graph(steps, enabled=[3, 2]), automaton_of(forever), [WEAK_0]) is not None
    assert search(graph(steps, enabled=[3, 3]), automaton_of(forever), [WEAK_0]) is None
    assert search(graph(steps, enabled=[3, 2]), automaton_of(forever), [STRONG_0]) is None


def cascade(states: int, fair_from: int) -> tuple[Steps, list[int]]:
    """A bidirectional chain in which each state becomes unfair once its predecessor is removed.

    Mark n is enabled only in state n, and only the step from state n - 1 to state n carries it.
    """
    steps: list[list[tuple[int, int]]] = [[] for _ in range(states)]
    for state in range(states - 1):
        steps[state].append((state + 1, 1 << state + 1))
        steps[state + 1].append((state, 0))
    return steps, [1 << state if state < fair_from else 0 for state in range(states)]


@pytest.mark.parametrize("fair_from", [2, 3, 70, 199])
def test_strong_fairness_splits_components_repeatedly(fair_from: int) -> None:
    """States are removed one by one until the remaining component is fair."""
    steps, enabled = cascade(201, fair_from)
    state_graph = graph(steps, enabled=enabled)
    fair = [Constraint("strong", number) for number in range(201)]
    moving = Automaton(((Edge(frozenset(), 0, 0), Edge(frozenset({Bit("atom", 0, True)}), 0, 1)),), 1)
    state_graph.atoms = [1] * 200 + [0]
    result = search(state_graph, moving, fair, mark_words=4)
    assert result is not None
    assert result.loop == fair_from
    assert wrong(result, state_graph, None, fair) == ""


def test_strong_fairness_can_remove_every_state() -> None:
    """Only stuttering remains, and that is unfair too."""
    steps, enabled = cascade(200, 200)
    fair = [Constraint("strong", number) for number in range(200)]
    assert search(graph(steps, enabled=enabled), ANYTHING, fair, mark_words=4) is None


def test_a_pruned_component_may_split_into_several() -> None:
    """Two cycles meet in an unfair state, and only the farther one satisfies the other constraint."""
    steps = [[(1, 0)], [(2, 0), (3, 0)], [(1, 0), (5, 2)], [(4, 0)], [(3, 4), (1, 0)], [(2, 2)]]
    state_graph = graph(steps, enabled=[0, 1, 2 | 8, 4, 4, 2])
    fair = [Constraint("strong", 0), Constraint("strong", 3), Constraint("weak", 2), Constraint("weak", 1)]
    result = search(state_graph, ANYTHING, fair)
    assert result == Lasso((0,), (), 0)
    busy = automaton_of(infinitely_often(Bit("enabled", 2, True)))
    result = search(state_graph, busy, fair)
    assert result is not None
    assert set(result.states[result.loop :]) == {3, 4}
    assert wrong(result, state_graph, None, fair) == ""


def test_hundreds_of_constraints_make_one_loop() -> None:
    """Each of 300 steps is strongly or weakly fair and enabled everywhere, so the loop takes all."""
    count = 300
    everything = (1 << count) - 1
    steps = [[((state + 1) % count, 1 << state), ((state + 7) % count, 0)] for state in range(count)]
    state_graph = graph(steps, enabled=[everything] * count)
    fair = [Constraint("weak" if number % 2 else "strong", number) for number in range(count)]
    result = search(state_graph, ANYTHING, fair, mark_words=5)
    assert result is not None
    assert wrong(result, state_graph, None, fair) == ""
    assert {marks.bit_length() - 1 for marks in result.marks} >= set(range(count))
    state_graph.steps[299] = ((0, 0),)
    assert search(state_graph, ANYTHING, fair, mark_words=5) is None


def test_marks_beyond_64_are_distinguished() -> None:
    """Mark 70 must not alias mark 6, in guards or in fairness constraints."""
    state_graph = graph([[(1, 1 << 70)], [(0, 1 << 6)]])
    for mark, other in ((70, 6), (6, 70)):
        only = release(FALSE, both(Bit("enabled", mark, True), Bit("taken", mark, True)))
        assert search(state_graph, automaton_of(only), mark_words=2) is None
        now = both(Bit("enabled", mark, True), Bit("taken", mark, True), Bit("taken", other, False))
        assert (search(state_graph, automaton_of(now), mark_words=2) is None) == (mark == 6)
    assert search(state_graph, ANYTHING, [Constraint("weak", 70)], mark_words=2) == Lasso(
        (0, 1), (1 << 70,), 1
    )
    both_fair = [Constraint("weak", 70), Constraint("strong", 6)]
    result = search(state_graph, ANYTHING, both_fair, mark_words=2)
    assert result == Lasso((0, 1, 0), (1 << 70, 1 << 6), 0)


# -- the choice of a lasso ------------------------------------------------------------------------


def test_a_lasso_may_start_in_any_initial_state() -> None:
    """If several initial states have a lasso, the first is chosen."""
    state_graph = graph([[], [(2, 0)], []], atoms=[0, 0, 1], initial=[0, 1])
    assert search(state_graph, automaton_of(Next(atom(0)))) == Lasso((1, 2), (0,), 1)
    assert search(state_graph, automaton_of(Bit("atom", 0, False))) == Lasso((0,), (), 0)


def test_a_longer_stem_is_taken_where_its_loop_is_shorter() -> None:
    """A cycle of twenty states starts in the initial state, and a cycle of two starts one step later."""
    steps = [list(outgoing) for outgoing in ring(20)]
    steps[0].append((20, 1))
    steps += [[(21, 1)], [(20, 1)]]
    result = search(graph(steps), ANYTHING, [WEAK_0])
    assert result == Lasso((0, 20, 21, 20), (1, 1, 1), 1)


def test_a_shorter_loop_is_not_chosen_if_the_whole_lasso_is_longer() -> None:
    """A cycle of four at the start beats a cycle of two, or a terminal state, several steps away."""
    steps = [[(1, 1), (4, 1)], [(2, 1)], [(3, 1)], [(0, 1)]]
    steps += [[(5, 1)], [(6, 1)], [(7, 1)], [(8, 1)], [(9, 1)], [(10, 1)], [(9, 1)]]
    near = Lasso((0, 1, 2, 3, 0), (1, 1, 1, 1), 0)
    assert search(graph(steps), ANYTHING, [WEAK_0]) == near
    assert search(graph([*steps[:8], [], [], []]), ANYTHING, [WEAK_0]) == near


def test_a_self_loop_counts_as_a_cycle() -> None:
    state_graph = graph([[(1, 1)], [(1, 1)]])
    assert search(state_graph, ANYTHING, [WEAK_0]) == Lasso((0, 1, 1), (1, 1), 1)


def test_stuttering_is_preferred_to_a_loop_of_equal_length() -> None:
    """The choice is between a cycle of two steps and two steps to a terminal state."""
    steps = [[(1, 1), (2, 1)], [(0, 1)], [(3, 1)], []]
    assert search(graph(steps), ANYTHING, [WEAK_0]) == Lasso((0, 2, 3), (1, 1), 2)


def test_the_search_is_deterministic() -> None:
    for seed in range(50):
        state_graph = random_graph(random.Random(seed), 30)
        fair = random_fairness(random.Random(seed))
        assert search(state_graph, ANYTHING, fair) == search(state_graph, ANYTHING, fair)


# -- edge cases and limits ------------------------------------------------------------------------


def test_a_graph_without_states_has_no_lasso() -> None:
    """Neither has a graph without initial states."""
    assert search(graph([], initial=[]), ANYTHING) is None
    assert search(graph(ring(3), initial=[]), ANYTHING) is None


def test_an_automaton_that_accepts_nothing_finds_nothing() -> None:
    assert search(graph(ring(3)), automaton_of(FALSE)) is None


def test_a_deep_graph_does_not_overflow_the_stack() -> None:
    """A chain of 300,000 states that ends in a loop, and a ring as long."""
    deep = [[(state + 1, 1)] for state in range(300_000)] + [[(299_999, 1)]]
    result = search(graph(deep), ANYTHING, [WEAK_0])
    assert result is not None
    assert (result.loop, len(result.states)) == (299_999, 300_002)
    long = search(graph(ring(300_000)), ANYTHING, [WEAK_0])
    assert long is not None
    assert (long.loop, len(long.states)) == (0, 300_001)


def test_a_large_automaton_costs_memory_only_where_it_is_reached() -> None:
    """The product has 12 million possible nodes, which would take 50 MB. Few are reachable, so 6 MB is enough."""
    edges = tuple((Edge(frozenset(), min(index + 1, 199), 0),) for index in range(2000))
    state_graph = view(graph(ring(6000)))
    lasso = find(state_graph, Automaton(edges, 0), [WEAK_0], memory_bytes=6_000_000, poll=no_poll)
    assert lasso is not None
    assert (lasso.loop, len(lasso.states)) == (199, 6200)
    deep = tuple((Edge(frozenset(), min(index + 1, 1999), 0),) for index in range(2000))
    with pytest.raises(OutOfBudget):
        find(state_graph, Automaton(deep, 0), [WEAK_0], memory_bytes=6_000_000, poll=no_poll)


def test_any_memory_budget_gives_the_right_answer_or_runs_out() -> None:
    """Small budgets run out and large ones suffice. The message quotes the overall budget."""
    fair = [Constraint("strong", number) for number in range(64)]
    steps = [[((state + 1) % 3000, 1 << state % 64), (state * 7 % 2999, 1)] for state in range(3000)]
    state_graph = view(graph(steps))
    right = find(state_graph, ANYTHING, fair, memory_bytes=PLENTY, poll=no_poll)
    assert right is not None
    outcomes = []
    for budget in (int(1.3**exponent) for exponent in range(60)):
        try:
            assert find(state_graph, ANYTHING, fair, memory_bytes=budget, poll=no_poll) == right
            outcomes.append(True)
        except OutOfBudget:
            outcomes.append(False)
    assert outcomes == sorted(outcomes)
    assert len(set(outcomes)) == 2
    with pytest.raises(OutOfBudget, match="the memory budget of 3 GiB ran out"):
        find(state_graph, ANYTHING, fair, memory_bytes=1000, limit_bytes=3 << 30, poll=no_poll)


def test_more_than_64_acceptance_sets_are_refused() -> None:

    def with_sets(sets: int) -> Automaton:
        return Automaton(((Edge(frozenset(), 0, (1 << sets) - 1),),), sets)

    assert search(graph([[]]), with_sets(64)) == Lasso((0,), (), 0)
    with pytest.raises(SpecError, match="65 acceptance sets"):
        search(graph([[]]), with_sets(65))


def test_an_out_of_range_bit_is_an_internal_error() -> None:
    """Such a guard or constraint would read out of bounds."""
    with pytest.raises(InternalError, match="bit 64"):
        search(graph([[]]), ANYTHING, [Constraint("weak", 64)])
    for kind in ("atom", "enabled", "taken"):
        with pytest.raises(InternalError, match="bit 64"):
            search(graph([[]]), automaton_of(Bit(kind, 64, False)))


@pytest.mark.parametrize("error", [OutOfBudget("time is over"), KeyboardInterrupt()])
def test_an_exception_from_poll_ends_the_search(error: BaseException) -> None:
    """A long search stops promptly, and its thread exits."""
    steps, enabled = cascade(4096, 4096)
    fair = [Constraint("strong", number) for number in range(4096)]
    state_graph = view(graph(steps, enabled=enabled), mark_words=64)
    polled: list[None] = []

    def poll() -> None:
        polled.append(None)
        if len(polled) == 3:
            raise error

    with pytest.raises(type(error)):
        find(state_graph, ANYTHING, fair, memory_bytes=PLENTY, poll=poll)
    assert len(polled) == 3
    assert "cycles" not in {thread.name for thread in threading.enumerate()}


# -- the C itself ---------------------------------------------------------------------------------


def test_compiles_without_a_warning(tmp_path: Path) -> None:
    flags = ["-std=c23", "-O2", "-Wall", "-Wextra", "-Wno-unused-parameter", "-Werror", "-shared", "-fPIC"]
    result = subprocess.run(
        ["cc", *flags, str(cycles.SOURCES / "cycles.c"), "-o", str(tmp_path / "out.so")],
        capture_output=True,
        text=True,
    )
    assert (result.returncode, result.stderr) == (0, "")
