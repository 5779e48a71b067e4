"""The specification language: everything that a spec file imports. It depends on nothing heavier than attrs.

`quorate` re-exports these names. See docs/writing-a-spec.md for a tour.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from typing_extensions import TypeVar

from checker.lang import views
from checker.lang.bounds import (
    Between,
    Cancellations,
    Capacity,
    Crashes,
    Durable,
    MaxCount,
    MaxLen,
    Pauses,
    Provided,
    Relaxed,
    RequestId,
    SearchBound,
    Size,
    Timeouts,
    Volatile,
)
from checker.lang.claims import tolerates
from checker.lang.cluster import Cluster, RecordingCluster
from checker.lang.collections import majorities, maps, subsets
from checker.lang.consistency import Causal, Linearizable, Sequential
from checker.lang.goals import Goal
from checker.lang.model import (
    LaneEvent,
    Model,
    action,
    always,
    at_end,
    boundary,
    fairness,
    final,
    initial,
    labelled,
    lemma,
    one_of,
    process,
    refines,
    sometimes,
    subset_of,
    temporal,
    variant_of,
)
from checker.lang.node_class import (
    BaseNode,
    Constant,
    NodeId,
    Ordering,
    Role,
    on_message,
    on_request,
    on_timer,
)
from checker.lang.node_system import System, SystemState
from checker.lang.processes import Service, any_order, choose, step
from checker.lang.protocol import (
    CancelTimer,
    NodeProtocol,
    Receive,
    Reply,
    Request,
    Send,
    SetTimer,
    Start,
    Step,
    Timeout,
)
from checker.lang.records import extend
from checker.lang.shared import Shared, each
from checker.lang.temporal import (
    Formula,
    all_of,
    any_of,
    enabled,
    eventually,
    eventually_always,
    implies,
    infinitely_often,
    leads_to,
    next_state,
    now,
    strongly_fair,
    taken,
    until,
    weak_until,
    weakly_fair,
)
from checker.lang.values import Bag, Map, Sort
from checker.lang.world import Given, Packet, World

if TYPE_CHECKING:
    from attrs import evolve, frozen
else:
    from checker.lang.records import evolve, frozen

__all__ = [
    "Bag",
    "BaseNode",
    "Between",
    "CancelTimer",
    "Cancellations",
    "Capacity",
    "Causal",
    "Cluster",
    "Constant",
    "Crashes",
    "Durable",
    "Formula",
    "Given",
    "Goal",
    "LaneEvent",
    "Linearizable",
    "Map",
    "MaxCount",
    "MaxLen",
    "Model",
    "NodeId",
    "NodeProtocol",
    "Ordering",
    "Packet",
    "Pauses",
    "Provided",
    "Receive",
    "RecordingCluster",
    "Relaxed",
    "Reply",
    "Request",
    "RequestId",
    "Role",
    "SearchBound",
    "Send",
    "Sequential",
    "Service",
    "SetTimer",
    "Shared",
    "Size",
    "Sort",
    "Start",
    "Step",
    "System",
    "SystemState",
    "Timeout",
    "Timeouts",
    "TypeVar",
    "Volatile",
    "World",
    "action",
    "all_of",
    "always",
    "any_of",
    "any_order",
    "at_end",
    "boundary",
    "choose",
    "each",
    "enabled",
    "eventually",
    "eventually_always",
    "evolve",
    "extend",
    "fairness",
    "final",
    "frozen",
    "implies",
    "infinitely_often",
    "initial",
    "labelled",
    "leads_to",
    "lemma",
    "majorities",
    "maps",
    "next_state",
    "now",
    "on_message",
    "on_request",
    "on_timer",
    "one_of",
    "process",
    "refines",
    "sometimes",
    "step",
    "strongly_fair",
    "subset_of",
    "subsets",
    "taken",
    "temporal",
    "tolerates",
    "until",
    "variant_of",
    "views",
    "weak_until",
    "weakly_fair",
]
