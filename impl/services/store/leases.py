"""The old path of `specs.store.leases`."""

from specs.store.leases import *  # noqa: F403  # TEMPORARY
