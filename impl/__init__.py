"""The runtime: runs the `step` functions in `specs` on real sockets and disks, or in simulated time.

`impl.node` is the main loop of a node. It is independent of protocols, sockets, disks and clocks, so any
program can embed it (docs/embedding.md). `impl.host` runs that loop on a real machine, using `network`,
`storage` and `http`, with one of the `services` on top.
"""

import os
import sys

# A program may import this package without `quorate`, or mean its own folder of this name. The import hook decides.
if not any(type(finder).__name__ == "LibraryFinder" for finder in sys.meta_path):
    from runpy import run_path

    _hook = os.path.join(os.path.dirname(os.path.dirname(__file__)), "checker", "quorate.py")
    if os.path.isfile(_hook):  # a user's copy of this folder has none
        run_path(_hook)
