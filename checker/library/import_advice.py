"""Advice for a spec that fails to import: the names of the language, and the modules that export them."""

from __future__ import annotations

import re

from checker import lang
from checker.lang.errors import nearest
from checker.lang.marks import KINDS

_NEEDS_METHOD = re.compile(r"(\w+)\(\) missing 1 required positional argument: '(?:function|what)'")

_ELSEWHERE = {
    "Annotated": "typing",
    "Generic": "typing",
    "TypeVar": "typing",
    "Never": "typing",
    "Enum": "enum",
}
"""Names that most specs take from the standard library."""


def import_advice(error: BaseException) -> str:
    """The remedy for an exception that the import of a spec raised; "" where nothing is known."""
    if isinstance(error, ModuleNotFoundError):
        return _no_module(error.name or "")
    if isinstance(error, ImportError):
        return _no_name(str(error), error.name or "")
    if isinstance(error, NameError) and error.name:
        return _undefined(error.name)
    needs = _NEEDS_METHOD.match(str(error)) if isinstance(error, TypeError) else None
    if needs and needs[1] in KINDS:
        return f"Write @{needs[1]} without parentheses."
    if isinstance(error, TypeError) and re.search(
        r"missing \d+ required positional arguments?: 'self'", str(error)
    ):
        return "Name the method without calling it, as in one_of(inbox): the search calls it in each state."
    return ""


def _no_module(name: str) -> str:
    whole = name.partition(".")[0].lower()
    if "quorate" in whole or whole == "checker":  # Quorate, quorate_lang, pyquorate, Checker
        return "Write `from checker.lang import ...`: Quorate is imported as `checker`, and its language as `checker.lang`."
    return f"Install `{name}`, or put it beside the file. A spec needs checker.lang and little else."


def _no_name(said: str, module: str) -> str:
    """The remedy for a module that lacks a name."""
    quoted = re.match(r"cannot import name '(\w+)'", said)
    if quoted is None:
        return ""
    name = quoted[1]
    if name in lang.__all__ and module != "checker.lang":
        return f"Write `from checker.lang import {name}`."
    if module != "checker.lang":
        return ""
    if name in _ELSEWHERE:
        return f"Write `from {_ELSEWHERE[name]} import {name}`."
    return f"The language has no `{name}`: {nearest(name, lang.__all__)}"


def _undefined(name: str) -> str:
    """The remedy for a name that is not defined where it is used."""
    if name in lang.__all__:
        return f"Write `from checker.lang import {name}` at the top."
    if name in _ELSEWHERE:
        return f"Write `from {_ELSEWHERE[name]} import {name}` at the top."
    return f"Define `{name}` above the line shown here, or import it."
