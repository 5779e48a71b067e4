"""The consistency models, each a promise about the history of a store, and each stronger than the one before.

A store derives from the model that it provides.  What the models mean is in `specs.consistency.histories`.
"""

from __future__ import annotations

from typing import Generic

from checker.lang import always, frozen
from specs.consistency.histories import S, Store


@frozen(slots=False)
class Causal(Store[S], Generic[S]):
    """A client that sees an effect has seen its cause."""

    @always
    def causal(self, s: S) -> bool:
        """No read returns what was overwritten before it, in causal order."""
        return self.is_causal(s.history)


@frozen(slots=False)
class TimestampOrdered(Causal[S], Generic[S]):
    """Besides, all agree on which write is the last."""

    @always
    def timestamp_ordered(self, s: S) -> bool:
        """One order of all writes explains every read by those that come before it."""
        return self.is_timestamp_ordered(s.history)


@frozen(slots=False)
class Sequential(TimestampOrdered[S], Generic[S]):
    """Besides, it is as if there were one copy, which is asked for one thing at a time."""

    @always
    def sequential(self, s: S) -> bool:
        """One order of all operations explains every read, and has each client's in the client's order."""
        return self.is_sequential(s.history)


@frozen(slots=False)
class Linearizable(Sequential[S], Generic[S]):
    """Besides, whatever is over is seen by whatever begins later."""

    @always
    def linearizable(self, s: S) -> bool:
        """Each operation takes effect at one moment between its beginning and its end."""
        return self.is_linearizable(s.history)

    def keeps_time(self) -> bool:
        return True
