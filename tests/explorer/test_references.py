"""The explorer's controls on the reference node classes and their variants."""

from random import Random

import pytest

from checker.explorer.bounds import MAX_COMMANDS, find_command_type, lift_bounds, set_bounds
from checker.library.discovery import find
from tests.checking.test_fast_paths import REFERENCES
from tests.explorer.walks import make_explorer, possible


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
