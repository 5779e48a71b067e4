"""Code that prevents lowering gets the verdict of plain asyncio, and a mistake stays an error."""

import asyncio
from textwrap import indent

import pytest

from checker.api import check_model as check
from checker.api import prove_model as prove
from checker.lang.errors import SpecError
from checker.library.discovery import find
from checker.result.diagnostics import WarningCode
from tests.frontend.processes import test_exactness, test_lowering
from tests.frontend.processes.comparisons import load

ENDING = """

    @at_end
    def agrees_with_asyncio(self, s):
        return s.n == EXPECTED
"""

NOT_LOWERED = [
    "task = asyncio.create_task(s.db.put(2))\nawait task\ns.n = s.db.value",
    "later = asyncio.gather(s.db.put(2))\nawait step()\nawait later\ns.n = s.db.value",
    "LOG.append(1)\nawait step()\ns.n = len(LOG)",
    "async with MUTEX:\n    s.n = int(MUTEX.locked())",
    "await step(str(s.n))\ns.n = 1",
    "import os\ns.n = len(os.sep)",
    "s.n = len([choose([k, 1]) for k in s.items])",
    "[(last := k) for k in s.items]\ns.n = last",
    "def double(x):\n    y = 2 * x\n    return y\ns.n = sum(double(x) for x in s.items)",
    "r = await asyncio.gather(*[s.db.put(k) for k in s.items], Job(s.db, s.items.pop()).run())\ns.n = sum(r[2:])",
    "await asyncio.gather(*[first(s.items.pop()) for _ in range(2)], s.db.put(3 + len(s.items)))\ns.n = s.db.value",
    "calls = [s.db.put(s.n + 1) for _ in range(2)]\ns.n = 5\nawait step()\nawait asyncio.gather(*calls)\ns.n = s.db.value",
    "try:\n    raise TimeoutError\nexcept Policy(s.n).retry_on:\n    s.n = 1",
    "error = None\nif not s.n:\n    error = Rejected(True)\nawait step()\ns.n = int(error.retry)",
    "try:\n    await asyncio.wait_for(step(), 0)\nexcept TimeoutError:\n    s.n = 1",
    "try:\n    await asyncio.wait_for(step(), s.n)\nexcept TimeoutError:\n    s.n = 1",
    "for key in iter([1, 2]):\n    await step()\n    s.n += key",
    "async def down(k):\n    await step()\n    return k and k + await down(k - 1)\ns.n = await down(3)",
    "call = s.db.get()\nawait call\ntry:\n    await call\nexcept RuntimeError:\n    s.n = 1",
]

INEXACT = [
    *(body for body in test_exactness.INEXACT if "s.n = " in body),
    "await asyncio.gather(deposit(s.accounts[0]))\ns.n = s.accounts[0].balance",
    "seen = []\nawait asyncio.gather(*[visit(seen, k) for k in (1, 1) if k not in seen])\ns.n = len(seen)",
    "seen = []\nawait asyncio.gather(*(visit(seen, len(seen)) for _ in range(2)))\ns.n = 1 + sum(seen)",
    "seen = []\nawait asyncio.gather(count(s, seen), visit(seen, 1))",
    "before = s.row\nawait step()\ns.row = Row(1)\nawait step()\ns.n = int(s.row is not before)",
    "a, b = {1: 0, 2: 0}, {2: 0, 1: 0}\nawait step()\ns.n = int(list(a) != list(b))",
]


def load_body(body, folder, surroundings=test_lowering.SURROUNDINGS, ending=""):
    return load(surroundings + indent(body, " " * 8) + ending, folder)


def run_in_asyncio(module):
    """Return the final `s.n` of one ordinary execution."""
    state = module.State(db=module.Store())
    asyncio.run(module.Spec().main(state))
    return state.n


@pytest.mark.parametrize("body", [*NOT_LOWERED, *INEXACT])
def test_the_result_is_that_of_asyncio(body, tmp_path):
    surroundings = (test_exactness if body in INEXACT else test_lowering).SURROUNDINGS
    module = load_body(body, tmp_path, surroundings, ENDING)
    module.EXPECTED = run_in_asyncio(load_body(body, tmp_path, surroundings))
    result = check(module.Spec(timeouts=0), engine="python", larger_bounds=0)
    assert (result.engine, result.has_passed) == ("tables", True)


ONCE = "def first():\n    was, get().on = get().on, True\n    return not was"
HIDDEN_STATE = {
    "attribute": f"class App:\n    on = False\nAPP = App()\ndef get():\n    return APP\n{ONCE}",
    "slot": f"class App:\n    __slots__ = ('on',)\nAPP = App()\nAPP.on = False\nget = lambda: APP\n{ONCE}",
    "class attribute": f"class App:\n    on = False\ndef get():\n    return App\n{ONCE}",
    "function attribute": f"def get():\n    return get\nget.on = False\n{ONCE}",
    "cached object": f"import functools\nclass App:\n    on = False\nget = functools.cache(lambda: App())\n{ONCE}",
    "cached list": "import functools\nget = functools.lru_cache(lambda: [])\ndef first():\n    get().append(1)\n    return len(get()) == 1",
    "global": "ON = False\ndef first():\n    global ON\n    was, ON = ON, True\n    return not was",
    "closure": "def make(on=False):\n    def first():\n        nonlocal on\n        was, on = on, True\n        return not was\n    return first\nfirst = make()",
    "deque": "import collections\nQ = collections.deque([1])\ndef first():\n    return bool(Q and Q.pop())",
    "iterator": "import itertools\nIDS = itertools.count()\ndef first():\n    return next(IDS) == 0",
    "member": f"import enum\nclass Mode(enum.Enum):\n    A = 1\nMode.A.on = False\nget = lambda: Mode.A\n{ONCE}",
    "buffer": "import io\nOUT = io.StringIO()\ndef first():\n    OUT.write('a')\n    return OUT.getvalue() == 'a'",
    "dispatch": "import functools\nN = bytearray()\nf = functools.singledispatch(lambda x: None)\n"
    "f.register(int, lambda x: N.append(1) or len(N))\ndef first():\n    return f(0) == 1",
    "event": "import threading\nE = threading.Event()\ndef first():\n    was = E.is_set()\n    E.set()\n    return not was",
}
CALLS_FIRST = "await step()\ns.n = 2 if first() else 1"


@pytest.mark.parametrize("location", HIDDEN_STATE)
def test_a_helper_that_changes_a_static_is_run(location, tmp_path):
    ending = f"{ENDING}\n\n{HIDDEN_STATE[location]}\nEXPECTED = 2\n"
    module = load_body(CALLS_FIRST, tmp_path, ending=ending)
    result = check(module.Spec(timeouts=0), engine="python", larger_bounds=0)
    assert (result.engine, result.holds) == ("tables", True)
    assert run_in_asyncio(module) == 2  # so the check has also left the place as it was


@pytest.mark.parametrize("text", ["on = False", ""], ids=["rebinds", "adds"])
def test_a_helper_that_changes_a_module_it_imports_does_not_pass(text, tmp_path):
    name = f"settings_{len(text)}"
    (tmp_path / f"{name}.py").write_text(text)
    helper = f"def first():\n    import {name} as m\n    was, m.on = getattr(m, 'on', False), True\n    return not was"
    ending = f"{ENDING}\n\n{helper}\nEXPECTED = 1\n"
    file = load_body(CALLS_FIRST, tmp_path, ending=ending).__file__
    result = check(find(f"{file}:Spec")(timeouts=0), engine="python", larger_bounds=0)
    assert [prop.name for prop in result.violated] == ["agrees_with_asyncio"]


def test_a_cache_of_immutable_values_is_no_obstacle(tmp_path):
    helper = "import functools\n@functools.cache\ndef first():\n    return (1, frozenset('a'), None)"
    module = load_body(CALLS_FIRST, tmp_path, ending=f"{ENDING}\n\n{helper}\nEXPECTED = 2\n")
    result = check(module.Spec(timeouts=0), engine="python", larger_bounds=0)
    assert (result.engine, result.holds) == ("python", True)


def test_a_local_object_may_gain_an_attribute(tmp_path):
    ending = f"{ENDING}\n\nclass Request:\n    def __init__(self):\n        self.id = 0\nEXPECTED = 3\n"
    module = load_body("r = Request()\nr.user = 3\nawait step()\ns.n = r.user", tmp_path, ending=ending)
    result = check(module.Spec(timeouts=0), engine="python", larger_bounds=0)
    assert (result.engine, result.holds) == ("tables", True)


FAILURES = {
    TimeoutError: "await asyncio.wait_for(step(), -1)",
    RuntimeError: "both = [s.db.get(), s.db.get()]\nfor _ in range(2):\n    await asyncio.gather(*both)",
    AttributeError: """
job = Job(s.db, 1)
async def use():
    await step()
    await job.run()
async def close():
    nonlocal job
    job = None
await asyncio.gather(use(), close())
""",
}


@pytest.mark.parametrize("cls", FAILURES)
def test_an_exception_in_asyncio_is_a_violation(cls, tmp_path):
    with pytest.raises(cls):
        run_in_asyncio(load_body(FAILURES[cls], tmp_path))
    result = check(load_body(FAILURES[cls], tmp_path).Spec(timeouts=0), engine="python")
    assert [prop.name for prop in result.violated] == ["no_process_fails"]


MISTAKES = {
    "s.db.put(1)": "process/not-awaited",
    "s.n = 1 if s.db.get() else 0": "process/not-awaited",
    "await s.n": "process/await",
    "await s.db.gett()": "process/name",
    "with suppress(Exception):\n    await s.db.gett()": "process/name",
    "s.n = missing": "process/name",
    "await s.db.put()": "process/arguments",
    "await until(s.n > 0)": "process/until",
    "await s.db.slow()": "process/service",
}


@pytest.mark.parametrize("before", ["", "import os\nawait step()\n"], ids=["alone", "after an obstacle"])
@pytest.mark.parametrize("body", MISTAKES)
def test_a_mistake_is_an_error_in_the_users_file(body, before, tmp_path):
    module = load_body(before + body, tmp_path)
    with pytest.raises(SpecError) as raised:
        check(module.Spec(timeouts=0), engine="python")
    assert (MISTAKES[body], module.__file__) in [(p.code, p.at and p.at.file) for p in raised.value.problems]


@pytest.mark.parametrize("body", ["s.items.append(ValueError())", "s.n = 'one'"])
def test_a_value_of_another_type_is_a_warning_when_the_coroutines_are_run(body, tmp_path):
    result = check(load_body(body, tmp_path).Spec(timeouts=0), engine="asyncio")
    assert any("is declared as `int`" in warning for warning in result.warnings)


def test_a_misspelt_field_does_not_pass(tmp_path):
    with pytest.raises(SpecError, match="nn"):
        check(load_body("s.nn = 1", tmp_path).Spec(timeouts=0), engine="python")
    result = check(load_body("import os\ns.nn = 1", tmp_path).Spec(timeouts=0), engine="python")
    assert [prop.name for prop in result.violated] == ["no_process_fails"]


@pytest.mark.parametrize("before", ["", "import os\n"], ids=["alone", "after an obstacle"])
def test_a_misspelt_label_is_an_error(before, tmp_path):
    ending = "\n\n    @always\n    def stays_out(self, s):\n        return not s.at('insde')\n"
    with pytest.raises(SpecError, match="label"):
        check(
            load_body(before + "await step('inside')", tmp_path, ending=ending).Spec(timeouts=0),
            engine="python",
        )


@pytest.mark.parametrize(
    ("items", "last"),
    [("self.every(Node)", "min(self.every(Node))"), ("{'a', 'b'}", "'a'"), ("{'a', 'b'}", "'b'")],
)
def test_a_loop_over_a_set_does_not_pass_on_one_order(items, last, tmp_path):
    body = f"for item in {items}:\n    await step()\nassert item == {last}"
    result = check(load_body(body, tmp_path).Spec(timeouts=0), engine="python")
    assert result.violated or WarningCode.ORDER_DEPENDENT_CHOICE in [
        warning.code for warning in result.warnings
    ]


def test_a_proof_names_the_obstacle(tmp_path):
    with pytest.raises(SpecError, match=r"asyncio\.create_task") as raised:
        prove(load_body(NOT_LOWERED[0], tmp_path).Spec())
    assert raised.value.problem.code == "process/not-lowered"
