"""The search has exactly the outcomes that PostgreSQL allows, and names a limit only if the statements touch it."""

import pytest

from checker.engine.servers.postgres.sql import Statement
from checker.lang.errors import SpecError
from tests.engine.servers.postgres.scripts import CELLS, LOST, X, Y, put, search

pytestmark = pytest.mark.external

from checker.engine.servers.postgres import limits  # noqa: E402 - it needs sqlglot
from checker.engine.servers.postgres.database import Database  # noqa: E402

SCHEMA = f"""{CELLS}
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TABLE line (
    id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, mood mood, tags text[], data jsonb, lock_timeout int,
    twice int GENERATED ALWAYS AS (id * 2) STORED, token uuid DEFAULT gen_random_uuid()
);
CREATE TABLE seat (n int UNIQUE DEFERRABLE INITIALLY DEFERRED);
CREATE TABLE lease (ends timestamptz); INSERT INTO lease VALUES (now() - interval '1 s');
CREATE SEQUENCE tokens; CREATE SEQUENCE batches CACHE 5;
CREATE VIEW vacant AS SELECT * FROM cell WHERE NOT EXISTS (SELECT FROM seat);
CREATE TABLE job (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), n int); INSERT INTO job (n) VALUES (1), (2);
CREATE TABLE secret (n int); ALTER TABLE secret ENABLE ROW LEVEL SECURITY; GRANT SELECT ON secret TO PUBLIC;
CREATE SCHEMA other;
CREATE TABLE other.event (id int PRIMARY KEY, v int) PARTITION BY RANGE (id);
CREATE TABLE other.low PARTITION OF other.event FOR VALUES FROM (0) TO (10);
CREATE TABLE other.high PARTITION OF other.event FOR VALUES FROM (10) TO (20);
CREATE TABLE other.note (id int REFERENCES other.event) PARTITION BY RANGE (id);
CREATE TABLE other.notes PARTITION OF other.note DEFAULT;
INSERT INTO other.event VALUES (1, 0), (11, 0); INSERT INTO other.note VALUES (11);
CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE audited (id int REFERENCES parent ON DELETE CASCADE);
INSERT INTO parent VALUES (1); INSERT INTO audited VALUES (1);
CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN {put("y", "v + 1")}; RETURN NULL; END$$;
CREATE TRIGGER audit AFTER INSERT OR DELETE ON audited FOR EACH ROW EXECUTE FUNCTION audit();
CREATE FUNCTION bump() RETURNS int LANGUAGE sql AS $${put("x", "v + 1")} RETURNING v$$;
CREATE FUNCTION disguised() RETURNS int STABLE LANGUAGE plpgsql AS $$BEGIN RETURN bump(); END$$;
"""
SETTERS = f"""{CELLS}
CREATE FUNCTION enter() RETURNS int LANGUAGE plpgsql AS $$BEGIN SET app.tenant = 'a'; RETURN 1; END$$;
CREATE FUNCTION hurry() RETURNS int STABLE LANGUAGE plpgsql
AS $$BEGIN PERFORM set_config('lock_timeout', '1s', false); RETURN 1; END$$;
"""
LOCK_X = f"{X} FOR UPDATE"
HOLD = ["BEGIN", put("x", 1), "COMMIT"]
TAKE_LEASE = (
    "UPDATE lease SET ends = now() + '30 s' WHERE ends < CURRENT_TIMESTAMP RETURNING nextval('tokens')"
)


def transact(*statements, level="READ COMMITTED"):
    return [f"BEGIN ISOLATION LEVEL {level}", *statements, "COMMIT"]


def either(a, b):
    return {(a, b), (b, a)}


COUNT = "SELECT count(*) FROM cell WHERE v = 9"
add = "INSERT INTO cell VALUES ('{}', 9)".format
BOTH = [put("x", "v + 1"), put("y", "v + 1")]

# The anomalies of https://github.com/ept/hermitage, with no schedule. `r` has what was read, and `t` the final rows.
ANOMALIES = {
    "G0": ([[put("x", 1), put("y", 1)], [put("x", 2), put("y", 2)]], lambda r, t: t["x"] != t["y"]),
    "G1a": ([[put("x", 1), "ROLLBACK"], [X]], lambda r, t: r[1] == (1,)),
    "G1b": ([[put("x", 1), put("x", 2)], [X]], lambda r, t: r[1] == (1,)),
    "G1c": ([[put("x", 1), Y], [put("y", 1), X]], lambda r, t: r[0] == r[1] == (1,)),
    "OTV": ([BOTH, BOTH, [X, Y]], lambda r, t: r[2] in {(1, 0), (2, 0), (2, 1)}),
    "PMP": ([[COUNT, COUNT], [add("z")]], lambda r, t: r[0] == (0, 1)),
    "P4": ([[X, put("x", 1)]] * 2, lambda r, t: r[0] == r[1] == (0,)),
    "G-single": ([[X, Y], BOTH], lambda r, t: r[0] == (0, 1)),
    "G2-item": ([[Y, put("x", 1)], [X, put("y", 1)]], lambda r, t: r[0] == r[1] == (0,)),
    "G2": ([[COUNT, add("z")], [COUNT, add("w")]], lambda r, t: r[0] == r[1] == (0,)),
}
PREVENTED = {"READ COMMITTED": 5, "REPEATABLE READ": 8, "SERIALIZABLE": 10}


@pytest.mark.parametrize("anomaly", ANOMALIES)
@pytest.mark.parametrize("level", PREVENTED)
def test_hermitage(level, anomaly):
    scripts, is_anomaly = ANOMALIES[anomaly]
    result = search(*(transact(*script, level=level) for script in scripts))
    assert result.outcomes
    assert not result.violated
    is_allowed = [*ANOMALIES].index(anomaly) >= PREVENTED[level]
    assert any(is_anomaly(seen, dict(cells)) for seen, cells in result.outcomes) == is_allowed


# Each case has its scripts, and everything that they can see.
CASES = {
    "row lock": ([transact(LOCK_X, put("x", "v + 1"))] * 2, either((0,), (1,))),
    "skip locked": ([HOLD, [f"{LOCK_X} SKIP LOCKED"]], {((), (0,)), ((), ()), ((), (1,))}),
    "nowait": ([HOLD, [f"{LOCK_X} NOWAIT"]], {((), (0,)), ((), ("55P03",)), ((), (1,))}),
    "a commit between a snapshot and its lock": (
        [HOLD, transact(f"{LOCK_X} NOWAIT", level="REPEATABLE READ")],
        {((), (0,)), ((), ("55P03",)), ((), ("40001",)), ((), (1,))},
    ),
    "lock timeout": (
        [HOLD, transact("SET LOCAL lock_timeout = '1s'", LOCK_X)],
        {((), (0,)), ((), ("55P03",)), ((), (1,))},
    ),
    "statement timeout": (
        [HOLD, ["SET statement_timeout TO 500", LOCK_X]],
        {((), (0,)), ((), ("57014",)), ((), (1,))},
    ),
    "timeout reset": (
        [HOLD, ["SET lock_timeout = 5", "RESET lock_timeout", LOCK_X]],
        {((), (0,)), ((), (1,))},
    ),
    "timeout rolled back": (
        [HOLD, transact("SAVEPOINT a", "SET LOCAL lock_timeout = 5", "ROLLBACK TO a", LOCK_X)],
        {((), (0,)), ((), (1,))},
    ),
    "reset in a transaction": (
        [["SET work_mem = '1MB'", *transact(put("x", 1), "RESET work_mem"), "SHOW work_mem"]],
        {(("4MB",),)},
    ),
    "deadlock": ([transact(*BOTH), transact(*BOTH[::-1])], {((), ()), *either((), ("40P01",))}),
    "serialization failure": (
        [transact(put("x", "v + 1"), level="REPEATABLE READ")] * 2,
        {((), ()), *either((), ("40001",))},
    ),
    "session advisory lock": (
        [["SELECT pg_advisory_lock(1)", X, put("x", "v + 1"), "SELECT pg_advisory_unlock(1)"]] * 2,
        either(("", 0, True), ("", 1, True)),
    ),
    "transaction advisory lock": (
        [transact("SELECT pg_try_advisory_xact_lock(1)")] * 2,
        {((True,), (True,)), *either((True,), (False,))},
    ),
    "a savepoint releases its locks": (
        [transact("SAVEPOINT a", put("x", 1), "ROLLBACK TO a", put("y", 1)), [f"{LOCK_X} NOWAIT", X]],
        {((), (0, 0)), ((), ("55P03", 0))},
    ),
    "a savepoint recovers": (
        [[*transact(put("x", 1), "SAVEPOINT a", add("y"), X, "ROLLBACK TO a", "RELEASE a"), X]],
        {(("23505", "25P02", 1),)},
    ),
    "no transaction block": ([["SAVEPOINT a", "LOCK cell IN SHARE MODE", X]], {(("25P01", "25P01", 0),)}),
    "one request": (
        [[f"LOCK cell IN SHARE MODE; {put('x', 1)}; {add('y')}", X], [X]],
        {(("23505", 0), (0,))},
    ),
    "deferred constraint": (
        [["INSERT INTO seat VALUES (1)", "SELECT count(*) FROM seat"]] * 2,
        either((1,), ("23505", 1)),
    ),
    "insert if absent": (
        [["INSERT INTO line (mood) SELECT 'sad' WHERE NOT EXISTS (SELECT FROM line) RETURNING id"]] * 2,
        either((1,), ()) | either((1,), (2,)),
    ),
    "a sequence keeps its gaps": (
        [["BEGIN", "SELECT nextval('tokens')", "ROLLBACK"], ["SELECT nextval('tokens')"]],
        either((1,), (2,)),
    ),
    "a lease expires in a pause": ([[TAKE_LEASE]] * 2, either((1,), ()) | either((1,), (2,))),
    "types": (
        [
            [
                r"""INSERT INTO line (mood, tags, data) VALUES ('glad', ARRAY['it''s', E'a\\"b', NULL], '{"a": [1.5]}')""",
                "UPDATE line SET lock_timeout = 3",
                "SELECT json_build_array(mood, tags, data, twice, lock_timeout)::text FROM line",
            ]
        ],
        {(("""["glad", ["it's","a\\\\\\"b",null], {"a": [1.5]}, 2, 3]""",),)},
    ),
    "uuids": (
        [
            [
                *["INSERT INTO line DEFAULT VALUES"] * 2,
                "SELECT count(DISTINCT token) FROM line WHERE token::text ~ '^.{14}4.{4}8'",
            ]
        ],
        {((2,),)},
    ),
    "trigger": ([["INSERT INTO audited VALUES (1)", Y]] * 2, {((2,), (2,)), *either((1,), (2,))}),
    "a stable function that writes": (
        [[*transact(put("y", 1), "SELECT disguised()"), X], [Y]],
        {((1, 1), (0,)), ((1, 1), (1,))},
    ),
    "partitions": (
        [["UPDATE other.event SET v = v + 1 WHERE id = 11"] * 12 + ["SELECT id FROM other.note"]],
        {((11,),)},
    ),
    "search path": (
        [["SET search_path = other", "SELECT count(*) FROM event"], ["TABLE event"]],
        {((2,), ("42P01",))},
    ),
    "cursor": (
        [transact(f"DECLARE c CURSOR FOR {X}", X, "FETCH c"), [put("x", 1)]],
        {((0, 0), ()), ((1, 0), ()), ((1, 1), ())},
    ),
    "a snapshot from before the row lock": (
        [[put("x", "v + 10") + f" AND ({Y}) = 0 RETURNING v"], [put("y", 1), put("x", 5)]],
        {((10,), ()), ((), ()), ((15,), ())},
    ),
    "a snapshot that lacks a matching row": (
        [
            ["WITH hit AS (UPDATE cell SET v = v WHERE v < 9 RETURNING v) SELECT sum(v) FROM hit"],
            ["INSERT INTO cell VALUES ('z', 4)", put("x", 1)],
        ],
        {((total,), ()) for total in (0, 4, 5, 1)},
    ),
    "a locking read whose snapshot lacks a matching row": (
        [
            ["SELECT k FROM cell WHERE v = 0 AND k <> 'y' ORDER BY k LIMIT 1 FOR UPDATE;"],
            ["INSERT INTO cell VALUES ('z', 0)", put("x", 1)],
        ],
        {(("x",), ()), (("z",), ()), ((), ())},
    ),
    "a write by key whose snapshot is older than its advisory lock": (
        [
            [
                put("x", "v")
                + " AND CASE WHEN pg_try_advisory_xact_lock(1) THEN v <> 2 ELSE true END RETURNING k"
            ],
            ["SELECT 1 FROM pg_advisory_lock(1)", put("x", 2), put("x", 1), "SELECT pg_advisory_unlock(1)"],
        ],
        {(("x",), (1, True)), ((), (1, True))},
    ),
    "now is the time of BEGIN": (
        [transact(X, "SELECT ends < now() FROM lease"), ["UPDATE lease SET ends = now()", put("x", 1)]],
        {((x, is_older), ()) for x in (0, 1) for is_older in (False, True)},
    ),
    "physical order": (
        [[put("x", 1)], [put("y", 1)], ["SELECT string_agg(k || v, '') FROM cell"]],
        {((), (), (order,)) for order in ("x0y0", "y0x1", "x0y1", "x1y1", "y1x1")},
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_outcomes(case):
    scripts, expected = CASES[case]
    result = search(*scripts, schema=SCHEMA)
    assert not result.violated
    assert result.seen == expected


def test_an_index_at_serializable_is_reported_only_with_a_concurrent_transaction():
    scripts = [transact(put(k, 1), level="SERIALIZABLE") for k in "xy"]
    assert limits.ONE_PLAN in str(search(*scripts).warnings)
    assert not search(scripts[0]).warnings


def test_the_ids_of_a_session_do_not_depend_on_the_others():
    (seen,) = search(*[["INSERT INTO job DEFAULT VALUES RETURNING id::text"] * 2] * 2, schema=SCHEMA).seen
    assert len({*seen[0], *seen[1]}) == 4


WAITERS = {
    "row": [
        transact(LOCK_X, put("y", "v + 1"), Y),
        transact(LOCK_X, Y),
        [put("x", "v + 1") + " RETURNING v"],
    ],
    "deadlock": [transact(*BOTH, X), transact(Y, *BOTH[::-1])],
    "second row": [transact(put("y", 1), put("x", 1)), transact("UPDATE cell SET v = v + 2", X)],
    "table": [transact(LOCK_X, "LOCK cell IN SHARE MODE"), transact(put("x", 1))],
    "shared": [
        transact("SELECT pg_advisory_xact_lock_shared(1)", put("x", 1)),
        transact("SELECT pg_advisory_xact_lock(1)", X),
        ["SELECT pg_try_advisory_xact_lock_shared(1)"],
    ],
}


@pytest.mark.parametrize("name", WAITERS)
def test_moving_a_waiter_loses_no_outcome(name, monkeypatch):
    reduced = search(*WAITERS[name]).outcomes
    monkeypatch.setattr(Database, "_overtake", lambda *_: None)
    assert search(*WAITERS[name], schema=f"{CELLS} -- a database without memoised steps").outcomes == reduced
    assert len(reduced) > 1


def test_a_timeout_in_the_options_of_a_connection():
    assert ((), ("55P03",)) in search(HOLD, [LOCK_X], options="-c lock_timeout=100").seen


def test_a_function_changes_only_its_own_session():
    read = "SELECT coalesce(current_setting('app.tenant', true), '')"
    assert search(["SELECT enter()", X, read], [put("y", 1), read], schema=SETTERS).seen == {
        ((1, 0, "a"), ("",))
    }
    assert ((), (1, "55P03")) in search(HOLD, ["SELECT hurry()", LOCK_X], schema=SETTERS).seen


def test_a_statement_that_waits_has_read_the_clock():
    stamp = "UPDATE lease SET ends = statement_timestamp() RETURNING extract(epoch FROM ends)::text"
    result = search(["BEGIN", "SELECT 1 FROM lease FOR UPDATE", "COMMIT"], [stamp], schema=SCHEMA)
    assert len(result.seen) == 1


@pytest.mark.parametrize("query", ["SELECT count(*) FROM pg_jobs", "SELECT peek()"])
def test_a_query_that_only_looks_constant_sees_a_write(query):
    schema = f"""{CELLS} CREATE TABLE pg_jobs (n int);
    CREATE FUNCTION peek() RETURNS int STABLE LANGUAGE plpgsql AS $$DECLARE r int;
    BEGIN SELECT n INTO STRICT r FROM pg_jobs; RETURN r; EXCEPTION WHEN no_data_found THEN RETURN 0; END$$"""
    result = search(["INSERT INTO pg_jobs VALUES (1)"], [query], schema=schema)
    assert result.seen == {((), (0,)), ((), (1,))}


def test_advisory_locks_can_deadlock():
    lock = "SELECT pg_advisory_xact_lock({})".format
    result = search(transact(lock(1), lock(2)), transact(lock(2), lock(1)))
    assert result.seen == {(("", ""), ("", "")), *either(("", ""), ("", "40P01"))}


@pytest.mark.parametrize("script", [HOLD, [put("x", 1)]], ids=["explicit", "implicit"])
def test_a_commit_can_be_lost_before_and_after_its_effect(script):
    result = search(script, lost=1)
    assert {(seen[0], dict(cells)["x"]) for seen, cells in result.outcomes} == {
        ((), 1),
        ((LOST,), 0),
        ((LOST,), 1),
    }


@pytest.mark.parametrize("late", [False, True])
def test_a_broken_connection_releases_its_locks_and_leaves_no_half(late):
    result = search(transact(*BOTH), transact(*BOTH), timeouts=1, late=late)
    assert not result.violated
    assert result.cells == {(("x", n), ("y", n)) for n in (1, 2)}


def test_a_crash_releases_the_locks_also_while_it_waits():
    result = search(transact(BOTH[0]), transact(BOTH[0]), crashes=1)
    assert not result.violated
    assert result.cells == {(("x", n), ("y", 0)) for n in (2, 3)}  # a process starts again


def test_a_crash_releases_an_advisory_lock():
    result = search(["SELECT pg_advisory_lock(1)", "SELECT pg_advisory_unlock(1)"], crashes=1)
    assert not result.violated
    assert result.seen == {(("", True),)}


def test_a_statement_can_commit_after_its_client_has_given_up_waiting():
    result = search(HOLD, [put("x", "v + 10")], timeouts=1)
    assert {dict(cells)["x"] for seen, cells in result.outcomes if seen == ((), (LOST,))} == {1, 11}
    assert not result.warnings


LIMITS = {
    "SEVERAL_ROWS": (
        ["UPDATE cell SET v = 1", "SELECT k FROM cell ORDER BY k FOR SHARE", "INSERT INTO seat VALUES (1), (2)", "SELECT pg_advisory_xact_lock(1), pg_advisory_xact_lock(2)"],
        [put("x", 1), "UPDATE cell SET v = 2 WHERE v = 1", LOCK_X, *transact(*BOTH, LOCK_X), "SELECT k FROM cell ORDER BY k"],
    ),
    "UNORDERED": (
        ["SELECT k FROM cell", "SELECT k FROM cell LIMIT 1", "SELECT DISTINCT ON (v) k FROM cell",
         "SELECT max(k || n) FROM (SELECT k, row_number() OVER () n FROM cell) _", "UPDATE parent SET id = 1 + v FROM cell",
         "UPDATE parent SET id = s.n FROM (VALUES (1), (1)) s (n)",
         "DELETE FROM cell WHERE k = (SELECT k FROM cell LIMIT 1)"],
        ["UPDATE parent SET id = 1 + v FROM cell WHERE k = 'x'", "SELECT k FROM cell ORDER BY k LIMIT 1", f"{X} LIMIT 21", "SELECT 1 FROM cell LIMIT 1", "SELECT v FROM cell",
         *transact("DECLARE c CURSOR FOR SELECT k FROM cell ORDER BY k", "FETCH ALL FROM c")],
    ),
    "PROGRAM": (
        ["SELECT bump()", "INSERT INTO audited VALUES (1)", "DELETE FROM parent", "DO $$BEGIN END$$"],
        [put("x", 1), "SELECT id FROM audited", "SELECT id FROM audited FOR UPDATE", "SELECT nextval('tokens')"],
    ),
    "SAMPLED": (["SELECT random() < 2"], ["SELECT gen_random_uuid() IS NULL", "SELECT 'random()'"]),
    "STALE": (
        [f"{X} AND pg_try_advisory_xact_lock(1)", f"{X} AND NOT EXISTS (SELECT FROM seat) FOR UPDATE SKIP LOCKED", "SELECT v FROM vacant WHERE k = 'x' FOR UPDATE NOWAIT",
         f"{X} AND NOT EXISTS (SELECT FROM seat) FOR UPDATE", "PREPARE p AS SELECT k FROM cell LIMIT 1 FOR UPDATE"],
        ["SELECT pg_try_advisory_xact_lock(1)", f"{LOCK_X} OF cell NOWAIT", f"UPDATE cell SET v = 1 WHERE k = 'x' AND v = ({LOCK_X} SKIP LOCKED)"],
    ),
    "CACHED": (["SELECT nextval('batches')"], ["SELECT nextval('tokens')"]),
    "REAL_TIME": (["SELECT ends < 'now' FROM lease", "SELECT LOCALTIME IS NULL"], ["SELECT ends < now() FROM lease"]),
    "TIE": (
        ["SELECT k FROM cell ORDER BY v LIMIT 1", "SELECT k FROM cell ORDER BY v DESC", "SELECT array_agg(k)::text FROM cell",
         "SELECT DISTINCT ON (v) k FROM cell ORDER BY v", "SELECT max(k || n) FROM (SELECT k, row_number() OVER (ORDER BY v) n FROM cell) _",
         "SELECT k FROM (TABLE cell UNION ALL VALUES ('z', 0)) _ ORDER BY v LIMIT 1 OFFSET 1", "SELECT DISTINCT k, v FROM cell ORDER BY v",
         "SELECT n FROM job ORDER BY id LIMIT 1", "DELETE FROM cell WHERE k = (SELECT k FROM cell ORDER BY v LIMIT 1 FOR UPDATE SKIP LOCKED)"],
        ["SELECT k FROM cell ORDER BY v, k LIMIT 1", "SELECT v FROM cell ORDER BY v LIMIT 1", "SELECT string_agg(k, '' ORDER BY k) FROM cell",
         "SELECT k FROM cell WHERE k > 'x' ORDER BY v LIMIT 1", "SELECT DISTINCT v FROM cell ORDER BY v", "SELECT n FROM job ORDER BY n, id",
         "SELECT array_agg(DISTINCT k)::text FROM cell", "SELECT k, v FROM cell UNION SELECT 'z', 1 ORDER BY k"],
    ),
    "NO_SLEEP": (["SELECT pg_sleep(1)"], ["SELECT 'pg_sleep(1)'"]),
    "SUPERUSER": (["SELECT count(*) FROM secret"], ["SET ROLE pg_monitor", "SELECT count(*) FROM secret"]),
    "NEVER_IDLE": ([f"SET idle_in_transaction_session_timeout = '1s'; {X}"], ["SET idle_session_timeout = 0", X]),
    "INVALID": (["TABLE absent", "SELECT absent FROM cell", "SELECT FROM FROM"], [add("x"), "SELECT 1 / v FROM cell"]),
}  # fmt: skip


@pytest.mark.parametrize("limit", LIMITS)
def test_a_limit_is_reported_only_if_it_is_touched(limit):
    touching, innocent = LIMITS[limit]
    warnings = " ".join(search(touching, schema=SCHEMA).warnings)
    assert warnings.count(getattr(limits, limit)) == len(touching)
    assert search(innocent, schema=SCHEMA).warnings == []


@pytest.mark.parametrize(
    "sql",
    [
        "TRUNCATE cell",
        "LISTEN jobs",
        "CREATE TEMP TABLE t ()",
        "SELECT lastval()",
        "SELECT 'open",
        "BEGIN; LOCK cell",
        "SELECT 1 INTO t",
        "CREATE TABLE IF NOT EXISTS t ()",
        "CREATE INDEX IF NOT EXISTS i ON cell (v)",
        "CREATE SEQUENCE IF NOT EXISTS n",
        "CREATE SCHEMA IF NOT EXISTS other",
        f"{put('x', 1)}; CREATE TABLE IF NOT EXISTS t ()",
    ],
)
def test_state_that_cannot_be_restored_is_refused(sql):
    with pytest.raises(SpecError, match=r"is not supported|ACCESS EXCLUSIVE"):
        search([sql])


def test_creating_what_exists_only_takes_its_lock():
    table, index = (
        "CREATE TABLE IF NOT EXISTS cell ()",
        "CREATE UNIQUE INDEX IF NOT EXISTS cell_pkey ON cell (k)",
    )
    assert search([table, index, X], HOLD).seen == {((0,), ()), ((1,), ())}
    assert search(["SET lock_timeout = 1", index], HOLD).seen == {((), ()), (("55P03",), ())}


def test_a_result_that_differs_between_runs_is_refused():
    with pytest.raises(SpecError, match="another result"):
        search(["SELECT txid_current()"])


def test_only_the_query_that_locks_can_select_its_row_by_key():
    keys = {"cell": [frozenset({"k"})]}
    outer = Statement("SELECT k FROM (SELECT k FROM cell LIMIT 1 FOR UPDATE) c WHERE k = 'x'")
    assert outer.needs_pause(keys, ())
    assert not Statement("SELECT k FROM cell WHERE k = 'x' FOR UPDATE").needs_pause(keys, ())


@pytest.mark.parametrize(("column", "pauses"), [("w.k", True), ("c.k", False), ("C.K", False)])
def test_a_column_of_another_source_is_no_key(column, pauses):
    query = f"SELECT c.k FROM cell c, (VALUES ('x')) w(k) WHERE {column} = 'x' LIMIT 1 FOR UPDATE OF c"
    assert Statement(query).needs_pause({"cell": [frozenset({"k"})]}, ()) == pauses


@pytest.mark.parametrize(
    "source", ["cell c(a, k) WHERE c.k = 'x'", """cell c, (VALUES ('x')) "C"(k) WHERE "C".k = 'x'"""]
)
def test_a_column_that_only_has_the_name_of_a_key_is_no_key(source):
    query = f"SELECT 1 FROM {source} LIMIT 1 FOR UPDATE OF c"
    assert Statement(query).needs_pause({"cell": [frozenset({"k"})]}, ())


@pytest.mark.parametrize(("join", "has_ties"), [("", False), (", (VALUES ('x')) w(k)", True)])
def test_an_order_by_key_is_total_only_without_a_join(join, has_ties):
    query = Statement(f"SELECT v FROM cell{join} ORDER BY k LIMIT 1")
    assert query.may_have_ties({"cell": [frozenset({"k"})]}, ()) == has_ties


@pytest.mark.parametrize("key", ["id", "é"])
def test_a_column_that_differs_from_a_key_only_in_case_is_no_key(key):
    schema = f"""{CELLS}
    CREATE TABLE pair ({key} int PRIMARY KEY, "{key.upper()}" int); INSERT INTO pair VALUES (1, 0), (2, 0);
    """
    (warning,) = search(
        [f'SELECT {key} + 0 FROM pair ORDER BY "{key.upper()}" LIMIT 1'], schema=schema
    ).warnings
    assert limits.TIE in warning
