"""A default check of a cluster always ends, claims only what a stage has covered, and is the same on any number of cores."""

import os
import time
from dataclasses import dataclass
from math import inf
from typing import Annotated

import pytest
import quorate
from attrs import evolve
from quorate import (
    BaseNode,
    Between,
    Cluster,
    Durable,
    Given,
    NodeId,
    SpecError,
    System,
    SystemState,
    always,
    final,
    frozen,
    on_message,
    on_request,
    on_timer,
    sometimes,
    subset_of,
)

from checker.checking import engines
from checker.checking.plan import background, budgets, cluster_stages, network_recheck, recheck
from checker.checking.plan.first_search import estimate_states
from checker.checking.plan.further_instances import follow, list_further
from checker.checking.unbounded import check_unbounded
from checker.engine.native.engine import NativeSearch
from checker.engine.search.budget import out_of_states
from checker.engine.search.options import CheckOptions
from checker.library.constants import instantiate
from checker.report.larger import describe_coverage, suggest_command
from checker.result.diagnostics import WarningCode
from tests.one_search import check


@dataclass(frozen=True)
class Stand: ...


@dataclass(frozen=True)
class Ask: ...


@dataclass(frozen=True)
class Grant: ...


class Voter(BaseNode):
    has_voted: bool = False
    votes: set[NodeId] = set()
    has_won: bool = False

    @on_request
    def stand(self, request: Stand) -> None:
        if not self.has_voted:
            self.has_voted, self.votes = True, {self.me}
            self.broadcast(Ask())

    @on_message
    def vote(self, m: Ask, candidate: NodeId) -> None:
        if not self.has_voted:
            self.has_voted = True
            self.send(candidate, Grant())

    @on_message
    def count(self, m: Grant, voter: NodeId) -> None:
        self.votes.add(voter)
        self.has_won = self.is_majority(self.votes)


State = SystemState[Voter]


@frozen
class Election(System[Voter]):
    lossy: bool = True
    requests: int = 3

    @always
    def one_winner(self, w: State) -> bool:
        return sum(node.has_won for node in w.nodes.values()) <= 1

    @sometimes
    def someone_wins(self, w: State) -> bool:
        return any(node.has_won for node in w.nodes.values())

    @final
    def may_rest(self, w: State) -> bool:
        return True


@frozen
class Forgetful(Election):
    crashes: int = 1


@frozen
class ReadsNetwork(Election):
    @always
    def few_messages(self, w: State) -> bool:
        return len(w.in_flight) < 99


@frozen
class Unreachable(Election):
    @sometimes
    def all_win(self, w: State) -> bool:
        return all(node.has_won for node in w.nodes.values())


@frozen
class Stuck(Election):
    @final
    def may_rest(self, w: State) -> bool:
        return not any(node.has_won for node in w.nodes.values()) or self.requests > 1


@pytest.fixture(autouse=True)
def small_budgets(monkeypatch):
    """The first search stops after a few dozen states, and nothing is compiled."""
    monkeypatch.setattr(engines, "_search_natively_if_possible", engines._search_slowly)
    for name, value in {"FIRST_STATES": 25, "PYTHON_COST": 1, "STEPS": 200, "BRIEF_STEPS": 100}.items():
        monkeypatch.setattr(budgets, name, value)


@pytest.fixture
def small_budget(monkeypatch):
    monkeypatch.setattr(budgets, "REACHABLE_STATES", 25)
    monkeypatch.setattr(budgets, "OPTIONAL_STATES", 25)


def test_a_search_that_is_within_reach_keeps_its_counts(monkeypatch):
    monkeypatch.setattr(budgets, "FIRST_STATES", 45)
    result = check(Election(), larger_bounds=["max_in_flight"])
    assert (result.exit_code, result.warnings) == (0, ())
    assert result.states == check(Election()).states
    assert result.states.distinct > budgets.FIRST_STATES


def test_only_a_search_that_safety_needs_goes_on_for_long(monkeypatch):
    monkeypatch.setattr(budgets, "FIRST_STATES", 45)
    monkeypatch.setattr(budgets, "OPTIONAL_STATES", 45)
    decided, needed = (check(x, larger_bounds=["max_in_flight"]) for x in (Election(), ReadsNetwork()))
    assert (decided.exit_code, decided.cluster.in_flight) == (0, None)
    assert (needed.exit_code, needed.states) == (0, check(ReadsNetwork()).states)


@pytest.mark.usefixtures("small_budget")
def test_safety_on_an_unbounded_network_is_a_pass_that_names_the_instance_for_deadlock():
    result = check(Election(), larger_bounds=True)
    assert result.exit_code == 0
    assert [prop.name for prop in result.properties] == ["one_winner", "someone_wins"]
    [warning] = result.warnings
    assert warning.code is WarningCode.SMALLER_INSTANCE
    assert "`deadlock_freedom` was checked only with requests=1" in warning
    assert "max_in_flight=4: not finished for deadlock_freedom" in describe_coverage(result)
    assert "max_in_flight=4: holds" not in describe_coverage(result)


@pytest.mark.usefixtures("small_budget")
@pytest.mark.parametrize("model", [ReadsNetwork(), Election(fifo=True)], ids=["property", "network"])
def test_without_an_exhaustive_search_the_advice_is_a_command_that_finishes(model):
    result = check(model, larger_bounds=True)
    assert result.exit_code == 3
    [(label, command)] = suggest_command(result, ["spec"])
    constants = dict(result.larger_bounds[-1].constants)
    assert (label, "-c requests=1" in command) == ("This finishes", True)
    assert check(evolve(model, **constants)).exit_code == 0


@pytest.mark.usefixtures("small_budget")
def test_a_situation_that_is_never_reached_is_no_pass():
    assert check(Unreachable(), larger_bounds=True).exit_code != 0


@pytest.mark.usefixtures("small_budget")
def test_a_deadlock_in_the_smaller_instance_is_neither_a_pass_nor_a_violation():
    result = check(Stuck(), larger_bounds=True)
    assert (result.exit_code, result.refuted) == (3, ())
    assert any("`deadlock_freedom` is violated with requests=1" in warning for warning in result.warnings)


@pytest.mark.usefixtures("small_budget")
def test_a_named_property_does_not_pass_by_a_smaller_instance():
    assert check(Election(), larger_bounds=True, properties=["one_winner", "deadlock_freedom"]).exit_code == 3


class Persistent(Voter):
    def start(self) -> None:
        self.set_timer("ask")

    @on_timer
    def ask(self) -> None:
        self.set_timer("ask")


@frozen
class Restless(Election, System[Persistent]):
    @final
    def may_rest(self, w: State) -> bool:
        return False


class Retiring(Persistent):
    @on_timer
    def ask(self) -> None:
        if not self.has_voted:
            self.set_timer("ask")


@frozen
class Retires(Restless, System[Retiring]): ...


@frozen
class Paused(Restless):
    def may_fire(self, w: State, node: NodeId, timer: str) -> bool:
        return not w.nodes[node].has_voted


@frozen
class Halts(Restless):
    crashes: int = 3
    restarts: bool = False

    @always
    def one_winner(self, w: State) -> bool:
        return True


@frozen
class NeverBoots(Restless):
    nodes: int = 1

    def boots(self, lost: frozenset[Given[NodeId]] = subset_of(Cluster.first_sends)) -> State:
        return quorate.evolve(super().boots(lost), down=self.every(NodeId))


def test_a_node_that_is_down_cannot_restart_in_a_model_without_crashes():
    options = CheckOptions(properties=["one_winner"], unbounded_network=True)
    assert check_unbounded(Restless(nodes=1), options).is_deadlock_free
    assert not check_unbounded(NeverBoots(), options).is_deadlock_free


@pytest.mark.usefixtures("small_budget")
def test_an_unbounded_network_has_no_deadlock_if_a_node_can_always_act():
    result = check(Restless(), larger_bounds=["max_in_flight"])
    assert (result.exit_code, result.warnings, result.cluster.in_flight) == (0, (), None)
    assert result["deadlock_freedom"].holds


@pytest.mark.usefixtures("small_budget")
@pytest.mark.parametrize("cls", [Retires, Paused, Halts])
def test_an_unbounded_network_hides_no_deadlock(cls):
    assert check(cls()).refuted == ("deadlock_freedom",)
    result = check(cls(), larger_bounds=["max_in_flight"])
    assert not any(prop.holds for prop in result.properties if prop.kind == "deadlock")


def test_the_first_raised_bound_that_is_too_large_ends_the_series(monkeypatch):
    def count_unfinished():
        result = check(Restless(), larger_bounds=True)
        return sum(x.unbounded and x.outcome == "not finished" for x in result.larger_bounds)

    monkeypatch.setattr(network_recheck._NetworkRecheck, "_record", record_unfinished)
    monkeypatch.setattr(cluster_stages, "first_round", lambda _: [(("requests", n),) for n in (4, 5)])
    monkeypatch.setattr(budgets, "RAISED_EFFORT", 10**6)
    monkeypatch.setattr(budgets, "MIN_EFFORT", 10**6)
    monkeypatch.setattr(network_recheck, "MIN_EFFORT", 10**6)
    assert count_unfinished() == 2
    monkeypatch.setattr(network_recheck, "MIN_EFFORT", 1)
    assert count_unfinished() == 1


def record_unfinished(recheck, larger, result, record=network_recheck._NetworkRecheck._record):
    record(recheck, larger, evolve(result, stopped=out_of_states(1)) if larger else result)


def test_a_native_search_continues_in_place(monkeypatch):
    searches, run = [], NativeSearch.run
    monkeypatch.setattr(engines, "_search_natively_if_possible", engines._search_natively)
    monkeypatch.setattr(engines, "TRIAL_STATES", 5)
    monkeypatch.setattr(NativeSearch, "run", lambda search: searches.append(None) or run(search))
    monkeypatch.setattr(budgets, "FIRST_STATES", 45)
    result = check(ReadsNetwork(), larger_bounds=[])
    assert result.states.distinct > budgets.FIRST_STATES
    assert (result.exit_code, len(searches)) == (0, 1)
    assert result.states == check(ReadsNetwork(), engine="python").states


class Rebooter(Voter):
    boots: Durable[Annotated[int, Between(0, 3)]] = 0

    def start(self) -> None:
        self.boots = min(3, self.boots + 1)


@frozen
class Reboots(System[Rebooter]):
    lossy: bool = True
    crashes: int = 1

    @always
    def few_votes(self, w: SystemState[Rebooter]) -> bool:
        return all(len(node.votes) <= 3 for node in w.nodes.values())

    @sometimes
    def crashes_twice(self, w: SystemState[Rebooter]) -> bool:
        return any(node.boots == 3 for node in w.nodes.values())


@pytest.mark.usefixtures("small_budget")
def test_a_witness_has_no_more_crashes_than_the_model_allows():
    result = check(Reboots(), larger_bounds=["max_in_flight"])
    assert result.exit_code != 0
    assert not any(prop.holds for prop in result.properties if prop.kind == "sometimes")


class Ticker(Voter):
    ticks: int = 0

    def start(self) -> None:
        self.set_timer("tick")

    @on_timer
    def tick(self) -> None:
        self.ticks += 1
        self.set_timer("tick")


@frozen
class Ticking(Election, System[Ticker]):
    nodes: int = 2


@pytest.mark.usefixtures("small_budget")
def test_a_counter_without_a_bound_is_named(monkeypatch):
    monkeypatch.setattr(budgets, "CLAIMED_EFFORT", 1_000)
    result = check(Ticking(), larger_bounds=True)
    assert result.exit_code == 3
    assert any(warning.startswith("`ticks` keeps growing") for warning in result.warnings)


@pytest.mark.parametrize("stage", ["sample", "unbounded"])
def test_a_limit_on_states_does_not_prevent_the_other_stages(stage, monkeypatch):
    monkeypatch.setattr(cluster_stages, "can_simulate", lambda _: stage == "sample")
    monkeypatch.setattr(budgets, "STEPS", 4_000)
    result = check(Forgetful(), larger_bounds=True, max_states=3)
    assert result.refuted == ("one_winner",)
    assert getattr(result.larger_bounds[-1], stage)


def test_a_limit_on_states_keeps_a_pass_inconclusive():
    assert check(Election(), larger_bounds=True, max_states=3).exit_code == 3


def test_three_nodes_come_before_larger_bounds_on_two():
    result = check(Election(nodes=2), larger_bounds=["nodes", "requests", "max_in_flight"])
    searched_constants = [attempt.constants for attempt in result.larger_bounds if attempt.unbounded]
    assert searched_constants[:3] == [(), (("nodes", 3),), (("requests", 4),)]


@pytest.mark.usefixtures("small_budget")
@pytest.mark.parametrize("cls", [Election, Forgetful])
def test_the_result_is_the_same_in_child_processes(cls, monkeypatch):
    def run():
        passes = []
        token = recheck.on_passes.set(passes.append)
        result = check(cls(), larger_bounds=True, workers=2)
        recheck.on_passes.reset(token)
        traces = [prop.trace and prop.trace.steps for prop in result.violated]
        return result.exit_code, result.larger_bounds, result.notes, traces, passes

    monkeypatch.setattr(budgets, "FIRST_STATES", 600)  # only then does a trial run in Python
    monkeypatch.setattr(engines, "_is_worth_compiling", lambda *_: True)
    monkeypatch.setattr(budgets, "MIN_EFFORT", 30_000)
    baseline, children, fork = run(), [], os.fork
    monkeypatch.setattr(os, "fork", lambda: children.append(pid := fork()) or pid)
    token = background.owns_process.set(True)
    try:
        assert run() == baseline
    finally:
        background.owns_process.reset(token)
    assert len(children) == 3
    for pid in children:
        with pytest.raises(ProcessLookupError):
            os.kill(pid, 0)


def test_a_finding_in_a_child_ends_the_searches_that_it_makes_irrelevant():
    options = CheckOptions(workers=2, stopped=background.Stop(None))
    with (
        background.owning_process(True),
        background.Background(recheck.Check(Election(), options, {}, 0)) as jobs,
    ):
        jobs.start(lambda _: False, is_finding=bool)
        jobs.start(stage := lambda _: True, is_finding=bool)
        with jobs.preemptible():
            while not options.stopped():
                time.sleep(0.01)
        assert not options.stopped()
        assert jobs.take(stage)


def test_one_more_fault_comes_first_and_combinations_before_further_steps():
    order = []
    for instance in follow(
        list_further([{"crashes": 2}, {"crashes": 9}], {"nodes": [3, 4]}, {"seats": [2]}), 10
    ):
        order.append(dict(instance.limits))
        instance.states = None if instance.limits == {"crashes": 2} else 20
    assert order == [
        *({"crashes": 2}, {"nodes": 3}, {"seats": 2}),
        *({"crashes": 2, "nodes": 3}, {"nodes": 3, "seats": 2}),
        *({"crashes": 9}, {"nodes": 4}),
    ]


def test_without_an_estimate_a_series_continues_until_a_search_is_cut_off():
    searched_constants = []
    for instance in follow(list_further((), {"nodes": [4, 5, 6, 7]}, {})):
        searched_constants += [instance.limits["nodes"]] * instance.is_affordable
        instance.is_cut = instance.limits == {"nodes": 6}
    assert searched_constants == [4, 5, 6]


@pytest.mark.parametrize(
    ("levels", "least", "limit"),
    [
        ((1, 39, 436, 1326, 3504, 8790, 24948, 60258, 113445, 179418), 10**6, 10**7),  # it has 1.6 million
        ((1, 10, 100, 1000, 500, 100, 10), 1721, 2000),
        ([10**n for n in range(7)], 10**9, inf),
        ((1, 5), inf, inf),
    ],
)
def test_the_size_of_a_search_is_estimated_from_its_levels(levels, least, limit):
    assert least <= estimate_states(levels) <= limit


class Greeter(Voter):
    def start(self) -> None:
        self.broadcast(Ask())


@frozen
class Greeting(Election, System[Greeter]):
    lossy: bool = False
    requests: int = 0


@frozen
class NarrowGreeting(Greeting):
    max_in_flight: int = 4


def test_a_broadcast_at_the_start_gets_room_unless_the_capacity_is_declared():
    assert dict(check(Greeting(), properties=["deadlock_freedom"]).constants)["max_in_flight"] == 8
    assert instantiate(Greeting).max_in_flight == 8
    with pytest.raises(SpecError, match="max_in_flight"):
        check(NarrowGreeting())
    with pytest.raises(SpecError, match="max_in_flight"):
        check(Greeting(max_in_flight=2))
