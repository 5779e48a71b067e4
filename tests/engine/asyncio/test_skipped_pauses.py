"""A search of blocking processes starts without pauses of the clock, and must say so if it gets no further."""

import pytest

from tests.engine.asyncio.specs import always, build
from tests.one_search import check

LEASE = """
    start = time.time()
    s.db.get()
    s.n += time.time() - start > 60
    for _ in range(6):
        s.db.add()
"""


@pytest.mark.parametrize("budget", [{"max_depth": 6}, {"max_states": 7}], ids=str)
def test_a_search_that_stops_before_it_tries_pauses_is_no_pass(budget, tmp_path):
    """A pause violates the invariant within this budget, so not even a verdict up to a depth would be true."""
    spec = build(tmp_path, LEASE, top="import time", members=always("s.n == 0"), define="def").Spec()
    result = check(spec, **budget)
    assert (str(result.verdict), result.exit_code) == ("unknown", 3)
    assert "by 0 pauses" in str(result.warnings)
