"""State outside `s` never leaks between reruns, and the outside world is replaced or refused."""

import datetime
import random
import time

import pytest

from checker.lang.errors import SpecError
from tests.engine.asyncio.specs import always, at_end, build, codes, run, violated_names
from tests.one_search import check

COUNTERS = {
    "global": ("COUNT = 0\ndef fresh():\n    global COUNT\n    COUNT += 1\n    return COUNT"),
    "global list": "SEEN = []\ndef fresh():\n    SEEN.append(1)\n    return len(SEEN)",
    "class attribute": "class A:\n    n = 0\ndef fresh():\n    type(A()).n += 1\n    return A.n",
    "default argument": "def fresh(seen=[]):\n    seen.append(1)\n    return len(seen)",
    "itertools.count": "fresh = itertools.count(1).__next__",
    "generator": "NUMBERS = (n + 1 for n in range(99))\ndef fresh():\n    return next(NUMBERS)",
    "attribute of a function": "def fresh():\n    fresh.n = getattr(fresh, 'n', 0) + 1\n    return fresh.n",
    "singleton": "@functools.cache\ndef box():\n    return []\ndef fresh():\n    box().append(1)\n    return len(box())",
    "metaclass": "class M(type):\n    seen = []\nclass A(metaclass=M): ...\ndef fresh():\n    A.seen.append(1)\n    return len(A.seen)",
    "closure": "def make(n=0):\n    def f():\n        nonlocal n\n        n += 1\n        return n\n    return f\nfresh = make()",
    "instance": "class A:\n    __slots__ = 'n',\nA1 = A()\nA1.n = 0\ndef fresh():\n    A1.n += 1\n    return A1.n",
    "thread-local": "L = threading.local()\ndef fresh():\n    L.n = getattr(L, 'n', 0) + 1\n    return L.n",
}


@pytest.mark.parametrize("kind", COUNTERS)
def test_processes_share_hidden_state_which_no_rerun_leaks(kind, tmp_path):
    body = "await s.db.get()\ns.log.append(fresh())\nawait s.db.get()\ns.log.append(fresh())"
    module = build(tmp_path, body, top=COUNTERS[kind], nodes=2, members=at_end("s.log == [1, 2, 3, 4]"))
    result = check(module.Spec(), engine="asyncio")
    assert result.has_passed
    assert codes(result) == {"model-limit"}
    assert module.fresh() == 1 or kind == "generator"


def test_a_property_sees_a_global_as_the_processes_have_left_it(tmp_path):
    body = "await step()\nCACHE[me] = 1"
    assert violated_names(
        run(tmp_path, body, top="CACHE = {}", nodes=2, members=always("len(CACHE) < 2"))
    ) == ["goal"]


@pytest.mark.parametrize(("lock", "holds"), [("LOCK", True), ("s.lock", True), ("asyncio.Lock()", False)])
def test_processes_can_share_a_lock(lock, holds, tmp_path):
    body = f"async with {lock}:\n    await s.db.put(await s.db.get() + 1)"
    parts = {
        "top": "LOCK = asyncio.Lock()",
        "fields": "lock: asyncio.Lock",
        "members": at_end("s.db.value == 2"),
    }
    assert run(tmp_path, body, nodes=2, **parts).holds is holds


def test_a_process_keeps_an_object_that_another_replaces(tmp_path):
    body = """
    mine = s.log = []
    await step()
    mine.append(1)
    """
    assert run(tmp_path, body, nodes=2, members=always("len(s.log) < 2")).holds
    assert not run(tmp_path, body.replace(" = []", ""), nodes=2, members=always("len(s.log) < 2")).holds


def test_a_crash_loses_the_globals_of_the_only_process(tmp_path):
    body = "assert not SEEN\nSEEN.append(1)\nawait s.db.get()"
    assert run(tmp_path, body, top="SEEN = []", options="restart=True", members="crashes: int = 1").holds


def test_a_service_must_not_change_a_global(tmp_path):
    top = "class Leaky(Service):\n    calls = []\n    async def call(self):\n        self.calls.append(1)"
    with pytest.raises(SpecError, match=r"Leaky\.calls"):
        run(tmp_path, "await s.leaky.call()", top=top, fields="leaky: Leaky")


@pytest.mark.parametrize(
    "source",
    [
        "uuid.uuid4()",
        "uuid4().hex",
        "uuid.uuid1()",
        "secrets.token_hex()",
        "os.urandom(8)",
        "random.getrandbits(64)",
        "Job().id",
        "id(Job())",
    ],
)
def test_ids_are_fresh_even_after_a_restart(source, tmp_path):
    top = "from uuid import uuid4\n@dataclass\nclass Job:\n    id: Any = field(default_factory=uuid4)"
    members = "crashes: int = 1\n" + always("len(set(s.log)) == len(s.log)")
    body = f"s.log.append({source})\nawait step()"
    result = run(tmp_path, body, top=top, nodes=2, options="restart=True", members=members)
    assert result.holds
    assert any("replaced by" in note or "sampled" in note for note in result.notes)


@pytest.mark.parametrize(
    ("source", "value", "limits"),
    [
        ("random.choice('abc')", "'c'", set()),
        ("random.randint(1, 3)", "2", set()),
        ("random.sample([1, 2], 2)", "[2, 1]", set()),
        ("random.random() < 0.01", "True", {"outcomes-sampled"}),
        ("random.randrange(100)", "99", {"outcomes-sampled"}),
    ],
)
def test_random_outcomes_are_explored_or_reported_as_sampled(source, value, limits, tmp_path):
    assert violated_names(run(tmp_path, f"assert ({source}) != {value}")) == ["no_process_fails"]
    assert codes(run(tmp_path, f"await s.db.put({source})")) == limits


@pytest.mark.parametrize(
    "now",
    [
        "time.time()",
        "monotonic()",
        "asyncio.get_running_loop().time()",
        "datetime.datetime.now(datetime.UTC).timestamp()",
        "Stamp().at.timestamp()",
        "read()",
    ],
)
def test_the_clock_follows_timers_and_can_pause(now, tmp_path):
    top = """
    from time import monotonic
    @dataclass
    class Stamp:
        at: Any = field(default_factory=datetime.datetime.now)
    def read(clock=time.time_ns):
        return clock() / 1e9
    """
    body = f"start = {now}\nawait asyncio.sleep(5)\nassert {now} - start {{}}"
    result = run(tmp_path, body.format(">= 5"), top=top)
    assert result.holds
    assert codes(result) == {"outcomes-sampled"}
    assert violated_names(run(tmp_path, body.format("< 60"), top=top)) == ["no_process_fails"]


@pytest.mark.parametrize(
    ("use", "limits"),
    [
        ("logging.info('took %s', elapsed)", set()),
        ("await s.db.put(elapsed)", {"outcomes-sampled"}),
        ("json.dumps(elapsed)", {"outcomes-sampled"}),
        ("datetime.timedelta(seconds=elapsed)", {"outcomes-sampled"}),
        ("assert isinstance(elapsed, float)", {"outcomes-sampled"}),
        ("await asyncio.sleep(elapsed)", {"outcomes-sampled"}),
    ],
)
def test_a_clock_reading_counts_only_if_something_depends_on_it(use, limits, tmp_path):
    result = run(
        tmp_path, f"start = time.monotonic()\nawait s.db.get()\nelapsed = time.monotonic() - start\n{use}"
    )
    assert result.holds
    assert codes(result) == limits


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("await asyncio.to_thread(threading.Event().wait)", "process/outside"),
        ("threading.Thread(target=int).start()", "process/outside"),
        ("await asyncio.open_unix_connection(__file__)", "process/outside"),
        ("open(__file__).close()", "process/outside"),
        ("os.mkdir(__file__)", "process/outside"),
        ("s.log.append(time.process_time())", "process/nondeterministic"),
    ],
)
def test_the_outside_world_is_an_error_at_the_line_whatever_catches_it(line, code, tmp_path):
    with pytest.raises(SpecError) as raised:
        run(tmp_path, f"with suppress(BaseException):\n    {line}")
    at = raised.value.problem.at
    assert raised.value.problem.code == code
    with open(at.file) as file:
        assert file.readlines()[at.line - 1].strip() == line


def test_hidden_nondeterminism_is_an_error(tmp_path):
    top = "from tests.unwatched import unwatched\nHIDDEN = unwatched(numbers=iter(range(999)))"
    with pytest.raises(SpecError, match="run again"):
        run(tmp_path, "await step()\ns.log.append(next(HIDDEN.numbers))", top=top)


def test_all_patches_are_undone_after_a_check(tmp_path):
    before = time.time, random.random, datetime.datetime
    module = build(tmp_path, "s.log.append(now())", top="from time import time as now")
    check(module.Spec(), engine="asyncio")
    assert (time.time, random.random, datetime.datetime) == before
    assert module.now is time.time


def test_a_loop_over_a_set_gets_two_orders_or_a_warning(tmp_path):
    assert not run(tmp_path, "assert next(iter(s.names)) == 'a'", fields="names: set[str] = {'a', 'b'}").holds
    assert codes(run(tmp_path, "for name in {'a', 'b'}:\n    await step()")) == {"order-dependent-choice"}


def test_a_file_of_the_installation_can_be_read(tmp_path):
    assert run(tmp_path, "with open(json.__file__) as file:\n    assert file.read()").holds
