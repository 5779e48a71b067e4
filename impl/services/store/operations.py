"""The operations of the store, and their answers.

Every write gets a *revision*: a number that grows with each write to the store, and is never used twice.  The
revision of an entry is that of the last write to it.  So a client that knows the revision can tell whether somebody
else has written since.
"""

from __future__ import annotations

from checker.lang import frozen
from impl.tables import Table

# -- operations -----------------------------------------------------------------------------------


@frozen
class Get:
    """The value under a key."""

    key: str


@frozen
class List:
    """All entries at one moment."""


@frozen
class Put:
    """Store a value; with `revision`, only if the entry still has that revision (0: if the entry does not exist)."""

    key: str
    value: bytes
    revision: int | None = None


@frozen
class Swap:
    """Compare and swap: store `new` if the value is `old`; None stands for no entry."""

    key: str
    old: bytes | None
    new: bytes | None


@frozen
class Delete:
    """Delete an entry; with `revision`, only if it still has that revision."""

    key: str
    revision: int | None = None


@frozen
class Add:
    """Add to a counter, which begins at 0.  To add 0 is to read it."""

    counter: str
    amount: int


@frozen
class Acquire:
    """Request a lock for some milliseconds.  The holder extends its lease with the same request."""

    lock: str
    owner: str
    lease_ms: int


@frozen
class Release:
    """Release a lock.  With the token of an earlier lease this has no effect."""

    lock: str
    token: int


@frozen
class Open:
    """Open a session, in which a repeated request has its effect once."""


@frozen
class Condition:
    """A key has this revision (0: it does not exist), and this value; with neither, it exists."""

    key: str
    revision: int | None = None
    value: bytes | None = None


@frozen
class Write:
    """Store a value, or delete the key, if the value is None.  With `lease_ms`, the key expires after so many milliseconds."""

    key: str
    value: bytes | None
    lease_ms: int = 0


@frozen
class Transact:
    """If all conditions hold, do all writes, with one revision.  In any case, read some keys as they were before the writes."""

    conditions: tuple[Condition, ...]
    writes: tuple[Write, ...]
    reads: tuple[str, ...] = ()


Operation = Get | List | Put | Swap | Delete | Add | Acquire | Release | Open | Transact


@frozen
class Request:
    """An operation, with the data that show whether it was done before."""

    operation: Operation
    read_ms: int  # the clock of the node that received it
    session: int = 0  # 0: none
    serial: int = 0  # counts the requests of a session
    clock: int = 0  # which clock that was: each starts at a random number
    digest: bytes = b""  # of the operation, in a session: two operations with one number are a mistake


# -- answers --------------------------------------------------------------------------------------


@frozen
class Entry:
    """The value of a key, and the revision of its last write."""

    value: bytes
    revision: int


@frozen
class Everything:
    """All entries.  The node that received the request selects the wanted ones, so the others have no work with it."""

    entries: Table[str, Entry]
    revision: int = 0  # of the store


@frozen
class Missing:
    """The key does not exist."""


@frozen
class Written:
    """The write is done, with this revision."""

    revision: int


@frozen
class Full:
    """The store is full.  Nothing was done."""

    limit: int  # bytes of the whole store


@frozen
class Conflict:
    """Nothing was done, since the entry has this revision, and not the expected one (0: it does not exist)."""

    revision: int


@frozen
class Count:
    """The value of a counter after an addition."""

    value: int


@frozen
class TooLarge:
    """The sum would be too large for a counter.  Nothing was done."""


@frozen
class Granted:
    """The lock is granted.  The token grows with each lease: send it with every write to the locked resource."""

    token: int
    lease_ms: int


@frozen
class Held:
    """Another owner has the lock, for at most this time."""

    owner: str
    left_ms: int


@frozen
class Released:
    """Whether the lock was released; False if the lease had ended before."""

    released: bool


@frozen
class Opened:
    """A session, whose requests count from 1."""

    session: int


@frozen
class Expired:
    """The session is unknown, or was forgotten.  Nothing was done now; an earlier attempt may have been done."""


@frozen
class Passed:
    """The session has had later requests.  Nothing was done now; an earlier attempt may have been done."""

    latest: int  # the number of its last request


@frozen
class Mistaken:
    """The last request of the session had the same number and another operation.  Nothing was done."""


Found = tuple[Entry | None, ...]
"""The entries of some keys, in the order of the keys."""


@frozen
class Committed:
    """All writes of a transaction are done, with this revision.  Without writes, it is the revision of the store."""

    revision: int
    found: Found


@frozen
class Unmet:
    """Nothing was done, since some conditions of a transaction do not hold."""

    failed: tuple[tuple[int, int], ...]  # the place of each of these conditions, and the revision of its key
    found: Found


@frozen
class TooMuch:
    """The values that a transaction reads are too long together.  Nothing was done."""

    limit: int  # bytes


Answer = (
    Entry
    | Everything
    | Missing
    | Written
    | Full
    | Conflict
    | Count
    | TooLarge
    | Granted
    | Held
    | Released
    | Opened
    | Expired
    | Passed
    | Mistaken
    | Committed
    | Unmet
    | TooMuch
)
