"""The stage in a real browser. Pages come from the static site as files, so only recordings answer."""

import pytest

from checker.explorer.trace_conversion import load_featured

pytestmark = pytest.mark.external

FEATURED = {name: trace.spec for name, trace in load_featured().items()}

FAULTS = """async (smallest) => {
  for (const _ of [1, 2]) await new Promise(requestAnimationFrame);
  const faults = document.documentElement.scrollWidth > innerWidth ? ["the page is too wide"] : [];
  for (const box of document.querySelectorAll("main, .cluster, .pic, .variables"))
    if (box.scrollWidth > box.clientWidth + 2 || box.scrollHeight > box.clientHeight + 2) faults.push(`${box.className || "main"} overflows`);
  for (const text of document.querySelectorAll("main :is(b, small, span, p)"))
    if (text.offsetWidth && parseFloat(getComputedStyle(text).fontSize) < smallest) return [...faults, `too small: ${text.textContent}`];
  return faults;
}"""


@pytest.fixture
def play(chromium, site):
    pages, errors = [], []

    def open_trace(name, width=1280, height=720, motion="reduce"):
        page = chromium.new_page(viewport={"width": width, "height": height}, reduced_motion=motion)
        pages.append(page)
        page.on("pageerror", lambda error: errors.append(str(error)))
        page.goto(f"{(site / 'explore.html').as_uri()}?spec={FEATURED[name]}&trace={name}")
        wait_for_step(page, 0)
        return page

    yield open_trace
    for page in pages:
        page.close()
    assert errors == []


def wait_for_step(page, number):
    page.locator("#position", has_text=f"step {number} of").wait_for()


@pytest.mark.parametrize(
    ("width", "height", "smallest"),
    [
        (1280, 720, 16),
        (390, 664, 11),
        (844, 390, 11),
    ],
)
@pytest.mark.parametrize("name", FEATURED)
def test_every_step_of_a_featured_trace_fits_and_is_legible(play, name, width, height, smallest):
    page = play(name, width, height)
    for step in range(int(page.get_attribute("#scrubber", "max")) + 1):
        wait_for_step(page, step)
        assert page.evaluate(FAULTS, smallest) == [], step
        page.keyboard.press("PageDown")


def test_space_plays_and_pauses(play):
    page = play("two-phase-commit-blocks")
    page.clock.install(time=0)
    page.clock.pause_at(1000)
    page.keyboard.press("Space")
    wait_for_step(page, 1)
    page.clock.fast_forward(60_000)
    wait_for_step(page, 2)
    page.keyboard.press("Space")
    page.clock.fast_forward(60_000)
    assert page.input_value("#scrubber") == "2"
    page.keyboard.press("End")
    page.locator("#verdict.blocked", has_text="No progress").wait_for()


@pytest.mark.parametrize(("motion", "travels"), [("no-preference", True), ("reduce", False)])
def test_messages_travel_unless_motion_is_reduced(play, motion, travels):
    page = play("raft-commits", motion=motion)
    page.evaluate("() => { window.moved = false; Element.prototype.animate = () => (window.moved = true); }")
    page.keyboard.press("ArrowRight")
    page.locator(".packet").first.wait_for()
    assert page.evaluate("moved") is travels


def test_wires_are_the_same_with_and_without_motion(play):
    wires = []
    for motion in ("no-preference", "reduce"):
        page = play("raft-figure-8", motion=motion)
        page.evaluate("""() => {
          const animate = Element.prototype.animate;
          Element.prototype.animate = function (...given) { animate.apply(this, given).pause(); };
        }""")
        for step in (1, 2, 3):
            page.keyboard.press("ArrowRight")
            wait_for_step(page, step)
        page.evaluate(FAULTS, 0)
        page.set_viewport_size({"width": 1300, "height": 720})  # a layout while the messages travel
        page.evaluate(FAULTS, 0)
        wires.append(page.inner_html(".wires"))
    assert wires[0] == wires[1] != ""


def test_side_by_side_marks_the_source_line_only_from_the_divergence_on(play):
    page = play("paused-lock-holder")
    page.keyboard.press("c")
    page.locator(".divergence", has_text="In step").wait_for()
    assert page.locator(".source").count() == 0
    page.keyboard.press("End")
    assert page.inner_text(".side.correct mark").strip() == "if m.token >= self.fence:"
    assert "fence" not in page.inner_text(".side.broken .source")
    assert page.locator(".side.broken .roster .node").count() == 4
    assert [page.locator(f".side.{side} .violated").count() for side in ("broken", "correct")] == [1, 0]
    assert page.evaluate(FAULTS, 12) == []
