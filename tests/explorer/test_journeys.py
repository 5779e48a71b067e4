"""User journeys in a real browser: with a mouse, with only the keyboard, on a phone, and offline.

Tests wait for page content, never for a fixed time.
"""

import re
from collections.abc import Callable, Iterator
from pathlib import Path
from random import Random
from typing import Any

import pytest
from click.testing import CliRunner

from checker.cli.app import group
from checker.library.discovery import library
from tests.explorer.walks import LETTERS

pytestmark = pytest.mark.external

PATIENCE_MS = 120_000
"""A busy machine may take its time: this only ends what hangs."""

Page = Any
Serve = Callable[..., str]


@pytest.fixture
def open_page(chromium: Any) -> Iterator[Callable[..., Page]]:
    """A function that opens pages offline. Any request to another host is an error."""
    contexts: list[Any] = []
    wrong: list[str] = []

    def opening(address: str, width: int = 1200, height: int = 900, **options: str) -> Page:
        context = chromium.new_context(
            viewport={"width": width, "height": height}, has_touch=width < 500, **options
        )
        contexts.append(context)
        page = context.new_page()
        page.set_default_timeout(PATIENCE_MS)
        page.on("request", lambda request: wrong.append(request.url) if is_elsewhere(request.url) else None)
        page.on("pageerror", lambda error: wrong.append(str(error)))
        page.on("console", lambda message: wrong.append(message.text) if message.type == "error" else None)
        page.goto(address)
        open_drawer(page)
        return page

    yield opening
    for context in contexts:
        context.close()
    assert wrong == []


def open_drawer(page: Page) -> None:
    page.locator("#play").wait_for()
    if page.locator("#drawer").is_hidden():
        page.keyboard.press("d")


def is_elsewhere(url: str) -> bool:
    return re.match(r"(http://localhost:\d+/|data:|file:)", url) is None


def wait_for_step(page: Page, number: int, of: int) -> None:
    """Wait until the page shows a step of the trace."""
    page.locator("#bar span", has_text=re.compile(f"^step {number} of {of}$")).wait_for()


def press(page: Page, name: str, number: int) -> None:
    """Press the first button with a name, and wait for the step that it takes."""
    page.get_by_role("button", name=re.compile(name)).first.click()
    wait_for_step(page, number, number)


def test_clicking_to_a_violation_and_sharing_its_link(serve: Serve, open_page: Callable[..., Page]) -> None:
    """A crash loses a vote, which gives two leaders in one term. The link is then opened on another server."""
    page = open_page(serve("raft-forgets-vote"))
    press(page, "^n1: election timeout", 1)
    press(page, "^deliver RequestVote t1 from n1 to n2$", 2)
    press(page, "^deliver VoteReply t1 yes from n2 to n1$", 3)
    press(page, "^n2: crashes", 4)
    press(page, "^n2: restarts", 5)
    press(page, "^n3: election timeout", 6)
    press(page, "^deliver RequestVote t1 from n3 to n2$", 7)
    press(page, "^deliver VoteReply t1 yes from n2 to n3$", 8)
    light = page.locator(".light.violated")
    assert light.inner_text().startswith("✖election safety")
    light.click()
    page.locator(".reason", has_text="At most one leader can be elected in a given term.").wait_for()

    other = open_page(serve("raft-forgets-vote") + "#" + page.url.partition("#")[2])
    wait_for_step(other, 8, 8)
    assert other.locator(".light.violated").count() == 1
    other.get_by_role("button", name="step 0, start").click()
    wait_for_step(other, 0, 8)
    assert other.locator(".light.violated").count() == 0
    other.reload()
    wait_for_step(other, 0, 8)


@pytest.mark.parametrize(
    "spec",
    [entry.id for entry in library()[0] if entry.variant_of is None],
)
def test_twenty_random_clicks_in_every_protocol_survive_a_reload(
    spec: str, serve: Serve, open_page: Callable[..., Page]
) -> None:
    """The test stops early if no step is enabled."""
    page, random = open_page(serve(spec), reduced_motion="reduce"), Random(spec)
    steps = page.locator("#state button.step:not(.closed), #state button[data-key^='deliver ']")
    for number in range(1, 21):
        if not steps.count():
            break
        steps.nth(random.randrange(steps.count())).click()
        wait_for_step(page, number, number)
    displayed = page.locator("#state").inner_text(), page.locator("#lights").inner_text()
    page.reload()
    open_drawer(page)
    assert (page.locator("#state").inner_text(), page.locator("#lights").inner_text()) == displayed


def test_figure_8_is_four_clicks_from_its_decisive_step(serve: Serve, open_page: Callable[..., Page]) -> None:
    """The decisive step is not marked until the user asks for it, because an exercise asks for that step."""
    page = open_page(serve("reference-raft-commits-earlier-terms"))
    page.get_by_role("link", name="raft figure 8").click()
    wait_for_step(page, 0, 28)
    assert not page.locator("#drawer").is_visible()
    page.get_by_role("button", name="Controls").click()
    assert page.locator("#run button", has_text="decisive").count() == 0
    page.get_by_role("button", name="When was it too late?").click()
    wait_for_step(page, 17, 28)
    page.locator("#state", has_text="This is the decisive step.").wait_for()
    assert "commit_index" in page.locator("#state .welcome").inner_text()
    assert page.locator("#run button", has_text="decisive").count() == 1
    page.keyboard.press("End")
    page.locator(".light.violated").first.click()
    page.locator(".reason").wait_for()


def test_a_grey_step_leads_to_the_constant_that_rules_it_out(
    serve: Serve, open_page: Callable[..., Page]
) -> None:
    page = open_page(serve("raft", "max_term=1"))
    press(page, "^n1: election timeout", 1)
    page.locator("[aria-label='n1'] button.closed", has_text="max_term").first.click()
    field = page.locator("input[name=max_term]")
    assert field.evaluate("(input) => document.activeElement === input")
    field.fill("2")
    field.press("Enter")
    page.locator("[aria-label='n1'] button:not(.closed)", has_text="election timeout").wait_for()


def test_the_page_works_with_only_the_keyboard(serve: Serve, open_page: Callable[..., Page]) -> None:
    """Tab reaches the steps, Enter takes them, arrows move through the trace, and the focus stays on the cards."""
    page = open_page(serve(LETTERS))

    def tab_to(name: str) -> None:
        for _ in range(60):
            page.keyboard.press("Tab")
            label = page.evaluate(
                "document.activeElement.getAttribute('aria-label') || document.activeElement.textContent"
            )
            if re.search(name, label):
                return
        pytest.fail(f"Tab does not reach {name}")

    tab_to("r</b>1: reads")
    page.keyboard.press("Enter")
    wait_for_step(page, 1, 1)
    assert page.evaluate("document.activeElement.closest('.card') !== null")
    tab_to("r</b>2: reads")
    page.keyboard.press("Enter")
    wait_for_step(page, 2, 2)
    page.locator(".light.violated").wait_for()
    page.keyboard.press("ArrowLeft")
    wait_for_step(page, 1, 2)
    page.keyboard.press("Home")
    wait_for_step(page, 0, 2)
    page.keyboard.press("End")
    wait_for_step(page, 2, 2)


@pytest.mark.parametrize("width", [320, 360])
def test_on_a_phone_nothing_is_cut_off(serve: Serve, open_page: Callable[..., Page], width: int) -> None:
    """The page is as wide as the screen, and buttons are large enough for a finger."""
    page = open_page(serve("two-phase-commit-sites"), width, 640)
    for number in range(1, 4):
        page.locator("#state .steps button:not(.closed)").first.tap()
        wait_for_step(page, number, number)
    assert page.evaluate("document.documentElement.scrollWidth") <= width
    low = page.evaluate(
        "[...document.querySelectorAll('#state button')].filter((b) => b.getBoundingClientRect().height < 40).length"
    )
    assert low == 0
    page.get_by_role("button", name="one step back").tap()
    wait_for_step(page, 2, 3)


def test_text_from_a_spec_is_not_interpreted_as_html(serve: Serve, open_page: Callable[..., Page]) -> None:
    """A docstring that looks like markup is shown literally."""
    page = open_page(serve(LETTERS))
    assert "<img src=x" in page.locator("#caption").inner_text()
    assert page.locator("img").count() == 0
    assert "broken" not in page.title()


def test_a_link_that_does_not_fit_says_where_and_why(serve: Serve, open_page: Callable[..., Page]) -> None:
    page = open_page(serve("two-phase-commit"))
    press(page, "^rm3: rm prepares", 1)
    other = open_page(serve("two-phase-commit", "rms=2") + "#" + page.url.partition("#")[2])
    alert = other.locator("[role=alert]", has_text="The trace ends before step 1.")
    alert.wait_for()
    assert "rm3" in alert.inner_text()


def test_a_search_extends_the_trace_and_the_correct_protocol_diverges_from_it(
    serve: Serve, open_page: Callable[..., Page]
) -> None:
    page = open_page(serve("two-phase-commit-decides-early"))
    page.get_by_role("button", name="Can it still go wrong from here?").click()
    page.locator(".answer", has_text="Yes: after").wait_for()
    assert page.locator(".rows .broken").count() == 1
    page.get_by_text("The same steps in another protocol").click()
    page.get_by_label("protocol", exact=True).select_option("two-phase-commit")
    page.locator(".answer", has_text="They diverge at step").wait_for()


def test_a_saved_page_steps_through_its_trace_without_a_server(
    open_page: Callable[..., Page], tmp_path: Path
) -> None:
    file = tmp_path / "page.html"
    command = ["explore", LETTERS, "--property", "somebody_is_calm", "--save", str(file)]
    assert CliRunner().invoke(group, command, prog_name="quorate").exit_code == 0
    page = open_page(file.as_uri())
    wait_for_step(page, 0, 2)
    page.keyboard.press("ArrowRight")
    page.keyboard.press("ArrowRight")
    wait_for_step(page, 2, 2)
    page.locator(".light.violated").click()
    page.locator(".reason", has_text="False since step 2").wait_for()
    assert page.locator(".steps:visible").count() == 0
