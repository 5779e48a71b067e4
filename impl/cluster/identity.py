"""Detects nodes that have lost their data (amnesia).

A node that has lost its disk has forgotten its votes and acknowledgements. Under its old name it could help
to form a majority that forgets committed writes. Each node therefore draws a random incarnation id, `born`,
at its first start and stores it with its data. After losing the data it comes back with a new id, and is
refused until `quorate cluster replace` replaces it.

The rules:

- A node makes a peer's id durable before accepting any message from that peer.
- Nodes gossip the ids that they have stored, so they also know nodes that they have not met. A node that
  learns it once had a different id has lost its data, and takes no further step.
- If two incarnations of one name have both participated, each lacks the other's writes. Both are refused.

Any majority that decided something with a node includes other nodes that know its id. The remaining risk is a
node that no reachable node has met yet, which `Identities.unguarded` reports.

Names are never reused here: a replacement for `n2` gets a numeric suffix, as in `n2.4`.

This module is independent of protocols, sockets and disks. `impl.cluster.introductions` connects it to them.
"""

from collections.abc import Collection, Mapping
from typing import Any

from attrs import Factory, evolve, fields, frozen

from impl.codec import Codec, Malformed, unpack_plain
from impl.labels import name_in
from impl.node import Changes, Records

PREFIX = "identity/"
"""Key prefix of this module's records, `identity/<name>`."""
REPLACE = "quorate cluster replace"
CODEC = Codec({})


class DataLost(Malformed):
    """The node `name` has lost its data and must not participate."""

    def __init__(self, name: str, why: str) -> None:
        super().__init__(f"{name} {why}")
        self.name = name
        self.why = why


@frozen
class Identity:
    """What is known about the incarnations of one node."""

    born: tuple[str, ...]  # incarnation ids; more than one means that the node has lost its data
    knows: tuple[str, ...] = ()  # the incarnation ids that the node reports having stored

    def merge(self, other: Identity) -> Identity:
        """Merge two nodes' knowledge of the same node."""
        return Identity(union(self.born, other.born), union(self.knows, other.knows))


def union(some: tuple[str, ...], others: tuple[str, ...]) -> tuple[str, ...]:
    """Return the sorted union of two tuples."""
    return tuple(sorted({*some, *others}))


@frozen
class Introduction:
    """The handshake message in which a node sends its own incarnation id and those that it knows for its peers."""

    name: str
    cluster: str = ""  # the identity of the cluster's authority; empty if there is none
    known: dict[str, Identity] = Factory(dict)
    lost: bool = False  # True if the node knows that it has lost its data

    def packed(self) -> bytes:
        """Encode the introduction."""
        return CODEC.pack(self, Introduction)

    @classmethod
    def read(cls, packed: bytes) -> Introduction:
        """Decode an introduction, ignoring fields added by later versions.

        Raises:
            Malformed: if the bytes are not an introduction.
        """
        data = unpack_plain(packed)
        if not isinstance(data, dict):
            raise Malformed("an introduction expected")
        names = [field.name for field in fields(cls)]
        introduction: Introduction = CODEC.value({name: data[name] for name in names if name in data}, cls)
        if any(not identity.born for identity in introduction.known.values()):
            raise Malformed("the peer handshake lists a node without an incarnation id")
        return introduction


class Identities:
    """One node's knowledge of the incarnations of all nodes, including itself."""

    def __init__(self, me: str, cluster: str, records: Records) -> None:
        """`records` are the identity records from the node's disk."""
        self.me = me
        self.cluster = cluster
        self.known: dict[str, Identity] = {
            key.removeprefix(PREFIX): CODEC.unpack(packed, Identity)
            for key, packed in records.items()
            if key.startswith(PREFIX)
        }
        self.refused: dict[str, str] = {}  # nodes refused since startup, with the reasons

    # -- this node --

    def is_new(self) -> bool:
        """True if the node has no incarnation id: this is its first start, or its data is gone."""
        return self.me not in self.known

    def begin(self, born: str) -> Changes:
        """Set this node's incarnation id. Returns records that must be durable before anything is sent."""
        return self.learn({self.me: Identity((born,))})

    def has_lost_data(self) -> bool:
        """True if this node has learnt that it had an earlier incarnation."""
        return len(self.known[self.me].born) > 1

    def introduction(self, nodes: Collection[str]) -> Introduction:
        """Build this node's introduction. A node that has lost its data shares no identities.

        For former members, which are not in `nodes`, only their own ids are sent. Sending what each of them
        knew would make the size quadratic in the number of nodes that the cluster has ever had.
        """
        if self.has_lost_data():
            return Introduction(self.me, self.cluster, lost=True)
        known = {
            name: identity if name in nodes else Identity(identity.born)
            for name, identity in self.known.items()
        }
        return Introduction(self.me, self.cluster, known)

    # -- others --

    def born(self, name: str) -> str | None:
        """Return a node's incarnation id, or None if the node is unknown or has lost its data."""
        known = self.known.get(name)
        return known.born[0] if known and len(known.born) == 1 else None

    def news(self, introduction: Introduction) -> dict[str, Identity]:
        """Return the new information in an introduction. It must be durable before any message from that peer
        is accepted.

        Raises:
            DataLost: if the peer must be refused, or this node must halt.
            Malformed: if the introduction is inconsistent.
        """
        if "" not in {introduction.cluster, self.cluster} and introduction.cluster != self.cluster:
            raise Malformed(f"{introduction.name} belongs to another cluster")
        name, own_identity = introduction.name, introduction.known.get(self.me)
        if own_identity is not None and own_identity.born != self.known[self.me].born:
            raise self._refusal(self.me)
        if introduction.lost:
            raise self._refusal(name)
        if name not in introduction.known:
            raise Malformed(f"{name} did not send its own identity in the handshake")
        claimed, before = introduction.known[name], self.known.get(name)
        if before is not None and before.born != claimed.born:
            raise self._refusal(name)
        others = {other: identity for other, identity in introduction.known.items() if other != self.me}
        others[name] = evolve(
            claimed, knows=tuple(sorted(born for entry in introduction.known.values() for born in entry.born))
        )
        merged = {
            other: self.known[other].merge(identity) if other in self.known else identity
            for other, identity in others.items()
        }
        self.refused.pop(name, None)
        return {other: identity for other, identity in merged.items() if identity != self.known.get(other)}

    def _refusal(self, name: str) -> DataLost:
        self.refused[name] = f"has lost its data: {REPLACE} {name_in(name)}"
        return DataLost(name, self.refused[name])

    def record_data_loss(self, introduction: Introduction) -> Changes:
        """Record that this node has lost its data, as a peer's introduction has shown.

        Returns the records to write, so that the node still knows after a restart.
        """
        own = self.known[self.me]
        return self.learn({self.me: evolve(own, born=union(own.born, introduction.known[self.me].born))})

    def learn(self, news: Mapping[str, Identity]) -> Changes:
        """Merge new identities. Returns the records to write."""
        self.known = {**self.known, **news}
        return self.records(news)

    @staticmethod
    def records(news: Mapping[str, Identity]) -> Changes:
        """Encode identities as disk records."""
        return {f"{PREFIX}{name}": CODEC.pack(identity, Identity) for name, identity in news.items()}

    def refusal(self, name: str) -> DataLost | None:
        """Return the error that refuses a node if it is known to have lost its data, or else None.

        This can also apply to a node that was admitted earlier.
        """
        known = self.known.get(name)
        return self._refusal(name) if known and len(known.born) > 1 else None

    # -- for operators --

    def unguarded(self, nodes: Collection[str]) -> dict[str, str]:
        """Return the nodes not yet covered by data loss detection, each with the reason.

        Either such a node's own data loss would go undetected, or it would fail to detect a peer's.
        """
        gaps = {}
        for name in nodes:
            known = self.known.get(name)
            if known is None:
                gaps[name] = "has not been seen yet"
            elif name != self.me:
                missing = [
                    other
                    for other in nodes
                    if other in self.known and not {*self.known[other].born} <= {*known.knows}
                ]
                if missing:
                    gaps[name] = f"has not seen {', '.join(map(name_in, missing))} yet"
        return gaps

    def status(self, nodes: Collection[str]) -> dict[str, Any]:
        """Return the nodes that lost their data (`refused`) or are not yet covered by data loss detection
        (`unguarded`).

        The result is for `quorate cluster status`, and is keyed by name rather than by label.
        """
        if self.has_lost_data():
            return {"role": "refused", "refused": {name_in(self.me): self._refusal(self.me).why}}
        problems = {
            "refused": {name: why for name, why in self.refused.items() if name in nodes},
            "unguarded": self.unguarded(nodes),
        }
        return {
            kind: {name_in(label): why for label, why in nodes_by_label.items()}
            for kind, nodes_by_label in problems.items()
            if nodes_by_label
        }
