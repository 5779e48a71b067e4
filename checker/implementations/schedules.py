"""Schedules for Raft, derived from the shortest counterexamples of the library's broken variants.

A mistake that one implementation has made is likely in another, and needs the same elections, requests and restarts
there. Fixing those leaves a search few enough states to go deep. Deriving them takes a minute, so schedules.json
stores the result: `python -m checker.implementations.schedules` writes it, and a test compares it.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any

from attrs import frozen

from checker.api import check_model
from checker.implementations.bounds import Schedule, Stimulus
from checker.lang.model import identify
from checker.library.discovery import is_broken
from checker.result.trace import Step
from specs.consensus.raft import raft
from specs.consensus.raft import reads as raft_reads

FILE = Path(__file__).with_name("schedules.json")


@frozen
class Scenario:
    """The schedule of a variant's counterexample. If `warm`, it begins with node 0 as the leader."""

    variant: str
    warm: bool
    schedule: Schedule


def load_scenarios() -> list[Scenario]:
    """Return the stored scenarios."""
    return [
        Scenario(variant, data["warm"], tuple((Stimulus(name), node) for name, node in data["schedule"]))
        for variant, data in json.loads(FILE.read_text(encoding="utf-8")).items()
    ]


def list_variants() -> list[type[raft.Raft]]:
    """Return the broken variants of Raft and of its reads."""
    classes = (value for module in (raft, raft_reads) for value in vars(module).values())
    return [cls for cls in classes if isinstance(cls, type) and issubclass(cls, raft.Raft) and is_broken(cls)]


def derive_scenario(variant: type[raft.Raft]) -> Scenario:
    """Check a broken variant, and return the schedule of its counterexample. Nodes are numbered as they appear."""
    trace = check_model(variant(), workers=1).violated[0].trace
    assert trace is not None
    servers = trace.steps[0].state.nodes
    leaders = [node for node in servers if servers[node].role is raft.Role.LEADER]
    events = [event for before, step in pairwise(trace.steps) for event in _list_stimuli(before.state, step)]
    order = list(dict.fromkeys([*leaders, *(node for _, node in events)]))
    return Scenario(
        identify(variant), bool(leaders), tuple((name, order.index(node)) for name, node in events)
    )


def _list_stimuli(before: Any, step: Step) -> Iterator[tuple[Stimulus, raft.Node]]:
    """Yield what a step's environment did. Any entry that a leader creates counts as a write."""
    assert step.event is not None
    node, after = step.event.at, step.state
    old, new = before.nodes[node], after.nodes[node]
    if new.current_term > old.current_term and new.role is not raft.Role.FOLLOWER:
        yield Stimulus.TIMEOUT, node
    if new.role is raft.Role.LEADER and len(new.log) > len(old.log):
        yield Stimulus.WRITE, node
    elif after.requests > before.requests:
        yield Stimulus.READ, node
    if after.crashes > before.crashes:
        yield Stimulus.RESTART, node


def _write_file() -> None:
    lines = [
        f'  "{each.variant}": {json.dumps({"warm": each.warm, "schedule": each.schedule})}'
        for each in map(derive_scenario, list_variants())
    ]
    FILE.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


if __name__ == "__main__":
    _write_file()
