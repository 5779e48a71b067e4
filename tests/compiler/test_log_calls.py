"""A log call compiles to the evaluation of its arguments, and the native engine agrees with CPython on it."""

import pytest

from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.lang.errors import SpecError
from tests.frontend.processes.comparisons import load
from tests.one_search import check

SPEC = """
import attrs
import logging
from dataclasses import dataclass
from quorate import *

log = logging.getLogger("jobs")

class Loud(logging.Logger):
    def info(self, message):
        raise ValueError

loud = Loud("loud")

@dataclass(frozen=True)
class Job:
    def __str__(self):
        raise ValueError

@frozen
class Ratio:
    n: int = attrs.field(default=0, repr=lambda n: str(1 // n))

class State(Shared):
    ratio: Ratio = Ratio()
    queue: list[int] = [1, 2, 3]
    seen: set[int] = set()
    job: Job = Job()

@frozen
class Spec(Model[State]):
    @action
    def take(self, s: State) -> None:
        if s.queue:
            s.seen.add(s.queue.pop())
            CALL
"""


def build(tmp_path, call):
    return load(SPEC.replace("CALL", call), tmp_path).Spec()


def outcome(model, engine):
    try:
        return check(model, engine=engine, deadlock=False).states.distinct
    except SpecError as error:
        return error.problem.code


@pytest.mark.parametrize(
    ("call", "expected"),
    [
        ('log.info("%s of %s", s.job, s.seen); logging.debug(f"{s.queue} left, {len(s.seen)!r} seen")', 4),
        ('log.warning("%s", s.queue[0])', "action/raises"),
        ('log.error(f"{1 // len(s.queue)}")', "action/raises"),
        ('log.info("%s", s.queue.pop() if s.queue else 0)', 3),
    ],
    ids=["harmless", "argument raises", "field raises", "argument changes the state"],
)
def test_the_engines_agree(tmp_path, call, expected):
    model = build(tmp_path, call)
    assert outcome(model, "python") == outcome(model, "native") == expected


@pytest.mark.parametrize(
    "call",
    [
        "log.info()",
        'log.error("x", job=1)',
        'log.info(f"{s.job}")',
        'log.info(f"{s.queue:d}")',
        'log.info(f"{s.ratio}")',
        'loud.info("x")',
    ],
)
def test_a_call_that_raises_in_python_is_not_compiled(tmp_path, call):
    model = build(tmp_path, call)
    assert outcome(model, "python") == "action/raises"
    with pytest.raises(SpecError):
        compile_model(declare(model))
