"""A lecture from the browser, on the references, at the size of a projector."""

import pytest

from checker.library.references import list_references
from tests.explorer.test_references import VARIANTS, play
from tests.explorer.test_stage import FAULTS, wait_for_step
from tests.explorer.walks import make_explorer

pytestmark = pytest.mark.external


@pytest.fixture
def page(chromium):
    page, errors = chromium.new_page(viewport={"width": 1280, "height": 720}, reduced_motion="reduce"), []
    page.set_default_timeout(120_000)
    page.on("pageerror", lambda error: errors.append(str(error)))
    yield page
    page.close()
    assert errors == []


def test_the_start_page_shows_the_references_and_folds_the_rest_away(page, serve):
    page.route("**/previews.js", lambda route: route.abort())
    page.goto(serve(None))
    assert page.locator(".spec:visible h3 small").all_inner_texts() == [
        each.spec for each in list_references()
    ]
    assert page.locator(".spec:visible").count() == page.locator(".spec:visible:has(> p > .watch)").count()
    assert page.locator(".variants .watch").count() == len(VARIANTS)
    page.fill("#search", "saga")
    assert page.locator("#others .spec:visible").count() == page.locator(".spec:visible").count() > 0
    page.fill("#search", "raft")
    assert page.locator(".spec:visible h3").first.inner_text() == "Raft reference-raft"
    page.get_by_label("Watch reference-raft-forgets-vote fail").click()
    wait_for_step(page, 0)
    page.keyboard.press("End")
    page.locator("#verdict.violated").wait_for()


def test_play_shows_a_broken_lock_failing_and_a_link_keeps_both_sides(page, serve):
    page.goto(serve("reference-pessimistic-lock-times-from-grant"))
    page.click("#play")
    wait_for_step(page, 1)
    page.keyboard.press("End")
    page.locator("#verdict.violated").wait_for()
    page.click("#compare")
    page.locator(".side.broken mark").first.wait_for()
    assert page.evaluate("document.getElementById('copy').getBoundingClientRect().bottom < innerHeight")
    page.reload()
    page.locator(".side.correct .roster .timer").first.wait_for()


OWN_VARIANT = '''
from quorate import System, frozen
from specs.reference.cas_counter import Client, CompareAndSwap, ReferenceCasCounter, Register

class Careless(Register):
    def compare_and_swap(self, m: CompareAndSwap, client) -> None:
        super().compare_and_swap(CompareAndSwap(m.sequence, self.value, m.new), client)

@frozen
class Mine(ReferenceCasCounter, System[Careless | Client]):
    """Broken: the register does not compare."""
'''


def test_play_searches_for_the_counterexample_of_a_variant_without_a_stored_one(page, serve, tmp_path):
    (tmp_path / "mine.py").write_text(OWN_VARIANT)
    page.goto(serve(str(tmp_path / "mine.py")))
    page.locator("#caption", has_text="Press Play to see it fail").wait_for()
    page.click("#play")
    wait_for_step(page, 1)
    page.keyboard.press("End")
    page.locator("#verdict.violated").wait_for()


def test_faults_that_are_pressed_at_once_all_happen(page, serve):
    page.goto(serve("reference-two-phase-commit"))
    wait_for_step(page, 0)
    page.evaluate("""() => {
      for (const key of ["crash n1", "crash n2", "isolate n2", "isolate n3"]) document.querySelector(`[data-key="${key}"]`).click();
    }""")
    page.locator("[data-key='isolate n3'][aria-pressed=true]").wait_for()
    assert page.locator("#faults [aria-pressed=true]").all_inner_texts() == ["n1", "n2", "n2", "n3"]


def test_a_loss_survives_a_crash_that_is_pressed_at_once(page, serve):
    page.goto(serve("reference-two-phase-commit"))
    page.click("[data-key=request]")
    wait_for_step(page, 1)
    page.evaluate(
        """() => ["^='lose '", "='crash n1'"].forEach((key) => document.querySelector(`[data-key${key}]`).click())"""
    )
    wait_for_step(page, 2)
    assert page.locator("[data-key^='lose ']").count() == 1


def test_play_waits_for_a_pending_crash(page, serve):
    page.goto(serve("reference-raft"))
    wait_for_step(page, 0)
    page.evaluate(
        """() => ["[data-key='crash n1']", "#play"].forEach((key) => document.querySelector(key).click())"""
    )
    wait_for_step(page, 2)
    assert page.locator(".node.crashed .name").all_inner_texts() == ["✖ n1"]


@pytest.mark.parametrize("spec", [reference.spec for reference in list_references()])
def test_five_nodes_fit_with_controls_open(page, serve, spec):
    explorer = make_explorer(spec, "nodes=5")
    view = play(explorer, explorer.look({}), 18)
    page.goto(f"{serve(spec, 'nodes=5')}#at=0&run={view['run']}")
    wait_for_step(page, 0)
    page.keyboard.press("d")
    for step in range(view["at"] + 1):
        wait_for_step(page, step)
        assert page.evaluate(FAULTS, 12) == [], step
        page.keyboard.press("PageDown")
