"""Decides how often a function with plain types runs, and under which guards.

The probe, the search, the validation of symmetry, the audit and the replay all evaluate the same calls. A call is
identified by its parameters and by the fields that it touches (`touched_fields`), so states that agree on those share a result.

Reusing a result is sound because confinement makes a function depend on nothing but its arguments; once any call has
changed a global, nothing is reused. A result is reused only after it has passed every guard and two runs have agreed
on it, or if the compiler has shown that no guard can fail (`checker.compiler.facts`). So no guard becomes a sample.
`tests/engine/search/test_memoised_calls.py` hides each kind of mistake behind many harmless calls.
"""

from collections.abc import Callable, Hashable
from typing import Any

from attrs import Factory, define

RUNS_BEFORE_LOADING, RUNS_BEFORE_COMPILING = 1500, 200
"""The guarded runs of a model that cost about as much as loading the compiler, and of a function, as compiling it."""

MAX_RESULTS = 40_000
"""Maximum number of stored results of all functions of a model. A full memo is cleared."""

MISSING: Any = object()


@define
class Calls:
    """What is known about one function: the `results` that may be reused, and those that only one run has given."""

    function: Callable[..., Any]
    results: dict[Hashable, Any] = Factory(dict)
    unconfirmed: dict[Hashable, Any] = Factory(dict)
    runs: int = 0
    is_pure: bool | None = None
    """None until the compiler has been asked."""


@define
class Memo:
    """The calls of one declaration. `shows_pure` asks the compiler, which this package cannot import."""

    shows_pure: Callable[..., bool] | None = None
    _calls: list[Calls] = Factory(list)
    _size: int = 0
    _runs: int = 0
    _is_trusted: bool = True

    def add(self, function: Callable[..., Any]) -> Calls:
        """Start to record the calls of a function."""
        self._calls.append(Calls(function))
        return self._calls[-1]

    def store(self, calls: Calls, key: Hashable, result: Any, *, is_confirmed: bool) -> None:
        """Store the result of a call."""
        if self._size >= MAX_RESULTS:
            self.clear()
        self._size += 1
        (calls.results if is_confirmed else calls.unconfirmed)[key] = result

    def count_runs(self, calls: Calls, runs: int) -> None:
        """Count guarded runs, and ask the compiler once there have been enough."""
        calls.runs += runs
        self._runs += runs
        is_due = calls.runs >= RUNS_BEFORE_COMPILING and self._runs >= RUNS_BEFORE_LOADING
        if is_due and calls.is_pure is None and self.shows_pure is not None:
            calls.is_pure = self._is_trusted and self.shows_pure(calls.function)

    def is_pure(self, function: Callable[..., Any], *, is_needed: bool, if_true: bool = False) -> bool:
        """Ask the compiler at once, which remembers its answers. One that is distrusted is asked only if that `is_needed`."""
        may_ask = self._is_trusted or is_needed
        return may_ask and self.shows_pure is not None and self.shows_pure(function, if_true=if_true)

    def distrust_compiler(self) -> None:
        """Guard every function from now on."""
        self._is_trusted = False
        for calls in self._calls:
            if calls.is_pure and calls.runs:
                calls.is_pure = False
                calls.results.clear()

    def clear(self) -> None:
        """Forget all results."""
        self._size = 0
        for calls in self._calls:
            calls.results.clear()
            calls.unconfirmed.clear()
