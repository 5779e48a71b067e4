"""Reports on abstract fairness name the assumption and its model, and describe the loop."""

from typing import Any

import pytest

from checker.lang import (
    Model,
    Size,
    Sort,
    action,
    evolve,
    frozen,
    initial,
    refines,
)
from tests.engine.temporal.refinement.test_fairness import Lamp, Switch, SwitchWeak
from tests.engine.temporal.refinement.test_fairness_preservation import HalfFairBattery
from tests.one_search import check

ENGINES = ["python", "native"]
each_engine = pytest.mark.parametrize("engine", ENGINES)


class Client(Sort, label="c"):
    """A client of the lock."""


@frozen
class Lock:
    """The clients that want the lock, and its holder."""

    wants: frozenset[Client]
    has: frozenset[Client]


@frozen
class FairLock(Model[Lock]):
    """A client that wants the lock infinitely often gets it infinitely often."""

    clients: Size[Client] = 2

    @initial
    def free(self) -> Lock:
        return Lock(frozenset(), frozenset())

    @action
    def asks(self, s: Lock, c: Client) -> Lock | None:
        return evolve(s, wants=s.wants | {c}) if c not in s.wants | s.has else None

    @action(fair="strong", per="c")
    def grant(self, s: Lock, c: Client) -> Lock | None:
        return Lock(s.wants - {c}, frozenset({c})) if c in s.wants and not s.has else None

    @action
    def returns(self, s: Lock, c: Client) -> Lock | None:
        return evolve(s, has=s.has - {c}) if c in s.has else None


@frozen
class WeakLock(Model[Lock]):
    """The weakly fair version: one client may take the lock repeatedly while the other waits."""

    clients: Size[Client] = 2

    @initial
    def free(self) -> Lock:
        return Lock(frozenset(), frozenset())

    @action(fair="weak", per="c")
    def asks(self, s: Lock, c: Client) -> Lock | None:
        return evolve(s, wants=s.wants | {c}) if c not in s.wants | s.has else None

    @action(fair="weak", per="c")
    def takes(self, s: Lock, c: Client) -> Lock | None:
        return Lock(s.wants - {c}, frozenset({c})) if c in s.wants and not s.has else None

    @action(fair="weak", per="c")
    def returns(self, s: Lock, c: Client) -> Lock | None:
        return evolve(s, has=s.has - {c}) if c in s.has else None

    @refines(FairLock)
    def as_lock(self, s: Lock) -> Lock:
        return s


@frozen
class NoLock(WeakLock):
    """No client ever takes the lock, although the abstract model is fair to each grant."""

    @action(fair="weak", per="c")
    def asks(self, s: Lock, c: Client) -> Lock | None:
        return None


@frozen
class LampUnlit(Switch):
    """No visitor is ever present."""

    @action
    def move(self, s: Lamp) -> Lamp | None:
        return None


@frozen
class SwitchThere(Switch):
    """A visitor arrives and stays, and no action is fair."""

    @action(fair="weak")
    def move(self, s: Lamp) -> Lamp | None:
        return evolve(s, there=True)


def check_refinement(model: Model[Any], name: str, engine: str = "python") -> Any:
    """The whole result, and the result of the named refinement."""
    result = check(model, engine=engine, deadlock=False, properties=[name])  # type: ignore[arg-type]
    return result, result[name]


def parse_state_numbers(explanation: str) -> list[int]:
    """The state numbers that an explanation lists."""
    return [
        int(number)
        for number in explanation.partition("in state")[2].partition(" of")[0].lstrip("s").split(",")
    ]


@each_engine
def test_the_reason_names_the_assumption_its_model_and_the_states_of_the_loop(engine: str) -> None:
    """The listed states are exactly those of the loop in which the abstract step is enabled."""
    _, prop = check_refinement(WeakLock(), "as_lock", engine)
    head, why = prop.why
    assert head == "the fairness of FairLock is not kept"
    client = prop.why[1].partition("grant(")[2][:2]
    assert why.startswith(f"strong fairness of grant({client}) of FairLock: enabled in state")
    assert why.endswith(" of the loop, taken never")
    trace = prop.trace
    can = [
        number
        for number, step in enumerate(trace.steps[:-1])
        if number >= trace.loop
        and not step.state.has
        and any(str(one) == client or repr(one) == client for one in step.state.wants)
    ]
    assert parse_state_numbers(why) == can


@pytest.mark.parametrize(
    ("model", "name", "why"),
    [
        (
            HalfFairBattery(),
            "as_light",
            "weak fairness of lights of Light: enabled in state 0, where it stops",
        ),
        (
            SwitchThere(),
            "as_lamp",
            "strong fairness of lights of FairLamp: enabled in state 1, where it stops",
        ),
        (SwitchWeak(), "as_lamp", "strong fairness of lights of FairLamp: enabled in state 1 of the loop"),
    ],
    ids=lambda value: type(value).__name__,
)
@each_engine
def test_the_reason_says_whether_the_behaviour_stops(
    model: Model[Any], name: str, why: str, engine: str
) -> None:
    """The text contains no internal names of formulas."""
    _, prop = check_refinement(model, name, engine)
    assert prop.why[1:] == (f"{why}, taken never",)


@each_engine
def test_the_note_on_symmetry_names_the_refinement_and_the_assumption(engine: str) -> None:
    """Here it is the abstract model's fairness that distinguishes the clients."""
    result, _ = check_refinement(WeakAsAWhole(), "as_lock", engine)
    notes = [note for note in result.notes if note.startswith("no symmetry")]
    assert len(notes) == 1
    assert notes[0].startswith(
        "no symmetry over `Client`: the refinement `as_lock`, by strong fairness of grant(c1) of FairLock, "
        "tells its members apart"
    )


@frozen
class WeakAsAWhole(WeakLock):
    """Fair to each action as a whole, so its own fairness names no client."""

    @action(fair="weak")
    def asks(self, s: Lock, c: Client) -> Lock | None:
        return evolve(s, wants=s.wants | {c}) if c not in s.wants | s.has else None

    @action(fair="weak")
    def takes(self, s: Lock, c: Client) -> Lock | None:
        return Lock(s.wants - {c}, frozenset({c})) if c in s.wants and not s.has else None

    @action(fair="weak")
    def returns(self, s: Lock, c: Client) -> Lock | None:
        return evolve(s, has=s.has - {c}) if c in s.has else None


@pytest.mark.parametrize(
    ("model", "name", "asked", "keeps"),
    [
        (NoLock(), "as_lock", "strong fairness of grant(c) of FairLock for 2 values", "as_lock"),
        (LampUnlit(), "as_lamp", "strong fairness of lights of FairLamp", "as_lamp"),
    ],
    ids=lambda value: type(value).__name__,
)
@each_engine
def test_vacuous_abstract_fairness_gets_a_note(
    model: Model[Any], name: str, asked: str, keeps: str, engine: str
) -> None:
    result, prop = check_refinement(model, name, engine)
    assert prop.holds
    assert [note for note in result.notes if "fair behaviour" in note] == [
        f"in no fair behaviour are the steps of {asked} enabled infinitely often, so "
        f"`{keeps}` satisfies this fairness condition vacuously."
    ]
