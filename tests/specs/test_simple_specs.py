"""Each one-page spec describes the same protocol as the full spec of its family, and works as a file on its own.

A *view* maps a state of either spec to what the two have in common.
"""

import ast
import inspect
import shutil
import sys
from collections import deque
from collections.abc import Callable, Hashable, Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from click.testing import CliRunner

from checker.cli.app import group
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.lang.plain import ABSENT
from checker.library.discovery import library
from specs.consensus import paxos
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
                queue.append(after)
            if views[after] != views[before]:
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


def test_every_simple_spec_is_tied_to_a_full_one() -> None:
    assert set(SPECS) == {simple.spec for simple, _ in TIES.values()}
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
    assert set(SPECS) <= openers
