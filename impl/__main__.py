"""`python -m impl FOLDER NAME [PARENT]`: one node of a cluster, in this process.

PARENT is the number of a process: the node is killed when that process ends.
"""

import sys
from pathlib import Path

from impl.gc_tuning import lasting_values

with lasting_values():  # the collector would take a quarter of the time
    from impl.cluster.process import main

sys.exit(main(Path(sys.argv[1]), sys.argv[2], *map(int, sys.argv[3:])))
