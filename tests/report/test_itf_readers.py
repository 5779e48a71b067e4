"""Third-party ITF libraries can read our traces.

The Python package is a test dependency. The Rust crate is built in a temporary folder, if cargo can build it.
"""

import json
import shutil
import subprocess
from enum import Enum
from pathlib import Path

import pytest
from click.testing import CliRunner

from checker.cli.app import group
from checker.lang.types import (
    BagType,
    EnumType,
    IntType,
    MapType,
    NoneType,
    SeqType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)
from checker.lang.values import Bag, Map, Sort
from checker.result.codec import decode, encode


class Node(Sort, label="n"):
    """A node."""


class Vote(Enum):
    YES = 1


class Nothing(Enum):
    """A class with the name that None has in ITF."""

    AT_ALL = 1


INT, NODE = IntType(0, 1 << 60), SortType(Node, 2)
PAIR = TupleType((INT, INT))
VALUES = [
    (None, UnionType((EnumType(Vote), NoneType()))),
    (Vote.YES, UnionType((EnumType(Vote), NoneType()))),
    (1 << 60, UnionType((INT, NoneType()))),
    ((1, 2), UnionType((PAIR, NoneType()))),
    ((1, 2), UnionType((SeqType(INT, 3), NoneType()))),
    (frozenset({1}), UnionType((SetType(INT), NoneType()))),
    (Map({Node(1): 1, Node(2): 2}), UnionType((MapType(NODE, INT), EnumType(Vote)))),
    (Bag([Node(1)]), UnionType((BagType(NODE, 2, None), NoneType()))),
    (None, UnionType((EnumType(Nothing), EnumType(Vote), NoneType()))),
    (Nothing.AT_ALL, UnionType((EnumType(Nothing), EnumType(Vote), NoneType()))),
]


@pytest.mark.parametrize(("value", "type_"), VALUES)
def test_every_option_of_a_union_is_a_class_for_python(value: object, type_: UnionType) -> None:
    itf_py = pytest.importorskip("itf_py")
    written = encode(value, type_, itf=True)
    read = itf_py.value_from_json(written)
    assert type(read).__name__ == written["tag"]
    assert decode(json.loads(json.dumps(written)), type_) == value


@pytest.fixture(scope="module")
def trace(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a counterexample with options, several record types, sets and maps."""
    file = tmp_path_factory.mktemp("itf") / "paxos.itf.json"
    CliRunner().invoke(group, ["check", "paxos-ignores-promise", "--save-trace", str(file)])
    return file


def test_python_reads_a_trace(trace: Path) -> None:
    itf_py = pytest.importorskip("itf_py")
    read = itf_py.trace_from_json(json.loads(trace.read_text()))
    assert read.vars == ["max_bal", "max_vbal", "max_val", "msgs"]
    assert {type(message).__name__ for message in read.states[-1].values["msgs"]} >= {"OneA", "OneB"}


def test_metadata_are_strings_except_for_the_index(trace: Path) -> None:
    """Typed readers accept nothing else."""
    data = json.loads(trace.read_text())
    metadata = [data["#meta"], *(state["#meta"] for state in data["states"])]
    assert all(
        isinstance(value, str) for about in metadata for name, value in about.items() if name != "index"
    )


READER = """
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(tag = "tag", content = "value")]
enum Vote { Nothing, Value(String) }

#[derive(Debug, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(tag = "tag", content = "value")]
enum Message {
    OneA { bal: i64 },
    OneB { acc: String, bal: i64, mbal: i64, mval: Vote },
    TwoA { bal: i64, val: String },
    TwoB { acc: String, bal: i64, val: String },
}

#[derive(Debug, Deserialize)]
#[allow(dead_code)]
struct State { max_bal: BTreeMap<String, i64>, max_val: BTreeMap<String, Vote>, msgs: BTreeSet<Message> }

fn main() {
    let text = std::fs::read_to_string(std::env::args().nth(1).unwrap()).unwrap();
    let trace: itf::Trace<State> = itf::trace_from_str(&text).unwrap();
    println!("{} states, the last after {}", trace.states.len(), trace.states.last().unwrap().meta.other["action"]);
}
"""


@pytest.mark.external
def test_rust_reads_a_trace(trace: Path, tmp_path: Path) -> None:
    cargo = shutil.which("cargo")
    if cargo is None:
        pytest.skip("cargo is not installed")
    (tmp_path / "src").mkdir()
    (tmp_path / "src" / "main.rs").write_text(READER)
    (tmp_path / "Cargo.toml").write_text(
        '[package]\nname = "reader"\nversion = "0.0.0"\nedition = "2024"\n\n[workspace]\n\n'
        '[dependencies]\nitf = "0.4"\nserde = { version = "1", features = ["derive"] }\n'
    )
    fetched = subprocess.run([cargo, "fetch"], cwd=tmp_path, capture_output=True, text=True, check=False)
    if fetched.returncode:
        pytest.skip(f"the crate cannot be had: {fetched.stderr.strip().splitlines()[-1]}")
    states = json.loads(trace.read_text())["states"]
    run = subprocess.run(
        [cargo, "run", "--quiet", "--target-dir", str(tmp_path / "target"), "--", str(trace)],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert run.stdout == f"{len(states)} states, the last after {states[-1]['#meta']['action']}\n", run.stderr
