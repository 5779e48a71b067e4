"""The simulation stage of `check`, `diff` and `mutate`: what it must find, and what it must not report."""

import json
from contextlib import suppress
from functools import cache
from itertools import count
from pathlib import Path
from typing import Annotated

import pytest
from click.testing import CliRunner
from quorate import Between, Cluster, Goal, NodeId, Size, evolve, frozen

from checker.checking.plan.larger_instances import bounds_among
from checker.checking.plan.simulation import Simulation
from checker.cli.app import group
from checker.engine.search.options import CheckOptions
from checker.engine.search.system import OutOfBudget
from checker.frontend.equivalence.same_code import SameCode
from checker.frontend.reader import declare_written
from checker.lang.errors import SpecError
from checker.lang.goals import list_applicable_goals
from checker.library.discovery import find, is_broken, library
from checker.report.text import render_brief
from checker.result.diagnostics import GAP_CODES, NoteCode, WarningCode
from checker.tools.diff.changed import list_changed_goals
from checker.tools.mutate.mutation_run import MutationRequest, mutate
from specs.consensus.paxos_register import PaxosRegister
from specs.consensus.raft import Raft
from specs.consensus.zab_refinements import SequentialSnapshotsRefinement
from specs.counters.tagged_counter import TaggedCounter
from specs.fault_tolerance.quorum_replicas import QuorumReplicas
from specs.reference.timestamp_store import ReferenceTimestampStore
from tests.checking.small_budgets import lower_budgets, skip_larger_searches
from tests.engine.simulation import epochs, unusual_clusters
from tests.one_search import check

FILE = epochs.__file__


@pytest.fixture
def small_budgets(monkeypatch):
    lower_budgets(monkeypatch)
    skip_larger_searches(monkeypatch)


def start(model, free=True, seed=0):
    names = [prop.name for prop in declare_written(model).properties]
    return Simulation(model, names, list_applicable_goals(model), CheckOptions(seed=seed), free)


@cache
def simulate(cls, steps=10_000):
    simulation = start(cls())
    return simulation, simulation.run(steps)


def codes(simulation):
    return [diagnostic.code for diagnostic in simulation.list_diagnostics()]


def quorate(*arguments):
    return CliRunner().invoke(group, [*map(str, arguments)])


@pytest.mark.parametrize(
    ("cls", "name", "least"),
    [
        (epochs.NeedsFourNodes, "epochs_are_unique", {"nodes": 4}),
        (epochs.ClaimsFourNodes, "epochs_are_unique", {"nodes": 4}),
        (epochs.NeedsSevenEpochs, "epochs_are_unique", {"max_epoch": 7}),
        (epochs.OnFifoLinks, "epochs_are_unique", {"max_epoch": 7}),
        (epochs.NeverRetries, "serves", {}),
        (epochs.StallsOnFifoLinks, "serves", {}),
        (epochs.NeedsEveryone, "serves", {"nodes": 3}),
    ],
)
def test_a_mistake_beyond_the_search_gets_a_short_trace(cls, name, least):
    assert check(cls())
    _, result = simulate(cls)
    assert [prop.name for prop in result.violated] == [name]
    assert len(result[name].trace.steps) < 30
    assert all(dict(result.constants)[constant] >= value for constant, value in least.items())
    assert dict(result.constants)["max_epoch"] <= 8


@pytest.mark.parametrize(
    "cls", [epochs.Epochs, epochs.ProvidedQuorum, epochs.SaysItNeedsEveryone, epochs.StopsAtItsBound]
)
def test_a_correct_protocol_passes_on_up_to_five_nodes(cls):
    simulation, result = simulate(cls)
    assert (result, codes(simulation)) == (None, [])
    assert {attempt.sample.nodes for attempt in simulation.list_attempts()} == {2, 3, 4, 5}
    assert all(simulation.list_goal_results())


@pytest.mark.parametrize(
    ("cls", "code", "text"),
    [
        (epochs.FixedQuorum, NoteCode.BEYOND_CLAIMS, "add @tolerates(nodes=4)"),
        (epochs.SurvivesOneCrash, NoteCode.BEYOND_CLAIMS, "beyond the crashes that the spec declares"),
        (epochs.FixedBound, WarningCode.BEHAVIOURS_ABANDONED, "exceeds a bound that cannot be raised"),
        (epochs.WrongLemma, WarningCode.BROKEN_PROOF, "the proof is broken: the lemma `epochs_stay_low`"),
        (epochs.NeverEnds, WarningCode.GOAL_NOT_CHECKED, "`serves` was not checked"),
    ],
)
@pytest.mark.usefixtures("small_budgets")
def test_a_finding_without_a_counterexample_is_still_reported(cls, code, text, monkeypatch):
    if cls is epochs.FixedQuorum:  # few steps would go to four nodes
        monkeypatch.setattr("checker.checking.plan.simulation.IN_PLACE_WEIGHTS", {4: 100})
    result = check(cls(), larger_bounds=True)
    assert result.exit_code == (3 if code in GAP_CODES else 0)
    assert any(note.code is code and text in note for note in result.notes)
    assert text in " ".join(render_brief(result).split())


@pytest.mark.parametrize(
    ("cls", "name"),
    [
        (unusual_clusters.Sensor, "few_ticks"),
        (unusual_clusters.RefusesPuts, "serves"),
        (unusual_clusters.Handshake, "serves"),
    ],
)
def test_an_unusual_spec_does_not_hide_its_mistake(cls, name):
    assert simulate(cls)[1].violated[0].name == name


@pytest.mark.parametrize(
    ("cls", "note"),
    [
        (unusual_clusters.Store, ""),
        (unusual_clusters.NamedNodes, ""),
        (unusual_clusters.Flood, ""),
        (unusual_clusters.Ticks, ""),
        (unusual_clusters.MostlyReads, ""),
        (unusual_clusters.TwoSlots, "beyond the crashes that the spec declares, the spec raises IndexError"),
        (unusual_clusters.Tolerant, ""),
    ],
)
def test_an_unusual_spec_raises_no_false_alarm(cls, note):
    simulation, result = simulate(cls, 2_000)
    assert result is None
    assert simulation.list_attempts()
    assert all(code is NoteCode.BEYOND_CLAIMS for code in codes(simulation))
    assert note in " ".join(simulation.list_diagnostics())


@frozen
class AtMostThreeNodes(epochs.NeedsFourNodes):
    nodes: Annotated[Size[NodeId], Between(2, 3)] = 2


def test_the_range_of_a_size_limits_the_simulated_clusters():
    simulation, result = simulate(AtMostThreeNodes, 2_000)
    assert result is None
    assert {attempt.sample.nodes for attempt in simulation.list_attempts()} == {2, 3}


def test_a_guard_that_a_type_names_is_a_bound():
    assert dict(simulate(epochs.GuardedSevenEpochs)[1].constants)["max_epoch"] == 7


def test_a_lower_bound_that_equals_the_upper_one_is_no_error():
    model = ReferenceTimestampStore(smallest_int=1, largest_int=1)
    assert bounds_among(model, ["smallest_int", "largest_int"]) == {"largest_int": 1}


def test_a_constant_that_a_node_stores_is_no_bound():
    assert bounds_among(epochs.JumpsToTheLastEpoch(), ["max_epoch"]) == {}


def test_a_goal_that_cannot_be_simulated_is_a_warning_and_is_undecided_if_selected():
    assert WarningCode.GOAL_NOT_CHECKED in [
        warning.code for warning in check(unusual_clusters.OwnDelivery(), larger_bounds=True).warnings
    ]
    assert check(unusual_clusters.OwnDelivery(), properties=["serves"]).exit_code == 3


def test_an_interrupt_ends_a_run():
    polls = count()
    simulation = Simulation(
        unusual_clusters.Flood(), [], {}, CheckOptions(stopped=lambda: next(polls) > 3), True
    )
    with suppress(OutOfBudget):
        simulation.run(10**9)
    assert sum(attempt.sample.steps for attempt in simulation.list_attempts()) < 1_000


def test_diff_notices_a_goal_that_is_weakened_indirectly():
    def define(**members):
        return frozen(type("Edited", (unusual_clusters.Store,), {"serves": None, **members}))

    def list_changed(old, new):
        return list_changed_goals(old, new, SameCode())

    converges, answers = Goal.converges(lambda self, node: self.view(node)), Goal.answers()
    original = define(agrees=converges, replies=answers, view=lambda self, node: node.is_full)
    assert list_changed(original, define(agrees=converges, replies=answers, view=original.view)) == []
    assert list_changed(original, define(replies=answers, agrees=converges, view=original.view)) == ["agrees"]
    assert list_changed(original, define(agrees=converges, replies=answers, view=lambda self, node: 0)) == [
        "agrees"
    ]


def test_a_constant_that_the_user_has_fixed_is_not_exceeded():
    simulation = start(epochs.NeedsSevenEpochs(), free=["nodes", "ids", "requests", "max_in_flight"])
    assert simulation.run(2_000) is None
    assert "max_epoch=7" in simulation.list_diagnostics()[0]
    simulation = start(epochs.NeedsFourNodes(), free=["max_epoch"])
    assert simulation.run(2_000) is None
    assert [attempt.sample.nodes for attempt in simulation.list_attempts()] == [2]


def test_an_exception_in_a_deep_state_is_an_error_with_its_trace():
    with pytest.raises(SpecError, match=r"(?s)IndexError.*Steps to this state.*-c max_epoch=8"):
        start(epochs.RaisesLate()).run(1_000)


def test_the_seed_decides_the_runs():
    def list_samples(seed):
        simulation = start(epochs.Epochs(), seed=seed)
        simulation.run(1_500)
        return [(attempt.sample.walks, attempt.sample.steps) for attempt in simulation.list_attempts()]

    assert list_samples(1) == list_samples(1) != list_samples(2)


@pytest.mark.usefixtures("small_budgets")
def test_the_report_says_whether_progress_was_checked():
    sampled = quorate("check", f"{FILE}:Epochs", "--no-cache")
    assert sampled.exit_code == 0
    assert "progress is sampled" in sampled.output.splitlines()[-1]
    unchecked = quorate("check", f"{FILE}:WithoutGoal", "--no-cache")
    assert unchecked.exit_code == 0
    assert "progress: not checked" in unchecked.output


@pytest.mark.usefixtures("small_budgets")
def test_a_goal_can_be_selected_and_turned_off():
    assert [prop.name for prop in check(epochs.NeverRetries(), properties=["serves"]).violated] == ["serves"]
    assert check(epochs.NeverRetries(), larger_bounds=True, temporal=False).goals == ()


@pytest.mark.parametrize(
    ("name", "text"), [("NeedsSevenEpochs", "epochs_are_unique"), ("NeverRetries", "`serves` is a goal")]
)
@pytest.mark.usefixtures("small_budgets")
def test_a_saved_counterexample_replays(tmp_path, name, text):
    saved = tmp_path / "trace.json"
    assert quorate("check", f"{FILE}:{name}", "--no-cache", "--save-trace", saved).exit_code == 1
    replayed = quorate("replay", f"{FILE}:{name}", saved)
    assert replayed.exit_code == 0
    assert text in replayed.output


@pytest.mark.usefixtures("small_budgets")
def test_diff_reports_a_stall_as_a_regression_and_a_dropped_goal_as_weakened(monkeypatch):
    monkeypatch.setattr("checker.tools.diff.searching.COMPARED_STEPS", 1_000)
    monkeypatch.setattr("checker.tools.diff.recovery.STEPS", 300)
    monkeypatch.setattr("checker.tools.diff.recovery.OLD_STEPS", 300)
    monkeypatch.setattr("checker.tools.diff.larger_systems.list_instances", lambda _: [])
    lost = quorate("diff", f"{FILE}:Epochs", f"{FILE}:NeverRetries", "--format", "json")
    assert lost.exit_code == 1
    assert {prop["name"]: prop["outcome"] for prop in json.loads(lost.stdout)["properties"]}[
        "serves"
    ] == "lost"
    dropped = quorate("diff", f"{FILE}:NeverRetries", f"{FILE}:WithoutGoal")
    assert dropped.exit_code == 3
    assert "`serves` is removed" in dropped.output


@pytest.mark.usefixtures("small_budgets")
def test_mutate_kills_what_only_the_simulator_finds(monkeypatch):
    monkeypatch.setattr("checker.tools.mutate.survival.MUTANT_STEPS", 4_000)
    tried = mutate(MutationRequest(f"{FILE}:Redundant", operators=["condition left out"], at_once=1)).tried
    mutants = {mutant.text: mutant for mutant in tried if mutant.method == "Cautious.has_won"}
    assert mutants["len(self.votes) >= 2"].survives
    assert mutants["self.is_majority(self.votes)"].by == ("epochs_are_unique",)
    assert "in a simulated run with nodes=" in mutants["self.is_majority(self.votes)"].note


@pytest.mark.parametrize(
    "define",
    [
        lambda: Goal.grows(3),
        lambda: Goal.reaches(lambda w: True),
        lambda: Goal.answers(lambda reply: True),
        lambda: Goal.answers(connected="most"),
        lambda: check(unusual_clusters.Uncalled()),
        lambda: check(unusual_clusters.Unassigned()),
        lambda: check(frozen(type("Replies", (epochs.Epochs,), {"serves": Goal.answers(epochs.Granted)}))()),
        lambda: start(
            frozen(type("Lazy", (epochs.Epochs,), {"serves": Goal.reaches(lambda w, up: iter(up))}))()
        ).run(),
        lambda: check(frozen(type("Stray", (TaggedCounter,), {"serves": Goal.answers()}))()),
        lambda: start(
            frozen(type("Raises", (epochs.Epochs,), {"serves": Goal.grows(lambda w: w.size)}))()
        ).run(),
    ],
)
def test_a_mistake_in_a_goal_is_an_error(define):
    with pytest.raises(SpecError) as error:
        define()
    assert error.value.problem.code == "model/goal"


# -- the library --


@frozen
class CommitsOnOneAck(Raft):
    def is_replicated(self, leader, index):
        return any(leader.match_index[peer] >= index for peer in self.voters(leader))


@frozen
class NeverBacksUp(Raft):
    def next_after_refusal(self, leader, peer, m):
        return leader.next_index[peer]


@frozen
class CountsStaleReplies(Raft):
    def on_append_reply(self, me, server, sender, m):
        return super().on_append_reply(me, server, sender, evolve(m, term=server.current_term))


@frozen
class RetriesNothing(QuorumReplicas):
    def timeout(self, me, local, timer):
        return local, super().timeout(me, local, timer)[1][-1:]


@pytest.mark.parametrize("cls", [CommitsOnOneAck, NeverBacksUp, CountsStaleReplies, RetriesNothing])
def test_a_deep_mistake_in_the_library_is_found(cls):
    result = start(cls()).run()
    assert len(result.violated[0].trace.steps) < 80


@frozen
class IgnoresLaggingCandidates(SequentialSnapshotsRefinement):
    def refuse(self, me, server, m):
        return server, ()


def test_an_old_primary_and_a_lagging_candidate_that_ignore_each_other_stall():
    """Few runs end in such a state, so the seed is one that has an early one."""
    [violated] = start(IgnoresLaggingCandidates(), seed=1).run(8_000).violated
    assert violated.name == "followers_catch_up"


@frozen
class VoteKeepsPromise(PaxosRegister):
    def on_accept(self, local, sender, m):
        after, effects = super().on_accept(local, sender, m)
        return evolve(after, promised=local.promised), effects


def test_the_last_declared_instance_gets_its_share_of_the_budget():
    assert [prop.title for prop in check(VoteKeepsPromise(), larger_bounds=True).violated] == [
        "register_is_write_once"
    ]


WITH_GOALS = [
    entry.id
    for entry in library()[0]
    if issubclass(entry.cls, Cluster) and not is_broken(entry.cls) and list_applicable_goals(entry.cls())
]


@pytest.mark.parametrize("spec", WITH_GOALS)
def test_the_library_reaches_its_goals(spec):
    simulation = start(find(spec)())
    assert (simulation.run(6_000), simulation.list_diagnostics()) == (None, [])


def test_every_running_service_has_a_goal():
    table = (
        (Path(__file__).parents[3] / "docs" / "running.md")
        .read_text(encoding="utf-8")
        .partition("| `--service` |")[2]
    )
    specs = [row.split("[`")[-1].partition("`")[0] for row in table.partition("\n\n")[0].splitlines()[2:]]
    assert len(specs) > 10
    assert {*specs, "reference-raft", "multi-paxos", "reference-two-phase-commit"} <= {*WITH_GOALS}
