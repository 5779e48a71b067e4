# ruff: noqa: RUF012 (`Shared` copies its defaults)
"""Iceberg's late commit: a commit times out, its metadata file is deleted, and then it takes effect.

Each writer commits once, so its identity also names its metadata file.
The source is https://github.com/apache/iceberg/pull/3717.
"""

from contextlib import suppress
from typing import Literal

from quorate import Model, Service, Shared, Size, Sort, always, frozen, process, sometimes

CommitStatus = Literal["success", "failure", "unknown"]


class Writer(Sort):
    """The identity of a job that commits to the table."""


class ObjectStore(Service):
    """The metadata files."""

    files: set[Writer] = set()

    async def put(self, file: Writer) -> None:
        """Write a file."""
        self.files.add(file)

    async def delete(self, file: Writer) -> None:
        """Delete a file if it exists."""
        self.files.discard(file)


class Metastore(Service):
    """The catalog. The last file in `history` is the table's current metadata."""

    history: list[Writer] = []

    async def refresh(self) -> list[Writer]:
        """Return the committed files, oldest first."""
        return self.history

    async def swap(self, version: int, file: Writer) -> bool:
        """Make `file` current if the table is still at `version`."""
        if len(self.history) != version:
            return False
        self.history.append(file)
        return True


class State(Shared):
    """One table."""

    store: ObjectStore
    metastore: Metastore


@frozen
class Bug(Model[State]):
    """A commit that is not in the table's history after a timeout counts as failed."""

    writers: Size[Writer] = 2
    timeouts: int = 1
    late: bool = True

    async def check_status(self, s: State, file: Writer) -> CommitStatus:
        """Decide the outcome of a swap that timed out."""
        history = await s.metastore.refresh()
        return "success" if file in history else "failure"

    @process
    async def writer(self, s: State, me: Writer) -> None:
        """Write a metadata file and commit it; delete the file if the commit fails."""
        with suppress(TimeoutError):  # give up if any call other than the swap times out
            version = len(await s.metastore.refresh())
            await s.store.put(me)
            try:
                status: CommitStatus = "success" if await s.metastore.swap(version, me) else "failure"
            except TimeoutError:
                status = await self.check_status(s, me)
            if status == "failure":
                await s.store.delete(me)

    @always
    def committed_metadata_exists(self, s: State) -> bool:
        """The metastore refers only to files that exist."""
        return all(file in s.store.files for file in s.metastore.history)

    @sometimes
    def all_writers_commit(self, s: State) -> bool:
        """Every commit can succeed."""
        return len(s.metastore.history) == self.writers


@frozen
class Fix(Bug):
    """The status of such a commit is unknown, so its file is kept."""

    async def check_status(self, s: State, file: Writer) -> CommitStatus:
        """A swap that is not in the history may still be in flight."""
        history = await s.metastore.refresh()
        return "success" if file in history else "unknown"
