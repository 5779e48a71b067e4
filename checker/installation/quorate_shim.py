"""Installed as the top-level `quorate.py`. Runs `checker/quorate.py` as this module.

That file is located by path, because a project may have its own `checker`. It cannot be installed in place of this one:
the wheel would then lack it in `checker`, which the static site and the autograder copy.
"""

import os
import sys
from importlib.machinery import SourceFileLoader

# `python -m quorate` prefers the installed copy to one in the current folder.
_skipped = __name__ == "__main__" and not sys.flags.safe_path
for _folder in (os.path.dirname(__file__), *sys.path[_skipped:]):
    if os.path.isfile(os.path.join(_folder, "checker", "library", "imports.py")):
        break
else:
    raise ImportError("Quorate's `checker` package is missing. Reinstall Quorate.")

__file__ = os.path.abspath(os.path.join(_folder, "checker", "quorate.py"))
_code = SourceFileLoader(__name__, __file__).get_code(__name__)
assert _code is not None
exec(_code)  # noqa: S102 -- Quorate's own source
