"""`python -P launcher.py MODULE [ARGUMENT ...]` runs a module of the copy of Quorate that contains this file.

`python -m MODULE` would search the current folder and PYTHONPATH first, where a project may have its own `checker`, `impl`
or `specs`. With `-P` alone it would not find a checkout that is not installed.

Generated systemd units contain the path of this file, so it must not move.
"""

import runpy
import sys
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path


def main() -> None:
    """Import `checker` by path, then run the module as `__main__`."""
    spec = spec_from_file_location("checker", Path(__file__).parents[1] / "__init__.py")
    assert spec is not None
    assert spec.loader is not None
    sys.modules["checker"] = module_from_spec(spec)
    spec.loader.exec_module(sys.modules["checker"])
    from checker.library.imports import OWN_GLOBALS, ROOT, own_name, put_library_first

    put_library_first()
    if ROOT not in sys.path:  # workers of `multiprocessing` inherit the path, but not the import hook
        sys.path.append(ROOT)
    del sys.argv[0]
    runpy.run_module(own_name(sys.argv[0]), OWN_GLOBALS, run_name="__main__", alter_sys=True)


if __name__ == "__main__":
    main()
