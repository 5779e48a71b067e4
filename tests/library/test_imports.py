"""A user's own `specs`, `checker` and `impl` folders keep working, and do not shadow the library."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]

MINE = '''
from checker.lang import always, frozen
from specs.transactions.two_phase_commit import State, TwoPhaseCommit

{more}

@frozen
class Mine(TwoPhaseCommit):
    """A variant of the library's."""

    @always
    def limited(self, s: State) -> bool:
        """The limit is the user's."""
        return LIMIT == 3
'''
TEST = """
{more}
from quorate import check
from {module} import Mine
from specs.transactions.two_phase_commit import TwoPhaseCommit

def test_mine():
    assert issubclass(Mine, TwoPhaseCommit)
    assert check(Mine(rms=1), engine="python").holds
"""
OTHER = {
    "specs/mine.py": MINE.format(more="from specs.limits import LIMIT"),
    "specs/limits.py": "LIMIT = 3\n",
}
PROJECTS = {
    "a folder": ("specs.mine", OTHER, ""),
    "a package": (
        "specs.mine",
        {**OTHER, "specs/__init__.py": "from specs.limits import LIMIT\n"},
        "from specs import LIMIT",
    ),
    "a file": ("specs", {"specs.py": MINE.format(more="LIMIT = 3")}, ""),
    "a family": (
        "specs.transactions.mine",
        {
            "specs/__init__.py": "",
            "specs/transactions/__init__.py": "",
            "specs/transactions/mine.py": MINE.format(more="from specs.transactions.limits import LIMIT"),
            "specs/transactions/limits.py": "LIMIT = 3\n",
        },
        "",
    ),
    "other packages": (
        "specs.mine",
        {
            **OTHER,
            "checker/__init__.py": "OWN = 1\n",
            "checker/own.py": "",
            "impl/__init__.py": "",
            "impl/node.py": "OWN = 2\n",
        },
        # The plugin is inert, so only this first import adds Quorate's modules to the user's `checker`.
        "import quorate\n"
        "import checker.own\nfrom checker import OWN\nfrom impl.node import OWN as TWO\nassert (OWN, TWO) == (1, 2)",
    ),
}


def project(folder: Path, name: str) -> str:
    """Write a project, and return the path of its model file."""
    module, files, extra = PROJECTS[name]
    for path, text in {**files, "tests/test_mine.py": TEST.format(more=extra, module=module)}.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text)
    return module.replace(".", "/") + ".py"


def python(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run Python in a folder, which comes first on its path, as with `python -m`."""
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    return subprocess.run(
        [sys.executable, *arguments], cwd=folder, env=environment, capture_output=True, text=True, check=False
    )


@pytest.mark.parametrize("name", PROJECTS)
def test_the_command_finds_the_library_and_the_users_own_modules(name: str, tmp_path: Path) -> None:
    """The command runs as `quorate`, a name that none of the user's folders has."""
    result = python(tmp_path, "-m", "quorate", "check", project(tmp_path, name), "-c", "rms=1", "--brief")
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("mode", ["prepend", "importlib"])
@pytest.mark.parametrize("name", PROJECTS)
def test_pytest_finds_the_library_and_the_users_modules(name: str, mode: str, tmp_path: Path) -> None:
    """The plugin is loaded as it is when installed, under a name that cannot be shadowed."""
    project(tmp_path, name)
    plugin = ("-p", "quorate", "-p", "no:cacheprovider", "-p", "no:hypothesispytest")
    result = python(tmp_path, "-m", "pytest", "-q", f"--import-mode={mode}", *plugin)
    assert result.returncode == 0, result.stdout + result.stderr


def test_a_file_is_loaded_as_only_one_module(tmp_path: Path) -> None:
    """This holds even if a file that was loaded by path is imported by name from another file."""
    (tmp_path / "specs").mkdir()
    (tmp_path / "specs" / "base.py").write_text(
        "class Base: ...\nfrom specs import user\nsame = user.Base is Base\n"
    )
    (tmp_path / "specs" / "user.py").write_text("from specs.base import Base\n")
    code = "from pathlib import Path; from checker.library.discovery import load_file\nassert load_file(Path('specs/base.py')).same"
    result = python(tmp_path, "-c", code)
    assert result.returncode == 0, result.stderr


def test_quorate_is_an_alias_of_checker(tmp_path: Path) -> None:
    """Both names give the same functions and classes."""
    code = (
        "import quorate, checker.api, quorate.lang.model, checker.lang.model\n"
        "assert quorate.check is checker.api.check\n"
        "assert quorate.lang.model.Model is checker.lang.model.Model\n"
        "assert checker.lang.__spec__.name == 'checker.lang'\n"
    )
    result = python(tmp_path, "-c", code)
    assert result.returncode == 0, result.stderr


def test_mypy_finds_the_library_and_the_users_modules(tmp_path: Path) -> None:
    """The test uses the installed library, and the import names from the documentation."""
    project(tmp_path, "other packages")
    (tmp_path / "typed.py").write_text(
        "from quorate import check\nfrom specs.mine import Mine\nreveal_type(check(Mine(rms=1)))\n"
        "from quorate import Modell  # type: ignore[attr-defined]\n"
    )
    result = python(tmp_path, "-m", "mypy", "--warn-unused-ignores", "typed.py")
    assert 'Revealed type is "checker.result.result.Result"' in result.stdout
    assert result.returncode == 0, result.stdout
