"""The native engine's C on other platforms: macOS, 64-bit Arm and other C libraries."""

import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from checker.engine.native.cache import RUNTIME
from checker.engine.native.quick_build import model_unit, runtime_unit
from checker.library.discovery import library
from specs.consensus.paxos import Paxos
from specs.transactions.two_phase_commit import TwoPhaseCommit
from tests.engine.native.cross_compilation import COMPILERS, MACHINES, WARNINGS, complaints, generate_c
from tests.engine.native.runtime.harness import MODELS
from tests.engine.native.specs import Ladder
from tests.manifest import PYTHON_ONLY
from tests.one_search import check

CYCLES = RUNTIME.parent / "cycles"

ARM = [
    *COMPILERS["clang"],
    "-target",
    "aarch64-linux-musl",
    "-static",
    "-std=gnu23",
    "-O1",
    "-w",
    "-pthread",
    f"-I{RUNTIME}",
]


@pytest.mark.parametrize("machine", MACHINES)
def test_clang_accepts_the_runtime_and_the_lasso_search(machine: str) -> None:
    """The hand-written C, with actions that may escape."""
    assert complaints(MODELS / "driver.c", machine) == ""
    assert complaints(CYCLES / "cycles.c", machine, CYCLES) == ""


@pytest.mark.parametrize("machine", MACHINES)
@pytest.mark.parametrize("model", [TwoPhaseCommit(), Ladder()], ids=["plain", "escapes"])
def test_clang_accepts_generated_code(
    machine: str, model: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This includes the code for temporal properties and symmetry."""
    source = tmp_path / "model.c"
    text = generate_c(model, monkeypatch)
    for unit in (text, model_unit(text, "model").text, runtime_unit().text):
        source.write_text(unit, encoding="utf-8")
        # In the shared runtime the model's sizes are ints that the compiler cannot know to be positive.
        signs = [] if unit is text else ["-Wno-sign-compare"]
        assert complaints(source, machine, warnings=[*WARNINGS, *signs]) == ""


@pytest.mark.parametrize(
    "spec", [entry.id for entry in library()[0] if not entry.variant_of and entry.id not in PYTHON_ONLY]
)
def test_clang_accepts_every_library_spec_for_macos(
    spec: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    model = next(entry.cls for entry in library()[0] if entry.id == spec)
    source = tmp_path / "model.c"
    source.write_text(generate_c(model(), monkeypatch), encoding="utf-8")
    assert complaints(source, "arm64-apple-macosx11") == ""


def run_on_arm(source: Path, program: Path) -> list[str]:
    """The output of a C program on emulated 64-bit Arm."""
    emulator = shutil.which("qemu-aarch64") or pytest.skip("needs QEMU; on Debian: apt-get install qemu-user")
    subprocess.run([*ARM, str(source), "-o", str(program)], check=True)
    result = subprocess.run([emulator, str(program)], capture_output=True, text=True)
    assert (result.returncode, result.stderr) == (0, "")
    return result.stdout.splitlines()


@pytest.mark.external
def test_escapes_work_on_arm(tmp_path: Path) -> None:
    """The driver searches a graph with escapes, and compares one thread with several."""
    printed = run_on_arm(MODELS / "driver.c", tmp_path / "driver")
    assert [line.split(":")[0] for line in printed] == ["breadth first", "stopped at a violation", "compact"]


@pytest.mark.parametrize("model", [TwoPhaseCommit(), Paxos()], ids=lambda m: type(m).__name__)
@pytest.mark.external
def test_state_counts_on_arm_match_python(
    model: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Checked with one thread and with four."""
    source = tmp_path / "model.c"
    driver = (MODELS / "search_driver.c").read_text(encoding="utf-8")
    source.write_text(generate_c(model, monkeypatch) + driver, encoding="utf-8")
    states = check(model, engine="python").states
    expected = f"1 {states.distinct} {states.generated} {states.depth}"
    assert run_on_arm(source, tmp_path / "driver") == [expected, expected]
