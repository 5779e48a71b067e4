"""A Python program sends a spec's own requests to a real cluster, and a node serves many clients at once."""

import asyncio
import importlib
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pytest
import quorate

from impl.cluster import local
from impl.cluster.client import Client
from impl.services.generic import routes
from specs.reference import multi_paxos, raft
from tests.impl.test_generic import run

NODES = ("n1", "n2", "n3")
BARRIER = """
from dataclasses import dataclass
from typing import Annotated
from quorate import BaseNode, Between, Durable, RequestId, System, frozen, on_request

Id = RequestId[Annotated[int, Between(0, 1)]]

@dataclass(frozen=True)
class Tag:
    name: str

@dataclass(frozen=True)
class Arrive:
    id: Id
    size: int
    tags: list[Tag]

@dataclass(frozen=True)
class Passed:
    id: Id
    tags: list[Tag]

class Gate(BaseNode, replies=Passed):
    waiting: Durable[list[Arrive]] = []

    @on_request
    def arrive(self, request: Arrive) -> None:
        if request.size < 0:
            return
        self.waiting.append(request)
        if len(self.waiting) // request.size:
            for each in self.waiting:
                self.reply(Passed(each.id, each.tags))
            self.waiting.clear()

@frozen
class Barrier(System[Gate]): ...
"""


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield tmp_path / "cluster"
    local.stop(tmp_path / "cluster", NODES)


def start(service, nodes):
    for arguments in (("init", "--service", service, "--nodes", nodes, "--unchecked"), ("start",)):
        code, output = run("cluster", *arguments)
        assert code == 0, output


@pytest.fixture
def barrier(cluster, tmp_path, monkeypatch):
    (tmp_path / "barrier_spec.py").write_text(BARRIER)
    start("barrier_spec.py", 1)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delitem(sys.modules, "barrier_spec", raising=False)
    yield importlib.import_module("barrier_spec")
    del sys.modules["barrier_spec"]


def test_requests_overlap_and_each_outcome_is_reported(barrier, cluster):
    def arrive(number):
        return client.request(barrier.Arrive(0, 8, [barrier.Tag(f"é'{number}")]))

    with quorate.connect(cluster, timeout=30) as client:
        with ThreadPoolExecutor(8) as pool:  # no reply comes until all eight are waiting
            replies = [*pool.map(arrive, range(8))]
        assert [(type(x), x.tags) for x in replies] == [
            (barrier.Passed, [barrier.Tag(f"é'{n}")]) for n in range(8)
        ]
        with pytest.raises(quorate.StoreError, match="the handler failed: ZeroDivisionError"):
            client.request(barrier.Arrive(0, 0, []))
        with pytest.raises(quorate.StoreError, match="expected Tag"):
            client.request(barrier.Arrive(0, 1, [5]))
        with pytest.raises(
            quorate.StoreError, match=r"\.Other` is not a request of `Barrier`, which takes Arrive\("
        ):
            client.request(Other())
        with pytest.raises(quorate.StoreUnavailable, match="no reply came") as unanswered:
            client.request(barrier.Arrive(0, 5, []))
    with quorate.connect(cluster, timeout=0.3) as client, pytest.raises(quorate.StoreUnavailable) as refused:
        client.request(barrier.Arrive(0, -1, []))
    assert (unanswered.value.outcome_unknown, refused.value.outcome_unknown) == (True, False)
    assert len(read_state(cluster, "n1")["waiting"]) == 1  # it was not sent again


@dataclass(frozen=True)
class Other:
    pass


def read_state(cluster, node):
    with Client(cluster, node=node) as client:
        return client.persist("GET", "/v1/state").json()["state"]


def test_an_overloaded_node_refuses_at_once_and_recovers():
    class StalledHost:
        """It queues requests, and never takes a step."""

        halted, inputs, metrics = False, [], None
        node = type("Node", (), {"states": {"": None}})
        submit, has_room = inputs.append, lambda self: True

    async def overload():
        gateway = routes.Gateway(StalledHost(), routes.ProtocolService(None), None, concurrent=True)
        waiting = [asyncio.create_task(gateway.call("", n)) for n in range(routes.MAX_REQUESTS)]
        await asyncio.sleep(0)
        with pytest.raises(routes.Refused) as refusal:
            await gateway.call("", "refused")
        assert (refusal.value.done, "overloaded" in refusal.value.why) == (False, True)
        waiting.pop().cancel()
        await asyncio.sleep(0)
        waiting.append(asyncio.create_task(gateway.call("", "admitted")))
        await asyncio.sleep(0)

    asyncio.run(overload())
    assert [input_.event.command for input_ in StalledHost.inputs] == [
        *range(routes.MAX_REQUESTS),
        "admitted",
    ]


def write_all(client, spec, values):
    """Return the replies of the writes that were acknowledged. On a busy machine the leader may change."""

    async def write():
        async with client:
            writes = (client.request(spec.Write(0, value)) for value in values)
            return await asyncio.gather(*writes, return_exceptions=True)

    results = asyncio.run(write())
    assert all(isinstance(x, quorate.StoreUnavailable) for x in results if isinstance(x, Exception))
    return {value: x for value, x in zip(values, results, strict=True) if not isinstance(x, Exception)}


LOGS = [
    pytest.param(raft, "log", lambda reply: reply.index - 1, id="raft"),
    pytest.param(multi_paxos, "accepted", lambda reply: reply.slot, id="multi_paxos"),
]


@pytest.mark.parametrize("nodes", [1, 3])
@pytest.mark.parametrize(("spec", "log", "position"), LOGS)
def test_concurrent_writes_survive_kills(spec, log, position, nodes, cluster):
    start({raft: "reference-raft", multi_paxos: "multi-paxos"}[spec], nodes)
    replies = write_all(quorate.connect_async(cluster, timeout=60), spec, [f"a{n}" for n in range(60)])
    assert run("cluster", "stop", "--kill", *NODES[:nodes])[0] == run("cluster", "start")[0] == 0
    replies |= write_all(quorate.connect_async(cluster, timeout=60), spec, [f"b{n}" for n in range(60)])
    assert len({*map(position, replies.values())}) == len(replies) > 90
    deadline = time.monotonic() + 60
    for node in NODES[:nodes]:
        while True:
            values = dict(enumerate(entry["command"]["value"] for entry in read_state(cluster, node)[log]))
            if all(values.get(position(reply)) == value for value, reply in replies.items()):
                break
            assert time.monotonic() < deadline
