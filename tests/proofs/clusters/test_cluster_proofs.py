"""Proofs of clusters for any size: what is proved, and above all what must not be."""

from textwrap import dedent, indent

import pytest
from quorate import Evidence, NoteCode, SpecError, prove

from checker.frontend.network_lemmas import proof_fields_in
from tests.engine.network.oracle import assert_replays, load
from tests.one_search import check
from tests.proofs.clusters import protocols

PINGS = '''
from enum import Enum
from typing import Annotated
from quorate import *
from checker.lang.world import Given

class Node(Sort, label="n"): pass
class Timer(Enum):
    A = "a"

Asked = Annotated[int, Between(0, "requests")]
Small = Annotated[int, Between(0, 2)]

@frozen
class Local:
    asked: Durable[bool]
    count: Durable[Small]
    heard: Volatile[frozenset[Node]]

@frozen
class Ping:
    number: Small

State = World[Node, Local, Ping, Timer, bool, frozenset[Node]]

@frozen
class Pings(Cluster[Node, Local, Ping, Timer, bool, bool, frozenset[Node]]):
    """A node that a client asks pings all others, once."""
    nodes: Size[Node] = 2

    def boot(self, me):
        return Local(False, 0, frozenset())

    def begin_history(self):
        return frozenset()

    def request(self, me, node, command):
        return None if node.asked else (evolve(node, asked=True), self.effects(me))

    def effects(self, me):
        return tuple(Send(n, Ping(0)) for n in self.every(Node) if n != me)

    def receive(self, me, node, sender, message):
        return evolve(self.bump(node) if sender in node.heard else node, heard=node.heard | {sender}), ()

    def timeout(self, me, node, timer):
        return self.bump(node), ()

    def bump(self, node):
        return evolve(node, count=min(2, node.count + 1))

@frozen
class Spec(Pings):
'''

NO_COUNT = "all(w.nodes[n].count == 0 for n in w.nodes)"
CAUSAL = "all(w.nodes[a].asked for n in w.nodes for a in w.nodes[n].heard)"
REPLIES = "def effects(self, me): return (Reply(True),)"
ANSWERED = "True in w.replies or not any(w.nodes[n].asked for n in w.nodes)"
COUNTS_CRASHES = "def recover(self, me, node): return self.bump(node)"
SETS_TIMER = "def effects(self, me): return (Send(me, Ping(0)), SetTimer(Timer.A))\n"
REFUSES = "def client_requests(self, w, n: Node, c: bool): return super().client_requests(w, n, c) if w.down else None"
NOT_ASKED = "not any(w.nodes[n].asked for n in w.nodes)"
ONE_DOWN = """
def candidates(self): return self.every(Node)
def boots(self, lost: frozenset[Given[Node]] = subset_of(Cluster.first_sends), n: Node = one_of(candidates)):
    return evolve(super().boots(lost), down=frozenset({n}))
"""
EXCEEDS = """
def receive(self, me, node, sender, message): return node, ()
def request(self, me, node, command):
    if self.nodes == 1 or node.asked: return None
    return evolve(node, asked=True), (*(Send(n, Ping(3)) for n in self.every(Node) if n != me), SetTimer(Timer.A))
"""


def build(folder, safe, body="", **constants):
    states = "v: State, w: State" if "v." in safe else "w: State"
    text = f"{dedent(body)}\n@always\ndef safe(self, {states}): return {safe}\n"
    return load(folder, PINGS + indent(text, "    ")).Spec(**constants)


def prove_any(model, **options):
    return prove(model, **{"any_size": True, "deadlock": False} | options)


FALSE = {
    "more nodes": ("all(len(w.nodes[n].heard) <= 1 for n in w.nodes)", "", {"requests": 2}),
    "more in flight": (NO_COUNT, "def effects(self, me): return (Send(me, Ping(0)), Send(me, Ping(1)))", {"max_in_flight": 1}),
    "sent twice in a step": (NO_COUNT, "def effects(self, me): return (Send(me, Ping(0)), Send(me, Ping(0)))", {"max_in_flight": 1}),
    "sent once for each node": (NO_COUNT, "def effects(self, me): return tuple(Send(me, Ping(0)) for n in self.every(Node) if n != me)", {}),
    "duplicate": (NO_COUNT, "", {"duplicating": True}),
    "delivered": (f"len(w.in_flight) > 0 or {NOT_ASKED}", "def effects(self, me): return (Send(me, Ping(0)),)", {}),
    "links": ("all(len(link) == 0 for link in w.links.values())", "", {"fifo": True}),
    "lost reply": (ANSWERED, REPLIES, {"lossy": True}),
    "reply lost in a crash": (ANSWERED, REPLIES, {"crashes": 1}),
    "crash in a step": ("all(v.nodes[n].asked == w.nodes[n].asked for n in w.down)", "", {"crashes": 1}),
    "only the network changes": ("v.nodes != w.nodes", "def receive(self, me, node, sender, m): return node, ()", {}),
    "counter": ("w.requests == 0", "", {}),
    "timer after an empty network": (NO_COUNT, SETS_TIMER + "def receive(self, me, node, s, m): return node, ()\ndef may_fire(self, w, n, t): return not w.in_flight", {}),
    "set after cancel": (NO_COUNT, "def effects(self, me): return (CancelTimer(Timer.A), SetTimer(Timer.A))", {}),
    "loss bypasses an override": (NOT_ASKED, REFUSES, {"lossy": True}),
    "lost message exceeds its type": (NO_COUNT, "def effects(self, me): return (Send(me, Ping(3)), SetTimer(Timer.A))", {"lossy": True}),
    "class pattern": ("self.is_idle(w)", "def is_idle(self, w):\n  match w:\n    case World(requests=1): return False\n  return True", {}),
    "compared with a bag": (f"w.in_flight != Bag() or {NOT_ASKED}", "", {}),
    "compared in a helper": (f"all(p.to != p.sender for p in w.in_flight) and (self.has(w.in_flight) or {NOT_ASKED})", "def has(self, packets): return packets != Bag()", {}),
    "first start": ("len(w.history) <= 2", "def remember(self, h, me, before, after): return h | {me}", {}),
}  # fmt: skip


@pytest.mark.parametrize("name", FALSE)
def test_false_property_is_violated(tmp_path, name):
    safe, body, constants = FALSE[name]
    model = build(tmp_path, safe, body, **constants)
    result = prove_any(model)
    assert result["safe"].verdict.evidence is Evidence.VIOLATED, result["safe"].evidence
    assert_replays(model, result)


TRUE = {
    "any faults": (CAUSAL, "", {"lossy": True, "duplicating": True, "crashes": 1}, "crashes requests"),
    "fifo": (CAUSAL, "", {"fifo": True}, "requests"),
    "no duplicates": (NO_COUNT, "", {}, "requests"),
    "all in flight": ("all(w.nodes[p.sender].asked for p in w.in_flight)", "", {}, "requests"),
    "reliable reply": (ANSWERED, REPLIES, {}, "requests"),
    "step": ("all(w.nodes[n].asked or not v.nodes[n].asked for n in w.nodes)", "", {"crashes": 1}, "crashes requests"),
    "cancel after set": (NO_COUNT, "def effects(self, me): return (SetTimer(Timer.A), CancelTimer(Timer.A))", {}, "requests"),
    "may_fire": (NO_COUNT, "def effects(self, me): return (SetTimer(Timer.A),)\ndef may_fire(self, w, n, t): return bool(w.down)", {}, "requests"),
    "override": (NOT_ASKED, REFUSES, {}, "requests"),
    "type reads requests": ("3 not in self.every(Asked)", "", {}, ""),
    "one request": ("all(len(w.nodes[n].heard) <= 1 for n in w.nodes)", "", {}, ""),
    "one crash": ("all(w.nodes[n].count < 2 or n in w.down for n in w.nodes)", f"{REPLIES}\n{COUNTS_CRASHES}", {"crashes": 1}, "requests"),
    "first start": ("w.history == self.every(Node)", "def remember(self, h, me, before, after): return h | {me}", {}, "requests"),
}  # fmt: skip


@pytest.mark.parametrize("name", TRUE)
def test_true_property_is_proved_for_what_it_tolerates(tmp_path, name):
    safe, body, constants, free = TRUE[name]
    result = prove_any(build(tmp_path, safe, body, **constants))
    assert result.verdict.evidence is Evidence.PROVED_ANY, result["safe"].evidence
    assert (result.proof.any_size, result.proof.any_bound) == (("nodes",), ("max_in_flight", *free.split()))
    assert NoteCode.CROSS_CHECKED in [note.code for note in result.notes]


ORDERED = """
def effects(self, me): return (Send(me, Ping(0)), Send(me, Ping(1)))
def receive(self, me, node, sender, m):
    {}
    return evolve(node, heard=frozenset({{me}})), ()
"""


@pytest.mark.parametrize(
    "line",
    ["if m.number and not node.heard: return self.bump(node), ()", "assert node.heard or not m.number"],
)
def test_failure_of_the_abstraction_alone_is_no_violation(tmp_path, line):
    result = prove_any(build(tmp_path, NO_COUNT, ORDERED.format(line), fifo=True))
    assert result.verdict.evidence is Evidence.UNKNOWN
    assert "reordered" in result["safe"].evidence


@pytest.mark.parametrize(
    "body",
    [
        "@action\ndef resets(self, w: State): return evolve(w, down=frozenset())",
        "def effects(self, me): return (SetTimer(Timer.A),) if self.max_in_flight > 9 else ()",
        "def boots(self, lost: frozenset[Given[Node]] = subset_of(Cluster.first_sends)):\n"
        "    return evolve(super().boots(lost), down=frozenset(out.sender for out in lost))",
    ],
)
def test_other_environment_is_refused(tmp_path, body):
    with pytest.raises(SpecError, match="any number of messages"):
        prove_any(build(tmp_path, NO_COUNT, body))


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ("def may_fire(self, w, n, t): return isinstance(w, World)", "`World`"),
        ("def client_requests(self, w, n: Node, c: bool | None): return super().client_requests(w, n, c)", "its own type"),
        (ONE_DOWN, "starts out down"),
    ],
    ids=["class of the state", "wider command", "restart without a crash"],
)  # fmt: skip
def test_behaviour_that_the_abstraction_would_miss_is_refused(tmp_path, body, reason):
    with pytest.raises(SpecError, match=reason):
        prove_any(build(tmp_path, "True", body, lossy=True))


CHAIN = """
from quorate import *

class Node(Sort): pass

@frozen
class Local:
    done: Durable[bool]

@frozen
class Spec(Cluster[Node, Local, int, None, bool]):
    nodes: Size[Node] = 1
    max_in_flight: int = 1

    def boot(self, me): return Local(False)
    def request(self, me, node, command): return node, (Send(me, 0),)
    def receive(self, me, node, sender, m): return Local(m == 6), (Send(me, m + 1),) if m < {last} else ()

    @always
    def safe(self, w): return not any(node.done for node in w.nodes.values())

    @lemma
    def is_a_chain(self, w):
        return all(0 <= p.message < len(w.sent) and Packet(p.to, p.to, max(0, p.message - 1)) in w.sent for p in w.sent)
"""


@pytest.mark.parametrize(("last", "evidence"), [(6, Evidence.VIOLATED), (5, Evidence.PROVED)])
def test_guessed_capacity_of_the_sent_messages_hides_no_violation(tmp_path, monkeypatch, last, evidence):
    monkeypatch.setattr("checker.lang.guesses.MAX_ITEMS", 3)
    result = prove(load(tmp_path, CHAIN.format(last=last)).Spec(), deadlock=False, find_lemmas=False)
    assert result["safe"].verdict.evidence is evidence


def test_message_to_a_dead_node_may_exceed_its_type(tmp_path):
    body = "@lemma\ndef exceeded(self, w): return all(not w.timers[n] for n in w.nodes) or any(p.message.number > 2 for p in w.sent)"
    model = build(tmp_path, NO_COUNT, ONE_DOWN + EXCEEDS + body, restarts=False)
    assert prove(model, deadlock=False, find_lemmas=False)["safe"].verdict.evidence is Evidence.VIOLATED


@pytest.mark.parametrize(
    ("call", "is_read"),
    [
        ("self.reads(0, w)", True),
        ("self.reads(0, world=w)", True),
        ("self.reads(world=w, other=0)", True),
        ("self.reads(*[0], w)", True),
        ("self.reads(0, **{'world': w})", True),
        ("Spec.reads(self, 0, w)", True),
        ("self.reads(w, None)", False),
        ("self.reads(other=w, world=None)", False),
    ],
)
def test_a_lemma_reads_the_network_through_any_argument(tmp_path, call, is_read):
    body = f"def reads(self, other, world): return not world.sent\n@lemma\ndef quiet(self, w): return {call}"
    assert proof_fields_in(type(build(tmp_path, "True", body)), "quiet") == ({"sent"} if is_read else set())


def test_deadlock_freedom_is_only_searched(tmp_path):
    assert prove_any(build(tmp_path, "True", requests=3), deadlock=True)["deadlock_freedom"].trace
    model = build(tmp_path, "True", "@final\ndef done(self, w): return True")
    result = prove_any(model, deadlock=True)
    assert [prop.name for prop in result.properties if prop.holds] == ["safe"]
    assert NoteCode.PROPERTIES_SKIPPED in [note.code for note in result.notes]
    assert prove_any(model, deadlock=True, properties=["deadlock_freedom"]).exit_code == 3


@pytest.mark.parametrize("safe", [CAUSAL, NO_COUNT])
def test_found_lemmas_can_be_saved(tmp_path, safe):
    lemmas = prove_any(build(tmp_path, safe)).proof.found
    model = build(tmp_path, safe, "\n".join(lemma.source for lemma in lemmas))
    assert prove_any(model, find_lemmas=False).verdict.evidence is Evidence.PROVED_ANY
    assert prove(model, deadlock=False, find_lemmas=False).verdict.evidence is Evidence.PROVED
    assert check(model, lemmas=True, deadlock=False, engine="python")


@pytest.mark.parametrize("name", ["LockServer", "Election", "PrimaryBackup", "TwoPhaseCommit"])
def test_protocol_is_proved_without_lemmas(name):
    result = prove_any(getattr(protocols, name)())
    assert result.verdict.evidence is Evidence.PROVED_ANY
    assert not result.limits
