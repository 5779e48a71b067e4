"""Suggests a fix for a spec that fails to import, such as the right module for a name."""

import re
from pathlib import Path

from checker import lang
from checker.frontend.marks import KINDS
from checker.lang.errors import nearest
from checker.library.imports import NESTED, ROOT, SameName, find_source, own_name
from checker.library.public_names import SOURCES

_NEEDS_METHOD = re.compile(r"(\w+)\(\) missing 1 required positional argument: '(?:function|what)'")

_STANDARD_NAMES = {
    "Annotated": "typing",
    "Generic": "typing",
    "TypeVar": "typing",
    "Never": "typing",
    "Enum": "enum",
}
"""Names that most specs import from the standard library, with their modules."""


def import_advice(error: BaseException) -> str:
    """Return a suggested fix for an exception raised while importing a spec; "" if there is none."""
    if isinstance(error, SameName):
        return error.advice
    if isinstance(error, ModuleNotFoundError):
        return _advise_missing_module(error.name or "")
    if isinstance(error, ImportError):
        return _advise_missing_name(str(error), error.name or "") or _advise_shadowed(error.path)
    if isinstance(error, NameError) and error.name:
        return _advise_undefined_name(error.name)
    decorator_call = _NEEDS_METHOD.match(str(error)) if isinstance(error, TypeError) else None
    if decorator_call and decorator_call[1] in KINDS:
        return f"Write @{decorator_call[1]} without parentheses."
    if isinstance(error, TypeError) and re.search(
        r"missing \d+ required positional arguments?: 'self'", str(error)
    ):
        return "Name the method without calling it, as in one_of(inbox): the search calls it in each state."
    return ""


def _advise_missing_module(name: str) -> str:
    package = name.partition(".")[0].lower()
    if (module := name.removeprefix("quorate.")).startswith("specs."):
        return (
            f"The library has no module `{module}`. If an earlier version had it, copy what you need from "
            "there into your spec; the changelog lists the deleted specs."
        )
    if "quorate" in package or package == "checker":  # Quorate, quorate_lang, pyquorate, Checker
        return "Write `from quorate import ...`: the whole public API is in that module."
    return f"Install `{name}`, or put it beside the file. Most specs import only from quorate and the standard library."


def _advise_missing_name(message: str, module: str) -> str:
    """Suggest a fix for `from module import name` where the module has no such name."""
    quoted = re.match(r"cannot import name '(\w+)'", message)
    if quoted is None:
        return ""
    name = quoted[1]
    is_quorate = module in ("quorate", "checker", "checker.lang")
    if name in (SOURCES if is_quorate else lang.__all__):
        return f"Write `from quorate import {name}`."
    if not is_quorate:
        return ""
    if name in _STANDARD_NAMES:
        return f"Write `from {_STANDARD_NAMES[name]} import {name}`."
    return f"Quorate has no `{name}`: {nearest(name, SOURCES)}"


def _advise_shadowed(file: str | None) -> str:
    """Suggest the library's module if the user's file of the same name lacks what was imported."""
    parts = Path(file).with_suffix("").parts if file else ()
    for name in (".".join(parts[index:]) for index, part in enumerate(parts) if part in NESTED):
        if find_source(ROOT, name) not in (None, file):
            return f"`{name}` is your file {file}. For the library's module, import `{own_name(name)}`."
    return ""


def _advise_undefined_name(name: str) -> str:
    if name in lang.__all__:  # not all public names: an undefined `Node` is probably the spec's own sort
        return f"Write `from quorate import {name}` at the top."
    if name in _STANDARD_NAMES:
        return f"Write `from {_STANDARD_NAMES[name]} import {name}` at the top."
    return f"Define `{name}` above the line shown here, or import it."
