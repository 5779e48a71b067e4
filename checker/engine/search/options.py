"""The options of a search. `checker.api` creates one `CheckOptions`, and the same object reaches either engine.

All validation happens on construction, so the engines can trust the values.
"""

import os
from collections.abc import Callable, Sequence
from math import inf
from numbers import Integral, Real
from typing import Any, Literal, get_args

from attrs import evolve, field, frozen

from checker.engine.search.budget import Budget, Meter, ProgressSink
from checker.engine.search.storage import DiskOptions, RayOptions
from checker.lang.errors import CallError, suggestion

Engine = Literal["auto", "python", "native", "asyncio"]

Order = Literal["bfs", "dfs"]

MAX_WORKERS = 1024
"""Maximum number of threads of a native search."""


def processors() -> int:
    """Return the number of processors that this process may use."""
    return os.process_cpu_count() or 1


@frozen
class Walks:
    """The size of a simulation: `behaviours` random walks of at most `depth` states each.

    If several processes share a seed, this one skips the first `before` walks. Only the native engine can
    skip walks. In a `swarm`, each walk draws its own weights for the actions, and takes no self-loop.
    """

    behaviours: int
    depth: int
    before: int = 0
    swarm: bool = False


@frozen(eq=False)
class WidestInstance:
    """A model with the largest values that a series of searches gives the constants in `variables`."""

    model: object
    variables: tuple[str, ...]


@frozen
class CheckOptions:
    """How to check a model; `checker.api.check` documents each option. Raises CallError for invalid options.

    With `walks`, the search is a simulation. `cut_loops` enables the warning that a bound may hide a liveness violation.
    Without `hangs`, only a state without successors is a deadlock. Without `advice`, a search that runs out of budget
    does not look for cheaper constants, which takes a new declaration for each. Without `witnesses`, the native engine
    rebuilds no trace for a `sometimes`. With `skips_trial`, `auto` starts natively, but unlike `engine="native"` it
    still falls back to CPython if the spec cannot be compiled. With `widest`, the native engine tries to use the
    library of that instance. Without `explains`, the result of a bounded search has its verdicts, but no traces and no warnings about the source.
    """

    properties: Sequence[str] | None = None
    lemmas: bool = False
    search: Order = "bfs"
    budget: Budget = field(factory=Budget)
    seed: int | None = None
    engine: Engine = "auto"
    workers: int | None = None
    compact_bits: int | None = None
    symmetry: bool = True
    deadlock: bool = True
    temporal: bool = True
    keep_going: bool = False
    name: str | None = None
    progress: ProgressSink | None = None
    stopped: Callable[[], bool] | None = None
    disk: DiskOptions | None = None
    ray: RayOptions | None = None
    walks: Walks | None = None
    cut_loops: bool = True
    hangs: bool = True
    advice: bool = True
    witnesses: bool = True
    explains: bool = True
    skips_trial: bool = False
    unbounded_network: bool = False
    any_crashes: bool = False
    widest: WidestInstance | None = None

    def __attrs_post_init__(self) -> None:
        self._validate_values()
        self._validate_combination()
        self._validate_network()

    @property
    def threads(self) -> int:
        """The number of threads of a native search: `workers`, or one for each processor."""
        return self.workers or processors()

    @property
    def is_large(self) -> bool:
        """True with an option that is meant for large models, which only the native engine supports."""
        return bool(self.disk or self.ray or self.compact_bits)

    def with_budget(self, **limits: Any) -> CheckOptions:
        """Return these options with other values for some fields of the budget."""
        return evolve(self, budget=evolve(self.budget, **limits))

    def start_meter(self) -> Meter:
        """Return a meter for the budget, whose clock starts now."""
        meter = Meter(self.budget, self.progress, self.stopped)
        meter.walking = self.walks is not None
        return meter

    def _validate_values(self) -> None:
        require_choice("engine", self.engine, get_args(Engine))
        require_choice("search", self.search, get_args(Order))
        require_number("max_states", self.budget.max_states, 1)
        require_number("max_depth", self.budget.max_depth, 1)
        require_number("timeout_s", self.budget.timeout_s, 0)
        require_number("memory_gib", self.budget.memory_gib, 0)
        require_integer("seed", self.seed)
        require_integer("compact_bits", self.compact_bits, 32, 64)
        require_integer("workers", self.workers)
        if self.workers is not None and not 1 <= self.workers <= MAX_WORKERS:
            raise CallError(
                "call/workers",
                f"a search cannot use {self.workers} workers",
                instead=f"Give 1 to {MAX_WORKERS}, or omit the option to use one per processor.",
            )
        if self.walks is not None:
            require_number("behaviours", self.walks.behaviours, 1)
            require_number("depth", self.walks.depth, 1)
        if self.disk is not None:
            require_number("disk.limit_bytes", self.disk.limit_bytes, 0)
            require_integer("disk.parts", self.disk.parts, 1)
        if self.ray is not None:
            require_integer("ray.workers", self.ray.workers, 1)

    def _validate_network(self) -> None:
        if self.any_crashes and not self.unbounded_network:
            raise CallError(
                "call/contradiction",
                "--any-crashes requires --unbounded-network",
                instead="Add --unbounded-network, or set a number with -c crashes=N.",
            )
        bounded_only = {
            "--search dfs": self.search == "dfs",
            "--max-depth": self.budget.max_depth,
            "--compact": self.compact_bits,
            "--disk": self.disk,
            "--ray": self.ray,
        }
        for option, value in bounded_only.items():
            if self.unbounded_network and value:
                raise CallError(
                    "call/contradiction",
                    f"--unbounded-network cannot be combined with {option}",
                    why="That search keeps sets of states in memory, and has no levels.",
                    instead="Omit one of the two.",
                )

    def _validate_combination(self) -> None:
        if self.search == "dfs" and (self.disk or self.ray):
            raise CallError(
                "call/contradiction",
                "a depth-first search keeps its states in the memory of one process",
                why="Workers exchange states and save checkpoints between levels, and a depth-first search has none.",
                instead="Search breadth first, or omit --disk and --ray.",
            )
        if self.search == "dfs" and self.compact_bits:
            raise CallError(
                "call/contradiction",
                "a depth-first search cannot keep fingerprints instead of states",
                why="It backtracks to earlier states, so it must store them in full.",
                instead="Search breadth first, or omit --compact.",
            )
        native_only = {
            "compact": self.compact_bits,
            "workers": self.workers if self.workers != 1 else None,
            "disk": self.disk,
            "ray": self.ray,
        }
        for option, value in native_only.items():
            if self.engine == "python" and value is not None:
                raise CallError(
                    "call/contradiction",
                    f"the reference engine does not support --{option}",
                    why="It keeps whole states in memory, and one thread visits them.",
                    instead=f"Leave --{option} out, or use --engine native.",
                )


def require_choice(option: str, value: object, choices: Sequence[str]) -> None:
    """Raise CallError unless the value is one of the choices."""
    if value not in choices:
        raise _invalid(option, value, suggestion(str(value), choices))


def require_number(option: str, value: object, least: float) -> None:
    """Raise CallError unless the value is None or a number that is at least `least`."""
    if value is not None and not (isinstance(value, Real) and float(value) >= least):
        raise _invalid(option, value, f"Give a number that is at least {least}.")


def require_integer(option: str, value: object, least: float = -inf, most: float = inf) -> None:
    """Raise CallError unless the value is None or an integer within the given limits."""
    if value is not None and not (isinstance(value, Integral) and least <= int(value) <= most):
        limits = (f" from {least}" if least > -inf else "") + (f" to {most}" if most < inf else "")
        raise _invalid(option, value, f"Give an integer{limits}.")


def _invalid(option: str, value: object, instead: str) -> CallError:
    return CallError("call/invalid-option", f"{value!r} is not a valid value for `{option}`", instead=instead)
