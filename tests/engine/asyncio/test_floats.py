"""The state may hold floats. Values that are equal but distinguishable are never merged."""

import pytest

from checker.api import prove
from checker.lang.errors import SpecError
from tests.engine.asyncio.specs import always, at_end, build, run, violated_names
from tests.one_search import check

TOP = "import math\nclass Celsius(float): ..."

PAIRS = [("1", "1.0"), ("0.0", "-0.0"), ("0j", "-0j"), ("1.0", "Celsius(1)"), ("0.3", "0.1 + 0.2")]


@pytest.mark.parametrize(("first", "second"), PAIRS)
def test_similar_numbers_are_different_states(first, second, tmp_path):
    body = f"await s.db.put({second} if choose([0, 1]) else {first})"
    goal = at_end(f"(type(s.db.value), repr(s.db.value)) == (type({first}), repr({first}))")
    assert violated_names(run(tmp_path, body, top=TOP, members=goal)) == ["goal"]


@pytest.mark.parametrize("make", ["set", "deque", "dict.fromkeys"])
def test_a_process_sees_that_a_member_was_replaced_by_an_equal_one(make, tmp_path):
    members = f"""
    @action
    def replace(self, s):
        if s.n == 1:
            s.box, s.n = {make}([1.0]), 2
    """
    body = f"""
    s.box, s.n = {make}([1]), 1
    await until(lambda: s.n == 2)
    assert repr([*s.box]) == "[1.0]"
    """
    top = "from quorate import until"
    assert run(tmp_path, body, top=top, fields="box: Any = None", members=members).holds


def test_only_the_one_nan_of_math_can_be_stored(tmp_path):
    goal = always("s.db.value == s.db.value")
    assert violated_names(run(tmp_path, "await s.db.put(math.nan)", top=TOP, members=goal)) == ["goal"]
    with pytest.raises(SpecError, match=r"math\.nan"):
        run(tmp_path, "await s.db.put(float('nan'))")


def test_a_float_field_needs_the_coroutines_to_be_run(tmp_path):
    model = build(tmp_path, "s.x += 0.5", fields="x: float = 0.0", members=always("s.x < 1")).Spec()
    assert check(model).engine == "tables"
    with pytest.raises(SpecError, match="float"):
        check(model, engine="native")
    with pytest.raises(SpecError, match="float"):
        prove(model)
