"""Finds what a spec's own code can name, without running it.

The code of packages is left out: by name alone, it reaches far more than can run. It is not inert, so it is watched
when it does run.
"""

from __future__ import annotations

import builtins
import dis
import re
import types
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from checker.frontend.bytecode import nested_code, scan
from checker.frontend.confinement import known
from checker.frontend.confinement.statics import Cell, Statics, is_boilerplate
from checker.frontend.owners import Owner, is_generated, is_spec_file, owner_of, owner_of_module
from checker.frontend.references import resolve
from checker.lang import source
from checker.lang.errors import Location
from checker.lang.hints import memoize

_STORES = frozenset(
    dis.opmap[f"{verb}_{noun}"] for verb in ("STORE", "DELETE") for noun in ("ATTR", "GLOBAL")
)
_STORE_DEREF, _IMPORT_NAME = dis.opmap["STORE_DEREF"], dis.opmap["IMPORT_NAME"]

_PLAIN_SPECIALS = frozenset(
    {
        "__class__",
        "__doc__",
        "__eq__",
        "__hash__",
        "__init__",
        "__name__",
        "__new__",
        "__aenter__",
        "__aexit__",
        "__post_init__",
        "__qualname__",
    }
)
"""Other special attributes, such as `__dict__`, lead to objects that the code does not name."""


def survey(statics: Statics) -> tuple[bool, bool]:
    """Watch what the functions found so far can name. Return whether all of it is inert, and whether they assign to
    anything but a local variable or an item.
    """
    done: set[int] = set()
    stored: set[str] = set()
    is_inert, assigns = True, False
    while found := [v for k, v in statics.objects.items() if type(v) is types.FunctionType and k not in done]:
        done.update(map(id, found))
        for function in found:
            owner = owner_of(function.__code__.co_filename)
            if owner not in (Owner.USER, Owner.LIBRARY) or is_boilerplate(function):
                continue
            for code in nested_code(function.__code__):
                statics.watch_code(code, function.__globals__, owner)
                opcodes = set(code.co_code[::2])
                if not _STORES.isdisjoint(opcodes) or (
                    _STORE_DEREF in opcodes and set(function.__code__.co_freevars) - {"__class__"}
                ):
                    assigns = True
                    stored.update(code.co_names)
                for module in _import_early(code, function.__globals__) if _IMPORT_NAME in opcodes else ():
                    statics.watch(module, module.__name__)
                is_inert = is_inert and (is_generated(function) or _names_only_inert(function, code))
    for value in list(statics.objects.values()):  # an assignment can also add a global to a module
        if type(value) is types.ModuleType and owner_of_module(value) is Owner.USER:
            for name in sorted(stored - vars(value).keys()):
                statics.watch_variable(vars(value), name, True)
    return is_inert and statics.is_inert, assigns


def _names_only_inert(function: types.FunctionType, code: types.CodeType) -> bool:
    """Check what `Statics` does not follow: built-in functions, special attributes, and the parts of some modules."""
    if any(name.endswith("__") and name not in _PLAIN_SPECIALS for name in code.co_names):
        return False
    values = (function.__globals__.get(name, vars(builtins).get(name)) for name in code.co_names)
    if (
        all(known.is_inert(value) for value in values if value is not None)
        and _IMPORT_NAME not in code.co_code[::2]
    ):
        return True  # reading the instructions is slow
    references = (use for use in scan(function.__code__).references if not use.name.startswith("@"))
    return all(known.is_inert(resolve(function, use)[0]) for use in references)


def locate_use(statics: Statics, cell: Cell, function: Any) -> Location | None:
    """Return a line that names a watched place, preferably in `function`."""
    name = re.split(r"[ .]", cell.name)[-1]
    own = nested_code(function.__code__) if isinstance(function, types.FunctionType) else ()
    for code in (*own, *statics.codes.values()):
        if name in (*code.co_names, *code.co_freevars) and is_spec_file(code.co_filename):
            for step in dis.get_instructions(code):
                if step.argval == name and step.positions and step.positions.lineno:
                    return source.at_instruction(code, step.offset, step.positions.lineno)
    return None


def _import_early(code: types.CodeType, scope: dict[str, Any]) -> Iterator[types.ModuleType]:
    """Yield the modules that a function imports, so that they can be watched before it changes them."""
    # The modules beside a spec are found only for a caller in that spec's folder.
    load = types.FunctionType(_call_import.__code__.replace(co_filename=code.co_filename), scope)
    for module, names, level in _find_imports(code):
        with suppress(Exception):  # the function will meet the error itself, if it gets there
            yield load(module, scope, None, names, level)


@memoize
def _find_imports(code: types.CodeType) -> tuple[tuple[str, Any, int], ...]:
    """Return the module, the imported names and the level of each import statement."""
    steps = [each for each in dis.get_instructions(code) if each.opname != "EXTENDED_ARG"]
    return tuple(
        (step.argval, names.argval, level.argval)
        for level, names, step in zip(steps, steps[1:], steps[2:], strict=False)
        if step.opname == "IMPORT_NAME"
    )


def _call_import(*arguments: Any) -> types.ModuleType:
    return __import__(*arguments)
