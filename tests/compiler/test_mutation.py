"""Code that mutates and aliases plain values is refused, is stuck, or gives CPython's result."""

from collections import Counter
from pathlib import Path
from typing import Any

import pytest
from attrs import evolve

from checker.api import prove
from checker.compiler.compile_model import ModelCompiler, compile_model
from checker.compiler.interpreter.stuck import Stuck
from checker.compiler.ir.passes.pipeline import optimise
from checker.compiler.ir.printer import format_program
from checker.engine.declare import declare
from checker.frontend.declared import Declaration
from checker.lang.errors import SpecError
from tests.compiler.interpreter.system import InterpretedSystem
from tests.compiler.ir.verifier import verify
from tests.compiler.mutating_programs import model_source, program
from tests.compiler.snippets import load_source
from tests.one_search import check


def declare_programs(bodies: list[str], folder: Path) -> Declaration:
    return declare(load_source(model_source(bodies), folder, "programs").Programs())


def outcomes(bodies: list[str], folder: Path, variants: int = 4) -> list[str]:
    """For each body: the code of its refusal, "stuck" if it is stuck where CPython is not, "raises", or "equal"."""
    declaration = declare_programs(bodies, folder)
    states = [declaration.initial[0].function(declaration.model, variant) for variant in range(variants)]
    results = []
    for action, body in zip(declaration.actions, bodies, strict=True):
        isolated = evolve(declaration, initial=(), actions=(action,), properties=())
        try:
            compiled = ModelCompiler(isolated).program(None)
        except SpecError as refusal:
            if refusal.problem.code == "subset/not-understood":
                raise AssertionError(body) from refusal
            results.append(refusal.problem.code.removeprefix("subset/"))
            continue
        verify(compiled)
        system, seen = InterpretedSystem(compiled), set()
        for state in states:
            with declaration.adapter.without_widening():
                expected = _attempt(Exception, action.function, declaration.model, state)
            actual = _attempt(Stuck, system.apply, 0, state, ())
            assert actual in ("fails", expected), body
            seen.add("raises" if expected == "fails" else "stuck" if actual == "fails" else "equal")
        results.append(next(word for word in ("stuck", "equal", "raises") if word in seen))
    return results


def _attempt(error: type[Exception], function: Any, *arguments: Any) -> Any:
    try:
        return function(*arguments)
    except error:
        return "fails"


EXACT = [
    "node = s.nodes[1]\nnode.v += 1\ns.nodes[1].log.append(node.v)",
    "old = s.xs\ns.xs = []\nfor x in old:\n    s.ys.append(x)",
    "node = Node()\ns.nodes[3] = node\nnode.v = 5",
    "node = s.nodes.get(s.n)\nif node is None:\n    node = Node()\n    s.nodes[s.n] = node\nnode.v += 1",
    "s.nodes.setdefault(s.n, Node()).log.append(1)",
    "for node in s.nodes.values():\n    node.v += 1",
    "for k, v in s.d.items():\n    s.d[k] = v + 1",
    "for k in list(s.d):\n    if s.d[k]:\n        del s.d[k]",
    "for k in s.st:\n    s.d[k] = k\n    s.n += k",
    "s.a, s.b = s.b, s.a\ns.a.v += 1",
    "node = s.queue[-1]\ns.queue.append(Node())\nnode.v = 9",
    "node = s.queue.pop(0)\nnode.v += 1\ns.queue.append(node)\nnode.v += 1",
    "s.n = both(s.b, s.b)",
    "pick(s, s.n).v = 7",
    "s.n = len(s.b.log) + s.b.log.pop() + len(s.b.log)",
    "if s.xs and s.xs.pop() > 0:\n    s.n = s.b.take()",
    "drain(s.xs, s.ys)",
    "s.n = 1\ns.d = doubled(dict(s.d))",
    "s.n = 1\ns.m = int(2 in doubled(dict(s.d)))",
    "for k, v in {**s.d, 0: 1}.items():\n    s.n = max(s.n, v)",
    "e = {}\ne[2] = 1\ne[0] = 2\ne[2] = 3\ns.xs = list(e) + list(e.values())",
    "e = {}\nfor x in s.xs:\n    e.setdefault(x % 2, []).append(x)\ns.ys = e.get(0, [])",
    "out = []\nfor k in s.st:\n    out.append(k)\ns.xs = sorted(out)",
    "match s.opt:\n    case Node(log=log):\n        log.append(1)\n    case None:\n        s.n = 9",
    "match s.name:\n    case 'a' | 'z':\n        s.name = 'ab'\n    case '':\n        s.n = 5",
    "s.xs = [len(name) for name in sorted([s.name, s.other, 'ab'])]",
    "s.mode = Mode('c' if s.n else 'a')\ns.n = int(s.mode == 'c')",
    "def weight(x):\n    if x > s.n:\n        return 0\n    return x\ns.xs.reverse()\ns.ys = sorted(s.xs, key=weight)",
    "while s.xs:\n    if s.xs.pop() == 0:\n        break\nelse:\n    s.n = 9",
    "for x in s.ys:\n    last = x\ns.n = last",
    "s.st = frozenset({1})",
    "x = s.n if s.n else s.name\ny = s.m if s.n else s.other\ns.m = int(x <= y)",
    "x = s.n if s.n else s.name\ns.m = int(1 < x)",
    "s.xs = [x * y for x, y in itertools.product(s.ys, (1, 2))]",
    "s.xs = [y - x for x, y in itertools.combinations(s.xs, 2)]",
    "s.xs = [p[0] - p[-1] for p in itertools.permutations(s.xs) if p]",
    "s.xs = [sum(p[1:]) for p in itertools.permutations(range(3), s.n)]",
    "s.xs = [sum(c[:1]) + len(c) for c in itertools.combinations(s.xs, s.n)]",
    "s.xs = [sum(p[:1]) for p in itertools.product(s.ys + [2], repeat=s.m)]",
    "n = len(TABLE) + total(1)\nm = Map.fill(range(2**n // 2), 1)\ns.m = sum(m.set(s.n, 0).values())",
    "s.m = len({p for p in itertools.permutations(s.st) if p[0] == 1})",
    "s.m = len(list(itertools.combinations(s.xs, s.n - 1)))",
    "s.xs = list(itertools.chain.from_iterable(n.log for n in s.queue))",
    "s.xs = [*itertools.dropwhile(lambda x: x > 1, s.xs), *itertools.repeat(1, 2)]",
    "s.xs = [k for k, node in sorted(s.nodes.items())]",
    "for x in filter(lambda x: x > 0, s.xs):\n    s.m += x",
    "i = 1\ns.m = (i := i + 1)\ns.n = i",
    "i = 0\ns.d[(i := 2)] = i + 5",
    "i, e = 0, {0: 1, 2: 5}\ne[i] += (i := 2)\ns.d = e",
    "s.m = Slotted(s.n).v",
    "e = {k: copy.deepcopy(n) for k, n in s.nodes.items()}\ne[1].log.clear()\ns.m = len(e[1].log)",
    # a variable for one item, beside an assignment to an item that may be the same
    "a = s.queue[0]\ns.queue[s.n % 2] = Node(a.v + 1)\na.v += 5\ns.m = a.v",
    "a = s.queue[-1]\ns.queue[s.n % 2 - 2] = Node(7)\na.v += 5\ns.m = a.v",
    "a = s.queue[s.n - 2]\ns.queue[-1] = Node(7)\na.log.append(1)\ns.m = len(a.log)",
    "a = s.queue[0]\ns.queue[s.n % 2] = Node(7)\ns.queue[0].v += 5\ns.m = a.v",
    "l = [Node(1), None, Node(2)]\na = l[2]\nl[-s.n] = None\na.v += 5\ns.m = sum(n.v for n in l if n)",
    "a, b = s.nodes[s.n % 2 + 1], s.nodes[1]\ns.nodes[1] = Node()\nb.v = 9\ns.m = a.v",
    "a = s.nodes.get(s.n)\ns.nodes[3 - s.m] = Node(7)\nif a:\n    a.v += 5\n    s.m = a.v",
    "log = s.nodes[1].log\ns.nodes[s.n % 2 + 1].log = [4]\nlog.append(3)\ns.m = len(log)",
    "for i in range(len(s.queue)):\n    a = s.queue[i]\n    s.queue[s.n % 2] = Node(7)\n    a.v += 1",
    # a deep copy of a field gets entries that the field never has
    "e = copy.deepcopy(s.d)\ne['k'] = None\ns.m = len(e)",
    "e = copy.deepcopy(s.d)\ne.update({'k': None})\ns.m = len(e)",
    "e = copy.deepcopy(s.d)\nfor k in e:\n    e[k] = None\ns.m = len(e)",
    "e = copy.deepcopy(s.d)\ne['k'] = 1\ndel e['k']\ns.d = e",
    "e = copy.deepcopy(s.d)\nif s.n:\n    e['k'] = 1\nelse:\n    e['j'] = None\n"
    "for x in s.xs:\n    e['i'] = x\ns.m = len(e) + e.get('k', 0)",
]

NOT_EXACT = {
    "s.a = s.b\ns.a.v += 1": "aliasing",
    "rows = [[0]] * 2\nrows[0].append(1)\ns.xs = rows[1]": "aliasing",
    "rows = {k: s.xs for k in (0, 1)}\nrows[0].append(1)\ns.n = 1": "aliasing",
    "max(s.queue, key=lambda n: n.v).v = 9": "aliasing",
    "TABLE.reverse()\nTABLE.reverse()": "aliasing",
    "keys = s.d.keys()\ns.d[1] = 1\ns.n = len(keys)": "aliasing",
    "s.xs.extend(x for x in (7, 7) if x not in s.xs)": "aliasing",
    "s.st = frozenset({1})\ns.st.add(2)": "mutable",
    "for x in s.xs:\n    s.xs.remove(x)": "mutable",
    "for k in s.d:\n    del s.d[k]": "mutable",
    "s.ys = [s.xs.pop() for _ in range(1)]": "mutable",
    "s.xs = list(s.d)": "order",
    "s.n = list(s.st)[0]": "order",
    "for k in s.st:\n    s.xs.append(k)": "raises",
    "for k in s.d:\n    s.n = k": "raises",
    "s.n = max(s.st, key=lambda x: 0)": "raises",
    "s.n = min([s.m, s.m], key=lambda n: (n, s.d.values()))": "raises",
    "while s.n < 40:\n    s.n += 1": "stuck",
    "e = copy.deepcopy(s.d)\ne[999] = 1\ns.m = len(e)": "stuck",
    "e = copy.deepcopy(s.d)\ne['k'] = 1\ns.d = e": "raises",
    "x = s.n if s.n > 50 else s.name\ns.m = x + 1": "raises",
    "s.n = depth([0] * 12)": "stuck",
    "s.st.add(3)\nfor k in s.st:\n    s.m = 7 + (k == 2)\n    break": "raises",
    "s.st.add(3)\nfor k in s.st:\n    s.m = 7 + (k == 2)": "raises",
    # writes that commute with themselves, but not with each other or with a read
    "s.st.add(3)\nfor k in s.st:\n    if k == 3:\n        s.m = 7\n    else:\n        s.m += 1": "raises",
    "s.st.add(3)\ns.m = 0\nfor k in s.st:\n    if s.m < 1:\n        s.m += k": "raises",
    "s.st.add(3)\nseen = {9}\nfor k in s.st:\n    if k == 3:\n        seen.add(8)\n    else:\n"
    "        seen.discard(8)\ns.m = len(seen)": "raises",
    "s.queue[-3].v = 7": "raises",
    "s.queue[s.n - 4].log.append(1)": "raises",
    "s.m = max([(1, s.a), (1, s.b), (2, s.a)])[0]": "raises",
    # a removed object that another variable may refer to
    "a = s.queue[-1]\nb = s.queue.pop()\nb.v = 9\ns.m = a.v": "aliasing",
    "a, b = s.nodes[s.n + 1], s.nodes[1]\ndel s.nodes[1]\nb.v = 9\ns.m = a.v": "aliasing",
    "a = s.queue[0]\ns.queue[s.n + 1] = a\na.v = 9": "aliasing",
    # code that runs during a loop or a change, and reads what it changes
    "for x in (y for y in s.xs if y >= s.n):\n    s.n += 1": "mutable",
    "def ok(y):\n    return y >= s.n\nfor x in filter(ok, s.xs):\n    s.n += 1": "mutable",
    "i = 0\nok = lambda y: y >= i\nfor x in filter(ok, s.xs):\n    i += 1\ns.m = i": "mutable",
    "i = 0\nfor i in (y + i for y in s.xs):\n    s.m = i": "mutable",
    "for y in (s.ys[-1] + 1 for _ in range(2)):\n    s.ys.append(y)": "mutable",
    "l = [1, 2]\nfor x in l:\n    k, l = l, [3]\n    k.clear()\n    s.m += 1": "mutable",
    "for x in values_of(s.d):\n    s.d[2] = 9\n    s.m += x": "mutable",
    "s.ys.extend(s.ys[-1] + 1 for _ in range(2))": "aliasing",
    "def f(x):\n    return x * len(s.xs)\ns.xs.sort(key=f)": "aliasing",
    # others
    "l = [copy.deepcopy(r) for r in [[s.xs] * 2]]\nl[0][0].clear()\ns.m = len(l[0][1])": "aliasing",
    "s.m = bump_copy(s.a, s.a)": "aliasing",
    "s.st = frozenset({1})\nz = s.st | {2}\nw = z\nz |= {3}\ns.m = len(w)": "mutable",
    "s.st = frozenset({1})\ns.m = int(has_set(s))": "mutable",
    "s.d[s.a.v] += s.a.next_v": "mutable",
    "s.xs[s.ys.pop() :] += [1]": "expression",
    "s.m = int(Lenient(1) == Lenient(2))": "record",
    "s.m = int(LENIENT == LENIENT_TOO)": "record",
}


def test_common_idioms_are_compiled_exactly(tmp_path: Path) -> None:
    assert dict(zip(EXACT, outcomes(EXACT, tmp_path), strict=True)) == dict.fromkeys(EXACT, "equal")


def test_hidden_sharing_and_order_are_refused_or_stuck(tmp_path: Path) -> None:
    """Where the result depends on the order of a set, the reference engine raises, so compiled code is stuck."""
    assert dict(zip(NOT_EXACT, outcomes(list(NOT_EXACT), tmp_path, 1), strict=True)) == NOT_EXACT


@pytest.mark.parametrize("seeds", [range(30), range(30, 130)], ids=str)
def test_generated_programs_agree_with_cpython(seeds: range, tmp_path: Path) -> None:
    counts = Counter(outcomes([program(seed) for seed in seeds], tmp_path))
    assert counts["equal"] > len(seeds) / 3


def test_the_native_engine_agrees(tmp_path: Path) -> None:
    """Each program that never raises takes one step from each initial state."""
    bodies = [*EXACT, *map(program, range(1000, 1040))]
    declaration = declare_programs(bodies, tmp_path)
    states = [declaration.initial[0].function(declaration.model, variant) for variant in range(4)]
    bodies = [
        f"if s.done:\n    return\ns.done = True\n{body}"
        for body, action, outcome in zip(bodies, declaration.actions, outcomes(bodies, tmp_path), strict=True)
        if outcome == "equal"
        and all(_attempt(Exception, action.function, declaration.model, state) != "fails" for state in states)
    ]
    assert len(bodies) > 30
    model = load_source(model_source(bodies), tmp_path, "programs").Programs()
    native, python = (check(model, engine=engine, deadlock=False) for engine in ("native", "python"))
    assert (native.engine, native.verdict, native.states) == (
        "native",
        python.verdict,
        python.states,
    )


PAGES = """
from dataclasses import dataclass
from typing import Annotated
from quorate import *

Index = Annotated[int, Between({low}, 1)]

@dataclass
class Page:
    keys: Annotated[int, Between(0, 2)]

class State(Shared):
    pages: {field}

@frozen
class Pages(Model[State]):
    @action
    def clear(self, s: State, i: Index, j: Index) -> None:
        if {guard}:
            page = s.pages[i]
            s.pages[j] = Page(0)
            page.keys = 2

    @always
    def one_is_full(self, s: State) -> bool:
        return len(s.pages) == 2 and (s.pages[0].keys == 2 or s.pages[1].keys == 2)
"""
LIST = "Annotated[list[Page], MaxLen(2)] = [Page(2), Page(0)]"
DICT = "dict[Index, Page] = {0: Page(2), 1: Page(0)}"


@pytest.mark.parametrize(
    ("field", "low", "guard", "exit_code"),
    [(LIST, -2, "(i - j) % 2", 0), (LIST, -2, "i != j", 1), (DICT, 0, "i != j", 0), (DICT, 0, "True", 1)],
    ids=["other item", "same item from the end", "other key", "same key"],
)
def test_a_proof_knows_whether_an_alias_was_replaced(
    field: str, low: int, guard: str, exit_code: int, tmp_path: Path
) -> None:
    model = load_source(PAGES.format(field=field, low=low, guard=guard), tmp_path).Pages()
    assert (prove(model).exit_code == 0) == (exit_code == 0)
    assert check(model, engine="python").exit_code == exit_code


def test_consecutive_mutations_become_one_update(tmp_path: Path) -> None:
    declaration = declare_programs(["node = s.a\nnode.v += 1\ns.n = node.v\nnode.log.append(1)"], tmp_path)
    text = format_program(optimise(compile_model(evolve(declaration, initial=(), properties=()))))
    assert text.count("s with") == 1, text


def test_every_obstacle_is_reported_in_one_run(tmp_path: Path) -> None:
    """A statement that only uses the result of a refused one is not reported."""
    bodies = [
        "x = round(s.n)\ns.n = x / 2\nif s.m:\n    s.m = s.m << 1\ns.m = pow(2, s.n)",
        "try:\n    s.n = s.n / 2\nexcept KeyError:\n    pass",
    ]
    with pytest.raises(SpecError) as caught:
        compile_model(declare_programs(bodies, tmp_path))
    problems = caught.value.problems
    assert [problem.code.removeprefix("subset/") for problem in problems] == [
        "call", "operator", "call", "statement", "operator",
    ]  # fmt: skip
    assert all(problem.at and problem.instead for problem in problems)
