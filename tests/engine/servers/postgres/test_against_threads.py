"""Random transactions on real threads and an ordinary private server show no outcome that the search lacks."""

import random
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from functools import partial

import pytest

from checker.engine.servers.postgres.wire import Backend
from checker.installation.private_server import PrivateServer
from tests.engine.servers.postgres.scripts import CELLS, Outcome, play, psycopg2, search

pytestmark = pytest.mark.external

ROUNDS = 40
LEVELS = ["READ COMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"]
SHAPES = [[(2, 1), (2, 0)], [(3, 0), (2, 0)], [(2, 0), (0, 2)], [(1, 0), (1, 0), (0, 1)]]
"""For each client, the number of statements in its transaction and after it."""

STATEMENTS = [
    "SELECT v FROM cell WHERE k = '{k}'",
    "SELECT sum(v) FROM cell",
    "SELECT k FROM cell LIMIT 1",
    "SELECT v FROM cell WHERE k = '{k}' FOR UPDATE",
    "SELECT v FROM cell WHERE k = '{k}' FOR SHARE",
    "SELECT v FROM cell WHERE k = '{k}' FOR UPDATE NOWAIT",
    "SELECT k FROM cell ORDER BY k LIMIT 1 FOR UPDATE SKIP LOCKED",
    *["UPDATE cell SET v = v * 3 + {n} WHERE k = '{k}'"] * 3,
    "UPDATE cell SET v = {n} WHERE k = '{k}' AND v = 0 RETURNING v",
    "DELETE FROM cell WHERE k = '{k}'",
    "INSERT INTO cell VALUES ('z', {n})",
    "INSERT INTO cell VALUES ('z', {n}) ON CONFLICT (k) DO UPDATE SET v = cell.v * 3 + {n}",
    "SELECT pg_try_advisory_xact_lock(1)",
]


@pytest.fixture(scope="module")
def connections():
    from checker.engine.servers.postgres.server import find_programs

    start = '"$0/initdb" -N -U postgres -A trust --no-locale data && exec "$0/postgres" -D data "$@"'
    options = ["-clisten_addresses=", "-cfsync=off", "-cautovacuum=off", "-cdeadlock_timeout=10"]
    server = PrivateServer(
        "postgres",
        lambda folder: ["/bin/sh", "-c", start, find_programs(), f"-k{folder}", *options],
        "QUIT",
        ("postgres", "nobody"),
    )
    with ExitStack() as stack:
        stack.callback(server.stop)
        server.await_connection(lambda: Backend(server.folder, "postgres"), RuntimeError).socket.close()
        connect = partial(psycopg2.connect, host=server.folder, port=5432, user="postgres", dbname="postgres")
        yield [stack.enter_context(closing(connect())) for _ in range(3)]


def draw_scripts(dice):
    level, scripts = dice.choice(LEVELS), []
    for n, counts in enumerate(dice.choice(SHAPES), 1):
        inside, after = (
            [dice.choice(STATEMENTS).format(k=dice.choice("xxy"), n=n) for _ in range(count)]
            for count in counts
        )
        if inside and dice.random() < 0.25:
            index = dice.randrange(len(inside))
            inside[index : index + 1] = ["SAVEPOINT a", inside[index], "ROLLBACK TO a"]
        scripts.append([f"BEGIN ISOLATION LEVEL {level}", *inside, "COMMIT"] * bool(inside) + after)
    return scripts


@pytest.mark.parametrize("seed", range(25))
def test_the_search_has_every_real_outcome(connections, seed):
    dice, observed = random.Random(seed), set()
    scripts = draw_scripts(dice)
    with ThreadPoolExecutor(len(scripts)) as pool:
        for _ in range(ROUNDS):
            assert not play(connections[0], [f"DROP TABLE IF EXISTS cell; {CELLS}"])
            generators = [random.Random(dice.random()) for _ in scripts]
            pauses = [lambda own=generator: time.sleep(own.expovariate(500)) for generator in generators]
            seen = tuple(pool.map(play, connections, scripts, pauses))
            cells = zip(
                *(play(connections[0], [f"SELECT {c} FROM cell ORDER BY k"]) for c in "kv"), strict=True
            )
            observed.add(Outcome(seen, tuple(cells)))
    result = search(*scripts)
    print(f"{len(observed)} real outcomes of {len(result.outcomes)}:", *scripts, sep="\n")
    assert not result.violated
    assert observed <= result.outcomes
