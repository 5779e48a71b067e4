"""A key-value store with conditional writes and expiry, such as Redis or memcached."""

from typing import Any

from quorate import Service, choose

from checker.lang.processes import reject_call


class ResponseError(Exception):
    """The store rejected a command, as Redis or its client would. The command had no effect."""


class KeyValueStore(Service):
    """A single server whose methods follow `redis.asyncio.Redis`. Values keep their types; None means no value.

    Keys expire only if the model has an action that lets time pass:

        @action
        def tick(self, s: State) -> None:
            s.store.tick()

    A key's seconds count from the moment of its write, so keys are out of phase, and a tick advances the time to
    the next moment at which some key completes a second. Only the order of the phases matters, as in the regions
    of Alur and Dill, "A theory of timed automata", 1994. Under plain asyncio, all keys are in phase.

    Every second of a time to live multiplies the number of states, so use 1 or 2.
    """

    data: dict[Any, Any] = {}
    ttls: dict[Any, int] = {}  # seconds left; a countdown keeps the state space finite
    phases: dict[Any, int] = {}  # the number of ticks that pass before a key counts down again, unless 0
    fractions: dict[Any, int] = {}  # the milliseconds of a first second that `px` has shortened

    __quorate_internals__ = ("phases", "fractions")  # the explorer leaves them out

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

        The key expires after `ex` seconds, or after `px` milliseconds, or else never. Raises ResponseError if
        the value is None, the time is not positive, or two options exclude each other, and TypeError if the time
        is not a whole number.
        """
        if not _is_duration(ex) or not _is_duration(px):
            reject_call(
                "`ex` and `px` are whole numbers: write px=500 for half a second, and pass `nx` by name"
            )
        if value is None:
            raise ResponseError("None is not a value: delete the key, or store a placeholder")
        if (nx and xx) or (ex is not None and px is not None):
            raise ResponseError("syntax error: pass only one of nx and xx, and only one of ex and px")
        if (ex is not None and ex <= 0) or (px is not None and px <= 0):
            raise ResponseError("invalid expire time: pass a positive number, or None")
        if (nx and name in self.data) or (xx and name not in self.data):
            return None
        self._write(name, value, ex if px is None else (px + 999) // 1000)
        if ex or px:
            self._choose_phase(name, 0 if px is None else px % 1000)
        return True

    async def delete(self, name: Any) -> int:
        """Remove a key. Return 1 if it existed, and 0 otherwise."""
        existed = name in self.data
        self.evict(name)
        return 1 if existed else 0

    async def incr(self, name: Any, amount: int = 1) -> int:
        """Add to a number, which starts at 0, and return the sum. The time to live stays.

        Raises ResponseError unless the value is an integer, or a string that spells one.
        """
        value = self.data.get(name, 0)
        if not _is_integer(value):
            raise ResponseError("value is not an integer")
        total: int = _to_integer(value) + amount
        self.data[name] = total
        return total

    async def expire(self, name: Any, time: int) -> bool:
        """Let a key expire after `time` seconds, or at once if that is not positive. Return False if it is missing."""
        if not _is_duration(time):
            reject_call("`expire` takes a key, and then a whole number of seconds")
        if name not in self.data:
            return False
        self._write(name, self.data[name], time)
        if time > 0:
            self._choose_phase(name, 0)
        return True

    async def compare_and_set(self, name: Any, expected: Any, value: Any, ex: int | None = None) -> bool:
        """Like `set`, but only if the key has the value `expected`. Return True if it was written.

        None stands for a missing key, so writing it removes the key.
        """
        if not _is_duration(ex):
            reject_call("`ex` is a whole number of seconds")
        if self.data.get(name) != expected:
            return False
        if ex is not None and ex <= 0:
            raise ResponseError("invalid expire time: pass a positive number, or None")
        if value is None:
            self.evict(name)
            return True
        self._write(name, value, ex)
        if ex:
            self._choose_phase(name, 0)
        return True

    async def compare_and_delete(self, name: Any, expected: Any) -> bool:
        """Remove a key if it has the value `expected`. Return True if it was removed."""
        if name not in self.data or self.data[name] != expected:
            return False
        self.evict(name)
        return True

    def tick(self, together: bool = False) -> None:
        """For an action: let up to one second pass, or with `together` exactly one for every key."""
        if not isinstance(together, bool) and together not in (0, 1):  # type: ignore[unreachable]
            reject_call("`tick` takes no number of seconds: call it once for each")
        last = max(self.phases.values(), default=0)
        left = {
            name: ttl - 1 if together or name not in self.phases else ttl for name, ttl in self.ttls.items()
        }
        self.data = {name: value for name, value in self.data.items() if left.get(name) != 0}
        self.ttls = {name: ttl for name, ttl in left.items() if ttl > 0}
        self.fractions = {
            name: ms for name, ms in self.fractions.items() if name in self.phases and not together
        }
        turn = 0 if together else 1
        self._rank({name: (self.phases.get(name, 0) - turn) % (last + 1) for name in self.ttls})

    def evict(self, name: Any) -> None:
        """For an action: drop a key, as a cache does when its memory is full."""
        self.data.pop(name, None)
        self.ttls.pop(name, None)
        self.fractions.pop(name, None)
        if self.phases:
            self._rank({other: self.phases.get(other, 0) for other in self.ttls})

    def _write(self, name: Any, value: Any, ttl: int | None) -> None:
        self.evict(name)
        if ttl is None:
            self.data[name] = value
        elif ttl > 0:
            self.data[name] = value
            self.ttls[name] = ttl

    def _choose_phase(self, name: Any, fraction: int) -> None:
        """Place a new countdown among the others: at an even position in phase with some, at an odd one between.

        Its first second ends no earlier than any that has already begun and is no longer.
        """
        if len(self.ttls) > 1:
            last = 2 * max(self.phases.values(), default=0)
            first = last
            if fraction > 0:
                first = max(
                    (2 * self.phases.get(key, 0) for key, ms in self.fractions.items() if ms <= fraction),
                    default=-1,
                )
            position = choose(range(first, last + 2), default=last)
            self._rank({key: position if key == name else 2 * self.phases.get(key, 0) for key in self.ttls})
        if fraction > 0:
            self.fractions[name] = fraction

    def _rank(self, positions: dict[Any, int]) -> None:
        """Number the phases without gaps, so that equal orders are equal states."""
        self.phases = {
            name: len({other for other in positions.values() if other < position})
            for name, position in positions.items()
            if any(other < position for other in positions.values())
        }


def _is_duration(value: Any) -> bool:
    """True for None and for a whole number. A countdown from 0.5 would skip 0, so its key would never expire."""
    if isinstance(value, float):
        return value.is_integer()
    return value is None or (isinstance(value, int) and not isinstance(value, bool))


def _is_integer(value: Any) -> bool:
    if isinstance(value, str):
        return value.removeprefix("-").isdigit() and str(int(value)) == value
    return isinstance(value, int)


def _to_integer(value: Any) -> Any:
    return int(value) if isinstance(value, str) else value
