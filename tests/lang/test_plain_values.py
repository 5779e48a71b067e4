"""Specs with plain types and mutation: what they mean, and which mistakes are refused."""

import json
import pickle
from collections import deque
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Any, Literal, NamedTuple

import pytest

from checker.api import check_model as check
from checker.api import prove_model as prove
from checker.api import simulate
from checker.engine.declare import declare
from checker.engine.search.storage import DiskOptions
from checker.frontend import probe, reader
from checker.frontend.confinement import guard
from checker.lang import (
    Between,
    Cluster,
    Durable,
    MaxLen,
    Model,
    NodeProtocol,
    Send,
    Service,
    Shared,
    Size,
    Sort,
    Volatile,
    action,
    always,
    at_end,
    boundary,
    choose,
    each,
    eventually,
    evolve,
    extend,
    frozen,
    guesses,
    initial,
    one_of,
    process,
    refines,
    sometimes,
    step,
    taken,
    temporal,
    until,
)
from checker.lang.errors import SpecError
from checker.lang.hints import durability
from checker.lang.introspection import copy_function
from checker.lang.plain import python_class, record_class
from checker.library.constants import instantiate
from checker.library.discovery import find
from checker.report.as_json import trace_file
from checker.result.diagnostics import NoteCode, WarningCode
from checker.tools.replay.recorded import read_trace
from checker.tools.replay.replay import replay
from tests.frontend.processes.comparisons import check_lowered

DRAFTS = Path(__file__).parent / "drafts"


class Node(Sort):
    pass


def run(model: Model[Any], **options: Any) -> Any:
    return check(model, **{"engine": "python", "deadlock": False, **options})


def violated_names(result: Any) -> list[str]:
    return [prop.name for prop in result.violated]


def refusal(model: Model[Any], command: Any = run) -> tuple[str, str]:
    """The code of the only error, and the line that it points at."""
    with pytest.raises(SpecError) as raised:
        command(model)
    (problem,) = raised.value.problems
    assert problem.at is not None
    assert problem.instead
    return problem.code, Path(problem.at.file).read_text().splitlines()[problem.at.line - 1].strip()


@pytest.fixture(autouse=True)
def short_probe(monkeypatch: pytest.MonkeyPatch) -> None:
    """Leave most of the widening to the search, which is the harder case."""
    monkeypatch.setattr(probe, "CALLS", 30)


# -- first drafts --


@pytest.mark.parametrize(
    ("file", "constants", "names"),
    [("outbox.py", [], ["charged_once"]), ("outbox.py", ["crashes=0"], []), ("lease.py", [], ["in_order"])],
)
def test_a_draft_gets_its_verdict(file: str, constants: list[str], names: list[str]) -> None:
    assert violated_names(run(instantiate(find(str(DRAFTS / file)), constants), engine="auto")) == names


@pytest.mark.parametrize(
    ("file", "mistakes"),
    [
        (
            "outbox.py",
            {
                "model/not-frozen": ("@frozen\nclass Outbox", "class Outbox"),
                "type/unbounded-str": (" = one_of(lambda self, s: s.broker)", ""),
                "type/unsupported": ("crashes: int = 0", "crashes: float = 0"),
                "type/unknown-name": ("set[str] =", "set[Order] ="),
                "model/no-self": ("def place(self, s)", "def place()"),
            },
        ),
        (
            "lease.py",
            {
                "type/unsupported": ("ttl: int = 1", "ttl: float = 1.0"),
                "bound/misplaced": ("MaxLen(2)]", "Between(0, 2)]"),
                "type/unbounded-int": ("ticks: Small", "ticks: int"),
                "property/not-a-bool": ("return list(", "assert list("),
            },
        ),
    ],
)
def test_one_run_reports_every_mistake(file: str, mistakes: dict[str, Any], tmp_path: Path) -> None:
    text = "from __future__ import annotations\n" + (DRAFTS / file).read_text()
    for old, new in mistakes.values():
        text = text.replace(old, new)
    (tmp_path / file).write_text(text)
    with pytest.raises(SpecError) as raised:
        run(instantiate(find(str(tmp_path / file))))
    assert sorted(problem.code for problem in raised.value.problems) == sorted(mistakes)
    assert all(problem.instead and problem.at.file.endswith(file) for problem in raised.value.problems)


# -- values --


class Pair(NamedTuple):
    key: str
    number: int


@dataclass(frozen=True)
class Entry:
    term: int
    tags: frozenset[str] = frozenset()


class Account:
    def __init__(self, owner: str) -> None:
        self.owner = owner
        self.__history = [owner]


class Mixed(Shared):
    log: list[Entry]
    pairs: set[Pair]
    table: dict[int, str | None]
    grid: dict[bool, dict[Literal["x", "y"], list[int]]] = each(each([]))
    account: Account | None
    anything: Any = None


@frozen
class Everything(Model[Mixed]):
    names: list[str] = ["b", "a"]  # noqa: RUF012
    mode: Literal["fast", "slow"] = "fast"

    @action
    def fill(self, s: Mixed) -> None:
        if not s.log:
            s.log.append(Entry(-9, frozenset(self.names)))
            s.pairs.add(Pair(self.mode, 300))
            s.table.update({2: None, 40: "*/"})
            s.grid[True]["y"].append(1)
            s.account = Account("me")
            s.anything = {"k": [(1, "one"), KeyError()]}

    @sometimes
    def filled(self, s: Mixed) -> bool:
        return (
            s.table == {2: None, 40: "*/"} and s.grid[True] == {"x": [], "y": [1]} and not s.grid[False]["y"]
        )


def test_every_plain_type_survives_freezing_and_pickling() -> None:
    assert run(Everything()).has_passed
    declaration = declare(Everything())
    model = declaration.model
    frozen_state = declaration.actions[0].function(model, declaration.initial[0].function(model))
    assert declaration.state.fault(frozen_state) is None
    assert python_class(declaration.state.cls) is Mixed
    assert pickle.loads(pickle.dumps((frozen_state, declaration.state))) == (frozen_state, declaration.state)
    state = declaration.thaw(frozen_state)
    assert (state.log, state.pairs) == ([Entry(-9, frozenset("ab"))], {Pair("fast", 300)})
    assert vars(state.account) == vars(Account("me"))
    assert type(state.anything["k"][1]) is KeyError
    assert declaration.freeze(state) == frozen_state


class Commit(Shared):
    rm: dict[Node, Literal["working", "prepared", "committed", "aborted"]] = each("working")
    tm: Literal["init", "committed", "aborted"] = "init"
    sent: set[Node]
    seen: set[Node]


@frozen
class TwoPhase(Model[Commit]):
    nodes: Size[Node] = 3

    @action
    def vote(self, s, node: Node, yes: bool):
        if s.rm[node] == "working":
            s.rm[node] = "prepared" if yes else "aborted"
            s.sent |= {node} if yes else set()

    @action
    def count(self, s, node: Node = one_of(Commit.sent)):
        if s.tm == "init":
            s.seen.add(node)

    @action(fair="weak")
    def decide(self, s, outcome: Literal["committed", "aborted"]):
        if s.tm == "init" and (outcome == "aborted" or s.seen == self.every(Node)):
            s.tm = outcome

    @action
    def learn(self, s, node: Node):
        if s.tm != "init":
            s.rm[node] = s.tm

    @always
    def consistent(self, s):
        return not {"committed", "aborted"} <= set(s.rm.values())

    def lanes(self, s):
        return tuple(node for node in s.rm if isinstance(s.rm[node], str))


@pytest.mark.parametrize("symmetry", [False, True])
def test_two_phase_commit_has_the_states_that_tlc_finds(symmetry: bool) -> None:
    result = run(TwoPhase(), symmetry=symmetry)
    assert result.holds
    assert result.states.distinct == (80 if symmetry else 288)


class Outcome(Shared):
    decided: list[str]


@frozen
class Decision(Model[Outcome]):
    @action(fair="weak")
    def decide(self, s, outcome: Literal["committed", "aborted"]):
        if not s.decided:
            s.decided.append(outcome)


@frozen
class Live(TwoPhase):
    nodes: Size[Node] = 1

    @temporal
    def decides(self):
        return eventually(
            taken(self.decide, "aborted") | taken(self.decide, where=lambda s, outcome: outcome > "b")
        )

    @temporal
    def reaches(self, outcome: Literal["committed", "aborted"]):
        return eventually(lambda s: s.tm == outcome or s.tm == "aborted")

    @temporal
    def ends(self):
        return eventually(lambda s: s.tm in ("committed", "aborted"))

    @refines(Decision)
    def as_decision(self, s) -> Outcome:
        return Outcome(decided=[] if s.tm == "init" else [s.tm])

    @refines(Decision)
    def wrongly(self, s) -> Outcome:
        return Outcome(decided=["undecided"] if s.sent else [])


def test_formulas_and_mappings_see_python_values() -> None:
    result = run(Live(), keep_going=True)
    assert set(violated_names(result)) == {"reaches", "wrongly"}
    assert {prop.name for prop in result.properties if prop.holds} == {
        "consistent",
        "decides",
        "ends",
        "as_decision",
    }


class Logged(Commit):
    steps: Annotated[list[str], MaxLen(1)]


@frozen
class Extended(TwoPhase, Model[Logged]):
    nodes: Size[Node] = 1

    @initial
    def start(self) -> Logged:
        return extend(evolve(Commit(), tm="aborted"), Logged, steps=["start"])

    def learn(self, s: Logged, node: Node) -> None:
        super().learn(s, node)
        s.steps.append("learn")

    @always
    def quiet(self, s: Commit) -> bool:
        return s.rm[Node(1)] != "aborted" or s.steps == ["start"]


def test_a_state_can_be_extended_and_a_written_bound_is_not_widened() -> None:
    (prop,) = run(Extended(), properties=["quiet"]).violated
    assert len(prop.trace.steps) == 2
    assert "['start', 'learn']" in "\n".join(prop.why)
    assert prop.trace.lanes == (Node(1),)
    assert not prop.trace.undrawn


# -- guesses --


@frozen
class Count:
    number: int = 0
    marks: tuple[bool, ...] = ()


@frozen
class Counting(Model[Count]):
    goal: int = 100

    @initial
    def start(self) -> Count:
        return Count()

    @action
    def count(self, s: Count) -> Count:
        return Count(s.number + 1, (*s.marks, True) if s.number % 16 == 15 and len(s.marks) < 6 else s.marks)

    @boundary
    def small(self, s: Count) -> bool:
        return self.goal == 0 or s.number <= self.goal

    @always
    def is_natural(self, s: Count) -> bool:
        return s.number >= 0


@pytest.mark.parametrize(("engine", "goal"), [("python", 100), ("native", 101)])
def test_counts_do_not_depend_on_a_guess(engine: str, goal: int) -> None:
    declaration = declare(Counting(goal))
    assert declaration.state.fields[0][1].high < goal
    assert declaration.actions[0].function is Counting.count
    result = run(declaration, engine=engine)
    assert (result.holds, result.engine, result.states.distinct) == (True, engine, goal + 1)
    assert [bound.kind for bound in result.bounds_reached] == ["boundary"]


def test_a_cap_is_reported_as_a_bound() -> None:
    result = run(Counting(0), larger_bounds=True)
    assert result.states.distinct == 256
    (bound,) = result.bounds_reached
    assert "Annotated[..., Between(" in bound.bound
    assert not result.larger_bounds


@frozen
class Overflowing(Counting):
    @always
    def stays_low(self, s: Count) -> bool:
        return s.number < self.goal - 1


def test_a_constant_raises_the_cap() -> None:
    assert violated_names(run(Overflowing(300))) == ["stays_low"]


def test_a_simulation_restarts() -> None:
    assert violated_names(simulate(Overflowing(90), behaviours=1, deadlock=False)) == ["stays_low"]


def test_a_proof_does_not_stop_at_a_guess() -> None:
    assert violated_names(prove(Overflowing(70), deadlock=False)) == ["stays_low"]


@dataclass(frozen=True)
class Alarm:
    reason: str


class Timeline(Shared):
    tick: Annotated[int, Between(0, 99)] = 0
    event: Any = None


@frozen
class Late(Model[Timeline]):
    """Stores a new class and a new string where no probe looks: at ticks 50 and 95."""

    @action
    def time(self, s, reason: Any = one_of(lambda self, s: ["first" if s.tick < 95 else "second"])):
        if s.tick < 99:
            s.tick += 1
            s.event = Alarm(reason) if s.tick > 50 else None


@pytest.fixture
def forget_guesses(monkeypatch: pytest.MonkeyPatch) -> Any:
    """Start without guesses, and return a function that drops them again, as a new process would."""
    monkeypatch.setattr(guesses, "_tables", {})
    return guesses._tables.clear


def test_saved_guesses_give_the_same_types(forget_guesses: Any) -> None:
    assert run(Late()).states.distinct == 100
    wide = declare(Late())
    saved = json.loads(json.dumps(wide.adapter.table.to_json()))
    forget_guesses()
    with pytest.raises(guesses.Outgrown):
        declare(Late()).adapter.restore(saved)
    restored = declare(Late())
    assert (restored.state, restored.actions[0].parameters[0].type) == (
        wide.state,
        wide.actions[0].parameters[0].type,
    )


def test_a_search_on_disk_resumes_after_a_widening(forget_guesses: Any, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(probe, "CALLS", 1)  # or a probe would see all states before the search

    def search(limit: int | None, *, resume: bool) -> tuple[int | None, bool]:
        forget_guesses()
        disk = DiskOptions(tmp_path / "states", resume=resume, parts=2)
        result = run(Late(), engine="native", workers=1, max_states=limit, disk=disk)
        is_restarted = any(note.code is NoteCode.SEARCH_RESTARTED for note in result.notes)
        return result.states.distinct if result.holds else None, is_restarted

    assert search(60, resume=False) == (None, False)
    assert search(70, resume=True) == (None, False)
    assert search(None, resume=True) == (100, True)


@frozen
class Alarmed(Late):
    @always
    def has_one_reason(self, s):
        return s.event != Alarm("second")


def test_a_saved_trace_replays_under_new_guesses(forget_guesses: Any) -> None:
    (prop,) = simulate(Alarmed(), behaviours=1, depth=100, deadlock=False, engine="python").violated
    recorded = read_trace(json.loads(trace_file("alarmed", (), prop.name, prop.trace)))
    forget_guesses()
    result = replay(declare(Alarmed()), recorded)
    assert (result.divergence, result.followed) == (None, 96)


def test_a_probe_reads_the_class_once(forget_guesses: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    calls = []
    guard._make_guard.cache_clear()
    for module, name in ((reader, "marked_methods"), (guard, "lowering_of")):
        original = getattr(module, name)
        monkeypatch.setattr(module, name, lambda *args, call=original: calls.append(call) or call(*args))
    declare(Everything())
    assert len(calls) == 2


def test_a_state_out_of_bounds_widens_the_guesses_only_once() -> None:
    declaration = declare(Late())
    state = declaration.initial[0].function(declaration.model)
    declaration.widen(state)
    version = declaration.adapter.table.version
    declaration.widen(state)
    assert declaration.adapter.table.version == version


class Names(Shared):
    name: str = "0"


@frozen
class Naming(Model[Names]):
    @action
    def rename(self, s):
        s.name = str(int(s.name) + 1)


def test_strings_have_a_cap_too() -> None:
    result = run(Naming())
    assert (result.states.distinct, len(result.bounds_reached)) == (255, 1)


# -- mistakes --


@dataclass
class Job:
    done: bool = False

    async def finish(self) -> None:
        self.done = True


class Work(Shared):
    table: dict[str, int] = {"a": 1, "b": 2}  # noqa: RUF012
    names: set[str] = {"a", "b"}  # noqa: RUF012
    jobs: list[Job] = [Job()]  # noqa: RUF012
    entry: Entry = Entry(0)
    pair: Pair = Pair("a", 0)
    three: dict[int, int] = {0: 0, 1: 1, 2: 0}  # noqa: RUF012
    digits: set[int] = {0, 1, 2}  # noqa: RUF012
    last: str = ""
    digit: Annotated[int, Between(0, 1)] = 0
    anything: Any = None


def by_set_order(self, s):
    s.last = (s.names - {"c"}).pop()


def by_middle_member(self, s):
    s.digit = list(s.digits)[1] % 2


def drops_coroutine(self, s):
    s.jobs[0].finish()


def compares_coroutine(self, s):
    return s.jobs[0].finish() is not None


def returns_coroutine(self, s):
    return s.jobs[0].finish()


def forgets_return(self, s):
    s.last = "x"
    if s.digit:
        return s
    return None


def changes_argument(self, s, job: Job = one_of(Work.jobs)):
    job.done = True


def changes_constant(self, s):
    self.menu.append("x")


def misspells(self, s):
    s.lats = "x"


def mistypes(self, s):
    s.jobs = (Job(),)


def stores_deque(self, s):
    s.anything = deque()


def assigns_frozen(self, s):
    s.entry.term = 1


def assigns_tuple(self, s):
    s.pair.number = 1


def pops(self, s):
    return s.jobs.pop() is not None


@pytest.mark.parametrize(
    ("mark", "function", "code", "line"),
    [
        (action, by_set_order, "action/order-dependent", "s.last = (s.names"),
        (action, by_middle_member, "action/order-dependent", "s.digit = list(s.digits)"),
        (action, drops_coroutine, "process/not-awaited", "s.jobs[0].finish()"),
        (sometimes, compares_coroutine, "process/not-awaited", "return s.jobs[0].finish()"),
        (sometimes, returns_coroutine, "process/not-awaited", "return s.jobs[0].finish()"),
        (action, forgets_return, "action/discarded-changes", "def forgets_return"),
        (action, changes_argument, "action/changes-argument", "def changes_argument"),
        (action, changes_constant, "action/changes-argument", "self.menu.append"),
        (action, misspells, "state/unknown-field", "s.lats"),
        (action, mistypes, "state/wrong-type", "s.jobs = (Job(),)"),
        (action, stores_deque, "type/unsupported", "anything: Any"),
        (action, assigns_frozen, "action/raises", "s.entry.term = 1"),
        (action, assigns_tuple, "action/raises", "s.pair.number = 1"),
        (sometimes, pops, "property/changes-state", "def pops"),
        (at_end, pops, "model/no-process", "def pops"),
    ],
)
def test_a_misuse_is_refused_at_its_line(mark: Any, function: Any, code: str, line: str) -> None:
    @frozen
    class Faulty(Model[Work]):
        menu: list[str] = []  # noqa: RUF012

        @action
        def idle(self, s):
            pass

        faulty = mark(copy_function(function))

    problem, text = refusal(Faulty())
    assert (problem, text[: len(line)]) == (code, line)


@pytest.mark.parametrize(
    ("value", "text"),
    [({"paid": False, "amount": 3}, "class Row(NamedTuple)"), ({"pop": pops}, "HANDLERS[key](...)")],
)
def test_a_mixed_row_or_a_handler_table_gets_text_to_paste(value: Any, text: str) -> None:
    @frozen
    class Storing(Model[Work]):
        @action
        def store(self, s):
            s.anything = dict(value)

    with pytest.raises(SpecError) as raised:
        run(Storing())
    assert text in raised.value.problem.instead


def test_a_frozen_spec_cannot_choose_or_wait() -> None:
    @frozen
    class Impatient(Counting):
        def count(self, s: Count) -> Count:
            step()
            until(lambda: s.number > 0)
            return Count(choose([1, 2]))

    with pytest.raises(SpecError) as raised:
        run(Impatient())
    lines = Path(__file__).read_text().splitlines()
    problems = [(p.code, lines[p.at.line - 1][p.at.column - 1 : p.at.end - 1]) for p in raised.value.problems]
    assert problems == [("model/no-process", name) for name in ("step", "until", "choose")]


def test_a_frozen_spec_cannot_choose_indirectly() -> None:
    pickers = {"any": lambda options: choose(options)}

    @frozen
    class Indirect(Counting):
        def count(self, s: Count) -> Count:
            return Count(pickers["any"]([1, 2]))

    with pytest.raises(SpecError, match="choose"):
        run(Indirect())


def test_symmetry_analyses_the_function_as_written() -> None:
    @frozen
    class Biased(TwoPhase):
        nodes: Size[Node] = 2

        def learn(self, s, node: Node):
            if node == Node(1):
                super().learn(s, node)

    assert run(Biased()).states.distinct == run(Biased(), symmetry=False).states.distinct


# -- processes --


class Store(Service):
    items: list[int]

    async def add(self) -> None:
        self.items.append(0)


class System(Shared):
    store: Store
    backup: list[int]


@frozen
class Sharing(Model[System]):
    @process
    async def main(self, s: System) -> None:
        s.backup = s.store.items


@frozen
class Replacing(Model[System]):
    @process
    async def main(self, s: System) -> None:
        store = s.store
        await step()
        await store.add()

    @action
    def reset(self, s: System) -> None:
        s.store = Store()


@frozen
class NotAwaiting(Replacing):
    def reset(self, s: System) -> None:
        s.store.add()


@frozen
class NotWaiting(Replacing):
    def reset(self, s: System) -> None:
        until(lambda: s.backup)


def test_an_action_cannot_call_a_service_or_wait() -> None:
    assert refusal(NotAwaiting()) == ("process/not-awaited", "s.store.add()")
    assert refusal(NotWaiting()) == ("process/not-awaited", "until(lambda: s.backup)")


def test_processes_may_not_share_or_lose_an_object() -> None:
    assert refusal(Sharing(), check_lowered) == ("state/shared-object", "s.backup = s.store.items")
    assert refusal(Replacing(), check_lowered) == ("state/replaced", "s.store = Store()")
    assert WarningCode.MODEL_LIMIT in [warning.code for warning in run(Sharing()).warnings]
    assert refusal(Replacing())[0] == "state/replaced"


# -- node protocols --


@dataclass(frozen=True)
class Gossip:
    words: list[str]


@dataclass
class Peer:
    heard: Durable[list[str]] = field(default_factory=list)
    count: Volatile[int] = 0


@frozen
class Talker(NodeProtocol[Node, Peer, Gossip]):
    nodes: Size[Node] = 1

    def boot(self, me: Node) -> Peer:
        return Peer()

    def start(self, me: Node, node: Peer):
        return node, [Send(me, Gossip(["hello"]))] * (not node.heard)

    def receive(self, me: Node, node: Peer, sender: Node, message: Gossip):
        node.heard += message.words
        node.count += 1
        return node, [Send(me, Gossip(node.heard))] * (len(node.heard) < 3)


@frozen
class Talking(Talker, Cluster[Node, Peer, Gossip, None, None, None, int]):
    def begin_history(self) -> int:
        return 0

    def remember(self, history: int, me: Node, before: Peer, after: Peer) -> int:
        return history + len(after.heard) - len(before.heard)

    @always
    def history_is_exact(self, w) -> bool:
        return w.history <= sum(len(node.heard) for node in w.nodes.values())

    @sometimes
    def four_words(self, w) -> bool:
        return w.history == 4


def test_the_frozen_form_of_a_node_has_the_same_durable_fields() -> None:
    assert durability(record_class(Peer)) == {"heard": True, "count": False}


@pytest.mark.parametrize("fifo", [False, True])
def test_a_handler_may_change_its_node(fifo: bool) -> None:
    assert run(Talking(lossy=True, crashes=1, fifo=fifo)).holds


class Ack(NamedTuple):
    key: str


@dataclass
class Replica:
    keys: Durable[set[str]] = field(default_factory=set)
    status: Volatile[str] = "booted"


@frozen
class Announcer(NodeProtocol[Node, Replica, Alarm | Ack]):
    nodes: Size[Node] = 2

    def boot(self, me: Node) -> Replica:
        return Replica()

    def start(self, me: Node, node: Replica):
        node.status = "started"
        return node, [Send(peer, Alarm("fire")) for peer in self.every(Node) if peer != me]

    def receive(self, me: Node, node: Replica, sender: Node, message: Alarm | Ack):
        if isinstance(message, Ack):
            return node, []
        node.keys.add(message.reason)
        return node, [Send(sender, Ack(message.reason))]


@frozen
class Announcing(Announcer, Cluster[Node, Replica, Alarm | Ack, None, None, None, None]):
    crashes: int = 1
    lossy: bool = True


def test_both_engines_agree_on_a_broadcast_with_plain_types() -> None:
    python, native = (
        run(Announcing(), engine=engine, larger_bounds=False) for engine in ("python", "native")
    )
    assert (native.engine, native.holds, native.states) == ("native", True, python.states)
