"""An object store with conditional writes, such as a bucket of Amazon S3 without versioning.

Source: the Amazon S3 User Guide, on conditional writes and conditional deletes.
"""

from typing import Any, NamedTuple

from quorate import Service, choose

from checker.lang.processes import reject_call, snapshot


class NoSuchKey(Exception):
    """The key has no object (HTTP 404). The request had no effect."""


class PreconditionFailed(Exception):
    """The condition of a request was false (HTTP 412). The request had no effect."""


class ConditionalRequestConflict(Exception):
    """A conditional write collided with another request (HTTP 409). It had no effect, and can be retried."""


class ETag(NamedTuple):
    """Stands for a hash without collisions: two ETags are equal if and only if their bodies are."""

    of: Any


class StoredObject(NamedTuple):
    """The body of an object, and its ETag."""

    body: Any
    etag: ETag


class ObjectStore(Service):
    """Durable objects by key, with strongly consistent reads and listings.

    An ETag depends only on the body. So `if_match` does not notice that an object was changed and changed back.
    """

    objects: dict[Any, Any] = {}
    conflicts: int = 0  # how many more conditional writes can raise ConditionalRequestConflict

    __quorate_budgets__ = ("conflicts",)  # must not be negative

    async def get(self, key: Any) -> StoredObject:
        """Return the body and the ETag of an object. Raises NoSuchKey."""
        if key not in self.objects:
            raise NoSuchKey
        return StoredObject(snapshot(self.objects[key]), ETag(snapshot(self.objects[key])))

    async def head(self, key: Any) -> ETag:
        """Return the ETag of an object. Raises NoSuchKey."""
        if key not in self.objects:
            raise NoSuchKey
        return ETag(snapshot(self.objects[key]))

    async def put(
        self, key: Any, body: Any, if_match: ETag | None = None, if_none_match: str | None = None
    ) -> ETag:
        """Create or replace an object, and return its ETag.

        With `if_match`, raises NoSuchKey if there is no object, and PreconditionFailed if it has another ETag.
        With `if_none_match="*"`, raises PreconditionFailed if there is one. With either, may raise
        ConditionalRequestConflict. Raises ValueError for another `if_none_match`, or for both conditions.
        """
        if if_none_match is not None and (if_none_match != "*" or if_match is not None):
            raise ValueError(
                'pass either if_match=etag to replace an object, or if_none_match="*" to create one'
            )
        self._check(key, if_match, if_none_match is not None)
        self.objects[key] = snapshot(body)
        return ETag(body)

    async def delete(self, key: Any, if_match: ETag | str | None = None) -> None:
        """Remove an object, if there is one. `if_match` raises as in `put`; "*" matches every ETag."""
        self._check(key, if_match, False)
        self.objects.pop(key, None)

    async def list_keys(self, prefix: Any = "") -> set[Any]:
        """Return the keys that begin with a string or a tuple. Pass them to `sorted` for the order of S3."""
        if not isinstance(prefix, str | bytes | tuple):
            reject_call("`list_keys` takes one prefix, which is a string or a tuple")
        keys = {key for key in self.objects if _has_prefix(key, prefix)}
        if not keys and any(_is_first_item(key, prefix) for key in self.objects):
            reject_call("the prefix of a tuple is a tuple: write `list_keys((name,))`")
        return keys

    def _check(self, key: Any, if_match: ETag | str | None, must_be_new: bool) -> None:
        if isinstance(key, StoredObject):
            reject_call("the first argument is the key of an object, and not the object")
        if if_match is not None and not isinstance(if_match, ETag) and if_match != "*":
            reject_call("`if_match` takes an ETag: write `if_match=stored.etag`")
        if (
            (if_match is not None or must_be_new)
            and self.conflicts > 0
            and choose((False, True), default=False)
        ):
            self.conflicts -= 1
            raise ConditionalRequestConflict
        if must_be_new and key in self.objects:
            raise PreconditionFailed
        if if_match is not None:
            if key not in self.objects:
                raise NoSuchKey
            if if_match != "*" and if_match != ETag(snapshot(self.objects[key])):
                raise PreconditionFailed


def _is_first_item(key: Any, prefix: Any) -> bool:
    return isinstance(prefix, str) and isinstance(key, tuple) and len(key) > 0 and bool(key[0] == prefix)


def _has_prefix(key: Any, prefix: Any) -> bool:
    return len(prefix) == 0 or bool(key[: len(prefix)] == prefix)
