"""Simulated clients of the causal store and of the failover registers.

They use the operations of `impl.services.store` and record histories in the same format.
"""

from __future__ import annotations

from random import Random
from typing import Any, cast

from impl.services.store.simulated import StoreUser
from impl.simulation.cluster import Host
from impl.simulation.services import ServiceSubject
from specs.availability import failover_server as failover
from specs.consistency import causal_replica as causal
from specs.store import operations as op

KEYS = "xy"


class CausalUser(StoreUser):
    """A causal store client that sticks to one replica, since causal consistency holds per replica."""

    model = "causal"

    @classmethod
    def drawn(cls, rng: Random) -> op.Operation:
        """Generate a random read, write of a unique value, or deletion."""
        key = rng.choice(KEYS)
        operations: list[op.Operation] = [
            op.Get(key),
            op.Get(key),
            op.Put(key, b"%d" % rng.getrandbits(48)),
            op.Put(key, b"%d" % rng.getrandbits(48)),
            op.Delete(key),
        ]
        return rng.choice(operations)

    def hosts(self) -> list[Host]:
        """Return the one replica that this client uses."""
        hosts = [*self.cluster.hosts.values()]
        return [hosts[self.name % len(hosts)]]

    def command(self, host: Host) -> tuple[str, causal.Command]:
        """Translate the next operation into a protocol command."""
        operation: Any = self.left[0]
        match operation:
            case op.Put(key, value):
                return "", causal.Write(cast(Any, key), cast(Any, value))
            case op.Delete(key):
                return "", causal.Write(cast(Any, key), None)
            case _:
                return "", causal.Read(operation.key)

    def learn(self, answer: causal.Answer) -> None:
        """Record the reply in the store's format."""
        self.end(to_store_answer(self.left[0], answer.value))


class RegisterUser(StoreUser):
    """A register client that tries nodes until it finds the primary."""

    @classmethod
    def drawn(cls, rng: Random) -> op.Operation:
        """Generate the same operations as a client of the causal store."""
        return CausalUser.drawn(rng)

    def command(self, host: Host) -> tuple[str, failover.Command]:
        """Translate the next operation into a protocol command. Each key is a separate register."""
        match self.left[0]:
            case op.Put(key, value):
                return key, failover.Keep(cast(Any, value))
            case op.Delete(key):
                return key, failover.Keep(cast(Any, None))
            case op.Get(key):
                return key, failover.Read()
        raise ValueError(f"a register does not support {self.left[0]}")

    def learn(self, answer: failover.Copy) -> None:
        """Record the reply in the store's format."""
        self.end(to_store_answer(self.left[0], answer.value))


def to_store_answer(operation: op.Operation, value: Any) -> op.Answer:
    """Convert a reply to the store's format, with revision 0."""
    if isinstance(operation, op.Put | op.Delete):
        return op.Written(0)
    return op.Missing() if value is None else op.Entry(value, 0)


def causal_store() -> ServiceSubject:
    """Return the simulation of the causal store."""
    return ServiceSubject("causal-store", CausalUser)


def registers() -> ServiceSubject:
    """Return the simulation of the failover registers."""
    return ServiceSubject("failover", RegisterUser)
