"""`python -m impl FOLDER NAME [PARENT]`: run one node of a cluster in this process.

PARENT is a process id. The node is killed when that process exits.
"""

import sys
from pathlib import Path

from impl.gc_tuning import long_lived_objects

with long_lived_objects():  # garbage collection would take a quarter of the import time
    from impl.cluster.process import main

sys.exit(main(Path(sys.argv[1]), sys.argv[2], *map(int, sys.argv[3:])))
