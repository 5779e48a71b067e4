"""The top-level module `quorate`: the public API and the command.

`installation/quorate_shim.py` runs this file. It loads the import hook by path, so it also works in a project that has
its own `checker` package.
"""

import sys

if __name__ == "__main__" and not sys.flags.safe_path:
    # `python -m` puts the current folder first, where a project's `random.py` would shadow the standard library's.
    sys.path.append(sys.path.pop(0))

from importlib import import_module
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from typing import Any

__path__: list[str] = []
"""Makes this module a package, so that the import hook can resolve `quorate.lang` to `checker.lang`."""


def _by_path(name: str) -> Any:
    """Load one of Quorate's modules by path, without importing a package called `checker`."""
    if name not in sys.modules:
        file = Path(__file__).parents[1].joinpath(*name.split(".")).with_suffix(".py")
        spec = spec_from_file_location(name, file)
        assert spec is not None
        assert spec.loader is not None
        sys.modules[name] = module_from_spec(spec)
        spec.loader.exec_module(sys.modules[name])
    return sys.modules[name]


_imports = _by_path("checker.library.imports")
_imports.finder()


def main() -> None:
    """Run the `quorate` command."""
    _imports.put_library_first()
    from checker.cli import main as run

    run()


def __getattr__(name: str) -> Any:
    # Tools probe modules for attributes such as `__wrapped__`; that must not import anything.
    if name == "__all__" or not name.startswith("_"):
        public = import_module("checker.library.public_names")
        if name == "__all__":
            return sorted(public.SOURCES.keys() - public.NEED_EXTRAS)
        if name in public.SOURCES:
            return public.load(name)
    raise AttributeError(f"module 'quorate' has no attribute {name!r}")


def __dir__() -> list[str]:
    return sorted(import_module("checker.library.public_names").SOURCES)


if __name__ == "__main__":
    main()
