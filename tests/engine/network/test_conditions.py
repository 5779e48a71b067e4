"""Specs that break a condition of the search get the right verdict, or keep the bounded search with the reason."""

import inspect

import pytest
from quorate import Cluster, NoteCode, SpecError, WarningCode

from checker.checking import unbounded
from checker.engine.declare import declare
from checker.engine.network.conditions import Unsupported, require_conditions
from checker.engine.search.options import CheckOptions
from checker.engine.tables import engine
from tests.engine.network.oracle import load
from tests.engine.network.pings import (
    BELOW_THREE,
    BELOW_TWO,
    COUNTS_COPIES,
    write_method,
    write_property,
    write_spec,
)

FAILS, HOLDS = write_property(BELOW_TWO), write_property(BELOW_THREE)
RECEIVE, REMEMBER = "receive(self, me, node, sender, message)", "remember(self, h, me, before, after)"
INHERITED = "super().receive(me, node, sender, message)"
TICKS = write_method("start(self, me, node)", "node, (SetTimer(Timer.TICK),)")


def assert_decided(result, exit_code):
    assert (result.exit_code, result.engine, result.cluster.bounded) == (exit_code, "tables", ()), (
        result.notes
    )


def assert_refused(result, reason):
    assert result.engine != "tables"
    assert result.cluster.in_flight is not None
    assert WarningCode.BOUNDED_NETWORK in [warning.code for warning in result.warnings]
    assert any(reason in note for note in result.notes), result.notes


def test_violation_beyond_the_network_bound(run):
    assert run(write_spec(FAILS), unbounded_network=False).holds
    result = run(write_spec(FAILS))
    assert_decided(result, 1)
    assert dict(result.constants)["max_in_flight"] == 2
    assert len(result["safe"].trace.steps) == 4
    assert_decided(run(write_spec(HOLDS)), 0)


# -- the environment --

FREE = {"begin_history", "remember", "boots", "first_sends", "may_fire", "lanes", "lane_event"}
TYPES = {"node": ": Node", "timer": ": Timer", "packet": ": Packet[Node, Count]"}
TYPES |= dict.fromkeys(["command", "begun", "lost"], ": bool")
METHODS = [name for name, value in vars(Cluster).items() if inspect.isfunction(value) and name[0] != "_"]


@pytest.mark.parametrize("name", sorted(set(METHODS) - FREE))
def test_override_is_refused(tmp_path, name):
    names = ", ".join(list(inspect.signature(getattr(Cluster, name)).parameters)[1:])
    typed = ", ".join(word + TYPES.get(word, "") for word in names.split(", "))
    override = write_method(f"{name}(self, {typed})", f"[super().{name}({names})][0]")
    with pytest.raises(Unsupported, match=name):
        require_conditions(declare(load(tmp_path, write_spec(override)).Spec(crashes=1)))


@pytest.mark.parametrize(
    ("member", "reason", "exit_code"),
    [
        ("fifo: bool = True", "FIFO", 0),
        (write_property(BELOW_TWO, "small", "boundary"), "small", 0),
        ("@action\n" + write_method("corrupts(self, w: State, n: Node)", "evolve(w, nodes=w.nodes.set(n, Local(2)))"), "corrupts", 1),
        (write_method("with_message(self, w, packet)", "packet = evolve(packet, message=3)\nreturn super().with_message(w, packet)"), "with_message", 0),
        (TICKS + "\n" + write_method("may_fire(self, w, node, timer)", "not w.in_flight"), "may_fire", 0),
        (TICKS + "\n" + write_method("may_fire(self, w, node, timer)", "any(x.sent for x in w.nodes.values())"), "may_fire", 0),
        (TICKS + "\n" + write_method("may_fire(self, w, node, timer)", "try: return not w.in_flight\nexcept BaseException: return False"), "may_fire", 0),
    ],
    ids=["fifo", "boundary", "action", "corruption", "timer-network", "timer-nodes", "timer-swallows"],
)  # fmt: skip
def test_other_environment_keeps_its_verdict(run, member, reason, exit_code):
    result = run(write_spec(member, FAILS))
    assert_refused(result, reason)
    assert result.exit_code == (exit_code or 3)


@pytest.mark.parametrize(
    ("header", "signature", "body"),
    [
        ("", "with_message(self, w, packet)", "super = lambda: self\nreturn super().with_message(w, packet)"),
        ("super = object", "with_message(self, w, packet)", "super().with_message(w, packet)"),
        ("", "taken_off(self, w)", "frozenset = lambda: {w}\nreturn frozenset()"),
    ],
    ids=["local-super", "global-super", "local-frozenset"],
)
def test_override_that_shadows_a_builtin_is_refused(tmp_path, header, signature, body):
    module = load(tmp_path, write_spec(write_method(signature, body), header=header))
    with pytest.raises(Unsupported, match=signature.partition("(")[0]):
        require_conditions(declare(module.Spec()))


def test_delivery_over_the_whole_type_forges_messages(run):
    signature = "network_delivers_a_copy(self, w: State, packet: Packet[Node, Count])"
    forges = "@action\n" + write_method(signature, "super().network_delivers_a_copy(w, packet)")
    assert run(write_spec(forges, HOLDS)).violated


def test_restriction_rules_out_a_violation(run):
    drops = write_method(
        "with_message(self, w, packet)", "w if packet.message == 2 else super().with_message(w, packet)"
    )
    assert_decided(run(write_spec(drops, HOLDS)), 0)
    result = run(write_spec(drops, FAILS))
    assert result.has_passed
    assert_refused(result, "rules out")


@pytest.mark.parametrize(("count", "exit_code"), [(2, 1), (3, 0)])
def test_timer_guard_that_reads_its_own_node(run, count, exit_code):
    guard = write_method("may_fire(self, w, node, timer)", f"w.nodes[node].count == {count}")
    timeout = write_method("timeout(self, me, node, timer)", "Local(3), ()")
    assert_decided(run(write_spec(TICKS, guard, timeout, HOLDS)), exit_code)


def test_restriction_may_read_the_bound(run):
    body = "w if w.in_flight.total() == self.max_in_flight else super().with_message(w, packet)"
    assert_decided(run(write_spec(write_method("with_message(self, w, packet)", body), HOLDS)), 0)


FULL = write_method(
    "with_message(self, w, packet)",
    "w if len(w.in_flight) >= self.max_in_flight else super().with_message(w, packet)",
)
COUNTED = "@initial\n" + write_method(
    "counted(self)", "w = self.boots(frozenset())\nreturn evolve(w, history=frozenset({len(w.in_flight)}))"
)


def test_restriction_that_drops_a_first_message(run):
    def check_with(second, *members):
        start = write_method("start(self, me, node)", f"node, (Send(me, 1), Send(me, {second}))")
        return run(write_spec(FULL, start, *members), {"nodes": 1, "lossy": False})

    assert_decided(check_with(2, HOLDS), 0)
    assert_refused(check_with(2, FAILS), "rules out")
    assert_refused(check_with(4, HOLDS), "initial states")
    assert_refused(check_with(2, HOLDS, COUNTED), "initial states")


def test_own_initial_state(run):
    world = "evolve(self.boots(frozenset()), in_flight=Bag([Packet(n, n, 3)]))"
    assert_decided(run(write_spec("@initial\n" + write_method("stale(self, n: Node)", world), HOLDS)), 1)


@pytest.mark.parametrize(
    "member",
    [
        write_method("is_new(self, w, command)", "not w.in_flight"),
        write_method(
            "is_new(self, w, command)", "try: return not w.down\nexcept BaseException: return False"
        ),
        write_method("record(self, w, node, command)", "evolve(w, replies=frozenset({1}))"),
        write_method("record(self, w, node, command)", "evolve(w, history=frozenset({w.nodes[node].count}))"),
    ],
    ids=range(4),
)
def test_recording_that_uses_more_than_the_history(run, member):
    assert_refused(run(write_spec(member, HOLDS, base="RecordingCluster")), "`record`")


# -- faults and bounds --


def test_violation_that_needs_duplication_is_a_note(run):
    result = run(write_spec(COUNTS_COPIES, HOLDS))
    assert result.has_passed
    assert NoteCode.NETWORK_ASSUMPTION in [note.code for note in result.notes]
    assert_decided(run(write_spec(COUNTS_COPIES, HOLDS), {"duplicating": True}), 1)


@pytest.mark.parametrize(
    ("prop", "constants"),
    [(FAILS, {}), (HOLDS, {"requests": 2}), (HOLDS, {"requests": 2, "nodes": 3, "lossy": False})],
    ids=range(3),
)
def test_duplication_does_not_hide_a_real_violation(run, prop, constants):
    assert_decided(run(write_spec(COUNTS_COPIES, prop), constants), 1)


def test_witness_that_needs_duplication_does_not_count(run):
    text = write_spec(COUNTS_COPIES, write_property(f"not {BELOW_THREE}", mark="sometimes"))
    assert not run(text).holds


@pytest.mark.parametrize(
    ("step", "prop"),
    [
        ("Local(4), ()", HOLDS),
        ("Local(3), (Send(me, 4),)", HOLDS),
        ("node, (Reply(4),)", write_property("not w.replies")),
        (
            "Local(4), ()",
            write_property("all(w.nodes[n].count < v.nodes[n].count + 2 for n in w.nodes)", worlds="vw"),
        ),
    ],
    ids=["node", "message", "reply", "step"],
)
def test_violation_just_beyond_a_type(run, step, prop):
    receive = write_method(RECEIVE, f"({step}) if (node.count, message) == (1, 2) else {INHERITED}")
    assert_decided(run(write_spec(receive, prop), {"lossy": False}), 1)


@pytest.mark.parametrize("invariant", ["not all(x.sent for x in w.nodes.values())", "len(w.down) < 2"])
def test_violation_just_beyond_the_requests_or_crashes(run, invariant):
    text = write_spec(write_property(invariant))
    assert run(text, {"crashes": 1}, unbounded_network=False).violated
    assert_decided(run(text, {"crashes": 1}), 1)


def test_any_crashes(run):
    counts = write_method("recover(self, me, node)", "Local(min(3, node.count + 1))")
    result = run(write_spec(counts, HOLDS), {"requests": 0}, any_crashes=True)
    assert_decided(result, 1)
    assert dict(result.constants)["crashes"] == 3
    assert run(write_spec(HOLDS), any_crashes=True).cluster.crashes is None
    assert_refused(run(write_spec(write_property("w.crashes < 5")), any_crashes=True), "number of crashes")


def test_any_crashes_also_checks_the_protocol_for_none(run):
    receive = write_method(RECEIVE, f"(node, ()) if self.crashes else {INHERITED}")
    assert_decided(run(write_spec(receive, FAILS), any_crashes=True), 1)


# -- handlers and histories --

COUNTERS = {
    "iterator": "tick = itertools.count().__next__",
    "list": "CALLS = []\ndef tick():\n  CALLS.append(1)\n  return len(CALLS)",
    "alias": "CALLS = {0: 0}\ndef tick():\n  calls = CALLS\n  calls[0] += 1\n  return calls[0]",
    "default": "def tick(calls=[]):\n  calls.append(1)\n  return len(calls)",
    "global": "calls = 0\ndef tick():\n  global calls\n  calls += 1\n  return calls",
    "attribute": "class Calls: n = 0\ndef tick():\n  Calls.n += 1\n  return Calls.n",
    "random": "import random\nRANDOM = random.Random(0)\ndef tick(): return 9 * (RANDOM.random() < 0.001)",
    "clock": "import time\ndef tick(): return 9 * (time.time() < 0)",
}

MISTAKES = [
    "1 // 0", "None", "node", "(None, ())", "(Local('x'), ())", "(Local([]), ())", "(node, (1,))", "(node, None)",
    "(node, (Send(1, 1),))", "(node, (Send(me, 'x'),))", "(node, (Send(me, []),))", "(node, (Reply('x'),))",
    "(node, (SetTimer(1),))",
]  # fmt: skip


@pytest.mark.parametrize("step", MISTAKES)
def test_mistake_on_a_reachable_input_is_an_error(run, step):
    receive = write_method(RECEIVE, f"{step} if (node.count, message) == (1, 2) else {INHERITED}")
    with pytest.raises(SpecError, match="Steps to this state"):
        run(write_spec(receive, HOLDS))


@pytest.mark.parametrize("step", MISTAKES[::4])
def test_mistake_on_an_unreachable_input_is_ignored(run, step):
    assert_decided(run(write_spec(write_method(RECEIVE, f"{step} if node.sent else {INHERITED}"), HOLDS)), 0)


def test_assertion_against_duplicates_keeps_the_bounded_search(run):
    result = run(write_spec(write_method(RECEIVE, f"assert message > node.count\nreturn {INHERITED}"), HOLDS))
    assert result.has_passed
    assert_refused(result, "duplicated")


@pytest.mark.parametrize("value", ["1 // 0", "None", "h | {'x'}", "[1]"])
def test_mistake_in_the_history_is_an_error(run, value):
    with pytest.raises(SpecError):
        run(write_spec(write_method(REMEMBER, f"{value} if after.count == 2 else h"), HOLDS))


@pytest.mark.parametrize(
    "body",
    [
        "h | {3} if 1 in h and after.count == 2 else h | {after.count}",
        "h | {3} if before.count == after.count == 2 else h",
        "h | {3} if type(h) is frozenset and after.count == 2 else h",
        "h | {3} if isinstance(h, frozenset) and after.count == 2 else h",
        "try: return h | {len(h) + 1} if after.count > before.count else h | {0}\nexcept BaseException: return h",
        "match h:\n  case frozenset() if after.count == 2: return h | {3}\nreturn h",
    ],
    ids=range(6),
)
def test_history_is_computed_from_the_real_one(run, body):
    text = write_spec(write_method(REMEMBER, body), write_property("3 not in w.history"))
    assert_decided(run(text, {"duplicating": True}), 1)


@pytest.mark.parametrize("name", ["n1", "n2"])
@pytest.mark.parametrize("culprit", ["handler", "history", "property"])
def test_asymmetry_hides_no_violation(run, culprit, name):
    test = f"'%s' % (me,) == '{name}'"
    members = {
        "handler": [write_method(RECEIVE, f"{INHERITED} if message == 1 or {test} else (node, ())"), FAILS],
        "history": [
            write_method(REMEMBER, f"h | {{3}} if after.count == 2 and not h and {test} else h"),
            write_property("not w.history"),
        ],
        "property": [write_property(f"all(w.nodes[me].count < 2 for me in w.nodes if {test})")],
    }
    assert_decided(run(write_spec(*members[culprit])), 1)


@pytest.mark.parametrize(
    "members",
    [
        [write_method(RECEIVE, "Local(min(2, tick() // 3)), ()"), HOLDS],
        [write_method(REMEMBER, "h | {min(3, tick() // 9)}"), HOLDS],
        [write_property("tick() < 5")],
    ],
    ids=["handler", "history", "property"],
)
@pytest.mark.parametrize("header", COUNTERS.values(), ids=COUNTERS)
def test_hidden_state_gets_no_unbounded_pass(run, members, header):
    try:
        result = run(write_spec(*members, header=header))
    except SpecError:
        return
    assert result.engine != "tables" or not result.holds


# -- properties --

HELPERS = """
@functools.cache
def cached(value):
    return value

def is_fresh(seen, value):
    seen.append(value)
    return seen.count(True) < 2

def negated(function):
    @functools.wraps(function)
    def wrapper(self, w):
        return not function(self, w)
    return wrapper
"""
FRESH = "is_fresh(seen, x.sent or x.count == 2)"

SAME_AS_BELOW_TWO = {
    "type": "all(type(x) is not Local or x.count < 2 for x in w.nodes.values())",
    "class": "all(x.__class__ is not Local or x.count < 2 for x in w.nodes.values())",
    "match": "for x in w.nodes.values():\n  match x:\n    case Local(2): return False\nreturn True",
    "equality": "Local(2) not in w.nodes.values()",
    "hash": "Local(2) not in set(w.nodes.values())",
    "repr": "repr(Local(2)) not in repr(w.nodes)",
    "astuple": "all(attrs.astuple(x)[0] < 2 for x in w.nodes.values())",
    "evolve": "all(evolve(x, sent=False) != Local(2) for x in w.nodes.values())",
    "copy": "all(copy.copy(x).count < 2 for x in w.nodes.values())",
    "cache": "all(cached(x).count < 2 for x in cached(w.nodes).values())",
    "swallow": "try: return all([1 / (2 - x.count) for x in w.nodes.values()])\nexcept Exception: return False",
    "guarded": "all(x.count != 2 and 1 / (2 - x.count) > 0 for x in w.nodes.values())",
    "local-list": f"seen = []\nreturn w.requests > 1 or all({FRESH} for x in w.nodes.values())",
    "loop-list": f"w.requests > 1 or all({FRESH} for seen in [[]] for x in w.nodes.values())",
    "loop-iterator": "all(len(list(it)) > 0 and (len(list(it)) > 0 or x.count < 2) for x in w.nodes.values() for it in [iter([1])])",
    "walrus": "t = 0\nreturn all((t := t + x.count) < 2 for x in w.nodes.values())",
    "default": "return_ = lambda x, seen=[]: "
    + FRESH
    + "\nreturn w.requests > 1 or all(return_(x) for x in w.nodes.values())",
    "shadow": "all = any\nreturn not all(x.count == 2 for x in w.nodes.values())",
}


@pytest.mark.parametrize("name", SAME_AS_BELOW_TWO)
def test_tracking_keeps_the_meaning_of_a_property(run, name):
    assert_decided(run(write_spec(write_property(SAME_AS_BELOW_TWO[name]), header=HELPERS)), 1)


def test_decorated_property(run):
    prop = write_property(f"not {BELOW_TWO}", mark="always\n@negated")
    assert_decided(run(write_spec(prop, header=HELPERS)), 1)


def test_identity_as_a_shortcut(run):
    body = "all(v.nodes[n] is w.nodes[n] or w.nodes[n].count < 2 for n in w.nodes)"
    assert_refused(run(write_spec(write_property(body, worlds="vw"))), "`safe`")


@pytest.mark.parametrize(
    "prop",
    [
        write_property("not w.in_flight"),
        write_property(f"{BELOW_THREE} and (w.requests == 0 or not w.in_flight)"),
        write_property("try: return not w.in_flight\nexcept BaseException: return True"),
        write_property("w == evolve(w, in_flight=Bag())"),
        write_property("not cached(w).in_flight"),
        write_property("v == w or v.nodes != w.nodes or v.requests != w.requests", worlds="vw"),
        write_property("v.nodes != w.nodes or v.requests != w.requests", worlds="vw"),
    ],
    ids=range(7),
)
def test_property_about_the_network_keeps_the_bounded_search(run, prop):
    result = run(write_spec(prop, write_property(BELOW_THREE, "other"), header=HELPERS))
    assert [candidate.name for candidate in result.violated] == ["safe"]
    assert any(note.code is NoteCode.BOUNDED_NETWORK and "`safe`" in note for note in result.notes)


@pytest.mark.parametrize("mark", ["always", "sometimes"])
@pytest.mark.parametrize("value", ["1 // 0", "[None][0]", "w.requests"])
def test_mistake_in_a_property_is_an_error(run, mark, value):
    with pytest.raises(SpecError):
        run(write_spec(write_property(f"{mark == 'always'} if {BELOW_TWO} else {value}", mark=mark)))


def test_property_that_tests_the_class_of_the_world(run):
    assert run(write_spec(write_property(f"type(w) is not World or {BELOW_TWO}"))).violated
    result = run(write_spec(write_property("type(w) is World and len(w.in_flight) < 3")))
    assert result.cluster.in_flight == 1


def write_receive(body):
    return write_method("receive(self, me, node, sender, message)", body)


@pytest.mark.parametrize(
    "member",
    [
        write_method("remember(self, h, me, before, after)", "h | {1} if h is EMPTY else h"),
        write_method("remember(self, h, me, before, after)", "h | {1} if before is not after else h"),
        write_property(
            "all(v.nodes[n].count < 3 for n in w.nodes if v.nodes[n] is w.nodes[n])", "kept", worlds="vw"
        ),
        write_receive("(Local(message) if self.max_in_flight > 1 else node), ()"),
        write_method("begin_history(self)", "frozenset({min(3, self.max_in_flight)})"),
        "@initial\n"
        + write_method(
            "full(self)", "evolve(self.boots(frozenset()), history=frozenset({self.max_in_flight}))"
        ),
        write_receive("CALLS.count += 1\nreturn node, ()"),
        write_method(REMEMBER, "Local = before\nreturn h | {1} if Local is not after else h"),
    ],
)
def test_code_that_depends_on_more_than_values_stays_bounded(run, member):
    header = "from types import SimpleNamespace\nCALLS, EMPTY = SimpleNamespace(count=0), frozenset()"
    result = run(write_spec(member, write_property(BELOW_THREE), header=header))
    assert result.cluster.in_flight == 1 or result.cluster.bounded == ("kept",)


@pytest.mark.parametrize("wrong", ["Local(message / 2)", "Local(True)", "[][0]"])
def test_failure_that_needs_two_messages_is_found_without_any_covered_property(run, wrong):
    body = f"({wrong}, ()) if (node.count, message) == (1, 2) else super().receive(me, node, sender, message)"
    with pytest.raises(SpecError):
        run(write_spec(write_receive(body), write_property("len(w.in_flight) < 9")))


def test_record_without_a_result_is_an_error(run):
    record = write_method("record(self, w, node, command)", "None")
    with pytest.raises(SpecError):
        run(write_spec(record, write_property(BELOW_THREE), base="RecordingCluster"))


def test_engine_compiles_while_the_spec_is_declared(run, monkeypatch):
    events = []
    monkeypatch.setattr(unbounded, "build_engine_ahead", lambda: events.append("build"))
    monkeypatch.setattr(unbounded, "declare", lambda model: events.append("declare") or declare(model))
    run(write_spec(HOLDS))
    assert events[:2] == ["build", "declare"]


@pytest.mark.parametrize("effort", [None, 10_000])
def test_only_a_search_with_a_budget_of_effort_takes_the_quick_build(tmp_path, monkeypatch, effort):
    asked, load_library = [], engine.load_library
    monkeypatch.setattr(
        engine, "load_library", lambda quick: asked.append(quick) or load_library(quick=quick)
    )
    options = CheckOptions(unbounded_network=True, deadlock=False)
    assert unbounded.check_unbounded(load(tmp_path, write_spec(HOLDS)).Spec(), options, effort).result.holds
    assert set(asked) == {effort is not None}
