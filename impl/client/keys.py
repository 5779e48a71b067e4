"""Implements `specs.client.updates.Keys` on a `Store`, and encodes the values of those coroutines."""

import json
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from attrs import frozen

from impl.client.errors import StoreError
from specs.client.updates import Vector
from specs.store.operations import Condition, Entry


@frozen
class StoreKeys[T]:
    """Keys with values of one type. The methods block, and never suspend."""

    entry: Callable[[str], Entry | None]
    rewrite: Callable[[Sequence[Condition], Mapping[str, bytes]], bool]
    encode: Callable[[T], bytes]
    decode: Callable[[bytes], T]

    async def read(self, key: str) -> tuple[T | None, int]:
        """Read and decode a key. Raises StoreError if its value has another type."""
        entry = self.entry(key)
        if entry is None:
            return None, 0
        try:
            return self.decode(entry.value), entry.revision
        except ValueError as error:
            raise StoreError(f"not done: {key!r} holds {entry.value[:40]!r}, but {error}") from None

    async def swap(self, key: str, old: T | None, new: T) -> bool:
        """Set a key if it has the value `old`."""
        return self._write_all(
            [Condition(key, 0) if old is None else Condition(key, value=self.encode(old))], new
        )

    async def write(self, key: str, value: T, revision: int) -> bool:
        """Set a key if it is at `revision`."""
        return self._write_all([Condition(key, revision)], value)

    async def write_with_receipt(self, key: str, value: T, revision: int, receipt: str) -> bool:
        """Set a key and create its receipt in one transaction."""
        return self._write_all([Condition(key, revision), Condition(receipt, 0)], value)

    def _write_all(self, conditions: Sequence[Condition], value: T) -> bool:
        return self.rewrite(conditions, {each.key: self.encode(value) for each in conditions})


def encode_integer(number: int) -> bytes:
    """Encode a counter in decimal."""
    return b"%d" % number


def decode_integer(data: bytes) -> int:
    """Accept only what `encode_integer` writes: a swap compares bytes, so it would never match `007`."""
    with suppress(ValueError):
        if encode_integer(int(data)) == data:
            return int(data)
    raise ValueError("a counter must be a decimal integer without padding")


def encode_vector(vector: Vector) -> bytes:
    """Encode a version vector as a JSON object."""
    return json.dumps(vector, sort_keys=True).encode()


def decode_vector(data: bytes) -> Vector:
    """Decode a version vector, or raise ValueError."""
    try:
        vector = json.loads(data)
    except ValueError:
        vector = None
    return require_vector(vector)


def require_vector(vector: Any) -> Vector:
    """Return a copy of a version vector, or raise ValueError if it is not one."""
    if isinstance(vector, Mapping) and all(
        isinstance(site, str) and type(count) is int and count >= 0 for site, count in vector.items()
    ):
        return dict(vector)
    raise ValueError("a version vector must map the names of sites to non-negative integers")
