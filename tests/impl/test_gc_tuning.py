"""The collector does not look through the same large store again and again, and ended connections are freed all the same."""

from __future__ import annotations

import gc
from weakref import WeakSet

import pytest

from impl import gc_tuning
from impl.gc_tuning import ShortPauses


class Cycle:
    def __init__(self):
        self.itself = self


@pytest.fixture
def ended(monkeypatch):
    """The set of ended connections, in a process with short pauses."""
    monkeypatch.setattr(gc_tuning, "ENDED", WeakSet())
    thresholds, pauses = gc.get_threshold(), ShortPauses()
    pauses.install()
    yield gc_tuning.ENDED
    gc.callbacks.remove(pauses)
    gc.set_threshold(*thresholds)
    gc.unfreeze()


@pytest.mark.parametrize(("pause_s", "is_skipped"), [(-1, True), (1000, False)])
def test_only_a_slow_collection_freezes_its_survivors(ended, monkeypatch, pause_s, is_skipped):
    monkeypatch.setattr(gc_tuning, "PAUSE_S", pause_s)
    value = Cycle()
    gc.collect(0)
    assert any(seen is value for seen in gc.get_objects()) is not is_skipped


@pytest.mark.parametrize(("connections", "left"), [(3, 3), (4, 0)])
def test_frozen_connections_are_freed_once_too_many_have_ended(ended, monkeypatch, connections, left):
    monkeypatch.setattr(gc_tuning, "PAUSE_S", -1)
    monkeypatch.setattr(gc_tuning, "MOST_ENDED", 3)
    open_ones = [Cycle() for _ in range(connections)]
    gc.collect(0)
    ended.update(open_ones)
    del open_ones
    for generation in (0, 1, 2):
        gc.collect(generation)
    assert (len(ended), gc.get_objects(2)) == (left, [])
