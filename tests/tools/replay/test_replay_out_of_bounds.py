"""A counterexample whose last state is out of bounds replays."""

import json

import pytest

from checker.engine.declare import declare
from checker.lang.errors import CallError
from checker.report import as_itf, as_json
from checker.tools.replay.replay import read_trace, replay
from tests.checking.test_out_of_bounds import Counter, Overflowing
from tests.one_search import check


def test_every_counterexample_replays() -> None:
    result = check(Overflowing(), engine="python", keep_going=True)
    assert len(result.violated) == 8
    for prop in result.violated:
        for render in (as_itf.render_trace, as_json.render_trace, as_json.render_run):
            replayed = replay(declare(Overflowing()), read_trace(json.loads(render(result, prop))))
            assert replayed.divergence is None
            assert f"`{prop.name}` is false" in replayed.conclusion[0]


def test_a_state_out_of_bounds_that_the_spec_does_not_reach_is_refused() -> None:
    result = check(Counter(), engine="python", properties=["is_small"])
    saved = json.loads(as_itf.render_trace(result, result["is_small"]))
    saved["states"][-1]["n"] = 7
    with pytest.raises(CallError, match="outside its type"):
        replay(declare(Counter()), read_trace(saved))
