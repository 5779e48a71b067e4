"""The JSON Schemas in docs/schemas describe what the commands write, and what earlier releases wrote.

The published schemas allow unknown keys, because a later release may add some. These tests validate against
closed copies, so a key that a command writes needs a description.
"""

import json
import re
import subprocess
import tarfile
from functools import cache, reduce
from operator import getitem
from pathlib import Path
from typing import get_args

import pytest
from click.testing import CliRunner
from jsonschema import Draft202012Validator
from referencing import Registry, Resource

from checker.cli.app import group
from checker.result.assumptions import AssumptionKind
from checker.result.difference import Obstacle, PropertyStatus, Safety
from checker.result.larger import AttemptStatus
from checker.result.proof import Method, ObligationStatus
from checker.result.result import Evidence, PropertyKind, Verdict

ROOT = Path(__file__).resolve().parents[2]
DOCS, RELEASED, SPECS = ROOT / "docs", ROOT / "tests/released", ROOT / "tests/cli/specs"
SCHEMAS = {file.name: json.loads(file.read_text("utf-8")) for file in sorted(DOCS.glob("schemas/*.json"))}

CLUSTER = """
from dataclasses import dataclass

from quorate import BaseNode, NodeId, System, SystemState, always, frozen, on_message, on_timer


@dataclass(frozen=True)
class Hello: ...


class Node(BaseNode):
    greeted: bool = False

    def start(self) -> None:
        self.set_timer("greet")

    @on_timer
    def greet(self) -> None:
        self.broadcast(Hello())

    @on_message
    def hello(self, m: Hello, sender: NodeId) -> None:
        self.greeted = True


@frozen
class Greeting(System[Node]):
    nodes: int = 2

    @always
    def one_is_not_greeted(self, w: SystemState[Node]) -> bool:
        return not all(node.greeted for node in w.nodes.values())
"""

TASKS = """
import asyncio

from quorate import Model, Shared, frozen, process


class State(Shared):
    started: bool = False


@frozen
class Waiting(Model[State]):
    @process
    async def main(self, s: State) -> None:
        s.started = True
        await asyncio.create_task(asyncio.Event().wait())
"""


def find_objects(schema):
    """Yield each part of a schema that lists the keys of an object."""
    if isinstance(schema, dict):
        if "type" in schema and "properties" in schema:
            yield schema
        schema = list(schema.values())
    for part in schema if isinstance(schema, list) else ():
        yield from find_objects(part)


@cache
def build_validator(name, *, closed):
    """Return the validator of a schema file. A `closed` one rejects the keys that the schemas do not list."""
    schemas = json.loads(json.dumps(SCHEMAS))
    for part in find_objects(schemas) if closed else ():
        part.setdefault("additionalProperties", False)
    registry = Registry().with_resources((file, Resource.from_contents(s)) for file, s in schemas.items())
    return Draft202012Validator({"$ref": name}, registry=registry.crawl())


def validate(document):
    """Validate a document against the closed copy of the schema that it names. Only ITF names none."""
    name = re.fullmatch(r"quorate\.(\w+)/1", document["schema"])[1] if "schema" in document else "itf"
    build_validator(f"{name}.json", closed=True).validate(document)
    return document


def run(command):
    """Run a command, in which `@` stands for the folder of the small specs, and return its output."""
    arguments = [word.replace("@", f"{SPECS}/") for word in command.split()]
    result = CliRunner().invoke(group, arguments, catch_exceptions=False)
    assert result.stdout, result.stderr
    return result.stdout


def look_up(document, path):
    """Return the part of a document at a path such as `properties/0/trace`."""
    return reduce(getitem, (int(key) if key.isdigit() else key for key in path.split("/")), document)


def has_value(data, key):
    """True if the key occurs anywhere in the data with a value that is neither null nor empty."""
    if isinstance(data, dict):
        return data.get(key) not in (None, [], {}) or has_value(list(data.values()), key)
    return isinstance(data, list) and any(has_value(item, key) for item in data)


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("name", SCHEMAS)
def test_schema_is_valid_open_and_documented(name):
    Draft202012Validator.check_schema(SCHEMAS[name])
    for part in find_objects(SCHEMAS[name]):
        assert part.get("additionalProperties") is not False
        assert [key for key, s in part["properties"].items() if not {"description", "$ref"} & set(s)] == []
    assert f"(schemas/{name})" in (DOCS / "json-formats.md").read_text("utf-8")


@pytest.mark.parametrize("name", SCHEMAS)
def test_references_to_schemas_and_pages_resolve(name):
    text = (DOCS / "schemas" / name).read_text("utf-8")
    for file, path in re.findall(r'"\$ref": "([^"#]*)#?/?([^"]*)"', text):
        schema = SCHEMAS[file or name]
        assert look_up(schema, path) if path else schema
    for page, anchor in re.findall(r"(\.\./[\w./-]+\.md)(?:#([\w-]+))?", text):
        headings = re.findall(r"(?m)^#+ (.*)", (DOCS / "schemas" / page).read_text("utf-8"))
        assert not anchor or anchor in {re.sub(r"[^\w -]", "", h).lower().replace(" ", "-") for h in headings}


def test_schemas_list_the_values_of_the_source():
    enums = {
        "common.json/$defs/property_kind": get_args(PropertyKind),
        "common.json/$defs/assumption_kind": get_args(AssumptionKind),
        "common.json/$defs/larger_bounds/items/properties/outcome": get_args(AttemptStatus),
        "proof.json/properties/method": get_args(Method),
        "proof.json/$defs/obligation/properties/outcome": get_args(ObligationStatus),
        "difference.json/$defs/property/properties/outcome": get_args(PropertyStatus),
        "difference.json/properties/safety": [None, *(safety.value for safety in Safety)],
    }
    for path, values in enums.items():
        assert set(look_up(SCHEMAS, path)["enum"]) == set(values), path
    obstacles = look_up(SCHEMAS, "difference.json/$defs/obstacle/oneOf")
    assert {option["const"] for option in obstacles} == {None, *(obstacle.value for obstacle in Obstacle)}
    verdicts = build_validator("common.json#/$defs/verdict", closed=True)
    for evidence in Evidence:
        verdicts.validate(str(Verdict(evidence, 12 if evidence is Evidence.BOUNDED else None)))


PYTHON = "--engine python --no-cache --no-larger-bounds"
REPORTS = {
    "pass": (f"check two-phase-commit -c rms=2 {PYTHON}", "symmetry represented taken"),
    "violation": (f"check two-phase-commit-unilateral-abort -c rms=2 {PYTHON}", "why added decisive"),
    "lasso": (f"check @light.py:IdleBattery {PYTHON}", "loop fairness beside counterpart"),
    "bound": (f"check @counter.py -c jump=9 {PYTHON}", "bounds_reached"),
    "unfinished": (f"check @counter.py --max-states 2 {PYTHON}", "unfinished stop_reason diagnostics"),
    "larger bounds": ("check @counter.py --engine python --no-cache", "larger_bounds"),
    "cluster": (f"check cluster.py {PYTHON}", "cluster"),
    "tasks": ("check tasks.py --engine asyncio --no-cache --no-larger-bounds", "story stacks"),
    "several specs": (f"check @counter.py missing.py {PYTHON}", "properties error errors"),
    "simulation": ("simulate @counter.py -c jump=5 --engine python", "trace"),
    "proof": ("prove @counter.py", "obligations invariant"),
    "failed proof": ("prove @lemmas.py --no-find-lemmas", "failures"),
    "assumptions": ("assumptions @light.py:Battery", "without steps"),
    "matrix": ("matrix @light.py:Battery @light.py:IdleBattery", "models steps"),
    "regression": ("diff @light.py:Battery @light.py:FlashingBattery", "methods only_new only_old"),
    "line that never ran": ("diff @rounds.py:Rounds @rounds.py:Broken", "unnoticed open next"),
}
"""Each command, with the keys that its report must fill for the case to test them."""


@pytest.mark.parametrize("case", REPORTS)
def test_report_is_described(case):
    command, keys = REPORTS[case]
    Path("cluster.py").write_text(CLUSTER)
    Path("tasks.py").write_text(TASKS)
    report = validate(json.loads(run(f"{command} --format json")))
    assert [key for key in keys.split() if not has_value(report, key)] == []


@pytest.mark.parametrize(
    ("arguments", "key"),
    [("cluster.py fixed.py", "confirmation"), ("fixed.py silent.py --rolling", "mixture")],
    ids=["fix", "rolling upgrade"],
)
def test_diff_of_clusters_is_described(arguments, key):
    fixed = CLUSTER.replace("self.greeted = True", "self.greeted = False")
    Path("cluster.py").write_text(CLUSTER)
    Path("fixed.py").write_text(fixed)
    Path("silent.py").write_text(fixed.replace("self.broadcast(Hello())", "pass"))
    report = validate(json.loads(run(f"diff {arguments} --format json")))
    assert has_value(report, key)
    assert has_value(report, "sample")


def test_diff_of_a_revision_is_described():
    Path("counter.py").write_text((SPECS / "counter.py").read_text())
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for arguments in (["init"], ["add", "."], ["commit", "-m", "Add a spec"]):
        subprocess.run([*git, *arguments], check=True, capture_output=True)
    assert validate(json.loads(run("diff HEAD --format json")))["schema"] == "quorate.differences/1"


@pytest.mark.parametrize("file", ["lasso.json", "lasso.run.json", "lasso.itf.json"])
def test_saved_trace_is_described(file):
    run(f"check @light.py:IdleBattery {PYTHON} --save-trace {file}")
    assert validate(json.loads(Path(file).read_text()))["loop"] is not None


def test_graph_is_described():
    CliRunner().invoke(group, ["show", f"{SPECS}/counter.py", "--graph", "graph.json"])
    assert validate(json.loads(Path("graph.json").read_text()))["transitions"]


def test_run_files_of_the_library_are_described():
    assert [validate(json.loads(file.read_bytes())) for file in ROOT.glob("specs/runs/*.json")]


@pytest.mark.parametrize("name", ["result.json", "trace.json", "trace.itf.json"])
def test_oldest_stored_file_is_described(name):
    validate(json.loads((RELEASED / name).read_bytes()))


@pytest.mark.parametrize("release", sorted(file.parent.name for file in RELEASED.glob("*/traces.tar.gz")))
def test_stored_files_of_a_release_are_described(release):
    with tarfile.open(RELEASED / release / "traces.tar.gz") as archive:
        assert [validate(json.load(archive.extractfile(member))) for member in archive]


@pytest.mark.parametrize(
    ("path", "key", "value"),
    [
        ("properties/0", "verdict", "fine"),
        ("properties/0", "kind", "never"),
        ("properties/0/trace", "steps", []),
        ("properties/0/trace/steps/1/state", "sent", {"#set": 3}),
        ("properties/0/trace/steps/1/state", "phase", {"#map": [["rm1"]]}),
        ("properties", 0, {"name": "no_verdict"}),
        ("states", "distinct", "48"),
    ],
)
def test_wrong_document_is_rejected(path, key, value):
    result = json.loads((RELEASED / "result.json").read_bytes())
    look_up(result, path)[key] = value
    assert not build_validator("result.json", closed=False).is_valid(result)


@pytest.mark.parametrize("path", ["states", "properties/0", "properties/0/trace/steps/1/changes/0"])
def test_only_the_closed_copy_rejects_a_new_key(path):
    result = json.loads((RELEASED / "result.json").read_bytes())
    look_up(result, path)["new_key"] = 1
    assert build_validator("result.json", closed=False).is_valid(result)
    assert not build_validator("result.json", closed=True).is_valid(result)
