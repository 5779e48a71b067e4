"""Compares sampled states of a native state graph with CPython. Any difference is a bug in Quorate."""

from __future__ import annotations

import time
from collections.abc import Callable

from attrs import frozen

from checker.explore.system import State
from checker.lang.errors import InternalError
from checker.native.finished_search import FinishedSearch
from checker.native.library import Words

SAMPLES = 40
SAMPLES_S = 0.25
"""Time limit for auditing the `SAMPLES` states."""


@frozen
class Seen:
    """A state as generated code sees it: its label, and the stored successor and marks of each step.

    An out-of-bounds step is a self-loop. `complete` is False if the search was incomplete, so that steps may be
    missing.
    """

    words: Words
    atoms: int
    enabled: int
    steps: frozenset[tuple[Words, int]]
    whole: bool


def compare_samples(search: FinishedSearch, states: int, seen: Callable[[int], Seen]) -> None:
    """Audit states spread evenly over a graph with `states` states. Raises InternalError on a mismatch."""
    began, stride = time.monotonic(), max(1, states // SAMPLES)
    for number in range(0, states, stride):
        _compare(search, seen(number))
        if time.monotonic() >= began + SAMPLES_S:
            return


def _compare(search: FinishedSearch, native: Seen) -> None:
    state = search.host.codec.decode(native.words)
    steps, marks = search.steps_of(state), 0
    for _, mark in steps:
        marks |= mark
    _same(state, "atoms", native.atoms, search.letters.atoms_of(state))
    _same(state, "enabled steps", native.enabled, marks)
    python = {(native.words if words is None else search.stored(words), mark) for words, mark in steps}
    if native.whole:
        _same(state, "steps", sorted(native.steps), sorted(python))
    else:
        _same(state, "steps", sorted(native.steps - python), [])


def _same(state: State, what: str, native: object, python: object) -> None:
    if native != python:
        raise InternalError(
            f"generated code and CPython disagree on the {what} of the state {state!r}: {native} against "
            f"{python}. Run with --engine python."
        )
