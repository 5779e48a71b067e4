"""Tiers for tests that repeat one comparison on each spec of the library: CI takes a few families, `full` the rest."""

from __future__ import annotations

import tomllib
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Any

import pytest

MANIFEST = Path(__file__).resolve().parents[1] / "specs" / "models.toml"
TABLES: dict[str, list[dict[str, Any]]] = tomllib.loads(MANIFEST.read_text())
PYTHON_ONLY = {entry["spec"] for entry in TABLES["model"] if entry.get("engine") == "python"}
"""Specs outside the compiled subset, which tests of the compiler, the native engine and the prover cannot use."""

TOO_LARGE = {entry["spec"] for entry in TABLES["no_proof"] if "too_large" in entry}
"""Specs that compile, but whose steps the prover cannot turn into formulas."""

PROVES = {entry["spec"]: entry["of"] for entry in (*TABLES["proof"], *TABLES["any_size"]) if "of" in entry}
"""Specs that only add lemmas, each with the spec that they prove."""
AUXILIARY = {*PROVES, *(entry["subclass"] for entry in TABLES["refinement"] if "subclass" in entry)}
"""Specs that only add lemmas or a refinement mapping to another one."""

CI_SPECS = {
    "consensus",
    "voting",
    "paxos",
    "raft",
    "two-phase-commit-sites",
    "cas-counter",
    "optimistic-lock",
    "two-phase-commit",
    "simple-two-phase-commit",
}
CI_FAMILIES = ("voting-", "mutex", "transaction-commit")
"""Small specs whose broken variants run in CI too."""


def tier_of(spec: str) -> list[pytest.MarkDecorator]:
    in_ci = spec in CI_SPECS or spec.startswith(CI_FAMILIES)
    return [pytest.mark.slow if in_ci else pytest.mark.full]


def tiered(specs: Iterable[str]) -> list[Any]:
    """Ids of specs as test parameters."""
    return [pytest.param(spec, marks=tier_of(spec)) for spec in specs]


def sample(cases: Collection[str], *in_ci: str) -> list[Any]:
    """Test parameters of which CI runs the named ones, and the full tier the others."""
    assert set(in_ci) <= set(cases), f"no such cases: {set(in_ci) - set(cases)}"
    return [
        pytest.param(case, marks=pytest.mark.slow if case in in_ci else pytest.mark.full) for case in cases
    ]
