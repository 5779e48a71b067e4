"""The static site in a real browser, with Python inside: from the start page to a protocol that a reader breaks and mends.

QUORATE_PYODIDE names an unpacked copy of Pyodide, as `quorate explore --site` takes it.  Without a copy the same journeys go through
the same pages, and Python answers beside the server.
"""

from __future__ import annotations

import os
import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest

from checker.browser.site import write_site
from checker.exercises.site_page import build_course_files
from tests.browser.python_beside import LOADS, pythons
from tests.browser.test_site import copy_of_pyodide

PATIENCE_MS = 240_000
"""Python starts twice in the browser, which a busy machine may take minutes for: this only ends what hangs."""

GUARD = "if s.decision is not None or not self.may_commit(s):"


class Quiet(SimpleHTTPRequestHandler):
    """The server of `python3 -m http.server`, without its log."""

    def log_message(self, format: str, *args: Any) -> None:
        pass


@pytest.fixture(params=["Pyodide", "Python beside the server"])
def address(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[str]:
    """The site behind a server for plain files; with Pyodide where there is a copy."""
    site = tmp_path / "site"
    if request.param == "Pyodide":
        python = os.environ.get("QUORATE_PYODIDE")
        if not python:
            pytest.skip("QUORATE_PYODIDE names no copy of Pyodide")
        write_site(site, Path(python), build_course_files)
        with serving(Quiet, site) as found:
            yield found
        return
    write_site(site, copy_of_pyodide(tmp_path / "pyodide"), build_course_files)
    (site / "pyodide" / "pyodide.mjs").write_text(LOADS)
    with pythons(site) as answering, serving(answering, site) as found:
        yield found


@contextmanager
def serving(handler: type[SimpleHTTPRequestHandler], site: Path) -> Iterator[str]:
    """The address of a folder on loopback."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(handler, directory=str(site))) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


@pytest.fixture
def page(chromium: Any, address: str) -> Iterator[Any]:
    """A page that asks no other machine, and meets no error."""
    made = chromium.new_page(viewport={"width": 1200, "height": 900})
    made.set_default_timeout(PATIENCE_MS)
    wrong: list[str] = []
    made.on("request", lambda one: None if one.url.startswith((address, "data:")) else wrong.append(one.url))
    made.on("pageerror", lambda error: wrong.append(str(error)))
    made.on("console", lambda message: wrong.append(message.text) if message.type == "error" else None)
    yield made
    made.close()
    assert wrong == []


@pytest.mark.slow
def test_a_student_breaks_a_protocol_sees_the_run_and_mends_it(page: Any, address: str) -> None:
    page.goto(address)
    page.get_by_label("Search").fill("resource managers commit")
    page.get_by_role("link", name="two-phase-commit", exact=True).click()
    page.get_by_role("button", name="rm1: rm prepares").click()
    page.locator("#bar span", has_text="step 1 of 1").wait_for()

    page.get_by_text("Change this protocol, and check it again").click()
    source = page.get_by_role("textbox", name="source")
    page.get_by_text("as in the library").wait_for()
    text = source.input_value()
    assert GUARD in text
    check = page.get_by_role("button", name="Check", exact=True)

    source.fill(text.replace(GUARD, "if s.decision is not None"))
    check.click()
    page.locator(".verdict", has_text="is not Python").wait_for()

    source.fill(text.replace(GUARD, "if s.decision is not None:"))
    check.click()
    page.locator(".verdict", has_text="Violated: ").wait_for()
    page.locator(".light.violated").first.wait_for()
    address_of_run = page.url
    assert "may_commit" not in address_of_run

    page.get_by_role("button", name="Back to the original").click()
    check.click()
    page.locator(".verdict", has_text="Every property holds: 288 states in 80 orbits.").wait_for()
    page.locator("[role=alert]", has_text="The trace ends before step").wait_for()

    page.get_by_role("button", name=re.compile("Can it still go wrong")).click()
    page.locator(".hunt .answer").wait_for()


@pytest.mark.full
def test_an_exercise_is_judged_beside_its_run(page: Any, address: str) -> None:
    page.goto(address)
    page.get_by_role("link", name="Exercises of the course").click()
    page.get_by_role("link", name="What the manager knows").click()
    page.get_by_label("your answer").fill("{rm1}")
    page.get_by_role("button", name="Submit my answer").click()
    page.locator(".verdict.bad", has_text="Not yet").wait_for()
    page.locator("#bar span", has_text="step 2 of 2").wait_for()
    page.get_by_label("your answer").fill("{rm2}")
    page.keyboard.press("Enter")
    page.locator(".verdict.good", has_text="Right").wait_for()
