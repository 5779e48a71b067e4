"""The module `quorate` of an installed Quorate: `import quorate` is `import checker`, under a name that no folder of a user's project has by accident.

An installation puts a copy of this file beside the packages, or into site-packages where the packages lie elsewhere.
So the command and the pytest plugin start here: a project with a folder `checker` of its own keeps it, and still has Quorate.
"""

from __future__ import annotations

import sys

if __name__ == "__main__" and not sys.flags.safe_path:
    # `python -m` puts the current folder first, where a project's `random.py` would shadow the standard library's.
    sys.path.append(sys.path.pop(0))

from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from checker.api import check, simulate

__all__ = ["check", "simulate"]

__path__: list[str] = []
"""What lies in `checker` is found under this name too, as in `from quorate.lang import Model`."""


def _root() -> Path:
    """The folder that holds the library: this one, or the first on Python's path."""
    for place in (Path(__file__).parent, *map(Path, sys.path)):
        if (place / "checker" / "lang" / "model.py").is_file():
            return place
    raise ImportError(
        "Quorate is not installed as a whole: the folder `checker` is missing. Install it again."
    )


def _by_path(name: str) -> Any:
    """A module of the library, whatever `checker` means at the moment."""
    if name not in sys.modules:
        spec = spec_from_file_location(name, _root().joinpath(*name.split(".")).with_suffix(".py"))
        assert spec is not None
        assert spec.loader is not None
        sys.modules[name] = module_from_spec(spec)
        spec.loader.exec_module(sys.modules[name])
    return sys.modules[name]


_imports = _by_path("checker.library.imports")
_imports.finder()


def main() -> None:
    """The command `quorate`."""
    _imports.put_library_first()
    from checker.cli import main as run

    run()


def __getattr__(name: str) -> Any:
    return _by_path("checker.testing.plugin") if name == "pytest_plugin" else _imports.from_api(name)


if __name__ == "__main__":
    main()
