import logging
from typing import NamedTuple

from quorate import Model, Shared, Table, frozen, process

log = logging.getLogger(__name__)


class Row(NamedTuple):
    owner: int


class State(Shared):
    db: Table = Table(rows={"a": Row(1)})


@frozen
class Spec(Model[State]):
    @process
    async def job(self, s: State, me: bool) -> None:
        if not await s.db.insert("lock", Row(1)):
            row = await s.db.get("lock")
            log.info("held by %s", row.owner)
            return
        await s.db.put("x", Row(1))
        await s.db.put("y", Row(1))
        await s.db.put("z", Row(1))
        await s.db.delete("lock")
