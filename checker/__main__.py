"""`python -m checker` is the command `quorate`, and also works in a checkout that is not installed."""

import os
import sys
from importlib.util import find_spec

from checker.library.imports import ROOT, put_library_first

NEEDED = ("attrs", "click", "psutil", "rich")
"""The packages without which the command cannot even report an error."""

if __name__ == "__main__":
    # `python -m` puts the current folder first, where a project's files would shadow other modules.
    # A checkout has to stay there, or worker processes could import another copy of Quorate.
    if not sys.flags.safe_path and os.path.realpath(sys.path[0]) != os.path.realpath(ROOT):
        sys.path.append(sys.path.pop(0))
    if absent := [name for name in NEEDED if find_spec(name) is None]:
        from checker.installation.requirements import install_command

        print(f"quorate needs {', '.join(absent)}: run `{install_command('core')}`", file=sys.stderr)
        sys.exit(2)
    from checker.cli import main

    put_library_first()
    main()
