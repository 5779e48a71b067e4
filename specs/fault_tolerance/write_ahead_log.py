"""The rules of a write-ahead log with checkpoints.

Sources: Jim Gray and Andreas Reuter, "Transaction Processing: Concepts and Techniques", 1993, chapters 9 to 11;
Thanumalayan Sankaranarayana Pillai and others, "All File Systems Are Not Created Equal: On the Complexity of Crafting
Crash-Consistent Applications", OSDI 2014.

`write_ahead_log_model.py` checks the rules on a disk that tears and loses writes, and `quorate.WriteAheadLog` runs them on
real files. `specs.reference.checkpoint_recovery` explains the protocol.
"""

from typing import Any, NamedTuple, Protocol


class Record(NamedTuple):
    """A command and its sequence number. All records up to `synced` were durable before this one was written."""

    number: int
    synced: int
    command: Any


class Checkpoint(NamedTuple):
    """The application's state after the first `number` commands."""

    number: int
    state: Any


class CorruptLog(Exception):
    """Data that had been synced is damaged or missing. No crash can cause that, so recovery changes nothing."""


class Disk(Protocol):
    """A log file, a checkpoint file and its draft. A change is durable only after the matching sync.

    A read returns None in place of data whose checksum is wrong. `truncate_log` must write the records that it keeps
    anew, without risk to their old copy. After a failed sync they can still be read from the page cache, but no later
    sync writes them (Rebello and others, "Can Applications Recover from fsync Failures?", USENIX ATC 2020).
    """

    async def read_log(self) -> list[Record | None]: ...
    async def append_log(self, record: Record) -> None: ...
    async def truncate_log(self, length: int) -> None: ...
    async def sync_log(self) -> None: ...
    async def read_checkpoint(self) -> Checkpoint | None: ...
    async def write_draft(self, checkpoint: Checkpoint) -> None: ...
    async def sync_draft(self) -> None: ...
    async def rename_draft(self) -> None: ...
    async def sync_directory(self) -> None: ...


class Log:
    """The only writer of a disk. Call `recover` first, and discard the object if any method raises."""

    def __init__(self, disk: Disk) -> None:
        self.disk = disk
        self.written = 0
        self.synced = 0

    async def recover(self) -> tuple[Any, list[Any]]:
        """Return the checkpoint's state and the commands after it, and cut off what a crash has left incomplete."""
        checkpoint = await self.disk.read_checkpoint()
        if checkpoint is None:
            raise CorruptLog("the checkpoint is damaged or missing")
        records = await self.disk.read_log()
        commands: list[Any] = []
        last, length = checkpoint.number, 0
        for position in range(len(records)):
            record = records[position]
            if record is None:
                continue
            if record.number == last + 1:
                commands.append(record.command)
                last, length = record.number, position + 1
            elif record.synced > last:
                raise CorruptLog(f"record {last + 1} is damaged or missing, although it had been synced")
        # If only the process was killed, the checkpoint and the records just read may not be durable yet.
        await self.disk.sync_directory()
        # A record behind a gap must go, or it would be replayed once new records have filled the gap. The others
        # are written again, in case their sync has failed.
        await self.disk.truncate_log(length)
        self.written = last
        await self.sync()
        return checkpoint.state, commands

    async def append(self, command: Any) -> int:
        """Write a command and return its sequence number. Acknowledge it only after `sync`."""
        self.written += 1
        await self.disk.append_log(Record(self.written, self.synced, command))
        return self.written

    async def sync(self) -> None:
        """Make all commands durable."""
        await self.disk.sync_log()
        self.synced = self.written

    async def checkpoint(self, state: Any) -> None:
        """Replace all commands so far with the state that results from them."""
        await self.disk.write_draft(Checkpoint(self.written, state))
        await self.disk.sync_draft()
        await self.disk.rename_draft()
        await self.disk.sync_directory()
        await self.disk.truncate_log(0)
        await self.sync()
