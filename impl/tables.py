"""The old path of `specs.store.tables`."""

from specs.store.tables import *  # noqa: F403  # TEMPORARY
