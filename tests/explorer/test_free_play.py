"""Free play: the scheduler, the faults that a lecturer injects, and the served start page."""

from pathlib import Path

import httpx
import pytest
from attrs import evolve

from checker.explorer.links import LinkedTrace, decode_link, encode_link
from checker.lang.errors import CallError
from checker.library.references import list_references
from tests.explorer.test_processes import ORDERS
from tests.explorer.test_stage import FAULTS
from tests.explorer.walks import COUNTS, LETTERS, make_explorer

TAKEOVER = str(Path(__file__).parent / "specs" / "takeover.py")


def run(explorer, view, seed=0):
    """Play until the scheduler stops."""
    while not (view := explorer.advance({"run": view["run"], "seed": seed})).get("stopped"):
        pass
    return view


def isolate(explorer, view, *nodes):
    return explorer.partition({"run": view["run"], "nodes": list(nodes)})


def list_primaries(explorer, view):
    nodes = explorer.states(view["run"])[1][-1].state.nodes
    return {str(node): local.epoch for node, local in nodes.items() if local.is_primary}


@pytest.fixture
def settled():
    explorer = make_explorer(TAKEOVER)
    return explorer, run(explorer, explorer.look({}))


def test_heartbeats_keep_the_other_timers_from_firing(settled):
    assert list_primaries(*settled) == {"n1": 1}
    assert settled[1]["verdict"]["title"] == "Steady state"


def test_a_partition_holds_messages_back_until_it_heals(settled):
    explorer, before = settled
    split = run(explorer, isolate(explorer, before, "n1"))
    assert list_primaries(explorer, split) == {"n1": 1, "n2": 2}
    assert {(message["deliver"], message["waits"]) for message in split["steps"]["messages"]} == {
        (None, "the partition holds it back")
    }
    healed = run(explorer, isolate(explorer, split))
    assert list_primaries(explorer, healed) == {"n2": 2}
    scenes = [
        explorer.look({"run": healed["run"], "at": at})["scene"] for at in (0, before["at"], split["at"])
    ]
    assert [scene["isolated"] for scene in scenes] == [[], ["n1"], []]
    # The steps are the model's own: they replay elsewhere, without the partitions.
    replayed = make_explorer(TAKEOVER).look(
        {"run": encode_link(evolve(decode_link(healed["run"]), partitions={}))}
    )
    assert (replayed["parted"], replayed["state"]) == (None, healed["state"])


def test_a_new_step_discards_the_later_partitions(settled):
    explorer, view = settled
    view = explorer.advance({"run": isolate(explorer, view, "n1")["run"], "at": view["at"] - 1})
    assert view["scene"]["isolated"] == []


def test_crashes_have_no_limit_and_only_the_lecturer_restarts_a_node(settled):
    explorer, view = settled
    view = run(explorer, explorer.crash({"run": view["run"], "node": "n1"}))
    assert (decode_link(view["run"]).constants, view["about"]["lifted"]["crashes"]) == ({}, 999)
    assert (list_primaries(explorer, view), view["state"]["cards"][0]["down"]) == ({"n2": 2}, True)
    assert not explorer.crash({"run": view["run"], "node": "n1"})["state"]["cards"][0]["down"]


def test_play_stops_at_a_violation_and_at_a_bound():
    explorer = make_explorer(TAKEOVER)
    view = run(explorer, isolate(explorer, explorer.look({}), "n1"))
    assert (view["at"], view["verdict"]["status"]) == (2, "violated")
    explorer = make_explorer(TAKEOVER, "max_epoch=1")
    view = run(explorer, isolate(explorer, run(explorer, explorer.look({})), "n1"))
    assert "max_epoch" in view["verdict"]["bound"]


def test_requests_come_before_timeouts():
    explorer = make_explorer("two-phase-commit-sites")
    view = run(explorer, explorer.look({}))
    assert (view["verdict"]["title"], view["picture"][-1]["text"]) == ("Quiescent", "All have committed.")


def test_processes_run_in_random_orders_without_faults():
    explorer = make_explorer(ORDERS)
    views = [run(explorer, explorer.look({}), seed) for seed in range(4)]
    assert len({view["run"] for view in views}) > 1
    assert not any(row["fault"] for view in views for row in view["chart"]["rows"])


def test_play_is_limited_in_length(monkeypatch):
    monkeypatch.setattr("checker.explorer.scheduler.MAX_STEPS", 2)
    explorer = make_explorer(COUNTS)
    view = run(explorer, explorer.look({}))
    assert (view["at"], view["verdict"]["title"]) == (1, "Stopped")


def test_a_spec_of_actions_lists_its_last_action():
    (function,) = make_explorer(LETTERS).advance({})["listing"]
    assert function["lines"][0]["text"].startswith("def reads(")


@pytest.mark.parametrize(
    ("spec", "name", "data"),
    [
        (TAKEOVER, "crash", {"node": "n9"}),
        (TAKEOVER, "partition", {"nodes": ["n9"]}),
        (TAKEOVER, "partition", {"nodes": "n1"}),
        (TAKEOVER, "look", {"run": encode_link(LinkedTrace(partitions={-1: ("n1",)}))}),
        (TAKEOVER, "look", {"run": encode_link(LinkedTrace(lifted={"nodes": 10**9}))}),
        (TAKEOVER, "request", {}),
        (LETTERS, "request", {}),
        (LETTERS, "crash", {"node": "n1"}),
    ],
)
def test_a_fault_needs_a_node(spec, name, data):
    with pytest.raises(CallError):
        getattr(make_explorer(spec), name)(data)


def test_the_featured_partition_holds_back_every_message_across_it():
    explorer = make_explorer("reference-raft")
    view = explorer.look({"trace": "raft-partition"})
    trace = decode_link(view["run"])
    assert list(trace.partitions.values()) == [("n1",), ()]
    for at, row in enumerate(view["chart"]["rows"][1:]):
        isolated = trace.find_partition(at)[1]
        assert row["from"] is None or (row["from"] in isolated) == (row["at"] in isolated)


def test_an_address_names_only_specs_of_the_library(serve):
    with httpx.Client(base_url=serve(LETTERS), trust_env=False, timeout=120) as client:
        known, file = (client.post("/ask/look", params={"spec": spec}, json={}) for spec in ("raft", COUNTS))
    assert known.json()["about"]["spec"] == "raft"
    assert file.json()["error"]["code"] == "call/unknown-spec"


def test_without_a_spec_the_root_is_the_start_page(serve):
    with httpx.Client(base_url=serve(None), trust_env=False, timeout=120) as client:
        assert 'href="explore.html?spec=raft"' in client.get("/").text
        assert client.post("/ask/look", params={"spec": "raft"}, json={}).json()["about"]["spec"] == "raft"
        assert client.post("/ask/look", json={}).json()["error"]["code"] == "call/unknown-spec"


@pytest.mark.external
def test_a_lecturer_plays_partitions_and_opens_a_featured_trace(chromium, serve):
    with chromium.new_page(viewport={"width": 1280, "height": 720}, reduced_motion="reduce") as page:
        page.set_default_timeout(120_000)
        page.goto(serve(TAKEOVER))
        page.locator("#position", has_text="step 0 of 0").wait_for()
        for key in ("+", "+", "Space"):
            page.keyboard.press(key)
        page.locator("#verdict", has_text="Steady state").wait_for()
        page.get_by_label("Isolate n3").click()
        page.locator("#verdict", has_text="still partitioned").wait_for()
        assert page.locator(".nodes").first.locator(".name").all_inner_texts() == ["n3"]
        assert "held back" in page.inner_text(".partition")
        assert page.locator(".timer").count() == 3
        assert page.evaluate(FAULTS, 16) == []
        page.get_by_text("Heal").click()
        page.locator(".partition").wait_for(state="detached")
        page.get_by_text("All protocols").click()
        page.locator(".preview .pic").first.wait_for()
        assert page.locator(".preview:has(.pic-view)").count() == len(list_references())
        page.get_by_text("raft partition").click()
        page.locator("#caption", has_text="partition").wait_for()
