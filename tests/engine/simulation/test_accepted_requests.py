"""`Goal.answers(all_accepted=True)` notices an old request that a new one would hide."""

from dataclasses import dataclass

import pytest
from quorate import BaseNode, Goal, NodeId, RequestId, System, frozen, on_message, on_request, on_timer

from tests.checking.small_budgets import lower_budgets, skip_larger_searches
from tests.one_search import check


@dataclass(frozen=True)
class Call:
    id: RequestId[int]


@dataclass(frozen=True)
class Ping:
    id: int


@dataclass(frozen=True)
class Pong:
    id: int


class Forgetful(BaseNode, replies=Call):
    """Sends one query to a peer for each request."""

    waiting: set[int] = set()

    @on_request
    def call(self, request: Call):
        self.waiting.add(request.id)
        self.broadcast(Ping(request.id))

    @on_message
    def ping(self, m: Ping, sender: NodeId):
        self.send(sender, Pong(m.id))

    @on_message
    def pong(self, m: Pong):
        if m.id in self.waiting:
            self.waiting.remove(m.id)
            self.reply(Call(m.id))


class Persistent(Forgetful):
    def start(self):
        self.set_timer("resend")

    @on_timer
    def resend(self):
        self.set_timer("resend")
        if self.waiting:
            self.broadcast(Ping(min(self.waiting)))


@pytest.mark.parametrize(
    ("node", "all_accepted", "holds"),
    [(Forgetful, False, True), (Forgetful, True, False), (Persistent, True, True)],
)
def test_an_accepted_request_must_be_answered_unless_its_node_crashes(node, all_accepted, holds, monkeypatch):
    lower_budgets(monkeypatch)
    skip_larger_searches(monkeypatch)

    @frozen
    class Calls(System[node]):
        nodes: int = 2
        lossy: bool = True
        crashes: int = 1
        max_in_flight: int = 1
        serves = Goal.answers(all_accepted=all_accepted, connected="all")

    result = check(Calls(), larger_bounds=["requests"], deadlock=False)
    assert result.holds == holds
    assert holds or "never answers the request Call(" in result.violated[0].why[0]
    assert (
        holds or f"no faults after step {result.violated[0].trace.faults_stop}," in result.violated[0].why[0]
    )
