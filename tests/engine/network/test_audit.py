"""The engine derives most rows by symmetry, so the audit must notice any call whose result is not symmetric."""

import pytest

from checker.engine.declare import declare
from checker.engine.network.symmetry import Asymmetric, Permutations
from checker.engine.network.transitions import ClusterTransitions
from checker.engine.reference.system import ReferenceSystem
from checker.engine.tables.engine import Engine
from tests.engine.network.oracle import Recorder, load
from tests.engine.network.pings import write_method, write_spec

RECEIVE, REMEMBER = "receive(self, me, node, sender, message)", "remember(self, h, me, before, after)"
TIMER = "SetTimer(Timer.TICK)"
TICKS = write_method("start(self, me, node)", f"node, ({TIMER},)")
EXPIRES = write_method("timeout(self, me, node, timer)", "node, ()")
BOTH = pytest.mark.parametrize("name", ["n1", "n2"])


def search(folder, *members, **constants):
    system = ReferenceSystem(declare(load(folder, write_spec(*members)).Spec(**constants)))
    group = Permutations([dict(system.declaration.state.fields)["nodes"].key])
    tables = ClusterTransitions(system, group, any_crashes=False, skips_idle_steps=True)
    Engine(tables, Recorder(tables.tracker), lambda _: None, lambda: None).search_unbounded()
    return tables


def write_choice(signature, name, own, others):
    return write_method(signature, f"({own}) if '%s' % (me,) == '{name}' else ({others})")


@BOTH
@pytest.mark.parametrize(
    ("signature", "own", "others"),
    [
        (RECEIVE, "Local(1), ()", "node, ()"),
        (RECEIVE, "node, (Send(me, 1),)", "node, (Send(sender, 1),)"),
        (RECEIVE, "node, (Send(me, 9),)", "node, ()"),
        (RECEIVE, "node, (Reply(1),)", "node, (Reply(2),)"),
        (RECEIVE, f"node, ({TIMER},)", "node, ()"),
        (RECEIVE, "node, (CancelTimer(Timer.TICK),)", "node, ()"),
        (
            RECEIVE,
            f"node, ({TIMER}, CancelTimer(Timer.TICK))",
            f"node, (CancelTimer(Timer.TICK), {TIMER})",
        ),
        (RECEIVE, "1 // 0", "node, ()"),
        ("recover(self, me, node)", "Local(1)", "Local(0)"),
        (REMEMBER, "h | {1} if before != after else h", "h"),
        (REMEMBER, "h | {'x'} if before != after else h", "h"),
    ],
    ids=["state", "send", "excess", "reply", "set", "cancel", "order", "error", "recover", "history", "type"],
)
def test_asymmetric_call_is_named(tmp_path, name, signature, own, others):
    tables = search(tmp_path, TICKS, EXPIRES, write_choice(signature, name, own, others), crashes=1)
    with pytest.raises(Asymmetric, match=f"^`{signature.partition('(')[0]}`$"):
        tables.audit(lambda: None)


@BOTH
@pytest.mark.parametrize(
    ("own", "others"),
    [
        ("node, (Reply(1), Reply(2), Send(me, 1))", "node, [Send(me, 1), Reply(2), Reply(1)]"),
        ("Local('x'), ()", "node, (Reply('x'),)"),
        ("Local(1.0), ()", "node, (SetTimer(1),)"),
    ],
    ids=["order", "errors", "types"],
)
def test_equivalent_results_are_symmetric(tmp_path, name, own, others):
    search(tmp_path, write_choice(RECEIVE, name, own, others)).audit(lambda: None)


def test_handler_runs_once_whatever_the_timers_are(tmp_path, monkeypatch):
    calls, call = [], ClusterTransitions._call
    monkeypatch.setattr(ClusterTransitions, "_call", lambda *args: calls.append(args) or call(*args))
    search(tmp_path, TICKS, EXPIRES)
    assert len(calls) == len(set(calls)) > 0
