"""After a pass, a cluster is rechecked on an unbounded network and in the instances that it declares."""

import json
from enum import Enum
from typing import Annotated, Any

import pytest
from quorate import (
    Between,
    CallError,
    Cluster,
    Durable,
    Model,
    SetTimer,
    Shared,
    Size,
    SpecError,
    World,
    action,
    always,
    evolve,
    final,
    frozen,
    tolerates,
)

from checker.checking.plan import (
    cluster_stages,
    larger_searches,
    network_recheck,
    walk_stage,
    wide_walks,
)
from checker.checking.plan.larger_instances import list_declared
from checker.cli.verdict_cache import is_reproducible
from checker.report import as_json
from checker.report.evidence import list_wordings
from checker.report.larger import describe_coverage
from checker.report.text import render_brief
from checker.result.diagnostics import NoteCode, WarningCode
from checker.result.result import Result
from tests.checking.ballots import (
    Ask,
    Election,
    ForgetsVote,
    Grant,
    Node,
    Vote,
    Voter,
    Votes,
    VotesTwice,
    VotesWhileStanding,
)
from tests.one_search import check

OWN = "nodes=2 crashes=0 max_in_flight=1: holds"


@pytest.fixture(autouse=True)
def walk_without_compiling(monkeypatch: pytest.MonkeyPatch) -> None:
    original = wide_walks._with_walks
    monkeypatch.setattr(wide_walks, "_with_walks", lambda options, _, size: original(options, "python", size))
    monkeypatch.setitem(wide_walks.WALK_STEPS, "python", 400)


@pytest.fixture
def no_simulation(monkeypatch: pytest.MonkeyPatch) -> None:
    """For the later stages, which the simulator would forestall."""
    monkeypatch.setattr(cluster_stages, "can_simulate", lambda _: False)


def recheck(model: Any, **options: Any) -> Result:
    return check(model, **{"larger_bounds": True, "deadlock": False, **options})


def test_nearest_declarations_apply_in_source_order() -> None:
    @tolerates(crashes=1)
    @frozen
    @tolerates(nodes=3)
    class Stacked(Election):
        pass

    @tolerates()
    class Cleared(Election):
        pass

    assert list_declared(VotesTwice(), True) == [(("nodes", 3), ("crashes", 1))]
    assert list_declared(Stacked(), True) == [(("crashes", 1),), (("nodes", 3),)]
    assert list_declared(Cleared(), True) == []


def test_fixed_constants_stay() -> None:
    @frozen
    class Single(Election):
        nodes = 1

    assert list_declared(Election(), ["nodes"]) == [(("nodes", 3),)]
    assert list_declared(Election(nodes=3), True) == [(("crashes", 1),)]
    assert list_declared(Election(), ["crashes"]) == []  # the crash is claimed only for three nodes
    assert list_declared(Election(crashes=2), True) == []
    assert list_declared(Single(), True) == []


@pytest.mark.parametrize(
    "constants", [{"node": 3}, {"nodes": (3, 5)}, {"nodes": 0}, {"crashes": 10}, {"lossy": 2}]
)
def test_invalid_claim_is_an_error(constants: dict[str, Any]) -> None:
    with pytest.raises(SpecError, match=next(iter(constants))) as error:
        check(tolerates(**constants)(frozen(type("Claiming", (Election,), {})))())
    assert error.value.problem.code == "model/tolerates"


def test_misplaced_decorator_is_an_error() -> None:
    with pytest.raises(SpecError, match="by name"):
        tolerates(Election)
    with pytest.raises(SpecError, match="not a model"):
        tolerates(nodes=3)(Voter)  # type: ignore[type-var]


@pytest.mark.parametrize("engine", ["auto", "python", "simulator"])
@pytest.mark.parametrize("cls", [VotesTwice, ForgetsVote, VotesWhileStanding])
def test_hidden_mistake_is_found_with_reproducing_constants(cls: Any, engine: str, request: Any) -> None:
    assert check(cls()).holds
    if engine != "simulator":
        request.getfixturevalue("no_simulation")
    result = recheck(cls(), engine=engine.replace("simulator", "auto"))
    assert result.larger_bounds[-1].unbounded == (engine == "auto")
    assert result.violated
    assert check(cls(**dict(result.larger_bounds[-1].constants)), engine="python").violated


def test_reports_give_the_coverage() -> None:
    result = recheck(Election(), deadlock=True)
    rows = describe_coverage(result).split("; ")
    assert rows[0] == OWN
    assert "nodes=3 crashes=any max_in_flight=any: holds (not checked: deadlock_freedom)" in rows
    data = json.loads(as_json.render(result))
    assert data["cluster"] == {"nodes": 2, "crashes": 0, "in_flight": 1, "fifo": False, "bounded": []}
    unbounded = [attempt for attempt in data["larger_bounds"] if attempt["unbounded_network"]]
    assert unbounded[1]["cluster"]["bounded"] == ["deadlock_freedom"]


def test_first_search_covers_its_own_constants_if_it_finishes() -> None:
    assert describe_coverage(check(Election())) == OWN
    assert describe_coverage(check(Election(), max_states=2)) == OWN.replace("holds", "not finished")


@pytest.mark.usefixtures("no_simulation")
def test_unfinished_search_covers_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(network_recheck, "MAX_EFFORT", 2)
    result = recheck(Election(nodes=3, crashes=1))
    assert result.larger_bounds[0].outcome == "not finished"
    assert "max_in_flight=any: holds" not in describe_coverage(result)


@frozen
class NeedsOneUp(Election):
    @always
    def some_node_is_up(self, w: Votes) -> bool:
        return len(w.down) <= 2


@frozen
class ReadsCounter(Election):
    @always
    def crashes_are_counted(self, w: Votes) -> bool:
        return len(w.down) <= w.crashes


@pytest.mark.parametrize("cls", [NeedsOneUp, ReadsCounter])
def test_crashes_are_counted_where_their_number_matters(cls: Any) -> None:
    result = recheck(cls())
    assert result.holds
    assert "nodes=3 crashes=1 max_in_flight=any: holds" in describe_coverage(result).split("; ")
    assert "crashes=any" not in describe_coverage(result)


@frozen
class Raises(Election):
    def receive(self, me: Node, node: Voter, sender: Node, message: Ask | Grant) -> Vote:
        assert node.standing or isinstance(message, Ask)
        return super().receive(me, node, sender, message)


@pytest.mark.parametrize("engine", ["auto", "python"])
def test_exception_in_a_declared_instance_is_raised(engine: str) -> None:
    with pytest.raises(SpecError, match="-c crashes=1 -c nodes=3"):
        recheck(Raises(), engine=engine)


@frozen
class Stuck(Election):
    @final
    def may_stop(self, w: Votes) -> bool:
        return w.crashes == 0


def test_deadlock_in_a_declared_instance_is_found() -> None:
    assert [prop.name for prop in recheck(Stuck(), deadlock=True).violated] == ["deadlock_freedom"]


@tolerates()
@frozen
class NeedsUniqueMessages(Election):
    def receive(self, me: Node, node: Voter, sender: Node, message: Ask | Grant) -> Vote:
        if node.voted and not node.standing:
            return evolve(node, won=True), ()
        return super().receive(me, node, sender, message)


def test_undeclared_duplication_is_a_note() -> None:
    result = recheck(NeedsUniqueMessages())
    assert result.holds
    assert NoteCode.NETWORK_ASSUMPTION in [note.code for note in result.notes]
    assert "duplicating=true" in render_brief(result)
    assert "max_in_flight=any: holds" not in describe_coverage(result)


def test_fifo_links_are_raised_instead() -> None:
    result = recheck(Election(fifo=True), larger_bounds=["max_in_flight"])
    assert "its links are FIFO" in render_brief(result)
    assert "max_in_flight=5: holds" in describe_coverage(result)


def test_result_without_a_compiler_says_so_and_is_not_cached(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: Any) -> None:
        raise CallError("native/no-compiler", "no C compiler")

    monkeypatch.setattr(network_recheck, "check_unbounded", fail)
    result = recheck(Election(), larger_bounds=["max_in_flight"])
    assert "the network stays bounded: no C compiler" in render_brief(result)
    assert not is_reproducible(result)


class Timer(Enum):
    TICK = "tick"


@frozen
class Clock:
    term: Durable[Annotated[int, Between(0, "max_term")]] = 0


@frozen
class Terms(Cluster[Node, Clock, Ask, Timer, Ask]):
    nodes: Size[Node] = 2
    max_term: int = 2
    max_in_flight: int = 1
    requests: int = 0

    def boot(self, me: Node) -> Clock:
        return Clock()

    def start(self, me: Node, node: Clock) -> Any:
        return node, (SetTimer(Timer.TICK),)

    def timeout(self, me: Node, node: Clock, timer: Timer) -> Any:
        return Clock(node.term + 1), (SetTimer(Timer.TICK),)

    def receive(self, me: Node, node: Clock, sender: Node, message: Ask) -> Any:
        return node, ()

    @always
    def terms_are_low(self, w: World[Node, Clock, Ask, Timer]) -> bool:
        return any(w.nodes[n].term < 5 for n in w.nodes)


def test_bounds_are_raised_beyond_what_an_unbounded_network_decided() -> None:
    result = recheck(Terms())
    assert result.violated
    assert dict(result.constants)["max_term"] == 5


@tolerates(nodes=3, crashes=1, fsync=True)
@frozen
class NeedsFsync(Election):
    fsync: bool = False

    def recover(self, me: Node, node: Voter) -> Voter:
        return Voter(voted=node.voted and self.fsync, won=node.won)


def test_verdict_names_the_constants_that_a_size_depends_on() -> None:
    result = recheck(NeedsFsync())
    assert "nodes=3 fsync=True crashes=any max_in_flight=any: holds" in describe_coverage(result)
    assert "not finished" not in list_wordings(result, 0)[0]


@pytest.fixture
def no_search_budget(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(larger_searches, "MULTIPLE", 0)
    monkeypatch.setattr(larger_searches, "MIN_STATES", 0)


@pytest.mark.usefixtures("no_search_budget")
def test_verdict_names_an_unfinished_declared_instance() -> None:
    result = recheck(Election(), engine="python")
    assert "1 declared instance not finished" in list_wordings(result, 0)[0]
    assert "declared, but not searched to the end: nodes=3 crashes=1" in render_brief(result)


@pytest.mark.usefixtures("no_search_budget", "no_simulation")
def test_a_declared_instance_that_nothing_has_covered_is_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    assert WarningCode.CLAIM_NOT_CHECKED not in [
        warning.code for warning in recheck(Election(), engine="python").warnings
    ]
    monkeypatch.setattr(walk_stage.WalkStage, "run", lambda _: None)
    assert recheck(Election(), engine="python").warnings[-1].code is WarningCode.CLAIM_NOT_CHECKED


def test_unfinished_search_names_the_properties_that_were_open(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(larger_searches, "MAX_TRIAL_STATES", 2)
    monkeypatch.setattr(larger_searches.LargerSearches, "_estimate_states", lambda *_: 1)
    coverage = describe_coverage(recheck(Election(), deadlock=True))
    assert "nodes=3 crashes=1 max_in_flight=1: not finished for deadlock_freedom" in coverage


@pytest.mark.usefixtures("no_search_budget")
@pytest.mark.usefixtures("no_simulation")
def test_abandoned_walks_give_the_error_or_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    def abandon(model: Any, larger: Any, options: Any, *rest: Any) -> Any:
        if options.engine == "python":
            return wide_walks.walk_widely(model, larger, options, *rest)
        result, attempt = wide_walks.walk_widely(Election(), larger, options, *rest)
        assert attempt.sample is not None
        return result, evolve(attempt, sample=evolve(attempt.sample, abandoned=1))

    @frozen
    class AssertsTwoNodes(Election):
        def may_vote(self, node: Voter) -> bool:
            assert self.nodes == 2
            return not node.voted

    monkeypatch.setattr(walk_stage, "walk_widely", abandon)
    free = ["nodes", "crashes"]
    assert recheck(Election(), larger_bounds=free).warnings[-1].code is WarningCode.BEHAVIOURS_ABANDONED
    for engine in ("auto", "python"):
        with pytest.raises(SpecError, match="-c nodes=3 -c crashes=1"):
            recheck(AssertsTwoNodes(), larger_bounds=free, engine=engine)


@pytest.mark.usefixtures("no_simulation")
def test_exception_beyond_the_bounds_of_a_declared_instance_is_a_warning() -> None:
    @frozen
    class AssertsFewMessages(Election):
        def may_vote(self, node: Voter) -> bool:
            assert self.nodes == 2 or self.max_in_flight == 1
            return not node.voted

    result = recheck(AssertsFewMessages(), engine="python")
    assert result.warnings[-1].code is WarningCode.BEHAVIOURS_ABANDONED


@frozen
class VotesTwiceWithoutCrash(VotesTwice):
    @always
    def only_a_crash_makes_two_leaders(self, w: Votes) -> bool:
        return w.crashes > 0 or self.one_winner(w)


@pytest.mark.usefixtures("no_simulation")
def test_a_violation_that_needs_the_crash_counter_is_kept() -> None:
    name = "only_a_crash_makes_two_leaders"
    result = recheck(VotesTwiceWithoutCrash(), properties=[name])
    assert [prop.name for prop in result.violated] == [name]
    assert result.larger_bounds[-1].unbounded


class Members(Shared):
    joined: set[Node]


@tolerates(nodes=4)
@frozen
class ClaimsMoreThanItsRange(Model[Members]):
    nodes: Annotated[Size[Node], Between(2, 3)] = 2

    @action
    def node_joins_or_leaves(self, s: Members, node: Node) -> None:
        s.joined ^= {node}

    @always
    def few_have_joined(self, s: Members) -> bool:
        return len(s.joined) < 4


def test_a_declared_size_is_checked_even_outside_its_range():
    result = check(ClaimsMoreThanItsRange(), engine="python", larger_bounds=True)
    assert [prop.name for prop in result.violated] == ["few_have_joined"]
