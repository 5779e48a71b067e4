"""Whole commands on ordinary application code: pools, two Django models, and the limits that a package meets."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.external

for package in ("django", "psycopg", "psycopg2", "sqlalchemy", "sqlglot"):
    pytest.importorskip(package)

from checker.engine.servers.postgres.display import shorten  # noqa: E402 - it needs sqlglot

HEAD = """
from quorate import Model, PostgresServer, Shared, at_end, frozen, process

class State(Shared):
    db: PostgresServer = PostgresServer(setup="CREATE TABLE t AS SELECT generate_series(1, 2) n")
"""
MODEL = """
@frozen
class {}(Model[State]):
    @process
    def client(self, s: State) -> None:
        {}

    @at_end
    def ends(self, s: State) -> bool:
        return True
"""


def run(folder, top, *options, **bodies):
    (folder / "app.py").write_text(top + HEAD + "".join(MODEL.format(*pair) for pair in bodies.items()))
    command = [sys.executable, "-m", "checker", "check", *(f"app.py:{name}" for name in bodies), *options]
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    return result.returncode, " ".join((result.stdout + result.stderr).split())


POOLS = """
import psycopg2.pool
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session

ENGINE = create_engine("postgresql+psycopg://db.invalid/app")

def lock(open):
    with open() as db:
        db.execute(text("SELECT pg_advisory_lock(1)"))
        db.commit()
        db.execute(text("SELECT pg_advisory_unlock(1)"))

def set_tenant():
    pool = psycopg2.pool.ThreadedConnectionPool(1, 2)
    (db := pool.getconn()).cursor().execute("SET app.tenant = 'a'")
    db.commit()
    pool.putconn(db)
"""


def test_a_pool_is_reported_only_if_threads_could_observe_it(tmp_path):
    _, output = run(
        tmp_path,
        POOLS,
        Held="lock(ENGINE.connect)",
        Returned="lock(lambda: Session(ENGINE))",
        Setting="set_tenant()",
        Nested="[ENGINE.connect(), ENGINE.connect()]",
    )
    held, returned, setting, nested = output.split("holds:")[1:]
    assert "pool" not in held
    assert "returns a connection to its pool" in returned
    assert "returns a connection to its pool" in setting
    assert "a second connection" in nested


DJANGO = """
import django
from django.conf import settings
from django.db import connection

settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "db.invalid", "NAME": "a"}})
django.setup()
"""


def test_two_django_models_in_one_command(tmp_path):
    execute = "connection.cursor().execute('SELECT {} FROM t')".format
    code, output = run(tmp_path, DJANGO, Good=execute("count(*)"), Bad=execute("1 / 0"))
    assert (code, output.count("FAIL"), "division by zero" in output) == (1, 1, True), output


def test_a_limit_inside_a_package_is_a_note_but_a_missing_table_is_a_warning(tmp_path):
    (folder := tmp_path / "site-packages").mkdir()
    (folder / "orm.py").write_text(
        "import contextlib, psycopg\ndef ask(sql):\n    with contextlib.suppress(psycopg.Error):\n"
        "        psycopg.connect().execute(sql)\n"
    )
    top = "import sys\nsys.path.append('site-packages')\nimport orm"
    code, output = run(tmp_path, top, "--strict", Rows="orm.ask('SELECT n FROM t')")
    assert (code, "meet 1 limit" in output) == (0, True), output
    assert run(tmp_path, top, "--strict", Absent="orm.ask('TABLE absent')")[0] == 3


def test_a_long_statement_keeps_its_set_and_where():
    columns = ", ".join(f"column_{n} = '{'x' * 200 * (not n)}'" for n in range(12))
    text = shorten(f"UPDATE job SET {columns} WHERE id = 7 AND version = 3")
    assert text.endswith("column_11 = '' WHERE id = 7 AND version = 3")
    assert "x" * 50 not in text


ORM = """
from sqlalchemy import Column, Integer, create_engine, select
from sqlalchemy.orm import DeclarativeBase, Session, relationship, selectinload

class Base(DeclarativeBase): ...

class Row(Base):
    __tablename__ = "t"
    n = Column(Integer, primary_key=True)

LINKS = [f"link{n}" for n in range(6)]
for name in LINKS:
    setattr(Row, name, relationship(Row, primaryjoin="Row.n == remote(foreign(Row.n))", viewonly=True, uselist=True, omit_join=False))

def load(count):
    options = [selectinload(getattr(Row, name)) for name in LINKS[:count]]
    Session(create_engine("postgresql+psycopg://db.invalid/a")).scalars(select(Row).where(Row.n == 1).options(*options)).all()
"""


def test_the_loaders_of_a_query_are_no_loop_but_their_order_is_reported(tmp_path):
    code, output = run(tmp_path, ORM, One="load(1)", Six="load(6)")
    one, six = output.split("holds:")[1:]
    assert (code, "cut off" in output) == (3, False), output
    assert "several relationships" not in one
    assert "several relationships" in six
