"""The library's proofs match the manifest and need all their lemmas, and no broken variant is proved.

For a property that is not proved, the manifest lists the weaker evidence that it has.
"""

import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from checker.api import prove_model as prove
from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.engine.search.search import DEADLOCK
from checker.lang import Model, always, frozen
from checker.library.discovery import library
from checker.proofs.induction import InductionProver
from checker.proofs.session import Session
from checker.proofs.theory import Theory
from checker.result.proof import WELL_DEFINED
from checker.result.result import Evidence
from specs.availability.failure_detector import PerfectFailureDetector
from specs.consensus.consensus import Consensus, ConsensusState, Voting, VotingState
from specs.consensus.paxos import Paxos, PaxosState, TwoA
from specs.counters.tagged_counter import TaggedCounter
from specs.transactions.two_phase_commit import RM, Prepared, TwoPhaseCommit
from specs.transactions.two_phase_commit import State as CommitState

MANIFEST = tomllib.loads((Path(__file__).resolve().parents[2] / "specs" / "models.toml").read_text())
PROOFS: list[dict[str, Any]] = MANIFEST["proof"]
SOLVED_TOO = {"raft-elections"}
"""Originals without a proof whose formulas are small all the same."""
NOT_SOLVED = {"abstract-raft", "acked-counter-replicas", "counter-replicas"}
"""Originals with a proof whose broken variants are only searched, because their formulas are large."""
NOT_UNROLLED = NOT_SOLVED | {
    "failover-servers",
    "failure-detector",
    "forgotten-outcomes",
    "grow-only-counter",
    "heartbeat-nodes",
    "timestamp-ordering",
    "two-phase-commit-sites",
    "two-phase-locking",
}
"""Originals with a proof whose broken variants are put to induction alone: the others test bounded checking."""
SEEDS = (0, 20_261)
PROVED = str(Evidence.PROVED.value)


LIBRARY, _ = library()


def model_of(entry: dict[str, Any]) -> Model[Any]:
    """The instance of an entry."""
    model: Model[Any] = next(spec for spec in LIBRARY if spec.id == entry["spec"]).cls(**entry["constants"])
    return model


def original_of(entry: dict[str, Any]) -> str:
    """Return the id of the spec that an entry is a variant of, or the entry's own id."""
    spec = next(spec for spec in LIBRARY if spec.id == entry["spec"])
    original = spec.variant_of or spec.cls
    return next(item.id for item in LIBRARY if item.cls is original)


UNSAFE: list[dict[str, Any]] = [
    entry for entry in MANIFEST["model"] if entry["verdict"] == "violated" and "loop" not in entry
]
BROKEN = [
    entry
    for entry in UNSAFE
    if original_of(entry) in ({proof["spec"] for proof in PROOFS} - NOT_UNROLLED) | SOLVED_TOO
]
"""The variants that violate safety. Those of an unproved original are left out, as a query may take hours."""


def name_of(entry: dict[str, Any]) -> str:
    """The id and the constants of an entry."""
    return " ".join([entry["spec"], *[f"{k}={v}" for k, v in entry["constants"].items()]])


def instances(entries: list[dict[str, Any]]) -> list[Any]:
    """Entries as test parameters.  Raft's take minutes each and are left to tests/proofs/test_frames.py."""
    return [
        pytest.param(entry, id=name_of(entry)) for entry in entries if not entry["spec"].startswith("raft")
    ]


def with_seeds() -> Iterator[Any]:
    """Yield each proof with several seeds, or with one if it is slow."""
    for entry in PROOFS:
        for seed in SEEDS[:1] if entry.get("slow") else SEEDS:
            yield pytest.param(entry, seed, id=f"{name_of(entry)} seed {seed}")


PARTS = {"as_transaction_commit": "as_transaction_commit.steps"}
"""Refinements of which a proof is about a part: the abstract model has fairness."""


def reported_name(entry: dict[str, Any]) -> str:
    """Return the name under which a proof reports the property that an entry violates."""
    name: str = entry["property"]
    return PARTS.get(name, name)


# -- proved specs ---------------------------------------------------------------------------------


@pytest.mark.parametrize(("entry", "seed"), list(with_seeds()))
def test_a_proof_matches_the_manifest(entry: dict[str, Any], seed: int) -> None:
    """For each seed, this compares the verdicts, the number of lemmas, and whether a step can leave the bounds."""
    options = {"deadlock": entry.get("deadlock", True), "timeout_s": entry.get("timeout_s")}
    result = prove(model_of(entry), method=entry["method"], find_lemmas=False, seed=seed, **options)
    proof = result.proof
    assert proof is not None
    instead = entry.get("not_proved", {})
    props = [prop for prop in result.properties if prop.kind != "sometimes"]
    assert {prop.name: str(prop.verdict) for prop in props} == {
        prop.name: instead.get(prop.name, PROVED) for prop in props
    }
    assert set(instead) <= {prop.name for prop in props}
    lemmas = [prop for prop in props if prop.kind == "lemma"]
    assert (len(lemmas), bool(proof.bounds)) == (entry["lemmas"], entry["bounds_left"])
    assert {prop.name for prop in props} - set(instead) <= set(proof.invariant)
    assert [failure.conjunct for failure in proof.failures if failure.conjunct not in instead] == []
    assert proof.seed == seed


def test_every_spec_with_lemmas_has_a_proof() -> None:
    """The manifest has a proof for each original with lemmas, and for each variant that adds its own."""
    generated = ("roles_are_fixed", "timers_fire_in_time")  # every system with roles or timed timers has them
    lemmas = {
        spec.id: {lemma.function for lemma in declare(spec.cls()).lemmas if lemma.name not in generated}
        for spec in LIBRARY
    }
    proved = {entry["spec"] for entry in (*PROOFS, *MANIFEST["any_size"])}
    unproved = [
        spec.id
        for spec in LIBRARY
        if lemmas[spec.id]
        and spec.id not in proved
        and not (spec.variant_of and any(lemmas[spec.id] <= lemmas[other] for other in proved))
    ]
    assert unproved == []


# -- lemmas are needed ----------------------------------------------------------------------------


PROVED_MODELS: list[Model[Any]] = [
    TwoPhaseCommit(),
    Voting(),
    Paxos(),
    PerfectFailureDetector(),
    TaggedCounter(),
]

FOLLOWS = {
    "TwoPhaseCommit": {"consistency"},
    "Voting": {"agreement", "no_vote_above_max_bal"},
    "Paxos": {"agreement"},
    "PerfectFailureDetector": {"strong_accuracy"},
    "TaggedCounter": {"no_increment_is_lost", "current_cell_is_not_reused"},
}
"""The properties that no other conjunct depends on. The rest exist in order to prove them."""


FOR_ANY_SIZE = ("earlier_ballots_are_blocked", "reported_votes_are_earlier")
"""Lemmas that a proof for any size rests on, and a proof for one size does without."""


@pytest.mark.parametrize("model", PROVED_MODELS, ids=repr)
def test_without_any_one_lemma_the_proof_fails(model: Model[Any]) -> None:
    """Each conjunct is dropped in turn. The only ones that the proof can do without are properties."""
    theory = Theory(compile_model(declare(model)))
    needed = [name for name in theory.invariants if name not in FOR_ANY_SIZE]
    names = [*needed, *theory.step_properties, WELL_DEFINED]
    with InductionProver(theory, Session()) as inductor:
        everything = inductor.find_inductive_subset(names)
        proofs = {
            dropped: inductor.find_inductive_subset([name for name in names if name != dropped])
            for dropped in needed
        }
    assert everything.invariant == names
    assert all(proof.undecided == {} for proof in proofs.values())
    follows = {name for name, proof in proofs.items() if not proof.failures}
    assert follows == FOLLOWS[type(model).__name__]


# -- broken variants ------------------------------------------------------------------------------


BEYOND = [entry for entry in BROKEN if entry["steps"] > (10 if entry.get("engine") == "native" else 20)]
"""Longer than bounded checking gets in minutes on any machine: every depth before has to be shown to be free of violations."""
WITHIN = [entry for entry in BROKEN if entry not in BEYOND]
"""The variants of one protocol make nearly the same formulas, so each test below takes a fixed sample."""
BY_INDUCTION = [entry for entry in UNSAFE if original_of(entry) in NOT_UNROLLED - NOT_SOLVED][::3]
MINUTES = {"two-phase-commit-sites-lose-patience"}
"""Left out: the solver needs minutes to find their counterexamples."""


@pytest.mark.parametrize("entry", instances(WITHIN[::3]))
def test_bounded_checking_finds_a_shortest_counterexample(entry: dict[str, Any]) -> None:
    """It has the same length as the one from breadth-first search."""
    steps = entry["steps"]
    result = prove(
        model_of(entry), method="bmc", depth=steps + 2, properties=[entry["property"]], deadlock=False
    )
    (violated,) = result.violated
    assert violated.trace is not None
    assert (violated.name, len(violated.trace.steps) - 1) == (reported_name(entry), steps)
    assert violated.why


@pytest.mark.parametrize("entry", instances(BEYOND)[:1])
def test_bounded_checking_reports_its_depth(entry: dict[str, Any]) -> None:
    """If the violation is deeper, the verdict claims no more than the depth that was searched."""
    result = prove(model_of(entry), method="bmc", depth=6, properties=[entry["property"]], deadlock=False)
    assert str(result[reported_name(entry)].verdict) == "bounded to depth 6"
    assert result.exit_code == 3


@pytest.mark.parametrize("entry", instances(WITHIN[1::2]))
def test_no_violated_property_is_proved(entry: dict[str, Any]) -> None:
    """Induction fails, and the result has a real counterexample from an initial state.

    The search for it is limited to 20 seconds, which on some machines is too short for the largest specs.
    """
    result = prove(model_of(entry), method="induction", properties=entry.get("properties"))
    prop = result[reported_name(entry)]
    assert result.proof is not None
    assert reported_name(entry) not in result.proof.invariant
    if entry.get("engine") == "native" and prop.verdict.evidence is Evidence.UNKNOWN:
        return
    assert (prop.verdict.evidence, result.exit_code) == (Evidence.VIOLATED, 1)
    assert prop.trace is not None
    assert len(prop.trace.steps) - 1 == entry["steps"]


@pytest.mark.parametrize(
    "entry", [entry for entry in BY_INDUCTION if entry["spec"] not in MINUTES], ids=name_of
)
def test_the_lemmas_of_its_original_prove_no_broken_variant(entry: dict[str, Any]) -> None:
    """Either the violated property is outside the largest inductive subset, or an action raises."""
    theory = Theory(compile_model(declare(model_of(entry))))
    name = reported_name(entry)
    assert name in {*theory.invariants, *theory.step_properties, DEADLOCK}
    with InductionProver(theory, Session(timeout_s=120)) as inductor:
        proof = inductor.find_inductive_subset(list(dict.fromkeys([*theory.invariants, name, WELL_DEFINED])))
    assert not {name, WELL_DEFINED} <= set(proof.invariant)


# -- subtly false properties ----------------------------------------------------------------------


@frozen
class ConsensusOnNothing(Consensus):
    """Off by one."""

    @always
    def agreement(self, s: ConsensusState) -> bool:
        return len(s.chosen) < 1


@frozen
class HearsAllThatIsSent(TwoPhaseCommit):
    """The subset relation is reversed: a message that was sent need not have arrived yet."""

    def commit_validity(self, s: CommitState) -> bool:
        return all(rm in s.heard for rm in self.every(RM) if Prepared(rm) in s.sent)


@frozen
class VotesLieStrictlyBehind(Voting):
    """`<` for `<=`: a vote is cast in the very ballot that has been reached."""

    def no_vote_above_max_bal(self, s: VotingState) -> bool:
        return all(vote.bal < s.max_bal[a] for a in s.votes for vote in s.votes[a])


@frozen
class NeighboursPropose(Paxos):
    """A ballot and the next are taken for one."""

    @always
    def one_proposal_per_ballot(self, s: PaxosState) -> bool:
        return all(
            x.val == y.val
            for x in s.msgs
            if isinstance(x, TwoA)
            for y in s.msgs
            if isinstance(y, TwoA) and x.bal <= y.bal <= x.bal + 1
        )


FALSE: list[Any] = [
    pytest.param(ConsensusOnNothing(), "agreement", 1, id="consensus"),
    pytest.param(HearsAllThatIsSent(), "commit_validity", 1, id="two-phase-commit"),
    pytest.param(VotesLieStrictlyBehind(), "no_vote_above_max_bal", 3, id="voting"),
    pytest.param(NeighboursPropose(), "one_proposal_per_ballot", 8, id="paxos"),
]


@pytest.mark.parametrize(("model", "name", "steps"), FALSE)
def test_a_subtly_false_property_is_refuted_by_a_real_trace(model: Model[Any], name: str, steps: int) -> None:
    """It is never proved, and its counterexample to induction is reachable."""
    result = prove(model, method="induction")
    assert result[name].verdict.evidence is Evidence.VIOLATED
    trace = result[name].trace
    assert trace is not None
    assert len(trace.steps) - 1 == steps
    assert result.proof is not None
    assert name not in result.proof.invariant
    (failure,) = [item for item in result.proof.failures if item.conjunct == name]
    assert failure.reachable is True
    assert failure.trace.steps[-1].action == trace.steps[-1].action
