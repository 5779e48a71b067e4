"""The store's operations and their results.

Every write gets a *revision*: a number that increases with each write to the store and is never reused. A
key's revision is that of its last write, so a client can use it to detect concurrent writes.

Class and field names are part of the disk and wire formats.
"""

from quorate import frozen

from specs.store.tables import Table

# -- operations -----------------------------------------------------------------------------------


@frozen
class Get:
    """Read the value of a key."""

    key: str


@frozen
class List:
    """Read a consistent snapshot of all keys."""


@frozen
class Put:
    """Set a key. If `revision` is given, the key must be at that revision (0: it must not exist)."""

    key: str
    value: bytes
    revision: int | None = None


@frozen
class Swap:
    """Compare and swap: set the key to `new` if its value is `old`. None means that the key is absent."""

    key: str
    old: bytes | None
    new: bytes | None


@frozen
class Delete:
    """Delete a key. If `revision` is given, the key must be at that revision."""

    key: str
    revision: int | None = None


@frozen
class Add:
    """Add to a counter, which starts at 0. Adding 0 reads the counter."""

    counter: str
    amount: int


@frozen
class Acquire:
    """Acquire a lock for `lease_ms`. The holder extends its lease by acquiring again."""

    lock: str
    owner: str
    lease_ms: int


@frozen
class Release:
    """Release a lock. The token of an earlier lease has no effect."""

    lock: str
    token: int


@frozen
class Open:
    """Open a session, in which retried requests take effect only once."""


@frozen
class Condition:
    """Requires a key to have this revision (0: absent) and this value. If neither is given, the key must exist."""

    key: str
    revision: int | None = None
    value: bytes | None = None


KEEP_LEASE = -1
"""The `lease_ms` of a write that leaves the expiry of its key as it is."""


@frozen
class Write:
    """Set a key in a transaction, or delete it if `value` is None. With `lease_ms`, the key expires after that long."""

    key: str
    value: bytes | None
    lease_ms: int = 0


@frozen
class Transact:
    """Apply all writes at one revision if all conditions hold. Either way, read `reads` as they were before
    the writes.
    """

    conditions: tuple[Condition, ...]
    writes: tuple[Write, ...]
    reads: tuple[str, ...] = ()


@frozen
class Fence:
    """Requires a lock to be held, unexpired, with this token."""

    lock: str
    token: int


@frozen
class Fenced:
    """A transaction that also depends on fences.

    It is a separate operation so that a node that does not know fences fails to decode it, and cannot ignore them.
    """

    fences: tuple[Fence, ...]
    transaction: Transact


Operation = Get | List | Put | Swap | Delete | Add | Acquire | Release | Open | Transact | Fenced


@frozen
class Request:
    """An operation with the clock reading and the session data needed to detect duplicates."""

    operation: Operation
    read_ms: int  # clock reading of the node that received the request
    session: int = 0  # 0: none
    serial: int = 0  # sequence number within the session
    clock: int = 0  # ID of that clock, chosen at random at each start
    digest: bytes = b""  # hash of the operation, to detect a reused serial number


# -- answers --------------------------------------------------------------------------------------


@frozen
class Entry:
    """The value of a key, and the revision of its last write."""

    value: bytes
    revision: int


@frozen
class Everything:
    """The result of `List`: all entries, unfiltered. Only the node that replies to the client spends time
    filtering them.
    """

    entries: Table[str, Entry]
    revision: int = 0  # of the store


@frozen
class Missing:
    """The key does not exist."""


@frozen
class Written:
    """The write succeeded at this revision."""

    revision: int


@frozen
class Full:
    """The operation was rejected because the store is full."""

    limit: int  # bytes of the whole store


@frozen
class Conflict:
    """The write was rejected because the key did not match. `revision` is the key's current revision, or 0 if
    absent.
    """

    revision: int


@frozen
class Count:
    """The value of a counter after an addition."""

    value: int


@frozen
class TooLarge:
    """The addition was rejected because the counter would overflow."""


@frozen
class Granted:
    """The lock was acquired. The fencing token increases with each lease; send it with every write to the
    locked resource.
    """

    token: int
    lease_ms: int


@frozen
class Held:
    """Another owner holds the lock for up to `left_ms` more."""

    owner: str
    left_ms: int


@frozen
class Released:
    """The result of `Release`. `released` is False if the lease had already ended."""

    released: bool


@frozen
class Opened:
    """A new session. Its serial numbers start at 1."""

    session: int


@frozen
class Expired:
    """The session is unknown or was evicted. This attempt had no effect, but an earlier one may have."""


@frozen
class Passed:
    """The session has moved on to later requests. This attempt had no effect, but an earlier one may have."""

    latest: int  # serial number of the session's last request


@frozen
class Mistaken:
    """The request was rejected because it reuses the session's last serial number for a different operation."""


Found = tuple[Entry | None, ...]
"""The entries that a transaction read, in the order of its keys."""


@frozen
class Committed:
    """The transaction committed at this revision. For a read-only transaction, this is the store's current revision."""

    revision: int
    found: Found


@frozen
class Unmet:
    """The transaction was rejected because some of its conditions or fences failed.

    `failed` has the index of each, and the key's current revision or the lock's current token (0: none). Fences
    are numbered after the conditions.
    """

    failed: tuple[tuple[int, int], ...]
    found: Found


@frozen
class TooMuch:
    """The transaction was rejected because the values that it reads are too large in total."""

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
