"""A key-value store with conditional writes and expiry, such as Redis or memcached."""

from typing import Any

from checker.lang import Service


class KeyValueStore(Service):
    """A single server whose methods follow `redis.asyncio.Redis`. Values keep their types; None means no value.

    Keys expire only if the model has an action that lets time pass, one second for each call:

        @action
        def tick(self, s: State) -> None:
            s.store.tick()

    Every second of a time to live multiplies the number of states, so use 1 or 2.
    """

    data: dict[Any, Any] = {}
    ttls: dict[Any, int] = {}  # seconds left; a countdown keeps the state space finite

    async def get(self, name: Any) -> Any:
        """Return the value of a key, or None."""
        return self.data.get(name)

    async def exists(self, name: Any) -> int:
        """Return 1 if the key has a value, and 0 otherwise."""
        return 1 if name in self.data else 0

    async def set(
        self,
        name: Any,
        value: Any,
        ex: int | None = None,
        px: int | None = None,
        nx: bool = False,
        xx: bool = False,
    ) -> bool | None:
        """Write a key and return True, or return None if it exists (with `nx`) or is missing (with `xx`).

        The key expires after `ex` seconds, or after `px` milliseconds rounded up to seconds, or else never.
        """
        if (nx and name in self.data) or (xx and name not in self.data):
            return None
        self._write(name, value, ex if px is None else (px + 999) // 1000)
        return True

    async def delete(self, name: Any) -> int:
        """Remove a key. Return 1 if it existed, and 0 otherwise."""
        existed = name in self.data
        self.evict(name)
        return 1 if existed else 0

    async def incr(self, name: Any, amount: int = 1) -> int:
        """Add to a number, which starts at 0, and return the sum. The time to live stays."""
        total: int = self.data.get(name, 0) + amount
        self.data[name] = total
        return total

    async def expire(self, name: Any, time: int) -> bool:
        """Let a key expire after `time` seconds. Return False if it is missing."""
        if name not in self.data:
            return False
        self._write(name, self.data[name], time)
        return True

    async def compare_and_set(self, name: Any, expected: Any, value: Any, ex: int | None = None) -> bool:
        """Like `set`, but only if the key has the value `expected`. Return True if it was written."""
        if self.data.get(name) != expected:
            return False
        self._write(name, value, ex)
        return True

    async def compare_and_delete(self, name: Any, expected: Any) -> bool:
        """Remove a key if it has the value `expected`. Return True if it was removed."""
        if name not in self.data or self.data[name] != expected:
            return False
        self.evict(name)
        return True

    def tick(self) -> None:
        """For an action: let one second pass."""
        self.data = {name: value for name, value in self.data.items() if self.ttls.get(name) != 1}
        self.ttls = {name: ttl - 1 for name, ttl in self.ttls.items() if ttl > 1}

    def evict(self, name: Any) -> None:
        """For an action: drop a key, as a cache does when its memory is full."""
        self.data.pop(name, None)
        self.ttls.pop(name, None)

    def _write(self, name: Any, value: Any, ttl: int | None) -> None:
        self.evict(name)
        if ttl is None:
            self.data[name] = value
        elif ttl > 0:
            self.data[name] = value
            self.ttls[name] = ttl
