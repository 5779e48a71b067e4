"""Every mutant of a library protocol is killed by a property, or explained in `specs/mutants.toml`."""

import tomllib

import pytest

from checker.library.constants import instantiate
from checker.library.discovery import find, library
from checker.library.references import list_references
from checker.result.mutation import Mutation
from checker.tools.mutate.baseline import read_pinned_constants
from checker.tools.mutate.mutation_run import LIBRARY_BASELINE, MutationRequest, mutate
from checker.tools.mutate.vacuity import check_vacuity
from tests.manifest import AUXILIARY

DONE = [
    "two-phase-commit", "paxos", "raft",
    "consensus", "voting", "transaction-commit",
    "tagged-counter", "grow-only-counter",
    "failure-detector", "heartbeat-nodes",
    "majority-vote",
    "timestamp-ordering", "two-phase-locking",
    "two-phase-commit-sites", "forgotten-outcomes", "raft-elections",
    "zab-settled", "paxos-commit", "raft-reconnection",
    "raft-transfer", "raft-lost-disk", "three-phase-commit-sites",
    "raft-snapshots", "failover-servers", "raft-pre-vote", "raft-reads",
    "raft-membership", "raft-store", "paxos-nodes", "causal-replicas", "zab",
    "outbox", "cache-aside", "saga",
    "counter-replicas", "sequential-servers",
    "fifo-broadcast", "causal-broadcast", "total-order-broadcast",
    "timestamp-snapshots", "acked-counter-replicas",
    "simple-two-phase-commit",
    "simple-paxos", "cas-client", "optimistic-client", "vote-client", "retry-client",
    "abstract-lease", "abstract-log", "abstract-causal-store", "abstract-register", "store-transactions",
    "timestamp-replicas", "quorum-replicas", "store-locks", "store-sessions", "vector-client",
    "paxos-register", "causal-snapshots", "abstract-raft", "abstract-zab", "raft-deployed", "zab-store",
    "zab-snapshots", "lease-client", "write-ahead-log",
    *(reference.spec for reference in list_references()),
]  # fmt: skip
"""The specs whose survivors are all explained."""

ELSEWHERE = [
    "paxos-nodes-reliable", "perfect-failure-detector", "raft-reads-as-raft", "raft-reads-led",
    "raft-snapshots-as-raft", "raft-transfer-as-raft", "store-leases",
    "sequential-snapshots",
]  # fmt: skip
"""The specs whose steps are all judged in other specs."""

SMALL = [
    "two-phase-commit", "paxos", "consensus", "voting", "transaction-commit",
    "grow-only-counter", "heartbeat-nodes", "failure-detector",
    "majority-vote", "forgotten-outcomes", "fifo-broadcast", "causal-broadcast",
    "total-order-broadcast", "simple-two-phase-commit",
    "reference-failure-detector", "reference-versioned-counter", "reference-timestamp-store",
]  # fmt: skip
"""The specs whose mutants take seconds.  Others take up to 20 minutes each: run `quorate mutate ID` after changing one."""

NEEDED = ["two-phase-commit", "paxos"]
"""The specs of which each part of each property matters."""


def assert_explained(mutation: Mutation) -> None:
    """Assert that every mutant was tried, that none survives, and that the baseline has no stale entry."""
    assert [mutant for mutant in mutation.tried if mutant.survives] == []
    assert mutation.stale == ()
    assert mutation.exit_code == 0


def test_every_correct_spec_is_covered() -> None:
    """A new protocol must come with explanations for its survivors."""
    entries, broken = library()
    assert broken == []
    assert {entry.id for entry in entries if not entry.broken} == {*DONE, *ELSEWHERE, *AUXILIARY}


def test_the_baseline_has_reasons_only_for_tested_specs() -> None:
    """No test would check the reasons for any other spec."""
    accepted = tomllib.loads(LIBRARY_BASELINE.read_text(encoding="utf-8"))["accepted"]
    assert {entry["spec"] for entry in accepted} <= {*DONE}


def test_the_constants_in_the_baseline_are_valid() -> None:
    """A misspelt name would make every call without `-c` fail."""
    for spec in tomllib.loads(LIBRARY_BASELINE.read_text(encoding="utf-8"))["constants"]:
        assert instantiate(find(spec), read_pinned_constants(LIBRARY_BASELINE, spec))


@pytest.mark.parametrize("spec", SMALL)
def test_every_mutant_is_killed_or_explained(spec: str) -> None:
    """This ensures that some property fails if a condition is removed by mistake."""
    assert_explained(mutate(MutationRequest(spec)))


@pytest.mark.parametrize("spec", ELSEWHERE)
def test_specs_with_only_inherited_steps_have_no_mutants(spec: str) -> None:
    """Once such a spec gets a step of its own, its survivors must be explained."""
    result = mutate(MutationRequest(spec))
    assert (result.total, result.stale) == (0, ())
    assert {group.spec for group in result.elsewhere} <= {*DONE}


@pytest.mark.parametrize("spec", NEEDED)
def test_every_part_of_every_property_matters(spec: str) -> None:
    """A part that never matters would make the property vacuous."""
    assert_explained(check_vacuity(MutationRequest(spec)))
