"""The explorer's controls on the reference node classes and their variants."""

from random import Random

import pytest

from checker.explorer.bounds import MAX_COMMANDS, find_command_type, lift_bounds, set_bounds
from checker.explorer.trace_conversion import load_examples
from checker.library.discovery import find, library
from tests.checking.test_fast_paths import REFERENCES
from tests.explorer.walks import make_explorer, possible

VARIANTS = [entry.id for entry in library()[0] if entry.family == "reference" and entry.broken]


def advance(explorer, view):
    return explorer.advance({"run": view["run"], "at": view["at"]})


def list_packets(view):
    return [message["packet"] for message in view["steps"]["messages"]]


@pytest.mark.parametrize("spec", REFERENCES)
def test_a_message_can_be_lost(spec):
    explorer = make_explorer(spec, "lossy=true")
    view = explorer.look({})
    random = Random(0)
    while not list_packets(view):
        steps = [step for step in possible(view) if not step["fault"]]
        view = explorer.look({"run": view["run"], "take": random.choice(steps)["do"]})
    *others, packet = list_packets(view)
    view = explorer.lose({"run": view["run"], "at": view["at"], "packet": packet})
    assert (view["parted"], list_packets(view)) == (None, others)


@pytest.mark.parametrize(
    ("variant", "method"),
    [
        ("reference-cas-counter-writes-blindly", "Register.compare_and_swap"),
        ("reference-failover-reads-locally", "Server.serve"),
    ],
)
def test_side_by_side_names_the_method_of_a_node_class_at_the_step_where_it_matters(variant, method):
    explorer = make_explorer(variant)
    view = explorer.look({})
    for _ in range(5):
        view = advance(explorer, view)
    comparison = explorer.beside({"run": view["run"], "at": 0, "other": view["about"]["correct"]})
    divergence = comparison["divergence"]
    assert (divergence["step"], comparison["differs"]["step"], divergence["method"]) == (5, 5, method)
    assert all(source["lines"] for source in divergence["sources"])


def test_a_variant_that_changes_only_a_field_starts_like_its_reference():
    explorer = make_explorer("reference-raft-forgets-vote")
    comparison = explorer.beside({"run": explorer.look({})["run"], "other": "reference-raft"})
    assert (comparison["differs"], comparison["divergence"]) == (None, None)


def test_free_play_keeps_the_ids_that_follow_the_requests_few():
    model = find("reference-checkpoint-recovery")()
    commands = find_command_type(set_bounds(model, lift_bounds(model, ())))
    assert sum(kind.count() for kind in commands) <= MAX_COMMANDS


def play(explorer, view, steps):
    for _ in range(steps):
        view = advance(explorer, view)
        if view.get("stopped"):
            break
    return view


@pytest.mark.parametrize("spec", [*REFERENCES, *VARIANTS])
def test_every_control_answers(spec):
    explorer = make_explorer(spec)
    view = play(explorer, explorer.look({}), 2)
    view = explorer.partition({"run": view["run"], "nodes": ["n2"]})
    assert view["scene"]["isolated"] == ["n2"]
    view = explorer.partition({"run": play(explorer, view, 2)["run"], "nodes": []})
    for is_down in (True, False):
        view = explorer.crash({"run": view["run"], "node": "n1"})
        assert view["state"]["cards"][0]["down"] is is_down
    request = {"run": view["run"]}
    assert all(explorer.why({**request, "property": light["name"]})["said"] for light in view["lights"])
    assert explorer.look({**request, "at": 1})["at"] == 1
    assert explorer.refused(request)["forbidden"]
    assert not any(element.get("error") for element in view["picture"])
    names = [field["name"] for part in view["state"]["cards"] for field in part["fields"]]
    shown = {*map(str.strip, names), *(field["name"] for field in view["state"]["shared"])}
    assert not shown & {"roles", "waited", "disk losses"}
    assert "boots" not in view["chart"]["rows"][0]["label"]
    larger = explorer.choose({"run": explorer.look({})["run"], "constants": {"nodes": "5"}})
    assert len(larger["state"]["cards"]) == 5


@pytest.mark.parametrize("spec", VARIANTS)
def test_a_variant_has_a_counterexample_to_watch_beside_its_reference(spec):
    """To store one, run `quorate check ID --save-trace specs/runs/counterexamples/ID.run.json`."""
    (name, trace), *_ = load_examples(spec).items()
    explorer = make_explorer(spec)
    view = explorer.look({"trace": name})
    assert (view["parted"], view["at"]) == (None, len(trace.steps) - 1)
    assert view["verdict"]["status"] == "violated" or view["verdict"]["title"] == "Deadlock"
    comparison = explorer.beside({"run": view["run"], "at": view["at"], "other": view["about"]["correct"]})
    divergence = comparison["divergence"]
    assert not any(light["state"] == "violated" for light in comparison["lights"])
    if "-claims-" in spec:  # such a variant has only another property
        assert (divergence, comparison["unclaimed"] != []) == (None, True)
    else:
        assert any(comparison["constants"]) or divergence["method"], divergence


def test_participants_are_blocked_only_while_the_coordinator_is_out_of_reach():
    explorer = make_explorer("reference-two-phase-commit")
    voted = play(explorer, explorer.look({}), 4)
    assert "blocked" not in voted["verdict"]
    crashed = explorer.crash({"run": voted["run"], "node": "n1"})
    assert crashed["verdict"]["blocked"] == play(explorer, crashed, 20)["verdict"]["blocked"] == ["n2", "n3"]
    assert "blocked" not in explorer.crash({"run": crashed["run"], "node": "n1"})["verdict"]
    isolated = play(explorer, explorer.partition({"run": voted["run"], "nodes": ["n3"]}), 2)
    assert "blocked" not in isolated["verdict"]  # the coordinator can still give up


def test_a_node_that_only_answers_a_crashed_one_is_not_blocked():
    explorer = make_explorer("reference-two-phase-commit")
    view = explorer.look({})
    abort = [("n1", "give_up"), ("n3", "Decision"), ("n3", "Prepare")]
    for node, label in [("n1", "request"), ("n2", "Prepare"), *abort, ("n1", "request"), *abort]:
        steps = [step for step in possible(view) if label in step["label"] and node in str(step["do"])]
        view = explorer.look({"run": view["run"], "take": steps[0]["do"]})
    crash = next(step for step in view["steps"]["cards"]["n2"] if step["label"] == "crashes")
    verdict = explorer.look({"run": view["run"], "take": crash["do"]})["verdict"]
    assert (verdict["title"], verdict["blocked"]) == ("No progress", [])


def test_a_violated_consistency_model_lists_the_requests_and_their_replies():
    view = make_explorer("reference-sequential-store-claims-linearizable").look({"trace": "counterexample"})
    assert "n1: Get b → Value value 0" in view["verdict"]["text"]


def test_a_partition_that_max_delay_forbids_says_so():
    explorer = make_explorer("reference-failure-detector")
    view = play(explorer, explorer.partition({"run": explorer.look({})["run"], "nodes": ["n2"]}), 30)
    for verdict in (view["verdict"], explorer.look({"run": view["run"]})["verdict"]):
        assert "`max_delay` forbids" in verdict["text"]
    lossy = explorer.choose({"run": view["run"], "constants": {view["verdict"]["bound"]: "True"}})
    assert play(explorer, lossy, 60)["verdict"]["title"] == "Violated: strong accuracy"


@pytest.mark.parametrize("node", ["n1", "n2"])
def test_a_reloaded_partition_is_not_stuck(node):
    explorer = make_explorer("reference-cas-counter")
    view = play(explorer, explorer.partition({"run": explorer.look({})["run"], "nodes": [node]}), 25)
    verdict = make_explorer("reference-cas-counter").look({"run": view["run"]})["verdict"]
    assert "still partitioned" in verdict["text"]
    assert verdict["title"] != "Stuck"


def test_the_causal_store_says_why_it_holds_back_an_update_and_writes_clocks_in_one_way():
    explorer = make_explorer("reference-causal-store")
    views = [explorer.look({"trace": "causal-held-back-update", "at": at}) for at in range(1, 9)]
    view = next(view for view in views if "“Update” from n2. Its state stays" in view["scene"]["caption"])
    assert "all its other causes are here" in view["scene"]["handler"]
    clock = "n1:1 n2:1 n3:0"
    assert clock in view["scene"]["messages"][0]["text"]
    assert clock in str(view["picture"])
    assert view["state"]["cards"][1]["fields"][0]["value"] == clock
