"""The old path of `specs.store.operations`."""

from specs.store.operations import *  # noqa: F403  # TEMPORARY
