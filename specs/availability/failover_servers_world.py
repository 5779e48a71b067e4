"""The types and the state of failover between nodes, which the model (`specs.availability.failover_servers`) and its lemmas share."""

from __future__ import annotations

from checker.lang import World, frozen
from specs.availability.failover_server import (
    Copy,
    Local,
    Message,
    Node,
    Timer,
)


@frozen
class History:
    """What clients know, and no node does."""

    last: Copy  # the latest answer
    late: frozenset[Node]  # who has taken a request since then, and is the primary of an older epoch


State = World[Node, Local, Message, Timer, Copy, History]
