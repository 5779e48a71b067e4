"""A cluster keeps its own copy of the spec that it runs. Up to 0.4.0, the stores imported these sorts from here."""

from specs.consistency.requests import Key, Replica

__all__ = ["Key", "Replica"]
