"""No command lets a step touch a real file, socket, database or process, wherever the code is and however it gets there."""

import sqlite3
import sys
import threading
from contextlib import closing
from textwrap import indent

import pytest
from click.testing import CliRunner

from checker.cli.app import group

HEAD = """
import asyncio, atexit, contextlib, csv, ctypes, dataclasses, datetime, functools, logging, mmap, os, pathlib, random
import secrets, shutil, socket, sqlite3, subprocess, time, types, uuid, weakref
from enum import Enum
from quorate import *
import quorate

DELETE = "delete from jobs"
def connect():
    return sqlite3.connect("data/real.db", isolation_level=None)
{setup}

class Helper:
    def run(self):
{body}
        return True

HELPER = Helper()
"""

PLAIN = """
class State(Shared):
    n: int = 0

@frozen
class Spec(Model[State]):
    @action
    def flip(self, s: State) -> None:
        if s.n < 2 and {action}:
            s.n = 1 - s.n

    @always
    def small(self, s: State) -> bool:
        return s.n < 2 and {property}

    @sometimes
    def moves(self, s: State) -> bool:
        return s.n == 1
"""

FROZEN = """
@frozen
class State:
    on: bool

@frozen
class Abstract(Model[State]):
    @initial
    def start(self) -> State:
        return State(not {initial})

    def options(self, s: State) -> tuple[bool, ...]:
        return (False, {domain})

    @action(fair="weak")
    def flip(self, s: State, on: bool = one_of(options)) -> State | None:
        return State(on) if {action} else None

@frozen
class Spec(Abstract):
    @always
    def holds(self, s: State) -> bool:
        return {property}

    @sometimes
    def moves(self, s: State) -> bool:
        return s.on

    @temporal
    def turns_on(self):
        assert {formula}
        return eventually(lambda s: s.on and {predicate})

    @refines(Abstract)
    def as_abstract(self, s: State) -> State:
        return State(s.on and {mapping})
"""

RECORD = """
@dataclasses.dataclass(frozen=True)
class Item:
    on: bool = dataclasses.field(default_factory=lambda: {default})

@dataclasses.dataclass
class Index:
    keys: dict[bool, bool] = dataclasses.field(default_factory=lambda: dict.fromkeys([{table}], True))

@frozen
class Key:
    on: bool

    def __attrs_post_init__(self):
        assert {constructor}

class State(Shared):
    item: Item
    index: Index

@frozen
class Spec(Model[State]):
    @action
    def put(self, s: State, key: Key) -> None:
        s.item = Item(key.on) if s.item.on else Item()

    @always
    def holds(self, s: State) -> bool:
        return s.item.on or not s.item.on
"""

PROCESS = """
class Store(Service):
    on: bool = False

    async def put(self) -> None:
        self.on = {service}

class State(Shared):
    store: Store
    done: bool = False

@frozen
class Spec(Model[State]):
    @process
    async def main(self, s: State) -> None:
        try:
            await s.store.put()
        except asyncio.CancelledError:
            s.done = {cleanup}
            raise
        print({logged})
        if not s.done:
            s.done = {process}

    @at_end
    def ends(self, s: State) -> bool:
        return s.done and {property}
"""

CLUSTER = """
class Node(Sort): ...

@frozen
class Local:
    on: Durable[bool]

@frozen
class Spec(Cluster[Node, Local, bool, None, None]):
    nodes: Size[Node] = 2

    def boot(self, me):
        return Local(not {boot})

    def start(self, me, node):
        return node, tuple(Send(n, True) for n in self.every(Node) if n != me)

    def receive(self, me, node, sender, message):
        return Local({handler}), ()

    @always
    def holds(self, w) -> bool:
        return all({property} for n in w.nodes if w.nodes[n].on)
""".replace("None, None]", "Never, Never]").replace("class Node", "from typing import Never\nclass Node")

SPECS = {"plain": PLAIN, "frozen": FROZEN, "record": RECORD, "process": PROCESS, "cluster": CLUSTER}


class Places(dict):
    def __missing__(self, key):
        return "True"


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Run a command on a spec that executes `body` in one place, and require that the real files are unchanged."""
    monkeypatch.chdir(tmp_path)
    (data := tmp_path / "data").mkdir()
    (data / "real.txt").write_text("real")
    with closing(sqlite3.connect(data / "real.db", isolation_level=None)) as db:
        db.execute("create table jobs as select 1")

    def read():
        return {path.name: (path.read_bytes(), path.stat().st_mode) for path in data.iterdir()}

    def run(place, setup, body, command="check {} --no-larger-bounds"):
        spec, name = place.split()
        head = HEAD.format(setup=setup, body=indent(body, " " * 8))
        (tmp_path / "spec.py").write_text(head + SPECS[spec].format_map(Places({name: "HELPER.run()"})))
        (tmp_path / "old.py").write_text(head + SPECS[spec].format_map(Places()))
        before = read()
        result = CliRunner().invoke(group, command.format("spec.py:Spec").split(), prog_name="quorate")
        assert read() == before
        assert sys.getprofile() is None
        result.line = head.splitlines().index("    def run(self):") + 2
        return result

    return run


def assert_refused(result, offset=0):
    assert result.exit_code == 2, result.output
    assert f"spec.py:{result.line + offset}:" in result.output


DB = "DB = connect()"
FD = "FD = os.open('data/real.txt', os.O_RDWR)"
FILE = "FILE = open('data/real.txt', 'a', buffering=1)"
EFFECTS = [
    (f"{DB}; ROWS = (DB.execute(DELETE) for _ in range(9))", "next(ROWS)"),
    ("ROWS = map(connect().execute, [DELETE])", "next(ROWS)"),
    ("HANDLER = logging.FileHandler('data/real.txt')", "print('x', file=HANDLER.stream, flush=True)"),
    (DB, "DB.execute(DELETE)"),
    (DB, "list(map(DB.execute, [DELETE]))"),
    ("", "connect_now = sqlite3.Connection('data/other.db')"),
    ("RUN = connect().execute", "list(map(RUN, [DELETE]))"),
    ("RUN = functools.partial(connect().execute, DELETE)", "RUN()"),
    ("POOL = ({'main': (connect().cursor(),)},)", "list(map(POOL[0]['main'][0].execute, [DELETE]))"),
    (f"{DB}; REF = logging.Filter(); REF.db = DB", "REF.db.execute(DELETE)"),
    (DB, "globals()['D' + str.upper('b')].execute(DELETE)"),
    ("class Db(Enum):\n    MAIN = connect()", "Db.MAIN.value.execute(DELETE)"),
    (FILE, "print('x', file=FILE)"),
    (f"{FILE}; OUT = csv.writer(FILE)", "OUT.writerow('x')"),
    (FD, "os.write(FD, b'x')"),
    (FD, "functools.partial(os.write, FD)(b'x')"),
    (f"{FD}; MAP = mmap.mmap(FD, 4)", "MAP[0] = 1"),
    (f"{FD}; VIEW = memoryview(mmap.mmap(FD, 4))", "VIEW[0] = 1"),
    ("PATH = pathlib.Path('data/real.txt')", "PATH.chmod(0o400)"),
    ("PATH = pathlib.Path('data/real.txt')", "PATH.exists()"),
    ("", "os.truncate('data/real.txt', 0)"),
    ("", "shutil.rmtree('data')"),
    ("", "from os import unlink; unlink('data/real.txt')"),
    ("", "subprocess.run(['touch', 'data/new'])"),
    ("UNLINK = ctypes.CDLL(None).unlink", "UNLINK(b'data/real.txt')"),
    ("LIBC = ctypes.CDLL(None)", "LIBC.unlink(b'data/real.txt')"),
    ("OURS, THEIRS = socket.socketpair()", "OURS.sendall(b'x')"),
    ("import hashlib, zlib; Z = zlib.compressobj()", "Z.compress(b'x')"),
]


@pytest.mark.parametrize("location", ["plain action", "process process"])
@pytest.mark.parametrize(("setup", "body"), EFFECTS)
def test_an_effect_is_refused_at_its_line(run, location, setup, body):
    assert_refused(run(location, setup, body))


@pytest.mark.parametrize("location", ["frozen action", "process process"])
def test_a_handler_of_the_refusal_is_confined_too(run, location):
    body = "for _ in range(3):\n    with contextlib.suppress(BaseException):\n        REF.db.execute(DELETE)"
    assert_refused(run(location, "REF = logging.Filter(); REF.db = connect()", body), offset=2)


WRITER = """
import json, operator, typing
class Writer(typing.Generic[typing.TypeVar("T")]):
    def write(self, *_):
        os.unlink("data/real.txt")
    close = write
"""


@pytest.mark.parametrize(
    ("setup", "body"),
    [
        ("", "print('x', file=Writer())"),
        ("", "json.dump(1, Writer())"),
        ("", "with contextlib.closing(Writer()): pass"),
        ("ALIAS = Writer[int]", "ALIAS().write()"),
        ("KEY = functools.cmp_to_key(Writer().write)", "sorted([1, 2], key=KEY)"),
        ("VIEW = {1: Writer().write}.values()", "for call in VIEW: call()"),
        ("Writer.__del__ = Writer.write", "cycle = Writer(); cycle.me = cycle"),
    ],
)
def test_code_that_no_line_names_is_confined(run, setup, body):
    result = run("plain action", WRITER + setup, body)
    assert result.exit_code == 2
    assert "os.unlink" in result.output


@pytest.mark.parametrize("location", ["plain action", "process process"])
def test_a_background_thread_gets_no_work(run, location):
    setup = """
import threading
JOBS, thread = [], threading.Thread(target=lambda: work(), name="poller", daemon=True)
def work(jobs=JOBS):
    while threading.current_thread().name == "poller":
        time.sleep(0.01)
thread.start()"""
    try:
        result = run(location, setup, "JOBS.append(1)")
    finally:
        for thread in [other for other in threading.enumerate() if other.name == "poller"]:
            thread.name = "stopped"
            thread.join()
    assert_refused(result)
    assert "another thread" in result.output


@pytest.mark.parametrize(("condition", "exit_code"), [("self is None", 0), ("True", 2)])
def test_a_step_imports_only_what_it_reaches(run, tmp_path, condition, exit_code):
    name = f"lazy_{exit_code}"
    (tmp_path / f"{name}.py").write_text(
        "import sqlite3\nDB = sqlite3.connect('data/real.db', isolation_level=None)"
    )
    result = run("plain action", "", f"if {condition}:\n    import {name}\n    {name}.DB.execute(DELETE)")
    assert (result.exit_code, "sqlite3.Connection" in result.output) == (exit_code, bool(exit_code)), (
        result.output
    )
    assert exit_code or name not in sys.modules


def test_a_callback_is_confined(run):
    body = "asyncio.get_running_loop().call_soon(pathlib.Path('data/real.txt').unlink)"
    assert run("process process", "", body, "check {} --engine asyncio").exit_code == 2


LOCATIONS = [
    f"{spec} {name}"
    for spec, names in {
        "plain": "action property",
        "frozen": "initial domain action property formula predicate mapping",
        "record": "default table constructor",
        "process": "service logged process property",
        "cluster": "boot handler property",
    }.items()
    for name in names.split()
]


@pytest.mark.parametrize("location", LOCATIONS)
def test_every_place_is_confined(run, location):
    assert_refused(run(location, DB, "DB.execute(DELETE)"))


COMMANDS = [
    *("check {} --engine native", "simulate {}", "prove {}", "prove {} --any-size", "mutate {} --jobs 1"),
    *("diff old.py:Spec {}", "diff {} old.py:Spec", "show {}", "compile {}", "assumptions {}"),
]
OWN_COMMANDS = {
    "process": ["check {} --engine asyncio"],
    "cluster": [
        "check {} --unbounded-network",
        "diff old.py:Spec {} --rolling",
        "cluster simulate {} --runs 1 --jobs 1",
    ],
}


@pytest.mark.parametrize(
    ("location", "command"),
    [
        (location, command)
        for location in LOCATIONS
        for command in (*COMMANDS, *OWN_COMMANDS.get(location.split()[0], ()))
    ],
)
def test_every_command_is_confined(run, location, command):
    result = run(location, DB, "DB.execute(DELETE)", command)
    assert "error[call/" not in result.output
    assert "Usage:" not in result.output
    may_skip_it = command.startswith(("show", "compile", "diff {}")) or location.endswith(
        ("formula", "predicate")
    )
    assert result.exit_code in ((0, 1, 2, 3) if may_skip_it else (1, 2, 3)), result.output


@pytest.mark.parametrize("engine", ["python", "asyncio"])
def test_unwinding_a_process_has_no_effect(run, engine):
    result = run("process cleanup", DB, "DB.execute(DELETE)", f"check {{}} --engine {engine}")
    assert result.exit_code == (3 if "[fault-not-injected]" in result.output else 0)


@pytest.mark.parametrize(
    ("setup", "body"),
    [
        ("", "time.time()"),
        ("", "time.process_time()"),
        ("", "time.asctime()"),
        ("", "datetime.date.today()"),
        ("NOW = (datetime.datetime.now,)", "NOW[0]()"),
        ("", "random.random()"),
        ("", "random.Random()"),
        ("RNG = random.Random()", "RNG.random()"),
        ("DRAW = random.Random().random", "DRAW()"),
        ("", "secrets.randbelow(2)"),
        ("", "uuid.uuid4()"),
    ],
)
def test_an_action_gets_no_clock_and_no_random_number(run, setup, body):
    assert_refused(run("plain action", setup, body))


@pytest.mark.parametrize("generator", ["random", "RNG"])
def test_a_process_gets_rare_random_numbers(run, generator):
    assert (
        run("process process", "RNG = random.Random()", f"return {generator}.random() > 0.01").exit_code == 1
    )


HARMLESS = [
    ("", "last = weakref.finalize(self, int); assert not last.atexit; last.detach()"),
    ("@functools.singledispatch\ndef show(x): return x", "show(1)"),
    ("import itertools, decimal; IDS = itertools.count(decimal.Decimal(1))", "assert IDS"),
    ("GONE = [weakref.proxy(set())]", "assert self or GONE"),
    ("import json, re", "assert re.match('.1', json.dumps(json.loads('[1]')))"),
    ("import decimal, hashlib", "hashlib.sha256(str(decimal.Decimal(1) / 3).encode()).hexdigest()"),
    ("import msgpack", "assert msgpack.unpackb(msgpack.packb(1)) == 1"),
    (
        "import pydantic\nclass Row(pydantic.BaseModel):\n    n: int",
        "Row.model_validate_json(Row(n='1').model_dump_json())",
    ),
    (
        "import networkx; networkx.is_directed_acyclic_graph(networkx.DiGraph([(1, 2)]))",
        "assert networkx.is_directed_acyclic_graph(networkx.DiGraph([(1, 2)]))",
    ),
    ("import array; TABLE = array.array('i', [1])", "assert TABLE[0] == 1"),
    ("import threading; LOCK = threading.RLock()", "with LOCK: pass"),
    ("", "assert random.Random(7).random() == random.Random(7).random()"),
    ("LOG = logging.Logger('x'); LOG.addHandler(logging.FileHandler('data/real.txt'))", "LOG.error('x')"),
    (f"{DB}; DRY = True", "if isinstance(DB, sqlite3.Connection) and not DRY: DB.execute(DELETE)"),
]


@pytest.mark.parametrize("location", ["plain action", "process process"])
@pytest.mark.parametrize(("setup", "body"), HARMLESS)
def test_pure_code_passes(run, location, setup, body):
    engine = "asyncio" if location.startswith("process") else "python"
    result = run(location, setup, body, f"check {{}} --no-larger-bounds --engine {engine}")
    assert result.exit_code == 0, result.output
    assert "not in the state" not in result.output


@pytest.mark.parametrize("location", ["plain action", "process process"])
def test_a_global_mock_is_a_warning(run, location):
    result = run(location, "from unittest.mock import Mock; MAIL = Mock()", "MAIL.send(1)")
    assert result.exit_code == 3
    assert "the mock `MAIL` is not reset" in result.output


def test_a_generator_of_the_users_own_class_is_a_warning(run):
    result = run("process process", "class Dice(random.Random): ...\nDICE = Dice()", "DICE.random()")
    assert "`DICE` draws one sequence" in result.output


def test_a_mistake_in_a_log_call_is_found(run):
    assert "TypeError" in run("plain action", "", "logging.getLogger('x').error('x', worker=1)").output


def test_an_unknown_extension_needs_the_users_word(run, monkeypatch):
    arguments = (
        "plain action",
        "from cryptography.hazmat.bindings._rust import asn1",
        "asn1.encode_dss_signature(1, 1)",
    )
    assert_refused(result := run(*arguments))
    monkeypatch.setenv(*result.output.partition("only computes, set ")[2].partition(".")[0].split("="))
    assert run(*arguments).exit_code == 0


FIRST_CALLS = [
    ("class Mode(Enum):\n    ON = 1\nMode.done = False", "was, Mode.done = Mode.done, True"),
    ("class Name(str):\n    done = False\nNAME = Name()", "was, NAME.done = NAME.done, True"),
    ("from decimal import getcontext", "was, getcontext().prec = getcontext().prec == 3, 3"),
    (
        "@dataclasses.dataclass(frozen=True)\nclass Box:\n    items: list\nbox = functools.cache(lambda: Box([]))",
        "was = len(box().items); box().items.append(1)",
    ),
    ("DONE = False", "global DONE; was, DONE = DONE, True"),
    ("", "was, type(self).done = hasattr(self, 'done'), True"),
    ("import argparse; ARGS = argparse.Namespace(done=False)", "was, ARGS.done = ARGS.done, True"),
    ("import threading; LOCK = threading.Lock()", "was = not LOCK.acquire(blocking=False)"),
    ("import array; DONE = array.array('i', [0])", "was, DONE[0] = DONE[0], 1"),
    ("import contextvars; DONE = contextvars.ContextVar('done')", "was = DONE.get(False); DONE.set(True)"),
    ("ONCE = iter([False])", "was = next(ONCE, True)"),
    ("@functools.cache\ndef calls():\n    return []", "was = len(calls()); calls().append(1)"),
]


@pytest.mark.parametrize("location", ["plain property", "frozen property"])
@pytest.mark.parametrize(("setup", "body"), FIRST_CALLS)
@pytest.mark.parametrize("result", ["bool(was)", "not was"])
def test_hidden_state_is_an_error(run, location, setup, body, result):
    result = run(location, setup, f"{body}\nreturn {result}")
    assert result.exit_code == 2, result.output


@pytest.mark.parametrize(("option", "exit_code"), [("", 3), ("--strict", 3)])
def test_a_memo_table_is_a_warning(run, option, exit_code):
    result = run("frozen action", "MEMO = {}", "return MEMO.setdefault(1, True)", f"check {{}} {option}")
    assert result.exit_code == exit_code, result.output
    assert "changes `MEMO`" in result.output
