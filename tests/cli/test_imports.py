"""A small check does not import what it does not use."""

import subprocess
import sys

UNUSED = {
    "networkx",
    "importlib.metadata",
    "z3",
    "checker.engine.native.engine",
    "checker.tools.validate",
    "specs.consensus",
}

LIST_MODULES = "import atexit, sys, quorate; atexit.register(lambda: print(*sys.modules)); quorate.main()"


def test_a_small_check_with_liveness_imports_no_large_package(tmp_path, monkeypatch):
    monkeypatch.setenv("QUORATE_CACHE", str(tmp_path))
    monkeypatch.delenv("QUORATE_NO_CACHE", raising=False)
    command = [sys.executable, "-P", "-c", LIST_MODULES, "check", "two-phase-commit", "-c", "rms=1"]
    output = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    modules = set(output.splitlines()[-1].split())
    assert "checker.engine.search.components" in modules
    assert modules & UNUSED == set()
