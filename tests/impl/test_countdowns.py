"""A running node keeps the deadlines of its timers, also across a pause."""

import os
import signal
import threading
import time
import tomllib

from quorate import NodeId

from checker.lang import Request, Start, Timeout
from impl.cluster import local
from impl.cluster.client import Client
from impl.cluster.settings import Timing
from impl.countdowns import TimedNode
from impl.node import Input
from impl.services.assembly import NodeConfig
from impl.services.generic.setup import build_types
from tests.impl.test_generic import SPECS, edit, folder, run  # noqa: F401
from tests.specs_to_run.watch import Holds, Read, Renew, Watch

WATCH = SPECS / "watch.py"


def start_node():
    node, now = TimedNode(Watch(), NodeId(1), tick_s=1), [0.0]
    node.countdowns.clock = lambda: now[0]

    def handle(at, event):
        now[0] = at
        return node.handle([Input("", event)]).steps

    handle(0, Start())
    handle(0, Request(Renew()))
    return handle


def test_late_timers_come_first_and_count_from_their_deadlines():
    handle = start_node()
    steps = handle(4, Request(Read()))
    assert [step.event for step in steps] == [Timeout("halfway"), Timeout("expire"), Request(Read())]
    assert steps[-1].effects[0].value == Holds(False)


def test_a_timer_never_fires_early():
    handle = start_node()
    assert handle(1.99, Timeout("halfway")) == []
    assert [step.event for step in handle(2, Timeout("halfway"))] == [Timeout("halfway")]
    assert handle(3.99, Request(Read()))[-1].effects[0].value == Holds(True)


def test_a_stopped_process_does_not_act_on_an_expired_lease(folder):  # noqa: F811
    assert run("cluster", "init", "--service", f"{WATCH}:Watch", "--unchecked")[0] == 0
    settings = tomllib.loads((folder / "cluster.toml").read_text())
    assert (settings["tick"], settings["timers"]) == (0.5, {"heartbeat_timeout": [3, 4]})
    edit(folder / "cluster.toml", "tick = 0.5", "tick = 0.25")
    assert run("cluster", "start")[0] == 0
    with Client(folder, node="n1") as client:

        def holds(text):
            return client.persist("POST", "/v1/requests", json={"text": text}).json()["reply"]["value"]

        process = local.running(folder, "n1")
        assert holds("Renew()")
        os.kill(process, signal.SIGSTOP)  # the request waits in its socket from before the deadline
        threading.Timer(1.2, os.kill, (process, signal.SIGCONT)).start()
        assert not holds("Read()")

        assert holds("Renew()")
        deadline = time.monotonic() + 30
        while client.persist("GET", "/v1/state").json()["state"]["holds"]:  # no event wakes the node
            assert time.monotonic() < deadline
            time.sleep(0.1)


def test_torture_checks_the_declared_consistency_model(tmp_path):
    arguments = "--service", f"{WATCH}:Misdescribed", "--seconds", "1", "--folder", tmp_path / "run"
    code, output = run("cluster", "torture", *arguments)
    assert code == 1, output
    assert "the replies are not linearizable: no order of the requests makes `Refusal` give these" in output


def test_a_database_does_not_depend_on_the_assumptions_of_a_check():
    config = NodeConfig("n1", ("n1", "n2", "n3"), {}, Timing(), "")
    plain, faulty = (
        build_types(model, config, {}).schema()
        for model in (Watch(), Watch(crashes=1, disk_losses=1, drift=2, max_delay=3))
    )
    assert plain == faulty
