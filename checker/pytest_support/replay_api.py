"""`replay`, the Python counterpart of `quorate replay`, for regression tests.

from quorate import replay
assert not replay(Locking(), "lost_lock.json").reproduced

Steps of the engine `asyncio` are matched by their process and the methods that they call. So a trace replays
against another version of a library that passes other values, but not against one that makes other calls. A
trace of lowered processes must match state by state. A file whose property the model lacks, or that is not
about safety, raises `CallError`.
"""

import os
from typing import Any

from attrs import frozen

from checker.engine.declare import declare
from checker.engine.search.search import DEADLOCK
from checker.lang.errors import CallError, suggestion
from checker.lang.model import Model
from checker.library.constants import instantiate_recorded
from checker.library.discovery import find
from checker.report.replay import render
from checker.tools.replay import replay as replaying
from checker.tools.replay.orphaned import detect_orphaned
from checker.tools.replay.recorded import rename_property
from checker.tools.replay.trace_files import read_trace_file


@frozen(repr=False)
class ReplayResult:
    """The result of `replay`. `reproduced` is true if the trace violates its `property` in this model too.

    The model took `followed` of the trace's `steps`. `str` gives the report of `quorate replay`.
    """

    property: str
    reproduced: bool
    followed: int
    steps: int
    report: str

    def __bool__(self) -> bool:
        raise TypeError("a replay has no truth value: test `.reproduced`")

    def __str__(self) -> str:
        return self.report

    def __repr__(self) -> str:
        outcome = "reproduced" if self.reproduced else "not reproduced"
        return (
            f"<the violation of {self.property} is {outcome}: {self.followed} of {self.steps} steps replayed>"
        )


def replay(
    spec: Model[Any] | type[Model[Any]] | str, trace: str | os.PathLike[str], *, property: str | None = None
) -> ReplayResult:
    """Follow a saved counterexample to a safety property, and say whether it is one in this version of the code.

    `spec` is a model, a model class, a library id or the path of a spec. A model keeps its own constants; the
    others take them from the file. If the file holds a whole result, `property` selects the trace.

    This tests one schedule. Only `check` shows that no other has the bug.

    Raises SpecError for an error in the spec, and CallError for a file that has no such counterexample.
    """
    recorded = read_trace_file(os.fspath(trace), property)
    model = spec
    if isinstance(model, str):
        with detect_orphaned(model, recorded):
            model = instantiate_recorded(find(model), recorded.constants)
    elif isinstance(model, type) and issubclass(model, Model):
        model = instantiate_recorded(model, recorded.constants)
    declaration = declare(model)
    names = [prop.name for prop in (*declaration.properties, *declaration.lemmas) if prop.kind != "sometimes"]
    recorded = rename_property(recorded, type(declaration.model))
    if recorded.property is None or recorded.property not in (*names, DEADLOCK) or recorded.loop is not None:
        raise CallError(
            "replay/no-such-property",
            f"the trace is no counterexample to a safety property of `{declaration.name}`",
            why=f"It is of `{recorded.property}`." if recorded.property else "It names no property.",
            instead=suggestion(recorded.property or "", [*names, DEADLOCK]),
        )
    result = replaying.replay(declaration, recorded)
    return ReplayResult(
        recorded.property, bool(result.reproduced), result.followed, result.steps, render(result)
    )
