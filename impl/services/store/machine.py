"""The old path of `specs.store.machine`."""

from specs.store.machine import *  # noqa: F403  # TEMPORARY
