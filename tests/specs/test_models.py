"""The library matches its manifest: verdicts, state counts, and the lengths of the shortest counterexamples."""

import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from checker.api import check_model as check
from checker.engine.declare import declare
from checker.engine.search.options import Engine
from checker.library.discovery import Entry, library
from checker.result.diagnostics import NoteCode
from checker.result.result import Result
from checker.result.trace import Trace
from specs.consensus.raft.deployed_refinement import RaftDeployedRefinement
from tests.manifest import AUXILIARY

MANIFEST = Path(__file__).resolve().parents[2] / "specs" / "models.toml"
MODELS: list[dict[str, Any]] = tomllib.loads(MANIFEST.read_text())["model"]

ASYMMETRIC = {
    "causal-replicas": "eventual_delivery",
    "causal-snapshots": "eventual_delivery",
    "heartbeat-nodes": "false_suspicions_are_retracted",
    "raft-reconnection": "reachable_servers_follow_a_leader",
    "two-phase-commit-sites": "ac5_everyone_decides",
}
"""Specs that are explored without symmetry even where it is asked for, and a temporal property of each for which
something is asked of every single member of their only sort that has more than one."""

# with the default constants, no sort has two members that could be exchanged
ALONE = {"outbox", "saga"}
# no sorts, with any constants
WITHOUT_SORTS = {
    "retry-client",
    "vector-client",
    "write-ahead-log",
    "abstract-log",
    "store-locks",
    "store-sessions",
}


def entries() -> list[Entry]:
    """Every spec of the library."""
    specs, broken = library()
    assert broken == []
    return specs


def name_of(entry: dict[str, Any]) -> str:
    """The id and the constants of an entry."""
    orbits = ["orbits"] if entry.get("symmetry") else []
    return " ".join([entry["spec"], *[f"{k}={v}" for k, v in entry["constants"].items()], *orbits])


def cases() -> Iterator[Any]:
    """Every entry on each engine that can check it in reasonable time."""
    for entry in MODELS:
        large = entry.get("slow") or entry.get("engine") == "native"
        if not large:
            yield pytest.param("python", entry, id=f"python {name_of(entry)}")
        if large or entry.get("engine") != "python":
            yield pytest.param("native", entry, id=f"native {name_of(entry)}")


def run(engine: Engine, entry: dict[str, Any], *, symmetry: bool) -> Result:
    """Check one entry."""
    library_entry = next(spec for spec in entries() if spec.id == entry["spec"])
    model = library_entry.cls(**entry["constants"])
    return check(model, engine=engine, properties=entry.get("properties"), symmetry=symmetry)


def assert_shape(entry: dict[str, Any], trace: Trace) -> None:
    """Assert that a finite trace has the expected length, or that a lasso loops or stutters as expected."""
    if "loop" in entry:
        assert trace.loop is not None
        assert entry["loop"] == (not trace.stops)
    else:
        assert trace.loop is None
        assert entry["steps"] == len(trace.steps) - 1


@pytest.mark.parametrize(("engine", "entry"), [*cases()])
def test_a_model_matches_the_manifest(engine: Engine, entry: dict[str, Any]) -> None:
    """This compares the verdict, and either TLC's three counts or the violated property and its trace length."""
    result = run(engine, entry, symmetry=entry.get("symmetry", False))
    assert entry["verdict"] == str(result.verdict)
    if entry["verdict"] == "violated":
        (violated,) = result.violated
        assert entry["property"] == violated.name
        assert violated.trace is not None
        assert_shape(entry, violated.trace)
        assert violated.why
        assert result.exit_code == 1
    else:
        expected = (entry["distinct"], entry["generated"], entry["depth"])
        assert expected == (result.states.distinct, result.states.generated, result.states.depth)
        assert entry.get("represented") == result.states.represented
        assert not result.violated


@pytest.mark.parametrize(
    "entry",
    [
        entry
        for entry in MODELS
        if not entry.get("symmetry") and entry.get("engine") != "python" and entry["spec"] not in AUXILIARY
    ][::8],
    ids=name_of,
)
def test_symmetry_changes_no_verdict(entry: dict[str, Any]) -> None:
    """Symmetry reduction keeps the verdict, the total state count, the depth and the counterexample length.

    The total is `represented`. Where symmetry cannot be used it is `distinct`, and a note says so.
    """
    result = run("native", entry, symmetry=True)
    assert entry["verdict"] == str(result.verdict)
    if entry["verdict"] == "violated":
        (violated,) = result.violated
        assert entry["property"] == violated.name
        assert violated.trace is not None
        assert_shape(entry, violated.trace)
    else:
        states, told_apart = result.states, entry["spec"] in ASYMMETRIC
        apart = told_apart or (entry["spec"] in ALONE and entry["constants"] == {})
        apart |= entry["spec"] in WITHOUT_SORTS
        assert apart == (result.symmetry is None)
        remarked = any(note.startswith("no symmetry over") for note in result.notes)
        assert remarked == told_apart
        assert (None if apart else entry["distinct"]) == states.represented
        assert entry["depth"] == states.depth
        if apart:
            assert (entry["distinct"], entry["generated"]) == (states.distinct, states.generated)


@pytest.mark.parametrize(("spec", "prop"), ASYMMETRIC.items())
def test_only_a_per_member_property_rules_out_symmetry(spec: str, prop: str) -> None:
    """Without that property, symmetry reduction applies and represents all states."""
    (entry,) = [item for item in MODELS if item["spec"] == spec and item["constants"] == {}]
    (library_entry,) = [item for item in entries() if item.id == spec]
    others = [p.name for p in declare(library_entry.cls()).properties]
    assert prop not in others
    result = check(library_entry.cls(), engine="native", properties=others, symmetry=True)
    assert result.symmetry is not None
    assert entry["distinct"] == result.states.represented
    assert result.states.distinct < entry["distinct"]


def test_every_spec_of_the_library_is_in_the_manifest() -> None:
    """Every spec needs expected results."""
    assert {spec.id for spec in entries()} == {entry["spec"] for entry in MODELS}


def test_exactly_the_variants_marked_as_broken_are_violated() -> None:
    """A variant may also be a correct alternative, whose docstring does not begin with "Broken:"."""
    violated = {entry["spec"] for entry in MODELS if entry["verdict"] == "violated"}
    assert {spec.id for spec in entries() if spec.broken} == violated
    assert all(spec.variant_of is not None for spec in entries() if spec.broken)


def test_every_original_has_at_least_two_broken_variants() -> None:
    """Broken variants show that the properties can fail."""
    for spec in entries():
        if spec.variant_of is None and spec.id not in {"consensus", *AUXILIARY}:
            broken = [other for other in entries() if other.broken and other.variant_of is spec.cls]
            assert len(broken) >= 2, spec.id


def test_the_mapping_of_deployed_raft_stays_in_generated_code_beyond_the_last_term() -> None:
    """If it raised there, CPython would repeat each such step, and the entries above would take an hour."""
    result = check(
        RaftDeployedRefinement(), engine="native", properties=["as_abstract_raft"], max_states=5000
    )
    assert any("current_term" in reached.bound for reached in result.bounds_reached)
    assert NoteCode.PYTHON_FALLBACK not in [note.code for note in result.notes]
