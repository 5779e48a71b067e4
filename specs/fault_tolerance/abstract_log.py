"""A write-ahead log with checkpoints, as the order in which data may be synced, acknowledged and discarded.

Sources: those of `specs.fault_tolerance.write_ahead_log`. `write-ahead-log-refinement` maps the code that runs to
this spec.

Modelling decisions.

- Memory, the log and a checkpoint are sets of numbered commands. A torn record is absent.
- A crash of the process is no step: `memory` keeps what the application had, until recovery replaces it.
- The application may issue its next command in the step that acknowledges or recovers.
- Bit rot ends all guarantees here. `write-ahead-log` checks that recovery reports it.
"""

from typing import Annotated

from quorate import Between, Model, action, always, evolve, frozen, initial, lemma, sometimes


@frozen
class Entry:
    """A command and its sequence number."""

    number: Annotated[int, Between(1, "commands")]
    command: Annotated[int, Between(1, "values")]


Entries = frozenset[Entry]


@frozen
class Files:
    """The application's commands, the files as reads see them, and the files on the medium."""

    memory: Entries = frozenset()
    acknowledged: Entries = frozenset()
    log: Entries = frozenset()
    checkpoint: Entries = frozenset()
    durable_log: Entries = frozenset()
    durable_checkpoint: Entries = frozenset()
    has_rotted: bool = False


@frozen
class AbstractLog(Model[Files]):
    """A log with checkpoints recovers a prefix of the commands that includes all acknowledged ones."""

    commands: Annotated[int, Between(1, 99)] = 2
    values: Annotated[int, Between(1, 99)] = 2

    @initial
    def start(self) -> Files:
        return Files()

    def issue(self, s: Files, entry: Entry | None) -> Files:
        """Add a command to memory, if it comes after all others."""
        if entry is None or any(other.number >= entry.number for other in s.memory):
            return s
        return evolve(s, memory=s.memory | {entry})

    def is_after_gap(self, s: Files, entry: Entry) -> bool:
        """True if an earlier command is in neither file."""
        return any(other.number < entry.number for other in s.memory - s.checkpoint - s.log)

    @action
    def application_issues(self, s: Files, entry: Entry) -> Files:
        return self.issue(s, entry)

    @action
    def writer_appends(self, s: Files, entry: Entry) -> Files | None:
        return evolve(s, log=s.log | {entry}) if entry in s.memory else None

    @action
    def writer_syncs_log(self, s: Files) -> Files:
        return evolve(s, durable_log=s.log)

    @action
    def writer_replaces_checkpoint(self, s: Files) -> Files:
        return evolve(s, checkpoint=s.memory)

    @action
    def writer_syncs_directory(self, s: Files) -> Files:
        return evolve(s, durable_checkpoint=s.checkpoint)

    @action
    def writer_truncates(self, s: Files, dropped: Entries) -> Files | None:
        return evolve(s, log=s.log - dropped) if all(self.may_drop(s, entry) for entry in dropped) else None

    def may_drop(self, s: Files, entry: Entry) -> bool:
        return entry in s.durable_checkpoint or self.is_after_gap(s, entry)

    @action
    def application_acknowledges(self, s: Files, following: Entry | None) -> Files | None:
        if not self.is_synced(s) or not s.memory <= s.checkpoint | s.log:
            return None
        return self.issue(evolve(s, acknowledged=s.memory), following)

    def is_synced(self, s: Files) -> bool:
        return s.log == s.durable_log and s.checkpoint == s.durable_checkpoint

    @action
    def application_recovers(self, s: Files, following: Entry | None) -> Files | None:
        """Memory is rebuilt from synced files without a gap. What the application has seen counts as acknowledged."""
        if not self.is_synced(s) or any(self.is_after_gap(s, entry) for entry in s.log):
            return None
        recovered = s.checkpoint | s.log
        return self.issue(evolve(s, memory=recovered, acknowledged=s.acknowledged | recovered), following)

    @action(fault=True)
    def power_fails(self, s: Files, log: Entries, renamed: bool) -> Files | None:
        """Any combination of the unsynced changes survives."""
        if not (s.log & s.durable_log <= log and log <= s.log | s.durable_log):
            return None
        checkpoint = s.checkpoint if renamed else s.durable_checkpoint
        return evolve(s, log=log, durable_log=log, checkpoint=checkpoint, durable_checkpoint=checkpoint)

    @action(fault=True)
    def disk_rots(self, s: Files) -> Files:
        return Files(has_rotted=True)

    def is_prefix(self, prefix: Entries, entries: Entries) -> bool:
        return prefix <= entries and all(x in prefix for x in entries for y in prefix if x.number <= y.number)

    @always
    def acknowledged_commands_survive(self, s: Files) -> bool:
        """The acknowledged commands are a prefix of the application's."""
        return self.is_prefix(s.acknowledged, s.memory)

    @always
    def recovery_invents_nothing(self, s: Files) -> bool:
        """The files hold only commands of the application, and none that an earlier recovery has discarded."""
        return s.log | s.durable_log | s.checkpoint | s.durable_checkpoint <= s.memory

    @always
    def prefix_consistency(self, before: Files, after: Files) -> bool:
        """A command is acknowledged or recovered only together with all earlier ones."""
        return all(
            x in after.acknowledged for x in before.memory for y in after.acknowledged if x.number < y.number
        )

    @sometimes
    def a_power_failure_leaves_a_gap(self, s: Files) -> bool:
        return any(self.is_after_gap(s, entry) for entry in s.durable_log)

    @lemma
    def acknowledged_commands_are_durable(self, s: Files) -> bool:
        """Each acknowledged command is in both versions of the checkpoint, or in both versions of the log."""
        return s.durable_checkpoint <= s.checkpoint and s.acknowledged <= s.durable_checkpoint | (
            s.log & s.durable_log
        )

    @lemma
    def checkpoints_are_prefixes(self, s: Files) -> bool:
        """Only the log can have a gap."""
        return self.is_prefix(s.checkpoint, s.memory) and self.is_prefix(s.durable_checkpoint, s.memory)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class AbstractLogWithoutSync(AbstractLog):
    """Broken: data in the page cache counts as synced."""

    def is_synced(self, s: Files) -> bool:
        return True


@frozen
class AbstractLogTruncatesEarly(AbstractLog):
    """Broken: records are dropped before the checkpoint that replaces them is durable."""

    def may_drop(self, s: Files, entry: Entry) -> bool:
        return entry in s.checkpoint or super().may_drop(s, entry)
