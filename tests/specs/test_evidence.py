"""Everything that runs has a proof or a checked refinement to one, and `docs/protocols/evidence.md` says which."""

import inspect
import re

import pytest
from click.testing import CliRunner

from checker.api import check_model as check
from checker.cli.show import command as show_command
from checker.engine.declare import declare
from checker.frontend.methods import find_method
from checker.lang import frozen
from checker.lang.node_handlers import is_generated_cluster, parts_of
from checker.lang.source import is_generated
from checker.library.discovery import find
from checker.library.evidence import list_evidence
from impl.services.registry import SERVICES
from specs.client import lease_lock, updates, vote
from tests.impl.test_representation import protocol_of
from tests.manifest import AUXILIARY, MANIFEST, PROVES, PYTHON_ONLY
from tests.specs import evidence
from tests.specs.evidence import REFINEMENTS, RUNS

PAGE = MANIFEST.parents[1] / "docs" / "protocols" / "evidence.md"
TABLES = {"references": evidence.format_references, "running": evidence.format_running}
OBSTACLES = evidence.TABLES["no_any_size"]


@pytest.mark.parametrize("service", SERVICES)
def test_service_is_listed_with_a_model_of_its_code(service):
    (spec,) = [spec for spec, entry in RUNS.items() if entry.get("service") == service]
    rules = [cls for cls in type(protocol_of(service)).__mro__ if cls.__module__.startswith("quorate.specs.")]
    assert rules
    assert all(issubclass(find(spec), cls) for cls in rules)


def test_client_coroutines_are_listed():
    coroutines = {
        name
        for module in (lease_lock, updates, vote)
        for name, _ in inspect.getmembers(module, inspect.iscoroutinefunction)
    }
    listed = {name for entry in RUNS.values() for name in entry.get("code", ())}
    assert listed == coroutines | {"LeaseLock", "WriteAheadLog"}


@pytest.mark.parametrize("spec", RUNS | REFINEMENTS)
def test_running_spec_reaches_a_proof(spec):
    entry = RUNS.get(spec, {})
    assert evidence.reaches_proof(spec) != entry.get("unproved", False)
    assert "unproved" not in entry or "part" in entry


@pytest.mark.parametrize("table", ["model", "any_size"])
def test_chain_needs_both_the_check_and_the_proof(table, monkeypatch):
    monkeypatch.setitem(evidence.TABLES, table, [])
    assert not evidence.reaches_proof("zab-store")


BASES = PROVES | {entry["subclass"]: spec for spec, entry in REFINEMENTS.items() if "subclass" in entry}


@pytest.mark.parametrize("spec", BASES)
def test_auxiliary_subclass_overrides_no_rule(spec):
    """Otherwise its proof or refinement would be about other code than runs."""
    base, subclass = find(BASES[spec]), find(spec)
    # The proof of Raft has other lemmas than `raft`, so it shares the rules and properties without deriving from it.
    assert issubclass(subclass, base) or spec == "raft-any-size"
    safety = {prop.name for prop in declare(base()).properties if prop.kind != "sometimes"}
    assert safety <= {prop.name for prop in declare(subclass()).properties}
    overridden = {
        name
        for name, method in inspect.getmembers(base, inspect.isfunction)
        if not name.startswith("__") and getattr(subclass, name, method) is not method
    }
    # A history variable makes node classes generate their handlers again.
    assert [part.code for part in parts_of(subclass)] == [part.code for part in parts_of(base)]
    written = {name for name in overridden if not is_generated_cluster(find_method(subclass, name).owner)}
    # So does a consistency model, for the methods that record and check the requests.
    written = {name for name in written if not is_generated(getattr(subclass, name).__code__.co_filename)}
    assert written <= {"begin_history", "remember", "record"}


@pytest.mark.parametrize("spec", REFINEMENTS)
def test_broken_variant_violates_the_refinement(spec):
    entry = REFINEMENTS[spec]
    cls = find(entry["broken"])
    if "subclass" in entry:
        mapped = find(entry["subclass"])
        cls = frozen(type("Broken", (mapped, cls), {"__module__": mapped.__module__}))
    (name,) = evidence.list_mappings(spec)
    (violated,) = check(cls(**entry["constants"]), properties=[name]).violated
    assert (violated.kind, len(violated.trace.steps) - 1) == ("refinement", entry["steps"])


def test_a_spec_with_safety_properties_has_either_a_proof_or_an_obstacle():
    """A one-page spec has no room for lemmas. It is tied to a full spec instead, in `test_simple_specs.py`."""
    proved = {entry["spec"] for table in ("any_size", "proof") for entry in evidence.TABLES[table]} | {
        *PROVES.values()
    }
    obstacles = {entry["spec"] for entry in evidence.TABLES["no_proof"]}
    assert not proved & obstacles
    for spec in evidence.SPECS.keys() - proved - obstacles - PYTHON_ONLY - AUXILIARY:
        assert spec.startswith("simple-") or not evidence.list_unproved({"spec": spec, "properties": []}), (
            spec
        )


def test_a_one_page_spec_has_a_proof_for_any_size_or_an_obstacle():
    proved = {entry[key] for entry in evidence.TABLES["any_size"] for key in entry.keys() & {"spec", "of"}}
    explained = {entry["spec"] for entry in OBSTACLES}
    assert {spec for spec in evidence.SPECS if spec.startswith("simple-")} <= proved | explained
    assert not proved & explained
    assert {entry["nearest"] for entry in OBSTACLES if "nearest" in entry} <= proved


@pytest.mark.parametrize(
    ("spec", "label", "text"),
    [
        ("two-phase-commit", "checked", "rms=10"),
        ("raft-reads-as-raft", "checked", "within bounds; only as_raft"),
        ("raft", "safety checked", "any number of messages and crashes; max_term=3"),
        ("raft-deployed", "safety checked", "; except "),
        ("raft", "proved, any size", "in raft-any-size"),
        ("abstract-register", "proved, any size", "read_quorum + write_quorum > replicas"),
        ("paxos-commit", "proved, any size", "; except as_transaction_commit.fairness"),
        ("failover-servers", "proved, this size", "within bounds"),
        ("reference-quorum-register", "not proved", "linearizable"),
        ("zab", "refinement", "checked in zab-refinement; the mistake of zab-broadcasts-early"),
        ("simple-paxos", "no proof for any size", "The nearest proof is that of paxos."),
    ],
)
def test_evidence_of_a_spec_states_its_limits(spec, label, text):
    assert any(name == label and text in description for name, description in list_evidence(spec))


def test_unfinished_or_failing_search_is_no_evidence():
    inconclusive = [entry for entry in evidence.TABLES["model"] if entry["verdict"] == "unknown"]
    for spec in {inconclusive[0]["spec"], "raft-forgets-vote"}:
        complete = [entry for entry in evidence.select("model", spec) if "exhaustive" in entry["verdict"]]
        sizes = {frozenset(entry["constants"].items()) for entry in complete}
        assert [label for label, _ in list_evidence(spec)].count("checked") == len(sizes)


def test_size_checked_with_and_without_symmetry_is_listed_once():
    assert list_evidence("paxos").count(("checked", "acceptors=3 values=2 max_ballot=1")) == 1


def test_show_prints_the_evidence():
    printed = CliRunner().invoke(show_command, ["consensus"]).output.partition("\nevidence\n")[2]
    assert re.search(r"checked +values=3\n", printed)
    assert re.search(r"proved, any size +any values\n", printed)


def test_tables_are_current(request):
    text = PAGE.read_text(encoding="utf-8")
    expected, count = re.subn(
        r"(<!-- evidence: (\w+) -->\n\n)(\|.*\n)+", lambda match: match[1] + TABLES[match[2]](), text
    )
    assert count == len(TABLES)
    if request.config.getoption("--rewrite"):
        PAGE.write_text(expected, encoding="utf-8")
    else:
        assert text == expected
