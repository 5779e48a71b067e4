"""A subclass of a reference may add replies and a consistency model, whose clients then find stale reads."""

import re
from dataclasses import dataclass
from pathlib import Path
from random import Random

import pytest
from attrs import evolve
from quorate import prove

from checker.checking.plan.long_histories import LongHistories
from checker.checking.plan.simulation import Simulation
from checker.engine.search.options import CheckOptions
from checker.engine.simulation.cluster import ClusterNodes
from checker.engine.simulation.scheduler import draw_calm
from checker.frontend.reader import declare_written
from checker.lang.wrappers import as_written
from checker.library.discovery import find
from checker.tools.diff.diff import ComparisonRequest, compare_versions
from checker.tools.diff.versions import two_versions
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


@pytest.mark.parametrize("hint", ["RequestId[str]", "RequestId[Annotated[int, Between(1, 3)]]"])
def test_ids_that_the_spec_limits_get_no_long_histories(tmp_path, hint):
    model = load_register(tmp_path, hint)()
    histories = LongHistories(model, ["atomic"], {}, CheckOptions(), True)
    assert (histories.run(), histories._subjects) == (None, [])


REGISTER = """\
from dataclasses import dataclass
from typing import Annotated
from quorate import *

@dataclass(frozen=True)
class Get:
    id: {hint}

@dataclass(frozen=True)
class Put:
    id: {hint}
    value: int

@dataclass(frozen=True)
class Cached:
    id: {hint}

class Node(BaseNode, replies=Get | Cached):
    last: Durable[{hint} | None] = None

    @on_request
    def serve(self, request: Get | Put) -> None:
        self.last = request.id
        self.reply(Get(request.id) if isinstance(request, Get) else Cached(request.id))

class Nothing:
    def apply(self, request: Get | Put) -> bool:
        return True

def observe(reply: {observed}) -> bool:
    return True

@frozen
class M(System[Node]):
    nodes: int = 1
    requests: int = 2
    atomic = Linearizable(Nothing, observe=observe)
    put_is_answered = None

    @always
    def has_one_id(self, w: SystemState[Node]) -> bool:
        return all(node.last != {other} for node in w.nodes.values())
"""
ONE_ID = "RequestId[Annotated[int, Between(0, 0)]]"


def load_register(folder, hint, observed="Get | Cached", other=1, name="register"):
    path = folder / f"{name}.py"
    path.write_text(REGISTER.format(hint=hint, observed=observed, other=other))
    return find(str(path))


def test_a_proof_covers_the_ids_that_a_check_tries(tmp_path):
    model = load_register(tmp_path, ONE_ID)()
    assert prove(model, properties=["has_one_id"]).refuted == ("has_one_id",)


def test_observing_fewer_classes_of_reply_is_not_stronger(tmp_path):
    for name, observed in (("old", "Get | Cached"), ("new", "Get")):
        load_register(tmp_path, ONE_ID, observed, other=-1, name=name)
    versions = two_versions(str(tmp_path / "old.py"), str(tmp_path / "new.py"))
    diff = compare_versions(*versions, ComparisonRequest(properties=["atomic"]))
    assert (diff.stronger, diff.rewritten) == ((), ("atomic",))
