"""Refinement of `specs.fault_tolerance.abstract_log` by the code of `quorate.WriteAheadLog`."""

from quorate import frozen, refines

from specs.fault_tolerance.abstract_log import AbstractLog, Entries, Entry, Files
from specs.fault_tolerance.write_ahead_log import Checkpoint, Record
from specs.fault_tolerance.write_ahead_log_model import State, WriteAheadLog


def number_commands(commands: tuple[int, ...]) -> Entries:
    """Give each command its position, from 1."""
    return frozenset(Entry(index + 1, command) for index, command in enumerate(commands))


def read_records(records: list[Record | None]) -> Entries:
    """The commands of the intact records."""
    return frozenset(Entry(record.number, record.command) for record in records if record is not None)


def read_checkpoint(checkpoint: Checkpoint | None) -> Entries:
    """The commands of a checkpoint; a damaged one has none."""
    return frozenset() if checkpoint is None else number_commands(checkpoint.state)


@frozen
class WriteAheadLogRefinement(WriteAheadLog):
    """`Log` refines `abstract-log`."""

    @refines(AbstractLog, values="crashes + 1")
    def as_abstract_log(self, s: State) -> Files:
        """Keep the commands in memory and in the files; drop the draft and the positions of records."""
        if s.disk.has_rotted:
            return Files(has_rotted=True)
        return Files(
            memory=number_commands(s.memory),
            acknowledged=number_commands(s.acknowledged),
            log=read_records(s.disk.log),
            checkpoint=read_checkpoint(s.disk.checkpoint),
            durable_log=read_records(s.disk.durable_log),
            durable_checkpoint=read_checkpoint(s.disk.durable_checkpoint),
        )
