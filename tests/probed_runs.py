"""Runs of pytest in a copy of the tree, and which blocks of the source their tests have run.

`tests/choose_quick.py` and `tests/seeded_faults.py` share this.  A program with a fault may do anything.  So pytest runs
without a network and sees no other process, which needs `unshare` of Linux.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from attrs import frozen

from tests.probes import COLLECTION, FOLDER, ROOT
from tests.small_faults import Fault, faults_in

ALONE = ("unshare", "--map-root-user", "--net", "--pid", "--fork", "--mount-proc", "--kill-child")
"""Begins a command that reaches no other process, and no network but a loopback of its own."""
ROOMS = {
    "checker/api.py": ("explore", "cli"),
    "checker/checking": ("explore", "cli", "traces"),
    "checker/quorate.py": ("library", "released"),
    "checker/result": ("result", "report", "explore"),
}
"""Folders of tests, where they have other names than those of the source."""


@frozen
class Coverage:
    """What some tests cost with probes, and which of them run a block."""

    cost_s: Mapping[str, float]
    by_block: Mapping[str, Sequence[str]]

    @classmethod
    def recorded(cls, folder: Path) -> Coverage:
        """What `tests/probes.py` has written.  Tests that fail without a fault, or never end, are left out."""
        cost_s: dict[str, float] = {}
        by_block: dict[str, list[str]] = {}
        for file in sorted(folder.glob("*/*")):
            lines = dict.fromkeys(file.read_text(encoding="utf-8").splitlines())
            told = [line[2:] for line in lines if line.startswith("= ")]
            test = next((line[2:] for line in lines if line.startswith("@ ")), COLLECTION)
            if "failed" in told or (test != COLLECTION and not told):
                continue
            if test != COLLECTION:
                cost_s[test] = float(told[0])
            for line in lines:
                by_block.setdefault(line, []).append(test)
        return cls(cost_s, by_block)


def faults_by_room() -> dict[str, list[Fault]]:
    """All small faults that the product could have."""
    command = ["git", "ls-files", "checker", "impl", "specs"]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    rooms: dict[str, list[Fault]] = {}
    for file in listed.splitlines():
        if file.endswith((".py", ".c", ".h")) and (found := [*faults_in(ROOT, file)]):
            rooms.setdefault(room_of(file), []).extend(found)
    return rooms


def room_of(file: str) -> str:
    """The folder of the source that a file belongs to; the specs are one."""
    first, second, *_ = file.split("/")
    return first if first == "specs" or (first == "impl" and second.endswith(".py")) else f"{first}/{second}"


def tests_of(file: str) -> tuple[str, ...]:
    """The folders of the tests of a file."""
    room = room_of(file)
    named = ROOMS.get(room, (room.removeprefix("checker/"),))
    return tuple(f"tests/{name}" for name in named if (ROOT / "tests" / name).is_dir()) or ("tests/impl",)


def copied(folder: Path) -> Path:
    """A copy of all files that git knows or would add, with a home and caches of its own."""
    command = ["git", "ls-files", "-coz", "--exclude-standard"]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    for name in listed.split("\0"):
        if (ROOT / name).is_file():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, folder / name)
    for made in ("home", "tmp", "site"):
        (folder / ".outside" / made).mkdir(parents=True)
    return folder


def pytest(tree: Path, *arguments: str, **more: str) -> None:
    """Run pytest in a copy of the source, alone."""
    outside = tree / ".outside"
    environment = {
        **os.environ,
        "HOME": str(outside / "home"),
        "TMPDIR": str(outside / "tmp"),
        "QUORATE_CACHE": str(outside / "cache"),
        "PYTHONPATH": f"{tree}{os.pathsep}{outside / 'site'}",
        **more,
    }
    python = (sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", *arguments)
    command = [*ALONE, "sh", "-c", 'ip link set lo up && exec "$@"', "sh", *python]
    with (outside / "log").open("w") as log:
        done = subprocess.run(command, cwd=tree, env=environment, stdout=log, stderr=log, check=False)
    if done.returncode > 1:  # some tests fail with probes
        raise SystemExit((outside / "log").read_text(encoding="utf-8"))


def record(trees: Sequence[Path], ran: Path, *arguments: str) -> None:
    """Run tests with probes, also in the processes that they start; each tree takes a share of the files.

    The folder `ran` is there only when all have run.
    """
    partial = ran.with_suffix(".partial")
    shutil.rmtree(partial, ignore_errors=True)
    files = sorted(path.relative_to(ROOT).as_posix() for path in ROOT.glob("tests/**/test_*.py"))

    def share(number: int) -> None:
        outside, folder = trees[number] / ".outside", partial / str(number)
        folder.mkdir(parents=True)
        (outside / "site/sitecustomize.py").write_text("import tests.probes\n")
        pytest(
            trees[number],
            "-p",
            "tests.probes",
            *arguments,
            *files[number :: len(trees)],
            **{FOLDER: str(folder)},
        )
        (outside / "site/sitecustomize.py").unlink()

    with ThreadPoolExecutor(len(trees)) as threads:
        list(threads.map(share, range(len(trees))))
    partial.rename(ran)
