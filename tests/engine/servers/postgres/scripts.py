"""Runs lists of statements as processes, and returns every outcome that the search reaches."""

import ast
import json
from functools import cache
from typing import Annotated, ClassVar, NamedTuple

import pytest
from quorate import (
    Crashes,
    Model,
    PostgresServer,
    Service,
    Shared,
    Size,
    Sort,
    Timeouts,
    frozen,
    process,
    until,
)

from checker.api import check_model
from checker.lang.processes import report_limit
from checker.result.diagnostics import WarningCode

psycopg2 = pytest.importorskip("psycopg2")
pytest.importorskip("sqlglot")

CELLS = "CREATE TABLE cell (k text PRIMARY KEY, v int); INSERT INTO cell VALUES ('x', 0), ('y', 0);"
X, Y = (f"SELECT v FROM cell WHERE k = '{k}'" for k in "xy")
put = "UPDATE cell SET v = {1} WHERE k = '{0}'".format
LOST = "lost"


def play(connection, statements, pause=lambda: None):
    """Return the first column of each row and the code of each error."""
    connection.autocommit, cursor, seen = True, connection.cursor(), []
    for sql in statements:
        pause()
        try:
            cursor.execute(sql)
            seen += [row[0] for row in cursor] if cursor.description else []
        except psycopg2.Error as error:
            seen.append(error.pgcode or LOST)
            if connection.closed:
                break
    return tuple(seen)


class Outcome(NamedTuple):
    seen: tuple
    cells: tuple


class Search(NamedTuple):
    outcomes: set
    warnings: list
    violated: list

    @property
    def seen(self):
        return {outcome.seen for outcome in self.outcomes}

    @property
    def cells(self):
        return {outcome.cells for outcome in self.outcomes}


class Client(Sort): ...


class Probe(Service):
    __quorate_external__: ClassVar[bool] = True

    async def note(self, text: str) -> None:
        report_limit(f"<<{text}>>")


@cache
def make_model(schema):
    class State(Shared):
        db: PostgresServer = PostgresServer(setup=schema)
        probe: Probe
        seen: tuple = ()

    @frozen
    class Scripts(Model[State]):
        clients: Size[Client] = 2
        scripts: str = ""
        options: str = ""
        lost: Annotated[int, Timeouts("db.commit")] = 0
        timeouts: Annotated[int, Timeouts("db")] = 0
        crashes: Annotated[int, Crashes("client")] = 0
        late: bool = False

        @process(restart=True)
        def client(self, s: State, me: Client) -> None:
            n = int(str(me)[-1]) - 1
            seen = play(psycopg2.connect(options=self.options), json.loads(self.scripts)[n])
            s.seen = tuple(sorted([*s.seen, (n, repr(seen))]))

        @process
        async def observer(self, s: State) -> None:
            await until(lambda: len(s.seen) == self.clients)
            cells = tuple((row["k"], row["v"]) for row in s.db.rows["cell"])
            await s.probe.note(f"({''.join(f'{seen},' for _, seen in s.seen)}), {cells}")

    return Scripts


def search(*scripts, schema=CELLS, **constants):
    result = check_model(make_model(schema)(clients=len(scripts), scripts=json.dumps(scripts), **constants))
    assert result.stopped is None
    assert not result.bounds_reached
    texts = [str(warning) for warning in result.warnings if warning.code is not WarningCode.NO_SOMETIMES]
    notes = [text.partition("<<")[2].partition(">>")[0] for text in texts if "<<" in text]
    return Search(
        {Outcome(*ast.literal_eval(note)) for note in notes},
        [
            text
            for text in texts
            if not any(word in text for word in ("<<", "were sampled", "never restarts"))
        ],
        [prop.name for prop in result.violated],
    )
