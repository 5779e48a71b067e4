"""Every cell of the table "Each store against each model" in `docs/protocols/others.md` is what a check finds."""

import re
from typing import Any

import pytest
from quorate import Causal, Goal, Linearizable, Sequential, frozen

from checker.api import check
from specs.reference import causal_store, linearizable_store, sequential_store, timestamp_store
from tests.checking.small_budgets import lower_budgets, skip_larger_searches
from tests.conftest import ROOT

STORES = {
    "linearizable": (linearizable_store, linearizable_store.ReferenceLinearizableStore),
    "sequential": (sequential_store, sequential_store.ReferenceSequentialStore),
    "timestamp": (timestamp_store, timestamp_store.ReferenceTimestampStore),
    "causal": (causal_store, causal_store.ReferenceCausalStore),
}


@pytest.fixture(autouse=True)
def small_budgets(monkeypatch: pytest.MonkeyPatch) -> None:
    """These still find every violation in the table."""
    lower_budgets(monkeypatch)
    skip_larger_searches(monkeypatch)


def read_row(store: str) -> dict[str, bool]:
    """Return whether the page says that a store has each property."""
    page = (ROOT / "docs" / "protocols" / "others.md").read_text(encoding="utf-8")
    (header,) = re.findall(r"^\| store \| (.*) \|$", page, re.MULTILINE)
    (row,) = re.findall(rf"^\| \[`reference-{store}-store`\]\S* \| (.*) \|$", page, re.MULTILINE)
    marks = [{"✓": True, "✗": False}[mark] for mark in row.split(" | ")]
    return dict(zip(header.split(" | "), marks, strict=True))


def claim_everything(store: str) -> Any:
    """Return a small instance of a store with the properties of all columns."""
    module, reference = STORES[store]
    replica = module.Replica

    @frozen
    class Claims(reference):
        crashes: int = 0
        max_in_flight: int = 1

        linearizable = Linearizable(module.Store)
        sequential = Sequential(module.Store)
        causal = Causal(module.Store)
        converges = Goal.reaches(
            lambda w, nodes: all(
                a.data == b.data
                for a in w.nodes.values()
                for b in w.nodes.values()
                if isinstance(a, replica) and isinstance(b, replica)
            ),
            connected="all",
        )
        available = Goal.answers(everywhere=True, connected=1)

    return Claims()


@pytest.mark.parametrize("store", STORES)
def test_store_has_the_properties_that_the_page_claims(store: str) -> None:
    claimed = [name for name, holds in read_row(store).items() if holds]
    result = check(claim_everything(store), properties=claimed, larger_bounds=True)
    assert (result.exit_code, result.gaps) == (0, ())
    assert {prop.name for prop in (*result.properties, *result.goals)} == set(claimed)


@pytest.mark.parametrize(
    ("store", "name"),
    [(store, name) for store in STORES for name, holds in read_row(store).items() if not holds],
)
def test_store_violates_the_others(store: str, name: str) -> None:
    result = check(claim_everything(store), properties=[name], larger_bounds=True)
    assert [prop.name for prop in result.violated] == [name]
