"""Decides whether a finding of the simulator is the protocol's fault, or that of a bound.

A node that has used up `max_term` stops holding elections, which looks like a stall. And `max_faulty` is named like a
bound, but raising it changes the protocol. So a finding is repeated with other values of such constants, and is dropped
if it depends on them. That can lose a finding, but a pass of the simulator is only a sample anyway.
tests/engine/simulation/test_clusters.py has specs on both sides.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from itertools import pairwise
from typing import Any

from attrs import Factory, define, evolve

from checker.checking.larger_instances import raise_bounds
from checker.checking.lifted_bounds import Use
from checker.checking.simulated_traces import exceeds_types
from checker.engine.simulation.cluster import Instance, Trace, Violated, list_sends
from checker.engine.simulation.runs import Stalled
from checker.engine.simulation.shortening import repeat, reproduce
from checker.lang.model import Model, TooManyValues
from checker.lang.plain import record_fields

LIMITS = ((24, 9), (6, 4), (0, 0))
"""How far bounds and requests are raised. The later pairs are for a spec that rejects the earlier ones."""


@define
class Bounds:
    """The constants that the simulator raises in a `model`, with their `uses`."""

    model: Model[Any]
    uses: Mapping[str, Use]
    parameters: set[str] = Factory(set)
    """The guards that have turned out to be part of the protocol, and are no longer raised."""

    def is_artefact(self, instance: Instance, violation: Violated) -> bool:
        """True if a property has failed only because the run has outgrown even the lifted bounds."""
        if not exceeds_types(instance.declaration, violation.trace[-2:]):
            return False
        wider = self._vary(instance, self._widen(instance)).focus(violation.name, instance.properties)
        with suppress(TooManyValues):
            return reproduce(wider, violation.name, (), violation.trace) is None
        return False

    def is_stuck_anyway(self, instance: Instance, stalled: Stalled) -> bool:
        """False if a bound may be the cause of a stall: one that is used up, or a limit that was not meant to be raised."""
        (progress, trace), wider = stalled, self._widen(instance)
        given = {name: getattr(self.model, name) for name, use in self.uses.items() if use is Use.GUARD}
        for constants in filter(None, (wider, given)):
            other = self._vary(instance, constants)
            try:  # a wider bound may change the shape of a state, and a lower one would not get there
                if progress.check(other, (constants is wider and repeat(other, (), trace)) or trace) is None:
                    return False
            except Violated:
                return False
        return True

    def only_refuses(self, name: str, instance: Instance, trace: Trace) -> bool:
        """True if a guard is a mere bound. With its own value, the first step that differs must just do less."""
        other = self._vary(instance, {name: getattr(self.model, name)})
        for before, step in pairwise(trace):
            with suppress(Exception):
                taken = other.apply(step.action, before.world, step.arguments) or before._replace(effects=())
                sends, nodes = list(list_sends(taken)), taken.world.nodes
                if step.world is None or (nodes, sends) != (step.world.nodes, list(list_sends(step))):
                    is_held_back = step.world and any(
                        map(_is_behind, nodes.values(), step.world.nodes.values())
                    )
                    return not sends and bool(nodes == before.world.nodes or is_held_back)
        return False

    def _widen(self, instance: Instance) -> dict[str, int]:
        """Return ten times the bounds. That includes any guard that is no longer lifted."""
        names = [
            name for name, use in self.uses.items() if use in (Use.STATE, Use.GUARD) or name == "requests"
        ]
        return {
            name: 10 * max(getattr(instance.model, name), LIMITS[0][0] * (name in self.parameters))
            for name in names
        }

    def _vary(self, instance: Instance, constants: Mapping[str, int]) -> Instance:
        """Return an instance with other constants, which need not be within their types."""
        model = (
            raise_bounds(instance.declaration.model, tuple(constants.items())) or instance.declaration.model
        )
        other = Instance(evolve(instance.declaration, model=model), ())
        other.poll, other.spare_commands = instance.poll, instance.spare_commands
        return other


def _is_behind(node: Any, other: Any) -> bool:
    """True if a number or a list is smaller in one state of a node than in another."""
    names = record_fields(type(node)) or ()
    pairs: list[tuple[Any, Any]] = [(getattr(node, name), getattr(other, name, None)) for name in names]
    return any(
        type(a) is type(b) and (a < b if type(a) is int else isinstance(a, list | tuple) and len(a) < len(b))
        for a, b in pairs
    )
