"""Mistakes in `reference-quorum-register`. Each variant changes one thing."""

from quorate import NodeId, System, frozen

from specs.reference.quorum_register import (
    Ack,
    Answer,
    Done,
    Propagate,
    Read,
    ReferenceQuorumRegister,
    Replica,
    Write,
)


class HastyReplica(Replica):
    def end_query(self, request: Read | Write) -> None:
        if isinstance(request, Read):
            self.finish(Done(self.newest[1]))
        else:
            super().end_query(request)


@frozen
class ReferenceQuorumRegisterSkipsWriteBack(ReferenceQuorumRegister, System[HastyReplica]):
    """Broken: a read returns without writing back, so a later read can return an older value."""

    crashes: int = 0
    requests: int = 3
    largest_int: int = 1


class ObedientReplica(Replica):
    def store(self, m: Propagate, sender: NodeId) -> None:
        self.tag = m.tag
        self.send(sender, Ack(m.operation))


@frozen
class ReferenceQuorumRegisterStoresAnyTag(ReferenceQuorumRegister, System[ObedientReplica]):
    """Broken: a replica stores whatever arrives last, so a delayed message undoes a newer write."""


class UnversionedReplica(Replica):
    def count_answer(self, m: Answer, sender: NodeId) -> None:
        is_reading = isinstance(self.request, Read) and self.chosen is None and m.operation == self.operation
        if is_reading and m.tag[1] != self.newest[1]:
            self.finish(Done(m.tag[1]))
        else:
            super().count_answer(m, sender)


@frozen
class ReferenceQuorumRegisterIgnoresVersions(ReferenceQuorumRegister, System[UnversionedReplica]):
    """Broken: a read takes a value that differs from its own for the new one, although it may be the old one."""

    nodes: int = 2  # so that a majority is all replicas
    requests: int = 3
    largest_int: int = 1
