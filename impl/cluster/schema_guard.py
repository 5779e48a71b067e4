"""Refuses a database or a peer whose types or constants differ from this node's (`impl.schema`)."""

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, Any

from impl.codec import Codec, Malformed, unpack_plain
from impl.network.peers import Guard
from impl.schema import Schema, find_difference
from impl.storage import archive
from impl.storage.disk import DiskError, SQLiteDisk

if TYPE_CHECKING:
    from impl.services.generic.evolution import Evolution

KEY = "schema"
"""The key of the schema, both in the database and in an introduction."""
CODEC = Codec({})
FACTS = dict[str, str]


def read_facts(records: Mapping[str, bytes]) -> dict[str, str]:
    """Return the schema's `stored` facts among the records of a database; none if it has no schema."""
    return CODEC.unpack(records[KEY], FACTS) if KEY in records else {}


def check_database(disk: SQLiteDisk, schema: Schema, earlier: Schema | None = None) -> None:
    """Check that the stored states were written with this schema. A database without states adopts it.

    A database with the schema `earlier` adopts it too, so this version must be able to read its states.

    Raises:
        DiskError: if the states were written with any other schema.
    """
    written = read_facts(disk.find(KEY))
    if difference := find_difference(schema.stored, written, "in the spec", "in the database"):
        if disk.find(archive.PREFIX) and not (earlier and earlier.stored == written):
            raise DiskError(
                f"{disk.path} was written with other types or constants: {difference}. "
                "Restore the spec, or create a new cluster."
            )
        disk.write({KEY: CODEC.pack(schema.stored, FACTS)})


class SchemaGuard:
    """A `Guard` that compares schemas before it passes an introduction to another guard."""

    def __init__(
        self,
        inner: Guard,
        schema: Schema,
        me: str,
        evolution: Evolution | None = None,
        tick: float | None = None,
    ) -> None:
        """`tick` is given if any timer has a duration."""
        self._evolution, self._tick = evolution, tick
        self._peers: dict[str, dict[str, str]] = {}  # the facts of those that were admitted
        self._inner = inner
        self._facts = schema.shared
        self._me = me
        self._mismatches: dict[str, str] = {}  # the reason for each refused peer

    def introduction(self, nodes: Collection[str]) -> bytes:
        """Return the other guard's introduction, with the schema added."""
        return CODEC.pack(
            {**unpack_plain(self._inner.introduction(nodes)), KEY: self._facts, "tick": self._tick}, Any
        )

    async def meet(self, name: str, introduction: bytes) -> bool:
        """Check a peer's introduction. Returns True if it contained anything new.

        Raises:
            Malformed: if the peer must be refused.
        """
        data = unpack_plain(introduction)
        facts = CODEC.value(data.get(KEY, {}) if isinstance(data, dict) else {}, FACTS)
        here, there, tick = f"on {self._me}", f"on {name}", data.get("tick") if facts else None
        difference = find_difference(facts, self._facts, there, here)
        if difference and self._evolution:
            difference = self._evolution.compare_peer(facts, here, there)
        if tick and self._tick and tick != self._tick:
            difference = f"`tick` is {tick} {there}, but {self._tick} {here}"
        if difference:
            self._mismatches[name] = f"runs another spec than {self._me}: {difference}"
            raise Malformed(f"{name} {self._mismatches[name]}")
        self._mismatches.pop(name, None)
        self._peers[name] = facts
        return await self._inner.meet(name, introduction)

    def translate(self, name: str, frame: bytes) -> bytes | None:
        """Return a peer's message as this node's version of the spec encodes it, or None to drop it."""
        return self._evolution.translate(self._peers[name], frame) if self._evolution else frame

    def status(self, nodes: Collection[str]) -> dict[str, Any]:
        """Return the other guard's status, and under `mismatched` the peers that have another schema."""
        status = self._inner.status(nodes)
        return status | {"mismatched": dict(self._mismatches)} if self._mismatches else status

    def check(self, name: str) -> None:
        """Check that a peer's messages may still be accepted."""
        self._inner.check(name)
