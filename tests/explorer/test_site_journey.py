"""The static site in a real browser, with Pyodide."""

import re
import threading
from collections.abc import Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest

from checker.teaching.exercise import find_exercise
from tests.teaching.manual import SOLUTION

pytestmark = pytest.mark.external

PATIENCE_MS = 240_000
"""Python starts twice in the browser, which a busy machine may take minutes for: this only ends what hangs."""

GUARD = "if s.decision is not None or not self.may_commit(s):"


class Quiet(SimpleHTTPRequestHandler):
    """The server of `python3 -m http.server`, without its log."""

    def log_message(self, format: str, *args: Any) -> None:
        pass


@pytest.fixture
def address(site: Path) -> Iterator[str]:
    """The address of a folder on loopback."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Quiet, directory=str(site))) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


@pytest.fixture
def page(chromium: Any, address: str) -> Iterator[Any]:
    """A page that must not contact another host or raise an error."""
    page = chromium.new_page(viewport={"width": 1280, "height": 720})
    page.set_default_timeout(PATIENCE_MS)
    wrong: list[str] = []
    page.on(
        "request",
        lambda request: (
            None if request.url.startswith((address, "data:", "file:")) else wrong.append(request.url)
        ),
    )
    page.on("pageerror", lambda error: wrong.append(str(error)))
    page.on("console", lambda message: wrong.append(message.text) if message.type == "error" else None)
    yield page
    page.close()
    assert wrong == []


def test_a_cluster_plays_beyond_its_bounds(page, address):
    page.goto(f"{address}explore.html?spec=paxos-nodes")
    page.locator("#position", has_text="step 0 of 0").wait_for()
    page.keyboard.press("Space")
    page.locator(".timer").wait_for()
    assert "no limit" in page.inner_text("#faults")


def replace_line(page, old, new):
    page.locator(".cm-line", has_text=old).first.click()
    page.keyboard.press("End")
    page.keyboard.press("Shift+Home")
    page.keyboard.insert_text(new)


def expect_verdict(page, text):
    """Wait for a verdict, which must be in view."""
    verdict = page.locator(".verdict", has_text=text)
    verdict.wait_for()
    box = verdict.bounding_box()
    assert 0 <= box["y"] <= 720 - box["height"]


def test_a_student_breaks_a_protocol_sees_the_trace_and_restores_it(page: Any, address: str) -> None:
    page.goto(address)
    page.get_by_label("Search").fill("resource managers commit")
    page.get_by_role("link", name="two-phase-commit", exact=True).click()
    page.get_by_role("button", name=re.compile("^rm1: .*prepares")).click()
    page.locator("#position", has_text="step 1 of 1").wait_for()

    page.get_by_role("button", name="Edit", exact=True).click()
    page.get_by_text("unchanged", exact=True).wait_for()
    assert page.locator(".cm-lineNumbers").is_visible()
    colours = page.locator(".cm-line span").evaluate_all("all => all.map(x => getComputedStyle(x).color)")
    assert len(set(colours)) > 2
    check = page.get_by_role("button", name="Check", exact=True)

    replace_line(page, GUARD, "if s.decision != None")
    check.click()
    expect_verdict(page, "is not Python")

    replace_line(page, "if s.decision != None", "if s.decision is not None:")
    page.keyboard.press("Control+Enter")
    expect_verdict(page, "Violated: ")
    page.locator("#position", has_text=re.compile(r"step (\d) of \1")).wait_for()
    page.locator("#caption", has_text="commit").wait_for()

    page.get_by_role("button", name="Back to the original").click()
    page.locator("[role=alert]", has_text="The trace ends before step").wait_for()
    assert page.locator(".verdict").count() == 0
    check.click()
    expect_verdict(page, "Every property holds: 288 states in 80 orbits.")

    replace_line(page, "def ", "def")
    assert page.locator(".verdict").count() == 0
    check.click()
    expect_verdict(page, "is not Python")

    page.get_by_role("button", name="Controls").click()
    page.get_by_role("button", name=re.compile("Can it still go wrong")).click()
    assert "is not Python" not in page.inner_text(".hunt .answer")


def test_the_figure_8_exercise_plays_to_its_end_and_does_not_give_its_answer_away(page, address):
    page.goto(address + "exercises.html")
    page.get_by_role("link", name="Figure 8").click()
    page.get_by_role("button", name="to the end").click()
    page.locator("#verdict.violated").wait_for()
    page.get_by_role("button", name="Controls").click()
    assert (
        page.get_by_role("button", name=re.compile("Edit|Side by side|too late|decisive|go wrong")).count()
        == 0
    )
    for answer, verdict in (("3", "Not yet"), (find_exercise("figure-8").solution, "Right")):
        page.get_by_label("your answer").fill(answer)
        page.keyboard.press("Enter")
        expect_verdict(page, verdict)


def test_a_lecturers_exercise_is_graded_even_after_an_endless_loop(page, address):
    page.goto(address + "explore.html?exercise=late-update")
    page.locator(".cm-line").first.wait_for()
    page.get_by_role("button", name="Submit my answer").click()
    expect_verdict(page, "Not yet")
    assert page.get_by_role("link", name="Show the trace").count() == 1
    replace_line(page, "return True", "while True: pass")
    page.keyboard.press("Control+Enter")
    page.get_by_role("button", name="Stop").click()
    page.get_by_text("The grading was stopped.").wait_for()
    replace_line(page, "while True", SOLUTION)
    page.keyboard.press("Control+Enter")
    expect_verdict(page, "Passes the visible checks")
    replace_line(page, SOLUTION, "return False")
    assert page.locator(".verdict").count() == 0
    page.once("dialog", lambda dialog: dialog.accept())
    page.get_by_role("button", name="Start again").click()
    page.locator(".cm-line", has_text="return True").wait_for()
    assert "def never_goes_back" in page.text_content(".listing")


def test_without_python_a_prediction_shows_its_trace_but_not_the_next_step(page, site):
    page.goto((site / "explore.html").as_uri() + "?exercise=what-the-manager-knows")
    page.locator("#position", has_text="step 3 of 3").wait_for()
    page.get_by_role("button", name="Controls").click()
    assert page.locator("#state button.step:visible").count() == 0
    page.get_by_label("your answer").fill("{n3}")
    page.keyboard.press("Enter")
    expect_verdict(page, "plays only recorded traces")


@pytest.mark.parametrize("query", ["exercise=constructor", "spec=own/exercises/late-update/replica.py"])
def test_an_address_outside_the_catalog_opens_nothing(page, address, query):
    page.goto(f"{address}explore.html?{query}")
    page.locator("#trouble", has_text="This site has no such").wait_for()
    assert not page.locator("#edit").is_visible()
