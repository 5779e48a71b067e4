"""The journal that a running node writes, so that its steps can be validated against its protocol afterwards.

The runtime that calls `step` writes the journal; `checker.traces` reads it.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from attrs import frozen
else:
    from checker.lang.records import frozen


@frozen
class Started:
    """A node has started, with these states of its instances on stable storage.

    `missing` are the numbers of lines before this one that are lost, and with them what the node did there.
    """

    states: Mapping[str, Any]
    missing: range = range(0)


@frozen
class Stepped:
    """A node has taken a step.

    Steps of the same turn are written together, and what they send is sent after that.  `after` is the next state, or a
    digest of it.  `forgotten` are instances whose records are deleted in this turn.  The messages of an `early` step have left before
    the turn was written.
    """

    turn: int
    instance: str
    event: Any
    effects: tuple[Any, ...]
    after: Any
    forgotten: tuple[str, ...] = ()
    early: bool = False


Noted = Started | Stepped
