"""Type parameters with defaults (PEP 696), which `typing` has from Python 3.13 on.

    S = TypeVar("S", bound=Server, default=Server)

A protocol that is generic in S is one about `Server` wherever nothing else is given.
"""

from __future__ import annotations

from typing import Any

from typing_extensions import NoDefault
from typing_extensions import TypeVar as TypeVar


def default_of(parameter: Any) -> Any:
    """The default of a type parameter, or the parameter itself if it has none."""
    default = getattr(parameter, "__default__", NoDefault)
    return parameter if default is NoDefault else default
