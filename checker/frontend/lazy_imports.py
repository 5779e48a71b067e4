"""Resolves a spec's lazy imports (PEP 810, Python 3.15) before anything reads its code.

Until its first use, such a name holds a placeholder. An analysis would not see the code behind it, and the step that
uses it first would seem to change a global.
"""

from __future__ import annotations

import sys
import types
from collections.abc import Iterable
from contextlib import suppress

from checker.frontend.owners import Owner, owner_of_module

PLACEHOLDER: type | None = getattr(types, "LazyImportType", None)


def resolve_lazy_imports(modules: Iterable[types.ModuleType]) -> None:
    """Resolve the lazy imports of these modules, and of the user's modules that their globals lead to.

    An import that fails stays as it is, and raises its error when the spec uses it.
    """
    pending = [] if PLACEHOLDER is None else list(modules)
    seen = set(map(id, pending))
    while pending:
        module = pending.pop()
        for name, value in list(vars(module).items()):
            if type(value) is PLACEHOLDER:
                with suppress(Exception):
                    value = getattr(module, name)
            origin = _find_origin(value)
            if origin is not None and id(origin) not in seen and owner_of_module(origin) is Owner.USER:
                seen.add(id(origin))
                pending.append(origin)


def _find_origin(value: object) -> types.ModuleType | None:
    if isinstance(value, types.ModuleType):
        return value
    name = (value if isinstance(value, type | types.FunctionType) else type(value)).__module__
    return sys.modules.get(name) if type(name) is str else None
