"""Small models whose mutants are known: a helper that steps and a property share, and a method behind an override."""

from typing import Annotated

from checker.lang import (
    Between,
    Model,
    Size,
    Sort,
    action,
    always,
    evolve,
    final,
    frozen,
    initial,
    one_of,
    sometimes,
)


class Worker(Sort):
    """A worker that may enter the room."""


@frozen
class Room:
    """The workers in the room."""

    inside: frozenset[Worker]
    entered: Annotated[int, Between(0, 3)]


@frozen
class Turns(Model[Room]):
    """One at a time."""

    workers: Size[Worker] = 2

    @initial
    def empty(self) -> Room:
        return Room(inside=frozenset(), entered=0)

    def is_free(self, room: Room) -> bool:
        """Both the actions and the property call this."""
        return len(room.inside) == 0

    def outside(self, room: Room) -> frozenset[Worker]:
        return frozenset(one for one in self.every(Worker) if one not in room.inside)

    @action
    def enter(self, room: Room, who: Worker = one_of(outside)) -> Room | None:
        if not self.is_free(room) or room.entered >= 3:
            return None
        return evolve(room, inside=room.inside | {who}, entered=room.entered + 1)

    @action
    def leave(self, room: Room, who: Worker) -> Room | None:
        if who not in room.inside:
            return None
        return evolve(room, inside=room.inside - {who})

    @final
    def is_over(self, room: Room) -> bool:
        return room.entered == 3

    @always
    def never_two(self, room: Room) -> bool:
        return self.is_free(room) or len(room.inside) == 1

    @always
    def those_outside_are_not_in(self, room: Room) -> bool:
        return len(self.outside(room) & room.inside) == 0

    @sometimes
    def somebody_is_in(self, room: Room) -> bool:
        return len(room.inside) > 0


@frozen
class PoliteTurns(Turns):
    """An override that calls the method it hides."""

    def is_free(self, room: Room) -> bool:
        return room.entered > 3 or super().is_free(room)


@frozen
class CarefulTurns(Turns):
    """Has a redundant condition, and a case that never happens."""

    @action
    def enter(self, room: Room, who: Worker) -> Room | None:
        if not self.may_enter(room, who) or len(room.inside) > 2:
            return None
        return evolve(room, inside=room.inside | {who}, entered=room.entered + 1)

    def may_enter(self, room: Room, who: Worker) -> bool:
        return self.is_free(room) and room.entered < 3 and (self.workers < 5 or who in self.outside(room))
