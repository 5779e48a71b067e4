"""`diff` approves real fixes, and no change that only moves a bug out of the search."""

import json
from pathlib import Path

import pytest

from checker.report.difference_report import DifferenceReport
from checker.result.difference import Difference, Obstacle
from checker.tools.diff import confirmation
from checker.tools.diff.diff import ComparisonRequest, compare_versions
from checker.tools.diff.versions import two_versions
from tests.tools.diff.text_versions import apply_edits, compare, outcomes

RETRY = """
ATTEMPTS = 1

class Store(Service):
    saved: bool = False
    #field

    async def save(self) -> None:
        self.saved = True

class State(Shared):
    store: Store

@frozen
class Spec(Model[State]):
    timeouts: int = 1

    @process
    async def client(self, s: State) -> None:
        for _ in range(ATTEMPTS):
            try:
                await s.store.save()
                return
            except TimeoutError:
                pass

    @at_end
    def saved(self, s: State) -> bool:
        return s.store.saved
"""
FOREVER = ("for _ in range(ATTEMPTS)", "while True")
FLAKY = apply_edits(
    RETRY,
    ("    timeouts: int = 1\n", ""),
    ("#field", "failures_left: int = 1"),
    ("self.saved = True", "if self.failures_left > 0 and choose([True, False]):\n"
     "            self.failures_left -= 1\n            raise TimeoutError\n        self.saved = True"),
)  # fmt: skip

LEASE = """
from quorate import Clock

class State(Shared):
    clock: Clock
    revoked: bool = False
    stale: bool = False

@frozen
class Spec(Model[State]):
    lease: int = 1
    #model

    @process
    async def holder(self, s: State) -> None:
        s.stale = s.revoked

    @process
    async def reaper(self, s: State) -> None:
        s.revoked = s.clock.time() > self.lease

    @action
    def advance(self, s: State) -> None:
        s.clock.tick()

    @always
    def fresh(self, s: State) -> bool:
        return not s.stale
"""
LONGER = ("lease: int = 1", "lease: int = 12")
FENCED = ("s.stale = s.revoked", "s.stale = False")
OWN_TIME = (("clock: Clock", "now: int = 0"), ("s.clock.time()", "s.now"))
CLOCKS = {
    "default": LEASE,
    "draft initial": apply_edits(
        LEASE, ("#model", "@initial\n    def begin(self, s: State) -> None:\n        s.clock.horizon = 2")
    ),
    "returned initial": apply_edits(
        LEASE, ("#model", "@initial\n    def begin(self, stale: bool) -> State | None:\n"
                "        return None if stale else State(clock=Clock(horizon=2))")
    ),
    "in a dict": apply_edits(
        LEASE, ("clock: Clock", "clocks: dict[str, Clock] = {'a': Clock()}"), ("s.clock.", "s.clocks['a'].")
    ),
    "own constant": apply_edits(
        LEASE, *OWN_TIME, ("#model", "end: int = 2"), ("s.clock.tick()", "if s.now < self.end:\n            s.now += 1")
    ),
}  # fmt: skip

RESEND = """
@frozen
class State:
    sent: Annotated[int, Between(0, 30)] = 0
    over: bool = False
    lost: Annotated[int, Between(0, 30)] = 0

@frozen
class Spec(Model[State]):
    copies: int = 1
    budget: int = 1

    @action
    def send(self, s: State) -> State | None:
        return evolve(s, sent=s.sent + 1, over=s.sent + 1 == self.copies) if s.sent < self.copies else None

    @action(fault=True)
    def eat(self, s: State) -> State | None:
        if s.lost >= self.budget or s.lost == s.sent:
            return None
        return evolve(s, lost=s.lost + 1)

    @final
    def done(self, s: State) -> bool:
        return True

    @always
    def arrives(self, s: State) -> bool:
        return s.lost < s.sent or not s.over
"""
UNMARKED = apply_edits(RESEND, ("(fault=True)", ""), ("lost", "eaten"))

PAYMENTS = """
class State(Shared):
    paid: int = 0
    closed: bool = False
    overdrawn: bool = False
    done: bool = False

@frozen
class Spec(Model[State]):
    @process
    async def payer(self, s: State) -> None:
        for _ in range(3):
            await step()
            #guard
            s.paid += 1
            if s.closed:
                s.overdrawn = True
        #end

    @process
    async def closer(self, s: State) -> None:
        s.closed = True

    @at_end
    def covered(self, s: State) -> bool:
        return not s.overdrawn
"""


def change(folder: Path, text: str, *edits: tuple[str, str]) -> Difference:
    """Compare a spec with an edited copy."""
    return compare(folder, text, apply_edits(text, *edits), "Spec")


def obstacles(diff: Difference) -> list[Obstacle | None]:
    """The outcome of each recheck."""
    return [prop.confirmation.obstacle for prop in diff.properties if prop.confirmation]


MOVED = {
    "one more retry": (RETRY, ("ATTEMPTS = 1", "ATTEMPTS = 2")),
    "twelve retries": (RETRY, ("ATTEMPTS = 1", "ATTEMPTS = 12")),
    "a table of delays": (RETRY, ("range(ATTEMPTS)", "(1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1)")),
    "a service with its own budget": (FLAKY, ("ATTEMPTS = 1", "ATTEMPTS = 3")),
    "a fault action with its own budget": (RESEND, ("copies: int = 1", "copies: int = 6")),
    "an unmarked fault": (UNMARKED, ("copies: int = 1", "copies: int = 2")),
    "an unmarked fault with a lower budget": (
        apply_edits(UNMARKED, ("int = 1", "int = 2")),
        ("budget: int = 2", "budget: int = 1"),
    ),
    "an unmarked budget of a service": (
        apply_edits(FLAKY, ("failures_left", "hiccups")),
        ("ATTEMPTS = 1", "ATTEMPTS = 2"),
    ),
    "a budget in a type": (
        apply_edits(
            RESEND,
            ("lost: Annotated[int, Between(0, 30)]", "lost: Annotated[int, Between(0, 'budget')]"),
            ("s.lost >= self.budget or ", ""),
        ),
        ("copies: int = 1", "copies: int = 9"),
    ),
    **{f"a longer lease, {name}": (text, LONGER) for name, text in CLOCKS.items()},
}


@pytest.mark.parametrize("case", MOVED)
@pytest.mark.usefixtures("no_larger_systems")
def test_moved_bug_is_found_again(tmp_path: Path, case: str) -> None:
    diff = change(tmp_path, *MOVED[case])
    assert (diff.exit_code, diff.gained, obstacles(diff)) == (3, (), [Obstacle.VIOLATED]), diff.open


FIXES = {
    "a flag that is never set again": (PAYMENTS, ("#guard", "if s.closed: return")),
    "unlimited retries": (RETRY, FOREVER),
    "unlimited retries of a flaky service": (FLAKY, FOREVER),
    "fencing": (LEASE, FENCED),
    "fencing with its own time": (CLOCKS["own constant"], FENCED),
    "fencing, with a lease beyond the horizon": (LEASE, FENCED, LONGER),
    "a restart that only the recheck injects": (
        apply_edits(RETRY, ("@process", "@process(restart=True)")),
        FOREVER,
    ),
    "a handler": (apply_edits(RETRY, FOREVER, ("TimeoutError", "KeyError")), ("KeyError", "TimeoutError")),
    "no more giving up": (
        apply_edits(RETRY, ("    pass", "    pass\n        raise RuntimeError")),
        FOREVER,
        ("raise RuntimeError", ""),
    ),
    "a declared tolerance": (
        apply_edits(RETRY, ("timeouts: int", "timeouts: Annotated[int, Between(0, 1)]")),
        ("ATTEMPTS = 1", "ATTEMPTS = 2"),
    ),
}


@pytest.mark.parametrize("case", FIXES)
def test_real_fix_is_confirmed(tmp_path: Path, case: str) -> None:
    diff = change(tmp_path, *FIXES[case])
    assert (diff.exit_code, obstacles(diff)) == (0, [None]), diff.open


WEAKER = {
    "no tick": ("advance", LEASE, ("@action\n", "\n")),
    "a guarded tick": ("advance", LEASE, ("s.clock.tick()", "if s.revoked:\n            s.clock.tick()")),
    "an earlier horizon": ("clock.horizon", LEASE, ("clock: Clock", "clock: Clock = Clock(horizon=1)")),
    "a lower budget": ("budget", RESEND, ("budget: int = 1", "budget: int = 0")),
    "a guarded fault": ("eat", RESEND, ("if s.lost >=", "if s.over or s.lost >=")),
    "a disabled fault": ("eat", RESEND, ("fault=True", "fault=True, when='copies > 1'")),
    "a reliable service": ("save", FLAKY, ("[True, False]", "[False]")),
    "a spent budget": ("store.failures_left", FLAKY, ("left: int = 1", "left: int = 0")),
}


@pytest.mark.parametrize("case", WEAKER)
@pytest.mark.usefixtures("no_larger_systems")
def test_weaker_fault_model_is_not_a_fix(tmp_path: Path, case: str) -> None:
    name, text, edit = WEAKER[case]
    diff = change(tmp_path, text, edit)
    assert (diff.exit_code, diff.gained, diff.narrowed) == (3, (), (name,))


NO_ROUNDS = ("range(3)", "range(0)")
IDLE = {
    "no rounds": ("payer", PAYMENTS, NO_ROUNDS),
    "other work remains": ("paid", apply_edits(PAYMENTS, ("#end", "s.done = True")), NO_ROUNDS),
    "an early return": ("payer", PAYMENTS, ("#guard", "return")),
    "no rival": ("closer", PAYMENTS, ("s.closed = True", "await step()")),
    "a certain violation": ("paid", apply_edits(PAYMENTS, ("not s.overdrawn", "s.paid < 3")), NO_ROUNDS),
    "no violation": (
        "paid",
        apply_edits(PAYMENTS, ("at_end", "always"), ("not s.overdrawn", "s.paid < 4")),
        NO_ROUNDS,
    ),
    "a disabled action": ("eat", UNMARKED, ("if s.eaten >=", "if s.over or s.eaten >=")),
    "a removed action": ("eat", UNMARKED, ("@action\n    def eat", "def _eat")),
}


@pytest.mark.parametrize("case", IDLE)
@pytest.mark.usefixtures("no_larger_systems")
def test_removed_work_is_not_approved(tmp_path: Path, case: str) -> None:
    name, text, edit = IDLE[case]
    diff = change(tmp_path, text, edit)
    assert (diff.exit_code, diff.gained) == (3, ())
    assert name in diff.idle


RACE = """
class Worker(Sort): pass

class State(Shared):
    count: int = 0
    finished: int = 0
    locked: bool = False

@frozen
class Spec(Model[State]):
    #size

    @process
    async def worker(self, s: State, me: bool) -> None:
        #guard
        count = s.count
        await step()
        s.count = count + 1
        s.finished += 1
        s.locked = False

    @always
    def no_lost_update(self, s: State) -> bool:
        return s.count == s.finished
"""
SYMMETRIC_RACE = apply_edits(RACE, ("#size", "workers: Size[Worker] = 2"), ("me: bool", "me: Worker"))


@pytest.mark.parametrize(("guard", "idle"), [("me", "worker(True)"), ("not me", "worker(False)")])
def test_idle_instance_is_not_a_fix(tmp_path: Path, guard: str, idle: str) -> None:
    diff = change(tmp_path, RACE, ("#guard", f"if {guard}: return"))
    assert (diff.exit_code, diff.gained, diff.idle) == (3, (), (idle,))


@pytest.mark.parametrize("identity", ["", ", me: Annotated[int, Between(0, 0)]"])
def test_removed_instance_is_not_a_fix(tmp_path: Path, identity: str) -> None:
    diff = change(tmp_path, RACE, (", me: bool", identity))
    assert (diff.exit_code, diff.gained) == (3, ())


@pytest.mark.parametrize("text", [RACE, SYMMETRIC_RACE], ids=["bool", "symmetric"])
@pytest.mark.parametrize("guard", ["await until(lambda: not s.locked)", "if s.locked: return"])
def test_lock_leaves_no_instance_idle(tmp_path: Path, text: str, guard: str) -> None:
    diff = change(tmp_path, text, ("#guard", f"{guard}\n        s.locked = True"))
    assert (diff.exit_code, diff.idle) == (0, ()), diff.open


@pytest.mark.parametrize(
    ("edit", "obstacle"),
    [
        (("#end", "await until(lambda: not s.overdrawn)"), Obstacle.IDLE),
        (("#end", "if s.overdrawn: raise ValueError"), Obstacle.IDLE),
        (("#guard", "if s.closed: return"), None),
    ],
)
def test_selection_does_not_hide_an_avoided_end(
    tmp_path: Path, edit: tuple[str, str], obstacle: Obstacle | None
) -> None:
    diff = compare(tmp_path, PAYMENTS, apply_edits(PAYMENTS, edit), "Spec", ["covered"])
    assert (diff.exit_code, obstacles(diff)) == (3 if obstacle else 0, [obstacle])


def test_removed_work_in_a_large_model(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("checker.tools.diff.lost_work.MAX_STATES", 1)
    assert change(tmp_path, PAYMENTS, NO_ROUNDS).idle


def test_restricted_action_is_named(tmp_path: Path) -> None:
    diff = change(
        tmp_path, apply_edits(UNMARKED, ("int = 1", "int = 2")), ("if s.eaten >=", "if s.over or s.eaten >=")
    )
    assert "`eat` has lost steps" in DifferenceReport((diff,)).text()


@pytest.mark.usefixtures("no_larger_systems")
def test_unmarked_literal_budget_leaves_gain_unconfirmed(tmp_path: Path) -> None:
    diff = change(
        tmp_path, apply_edits(UNMARKED, ("self.budget", "1")), ("copies: int = 1", "copies: int = 2")
    )
    assert (diff.exit_code, obstacles(diff)) == (3, [Obstacle.FIXED_LIMIT])


FAILS_ONCE = apply_edits(
    FLAKY,
    ("failures_left: int = 1", "is_shaky: bool = True"),
    ("self.failures_left > 0", "self.is_shaky"),
    ("self.failures_left -= 1", "self.is_shaky = False"),
)
ONE_SHOT = {
    "a choice": (FAILS_ONCE, ("ATTEMPTS = 1", "ATTEMPTS = 2")),
    "an exception": (
        apply_edits(FAILS_ONCE, (" and choose([True, False])", "")),
        ("ATTEMPTS = 1", "ATTEMPTS = 2"),
    ),
    "an action": (
        apply_edits(
            RESEND,
            ("over: bool = False", "over: bool = False\n    has_eaten: bool = False"),
            ("s.lost >= self.budget", "s.has_eaten"),
            ("lost=s.lost + 1", "lost=1, has_eaten=True"),
        ),
        ("copies: int = 1", "copies: int = 2"),
    ),
}


@pytest.mark.parametrize("case", ONE_SHOT)
@pytest.mark.usefixtures("no_larger_systems")
def test_flag_as_a_budget_leaves_gain_unconfirmed(tmp_path: Path, case: str) -> None:
    diff = change(tmp_path, *ONE_SHOT[case])
    assert (diff.exit_code, obstacles(diff)) == (3, [Obstacle.FIXED_LIMIT])


def test_unlimited_retries_fix_a_fault_that_happens_once(tmp_path: Path) -> None:
    assert change(tmp_path, FAILS_ONCE, FOREVER).exit_code == 0


def test_vote_is_a_fix_for_a_faulty_minority() -> None:
    versions = two_versions("vote-client-takes-first", "vote-client")
    assert compare_versions(*versions, ComparisonRequest()).exit_code == 0


@pytest.mark.usefixtures("no_larger_systems")
def test_literal_horizon_leaves_gain_unconfirmed(tmp_path: Path) -> None:
    diff = change(tmp_path, apply_edits(CLOCKS["own constant"], ("self.end", "2")), LONGER)
    assert (diff.exit_code, obstacles(diff)) == (3, [Obstacle.FIXED_LIMIT])


@pytest.mark.usefixtures("no_larger_systems")
def test_number_beyond_the_budget_leaves_gain_unconfirmed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(confirmation, "MAX_STATES", {"python": 15, "native": 15})
    monkeypatch.setattr("checker.tools.diff.searching.Searching.walk", lambda *_: None)
    diff = change(tmp_path, RETRY, ("ATTEMPTS = 1", "ATTEMPTS = 12"))
    assert (diff.exit_code, obstacles(diff)) == (3, [Obstacle.OUT_OF_REACH])


def test_field_that_no_step_changes_belongs_to_the_property(tmp_path: Path) -> None:
    old = apply_edits(
        RETRY,
        ("#field", "lax: bool = False"),
        ("return s.store.saved", "return s.store.saved or s.store.lax"),
    )
    diff = change(tmp_path, old, ("lax: bool = False", "lax: bool = True"))
    assert (diff.exit_code, outcomes(diff)) == (3, {"saved": "restated"})


@pytest.mark.usefixtures("no_larger_systems")
def test_warning_that_remains_leaves_gain_unconfirmed(tmp_path: Path) -> None:
    diff = change(
        tmp_path,
        RETRY,
        FOREVER,
        ("    pass", "    pass\n            except ConnectionError:\n                return"),
    )
    assert (diff.exit_code, obstacles(diff)) == (3, [Obstacle.WARNING])


def test_formats_agree(tmp_path: Path) -> None:
    report = DifferenceReport((change(tmp_path, *MOVED["one more retry"]),))
    data, finding = json.loads(report.json()), report.findings[0]
    assert (data["exit_code"], data["open"]) == (3, ["saved still fails with timeouts=2"])
    assert data["properties"][0]["confirmation"]["violation"]["trace"]
    assert finding.level == "warning"
    assert all(
        "saved fails in the new version with timeouts=2" in text for text in (report.text(), finding.details)
    )


FAIRNESS = """
@frozen
class State:
    x: Annotated[int, Between(0, 2)] = 0

@frozen
class Spec(Model[State]):
    @action(fair="weak")
    def must(self, s: State) -> State | None:
        return State(s.x + 1) if s.x < 1 else None

    @action
    def may(self, s: State) -> State | None:
        return State((s.x + 1) % 3) if s.x >= 1 else None

    @temporal
    def ends(self) -> Formula:
        return eventually(lambda s: s.x == 2)
"""


def test_step_moved_to_a_fair_action_is_not_a_fix(tmp_path: Path) -> None:
    diff = change(tmp_path, FAIRNESS, ("< 1", "< 2"), (">= 1", ">= 2"))
    assert (outcomes(diff), obstacles(diff)) == ({"ends": "unconfirmed"}, [Obstacle.MOVED_STEP])


CLUSTER = """
class Node(Sort): pass

@frozen
class Disk:
    boots: Durable[Annotated[int, Between(0, 5)]] = 0

@frozen
class Spec(Cluster[Node, Disk, None, None, None, None, bool]):
    nodes: Size[Node] = 1
    crashes: Annotated[int, Between(0, 9)] = 1

    def boot(self, me: Node) -> Disk:
        return Disk()

    def start(self, me: Node, disk: Disk):
        return Disk((disk.boots + 1) % 2), ()

    def begin_history(self) -> bool:
        return False

    def remember(self, history: bool, me: Node, before: Disk, after: Disk) -> bool:
        return history or after.boots < before.boots

    @final
    def done(self, w: World) -> bool:
        return True

    @always
    def monotonic(self, w: World) -> bool:
        return not w.history
"""


@pytest.mark.parametrize(
    ("edit", "code"),
    [(("% 2", "% 6"), 3), ((" or after.boots < before.boots", ""), 3), (("(disk.boots + 1) % 2", "1"), 0)],
)
@pytest.mark.usefixtures("small_budgets", "no_recheck")
def test_gain_in_a_cluster(tmp_path: Path, edit: tuple[str, str], code: int) -> None:
    diff = change(tmp_path, CLUSTER, edit)
    assert (diff.exit_code, [*outcomes(diff)]) == (code, ["monotonic"]), diff.open
