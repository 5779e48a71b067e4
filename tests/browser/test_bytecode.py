"""Bytecode in the archives of the site: Python takes it, and never for another source than its own."""

from __future__ import annotations

import io
import json
import subprocess
import sys
from functools import partial
from http.server import ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from typing import Any
from zipfile import ZipFile

import pytest

from checker.browser.archives import archive_of, files_in
from checker.browser.bytecode import (
    LIBRARY,
    STANDARD,
    add_bytecode,
    library_with_bytecode,
    standard_with_bytecode,
)
from checker.browser.site import PAGE
from tests.browser.test_site_journey import Quiet

PRINTS = "import sys; sys.path.insert(0, sys.argv[1]); import told; print(told.WORD, told.__file__)"


def told_by(place: Path) -> list[str]:
    """What the module `told` of a folder or an archive says to a Python of its own."""
    command = [sys.executable, "-I", "-B", "-c", PRINTS, str(place)]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()


def test_bytecode_is_taken_until_the_source_changes(tmp_path: Path) -> None:
    """Bytecode of another source under the hash of this one shows which of the two Python has run."""
    made = files_in(library_with_bytecode(archive_of([("told.py", b"WORD = 'first'")])))
    other = files_in(library_with_bytecode(archive_of([("told.py", b"WORD = 'other'")])))
    (name,) = set(made) - {"told.py"}
    (tmp_path / "__pycache__").mkdir()
    (tmp_path / "told.py").write_bytes(made["told.py"])
    (tmp_path / name).write_bytes(made[name][:16] + other[name][16:])
    assert told_by(tmp_path)[0] == "other"
    (tmp_path / "told.py").write_text("WORD = 'third'")
    assert told_by(tmp_path)[0] == "third"


def test_standard_modules_come_from_their_bytecode(tmp_path: Path) -> None:
    made = io.BytesIO()
    with ZipFile(made, "w") as archive:
        archive.writestr("told.py", "WORD = 'first'")
        archive.writestr("silent.py", "")
    file = tmp_path / "standard.zip"
    file.write_bytes(standard_with_bytecode(made.getvalue(), {"told.py", "absent.py"}))
    assert ZipFile(file).namelist() == ["told.py", "silent.py", "told.pyc"]
    assert told_by(file) == ["first", str(file / "told.pyc")]


def site_in(folder: Path) -> dict[str, bytes]:
    """A folder with the archives of a site, and a Pyodide that is none."""
    (folder / "pyodide").mkdir(parents=True)
    (folder / "pyodide" / "pyodide.mjs").write_text("this is no module")
    for name in (LIBRARY, STANDARD):
        (folder / name).write_text(name)
    return {name: (folder / name).read_bytes() for name in (LIBRARY, STANDARD)}


@pytest.mark.parametrize(
    ("node", "why"),
    [(None, "Node.js is not here"), ("echo 'SyntaxError: no module' >&2; exit 1", "SyntaxError: no module")],
)
def test_without_node_the_site_stays_as_it_is(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, node: str | None, why: str
) -> None:
    archives = site_in(tmp_path / "site")
    programs = tmp_path / "programs"
    programs.mkdir()
    if node is not None:
        (programs / "node").write_text(f"#!/bin/sh\n{node}\n")
        (programs / "node").chmod(0o755)
    monkeypatch.setenv("PATH", str(programs))
    assert why in add_bytecode(tmp_path / "site")
    assert archives == {name: (tmp_path / "site" / name).read_bytes() for name in archives}


@pytest.mark.slow
def test_the_page_unpacks_what_was_packed(chromium: Any, tmp_path: Path) -> None:
    """In the browser, which has no other way to the library."""
    files = {"a/long.py": b"x = 1\n" * 9000, "a/empty.py": b"", "ä.txt": "ü".encode()}
    (tmp_path / LIBRARY).write_bytes(archive_of(files.items()))
    (tmp_path / "archive.js").write_bytes((PAGE / "archive.js").read_bytes())
    (tmp_path / "index.html").write_text("<!doctype html>")
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Quiet, directory=str(tmp_path))) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        page = chromium.new_page()
        page.goto(f"http://127.0.0.1:{server.server_port}/")
        found = page.evaluate(
            """async () => {
                const { unpacked } = await import("/archive.js");
                const files = await unpacked(await (await fetch("/quorate.zip")).arrayBuffer());
                return JSON.stringify(files.map(([name, bytes]) => [name, [...bytes]]));
            }"""
        )
        page.close()
        server.shutdown()
    assert {name: bytes(data) for name, data in json.loads(found)} == files
