"""Builds the ZIP archive that Gradescope runs: `setup.sh`, `run_autograder`, the exercise, and this copy of Quorate."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from importlib.metadata import requires
from pathlib import Path

from checker.exercises.exercise import COURSE, Exercise
from checker.exercises.handout import build_handout
from checker.files.archives import pack_files
from checker.library.imports import PACKAGES, ROOT

SETUP = """\
#!/usr/bin/env bash
# Quorate needs Python 3.11 or later, which the base image may lack, so uv provides one.
set -euo pipefail
cd "$(dirname "$0")"
apt-get update
DEBIAN_FRONTEND=noninteractive apt-get install --yes build-essential nodejs python3-pip
python3 -m pip install --target tools uv
tools/bin/uv venv --python '>=3.11' venv
tools/bin/uv pip install --python venv/bin/python --compile-bytecode --requirement requirements.txt
venv/bin/python -m compileall -q quorate
"""

RUN = """\
#!/usr/bin/env bash
# Gradescope copies this file to /autograder, next to `source`, `submission` and `results`.
set -euo pipefail
cd "$(dirname "$0")"
exec source/venv/bin/python -P source/quorate/checker/installation/launcher.py checker grade {arguments}
"""


def build_autograder(exercise: Exercise, options: Sequence[str] = ()) -> bytes:
    """Return the archive. `options` are further options of `quorate grade`."""
    files: dict[str, bytes] = {}
    name = exercise.id
    if exercise.file.parent != COURSE:
        name = f"source/exercise/{exercise.id}.toml"
        files = {
            f"exercise/{path}": content for path, content in build_handout(exercise, hidden=True).items()
        }
    for package in PACKAGES:
        for path in sorted(Path(ROOT, package).rglob("*")):
            if path.is_file() and {"__pycache__", "node_modules"}.isdisjoint(path.parts):
                files[f"quorate/{path.relative_to(ROOT).as_posix()}"] = path.read_bytes()
    needed = [line for line in requires("quorate") or () if "extra ==" not in line]
    files["requirements.txt"] = "".join(f"{line}\n" for line in needed).encode()
    arguments = [name, "submission", "--single", "--report", "gradescope=results/results.json", *options]
    scripts = {"setup.sh": SETUP, "run_autograder": RUN.format(arguments=shlex.join(arguments))}
    return pack_files(
        files | {script: text.encode() for script, text in scripts.items()}, executables=scripts
    )
