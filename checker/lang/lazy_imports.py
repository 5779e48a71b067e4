"""Resolves a spec's lazy imports (PEP 810, Python 3.15) before anything reads its code.

Until its first use, such a name holds a placeholder. An analysis would not see the code behind it, and the step that
uses it first would seem to change a global.
"""

import sys
import types
from contextlib import suppress

from checker.lang.owners import Owner, owner_of_module

PLACEHOLDER: type | None = getattr(types, "LazyImportType", None)

_not_users: dict[str, object] = {}
"""The modules that need no second look. Every load and declaration would inspect thousands of them."""


def resolve_lazy_imports() -> None:
    """Resolve the lazy imports of all the user's modules, and of those that this imports.

    An import that fails stays as it is, and raises its error when the spec uses it.
    """
    seen: dict[str, object] = {}
    while PLACEHOLDER is not None and (modules := sys.modules.copy()).keys() - seen.keys():
        for name, module in modules.items():
            if _not_users.get(name) is module or name in seen:
                continue
            if owner_of_module(module) is not Owner.USER:
                _not_users[name] = module
            elif PLACEHOLDER in map(type, vars(module).values()):
                _resolve(module)
        seen |= modules


def _resolve(module: types.ModuleType) -> None:
    for name in [name for name, value in vars(module).items() if type(value) is PLACEHOLDER]:
        with suppress(Exception):
            getattr(module, name)
