"""A model of `write_ahead_log.Log`, with a writer that can crash at any await, also during recovery.

Modelling decisions.

- A crash either kills the process and leaves the page cache intact, or is a power failure. Then each unsynced
  position of the log independently keeps its old contents, gets the new ones, or is torn. An unsynced rename may be
  undone, and an unsynced draft is torn. Writing a record does not damage its synced neighbours.
- A sync of the log may fail, which ends the writer. The unsynced records stay in the page cache, but count as clean:
  later syncs skip them until they are written again. A draft is always written anew before it is synced.
- Bit rot damages one record that a later record proves to have been synced. Elsewhere it looks like a torn write.
- The application's state is the sequence of its commands. A command is the number of the boot that issued it, so a
  record that survives from an earlier boot differs from the one that replaces it.
"""

from quorate import Model, Service, Shared, always, choose, frozen, process, sometimes, step

from specs.fault_tolerance.write_ahead_log import Checkpoint, CorruptLog, Log, Record


class Disk(Service):
    """Implements `write_ahead_log.Disk`. Reads see `log` and `checkpoint`; the `durable_` fields are on the medium."""

    log: list[Record | None] = []
    durable_log: list[Record | None] = []
    checkpoint: Checkpoint | None = Checkpoint(0, ())
    durable_checkpoint: Checkpoint | None = Checkpoint(0, ())
    draft: Checkpoint | None = None
    draft_is_synced: bool = True
    has_rotted: bool = False
    skipped: frozenset[int] = frozenset()  # the positions that a failed sync has marked as clean
    truncates_in_place: bool = False

    async def read_log(self) -> list[Record | None]:
        return self.log

    async def append_log(self, record: Record) -> None:
        self.log.append(record)

    async def truncate_log(self, length: int) -> None:
        self.log = self.log[:length]
        self.skipped = frozenset(each for each in self.skipped if each < length and self.truncates_in_place)

    async def sync_log(self) -> None:
        self.durable_log = [None if each in self.skipped else self.log[each] for each in range(len(self.log))]

    async def read_checkpoint(self) -> Checkpoint | None:
        return self.checkpoint

    async def write_draft(self, checkpoint: Checkpoint) -> None:
        self.draft = checkpoint
        self.draft_is_synced = False

    async def sync_draft(self) -> None:
        self.draft_is_synced = True

    async def rename_draft(self) -> None:
        self.checkpoint = self.draft
        self.draft = None

    async def sync_directory(self) -> None:
        self.durable_checkpoint = self.checkpoint

    def fail_sync(self) -> None:
        """Mark the unsynced records as clean."""
        self.skipped = frozenset(
            each
            for each in range(len(self.log))
            if each >= len(self.durable_log) or self.log[each] != self.durable_log[each]
        )

    def lose_power(self) -> None:
        """Keep any combination of the unsynced changes."""
        survivors: list[Record | None] = []
        length = choose((len(self.log), len(self.durable_log)))
        fates = choose(range(3**length))  # a ternary digit for each position
        for position in range(length):
            new = self.log[position] if position < len(self.log) else None
            old = self.durable_log[position] if position < len(self.durable_log) else None
            survivors.append(new if new == old else (new, old, None)[fates % 3])
            fates //= 3
        self.log = list(survivors)
        self.durable_log = list(survivors)
        self.skipped = frozenset()
        if self.draft is None and not self.draft_is_synced:  # it was renamed too early
            self.checkpoint = None
        self.checkpoint = choose((self.checkpoint, self.durable_checkpoint))
        self.durable_checkpoint = self.checkpoint

    def rot(self) -> None:
        """Damage the first record, if a later one was written after it had been synced."""
        first = self.log[0] if self.log else None
        if first is not None and any(
            later is not None and later.synced >= first.number for later in self.log
        ):
            self.log[0] = None
            self.durable_log = list(self.log)
            self.has_rotted = True


class State(Shared):
    """The disk, the application's memory, and history variables."""

    disk: Disk
    boots: int = 0
    memory: tuple[int, ...] = ()
    acknowledged: tuple[int, ...] = ()
    reported: bool = False


@frozen
class WriteAheadLog(Model[State]):
    """`Log` recovers a prefix of the commands that includes all acknowledged ones, or reports corruption."""

    commands: int = 2
    crashes: int = 2

    @process(restart=True)
    async def writer(self, s: State) -> None:
        s.boots += 1
        if choose((False, True)):
            s.disk.lose_power()
            if not s.disk.has_rotted and choose((False, True)):
                s.disk.rot()
        elif choose((False, True)):
            self.fail_sync(s)
        log = Log(s.disk)
        try:
            state, commands = await log.recover()
        except CorruptLog:
            s.reported = True
            return
        recovered = (*state, *commands)
        assert recovered == s.memory[: len(recovered)], "recovery skips, invents or repeats a command"
        s.memory = recovered
        s.acknowledged = recovered if len(recovered) > len(s.acknowledged) else s.acknowledged
        while len(s.memory) < self.commands:
            s.memory = (*s.memory, s.boots)
            await log.append(s.boots)
            if choose((False, True)):
                await self.commit(s, log)
                s.acknowledged = s.memory
            elif choose((False, True)):
                await self.checkpoint(s, log)
                s.acknowledged = s.memory
        await step()  # an ended process cannot crash, so the last acknowledgement would go untested

    def fail_sync(self, s: State) -> None:
        """The previous boot has ended in a sync that failed."""
        s.disk.fail_sync()

    async def commit(self, s: State, log: Log) -> None:
        await log.sync()

    async def checkpoint(self, s: State, log: Log) -> None:
        await log.checkpoint(s.memory)

    @always
    def acknowledged_commands_survive(self, s: State) -> bool:
        """The application has every command that it has acknowledged, or has seen in an earlier recovery."""
        return s.memory[: len(s.acknowledged)] == s.acknowledged

    @always
    def crashes_do_not_corrupt(self, s: State) -> bool:
        """Recovery fails only after bit rot."""
        return s.disk.has_rotted or not s.reported

    @sometimes
    def corruption_is_reported(self, s: State) -> bool:
        """Recovery can detect bit rot."""
        return s.reported


# -- broken variants ------------------------------------------------------------------------------


@frozen
class WriteAheadLogWithoutSync(WriteAheadLog):
    """Broken: a command is acknowledged while its record is only in the page cache."""

    async def commit(self, s: State, log: Log) -> None:
        pass


@frozen
class WriteAheadLogUnsyncedDraft(WriteAheadLog):
    """Broken: the draft replaces the checkpoint before its contents are durable."""

    async def checkpoint(self, s: State, log: Log) -> None:
        await s.disk.write_draft(Checkpoint(log.written, s.memory))
        await s.disk.rename_draft()
        await s.disk.sync_directory()
        await s.disk.truncate_log(0)
        await log.sync()


@frozen
class WriteAheadLogUnsyncedRename(WriteAheadLog):
    """Broken: the log is emptied before the directory is synced, so the old checkpoint can come back."""

    async def checkpoint(self, s: State, log: Log) -> None:
        await s.disk.write_draft(Checkpoint(log.written, s.memory))
        await s.disk.sync_draft()
        await s.disk.rename_draft()
        await s.disk.truncate_log(0)
        await log.sync()


@frozen
class WriteAheadLogTrustsFailedSync(WriteAheadLog):
    """Broken: recovery cuts the file in place, and takes a second sync as proof that its records are durable."""

    def fail_sync(self, s: State) -> None:
        s.disk.fail_sync()
        s.disk.truncates_in_place = s.disk.truncates_in_place or len(s.disk.skipped) > 0
