"""A spec with processes and no drawing code: services are nodes, calls are arrows, and the source is listed."""

from pathlib import Path

import pytest

from checker.explorer.recording import record_trace
from checker.explorer.saved import render_saved_page
from checker.explorer.site_index import start_page
from checker.explorer.trace_conversion import load_featured
from tests.explorer.test_stage import FAULTS, wait_for_step
from tests.explorer.walks import make_explorer
from tests.unlowered import LOWERED, write

ORDERS = str(Path(__file__).parent / "specs" / "orders.py")


def record(spec, name):
    explorer = make_explorer(spec)
    return record_trace(explorer, explorer.link_of_property(name))


def list_calls(view):
    return [(call["from"], call["to"], call["text"], call["fate"]) for call in view["scene"]["calls"]]


def list_positions(view, name):
    lines = (line for function in view["listing"] for line in function["lines"])
    return [line["text"].strip() for line in lines if name in line["waiting"]]


@pytest.mark.parametrize("edits", [(), (LOWERED,)])
def test_services_calls_and_lines_with_and_without_lowering(tmp_path, edits):
    recording = record(write(tmp_path / "spec.py", *edits), "counted")
    views = recording["views"]
    store = views[-1]["state"]["cards"][-1]
    assert store["name"] == "store"
    assert [(field["name"], field["value"]) for field in store["fields"]] == [("value", "1")]
    assert [field["name"] for field in views[-1]["state"]["shared"]] == ["done"]
    assert list_calls(views[1]) == [
        ("client1", "store", "`get()`", "received"),
        ("store", "client1", "returns `0`", "received"),
    ]
    assert views[1]["scene"]["caption"] == "client1 calls `get()`, and store returns `0`."
    assert [call[-1] for call in list_calls(views[3])] == ["received", "sent"]
    assert list_positions(views[1], "client1")[-1] == 'await self.store.put(old + 1, "v1")'
    assert list_positions(views[-1], "client1") == []
    row = recording["common"]["chart"]["rows"][1]
    assert (row["from"], row["at"]) == ("client1", "store")


WITH_SERVICES = """
from quorate import KeyValueStore, Model, Shared, Table, frozen, process

class State(Shared):
    table: Table = Table()
    store: KeyValueStore = KeyValueStore()

@frozen
class Writer(Model[State]):
    @process
    async def writer(self, s: State) -> None:
        await s.table.put("a", await s.store.get("a"))
"""


def test_the_card_of_a_service_leaves_out_its_internals(tmp_path):
    (tmp_path / "writer.py").write_text(WITH_SERVICES)
    cards = make_explorer(str(tmp_path / "writer.py")).look({})["state"]["cards"]
    fields = {
        card["name"]: [field["name"] for field in card["fields"]] for card in cards if card.get("service")
    }
    assert fields == {"table": ["rows", "false conflicts"], "store": ["data", "ttls"]}


def test_a_caller_never_gets_a_lost_reply():
    views = record(ORDERS, "charged_once")["views"]
    assert list_calls(views[4])[1] == ("bank", "worker1", "returns `1`", "lost")
    assert list_calls(views[5]) == [("bank", "worker1", "raises `TimeoutError`", "received")]
    assert list_positions(views[5], "worker1") == ["await self.pay(s, order)", "await s.bank.charge(order)"]


def test_calls_are_drawn_without_a_replay(monkeypatch):
    explorer = make_explorer(ORDERS)
    link = explorer.link_of_property("charged_once")
    monkeypatch.setattr(
        "checker.engine.coroutine_replay.replay.can_replay", lambda _: False
    )  # as in a browser
    request, reply = list_calls(explorer.look({"run": link, "at": 1}))
    assert request == ("shop", "queue", "`await s.queue.push(7)`", "received")
    assert reply[:3] == ("queue", "shop", "returns")


@pytest.mark.external
def test_every_step_fits_on_a_projector(chromium, tmp_path):
    explorer, file = make_explorer(ORDERS), tmp_path / "orders.html"
    file.write_text(render_saved_page(explorer, explorer.link_of_property("charged_once")), encoding="utf-8")
    with chromium.new_page(viewport={"width": 1280, "height": 720}, reduced_motion="reduce") as page:
        page.goto(file.as_uri())
        page.locator("#position", has_text="step").wait_for()
        page.keyboard.press("Home")
        for step in range(7):
            wait_for_step(page, step)
            assert page.evaluate(FAULTS, 16) == [], step
            assert page.eval_on_selector(".program", "box => box.scrollHeight <= box.clientHeight + 1")
            assert page.locator(".node.service .name").all_inner_texts() == ["queue", "bank"]
            assert (page.locator(".wire").count() > 0) is (step > 0)
            assert "worker2" in page.locator(".cursors b").all_inner_texts()
            page.keyboard.press("PageDown")


SPILLED = """() => [...document.querySelectorAll(".node :is(.name, .text, i)")].filter((text) => {
  const [inner, outer] = [text, text.closest(".node")].map((each) => each.getBoundingClientRect());
  return inner.width && (inner.left < outer.left || inner.right > outer.right || inner.height > 60);
}).map((text) => text.textContent)"""


@pytest.mark.external
def test_the_boxes_of_four_services_hold_their_text(chromium, tmp_path):
    explorer, file = make_explorer(str(Path(ORDERS).with_name("refund.py"))), tmp_path / "refund.html"
    file.write_text(render_saved_page(explorer, explorer.link_of_property("not_both")), encoding="utf-8")
    with chromium.new_page(viewport={"width": 1280, "height": 720}, reduced_motion="reduce") as page:
        page.goto(file.as_uri())
        page.locator("#position", has_text="step").wait_for()
        page.keyboard.press("Home")
        for step in range(8):
            wait_for_step(page, step)
            assert (page.evaluate(FAULTS, 16), page.evaluate(SPILLED)) == ([], []), step
            page.keyboard.press("PageDown")


def test_the_start_page_introduces_quorate_and_the_featured_traces():
    page = start_page(load_featured(), [])
    assert "Quorate is a model checker" in page
    assert ">Watch: two phase commit commits</a>" in page
