"""The protocols, one file each, in a folder for each family."""

import os
import sys

# A program may import this package without `quorate`, or mean its own folder of this name. The import hook decides.
if not any(type(finder).__name__ == "LibraryFinder" for finder in sys.meta_path):
    from runpy import run_path

    _hook = os.path.join(os.path.dirname(os.path.dirname(__file__)), "checker", "quorate.py")
    if os.path.isfile(_hook):  # a user's copy of this folder has none
        run_path(_hook)
