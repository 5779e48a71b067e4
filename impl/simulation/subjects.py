"""The services that can be simulated, by name."""

from __future__ import annotations

from importlib import import_module

from impl.simulation.services import Served

SUBJECTS = {
    "store": "impl.services.store.simulated:SimulatedStore",
    "causal-store": "impl.services.replicas.simulated:causal_store",
    "failover": "impl.services.replicas.simulated:registers",
    "two-phase-bank": "impl.services.bank.simulated:two_phase_bank",
    "three-phase-bank": "impl.services.bank.simulated:three_phase_bank",
}
"""The services that can be simulated, by their names in `cluster.toml`, each with a function that makes the subject."""
WITHOUT_USERS = {"failure-detector": "heartbeat-nodes"}
"""Services without requests, and the specs of their nodes, which can be simulated instead."""


def served(service: str) -> Served:
    """A service with its users."""
    module, _, name = SUBJECTS[service].partition(":")
    made: Served = getattr(import_module(module), name)()
    return made
