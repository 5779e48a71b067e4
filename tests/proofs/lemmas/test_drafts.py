"""First drafts in the tutorial's syntax, which have no lemmas: the search must take them from the program."""

from pathlib import Path
from typing import Annotated

import pytest
from quorate import Between, Model, Shared, Size, Sort, action, always, frozen

from checker.api import check_model as check
from checker.api import prove_model as prove
from checker.checking.plan.larger_instances import raise_bounds
from checker.engine.declare import declare
from checker.engine.search.options import CheckOptions
from checker.lang.errors import SpecError
from checker.library.discovery import find
from checker.proofs.larger_violations import find_larger_violation
from checker.proofs.session import Session
from checker.result.result import Evidence

DRAFTS = Path(__file__).with_name("drafts")


def load(name, folder=None, *edit):
    file, _, cls = name.partition(":")
    path = DRAFTS / f"{file}.py"
    if edit:
        assert edit[0] in path.read_text()
        (folder / path.name).write_text(path.read_text().replace(*edit))
        path = folder / path.name
    return find(f"{path}:{cls}".rstrip(":"))()


@pytest.mark.parametrize(
    ("name", "atom"),
    [
        ("payment", "self.price"),
        ("projector", 's.topic.events[s.local_at(c1, "consumer.apply", "offset")]'),
        ("credit_flow", "+ self.window"),
        ("stock", "sum(1 for x in self.every(Order) if s.holds[x] == p1)"),
        ("page_views", "w.nodes[p.sender].own >= p.message.value"),
        ("drain", 's.waits_at(x, "handler.step") or s.waits_at(x, "handler.step_2")'),
        ("election:Fix", "x == n1 or Packet(x, n1, Vote(t1)) in s.sent"),
    ],
    ids=lambda text: text[:11],
)
def test_a_draft_is_proved_with_a_term_of_its_own(name, atom):
    result = prove(load(name), any_size=True)
    assert result.verdict.evidence is Evidence.PROVED_ANY
    assert any(atom in " ".join(lemma.source.split()) for lemma in result.proof.found)


@pytest.mark.parametrize(
    ("name", "edit", "size"),
    [
        ("fixed_quorum", (), ("nodes", 6)),
        (
            "fixed_quorum",
            ("len(s.yes) < 3 or len(s.no) < 3", "len(s.yes) < 5 or len(s.no) < 5"),
            ("nodes", 10),
        ),
        ("stock", ("n <= 20 for", "n > 14 for"), ("orders", 6)),
        ("config_push", ("len(acked) == self.nodes", "len(acked) == min(self.nodes, 4)"), ("nodes", 5)),
        ("drain", ("s.in_flight == 0", "s.in_flight % 7 == 0"), ("handlers", 7)),
    ],
    ids=["a quorum of three", "a quorum of five", "a reserve", "a cluster", "a modulus"],
)
def test_a_draft_that_fails_only_in_a_large_instance_is_violated(tmp_path, name, edit, size):
    result = prove(load(name, tmp_path, *edit), any_size=True, deadlock=False)
    assert (result.verdict.evidence, size in result.constants) == (Evidence.VIOLATED, True)


def test_one_size_of_a_cluster_with_plain_integers_takes_the_proof_for_all():
    result = prove(load("config_push"))
    assert result["stable_is_everywhere"].verdict.evidence is Evidence.PROVED_ANY
    assert result["deadlock_freedom"].holds


def test_a_failure_beyond_every_instance_has_a_counterexample_to_induction(tmp_path):
    result = prove(load("stock", tmp_path, "n <= 20 for", "n > 3 for"), any_size=True)
    assert result["never_above_stock"].verdict.evidence is Evidence.UNKNOWN
    assert result["never_above_stock"].evidence.startswith("holds for sizes 1 to 4")
    assert [failure.action for failure in result.proof.failures] == ["reserve"]


@pytest.mark.parametrize(
    "edit",
    [
        ("nodes: Size[Node] = 5", "nodes: Annotated[Size[Node], Between(1, 5)] = 5"),
        (
            "nodes: Size[Node] = 5",
            "nodes: Size[Node] = 5\n    half: int = Factory(lambda self: self.nodes // 2, True)",
        ),
    ],
    ids=["a bound on the size", "a computed constant"],
)
def test_an_instance_that_the_author_did_not_mean_is_not_searched(tmp_path, edit):
    text = (DRAFTS / "fixed_quorum.py").read_text()
    assert edit[0] in text
    header = "from typing import Annotated\nfrom attrs import Factory\nfrom quorate import Between\n"
    (tmp_path / "spec.py").write_text(header + text.replace(*edit))
    model, options = find(str(tmp_path / "spec.py"))(), CheckOptions(deadlock=False)
    assert find_larger_violation(declare(model), ["one_outcome"], options, Session()) is None


class Node(Sort): ...


class State(Shared):
    voters: set[Node]


@frozen
class Votes(Model[State]):
    nodes: Annotated[Size[Node], Between(1, 3)] = 3

    @action
    def vote(self, s: State, node: Node) -> None:
        s.voters.add(node)

    @always
    def each_votes_once(self, s: State) -> bool:
        return len(s.voters) <= self.nodes


@frozen
class ThreeVotes(Votes):
    nodes: Annotated[Size[Node], Between("least", 3)] = 3
    least: int = 3


@pytest.mark.parametrize("model", [Votes(), ThreeVotes(), Votes(nodes=4)], ids=repr)
def test_the_range_of_a_size_limits_only_the_sizes_that_quorate_chooses(model):
    result = prove(model, any_size=True, deadlock=False, find_lemmas=False)
    assert result["each_votes_once"].verdict.evidence is Evidence.PROVED_ANY
    assert raise_bounds(model, (("nodes", 5),)) is None
    assert (raise_bounds(model, (("nodes", 2),)) is None) is isinstance(model, ThreeVotes)


def test_a_helper_and_its_caller_may_name_two_lists_alike():
    """Both lists are carried through the helper's loop. In one cell, the caller would see the helper's `[2]`."""
    assert prove(load("same_name"), deadlock=False)["is_never_one"].verdict.evidence is Evidence.VIOLATED


def test_a_reply_is_compared_with_the_size_of_a_set():
    result = prove(load("upload"), any_size=True, properties=["published_is_complete"])
    assert result.verdict.evidence is Evidence.PROVED_ANY


def test_a_service_contributes_its_lemmas_for_each_field():
    result = prove(load("ids"), any_size=True, find_lemmas=False)
    assert result.verdict.evidence is Evidence.PROVED_ANY
    assert {"orders_issued_are_past", "invoices_issued_are_past"} <= set(result.proof.invariant)
    assert not result.notes[1:]


def test_a_false_lemma_of_a_service_proves_nothing(tmp_path):
    result = prove(load("ids", tmp_path, "self.last += 1", "self.last = self.last % 3 + 1"), any_size=True)
    assert result["ids_are_new"].verdict.evidence is Evidence.VIOLATED


@pytest.mark.parametrize("edit", [("@lemma", "@always"), ("@process\n    async def", "@always\n    def")])
def test_a_mark_on_a_service_that_nothing_would_check_is_refused(tmp_path, edit):
    text = (DRAFTS / "ids.py").read_text().replace(*edit)
    (tmp_path / "spec.py").write_text(text if "async def client" in text else text.replace("await ", ""))
    with pytest.raises(SpecError, match="`Ids` is not a model"):
        declare(find(str(tmp_path / "spec.py"))())


@pytest.mark.parametrize("header", ["async def issued_are_past(self)", "def issued_are_past(self, s)"])
def test_a_lemma_of_a_service_is_a_plain_method_of_its_fields(tmp_path, header):
    with pytest.raises(SpecError, match="must be a plain method that takes only self"):
        declare(load("ids", tmp_path, "def issued_are_past(self)", header))


@pytest.mark.parametrize("engine", ["python", "asyncio"])
def test_a_search_checks_the_lemmas_of_a_service(tmp_path, engine):
    result = check(load("ids", tmp_path, "n <= self.last", "n < self.last"), lemmas=True, engine=engine)
    assert [prop.name for prop in result.violated] == ["orders_issued_are_past"]


BOUNDED = """
from typing import Annotated
from quorate import Between, Model, Shared, Size, Sort, action, always, frozen

class Node(Sort): ...

class State(Shared):
    first: Annotated[int, Between("-2 * nodes", "2 * nodes")] = 0
    second: Annotated[int, Between(0, "nodes * nodes + 5 * nodes // 2")] = 0

@frozen
class Counters(Model[State]):
    nodes: Size[Node] = 2

    @action
    def count(self, s: State) -> None:
        s.first += 1
        s.second += 1

    @always
    def are_equal(self, s: State) -> bool:
        return s.first == s.second

    @always
    def is_small(self, s: State) -> bool:
        return s.first <= 100
"""


def test_a_bound_that_is_an_expression_does_not_keep_its_value(tmp_path):
    (tmp_path / "spec.py").write_text(BOUNDED)
    result = prove(find(str(tmp_path / "spec.py"))(), any_size=True, deadlock=False)
    assert result["are_equal"].verdict.evidence is Evidence.PROVED_ANY
    assert result["is_small"].verdict.evidence is Evidence.UNKNOWN
