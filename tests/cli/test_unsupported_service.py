"""A command that the cluster's service does not support says what to use instead."""

import pytest

from checker.cli.store_responses import require_service
from checker.lang.errors import CallError
from impl.services.registry import SPEC


@pytest.mark.parametrize(
    ("service", "suggestion"),
    [(SPEC, "`quorate cluster request`"), ("paxos", "`quorate cluster init --service store`")],
)
def test_an_unsupported_command_suggests_one_that_works(service: str, suggestion: str) -> None:
    with pytest.raises(CallError) as caught:
        require_service(service, "store", "failover")
    assert caught.value.problem.code == "cluster/other-service"
    assert suggestion in str(caught.value)
