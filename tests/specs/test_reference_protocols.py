"""Each reference protocol is short, stands alone, and runs from its file without losing an acknowledged request."""

import ast
import inspect
import json
import time
from pathlib import Path

import pytest
from click.testing import CliRunner
from quorate import NodeId, Reply, Send, Sequential, frozen

from checker.cli.app import group
from checker.lang.claims import find_claims
from checker.lang.consistency import list_consistency_models
from checker.lang.goals import list_goals
from checker.lang.node_runner import Runners
from checker.library.discovery import find
from checker.library.references import list_references
from impl.cluster.client import Client
from specs.reference import multi_paxos, raft
from specs.reference.linearizable_store import Store
from specs.reference.linearizable_store_variants import ReferenceLinearizableStoreReadsLocally
from tests.conftest import ROOT
from tests.docs.test_docs import run_page
from tests.manifest import TABLES
from tests.one_search import check

NODES = ("n1", "n2", "n3")
REFERENCES = {reference.spec: reference for reference in list_references()}
FILES = {(file := Path(inspect.getfile(find(spec)))).stem: file for spec in REFERENCES}


@pytest.mark.parametrize("name", FILES)
def test_it_is_short_and_imports_only_the_language(name):
    text = FILES[name].read_text()
    nodes = list(ast.walk(ast.parse(text)))
    assert not any(isinstance(node, ast.Import) for node in nodes)
    assert {node.module for node in nodes if isinstance(node, ast.ImportFrom)} <= {
        "dataclasses",
        "typing",
        "quorate",
    }
    docstrings = [
        node for node in nodes if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    ]
    prose = {line for node in docstrings for line in range(node.lineno, node.end_lineno + 1)}
    lines = [line.strip() for number, line in enumerate(text.splitlines(), 1) if number not in prose]
    assert sum(line[:1] not in ("", "#") for line in lines) <= 185


@pytest.mark.parametrize("name", FILES)
def test_its_essay_says_what_is_left_out_and_names_the_source(name):
    essay = ast.get_docstring(ast.parse(FILES[name].read_text()))
    assert "Left out: " in " ".join(essay.split())
    assert essay.split("\n\n")[-1].startswith("Source: ")


@pytest.mark.parametrize("spec", REFERENCES)
def test_each_has_the_same_evidence(spec):
    cls, reference = find(spec), REFERENCES[spec]
    model, claims = cls(), [dict(claim) for claim in find_claims(cls)[1]]
    assert max([model.nodes, *(claim["nodes"] for claim in claims)]) == reference.nodes >= 3
    assert model.crashes >= 1
    assert model.lossy or model.max_delay is not None
    assert list_goals(cls)
    assert next(iter(list_consistency_models(cls)), None) == reference.unproved
    (proof,) = [entry for entry in TABLES["any_size"] if entry.get("of", entry["spec"]) == spec]
    assert {"nodes", "crashes", "max_in_flight"} <= set(proof["any"])
    assert proof.keys().isdisjoint({"properties", "not_proved", "bounds_left"})


def test_the_linearizable_store_with_local_reads_is_still_sequential():
    @frozen
    class Weaker(ReferenceLinearizableStoreReadsLocally):
        linearizable = None
        sequential = Sequential(Store)

    assert check(Weaker(max_in_flight=1, largest_int=1, requests=3), properties=["sequential"]).holds


@pytest.mark.usefixtures("cluster")
@pytest.mark.parametrize("spec", REFERENCES)
def test_the_run_on_its_page_keeps_the_guarantee_through_a_kill(spec, tmp_path):
    text = (ROOT / "docs" / "protocols" / f"{REFERENCES[spec].page}.md").read_text().partition("## Run\n")[2]
    assert "stop --kill" in text
    run_page(text, tmp_path)


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield tmp_path / "cluster"
    CliRunner().invoke(group, ["cluster", "stop"])


def run(*arguments):
    result = CliRunner().invoke(group, [*map(str, arguments)])
    assert result.exit_code == 0, result.output


def start(name):
    """Start a reference from its file. The run on its page covers the simulation that `--unchecked` skips."""
    run("cluster", "init", "--unchecked", "--service", FILES[name])
    run("cluster", "start")


def wait_for(find):
    deadline = time.monotonic() + 120
    while not (result := find()):
        assert time.monotonic() < deadline
        time.sleep(0.05)
    return result


def call(cluster: Path, node: str, method: str, path: str, **options):
    with Client(cluster, node=node) as client:
        return client.persist(method, path, **options).json()


def submit(cluster, text, nodes):
    """Offer a request to the nodes until one replies."""

    def offer():
        for node in nodes:
            result = CliRunner().invoke(group, ["cluster", "request", "--node", node, "--json", text])
            if result.exit_code == 0 and (reply := json.loads(result.stdout).get("reply")):
                return reply
        return None

    return wait_for(offer)


def read(cluster, node):
    return call(cluster, node, "GET", "/v1/state")["state"]


@pytest.mark.parametrize(
    ("name", "log", "count", "index", "first"),
    [
        ("raft", "log", "commit_index", "index", 1),
        ("multi_paxos", "accepted", "chosen", "slot", 0),
        ("zab", "history", "delivered", "index", 0),
    ],
)
def test_a_log_keeps_every_acknowledged_write(cluster, name, log, count, index, first):
    start(name)
    written = {}
    for number, victims in enumerate([("n1",), ("n2",), NODES, ()]):
        up = NODES if victims == NODES else [node for node in NODES if node not in victims]
        if victims:
            run("cluster", "stop", "--kill", *victims)
        if victims == NODES:
            run("cluster", "start")
        position = submit(cluster, f'Write(value="v{number}")', up)[index] - first
        assert written.setdefault(position, f"v{number}") == f"v{number}"
        run("cluster", "start")
    for node in NODES:
        wait_for(lambda node=node: read(cluster, node)[count] > max(written))
        entries = read(cluster, node)[log]
        assert {position: entries[position]["command"]["value"] for position in written} == written


def test_a_reply_is_the_answer_although_an_earlier_request_got_none(cluster):
    """The register has no request ids. Its consistency model says that a reply answers the latest request."""
    start("quorum_register")
    run("cluster", "stop", "--kill", "n2", "n3")
    result = CliRunner().invoke(group, ["cluster", "request", "--node", "n1", "Write(1)"])
    assert "accepted, no reply" in result.output
    run("cluster", "stop", "--kill", "n1")
    run("cluster", "start")
    assert submit(cluster, "Write(2)", ["n1"]) == {"value": 2}


def test_two_phase_commit_keeps_every_decision(cluster):
    def decisions(node):
        (state,) = read(cluster, node).values()
        return dict(map(tuple, state["decisions"]))

    start("two_phase_commit")
    replies = [wait_for(lambda: (reply := submit(cluster, "Begin()", ["n1"]))["commit"] and reply)]
    run("cluster", "stop", "--kill", "n3")
    replies.append(submit(cluster, "Begin()", ["n1"]))
    assert not replies[-1]["commit"]
    run("cluster", "stop", "--kill", "n1", "n2")
    run("cluster", "start")
    assert all(decisions("n1")[reply["transaction"]] == reply["commit"] for reply in replies)
    for node in NODES:
        wait_for(lambda node=node: decisions(node).get(replies[0]["transaction"]))


class Network:
    """Three servers of a log. Messages arrive in rounds, and no timer fires unless the test says so."""

    def __init__(self, model):
        self.runners, self.nodes = Runners(model), sorted(model.every(NodeId), key=repr)
        self.states = {me: model.boot(me) for me in self.nodes}
        self.in_flight, self.replies, self.down = [], [], set()

    def step(self, me, handler, *arguments):
        self.states[me], effects = getattr(self.runners, handler)(me, self.states[me], *arguments)
        self.in_flight += [(x.to, me, x.message) for x in effects if isinstance(x, Send)]
        self.replies += [x.value for x in effects if isinstance(x, Reply)]

    def settle(self):
        """Deliver all messages, and return the number of rounds."""
        for rounds in range(5000):
            if not self.in_flight:
                return rounds
            arriving, self.in_flight = self.in_flight, []
            for to, sender, message in arriving:
                if to not in self.down:
                    self.step(to, "receive", sender, message)
        raise AssertionError("the servers never stop sending")


@pytest.mark.parametrize(
    ("model", "write", "log", "max_rounds"),
    [
        (raft.ReferenceRaft(nodes=3), raft.Write, "log", 60),
        (multi_paxos.MultiPaxos(nodes=3), multi_paxos.Write, "accepted", 1300),
    ],
    ids=["raft", "multi_paxos"],
)
@pytest.mark.parametrize("new_leader", [0, 1])
def test_a_log_replicates_and_catches_up_without_heartbeats(model, write, log, max_rounds, new_leader):
    network = Network(model)
    first, _, laggard = network.nodes
    network.step(first, "timeout", "election")
    network.settle()
    network.down = {laggard}
    for number in range(600):
        network.step(first, "request", write(number, "x"))
    assert network.settle() <= max_rounds
    assert [reply.id for reply in network.replies] == [*range(600)]
    network.down, leader = set(), network.nodes[new_leader]
    if new_leader:
        network.step(leader, "timeout", "election")
        network.settle()
    network.step(leader, "timeout", "heartbeat")
    assert network.settle() <= max_rounds
    assert getattr(network.states[laggard], log) == getattr(network.states[leader], log)


def test_raft_answers_each_entry_that_one_acknowledgement_commits():
    network = Network(raft.ReferenceRaft(nodes=3))
    leader, follower, _ = network.nodes
    network.step(leader, "timeout", "election")
    network.settle()
    for number in range(3):
        network.step(leader, "request", raft.Write(number, "x"))
    network.step(leader, "receive", follower, raft.AppendReply(1, True, 3))
    assert [(reply.id, reply.index) for reply in network.replies] == [(0, 1), (1, 2), (2, 3)]
