"""Liveness and refinement of processes that are run. Where they can be lowered too, both engines must agree."""

import json
from random import Random
from textwrap import indent

import pytest

from checker.lang.errors import SpecError
from checker.library.discovery import find
from tests.engine.asyncio.specs import build, codes, violated_names
from tests.one_search import check
from tests.unlowered import run

IMPORTS = """
from quorate import Between, Formula, Shared, fairness, infinitely_often, initial, leads_to, refines
from quorate import always, implies, strongly_fair, taken, weakly_fair
"""
REACHES = "@temporal\ndef live(self):\n    return eventually(lambda s: s.n == 1)\n"
FLIPS = (
    "@process(fair=True, daemon=True)\nasync def other(self, s):\n"
    "    while True:\n        await step()\n        s.flag = not s.flag\n"
)
TOP = """
class Gate(Service):
    is_open: bool = False

    async def enter(self):
        await until(lambda: self.is_open)

async def spin(s, pause):
    while True:
        await asyncio.sleep(pause)
        s.flag = not s.flag

async def poll(s):
    while True:
        await s.db.get()

async def finish(s, wait):
    if wait == "call":
        await s.db.put(1)
    elif wait == "sleep":
        await asyncio.sleep(5)
    elif wait == "flag":
        await until(lambda: s.flag)
    elif wait == "true":
        await until(lambda: s.n == 0)
    s.n = 1
"""


def load(folder, body, fair=True, members="", goal=REACHES, nodes=1):
    fields = "flag: bool = False\ngate: Gate"
    options = f"fair={fair!r}" if fair else ""
    return build(
        folder, body, top=IMPORTS + TOP, fields=fields, members=goal + members, options=options, nodes=nodes
    ).Spec()


def decide(model, engine="asyncio"):
    result = check(model, engine=engine, properties=["live"])
    assert result.has_passed or result.violated, result["live"].evidence
    return result["live"].holds


TIMEOUT = "try:\n    await asyncio.wait_for({}, 1)\nexcept TimeoutError:\n    {}\n"
BOTH = {
    "fair": ("await finish(s, 'call')", True, "", True),
    "unfair": ("await finish(s, 'call')", None, "", False),
    "unfair sleep": ("await finish(s, 'sleep')", None, FLIPS, False),
    "beside another": ("await finish(s, 'sleep')", True, FLIPS, True),
    "weak until": ("await finish(s, 'flag')", True, FLIPS, False),
    "strong until": ("await finish(s, 'flag')", "strong", FLIPS, True),
    "blocked call": ("await s.gate.enter()\ns.n = 1", "strong", FLIPS, False),
    "call beside a loop": ("await asyncio.gather(spin(s, 1), finish(s, 'call'))", True, "", True),
    "sleep beside calls": ("await asyncio.gather(poll(s), finish(s, 'sleep'))", True, "", True),
    "until beside a loop": ("await asyncio.gather(spin(s, 1), finish(s, 'true'))", True, "", True),
    "weak task": ("await asyncio.gather(spin(s, 1), finish(s, 'flag'))", True, "", False),
    "strong task": ("await asyncio.gather(spin(s, 1), finish(s, 'flag'))", "strong", "", True),
    "tasks that only loop": ("await asyncio.gather(spin(s, 1), poll(s))", "strong", "", False),
    "no timeout is forced": (TIMEOUT.format("s.gate.enter()", "s.n = 1"), "strong", "timeouts: int = 1\n" + FLIPS, False),
    "a timeout may hit": ("try:\n    await finish(s, 'call')\nexcept TimeoutError:\n    pass", True, "timeouts: int = 1", False),
    "a crash may hit": ("await finish(s, 'call')", True, "crashes: int = 1", False),
    "no option is forced": (
        "while choose([True, False]):\n    await step()\n    s.flag = not s.flag\ns.n = 1", "strong", "", False
    ),
    "no option": ("await step()\ns.n = choose([n for n in [1] if s.flag])", True, "", False),
    "fair action": ("await finish(s, 'flag')", True, "@action(fair='weak')\ndef go(self, s):\n    s.flag = True", True),
    "unfair action": ("await finish(s, 'flag')", True, "@action\ndef go(self, s):\n    s.flag = True", False),
}  # fmt: skip


@pytest.mark.parametrize("name", BOTH)
def test_both_engines_agree(tmp_path, name):
    body, fair, members, holds = BOTH[name]
    model = load(tmp_path, body, fair, members)
    lowered = check(model, engine="python", properties=["live"])
    assert (lowered.engine, lowered["live"].holds, decide(model)) == ("python", holds, holds)


PICK = "@action{}\ndef pick(self, s, b: bool):\n    s.flag = not s.flag\n    s.n = int(b)\n"
FORMULAS = {
    "per value": (PICK.format("(fair='weak', per='b')"), "", True),
    "whole action": (PICK.format("(fair='weak')"), "", False),
    "argument": (PICK.format(""), "weakly_fair(self.pick, True)", True),
    "other argument": (PICK.format(""), "weakly_fair(self.pick, b=False)", False),
    "where": (PICK.format(""), "weakly_fair(taken(self.pick, where=lambda s, b: b))", True),
    "where not": (PICK.format(""), "weakly_fair(taken(self.pick, where=lambda s, b: not b))", False),
    "after": (PICK.format(""), "weakly_fair(taken(where=lambda s, after: after.n > s.n))", True),
    "before": (PICK.format(""), "weakly_fair(taken(where=lambda s, after: after.n < s.n))", False),
}


@pytest.mark.parametrize("name", FORMULAS)
def test_fairness_of_actions(tmp_path, name):
    members, formula, holds = FORMULAS[name]
    members += f"@fairness\ndef assumed(self):\n    return {formula}\n" * bool(formula)
    model = load(tmp_path, "await step()", members=members)
    assert (decide(model, "python"), decide(model)) == (holds, holds)


@pytest.mark.parametrize(("fair", "holds"), [(True, False), ("strong", True)])
def test_starvation_at_a_lock(tmp_path, fair, holds):
    body = "while True:\n    await until(lambda: not s.flag, label='a')\n    s.flag = True\n    await step('b')\n    s.flag = False"
    goal = "@temporal\ndef live(self, n: Node):\n    return leads_to(lambda s: s.at(n, 'a'), lambda s: s.at(n, 'b'))\n"
    model = load(tmp_path, body, fair, goal=goal, nodes=2)
    assert (decide(model, "python"), decide(model)) == (holds, holds)


TASK = "task = asyncio.create_task({})\n"
ONLY_RUN = {
    "a reply arrives beside a busy task": (TASK.format("spin(s, 0)") + "await finish(s, 'call')", True),
    "a timer fires beside two busy tasks": (
        TASK.format("spin(s, 0)") + "asyncio.get_running_loop().call_later(1, setattr, s, 'n', 1)\nawait spin(s, 0)", True
    ),
    "a sleep ends beside a silent task": (
        TASK.format("finish(s, 'sleep')") + "while not task.done():\n    await asyncio.sleep(0)", True
    ),
    "until is tested between long turns": (
        TASK.format("finish(s, 'true')")
        + "while True:\n    s.flag = True\n    await asyncio.sleep(0)\n    s.flag = False\n    await asyncio.sleep(1)", True
    ),
    "until is false within each turn": (
        TASK.format("finish(s, 'flag')")
        + "while True:\n    s.flag = False\n    await asyncio.sleep(0)\n    s.flag = True\n    await asyncio.sleep(1)", False
    ),
    "a task that is always cancelled in time": (
        "while True:\n    " + TASK.format("finish(s, 'sleep')") + "    await asyncio.sleep(1)\n    task.cancel()", False
    ),
    "a timer that is always set anew": (
        "while True:\n    timer = asyncio.get_running_loop().call_later(5, setattr, s, 'n', 1)\n"
        "    await s.db.get()\n    timer.cancel()", False
    ),
    "two equal tasks": (TASK.format("poll(s)") + "await poll(s)", False),
    "a deadline that is due": (TIMEOUT.format("asyncio.Event().wait()", "s.n = 1"), True),
    "a deadline when nothing else can happen": (TIMEOUT.format("s.gate.enter()", "s.n = 1"), True),
    "a retry that always times out": ("while True:\n" + indent(TIMEOUT.format("s.gate.enter()", "pass"), "    "), False),
    "a job of a thread runs": (TASK.format("spin(s, 1)") + "s.n = await asyncio.to_thread(int, '1')", True),
    "an event that is never set": (TASK.format("poll(s)") + "await asyncio.Event().wait()\ns.n = 1", False),
    "a lock is handed over": (
        "lock = asyncio.Lock()\nasync def hog():\n    while True:\n        async with lock:\n            await s.db.get()\n"
        + TASK.format("hog()") + "await asyncio.sleep(1)\nasync with lock:\n    s.n = 1", True
    ),
}  # fmt: skip


@pytest.mark.parametrize("name", ONLY_RUN)
def test_tasks(tmp_path, name):
    body, holds = ONLY_RUN[name]
    assert decide(load(tmp_path, body)) == holds


@pytest.mark.parametrize("name", [name for name in ONLY_RUN if "always" in name])
def test_strong_fairness_does_not_force_a_wait_that_is_cancelled(tmp_path, name):
    assert not decide(load(tmp_path, ONLY_RUN[name][0], "strong"))


@pytest.mark.parametrize("limit", range(1, 8))
def test_a_partial_search_raises_no_false_alarm(tmp_path, limit):
    body = "s.flag = True\nawait asyncio.gather(s.db.get(), s.db.get(), s.db.get())\ns.n = 1"
    assert not violated_names(check(load(tmp_path, body), engine="asyncio", max_states=limit))


@pytest.mark.parametrize(("name", "holds"), [("timeouts", True), ("crashes", False)])
def test_a_formula_counts_faults(tmp_path, name, holds):
    goal = REACHES.replace("s.n == 1", f"s.n == 1 or s.{name}_so_far == 1")
    body = "try:\n    await finish(s, 'call')\nexcept TimeoutError:\n    pass"
    model = load(tmp_path, body, members="timeouts: int = 1\ncrashes: int = 0", goal=goal)
    assert decide(model) == holds


@pytest.mark.parametrize(
    "formula",
    ["implies(weakly_fair(step), eventually(lambda s: s.n == 1))", "eventually(always(~step))"],
)
def test_a_loop_of_calls_is_no_stuttering(tmp_path, formula):
    goal = (
        f"@temporal\ndef live(self):\n    step = taken(where=lambda s, after: True)\n    return {formula}\n"
    )
    other = "@process\nasync def other(self, s):\n    await s.db.put(1)\n"
    model = load(tmp_path, "while not await s.db.get():\n    pass\ns.n = 1", None, other, goal)
    assert (decide(model, "python"), decide(model)) == (False, False)


def test_a_temporal_property_does_not_keep_a_deadline_from_passing(tmp_path):
    goal = REACHES.replace("== 1", "== 0") + "@sometimes\ndef expires(self, s):\n    return s.n == 1\n"
    goal += "@process(daemon=True)\nasync def other(self, s):\n    await poll(s)\n"
    model = load(tmp_path, TIMEOUT.format("s.gate.enter()", "s.n = 1"), goal=goal)
    assert check(model, engine="asyncio")["expires"].holds


def test_polling_can_miss_every_chance(tmp_path):
    assert not decide(
        load(tmp_path, "while not s.flag:\n    await asyncio.sleep(1)\ns.n = 1", "strong", FLIPS)
    )


def test_processes_that_share_a_heap(tmp_path):
    members = "@process({})\nasync def other(self, s):\n    await step()\n    EVENT.set()\n"
    for options, holds in (("fair=True", True), ("", False)):
        (folder := tmp_path / str(holds)).mkdir()
        parts = {"top": "EVENT = asyncio.Event()", "members": REACHES + members.format(options)}
        assert (
            decide(build(folder, "await EVENT.wait()\ns.n = 1", options="fair=True", **parts).Spec()) == holds
        )


def test_a_loop_that_is_cut_off_does_not_pass(tmp_path):
    body = "tries = 0\nwhile choose([True, False]):\n    tries += 1\n    await asyncio.sleep(1)\ns.n = 1\nassert tries >= 0"
    result = check(load(tmp_path, body), engine="asyncio")
    assert (result.exit_code, "may lie beyond" in result["live"].evidence) == (3, True)


def test_a_loop_that_is_cut_off_after_the_goal_does_not_matter(tmp_path):
    assert decide(
        load(
            tmp_path,
            "s.n = 1\ntries = 0\nwhile choose([True, False]):\n    tries += 1\n    await asyncio.sleep(1)",
        )
    )


def test_a_declared_bound_gets_a_warning(tmp_path):
    body = "while choose([True, False]):\n    s.tries += 1\n    await step()\ns.n = 1"
    parts = {"top": IMPORTS, "fields": "tries: Annotated[int, Between(0, 2)] = 0", "members": REACHES}
    result = check(build(tmp_path, body, options="fair=True", **parts).Spec(), engine="asyncio")
    assert "possible-loop-beyond-bound" in codes(result)


@pytest.mark.parametrize("engine", ["python", "asyncio"])
@pytest.mark.parametrize(
    ("formula", "code"),
    [
        ("weakly_fair(self.main)", "temporal/unknown-action"),
        ("weakly_fair(self.pick, 7)", "temporal/outside-type"),
    ],
)
def test_faulty_fairness(tmp_path, engine, formula, code):
    members = PICK.format("") + f"@fairness\ndef assumed(self):\n    return {formula}\n"
    with pytest.raises(SpecError) as raised:
        decide(load(tmp_path, "await step()", members=members), engine)
    assert raised.value.problem.code == code


@pytest.mark.parametrize("name", ["cas", "optimistic", "retry", "vector", "lease", "vote"])
def test_library_clients(name):
    result = check(find(f"{name}-client")(), engine="asyncio")
    assert result.exit_code == 0
    assert any(prop.kind == "temporal" and prop.holds for prop in result.properties)


LOCK = """
import asyncio
from quorate import *

class C(Sort): ...

@frozen
class Held:
    by: frozenset[C]

@frozen
class Abstract(Model[Held]):
    n: Size[C] = 2

    @initial
    def begin(self) -> Held:
        return Held(frozenset())

    @action
    def take(self, s: Held, c: C) -> Held | None:
        return None if s.by else Held(frozenset({c}))

    @action(fair="weak")
    def give(self, s: Held) -> Held | None:
        return Held(frozenset())

class State(Shared):
    inside: frozenset[C] = frozenset()
    done: int = 0

async def work(s, me):
    await until(lambda: not s.inside)
    s.inside |= {me}
    await asyncio.sleep(1)
    s.inside -= {me}

@frozen
class Spec(Model[State]):
    n: Size[C] = 2

    @process(fair=True)
    async def client(self, s: State, me: C) -> None:
        await asyncio.create_task(work(s, me))
        s.done += 1

    @refines(Abstract)
    def locks(self, s: State) -> Held:
        return Held(s.inside)

    @temporal
    def ends(self) -> Formula[State]:
        return eventually(lambda s: s.done == 2)
"""
UNFAIR = ("(fair=True)", "")


def write(folder, *edits):
    text = LOCK
    for before, after in edits:
        assert before in text
        text = text.replace(before, after)
    (folder / "lock.py").write_text(text)
    return f"{folder / 'lock.py'}:Spec"


@pytest.mark.parametrize("task", ["asyncio.create_task(work(s, me))", "work(s, me)"])
@pytest.mark.parametrize(
    ("edits", "failing"),
    [
        ((), []),
        ([UNFAIR], ["locks"]),
        ([("lambda: not s.inside", "lambda: True")], ["locks"]),
        ([("return Held(s.inside)", "return Held(frozenset(self.every(C)))")], ["locks"]),
    ],
    ids=["holds", "fairness", "step", "start"],
)
def test_refinement(tmp_path, task, edits, failing):
    model = find(write(tmp_path, ("asyncio.create_task(work(s, me))", task), *edits))()
    result = check(model, properties=["locks"])
    assert (result.engine == "tables", violated_names(result)) == ("create_task" in task, failing)
    assert result.exit_code == len(failing)


@pytest.mark.parametrize("edit", [UNFAIR, ("s.done += 1", "while True:\n            await work(s, me)")])
def test_a_lasso_is_saved_and_replayed(tmp_path, edit):
    spec, trace = write(tmp_path, edit), str(tmp_path / "trace.json")
    report = run("check", spec, "--property", "ends", "--save-trace", trace)
    assert report.exit_code == 1, report.output
    assert ("holds under weak fairness of the process `client`" in report.output) == (edit is UNFAIR)
    assert "`ends` is false of this behaviour, which is fair" in run("replay", spec, trace).output


def test_assumptions_drop_the_fairness_of_a_process(tmp_path):
    learns = [
        ("class C(Sort): ...", "class C(Sort): ...\nSEEN = set()"),
        ("s.done += 1", "s.done += 1; SEEN.add(me)"),
    ]
    output = run("assumptions", write(tmp_path, *learns)).output
    assert "1 of 1 assumption needed" in output


def test_mutate(tmp_path):
    edits = (
        ("    done: int = 0", "    done: int = 0\n    seen: bool = False"),
        ("s.done += 1", "s.done += 1; s.seen = True"),
    )
    mutants = json.loads(run("mutate", write(tmp_path, *edits), "--jobs", "1", "--format", "json").stdout)[
        "mutants"
    ]
    by_text = {mutant["text"]: mutant for mutant in mutants}
    assert by_text["await until(lambda: not s.inside)"]["by"] == ["locks"]
    assert by_text["s.done += 1"]["by"] == ["ends"]
    assert by_text["s.seen = True"]["survives"]
    assert "only the mutant does this" in by_text["s.seen = True"]["note"]


def generate(random):
    """Return the bodies of two processes. Every wait is followed by a change, so that no step stutters."""
    waits = ["step()", "asyncio.sleep(1)", "s.db.get()", "s.gate.enter()", "until(lambda: s.flag)"]
    waits += ["until(lambda: not s.flag)", "step()", "s.db.put(1)"]
    changes = ["s.flag = not s.flag", "s.n = 1 - s.n", "s.gate.is_open = not s.gate.is_open"]

    def write_task(name):
        lines = [f"async def {name}(s):", f"    {random.choice(['while True', 'while True', 'if True'])}:"]
        for _ in range(random.randint(1, 2)):
            lines += [f"        await {random.choice(waits)}", f"        {random.choice(changes)}"]
        return "\n".join(lines) + "\n"

    return "".join(map(write_task, "abc"))


@pytest.mark.parametrize("seed", range(24))
def test_a_generated_program(tmp_path, seed):
    random = Random(seed)
    top = IMPORTS + TOP + generate(random)
    fair, other = random.choice([True, "strong"]), random.choice(["", "fair=True", "fair='strong'"])
    formula = random.choice(["eventually", "infinitely_often"])
    members = (
        REACHES.replace("eventually", formula)
        + f"@process({other})\nasync def other(self, s):\n    await c(s)\n"
    )
    parts = {"top": top, "fields": "flag: bool = False\ngate: Gate", "members": members}
    model = build(tmp_path, "await asyncio.gather(a(s), b(s))", options=f"fair={fair!r}", **parts).Spec()
    lowered = check(model, engine="python", properties=["live"])
    assert (lowered.engine, lowered["live"].holds) == ("python", decide(model))
