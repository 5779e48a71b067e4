"""The plan of `quorate test`: which searches run, in which order, and with which budgets.

Small breadth-first searches come first, since they are quick and give shortest traces. Warm starts and schedules
then reach deeper states, and random walks go beyond all their bounds. All stages share one table.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import StrEnum

from attrs import evolve, frozen

from checker.implementations.bounds import READ, Bounds, Offer, Stimulus
from checker.implementations.interface import Family
from checker.implementations.model import System
from checker.implementations.schedules import load_scenarios
from checker.implementations.traces import Action, Player, Step

MAX_WARM_UP = 400
"""Maximum number of steps in which the network must become quiet for a warm start."""


class Origin(StrEnum):
    """The state in which a stage begins."""

    BOOT = "boot"
    SETTLED = "a first timeout"  # for Raft, an undisturbed election
    WRITTEN = "a first write"


@frozen
class Stage:
    """One search. Its budget is `states`, or steps of walks, and `real_steps` new rows of the table."""

    name: str
    bounds: Bounds
    origin: Origin = Origin.BOOT
    states: int = 500_000
    real_steps: int = 10_000
    walk_length: int = 0


def build_plan(system: System, *, restarts: bool, effort: float) -> list[Stage]:
    """Return the stages for a system, without repetitions and without the faults that do not apply."""
    restarts &= system.manifest.restarts
    stages: dict[tuple[Bounds, Origin, int], Stage] = {}
    for stage in _list_stages(system):
        bounds = stage.bounds
        if any(node >= system.nodes for _, node in bounds.schedule):
            continue
        if not restarts:
            schedule = tuple(event for event in bounds.schedule if event[0] is not Stimulus.RESTART)
            bounds = evolve(bounds, restarts=0, schedule=schedule)
        if not system.manifest.retries:
            bounds = evolve(bounds, retries=0)
        states, real_steps = (max(1, round(budget * effort)) for budget in (stage.states, stage.real_steps))
        stages.setdefault(
            (bounds, stage.origin, stage.walk_length),
            evolve(stage, bounds=bounds, states=states, real_steps=real_steps),
        )
    return list(stages.values())


def _list_stages(system: System) -> Iterator[Stage]:
    yield Stage("breadth first", Bounds(1, timeouts=1, requests=1), states=50_000, real_steps=2_000)
    yield Stage("breadth first", Bounds(1, timeouts=2, requests=1, restarts=1))
    yield Stage("breadth first", Bounds(2, timeouts=2, requests=1))
    yield Stage("warm start", Bounds(2, requests=2, retries=1, restarts=1), Origin.SETTLED)
    yield Stage("warm start", Bounds(2, timeouts=1, requests=1, retries=1), Origin.WRITTEN)
    walks = Stage("random walks", Bounds(4, 4, 2, 1, 1), states=2_000_000, real_steps=20_000, walk_length=60)
    if _has_elections(system):
        for scenario in load_scenarios():
            origin = Origin.SETTLED if scenario.warm else Origin.BOOT
            bounds = Bounds(2, retries=1, schedule=scenario.schedule)
            yield Stage(f"schedule of {scenario.variant}", bounds, origin, states=1_500_000)
        # Without competing leaders, a search can afford more messages in flight.
        yield Stage("one leader", Bounds(4, requests=2, schedule=((Stimulus.TIMEOUT, 0),)), states=4_000_000)
    else:
        # The next two searches are wide and stay shallow, so a few walks first look for bugs that are only deep.
        yield evolve(walks, states=200_000, real_steps=5_000, walk_length=40)
        yield Stage("breadth first", Bounds(4, 3, 2, 1, 1), states=3_000_000, real_steps=20_000)
        yield Stage("breadth first", Bounds(8, 4, 3, 1, 2), states=3_000_000, real_steps=20_000)
    yield walks
    yield evolve(walks, bounds=Bounds(6, 3, 4, 2, 2), origin=Origin.SETTLED, real_steps=8_000)
    yield evolve(walks, bounds=Bounds(16, 6, 5, 2, 3), real_steps=5_000, walk_length=150)


def _has_elections(system: System) -> bool:
    timers = (system.table.states[local].transition.timers for local in system.table.booted)
    return system.manifest.family is Family.RAFT or any("election" in names for names in timers)


def prepare_start(system: System, stage: Stage) -> Player | str:
    """Return a player in the first state of a stage, or the reason why the stage does not apply to the system."""
    player = Player(system)
    if stage.origin is not Origin.BOOT:
        for node in range(system.nodes):
            player.take(Step(Action.START, node))
        stimuli = [Stimulus.TIMEOUT, *[Stimulus.WRITE] * (stage.origin is Origin.WRITTEN)]
        obstacle = _warm_up(player, stimuli)
        if obstacle is not None:
            return player if player.violations else obstacle
    needs_reads = any(name is Stimulus.READ for name, _ in stage.bounds.schedule)
    if needs_reads and not any(READ in state.transition.operations for state in system.table.states):
        return "no node accepts a read"
    return player


def _warm_up(player: Player, stimuli: Sequence[Stimulus]) -> str | None:
    """Give each stimulus to the first node that accepts it. Return what has prevented that, if anything."""
    is_quiet = _drain(player)
    for stimulus in stimuli:
        offers = _list_offers(player, stimulus)
        if is_quiet and not offers:
            return f"no node accepts a {stimulus} during the warm-up"
        is_quiet = is_quiet and _settle(player, offers[0])
    return None if is_quiet else "the network does not become quiet during the warm-up"


def _settle(player: Player, offer: Offer) -> bool:
    """Let the cluster handle an offer without any fault. Returns False unless the network becomes quiet."""
    if not _take_offer(player, offer):
        return False
    # One round of heartbeats replicates an entry, and a second announces that it is committed.
    return all(_take_offer(player, each) for _ in range(2) for each in _list_offers(player, Stimulus.ROUTINE))


def _list_offers(player: Player, stimulus: Stimulus) -> list[Offer]:
    offers = (player.system.list_offers(player.local(node)) for node in range(player.system.nodes))
    return [offer for each in offers for offer in each if offer.stimulus is stimulus]


def _take_offer(player: Player, offer: Offer) -> bool:
    action = Action.REQUEST if offer.stimulus is Stimulus.WRITE else Action.TIMEOUT
    player.play([Step(action, offer.node, name=offer.name)])
    return _drain(player)


def _drain(player: Player) -> bool:
    """Deliver messages until none is left. Returns False if that does not happen, or a property is violated."""
    nodes = range(player.system.nodes)
    while not player.violations and len(player.taken) < MAX_WARM_UP:
        links = [(sender, to) for sender in nodes for to in nodes if player.list_link(sender, to)]
        if not links:
            return True
        if player.play(Step(Action.DELIVER, to, sender) for sender, to in links) is not None:
            break
    return False
