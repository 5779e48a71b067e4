"""A change to watched global state is found, however often that state was found unchanged before."""

import copy
import functools
import subprocess
import sys
from collections import OrderedDict, deque
from pathlib import Path
from types import ModuleType

import pytest

from checker.frontend.confinement.guard import Guard
from checker.frontend.confinement.reach import survey
from checker.frontend.confinement.statics import Statics
from checker.lang.tracing import call_traced

SOURCE = """
class Holder:
    limit = 1

class Hiding(list):
    def __iter__(self):
        return iter(())
    def __len__(self):
        return 0

def make_counter():
    count = 0
    def increment():
        nonlocal count
        count += 1
    def forget():
        nonlocal count
        del count
    return increment, forget

@functools.cache
def double(number):
    return 2 * number

NUMBER, LEFT, RIGHT, EMPTY, TABLE, MEMBERS = 1, [1, 2], [3], [], {"a": 1}, {1}
QUEUE, ORDERED, BYTES, HIDING = deque([1, 2]), OrderedDict(a=1, b=1), bytearray(b"a"), Hiding()
holder, (increment, forget) = Holder(), make_counter()

def step():
    global UNSET
    UNSET = 1
    return NUMBER, LEFT, RIGHT, EMPTY, TABLE, MEMBERS, QUEUE, ORDERED, BYTES, HIDING, UNSET, holder, increment, double
"""

CHANGES = [
    "NUMBER = True",
    "del NUMBER",
    "UNSET = None",
    "LEFT[0] = True",
    "LEFT.reverse()",
    "RIGHT.insert(0, LEFT.pop())",
    "LEFT.insert(0, RIGHT.pop())",
    "EMPTY.append(1)",
    "TABLE['a'] = True",
    "TABLE['b'] = TABLE.pop('a')",
    "MEMBERS.clear(); MEMBERS.add(2)",
    "QUEUE.rotate()",
    "ORDERED.move_to_end('a')",
    "BYTES[0] = 0",
    "HIDING.append(1)",
    "Holder.limit = True",
    "Holder.extra = 1",
    "holder.extra = 1",
    "step.calls = 1",
    "increment()",
    "forget()",
]


@pytest.fixture
def watched():
    scope = {"__name__": __name__, "functools": functools, "deque": deque, "OrderedDict": OrderedDict}
    exec(compile(SOURCE, "/project/watched.py", "exec"), scope)
    statics = Statics(None, is_for_steps=True)
    statics.watch(scope["step"], "step")
    survey(statics)
    assert statics.list_changes() == statics.list_changes() == []
    return statics, scope


@pytest.mark.parametrize("change", CHANGES)
def test_a_change_is_reported_until_it_is_undone(watched, change):
    statics, scope = watched
    exec(change, scope)
    assert statics.list_changes()
    assert not statics.install_if_current()
    statics.install()
    statics.undo_changes()
    assert statics.list_changes() == []
    exec(change, scope)
    assert statics.list_changes()


@pytest.mark.parametrize("name", ["LEFT", "TABLE", "MEMBERS", "QUEUE", "ORDERED", "BYTES"])
def test_an_interrupt_never_finds_a_container_empty_while_it_is_restored(watched, name):
    """A timeout or Ctrl-C can arrive between any two instructions, so a tracer looks at the container there."""
    statics, scope = watched
    container, sizes = scope[name], set()
    original = copy.copy(container)
    exec("LEFT[0] = TABLE['a'] = QUEUE[0] = ORDERED['a'] = BYTES[0] = 7; MEMBERS ^= {1, 7}", scope)

    def record_size(frame, _event, _argument):
        frame.f_trace_opcodes = True
        sizes.add(len(container))
        return record_size

    call_traced(record_size, statics.undo_changes)
    assert (container, sizes) == (original, {len(original)})


def test_a_container_that_is_discovered_later_is_watched(watched):
    statics, _ = watched
    statics.watch(later := [], "later")
    later.append(1)
    assert [cell.name for _, cell, _ in statics.list_changes()] == ["later"]


def test_unchanged_collections_are_not_read_one_by_one(watched):
    statics, scope = watched
    scope["LEFT"].append(3)
    ((_, cell, _),) = statics.list_changes()
    statics.undo_changes()
    scope["double"](1)
    statics.watch([], "later")
    statics.list_changes()
    cell.read = pytest.fail
    assert statics.list_changes() == []


def test_an_undisturbed_guard_undoes_each_call_and_keeps_what_the_caller_changed_outside():
    scope = {"__name__": __name__}
    text = "COUNT = 0\nclass Spec:\n def __call__(self):\n  global COUNT\n  COUNT += 1\n  return COUNT"
    exec(compile(text, "/project/counting.py", "exec"), scope)
    guard, step = Guard([scope["Spec"]]), scope["Spec"]()
    scope["COUNT"] = 10
    with guard.undisturbed():
        assert [guard.call(step), guard.call(step), guard.list_changed()] == [11, 11, ["`COUNT`"]]
    scope["COUNT"] = 20
    assert (guard.call(step), scope["COUNT"]) == (21, 20)


def test_the_same_code_in_another_scope_watches_the_modules_of_that_scope():
    code = compile("def step():\n    settings.added = 1", "/project/watched.py", "exec")
    for _ in range(2):
        settings = ModuleType("settings")
        settings.__file__ = "/project/settings.py"
        exec(code, scope := {"__name__": __name__, "settings": settings})
        statics = Statics(None, is_for_steps=True)
        statics.watch(scope["step"], "step")
        survey(statics)
        scope["step"]()
        assert [cell.name for _, cell, _ in statics.list_changes()] == ["added"]


def test_a_spec_without_processes_loads_neither_asyncio_nor_the_lowering():
    code = "import sys, checker.engine.declare, checker.engine.reference.hangs; print(*sys.modules)"
    root = Path(__file__).parents[3]
    output = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, check=True, cwd=root
    )
    unused = {"asyncio", "checker.engine.asyncio", "checker.frontend.lowering.bindings"}
    assert unused & set(output.stdout.split()) == set()
