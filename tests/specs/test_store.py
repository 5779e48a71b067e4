"""The store's models check the code that runs: all of its state, and any edit of its rules."""

from collections.abc import Callable
from typing import Any
from unittest.mock import patch

import attrs
import immutables
import pytest

from checker.api import check_model as check
from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.frontend import probe
from checker.lang import frozen
from checker.library.discovery import find
from impl.services.store import protocol
from specs.store import machine, tables, world
from specs.store import operations as op
from specs.store.keys import StoreTransactions
from specs.store.locks import LOCK, Acquire, Request, State, StoreLocks, Write
from specs.store.machine import Machine
from specs.store.world import Timing, Word


def is_violated(model: Any, name: str) -> bool:
    """Search in Python, where a wrong first guess of a type costs less than the probe."""
    with patch.object(probe, "CALLS", 50):
        return any(
            prop.name == name
            for prop in check(model, engine="python", properties=[name], deadlock=False).violated
        )


def test_an_image_has_every_field() -> None:
    """A field that it lacked would be reset at each step of a model."""
    assert [*attrs.fields_dict(world.Image)] == [*attrs.fields_dict(machine.State)]
    assert [*attrs.fields_dict(world.Session)] == [*attrs.fields_dict(machine.Session)]


@pytest.mark.parametrize("content", [immutables.Map, tables.CopyingMap])
def test_an_image_loses_nothing(content: type, monkeypatch: pytest.MonkeyPatch) -> None:
    """With or without the package `immutables`."""
    monkeypatch.setattr(tables, "Content", content)
    state = world.from_image(world.Image())
    for request in (
        op.Request(op.Open(), 1),
        op.Request(op.Put("b", b"x"), 2),
        op.Request(
            op.Transact((), (op.Write("a", b"x", 500), op.Write("b", None)), ("b",)), 3, 1, 1, 0, b"a"
        ),
        op.Request(op.Add("a", 1), 4),
        op.Request(op.Acquire("a", "ann", 9), 5, clock=1),
    ):
        before, snapshot = state, world.to_image(state)
        state, _ = machine.apply(state, request)
        assert world.from_image(snapshot) == before
        assert hash(world.from_image(world.to_image(state))) == hash(state)
    assert ([*state.entries], world.measure(world.to_image(state))) == (["a"], state.size)


@pytest.mark.parametrize("spec", ["store-transactions", "store-leases", "store-locks", "store-sessions"])
def test_the_rules_of_the_running_store_are_compiled(spec: str) -> None:
    program = compile_model(declare(find(spec)()))
    assert {"Machine.apply", "Machine.with_entry"} <= {function.title for function in program.functions}


def test_a_bug_in_the_lock_rule_reaches_both_the_store_and_the_model(monkeypatch: pytest.MonkeyPatch) -> None:
    def holder_of(self: Machine, state: machine.State, name: str) -> None:
        return None

    monkeypatch.setattr(Machine, "holder_of", holder_of)
    state = machine.State()
    for owner in ("ann", "bob"):
        state, answer = protocol.apply(state, protocol.encode_command(op.Acquire("a", owner, 9), 0, 0))
        assert isinstance(answer, op.Granted)
    assert is_violated(StoreLocks(writes=1, max_ms=0), "one_unexpired_holder")


@frozen
class OneHolder(StoreLocks):
    """The behaviours of `StoreLocks` in which one client takes a short lease, and then only writes."""

    def send(self, s: State, request: Request, timing: Timing) -> State | None:
        is_needed = isinstance(request, Write) if s.tokens else request == Acquire(Word.ANN, 1)
        return super().send(s, request, timing) if is_needed and timing is Timing.SAME_TIME else None


Fences = tuple[op.Fence, ...]


@pytest.mark.parametrize(
    "weaken",
    [
        pytest.param(lambda operation, fences: (operation, fences[:1]), id="first fence only"),
        pytest.param(lambda operation, fences: (operation, fences[-1:]), id="last fence only"),
        pytest.param(
            lambda operation, fences: (attrs.evolve(operation, conditions=()), fences), id="no conditions"
        ),
        pytest.param(
            lambda operation, fences: (operation, tuple(op.Fence(LOCK, fence.token) for fence in fences)),
            id="token of another lock",
        ),
    ],
)
def test_a_partly_checked_fenced_transaction_is_found(
    weaken: Callable[[op.Transact, Fences], tuple[op.Transact, Fences]], monkeypatch: pytest.MonkeyPatch
) -> None:
    transact = Machine.transact
    monkeypatch.setattr(Machine, "transact", lambda self, state, *rest: transact(self, state, *weaken(*rest)))
    assert is_violated(OneHolder(writes=2, max_ms=0), "only_the_holder_writes")


@pytest.mark.parametrize("ignored", ["revision", "value"])
def test_a_partly_checked_condition_is_found(ignored: str, monkeypatch: pytest.MonkeyPatch) -> None:
    holds, change = machine.holds, dict[str, Any]({ignored: None})

    def holds_partly(state: machine.State, condition: op.Condition) -> bool:
        has_both = condition.revision is not None and condition.value is not None
        return holds(state, attrs.evolve(condition, **change) if has_both else condition)

    monkeypatch.setattr(machine, "holds", holds_partly)
    assert is_violated(StoreTransactions(writes=2), "replies_match_sequential_semantics")
