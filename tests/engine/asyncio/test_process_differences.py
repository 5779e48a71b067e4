"""What differs between real processes, or in real time, is explored or else reported at the user's line."""

from textwrap import indent

import pytest

from checker.checking import widening
from checker.lang.errors import SpecError
from checker.report.behaviour import violation_lines
from checker.result.result import Evidence
from tests.engine.asyncio.specs import always, at_end, build, codes, run, violated_names
from tests.one_search import check

TOP = "import contextlib, random, signal, time\nfrom quorate import Pauses"


def run_blocking(folder, body, top="", **parts):
    return run(folder, body, top=f"{TOP}\n{top}", define="def", **parts)


STORE = """
class Store(Service):
    value: int = 0
    items: list[int] = []
    def get(self): return self.value
    def put(self, value): self.value = value
    def add(self): self.put(self.get() + 1)
    def update(self, change): self.value = change(self.value)
    def read(self): return self.items
    def write(self, items): self.items = items
    def retry(self, attempt): return self.value, attempt()
    def handle(self): return self
    def __getitem__(self, key): return self.value
    def __setitem__(self, key, value): self.value = value
    @property
    def number(self): return self.value
    @number.setter
    def number(self, value): self.value = value
    def slow_add(self):
        value = self.value
        time.sleep(1)
        self.value = value + 1
    @contextlib.contextmanager
    def editing(self):
        yield self.value
"""


@pytest.mark.parametrize(
    ("body", "holds"),
    [
        ("s.store.put(s.store.get() + 1)", False),
        ("s.store['n'] += 1", False),
        ("s.store.number += 1", False),
        ("n = s.store.get()\ns.store.update(lambda _: n + 1)", False),
        ("items = s.store.read()\nitems.append(1)\ns.store.write(items)", False),
        ("store = s.store.handle()\nstore.put(store.get() + 1)", False),
        ("with s.store.editing() as n:\n    s.store.put(n + 1)", False),
        ("s.store.slow_add()", False),
        ("s.store.retry(lambda: s.store.put(s.store.get() + 1))", False),
        ("n = s.store.number\ns.store.value = n + 1 + 0 * s.store.number", False),
        ("s.store.add()", True),
        ("s.store.update(lambda n: n + 1)", True),
        ("s.store.add()\nuntil(lambda: s.store.get() == 2)", True),
    ],
)
def test_other_processes_can_run_at_a_call_of_a_plain_service_method(body, holds, tmp_path):
    goal = at_end("s.store.value + len(s.store.items) == 2")
    result = run_blocking(tmp_path, body, STORE, fields="store: Store", nodes=2, members=goal)
    assert (result.holds, violated_names(result)) == (holds, [] if holds else ["goal"])


def test_a_copy_that_replaces_a_part_of_a_service_is_reported(tmp_path):
    result = run_blocking(tmp_path, "s.store.read().append(1)", STORE, fields="store: Store")
    assert "The caller gets a copy" in str(result.warnings)


def test_a_plain_method_can_call_an_inner_service(tmp_path):
    top = "class Outer(Service):\n    cell: Cell\n    def mark(self): self.cell.put(1)"
    assert run_blocking(
        tmp_path, "s.outer.mark()", top, fields="outer: Outer", members=at_end("s.outer.cell.value == 1")
    ).holds


@pytest.mark.parametrize("define", ["def", "async def"])
@pytest.mark.parametrize(
    ("body", "holds"),
    [
        ("keys = {'a', 'b'}\nfor key in keys:\n    keys.discard(key)", False),
        ("keys = {'a', 'b'}\nmin(keys, {'x', 'y', 'z'}, key=len).add('c')\nassert len(keys) == 3", True),
        ("assert functools.reduce(set.intersection, [{'a'}], {'a', 'b'}) == {'a'}", True),
        ("keys = {'a', 'b'}\nextend(keys)\nassert len(keys) == 3", True),
    ],
)
def test_a_watched_set_behaves_as_in_cpython(body, holds, define, tmp_path):
    top = "import functools\ndef extend(keys):\n    keys.add('c')"
    assert run(tmp_path, body, top=top, define=define).holds == holds


def test_a_fault_hits_a_plain_method(tmp_path):
    body = "try:\n    s.store.add()\nexcept TimeoutError:\n    s.store.add()"
    members = 'lost: Annotated[int, Timeouts("store.add")] = 1\n' + at_end("s.store.value == 1")
    assert violated_names(run_blocking(tmp_path, body, STORE, fields="store: Store", members=members)) == [
        "goal"
    ]


def test_each_blocking_process_has_its_own_pid(tmp_path):
    assert run_blocking(
        tmp_path, "s.log.append(os.getpid())", nodes=2, members=at_end("s.log[0] != s.log[1]")
    ).holds


def test_each_blocking_process_has_its_own_order_of_a_set(tmp_path):
    body = "s.log.append(next(iter({'a', 'b'})))"
    assert violated_names(run_blocking(tmp_path, body, nodes=2, members=at_end("len(set(s.log)) == 1"))) == [
        "goal"
    ]


@pytest.mark.parametrize("define", ["def", "async def"])
def test_a_set_keeps_its_order_in_one_process(define, tmp_path):
    wait = "await " * (define != "def")
    body = f"keys = {{'a', 'b'}}\nfirst = list(keys)\n{wait}s.db.get()\nassert first == list(keys)"
    assert run(tmp_path, body, define=define).has_passed


def test_set_orders_are_explored_in_a_module_found_only_by_name(tmp_path, monkeypatch):
    (tmp_path / "far_views.py").write_text("def first():\n    return next(iter({'a', 'b'}))\n")
    monkeypatch.syspath_prepend(tmp_path)
    body = "s.log.append(sys.modules['far_views'].first())"
    top = "import sys\n__import__('far_views')"
    assert violated_names(
        run_blocking(tmp_path, body, top, nodes=2, members=at_end("s.log[0] == s.log[1]"))
    ) == ["goal"]


ID = "str(uuid.uuid4())"
REPORTED = {
    "three members": ("s.log.append(list({'a', 'b', 'c'})[1])", "", "set"),
    "listed on import": ("s.log.append(PEERS[0])", "PEERS = list({'a', 'b'})", "a set had on import"),
    "cached helper": (
        "s.log.append(first())",
        "import functools\n@functools.cache\ndef first():\n    return [*{'a', 'b', 'c'}][0]",
        "set",
    ),
    "starred": ("s.log.append(list(zip(*[{'a', 'b', 'c'}])))", "", "set"),
    "subclass": ("s.log.append(list(Keys('abc')))", "class Keys(set): ...", "set"),
    "unbound pop": ("s.log.append(set.pop({'a', 'b', 'c'}))", "", "set"),
    "alias": ("s.log.extend(take({'a', 'b', 'c'}, 1))", "from itertools import islice as take", "set"),
    "percent": ("s.log.append('%s' % {'a', 'b', 'c'})", "", "set"),
    "alarm": ("signal.alarm(5)", "", "never rings"),
    "timer": ("signal.setitimer(signal.ITIMER_REAL, 5)", "", "never rings"),
    "compared ids": (f"s.n = int({ID} < {ID})", "", "orders random ids"),
    "sorted ids": ("s.log = sorted([(1, uuid.uuid4().hex), (1, uuid.uuid4().hex)])", "", "orders random ids"),
    "least id": (
        f"min([{{'id': {ID}}}, {{'id': {ID}}}], key=lambda job: job['id'])",
        "",
        "orders random ids",
    ),
    "seed": (f"random.seed({ID})\ns.n = int(random.random() > 2)", "", "sampled"),
    "own generator": (f"s.n = int(random.Random({ID}).random() > 2)", "", "sampled"),
    "id": ("s.log.append(KEY)", f"ME = {ID}\nKEY = f'worker:{{ME}}'", "drawn on import"),
    "pid": ("s.log.append(Worker.me)", "class Worker:\n    me = os.getpid()", "drawn on import"),
    "default": (
        "s.log.append(name())",
        "def name(me=secrets.token_hex(2)):\n    return me",
        "drawn on import",
    ),
    "instance": (
        "s.log.append(WORKER.me)",
        f"class Worker:\n    def __init__(self):\n        self.me = {ID}\nWORKER = Worker()",
        "drawn on import",
    ),
    "deadline": ("s.n = int(time.monotonic() > END)", "END = time.monotonic() + 60", "real clock on import"),
}
HARMLESS = {
    "sorted set": ("s.log.append(sorted({'a', 'b', 'c'}))", ""),
    "numbers": ("s.log.append(list({1, 2, 3}))", ""),
    "sorted on import": ("s.log.append(PEERS[0])", "PEERS = sorted({'a', 'b'})"),
    "no alarm": ("signal.alarm(0)", ""),
    "equal ids": (f"assert {ID} != {ID} and max([{ID}])", ""),
    "words": ("a, b = 'first', 'second'\nassert a < b", ""),
    "unused id": ("pass", f"ME = {ID}"),
    "factory": ("s.log.append(len(make()))", f"make = lambda: {ID}"),
}


@pytest.mark.parametrize("define", ["def", "async def"])
@pytest.mark.parametrize("name", REPORTED)
def test_an_unexplored_difference_is_a_warning(name, define, tmp_path):
    body, top, text = REPORTED[name]
    nodes = 2 if "import" in text else 1  # what is fixed on import differs only between processes
    result = run(tmp_path, body, top=f"{TOP}\n{top}", nodes=nodes, define=define)
    assert any(text in warning and (warning.at or text == "sampled") for warning in result.warnings), (
        result.warnings
    )


@pytest.mark.parametrize("define", ["def", "async def"])
@pytest.mark.parametrize("name", HARMLESS)
def test_a_value_that_cannot_differ_gets_no_warning(name, define, tmp_path):
    body, top = HARMLESS[name]
    assert not codes(run(tmp_path, body, top=f"{TOP}\n{top}", nodes=2, define=define))


def test_a_set_of_the_state_is_reported_if_only_a_middle_member_matters(tmp_path):
    result = run(tmp_path, "s.n = int(next(iter(s.keys)) == 'b')", fields="keys: set[str] = {'a', 'b', 'c'}")
    assert "order-dependent-choice" in codes(result)


def test_a_tiny_timeout_can_pass_between_two_iterations(tmp_path):
    body = "async with asyncio.timeout(1e-9):\n    await asyncio.sleep(0)\n    await asyncio.sleep(0)"
    assert violated_names(run(tmp_path, body)) == ["no_process_fails"]


@pytest.mark.parametrize(("handler", "is_reported"), [("finally", True), ("except KeyError", False)])
def test_a_task_that_could_be_collected_is_reported(handler, is_reported, tmp_path):
    task = (
        f"async def hold():\n    try:\n        await asyncio.Event().wait()\n    {handler}:\n        s.n += 1"
    )
    result = run(tmp_path, f"{task}\nasyncio.create_task(hold())")
    assert ("may collect it" in str(result.warnings)) == is_reported


def test_polling_still_closes_a_cycle_inside_a_hook(tmp_path):
    body = "limit = 1\nwhile max([await s.db.get()]) < limit:\n    await s.other.put(0)"
    assert not run(tmp_path, body, members="@action\ndef fill(self, s):\n    s.db.value = 1").bounds_reached


FINITE = {
    "for": "for _ in range(8):\n    s.db.get()",
    "attempts": "for _ in range(8):\n    if s.db.get():\n        break\n    time.sleep(1)",
    "search": "for key in [*range(8)][::-1]:\n    if s.other.put(key):\n        break",
    "counter": "n = 0\nwhile n < 8:\n    n += 1\n    s.db.get()",
    "comprehension": "[s.db.get() for _ in range(8)]",
    "around a retry": "def get():\n    while True:\n        return s.db.get()\nfor _ in range(8):\n    get()",
}


@pytest.mark.parametrize("name", FINITE)
def test_a_finite_loop_needs_no_wider_search(name, tmp_path, monkeypatch):
    """The first level cuts other loops off after four iterations."""
    monkeypatch.setattr(widening, "CAP_LEVELS", range(1))
    assert violated_names(run_blocking(tmp_path, f"{FINITE[name]}\ns.n = 1", members=always("s.n == 0"))) == [
        "goal"
    ]


@pytest.mark.parametrize(
    "loop", ["while not s.db.get():\n    pass", "for _ in range(1000):\n    if s.db.get():\n        break"]
)
def test_a_check_in_which_no_run_ends_is_inconclusive(loop, tmp_path, monkeypatch):
    monkeypatch.setattr(widening, "BLOCKING_STATES", 1)
    daemon = "@process(daemon=True)\nasync def idle(self, s):\n    while True:\n        await s.other.get()\n"
    result = run_blocking(tmp_path, f"{loop}\ns.n = 1", nodes=2, members=daemon + always("s.n == 0"))
    assert result.verdict.evidence is Evidence.UNKNOWN
    assert "no run ends" in result.properties[0].evidence
    assert "at most 4 iterations" in result.bounds_reached[0].bound
    assert "was abandoned" in str(result.notes)


def test_a_daemon_need_not_end(tmp_path, monkeypatch):
    monkeypatch.setattr(widening, "CAP_LEVELS", range(1))
    assert run_blocking(tmp_path, "while True:\n" + indent("s.db.get()", "    "), options="daemon=True").holds


LEASE = "start = time.time()\ns.db.get()\ns.n += time.time() - start > 60"


def test_a_bug_that_needs_no_pause_is_found_without_them(tmp_path):
    result = run_blocking(
        tmp_path, f"{LEASE}\ns.db.put(s.db.get() + 1)", nodes=2, members=at_end("s.db.value == 2")
    )
    assert violated_names(result) == ["goal"]
    assert "by 0 pauses" in str(result.notes)


def test_a_bug_that_needs_a_pause_is_found_next(tmp_path):
    [goal] = run_blocking(tmp_path, LEASE, members=always("s.n == 0")).violated
    assert "after a pause" in str([line.text for line in violation_lines(goal, 200)])


def test_an_abandoned_search_with_pauses_is_a_warning_unless_a_witness_needs_it(tmp_path, monkeypatch):
    monkeypatch.setattr(widening, "PAUSE_STATES", 1)
    monkeypatch.setattr(widening, "MULTIPLE", 1)
    result = run_blocking(tmp_path, LEASE, nodes=2)
    assert result.has_passed
    assert "without a pause" in str(result.warnings)
    (folder := tmp_path / "witness").mkdir()
    assert run_blocking(
        folder, LEASE, nodes=2, members="@sometimes\ndef late(self, s):\n    return s.n > 0"
    ).holds


@pytest.mark.parametrize("name", ["pauses", "timeouts"])
def test_a_negative_budget_is_refused(name, tmp_path):
    members = "pauses: Annotated[int, Pauses()] = 0\ntimeouts: int = 0"
    spec = build(tmp_path, LEASE, top=TOP, members=members, nodes=2, define="def").Spec
    with pytest.raises(SpecError, match="cannot be -1"):
        check(spec(**{name: -1}))
    assert [suggestion.name for suggestion in check(spec(), max_states=2).unfinished.cheaper] == ["nodes"]
