"""Users of the causal store and of registers with failover, in simulated time.

They use the operations of `impl.services.store`, and write histories in the same form.
"""

from __future__ import annotations

from random import Random
from typing import Any, cast

from impl.services.store import operations as op
from impl.services.store.simulated import StoreUser
from impl.simulation.cluster import Host
from impl.simulation.services import Served
from specs.availability import failover_server as failover
from specs.consistency import causal_replica as causal

KEYS = "xy"


class Neighbour(StoreUser):
    """A user of the causal store who always asks the same replica: causality holds for the answers of one replica."""

    model = "causal"

    @classmethod
    def drawn(cls, chance: Random) -> op.Operation:
        """Reads, writes of unique values, and deletions."""
        key = chance.choice(KEYS)
        operations: list[op.Operation] = [
            op.Get(key),
            op.Get(key),
            op.Put(key, b"%d" % chance.getrandbits(48)),
            op.Put(key, b"%d" % chance.getrandbits(48)),
            op.Delete(key),
        ]
        return chance.choice(operations)

    def hosts(self) -> list[Host]:
        """The replica of this user."""
        hosts = [*self.cluster.hosts.values()]
        return [hosts[self.name % len(hosts)]]

    def command(self, host: Host) -> tuple[str, causal.Command]:
        """The operation as a command of the protocol."""
        operation: Any = self.left[0]
        match operation:
            case op.Put(key, value):
                return "", causal.Write(cast(Any, key), cast(Any, value))
            case op.Delete(key):
                return "", causal.Write(cast(Any, key), None)
            case _:
                return "", causal.Read(operation.key)

    def learn(self, answer: causal.Answer) -> None:
        """The answer in the form of the store."""
        self.end(told(self.left[0], answer.value))


class Caller(StoreUser):
    """A user of registers, who asks one node after another until it finds the primary."""

    drawn = Neighbour.drawn

    def command(self, host: Host) -> tuple[str, failover.Command]:
        """The operation as a command of the protocol; each key is a register of its own."""
        match self.left[0]:
            case op.Put(key, value):
                return key, failover.Keep(cast(Any, value))
            case op.Delete(key):
                return key, failover.Keep(cast(Any, None))
            case op.Get(key):
                return key, failover.Read()
        raise ValueError(f"nobody asks a register for {self.left[0]}")

    def learn(self, answer: failover.Copy) -> None:
        """The answer in the form of the store."""
        self.end(told(self.left[0], answer.value))


def told(operation: op.Operation, value: Any) -> op.Answer:
    """An answer in the form of the store, without a real revision."""
    if isinstance(operation, op.Put | op.Delete):
        return op.Written(0)
    return op.Missing() if value is None else op.Entry(value, 0)


def causal_store() -> Served:
    """The causal store, in a simulation."""
    return Served("causal-store", Neighbour)


def registers() -> Served:
    """Registers with failover, in a simulation."""
    return Served("failover", Caller)
