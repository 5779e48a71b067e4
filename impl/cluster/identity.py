"""Whether the node behind a name still has its memory.

A node that has lost its disk has forgotten what it promised.  Under its old name it could help to form a majority that
forgets too.  So a node draws a random text at its first start, `born`, and keeps it with its data.  A node that has lost the
data comes with another `born`, and is refused until `quorate cluster replace` puts a new node in its place.

The rules:

- Before a node hears the first message of another one, it writes to its own disk which `born` that one has.
- Nodes tell each other what they have written, so they also know nodes that they have not met.  A node that hears that it had
  another `born` has lost its memory, and takes no further step.
- If two memories under one name have taken part, each of them lacks the promises of the other.  Both are refused.

A majority that has decided something with a node includes others that know its `born`.  What is left is a node that no other
reachable node has met yet: `Identities.unguarded` names it.

No two nodes ever have the same name here.  A node that takes the place of `n2` has a number after it, as in `n2.4`.

This module knows no protocol, no socket and no disk.  `impl.cluster.introductions` connects it to them.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from attrs import Factory, evolve, fields, frozen

from impl.codec import Codec, Malformed, unpacked
from impl.labels import name_in
from impl.node import Changes, Records

PREFIX = "identity/"
"""The records of this module: `identity/<name>`.  Released versions leave them alone."""
REPLACE = "quorate cluster replace"
CODEC = Codec({})


class Forgotten(Malformed):
    """A node must not take part, since it lacks what it has promised.  `name` is the node."""

    def __init__(self, name: str, why: str) -> None:
        super().__init__(f"{name} {why}")
        self.name = name
        self.why = why


@frozen
class Identity:
    """The node behind a name, as far as it is known."""

    born: tuple[str, ...]  # the memories that have taken part: one, unless the node has lost one
    knows: tuple[str, ...] = ()  # every `born` that it has on its disk, as it says itself

    def joined(self, other: Identity) -> Identity:
        """What two nodes know together."""
        return Identity(union(self.born, other.born), union(self.knows, other.knows))


def union(some: tuple[str, ...], others: tuple[str, ...]) -> tuple[str, ...]:
    """The texts of both, each once."""
    return tuple(sorted({*some, *others}))


@frozen
class Introduction:
    """What a node says of itself and of the others before its first message."""

    name: str
    cluster: str = ""  # the identity of the cluster's authority; empty if there is none
    known: dict[str, Identity] = Factory(dict)
    lost: bool = False  # whether the node knows that it has lost its memory

    def packed(self) -> bytes:
        """The introduction as bytes."""
        return CODEC.pack(self, Introduction)

    @classmethod
    def read(cls, packed: bytes) -> Introduction:
        """The introduction in some bytes.  Later versions may add fields.

        Raises:
            Malformed: if these are no introduction.
        """
        found = unpacked(packed)
        if not isinstance(found, dict):
            raise Malformed("an introduction expected")
        names = [field.name for field in fields(cls)]
        told: Introduction = CODEC.value({name: found[name] for name in names if name in found}, cls)
        if any(not identity.born for identity in told.known.values()):
            raise Malformed("an introduction names a node without a memory")
        return told


class Identities:
    """What one node knows of the memories of all nodes, itself included."""

    def __init__(self, me: str, cluster: str, records: Records) -> None:
        """`records` are those of its disk."""
        self.me = me
        self.cluster = cluster
        self.known: dict[str, Identity] = {
            key.removeprefix(PREFIX): CODEC.unpack(packed, Identity)
            for key, packed in records.items()
            if key.startswith(PREFIX)
        }
        self.refused: dict[str, str] = {}  # since this node has started: names, and why

    # -- this node --

    def is_new(self) -> bool:
        """Whether the node starts for the first time, or has lost its memory."""
        return self.me not in self.known

    def begin(self, born: str) -> Changes:
        """The node gets its `born`.  Returns the records, which have to be on the disk before anything is sent."""
        return self.learn({self.me: Identity((born,))})

    def has_lost_memory(self) -> bool:
        """Whether this node has heard that it had another memory."""
        return len(self.known[self.me].born) > 1

    def introduction(self, nodes: Collection[str]) -> Introduction:
        """What this node tells others.  If it has lost its memory, nothing that they could take over.

        It tells whom a node knows only of the present `nodes`.  Otherwise the size would be the square of the number of all former nodes.
        """
        if self.has_lost_memory():
            return Introduction(self.me, self.cluster, lost=True)
        known = {name: one if name in nodes else Identity(one.born) for name, one in self.known.items()}
        return Introduction(self.me, self.cluster, known)

    # -- others --

    def born(self, name: str) -> str | None:
        """The `born` that belongs to a name; None if the node was not met, or has lost its memory."""
        known = self.known.get(name)
        return known.born[0] if known and len(known.born) == 1 else None

    def news(self, told: Introduction) -> dict[str, Identity]:
        """What an introduction adds to what is known.  It has to be on the disk before a message of that node is heard.

        Raises:
            Forgotten: if that node must not be heard, or if this one has to stop.
            Malformed: if the introduction makes no sense.
        """
        if "" not in {told.cluster, self.cluster} and told.cluster != self.cluster:
            raise Malformed(f"{told.name} belongs to another cluster")
        name, me = told.name, told.known.get(self.me)
        if me is not None and me.born != self.known[self.me].born:
            raise self._refusal(self.me)
        if told.lost:
            raise self._refusal(name)
        if name not in told.known:
            raise Malformed(f"{name} does not say who it is")
        theirs, before = told.known[name], self.known.get(name)
        if before is not None and before.born != theirs.born:
            raise self._refusal(name)
        others = {other: identity for other, identity in told.known.items() if other != self.me}
        others[name] = evolve(theirs, knows=tuple(sorted(b for one in told.known.values() for b in one.born)))
        joined = {
            other: self.known[other].joined(identity) if other in self.known else identity
            for other, identity in others.items()
        }
        self.refused.pop(name, None)
        return {other: identity for other, identity in joined.items() if identity != self.known.get(other)}

    def _refusal(self, name: str) -> Forgotten:
        self.refused[name] = f"has lost its memory: {REPLACE} {name_in(name)}"
        return Forgotten(name, self.refused[name])

    def lose(self, told: Introduction) -> Changes:
        """This node has lost its memory, as an introduction shows.  Returns the records, so that it also knows after a restart."""
        mine = self.known[self.me]
        return self.learn({self.me: evolve(mine, born=union(mine.born, told.known[self.me].born))})

    def learn(self, news: Mapping[str, Identity]) -> Changes:
        """Take over what is news.  Returns the records for the disk."""
        self.known = {**self.known, **news}
        return self.records(news)

    @staticmethod
    def records(news: Mapping[str, Identity]) -> Changes:
        """What is news as records."""
        return {f"{PREFIX}{name}": CODEC.pack(identity, Identity) for name, identity in news.items()}

    def refusal(self, name: str) -> Forgotten | None:
        """Why a node must not be heard any more, though it was accepted: another one has met an earlier memory of it."""
        known = self.known.get(name)
        return self._refusal(name) if known and len(known.born) > 1 else None

    # -- for operators --

    def unguarded(self, nodes: Collection[str]) -> dict[str, str]:
        """The nodes of a cluster that could lose their disks unnoticed, or would not notice it of others, and why."""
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
        """What `quorate cluster status` shows of the nodes of a cluster, if there is anything: by names, not by labels."""
        if self.has_lost_memory():
            return {"role": "refused", "refused": {name_in(self.me): self._refusal(self.me).why}}
        found = {
            "refused": {name: why for name, why in self.refused.items() if name in nodes},
            "unguarded": self.unguarded(nodes),
        }
        return {
            kind: {name_in(label): why for label, why in some.items()} for kind, some in found.items() if some
        }
