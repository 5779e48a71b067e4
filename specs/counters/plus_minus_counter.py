"""The payload of a PN-Counter: a replicated counter that goes up and down, and needs no coordination.

Source: Marc Shapiro, Nuno Preguiça, Carlos Baquero and Marek Zawirski, "A comprehensive study of Convergent
and Commutative Replicated Data Types", INRIA RR-7506, 2011, section 3.1.3 (PN-Counter).

It is two counters that only grow: one for the increments, and one for the decrements. The value is the
difference. `counter_replica.py` has the protocol.
"""

from typing import ClassVar

from quorate import frozen

from specs.counters.grow_only_counter import Entries


@frozen
class Counts:
    """Two counters that only grow: P and N in the paper."""

    shown_as: ClassVar[str] = "{ups} less {downs}"
    ups: Entries
    downs: Entries
