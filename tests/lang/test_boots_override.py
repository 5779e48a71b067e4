"""The error for a cluster model that overrides `boots` with other parameters explains the fix."""

from typing import Any

import pytest

from checker.frontend.checks.reserved_names import check_names
from checker.lang import Cluster, initial
from checker.lang.errors import SpecError


def test_the_advice_is_to_keep_the_first_parameter() -> None:
    class Ring(Cluster[Any, Any, Any, Any, Any, Any]):
        @initial
        def boots(self, head: int, tail: int) -> None: ...  # type: ignore[override]

    with pytest.raises(SpecError, match=r"super\(\)\.boots\(lost\)"):
        check_names(Ring, {"boots": Ring.boots})  # type: ignore[dict-item]
