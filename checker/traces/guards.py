"""Finds the guards that disable a rule of a protocol, by calling the rule again and recording its conditions.

It knows no protocol.  A condition is a method of the rules that gives a truth value.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from types import FrameType
from typing import Any

from checker.lang import NodeProtocol
from checker.lang.show import show

LONGEST = 60
"""Letters of an argument that is shown; states and logs are longer."""
MOST = 4
"""So many conditions are named."""


def guards(rule: Callable[[], Any]) -> tuple[str, ...]:
    """The conditions that are false when a rule is asked, each with its arguments, innermost first."""
    found: dict[str, None] = {}

    def listen(frame: FrameType, event: str, result: Any) -> None:
        if event == "return" and result is False and isinstance(frame.f_locals.get("self"), NodeProtocol):
            found[_call(frame)] = None

    before = sys.getprofile()
    sys.setprofile(listen)
    try:
        rule()
    except Exception:  # noqa: S110 - whatever it is, the line has been refused for it
        pass
    finally:
        sys.setprofile(before)
    return tuple(f"{call} is false" for call in [*found][:MOST])


def _call(frame: FrameType) -> str:
    """A call as a reader writes it, without what is too long to read."""
    code = frame.f_code
    names = code.co_varnames[1 : code.co_argcount]
    shown = [(name, show(frame.f_locals[name])) for name in names if name in frame.f_locals]
    given = ", ".join(f"{name}={text}" for name, text in shown if len(text) <= LONGEST)
    return f"{code.co_name}({given})"
