"""A subclass of a node class keeps the properties of its base, unless it changes what they read."""

import pytest
from quorate import BaseNode, System, SystemState, always, frozen, on_timer

from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.frontend.counterparts import pair_classes
from checker.tools.diff.same_property import Match, PropertyMatcher
from checker.tools.diff.shared_steps import SharedSteps


class Worker(BaseNode):
    done: bool = False

    def start(self) -> None:
        self.set_timer("finish")

    @on_timer
    def finish(self) -> None:
        self.done = True

    def is_busy(self) -> bool:
        return not self.done


class Logging(Worker):
    is_logged: bool = False

    def start(self) -> None:
        self.is_logged = True
        self.cancel_timer("finish")
        super().start()


class Idle(Worker):
    def is_busy(self) -> bool:
        return False


@frozen
class Workers(System[Worker]):
    @always
    def reads_a_field(self, w: SystemState[Worker]) -> bool:
        return sum(node.done for node in w.nodes.values()) <= self.nodes

    @always
    def calls_a_method(self, w: SystemState[Worker]) -> bool:
        return all(node.done != node.is_busy() for node in w.nodes.values())


@frozen
class Exact(Workers):
    @always
    def tests_the_class(self, w: SystemState[Worker]) -> bool:
        return all(type(node) is not Worker or node.done or not w.down for node in w.nodes.values())


@frozen
class LoggingWorkers(Workers, System[Logging]): ...


@frozen
class IdleWorkers(Workers, System[Idle]): ...


@frozen
class ExactLogging(Exact, System[Logging]): ...


@pytest.mark.parametrize(
    ("old", "new", "name", "is_same"),
    [
        (Workers, LoggingWorkers, "reads_a_field", True),
        (Workers, LoggingWorkers, "calls_a_method", True),
        (Workers, IdleWorkers, "reads_a_field", True),
        (Workers, IdleWorkers, "calls_a_method", False),
        (Exact, ExactLogging, "tests_the_class", False),
    ],
)
def test_an_inherited_property_is_the_same_if_it_reads_the_same(old, new, name, is_same):
    assert (PropertyMatcher(declare(old()), declare(new())).match(name) is Match.SAME) == is_same


def test_a_subclass_of_a_node_class_is_paired_with_its_base():
    pairs = pair_classes(declare(Workers()).state, declare(LoggingWorkers()).state)
    assert ("Logging", "Worker") in {(new.__name__, old.__name__) for new, old in pairs.items()}


def test_a_new_field_is_no_new_behaviour():
    steps = SharedSteps(declare(Workers()), declare(LoggingWorkers()), lambda: False, None)
    assert steps.compare() == (None, None, None)


def test_super_compiles_after_an_assignment():
    assert compile_model(declare(LoggingWorkers())).actions
