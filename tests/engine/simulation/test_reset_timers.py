"""A timeout that a leader's messages keep resetting does not fire in an ending, even if it would change no state."""

from dataclasses import dataclass

from quorate import Goal, Role, System, frozen, on_message, on_timer

from checker.checking.plan.simulation import Simulation
from checker.engine.search.options import CheckOptions


@dataclass(frozen=True)
class Beat: ...


@dataclass(frozen=True)
class Doubt: ...


@dataclass(frozen=True)
class Ack: ...


class Leader(Role, count=1):
    acks: int = 0

    def start(self):
        self.set_timer("beat")

    @on_timer
    def beat(self):
        self.set_timer("beat")
        self.broadcast(Beat())

    @on_message
    def ack(self, m: Ack):
        self.acks = min(self.acks + 1, 9)

    @on_message
    def doubt(self, m: Doubt):
        self.acks = 0


class Follower(Role):
    def start(self):
        self.set_timer("suspect")

    @on_message
    def beat(self, m: Beat):
        self.set_timer("suspect")
        self.send(self.one(Leader), Ack())

    @on_timer
    def suspect(self):
        self.set_timer("suspect")
        self.send(self.one(Leader), Doubt())


@frozen
class Trust(System[Leader | Follower]):
    nodes: int = 2
    is_trusted = Goal.reaches(
        lambda w, _: any(getattr(x, "acks", 0) == 9 for x in w.nodes.values()), connected="all"
    )


def test_a_timeout_that_messages_reset_is_no_heartbeat():
    simulation = Simulation(Trust(), (), {"is_trusted": Trust.is_trusted}, CheckOptions(), ())
    assert simulation.run(300) is None
    assert simulation.list_goal_results()[0].holds
