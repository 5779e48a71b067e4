"""A stored state has no aliases, so a plain action that depends on one is refused. It keeps the order of keys if that shows."""

from functools import partial

import pytest

from checker.api import prove
from checker.lang.errors import SpecError
from checker.lang.node_steps import isolate
from checker.result.diagnostics import WarningCode
from tests.frontend.processes.comparisons import load
from tests.one_search import check

SPEC = """
@dataclass
class Job:
    done: bool = False

EMPTY = []
TABLE = {{1: [0]}}
JOB = Job()

class State(Shared):
    n: int = 0
    pair: tuple[str, int] = ("a", 1)
    old: tuple[str, int] = ("a", 0)
    log: list[int] = []
    saved: list[int] = []
    jobs: list[Job] = [Job()]
    current: Job | None = None
    grid: list[list[int]] = {grid}
    a: dict[int, int] = {{1: 0, 2: 0, 3: 0}}
    b: dict[int, int] = {{1: 0, 2: 0, 3: 0}}
    left: dict[bool, int] = each(0)
    right: dict[bool, int] = each(0)

@frozen
class Spec(Model[State]):
    start: list[int] = [0]

    @action
    def first(self, s):
        if s.n == 0:
            s.n = 1
            {first}

    @action
    def second(self, s):
        if s.n == 1:
            s.n = 2
            {second}

    @always
    def is_fine(self, s: State):
        return {holds}
"""

in_python = partial(check, engine="python", deadlock=False, larger_bounds=0)
natively = partial(in_python, engine="native")


def build_model(folder, first="pass", second="pass", holds="s.n <= 2", grid="[[], []]"):
    return load(SPEC.format(first=first, second=second, holds=holds, grid=grid), folder).Spec()


def refusal(model, command=in_python):
    with pytest.raises(SpecError) as raised:
        command(model)
    return raised.value.problem.code


@pytest.mark.parametrize(
    "parts",
    [
        {"first": "s.saved = s.log", "second": "s.log += [1]"},
        {"first": "s.current = s.jobs[0]", "second": "s.jobs.pop().done = True"},
        {"first": "s.current = s.jobs[0]", "second": "s.n -= s.current is s.jobs[0]"},
        {"first": "s.jobs = s.jobs * 2", "second": "s.jobs[0].done = True"},
        {"first": "s.grid.append(s.log)", "second": "s.log.append(1)"},
        {"first": "s.a = s.b", "second": "del s.b[1]"},
        {"first": "s.current = s.jobs[0]", "holds": "s.current is not s.jobs[0]"},
        {"first": "s.old = s.pair", "holds": "s.old is not s.pair"},
        {"first": "s.log = EMPTY", "second": "s.log.append(1); s.saved = list(EMPTY)"},
        {"first": "s.log = EMPTY", "second": "s.log.append(1); s.log = []", "holds": "not EMPTY"},
        {"first": "s.log = TABLE[1]", "second": "s.log.pop()", "holds": "TABLE[1] == [0]"},
        {"first": "s.log = self.start", "second": "s.log.pop()", "holds": "self.start == [0]"},
        {"first": "s.current = JOB", "second": "s.current.done = True", "holds": "not JOB.done"},
        {"grid": "[[]] * 2", "second": "s.grid[0].append(1)"},
    ],
    ids=str,
)
def test_changing_a_shared_object_is_refused(parts, tmp_path):
    assert refusal(build_model(tmp_path, **parts)) == "state/shared-object"


@pytest.mark.parametrize("command", [natively, partial(prove, deadlock=False)], ids=["native", "prove"])
def test_the_compiler_finds_sharing_that_cpython_has_not_met(command, monkeypatch, tmp_path):
    monkeypatch.setattr("checker.lang.freezing.Freezing.hold", lambda *_: None)
    assert (
        refusal(build_model(tmp_path, "s.saved = s.log", "s.log.append(1)"), command) == "state/shared-object"
    )


def test_the_compiler_finds_a_stored_global(monkeypatch, tmp_path):
    monkeypatch.setattr("checker.lang.freezing.Freezing.hold", lambda *_: None)
    model = build_model(tmp_path, "s.log = EMPTY", "s.log.append(1)", "not EMPTY")
    assert refusal(model, natively) == "state/shared-object"


def test_a_stored_global_that_is_never_read_again_is_harmless(tmp_path):
    model = build_model(tmp_path, "s.log = EMPTY", "s.log.append(1)")
    assert [warning.code for warning in in_python(model).warnings] == [WarningCode.NO_SOMETIMES]
    assert model.first.__globals__["EMPTY"] == []


CLUSTER = """
from quorate import Cluster, Durable, Send, sometimes

class Node(Sort): pass

@dataclass
class Disk:
    log: Durable[list[int]] = field(default_factory=list)
    saved: Durable[list[int]] = field(default_factory=list)

@frozen
class Spec(Cluster[Node, Disk, bool, None, None, None, None]):
    nodes: Size[Node] = 1

    def boot(self, me):
        return Disk()

    def start(self, me, s):
        return s, (Send(me, False),)

    def receive(self, me, s, sender, message):
        if s.log:
            return self.ignore(s)
        if message:
            s.log.append(1)
            return s, ()
        return self.save(me, s)

    def ignore(self, s):
        return s, ()

    def save(self, me, s):
        s.saved = s.log
        return s, (Send(me, True),)

    @always
    def only_the_log_grows(self, w) -> bool:
        return not any(s.saved for s in w.nodes.values())

    @sometimes
    def the_log_grows(self, w) -> bool:
        return any(s.log for s in w.nodes.values())
"""


OWN_ACTION = """
    @action
    def grow(self, w, me: Node):
        if w.nodes[me].log:
            return None
        w.nodes[me].log.append(1)
        return w
"""


def test_the_compiler_finds_sharing_in_a_handler(monkeypatch, tmp_path):
    """An action of the spec's own could see it."""
    text = CLUSTER + OWN_ACTION
    monkeypatch.setattr("checker.lang.freezing.Freezing.hold", lambda *_: None)
    assert refusal(load(text, tmp_path).Spec(), natively) == "state/shared-object"
    monkeypatch.setattr("checker.engine.coroutine_replay.sharing.MAX_TRANSITIONS", 1)
    result = natively(load(text.replace("= s.log", "= list(s.log)"), tmp_path).Spec())
    assert WarningCode.MODEL_LIMIT not in [warning.code for warning in result.warnings]


def test_the_fields_of_a_node_share_nothing_in_its_next_step(tmp_path):
    module = load(CLUSTER, tmp_path)
    model = module.Spec()
    for result in (in_python(model), natively(model)):
        assert result.holds
        assert WarningCode.MODEL_LIMIT not in [warning.code for warning in result.warnings]
    running, me = isolate(model), module.Node(1)
    node = running.boot(me)
    for message in (False, True):
        node, _ = running.receive(me, node, me, message)
    assert (node.log, node.saved) == ([1], [])


@pytest.mark.parametrize("second", ["s.log = [*s.log, 1]", "s.saved = []; s.log.append(1)"])
@pytest.mark.parametrize("budget", [2, 100])
def test_harmless_sharing_passes_with_a_warning_only_if_unconfirmed(second, budget, monkeypatch, tmp_path):
    monkeypatch.setattr("checker.engine.coroutine_replay.sharing.MAX_TRANSITIONS", budget)
    result = in_python(build_model(tmp_path, "s.saved = s.log", second))
    assert result.has_passed
    assert any(warning.code is WarningCode.MODEL_LIMIT for warning in result.warnings) == (budget == 2)


@pytest.mark.parametrize(
    "holds",
    [
        "all(x == y for x, y in zip(s.a, s.b))",
        "len({tuple(table) for table in (s.a, s.b)}) == 1",
        "next(iter(s.a)) == next(iter(s.b.copy()))",
        "list(s.a) != [2, 1, 3]",
    ],
)
def test_each_dict_has_its_own_order(holds, tmp_path):
    assert in_python(
        build_model(tmp_path, "s.a[1] = s.a.pop(1)", "s.a[3] = s.a.pop(3)", holds=holds)
    ).violated


@pytest.mark.parametrize(
    "holds",
    [
        "list(s.a) == [key for key, _ in s.a.items()]",
        "list(s.left) == list(s.right)",
        "sorted(s.a) == sorted(s.b)",
    ],
)
def test_orders_that_python_guarantees_agree(holds, tmp_path):
    assert in_python(build_model(tmp_path, holds=holds)).holds


def test_an_exception_in_the_state_is_reported(tmp_path):
    text = SPEC.format(first="s.current = OSError(5)", second="pass", holds="s.n <= 2", grid="[]")
    result = in_python(load(text.replace("Job | None", "OSError | None"), tmp_path).Spec())
    assert any(warning.code is WarningCode.MODEL_LIMIT for warning in result.warnings)
