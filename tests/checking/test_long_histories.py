"""A subclass of a reference may add replies and a consistency model, whose clients then find stale reads."""

import re
from dataclasses import dataclass
from pathlib import Path
from random import Random

import pytest
from attrs import evolve

from checker.checking.plan.long_histories import LongHistories
from checker.checking.plan.simulation import Simulation
from checker.engine.search.options import CheckOptions
from checker.engine.simulation.cluster import ClusterNodes
from checker.engine.simulation.scheduler import draw_calm
from checker.frontend.reader import declare_written
from checker.lang.wrappers import as_written
from checker.library.discovery import find
from tests.checking.test_fast_paths import REFERENCES

PAGE = Path(__file__).parents[2] / "docs" / "changes.md"


@pytest.fixture
def read_index(tmp_path):
    path = tmp_path / "read_index.py"
    path.write_text(re.search(r"# file: read_index.py\n(.*?)```", PAGE.read_text(), re.DOTALL)[1])
    return find(str(path))()


@pytest.mark.parametrize("seed", range(3))
def test_a_stale_read_is_found_and_reported_with_small_constants(read_index, seed):
    result = LongHistories(read_index, ["linearizable"], {}, CheckOptions(seed=seed), True).run(3_000)
    assert result.refuted == ("linearizable",)
    operations = result["linearizable"].trace.steps[-1].state.operations
    assert [each.request.id for each in operations] == list(range(len(operations)))
    assert dict(result.constants)["requests"] == len(operations)


def test_a_number_of_requests_that_the_user_has_set_is_kept(read_index):
    histories = LongHistories(read_index, ["linearizable"], {}, CheckOptions(), ["strings"])
    assert (histories.run(), histories.list_attempts()) == (None, [])


@dataclass(frozen=True)
class Novelty: ...


@pytest.mark.parametrize("spec", REFERENCES)
def test_the_properties_of_a_reference_ignore_a_new_class_of_reply(spec):
    simulation, random = Simulation(find(spec)(), (), {}, CheckOptions(), True), Random(0)
    simulation.run(0)
    instance = simulation._subjects[0].runs.instance
    invariants = [
        as_written(x.function) for x in declare_written(instance.model).properties if x.kind == "always"
    ]
    for _ in range(3):
        nodes = ClusterNodes(instance, instance.start(random), instance.model.requests)
        draw_calm(random, [20]).play(nodes, random)
        world = evolve(nodes.world, replies=nodes.world.replies | {Novelty()})
        assert all(holds(instance.model, world) for holds in invariants)
