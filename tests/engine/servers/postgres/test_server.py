"""The private server starts for any user, and neither it nor a guest outlives the checker."""

import os
import signal
import subprocess
import sys
import time
from contextlib import suppress

import psutil
import pytest

from checker.engine.servers.postgres import server
from checker.lang.errors import CallError
from tests.conftest import ROOT

pytestmark = pytest.mark.external

pytest.importorskip("psycopg2")
pytest.importorskip("sqlglot")

SPEC = """
import select, sys, psycopg2
from quorate import Model, PostgresServer, Shared, check, frozen, process

class State(Shared):
    db: PostgresServer = PostgresServer(setup="CREATE TABLE t (n int)")

@frozen
class Spec(Model[State]):
    hangs: bool

    @process
    def main(self, s: State) -> None:
        connection = psycopg2.connect("")
        connection.cursor().execute("INSERT INTO t VALUES (1)")
        if self.hangs:
            select.select([], [], [])

assert check(Spec(hangs=False)).holds
print(flush=True)
if input():
    check(Spec(hangs=True))
"""

AS_ORDINARY_USER = """
import os, pwd, tempfile
from checker.engine.servers.postgres.server import Server
if not os.geteuid():
    tempfile.tempdir, account = "/tmp", pwd.getpwnam("nobody")
    os.setgroups([]), os.setgid(account.pw_gid), os.setuid(account.pw_uid)
server = Server()
print(server.create_database(), os.stat(server.folder).st_uid == os.geteuid() != 0)
server.stop()
print(os.path.exists(server.folder))
"""


@pytest.fixture(autouse=True)
def require_postgres():
    try:
        server.find_programs()
    except CallError:
        pytest.skip("needs PostgreSQL")


def run_python(source):
    return subprocess.run(
        [sys.executable, "-c", source], capture_output=True, text=True, cwd=ROOT, timeout=60
    )


def wait_for(find):
    deadline = time.monotonic() + 20
    while time.monotonic() < deadline:
        with suppress(psutil.NoSuchProcess):
            if result := find():
                return result
        time.sleep(0.05)
    raise AssertionError("timed out")


def is_running(process):
    try:
        return process.is_running() and process.status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


@pytest.mark.parametrize("is_suspended", [False, True])
@pytest.mark.parametrize("ending", [None, signal.SIGINT, signal.SIGKILL])
def test_nothing_outlives_the_checker(ending, is_suspended, tmp_path):
    (tmp_path / "spec.py").write_text(SPEC)
    command, pipes = (
        [sys.executable, tmp_path / "spec.py"],
        dict.fromkeys(("stdin", "stdout"), subprocess.PIPE),
    )
    with psutil.Popen(command, cwd=ROOT, text=True, **pipes) as checker:
        try:
            assert checker.stdout.readline() == "\n"
            postmaster = next(child for child in checker.children() if child.name() == "postgres")
            folder, earlier = os.path.dirname(postmaster.cwd()), set(checker.children())
            if ending:
                print("hang", file=checker.stdin, flush=True)
                wait_for(lambda: [child for child in set(checker.children()) - earlier if child.children()])
            if is_suspended:
                wait_for(
                    lambda: [
                        child.suspend() for child in postmaster.children() if "[local]" in child.cmdline()[0]
                    ]
                )
            descendants = checker.children(recursive=True)
            if ending:
                checker.send_signal(ending)
            else:
                print(file=checker.stdin, flush=True)
            code = checker.wait(60)
        finally:
            with suppress(psutil.NoSuchProcess):
                checker.kill()
    assert ending or code == 0
    wait_for(lambda: not any(map(is_running, descendants)) and not os.path.exists(folder))


def test_the_server_has_no_port_and_a_private_folder_and_is_never_root():
    with server.use_server() as private:
        process = psutil.Process(private._process.process.pid)
        assert process.net_connections("inet") == []
        assert process.uids().effective != 0
        assert os.stat(private.folder).st_mode & 0o077 == 0


def test_an_ordinary_user_can_start_it():
    result = run_python(AS_ORDINARY_USER)
    assert result.stdout == "check1 True\nFalse\n", result.stderr


def test_a_missing_program_says_how_to_install_it(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(server, "_FOLDERS", ())
    with pytest.raises(CallError, match=r"(?s)not installed.*apt install postgresql"):
        server.Server()


def test_a_missing_parser_says_how_to_install_it(tmp_path):
    (tmp_path / "spec.py").write_text(f"import sys; sys.modules['sqlglot'] = None\n{SPEC}")
    result = subprocess.run(
        [sys.executable, tmp_path / "spec.py"], capture_output=True, text=True, timeout=60
    )
    assert "install" in result.stderr.partition("needs the package `sqlglot`")[2]
    assert "sqlglot>=" in result.stderr
