"""Collects the handlers for all IR node classes from the modules that emit each family of nodes."""

from __future__ import annotations

from checker.native.emit import collections, control, integers, quantifiers, records, truth
from checker.native.emit.body import Rows

FAMILIES = (control, truth, integers, records, collections, quantifiers)

ROWS = Rows(
    values={
        node_class: handler
        for family in FAMILIES
        for node_class, handler in getattr(family, "VALUES", {}).items()
    },
    builds={
        node_class: handler
        for family in FAMILIES
        for node_class, handler in getattr(family, "BUILDS", {}).items()
    },
    tails={
        node_class: handler
        for family in FAMILIES
        for node_class, handler in getattr(family, "TAILS", {}).items()
    },
)
