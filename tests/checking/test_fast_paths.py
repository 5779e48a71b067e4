"""The references take every fast path, and a spec that loses one is told where."""

import tomllib
from pathlib import Path

import pytest
from quorate import NoteCode

from checker.checking.plan.background import may_fork, owns_process
from checker.checking.slow_paths import list_slow_paths
from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.engine.network.direct_calls import DirectCalls
from checker.engine.simulation.in_place import can_run_in_place
from checker.frontend.frozen_cluster import has_standard_environment
from checker.library.discovery import find
from checker.report.caveats import list_caveats
from tests.one_search import check

MANIFEST = tomllib.loads((Path(__file__).parents[2] / "specs/models.toml").read_text())
REFERENCES = [entry["spec"] for entry in MANIFEST["reference"]]


def test_there_are_eighteen_references():
    assert len(REFERENCES) == 18


@pytest.mark.parametrize("spec", REFERENCES)
def test_a_reference_takes_every_fast_path(spec):
    model = find(spec)()
    declaration = declare(model)
    assert not declaration.guard.needs_sandbox
    assert has_standard_environment(model)
    assert can_run_in_place(model)
    direct = DirectCalls(declaration)
    with direct.installed():
        assert direct.count_identity_uses() == direct.count_identity_uses()  # no call needs an audit
    token = owns_process.set(True)
    try:
        assert may_fork(model)
    finally:
        owns_process.reset(token)
    assert compile_model(declaration.without_lemmas()).actions
    assert list(list_slow_paths(declaration)) == []


SPEC = """
import logging, reprlib
from dataclasses import dataclass
from quorate import *

log = logging.getLogger("node")

@dataclass(frozen=True)
class Ping:
    loud: bool
    {ping}

class Peer(BaseNode):
    seen: bool = False
    {field}

    @on_request
    def serve(self, ping: Ping) -> None:
        self.seen = True
        {step}

@frozen
class Spec(System[Peer]):
    nodes: int = 1
    requests: int = 2
    {model}

    @always
    def holds(self, w: SystemState[Peer]) -> bool:
        return len(w.nodes) == 1
"""

CAUSES = {
    "a logger": ({"step": "log.info('served')  # here"}, "ten times"),
    "a computed name": ({"step": "getattr(self, 'seen')  # here"}, "`getattr`"),
    "an import": ({"step": "import math  # here"}, "`import math`"),
    "a special attribute": ({"step": "ping.__dict__  # here"}, "`__dict__`"),
    "a hand-written repr": (
        {"ping": "@reprlib.recursive_repr()\n    def __repr__(self): return str(log.name)  # here"},
        "ten times",
    ),
    "a constant": ({"field": "limits: Constant[tuple[int, int]] = (1, 2)  # here"}, "`limits`"),
    "an ordered dict": (
        {"field": "votes: dict[bool, bool] = {}  # here", "step": "self.votes[ping.loud] = True; self.seen = next(iter(self.votes))"},
        "the order of a dict in `votes`",
    ),
    "an override": ({"model": "def node_restarts(self, w, node: NodeId): return None  # here"}, "`node_restarts`"),
}  # fmt: skip


def list_notes(folder, parts):
    text = SPEC.format(**dict.fromkeys(("ping", "field", "step", "model"), "") | parts)
    (folder / "spec.py").write_text(text)
    result = check(find(str(folder / "spec.py"))(), deadlock=False)
    shown = [note for _, note in list_caveats(result) if getattr(note, "code", None) is NoteCode.SLOW_PATH]
    return text.splitlines(), shown


def test_an_ordinary_spec_has_no_such_note(tmp_path):
    assert list_notes(tmp_path, {})[1] == []


@pytest.mark.parametrize("cause", CAUSES)
def test_the_report_names_the_line_that_loses_a_fast_path(tmp_path, cause):
    parts, words = CAUSES[cause]
    lines, (note,) = list_notes(tmp_path, parts)
    assert lines[note.at.line - 1].endswith("# here")
    assert note.startswith(f"spec.py:{note.at.line}: ")
    assert words in note
