"""The command line: the top layer, which alone may import every other package, and imports them lazily."""

from __future__ import annotations

import sys


def main() -> None:
    """The entry point of `quorate`: Ctrl-C ends it with a message, also while its own modules are imported."""
    try:
        from checker.cli.app import main as run
    except KeyboardInterrupt:
        print("interrupted before anything was found out", file=sys.stderr)
        sys.exit(3)
    run()
