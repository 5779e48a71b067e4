"""A host that runs a node class in place computes the states and effects of the simulator and the checker, and stores them."""

from copy import copy, deepcopy
from dataclasses import dataclass, field
from functools import cache
from random import Random
from typing import NamedTuple

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from quorate import BaseNode, Durable, NodeId, Request, Send, SetTimer, Start, System, frozen, on_request

from checker.frontend.tracking_bypass import find_bypass
from checker.lang import Receive, Timeout
from checker.lang.node_runner import Runners
from checker.lang.node_steps import isolate
from checker.library.node_specs import find_protocol
from impl.node import Input
from impl.services.generic import in_place
from impl.services.generic.exact_types import ExactType
from impl.services.generic.node import InPlaceNode
from impl.services.generic.types import Types
from impl.storage import archive
from impl.storage.archive import Archive
from specs.reference.multi_paxos import MultiPaxos
from specs.reference.raft import AppendEntries, Entry, ReferenceRaft, Server, Write
from specs.reference.two_phase_commit import ReferenceTwoPhaseCommit
from tests.lang.test_node_runner import Sharing


@cache
def build_types(model):
    return Types(model, {n: repr(n) for n in model.every(NodeId)}, {})


class HostedNode:
    """One node with its disk, as a host without a journal runs it."""

    def __init__(self, model, me, *, keeps_states=False):
        self.types = build_types(model)
        self.me, self.records, self.written, self.keeps_states = me, {}, 0, keeps_states
        self.restart()

    @property
    def state(self):
        return self.node.states[""]

    def restart(self):
        self.node = InPlaceNode(self.types, self.me, lambda *args, **fields: None)
        self.node.keeps_states = self.keeps_states
        self.archive = Archive(self.node.protocol, self.me, self.types.codec)
        self.node.states.update(self.archive.states(self.records))
        return self.handle(Start())

    def handle(self, *events):
        batch = self.node.handle([Input("", event) for event in events])
        for key, value in self.archive.changes(batch).items() if self.archive.may_change(batch) else ():
            self.written += len(value or b"")
            self.records[key] = value
            if value is None:
                del self.records[key]
        return batch


@pytest.fixture(params=[None, "a reason"], ids=["tracked", "untracked"])
def either_tracking(request, monkeypatch):
    """Choose the mode. Otherwise each start reads the source of every module that this file uses."""
    monkeypatch.setattr(in_place, "find_tracking_obstacle", lambda model: request.param)


@pytest.mark.parametrize("cls", [Sharing, ReferenceRaft, MultiPaxos, ReferenceTwoPhaseCommit])
def test_random_runs_agree_with_the_simulator_and_the_checker(cls, monkeypatch):
    monkeypatch.setattr(archive, "MIN_PATCHED", 0)
    monkeypatch.setattr(in_place, "find_tracking_obstacle", cache(in_place.find_tracking_obstacle))
    model, rng = cls(nodes=3), Random(0)
    checker, simulator = isolate(model), Runners(model)
    hosts = {me: HostedNode(model, me) for me in sorted(model.every(NodeId), key=repr)}
    states, in_flight, received = {me: checker.start(me, checker.boot(me))[0] for me in hosts}, [], 0
    for _ in range(500):
        me, roll = rng.choice([*hosts]), rng.random()
        if roll < 0.02:
            hosts[me].restart()
            states[me] = checker.start(me, checker.recover(me, states[me]))[0]
            assert hosts[me].state == states[me]
            continue
        if roll < 0.7 and in_flight:
            me, event = in_flight.pop(rng.randrange(len(in_flight)))
            received += 1
        elif roll < 0.8 and hosts[me].node.timers:
            event = Timeout(rng.choice(sorted(hosts[me].node.timers))[1])
        else:
            event = Request(hosts[me].types.draw(hosts[me].types.command, rng))
        expected, simulated = (
            checker.step(me, states[me], event),
            type(model).step(simulator, me, states[me], event),
        )
        steps = [(step.after, step.effects) for step in hosts[me].handle(event).steps]
        assert (
            steps
            == ([expected] if expected else [])
            == ([(simulated[0], tuple(simulated[1]))] if simulated else [])
        )
        if expected:
            states[me] = expected[0]
            in_flight += [(x.to, Receive(me, x.message)) for x in expected[1] if isinstance(x, Send)]
    assert received >= 10


@dataclass
class Cell:
    value: int = 0
    items: list[int] = field(default_factory=list)


@dataclass(frozen=True)
class Run:
    code: str


class Interpreter(BaseNode):
    """It executes each request as the body of a handler."""

    numbers: Durable[list[int]] = [1, 2, 3]
    other: Durable[list[int]] = []
    members: Durable[set[int]] = {1, 2}
    fixed: Durable[frozenset[int]] = frozenset()
    table: Durable[dict[int, int]] = {0: 0, 1: 1, 2: 2}
    groups: Durable[dict[int, list[int]]] = {0: [0], 1: [1]}
    cells: Durable[list[Cell]] = [Cell(1), Cell(2)]
    tables: Durable[list[dict[int, int]]] = [{0: 0, 1: 1}]
    cell: Durable[Cell | None] = Cell()
    pair: Durable[tuple[int, list[int]]] = (0, [])
    history: Durable[tuple[Cell, ...]] = ()

    @on_request
    def run(self, request: Run) -> None:
        exec(request.code, {"s": self, "Cell": Cell, "copy": copy, "deepcopy": deepcopy})


@frozen
class Interpreting(System[Interpreter]):
    nodes: int = 1


LISTS = [
    "s.numbers",
    "s.other",
    "s.groups[J]",
    "s.cells[I].items",
    "s.cell.items",
    "s.pair[1]",
    "s.history[I].items",
]
ON_LIST = """\
L.append(N); L.extend([N, I]); L += [N]; L.insert(I, N); L.pop(); L.pop(I); L.remove(N); L.clear(); L.sort(reverse=True)
L.reverse(); L *= 2; L[I] = N; L[I:] = [N]; L[I:J] = [N]; L[J:J + 1] = [N]; L[::-2] = L[::2]; del L[I]; del L[I:J]; del L[::-2]
L = M; L = M[1:]; L = L + [N]; L, M = M, L; L = copy(M); L = deepcopy(M); s.groups[N] = L; s.cells.append(Cell(N, L)); s.pair = (N, L)"""
ON_DICT = """\
D[N] = I; del D[J]; D.pop(J, None); D[J] = D.pop(J); D.popitem(); D.setdefault(N, I); D.update({N: 1, J: 2}); D |= {N: I}
D.clear(); D = dict(reversed(D.items())); D = {**D, N: 1}; s.tables.append(D)"""
ON_SET = """\
S.add(N); S.discard(N); S.remove(N); S |= {N, I}; S -= {N}; S ^= {N, J}; S &= {N, J}; S.update(iter([N]), [I]); S.clear()
S.difference_update([N]); S.symmetric_difference_update([N]); S.intersection_update([N]); S = frozenset({N}); s.fixed = S
len(S) == 1 and S.pop()"""
READS = """\
s.cells[I:]; s.cells; reversed(s.cells); s.cells.copy(); [] + s.cells; s.cells + []; s.cells * 1; 1 * s.cells; [*s.cells]
tuple(s.cells); copy(s.cells); sorted(s.cells, key=repr); [s.cells.pop(I)]"""
GROUP_READS = """\
s.groups.values(); dict(s.groups).values(); {**s.groups}.values(); s.groups.copy().values(); (s.groups | {}).values()
({} | s.groups).values(); dict(s.groups.items()).values(); [s.groups.get(J, [])]; [s.groups.setdefault(N, [])]; copy(s.groups).values()"""
OTHERS = """\
s.cells[I].value += 1; s.cells[I] = s.cells[J]; s.cells.insert(I, s.cell); s.cells.reverse(); s.cell = s.cells[I]; s.cell = None
s.cell = Cell(N); s.cell.value = N; s.groups[N] = s.groups.pop(J); s.groups = {k: v for k, v in s.groups.items() if k}
s.history += (Cell(N),); s.history = s.history[1:]; s.tables = [dict(reversed(t.items())) for t in s.tables]; 1 / 0"""


def split(text):
    return text.replace("\n", "; ").split("; ")


def fill(templates, name, targets):
    return [template.replace(name, target) for template in templates for target in targets]


STATEMENTS = [
    fill(fill(split(ON_LIST), "L", LISTS), "M", LISTS[:3]),
    fill(split(ON_DICT), "D", ["s.table", "s.tables[I]"]),
    fill(split(ON_SET), "S", ["s.members"]),
    [f"for x in {read}: x.value += 1" for read in split(READS)],
    [f"for x in {read}: x.append(N)" for read in split(GROUP_READS)],
    split(OTHERS),
]
statements = st.builds(
    "I, J, N = {}, {}, {}\n{}".format,
    st.integers(-2, 2),
    st.integers(0, 2),
    st.integers(0, 4),
    st.one_of(*map(st.sampled_from, STATEMENTS)),
)
handlers = st.lists(statements, min_size=1, max_size=3).map("\n".join)


def describe(state):
    """Equal dicts may differ in their order, which a handler can see."""
    return state, [*state.table], [*state.groups], [[*table] for table in state.tables]


def compare(batches, *, tracks=True, keeps_states=False):
    model, me = Interpreting(), NodeId(1)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(archive, "MIN_PATCHED", 0)
        patch.setattr(in_place, "find_tracking_obstacle", lambda model: None if tracks else "a reason")
        checker, host = isolate(model), HostedNode(model, me, keeps_states=keeps_states)
        state, expected, taken = model.boot(me), [], []
        for codes in batches:
            for code in codes:
                try:
                    step = checker.request(me, state, Run(code))
                    host.types.codec.pack(step[0], Interpreter)
                except Exception:
                    step = None
                if step:
                    expected.append(state := step[0])
            taken += host.handle(*(Request(Run(code)) for code in codes)).steps
            assert (describe(host.state), len(taken)) == (describe(state), len(expected))
        assert not keeps_states or [step.after for step in taken] == expected
        host.restart()
        assert describe(host.state) == describe(state)


@settings(max_examples=150, deadline=None, derandomize=True)
@given(
    st.lists(st.lists(handlers, min_size=1, max_size=3), min_size=3, max_size=10),
    st.booleans(),
    st.booleans(),
)
@example([["s.fixed = s.members"], ["s.members.add(4)"]], True, False)
def test_generated_handlers_agree_with_the_checker_and_survive_a_restart(batches, tracks, keeps_states):
    compare(batches, tracks=tracks, keeps_states=keeps_states)


@pytest.mark.parametrize("group", range(len(STATEMENTS)))
def test_each_statement_agrees_with_the_checker(group):
    chosen = STATEMENTS[group][:: 1 if group else 3]
    for start in range(0, len(chosen), 2):
        codes = [f"I, J, N = {i}, 1, 2\n{code}" for code in chosen[start : start + 2] for i in (0, -1)]
        compare(
            [["s.cells[0].items = s.other = [0, 1, 2]\ns.history = (Cell(),)"], *([code] for code in codes)]
        )


@pytest.mark.parametrize(
    "mistake",
    [
        "1 / 0",
        "s.table[0] = 'text'",
        "s.cells[0].items.append(1 << 64)",
        "s.members.add(None)",
        "s.other = ()",
    ],
)
def test_a_failed_step_is_dropped_whole(mistake, either_tracking):
    host = HostedNode(Interpreting(), NodeId(1))
    before = deepcopy(host.state)
    code = f"s.numbers.append(9)\ndel s.table[1]\ns.groups[0].clear()\ns.cell.value = 5\n{mistake}"
    assert not host.handle(Request(Run(code))).steps
    assert (describe(host.state), host.records, host.node.failures) == (describe(before), {}, 1)
    host.handle(Request(Run("s.other = [*s.numbers, *s.table, *s.groups[0], s.cell.value]")))
    assert host.state.other == [1, 2, 3, 0, 1, 2, 0, 0]


@pytest.mark.parametrize(
    "code",
    [
        "s.numbers.append(N)",
        "s.numbers[5:6] = [N]",
        "s.table[N] = 1",
        "s.table[7] += 1",
        "del s.table[N - 3000]",
        "s.members.add(N)",
    ],
)
def test_the_work_of_a_step_does_not_depend_on_the_size_of_the_state(code, monkeypatch):
    monkeypatch.setattr(
        in_place, "find_tracking_obstacle", lambda model: None
    )  # the modules of the tests are no spec
    host = HostedNode(Interpreting(), NodeId(1))
    fill_all = "R = range(2000)\ns.numbers, s.members, s.table = [*R], {*R}, dict.fromkeys(R, 0)"
    host.handle(
        Request(Run(f"{fill_all}\ns.groups, s.cells = {{i: [] for i in R}} | {{0: [*R]}}, [Cell()] * 2000"))
    )
    copied, original, written = [], in_place._copy, host.written
    monkeypatch.setattr(
        in_place, "_copy", lambda value, *rest: copied.append(value) or original(value, *rest)
    )
    host.handle(*(Request(Run(f"N = {number}\n{code}")) for number in range(3000, 3005)))
    assert 0 < host.written - written < 400
    assert len(repr(copied)) < 100


def test_a_log_that_only_grows_is_not_written_again():
    host, leader = HostedNode(ReferenceRaft(nodes=2), NodeId(1)), NodeId(2)
    for index in range(300):
        written = host.written
        entry = Entry(1, Write(index, "x" * 100))
        host.handle(Receive(leader, AppendEntries(1, index, min(index, 1), entry, 0)))
        assert index < 20 or host.written - written < 200
    host.restart()
    assert [entry.command.id for entry in host.state.log] == [*range(300)]


def test_the_records_of_a_queue_do_not_grow(monkeypatch):
    monkeypatch.setattr(in_place, "find_tracking_obstacle", lambda model: None)
    host = HostedNode(Interpreting(), NodeId(1))
    host.handle(Request(Run("s.numbers = [*range(1000, 1500)]")))
    for _ in range(500):
        host.handle(Request(Run("s.numbers.append(2000)")))
        host.handle(Request(Run("s.numbers.pop(0)")))
    assert sum(map(len, host.records.values())) < 4000


HEAP = """
from dataclasses import dataclass
from quorate import BaseNode, Durable, System, frozen, on_request
{imports}

@dataclass(frozen=True)
class Push:
    value: int

class Queue(BaseNode):
    items: Durable[list[int]] = [5, 6]

    @on_request
    def push(self, request: Push) -> None:
        {statement}

@frozen
class Queues(System[Queue]):
    nodes: int = 1
"""


@pytest.mark.parametrize(
    ("imports", "statement"),
    [
        ("import heapq", "heapq.heapreplace(self.items, request.value)"),
        ("from heap_helper import replace", "replace(self.items, request.value)"),
        ("", "list.__setitem__(self.items, 0, request.value)"),
    ],
)
def test_code_that_bypasses_the_methods_of_a_list_loses_no_change(imports, statement, tmp_path):
    helper = "from heapq import heapreplace\ndef replace(items, value):\n    heapreplace(items, value)\n"
    (tmp_path / "heap_helper.py").write_text(helper)
    (tmp_path / "queues.py").write_text(HEAP.format(imports=imports, statement=statement))
    host = HostedNode(find_protocol(str(tmp_path / "queues.py"))(), NodeId(1))
    host.handle(Request(host.types.command(1)))
    host.restart()
    assert host.state.items == [1, 6]
    assert ".py:" in find_bypass([host.types.state])


def test_ordinary_code_is_tracked(tmp_path):
    (tmp_path / "empty_package").mkdir()
    (tmp_path / "empty_package" / "__init__.py").touch()
    imports = "from quorate import *\nimport empty_package  # no heapq here"
    statement = "assert type(request) is Push and set(self.items) != set(dict.fromkeys([]))"
    (tmp_path / "plain_queues.py").write_text(HEAP.format(imports=imports, statement=statement))
    host = HostedNode(find_protocol(str(tmp_path / "plain_queues.py"))(), NodeId(1))
    assert find_bypass([host.types.state, Server]) is None


class Put(NamedTuple):
    key: int


class Delete(NamedTuple):
    key: int


@dataclass(frozen=True)
class Job:
    priority: int
    name: str = field(compare=False)


@dataclass(frozen=True)
class Members:
    members: frozenset[int]


class Replacer(BaseNode, replies=Members):
    listed: Durable[list[Put | Delete]] = [Put(1)]
    itemised: Durable[tuple[Put | Delete, ...]] = ()
    members: Durable[set[Put | Delete]] = {Put(1)}
    keyed: Durable[dict[Put | Delete, int]] = {Put(1): 0}
    jobs: Durable[list[Job]] = [Job(1, "old")]
    numbers: set[int] = {1}

    @on_request
    def run(self, request: Run) -> None:
        exec(request.code, globals(), {"s": self})
        self.reply(Members(self.numbers))
        self.numbers.add(len(self.numbers) + 1)


@frozen
class Replacing(System[Replacer]):
    nodes: int = 1


@pytest.mark.parametrize(
    "code",
    [
        "s.listed[0:] = [Delete(1), Put(2)]",
        "s.itemised = (Delete(1),)",
        "s.members.clear(); s.members.add(Delete(1))",
        "s.keyed = {Delete(1): 0}",
        "s.keyed.clear(); s.keyed[Delete(1)] = 0",
        "s.jobs.pop(); s.jobs.append(Job(1, 'new'))",
    ],
)
def test_a_value_replaces_one_that_is_only_equal(code, either_tracking):
    model, me = Replacing(), NodeId(1)
    host, checker, state = HostedNode(model, me), isolate(model), model.boot(me)
    for request in (Run("s.itemised = (Put(1),)"), Run(code)):
        state, effects = checker.request(me, state, request)
        (step,) = host.handle(Request(request)).steps
        assert (repr(host.state), step.effects) == (repr(state), effects)
    host.restart()
    assert repr(host.state) == repr(checker.recover(me, state))


@pytest.mark.parametrize(
    "message",
    [
        AppendEntries(1 << 64, 0, 0, None, 0),
        AppendEntries(True, 0, 0, None, 0),
        AppendEntries(None, 0, 0, None, 0),
        AppendEntries(1, 0, 0, Write(0, "x"), 0),
        AppendEntries(1, 0, 0, Entry(1, Write(0, "\ud800")), 0),
        Write(0, "x"),
    ],
)
def test_only_values_that_read_back_skip_the_encoding(message):
    types = HostedNode(ReferenceRaft(), NodeId(1)).types
    exact, valid = ExactType(types.codec, types.effects), AppendEntries(1, 0, 0, Entry(1, Write(0, "x")), 0)
    assert exact.accepts((Send(NodeId(2), valid), SetTimer("election")))
    assert not any(
        map(exact.accepts, [(Send(NodeId(2), message),), (Send(NodeId(3), valid),), (SetTimer("x"),)])
    )
