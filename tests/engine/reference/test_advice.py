"""The fix that an error suggests when a spec raises an exception."""

from pathlib import Path

import pytest

from checker.lang.errors import SpecError
from tests.lang.mistake_templates import COUNTER, counter, declare_source
from tests.one_search import check

ACTION = "@action\ndef errs(self, s: State, a: Client, b: Client) -> State | None:\n    "


def get_advice(folder: Path, text: str) -> str:
    """The suggested fix in the error that a check raises."""
    declaration = declare_source(folder, text)
    with pytest.raises(SpecError) as raised:
        check(declaration.model, deadlock=False)
    assert raised.value.problem.at is not None
    return raised.value.problem.instead


@pytest.mark.parametrize(
    ("line", "instead"),
    [
        ("return s if a < b else None", "Values of `Client` have no order, only == and !=."),
        ("return s if None < s.x else None", "Test for None first"),
        (
            "self.now = 3",
            "A model holds only constants, and variables belong in the state: make `now` a field of its record",
        ),
        ("self.top = 3", "A model holds only constants"),
        ("s.x = 3", "A record is immutable: return evolve(s, x=...)."),
        ("s.x += 1", "A record is immutable: return evolve(s, x=...)."),
        ("return s if a < 1 else None", "A member of `Client` is an interchangeable identity"),
        ("return evolve(s, x=a + 1)", "A member of `Client` is an interchangeable identity"),
        ("return evolve(s, x=(1, 2)[a])", "A member of `Client` is an interchangeable identity"),
        ("return s if max(a, b) == a else None", "Values of `Client` have no order, only == and !=."),
        ("frozenset({a}).append(b)", "A set is immutable, and has no order: write s.members | {x}."),
        ("(a,).remove(b)", "A sequence is immutable: write tuple(y for y in s.items if y != x)."),
        ("return State(x=1, y=2)", "There are: `x`."),
        ("return State()", "`State` has the fields x."),
        ("return evolve(s, y=2)", "Name a field that `State` has, or add `y` to it"),
        (
            "return [s, State(1)]",
            "Return one State, and let a parameter of the action range over the choices.",
        ),
        ("return self.errs(s, a, b)", "Add a base case, so that the recursion terminates"),
    ],
)
def test_the_remedy_fits_the_line(tmp_path: Path, line: str, instead: str) -> None:
    """Each case is one line of an action."""
    assert get_advice(tmp_path, counter(ACTION + line)).startswith(instead)


def test_a_property_that_does_not_return_on_every_path_gets_advice(tmp_path: Path) -> None:
    text = counter("@always\ndef low(self, s: State) -> bool:\n    if s.x > 9:\n        return False")
    assert get_advice(tmp_path, text).startswith("Return the condition, on every path through the function")


FIELD = """
class Phase(Enum):
    IDLE: "idle"
    BUSY = "busy"

@frozen
class Lock:
    free: bool
    owner = None

@frozen
class Made(Model[Lock]):
    @initial
    def start(self) -> Lock:
        return {start}

    @action
    def takes(self, s: Lock) -> Lock | None:
        return evolve(s, owner=3)
"""


@pytest.mark.parametrize(
    ("start", "instead"),
    [
        (
            "Lock(free=True, owner=None)",
            "`owner` has no type in `Lock`, so it is not a field: write owner: ... there",
        ),
        ("Lock(free=True)", "Name a field that `Lock` has, or add `owner` to it, with its type."),
        ("Lock(Phase.IDLE)", "`IDLE` has a type and no value in `Phase`: write IDLE = ... there."),
    ],
)
def test_a_class_attribute_without_a_type_or_value_is_named(tmp_path: Path, start: str, instead: str) -> None:
    """The error points at its first use in the spec."""
    assert get_advice(tmp_path, COUNTER + FIELD.format(start=start)).startswith(instead)
