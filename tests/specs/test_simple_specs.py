"""Each one-page spec describes the same protocol as the full spec of its family, and works as a file on its own.

A *view* maps a state of either spec to what the two have in common, or to None outside the instance that both cover.
"""

import ast
import inspect
import shutil
import sys
from collections import deque
from collections.abc import Callable, Hashable, Iterator, Mapping
from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from click.testing import CliRunner
from quorate import subsets

from checker.cli.app import group
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.lang.plain import ABSENT
from checker.library.discovery import library
from specs.availability import failover
from specs.consensus import paxos
from specs.consensus.raft.abstract import AbstractRaft, Node, Terms
from specs.counters.cas_counter import Phase
from specs.transactions.two_phase_commit import Prepared
from tests.one_search import check

LIBRARY, _ = library()
CLASSES = {entry.id: entry.cls for entry in LIBRARY}
ENTRIES = [entry for entry in LIBRARY if entry.is_simple]
SPECS = [entry.id for entry in ENTRIES if not entry.broken]
View = Callable[[Any], Hashable]


def variants_of(spec: str) -> list[str]:
    return [entry.id for entry in ENTRIES if entry.variant_of is CLASSES[spec]]


def system_of(spec: str, **constants: Any) -> ReferenceSystem:
    return ReferenceSystem(declare(CLASSES[spec](**constants)))


def walk(system: ReferenceSystem, view: View) -> Iterator[tuple[Hashable, Hashable]]:
    """Yield the views before and after each step that changes the view. An initial state follows None."""
    views = {state: view(state) for state in system.initial()}
    yield from ((None, first) for first in views.values())
    queue = deque(views)
    while queue:
        before = queue.popleft()
        for _, _, after in system.successors(before):
            if after not in views:
                views[after] = view(after)
                if views[after] is not None:
                    queue.append(after)
            if views[after] not in (None, views[before]):
                yield views[before], views[after]


def by_name(values: Mapping[Any, Any], convert: Callable[[Any], Hashable] = str) -> Hashable:
    """The two specs have their own sorts, whose members have the same names."""
    return frozenset((str(key), convert(value)) for key, value in values.items() if value is not ABSENT)


def names(values: Any) -> Hashable:
    return frozenset(map(str, values))


# -- the same states and the same steps --


def view_simple_commit(s: Any) -> Hashable:
    return (
        by_name(s.phase, lambda phase: phase.value),
        names(s.voted),
        names(s.heard),
        s.decision and s.decision.value,
    )


def view_commit(s: Any) -> Hashable:
    voted = [m.rm for m in s.sent if isinstance(m, Prepared)]
    decision = s.decision and {"COMMIT": "committed", "ABORT": "aborted"}[s.decision.name]
    return by_name(s.phase, lambda phase: phase.name.lower()), names(voted), names(s.heard), decision


def view_simple_paxos(s: Any) -> Hashable:
    def flatten(proposal: Any) -> tuple[int, str]:
        return (-1, "None") if proposal is None else (proposal.ballot, str(proposal.value))

    messages = {
        *(("1a", ballot) for ballot in s.prepares),
        *(("1b", str(m.acceptor), m.ballot, *flatten(m.accepted)) for m in s.promises),
        *(("2a", *flatten(proposal)) for proposal in s.proposals),
        *(("2b", str(a), *flatten(proposal)) for a, proposal in s.votes),
    }
    return by_name(s.promised), by_name(s.accepted, flatten), frozenset(messages)


def view_paxos(s: Any) -> Hashable:
    messages = {
        *(("1a", m.bal) for m in s.msgs if isinstance(m, paxos.OneA)),
        *(("1b", str(m.acc), m.bal, m.mbal, str(m.mval)) for m in s.msgs if isinstance(m, paxos.OneB)),
        *(("2a", m.bal, str(m.val)) for m in s.msgs if isinstance(m, paxos.TwoA)),
        *(("2b", str(m.acc), m.bal, str(m.val)) for m in s.msgs if isinstance(m, paxos.TwoB)),
    }
    accepted = frozenset((str(a), (s.max_vbal[a], str(s.max_val[a]))) for a in s.max_val)
    return by_name(s.max_bal), accepted, frozenset(messages)


def view_simple_failover(s: Any) -> Hashable:
    return (
        tuple((str(c.primary), names(c.backups)) for c in s.configurations),
        frozenset((str(r), s.epoch[r] + 1, names(s.log[r])) for r in s.log),
        frozenset((m.epoch + 1, names(m.log)) for m in s.appends),
        frozenset((str(r), m.epoch + 1, len(m.log)) for r, m in s.replies),
        names(s.acknowledged),
    )


def view_failover(s: Any) -> Hashable:
    return (
        tuple((str(c.primary), names(c.members - {c.primary})) for c in s.configurations),
        frozenset((str(r), local.epoch, names(local.log)) for r, local in s.local.items()),
        frozenset((m.epoch, names(m.log)) for m in s.sent if isinstance(m, failover.Append)),
        frozenset((str(m.backup), m.epoch, m.length) for m in s.sent if isinstance(m, failover.Stored)),
        names(s.acknowledged),
    )


def view_simple_store(s: Any) -> Hashable:
    """Two writes by different replicas, so a write is identified by its origin."""
    if any(s.clock[r][r] > 1 for r in s.clock):
        return None
    data = by_name(s.data, lambda data: by_name(data, lambda write: write and str(write.origin)))
    return (
        data,
        by_name(s.clock, by_name),
        frozenset((str(m.write.origin), by_name(m.clock.set(m.write.origin, 1))) for m in s.sent),
    )


def view_store(s: Any) -> Hashable:
    """Reads change only the history."""
    if any(op.request.value is None for op in s.history):
        return None

    def count(positions: tuple[int, ...]) -> Hashable:
        origins = [s.history[position].node for position in positions]
        return by_name({r: origins.count(r) for r in s.applied})

    def view_copy(positions: tuple[int, ...]) -> Hashable:
        return by_name({"k1": str(s.history[positions[-1]].node) if positions else None}, lambda by: by)

    updates = frozenset(
        (str(op.node), count(s.applied[op.node][: s.applied[op.node].index(position) + 1]))
        for position, op in enumerate(s.history)
    )
    return by_name(s.applied, view_copy), by_name(s.applied, count), updates


def view_simple_retry(s: Any) -> Hashable:
    return s.server.last_id, len(s.server.executed), len(s.completed)


def view_retry(s: Any) -> Hashable:
    (last,) = s.record.values()
    return 0 if last is None else last.id, s.effects.total(), len(s.answered)


def view_simple_lock(s: Any) -> Hashable:
    return s.lock.held, s.lock.token, s.storage.fence


def view_lock(s: Any) -> Hashable:
    return s.held, s.token, s.fence


class Instance(NamedTuple):
    spec: str
    constants: dict[str, Any]
    view: View


TIES = {
    "two-phase-commit": (
        Instance("simple-two-phase-commit", {}, view_simple_commit),
        Instance("two-phase-commit", {}, view_commit),
    ),
    "paxos": (
        Instance("simple-paxos", {"acceptors": 2}, view_simple_paxos),
        Instance("paxos", {"acceptors": 2}, view_paxos),
    ),
    "failover": (
        Instance("simple-failover", {"replicas": 2}, view_simple_failover),
        Instance("failover", {"replicas": 2, "writes": 1, "lease": 1, "patience": 1}, view_failover),
    ),
    "causal-store": (
        Instance("simple-causal-store", {}, view_simple_store),
        Instance(
            "causal-store-against-all",
            {"replicas": 3, "keys": 1, "requests": 2, "partitions": False},
            view_store,
        ),
    ),
    "retry": (Instance("simple-retry", {}, view_simple_retry), Instance("retry", {"crashes": 0}, view_retry)),
    "lease-lock": (
        Instance("simple-lease-lock", {}, view_simple_lock),
        Instance(
            "pessimistic-lock",
            {"lease": 1, "margin": 0, "drift": 0, "crashes": 0, "max_leases": 2},
            view_lock,
        ),
    ),
}
"""Pairs of a one-page spec and a full spec."""


def differs(steps: Iterator[Any], expected: set[Any]) -> bool:
    """Compare two sets, and stop at the first extra step: a broken variant may have very many."""
    seen = set()
    for step in steps:
        if step not in expected:
            return True
        seen.add(step)
    return seen != expected


def list_steps(spec: str, constants: dict[str, Any], view: View) -> set[tuple[Hashable, Hashable]]:
    return set(walk(system_of(spec, **constants), view))


@pytest.mark.parametrize("tie", TIES)
def test_a_simple_spec_has_the_steps_of_the_full_one_and_no_broken_variant_has(tie: str) -> None:
    simple, full = TIES[tie]
    expected = list_steps(*full)
    assert list_steps(*simple) == expected
    for variant in variants_of(simple.spec):
        assert differs(walk(system_of(variant, **simple.constants), simple.view), expected), variant


def test_simple_paxos_has_as_many_states_as_paxos_with_three_acceptors() -> None:
    """Two acceptors have only one quorum."""
    simple, full = (check(CLASSES[spec](), engine="native").states for spec in ("simple-paxos", "paxos"))
    assert simple.distinct == full.distinct


# -- the counter: the same results --


def list_results(spec: str) -> set[Hashable]:
    return {after for _, after in walk(system_of(spec), lambda s: (s.counter.value, by_name(s.results)))}


def test_the_simple_counter_returns_what_the_full_one_does() -> None:
    """The full spec forgets a result on return. So it stops before, and any client that has swapped may return."""

    def view(s: Any) -> Hashable:
        results = {c: local.value for c, local in s.local.items() if local.phase is Phase.RETURNING}
        return (s.value, by_name(results)) if len(results) == s.effects else None

    steps: set[Any] = list_steps("cas-counter", {"clients": 3}, view)
    expected = {(value, returned) for _, (value, results) in steps for returned in subsets(results)}
    assert list_results("simple-cas-counter") == expected
    assert all(list_results(variant) != expected for variant in variants_of("simple-cas-counter"))


# -- Raft: a refinement --


def follow(raft: AbstractRaft, before: Terms, n: Node, server: Any) -> Terms | None:
    """Return the abstract state after the step, if any, that gives node `n` the state of this server.

    The abstract spec starts in term 1 with one committed entry, so terms and indices are higher by one.
    """
    nodes = {str(node): node for node in before.logs}
    term, commit_index, vote = server.term + 1, server.commit_index + 1, nodes.get(str(server.voted_for))
    log = [1, *(entry + 1 for entry in server.log)]

    def successors() -> Iterator[Terms | None]:
        yield before
        yield raft.server_votes(before, n, term, vote, commit_index)
        yield raft.leader_appends(before, n, term, None, frozenset(before.logs), commit_index)
        for leader in before.logs:
            yield raft.follower_copies(before, n, term, leader, len(log), commit_index)

    for after in filter(None, successors()):
        state = after.current_term[n], after.commit_index[n], [entry.term for entry in after.logs[n][term]]
        if state == (term, commit_index, log) and after.votes[n][term] == vote:
            return after if server.role != "leader" or raft.is_leader(after, n, term) else None
    return None


def refines_abstract_raft(model: Any, first: Any, successors: Callable[[Any], set[Any]]) -> bool:
    """True if `abstract-raft`, which the store's servers also refine, can follow every step.

    Its state includes past terms, so the search is over pairs of states.
    """
    raft = AbstractRaft(nodes=model.nodes, max_term=model.max_term + 1, max_log=model.max_log + 1)
    nodes = {str(node): node for node in raft.every(Node)}
    seen = {(first, raft.start(nodes["n1"], raft.every(Node)))}
    queue = deque(seen)
    while queue:
        before, abstract = queue.popleft()
        for after in successors(before) - {before}:
            (n,) = [n for n in after.servers if after.servers[n] != before.servers[n]]
            mapped = follow(raft, abstract, nodes[str(n)], after.servers[n])
            if mapped is None:
                return False
            if (after, mapped) not in seen:
                seen.add((after, mapped))
                queue.append((after, mapped))
    return True


@pytest.mark.parametrize(("nodes", "max_log"), [(2, 2), (3, 1)])
def test_simple_raft_refines_abstract_raft(nodes: int, max_log: int) -> None:
    model = CLASSES["simple-raft"](nodes=nodes, max_log=max_log)
    system = ReferenceSystem(declare(model))
    successors = cache(lambda s: {after for _, _, after in system.successors(s)})
    assert refines_abstract_raft(model, next(system.initial()), successors)


@pytest.mark.parametrize("variant", variants_of("simple-raft"))
def test_abstract_raft_follows_a_broken_variant_only_up_to_its_mistake(variant: str) -> None:
    model = CLASSES[variant]()
    trace = check(model, engine="native").violated[0].trace
    states = [step.state for step in trace.steps]

    def follows(length: int) -> bool:
        steps = {before: {after} for before, after in pairwise(states[:length])}
        return refines_abstract_raft(model, states[0], lambda s: steps.get(s, set()))

    assert follows(trace.decisive.step)
    assert not follows(trace.decisive.step + 1)


def test_every_simple_spec_is_tied_to_a_full_one() -> None:
    assert set(SPECS) == {"simple-cas-counter", "simple-raft", *(simple.spec for simple, _ in TIES.values())}
    assert all(variants_of(spec) for spec in SPECS)


# -- on its own --


@pytest.mark.parametrize("spec", SPECS)
def test_a_simple_spec_is_short_and_imports_only_quorate(spec: str) -> None:
    source = Path(inspect.getfile(CLASSES[spec])).read_text("utf-8")
    imports = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Import | ast.ImportFrom)]
    assert {getattr(node, "module", None) for node in imports} <= {"quorate", *sys.stdlib_module_names}
    assert len([line for line in source.splitlines() if line]) <= 140  # two pages


@pytest.mark.parametrize("spec", SPECS)
def test_a_copy_of_a_simple_spec_can_be_checked(spec: str, tmp_path: Path) -> None:
    copy = shutil.copy(inspect.getfile(CLASSES[spec]), tmp_path / "mine.py")
    result = CliRunner().invoke(group, ["check", str(copy), "--no-larger-bounds", "--engine", "native"])
    assert result.exit_code == 0
    assert "exhaustive for this size" in result.stdout.splitlines()[-1]


def test_the_list_shows_the_simple_specs_of_a_family_first() -> None:
    lines = CliRunner().invoke(group, ["list", "--all"]).stdout.splitlines()
    openers = {lines[index + 1].split()[0] for index, line in enumerate(lines) if line.startswith("family ")}
    assert set(SPECS) - openers == {"simple-raft"}  # which follows `simple-paxos`
