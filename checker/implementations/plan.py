"""The plan of `quorate test`: which searches run, in which order, and with which budgets.

Small breadth-first searches come first, since they are quick and give shortest traces. Long walks then go far beyond
their bounds, and warm starts and schedules search deep states exhaustively. All stages share one table.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from enum import StrEnum

from attrs import evolve, frozen

from checker.explore.options import require_integer
from checker.implementations.bounds import READ, Bounds, Offer, Stimulus, build_request
from checker.implementations.interface import Family, Network, Timeout
from checker.implementations.player import Player
from checker.implementations.schedules import load_scenarios
from checker.implementations.system import System
from checker.implementations.table import Start
from checker.lang.errors import CallError, suggestion
from checker.tables.system import MAX_IN_FLIGHT, MAX_NODES

LIMITS: Mapping[str, tuple[int, int]] = {
    **dict.fromkeys(("timeouts", "requests", "changes", "retries", "restarts"), (0, 1000)),
    "in_flight": (1, MAX_IN_FLIGHT),
    "steps": (1, 5000),
}
"""The bounds that a user may set, with their ranges. `steps` is the length of a walk."""

MAX_WARM_UP = 400
"""Maximum number of steps in which the network must become quiet for a warm start."""


class Origin(StrEnum):
    """The state in which a stage begins."""

    BOOT = "boot"
    SETTLED = "a first timeout"  # for Raft, an undisturbed election
    WRITTEN = "a first write"


_WARM_UPS = {
    Origin.BOOT: (),
    Origin.SETTLED: (Stimulus.TIMEOUT,),
    Origin.WRITTEN: (Stimulus.TIMEOUT, Stimulus.WRITE),
}


@frozen
class Stage:
    """One search. Its budget is `states`, or steps of walks, and `real_steps` new rows of the table.

    For each unit of that work, it may spend `endings` on checking progress. A stage that `is_wide` takes the user's
    bounds even if they are larger than its own. One that `is_unbounded` ignores the bound on messages.
    """

    name: str
    bounds: Bounds
    origin: Origin = Origin.BOOT
    states: int = 500_000
    real_steps: int = 10_000
    walk_length: int = 0
    endings: float = 0.2
    is_wide: bool = False
    is_unbounded: bool = False


def build_plan(
    system: System, *, restarts: bool, effort: float, bounds: Mapping[str, int] | None = None
) -> list[Stage]:
    """Return the stages for a system. Raises CallError unless the user's `bounds` are among `LIMITS`."""
    given = {**validate_bounds(bounds or {}), **({} if restarts else {"restarts": 0})}
    stages = (
        evolve(stage, bounds=evolve(stage.bounds, changes=stage.bounds.changes or stage.bounds.requests))
        for stage in _list_stages(system, effort)
    )
    return fit_stages(system, stages, effort, given)


def validate_bounds(bounds: Mapping[str, int]) -> Mapping[str, int]:
    """Return bounds. Raises CallError unless they are among `LIMITS`."""
    for name, value in bounds.items():
        if name not in LIMITS:
            raise CallError(
                "call/invalid-option", f"there is no bound `{name}`", instead=suggestion(name, LIMITS)
            )
        require_integer(name, value, LIMITS[name][0])
        if value > LIMITS[name][1]:
            raise CallError(
                "call/invalid-option", f"`{name}` can be at most {LIMITS[name][1]:,}, not {value:,}"
            )
    return bounds


def fit_stages(
    system: System, stages: Iterable[Stage], effort: float, given: Mapping[str, int]
) -> list[Stage]:
    """Apply an effort and the user's bounds. Drop repetitions, and the stages and faults that do not apply."""
    manifest, plan = system.manifest, dict[tuple[Bounds, Origin, int, bool], Stage]()
    given = {**given, **{name: 0 for name in ("restarts", "retries") if not getattr(manifest, name)}}
    for stage in stages:
        if any(node >= system.nodes for _, node in stage.bounds.schedule):
            continue
        if stage.is_unbounded and (manifest.network is not Network.UNORDERED or system.nodes > MAX_NODES):
            continue
        # A node must be able to reach the rest of a majority at once.
        bounds = evolve(
            stage.bounds, in_flight=min(MAX_IN_FLIGHT, stage.bounds.in_flight * max(1, system.nodes // 2))
        )
        for name in given.keys() - {"steps"}:
            value = given[name] if stage.is_wide else min(given[name], getattr(bounds, name))
            bounds = evolve(bounds, **{name: value})  # type: ignore[arg-type]  # no name is `schedule`
        if given.get("restarts") == 0:
            bounds = evolve(
                bounds, schedule=tuple(x for x in bounds.schedule if x[0] is not Stimulus.RESTART)
            )
        if any(count > given.get(name, count) for name, count in _count_fixed(stage.origin, bounds).items()):
            continue
        # A walk must be long enough to use its bounds, and a round of messages grows with the cluster.
        length = max(
            stage.walk_length, 4 * (bounds.requests + bounds.changes + bounds.restarts), 2 * bounds.timeouts
        )
        length = stage.walk_length and given.get("steps", length * max(3, system.nodes) // 3)
        states, real_steps = (max(1, round(budget * effort)) for budget in (stage.states, stage.real_steps))
        plan.setdefault(
            (bounds, stage.origin, length, stage.is_unbounded),
            evolve(stage, bounds=bounds, states=states, real_steps=real_steps, walk_length=length),
        )
    return list(plan.values())


def _count_fixed(origin: Origin, bounds: Bounds) -> Counter[str]:
    """Count the events of a warm-up and a schedule by the name of their bound."""
    stimuli = [*_WARM_UPS[origin], *(stimulus for stimulus, _ in bounds.schedule)]
    return Counter("requests" if each in (Stimulus.READ, Stimulus.WRITE) else f"{each}s" for each in stimuli)


def _list_stages(system: System, effort: float) -> Iterator[Stage]:
    yield Stage(
        "breadth first", Bounds(1, timeouts=1, requests=1), states=50_000, real_steps=2_000, endings=1
    )
    yield Stage("breadth first", Bounds(1, timeouts=2, requests=1, restarts=1))
    yield Stage("breadth first", Bounds(2, timeouts=2, requests=1))
    walks = Stage("random walks", Bounds(4, 4, 2, 1, 1), states=2_000_000, real_steps=20_000, walk_length=60)
    long_walks = evolve(
        walks, bounds=Bounds(16, 12, 10, 2, 3, changes=3), walk_length=120, endings=1, is_wide=True
    )
    yield long_walks
    yield Stage("unbounded network", Bounds(1, timeouts=2, requests=2), real_steps=5_000, is_unbounded=True)
    yield Stage("warm start", Bounds(2, requests=2, retries=1, restarts=1), Origin.SETTLED)
    yield Stage("warm start", Bounds(2, timeouts=1, requests=1, retries=1), Origin.WRITTEN)
    # An ending may add one more change, and elects a leader of an old configuration.
    schedule = (Stimulus.CHANGE, 0), (Stimulus.CHANGE, 0)
    yield Stage(
        "overlapping changes", Bounds(1, requests=1, changes=1, schedule=schedule), Origin.SETTLED, endings=2
    )
    yield walks
    if _has_elections(system):
        # This stage is small enough to be exhaustive with five nodes.
        yield Stage(
            "one leader", Bounds(1, schedule=((Stimulus.TIMEOUT, 0), (Stimulus.WRITE, 0))), states=2_000_000
        )
        for scenario in load_scenarios():
            origin = Origin.SETTLED if scenario.warm else Origin.BOOT
            bounds = Bounds(2, retries=1, schedule=scenario.schedule)
            yield Stage(f"schedule of {scenario.variant}", bounds, origin, states=1_500_000, endings=0.1)
        # Without competing leaders, a search can afford more messages in flight.
        yield Stage("one leader", Bounds(4, requests=2, schedule=((Stimulus.TIMEOUT, 0),)), states=4_000_000)
    else:
        yield Stage("breadth first", Bounds(4, 3, 2, 1, 1), states=3_000_000, real_steps=20_000)
        yield Stage("breadth first", Bounds(8, 4, 3, 1, 2), states=3_000_000, real_steps=20_000, is_wide=True)
    yield evolve(
        long_walks,
        bounds=Bounds(16, 6, 6, 2, 2, changes=3),
        origin=Origin.SETTLED,
        walk_length=80,
        real_steps=15_000,
    )
    yield evolve(long_walks, bounds=Bounds(24, 24, 16, 2, 6, changes=6), walk_length=240, real_steps=10_000)
    # Each doubling of the effort adds a search and walks with larger bounds.
    for level in range(1, 1 + min(10, math.floor(math.log2(max(1, effort))))):
        bounds = Bounds(2 + level // 2, 2 + level, 1 + level, 1, level)
        yield Stage("breadth first", bounds, states=1_500_000 >> level, real_steps=20_000 >> level)
        bounds = Bounds(24 + 8 * level, 24 << level // 2, 16 << (level + 1) // 2, 2 + level, 6 + 2 * level)
        yield evolve(long_walks, bounds=bounds, walk_length=240 + 120 * level, real_steps=20_000 >> level)


def _has_elections(system: System) -> bool:
    timers = (system.table.states[local].transition.timers for local in system.table.booted)
    return system.manifest.family is Family.RAFT or any("election" in names for names in timers)


def prepare_start(system: System, stage: Stage) -> Player | str:
    """Return a player in the first state of a stage, or the reason why the stage does not apply to the system."""
    player = Player(system)
    if stage.origin is not Origin.BOOT:
        for node in range(system.nodes):
            player.give(node, Start())
        obstacle = _warm_up(player, _WARM_UPS[stage.origin])
        if obstacle is not None:
            return player if player.violations else obstacle
    if Stimulus.CHANGE in dict(stage.bounds.schedule) and not _list_offers(player, Stimulus.CHANGE):
        return "no node offers a change"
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
    offers = (player.system.list_offers(player.locals[node]) for node in range(player.system.nodes))
    return [offer for each in offers for offer in each if offer.stimulus is stimulus]


def _take_offer(player: Player, offer: Offer) -> bool:
    is_write = offer.stimulus is Stimulus.WRITE
    player.give(
        offer.node, build_request(len(player.issued) + 1, offer.name) if is_write else Timeout(offer.name)
    )
    return _drain(player)


def _drain(player: Player) -> bool:
    """Deliver messages until none is left. Returns False if that does not happen, or a property is violated."""
    while not player.violations and len(player.taken) < MAX_WARM_UP:
        if any(player.give(node, Start()) for node in range(player.system.nodes)):
            continue
        if not player.in_flight:
            return True
        if not player.deliver(player.in_flight[0]):
            break
    return False
