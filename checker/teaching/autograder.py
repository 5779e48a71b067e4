"""Builds the ZIP archive that Gradescope runs: `setup.sh`, `run_autograder`, the exercise, and this copy of Quorate.

`setup.sh` installs Python and a C compiler, and for a lab Java 25 and Node 26. A fix gets 512 MiB and each
node of a lab 80 MiB, so that six nodes and the fast runs fit Gradescope's default container of 768 MB.
"""

import shlex
from collections.abc import Sequence
from importlib.metadata import requires
from pathlib import Path

from checker.files.archives import pack_files
from checker.installation.requirements import REQUIREMENTS
from checker.library.imports import PACKAGES, ROOT
from checker.teaching.exercise import COURSE, Exercise
from checker.teaching.handout import build_handout
from checker.teaching.limits import DEFAULT_LIMITS

USER = "nobody"
"""The account that runs submissions. Every base image has it, and it owns no files."""

CONTAINER_MIB = 768
"""The memory of Gradescope's default container."""
GRADER_MIB = 208
"""The part of it that is kept for the grader's own processes and the C compiler."""
MAX_LAB_PROCESSES = 7
"""The five nodes of the largest check in the course, and the two simulators of its fast runs."""

NODE_VERSION = "26.13.1"
NODE_SHA256 = "518674de2b621728a5e4486f5fb3b7d2900bb3cc4aa97969edaa463db99f9778"

SETUP = """\
#!/usr/bin/env bash
set -euo pipefail
cd "$(dirname "$0")"
export DEBIAN_FRONTEND=noninteractive
apt-get update
apt-get install --yes python3-pip
# Quorate needs Python 3.14 or later, which the base image lacks, so uv provides one.
# By default it would go into root's home, where the user that runs submissions cannot read it.
export UV_PYTHON_INSTALL_DIR="$PWD/python"
python3 -m pip install --target tools uv
tools/bin/uv venv --python 3.15 venv
tools/bin/uv pip install --python venv/bin/python --compile-bytecode --link-mode copy --requirement requirements.txt
venv/bin/python -m compileall -q quorate
{runtimes}chmod -R a+rX,go-w .
"""

LAB_RUNTIMES = f"""\
apt-get install --yes --no-install-recommends ca-certificates curl openjdk-25-jdk-headless
# The base image's own package is Node 12.
curl --fail --location --retry 3 --output node.tar.gz \\
    https://nodejs.org/dist/v{NODE_VERSION}/node-v{NODE_VERSION}-linux-x64.tar.gz
echo '{NODE_SHA256}  node.tar.gz' | sha256sum --check
mkdir node
tar --extract --file node.tar.gz --directory node --strip-components 1 --no-same-owner
rm node.tar.gz
"""

RUN = """\
#!/usr/bin/env bash
# Gradescope copies this file to /autograder, next to `source`, `submission` and `results`, and starts it as root.
set -euo pipefail
cd "$(dirname "$0")"
# Submissions run as another user, who needs Python, Quorate and the handout. The exercise has the hidden checks, and
# submission_metadata.json has the results of earlier attempts.
chmod go=x .
find . -mindepth 1 -maxdepth 1 ! -name source ! -type l -exec chmod go= {{}} +
chmod go= {private}
# An upload loses the permission to execute.
find submission -type f \\( -name solution -o -name solution.sh \\) -exec chmod u+x {{}} +
export PATH="$PWD/source/node/bin:$PATH"
# The base image's GCC predates C23.
export CC="$PWD/source/venv/bin/python -m ziglang cc"
exec source/venv/bin/python -P source/quorate/checker/installation/launcher.py checker grade {arguments}
"""


def _count_processes(exercise: Exercise) -> int:
    return MAX_LAB_PROCESSES if exercise.kind == "lab" else 1


def choose_memory_limit(exercise: Exercise) -> int:
    """Return the MiB for each process of a submission with which all of them fit the default container."""
    return min(DEFAULT_LIMITS.memory_mib, (CONTAINER_MIB - GRADER_MIB) // _count_processes(exercise))


def estimate_memory(exercise: Exercise, memory_mib: int) -> int:
    """Return the MiB that the container needs if each process of a submission takes `memory_mib`."""
    return GRADER_MIB + _count_processes(exercise) * memory_mib


def build_autograder(exercise: Exercise, options: Sequence[str] = ()) -> bytes:
    """Return the archive. `options` are further options of `quorate grade`."""
    files: dict[str, bytes] = {}
    name = exercise.id
    private = [f"source/quorate/{COURSE.relative_to(ROOT).as_posix()}"]
    if exercise.file.parent != COURSE:
        name = f"source/exercise/{exercise.id}.toml"
        private.append(name)
        files = {
            f"exercise/{path}": content for path, content in build_handout(exercise, hidden=True).items()
        }
    for package in PACKAGES:
        for path in sorted(Path(ROOT, package).rglob("*")):
            if path.is_file() and {"__pycache__", "node_modules"}.isdisjoint(path.parts):
                files[f"quorate/{path.relative_to(ROOT).as_posix()}"] = path.read_bytes()
    needed = [line for line in requires("quorate") or () if "extra ==" not in line]
    needed += REQUIREMENTS["compiler"].values()
    files["requirements.txt"] = "".join(f"{line}\n" for line in needed).encode()
    arguments = [name, "submission", "--single", "--report", "gradescope=results/results.json", *options]
    scripts = {
        "setup.sh": SETUP.format(runtimes=LAB_RUNTIMES if exercise.kind == "lab" else ""),
        "run_autograder": RUN.format(private=shlex.join(private), arguments=shlex.join(arguments)),
    }
    return pack_files(
        files | {script: text.encode() for script, text in scripts.items()}, executables=scripts
    )
