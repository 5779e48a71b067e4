"""Many values that will last: Python's garbage collector need not look through them.

The collector runs whenever there are many new values, and looks through all others too.  With a store of 100,000 keys that takes 0.3
seconds, in which the whole process does nothing else.  While such a store is read, it would happen several times.
"""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def lasting_values() -> Iterator[None]:
    """Whatever exists at the end of this context is never looked through.  So it should be used seldom."""
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.enable()
