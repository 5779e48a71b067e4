"""Starts the system's Redis and PostgreSQL on private Unix sockets. The path of `tmp_path` can be too long for one."""

import os
import shutil
import signal
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest


@contextmanager
def _serve(command, **options):
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options
    ) as server:
        try:
            assert any("ready to accept connections" in line.lower() for line in server.stdout)
            yield
        finally:
            server.send_signal(signal.SIGINT)
            server.communicate()


@contextmanager
def redis_server():
    """Yield the path of a new server's socket."""
    if shutil.which("redis-server") is None:
        pytest.skip("redis-server is not installed")
    with tempfile.TemporaryDirectory() as folder:
        path = str(Path(folder, "redis.sock"))
        with _serve(["redis-server", "--port", "0", "--unixsocket", path, "--save", "", "--dir", folder]):
            yield path


@contextmanager
def postgres_server(**settings):
    """Yield the connection string of a new server."""
    initdb = max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=shutil.which("initdb"))
    if initdb is None:
        pytest.skip("PostgreSQL is not installed")
    with tempfile.TemporaryDirectory() as folder:
        options = {"cwd": folder}
        if os.geteuid() == 0:  # PostgreSQL must run as an unprivileged user
            options["user"] = "nobody"
            shutil.chown(folder, "nobody")
        create = [initdb, "-D", "data", "-U", "test", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync"]
        subprocess.run(create, check=True, stdout=subprocess.DEVNULL, **options)
        # Logged errors would fill the pipe, which nothing reads while the tests run.
        settings |= {"log_min_messages": "log", "fsync": "off", "autovacuum": "off"}
        command = [Path(initdb).with_name("postgres"), "-D", "data", "-h", "", "-k", folder, "-p", "5432"]
        with _serve([*command, *(f"--{name}={value}" for name, value in settings.items())], **options):
            yield f"host={folder} port=5432 user=test dbname=postgres"
