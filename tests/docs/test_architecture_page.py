"""docs/architecture.md agrees with the source on which packages exist and what each may import."""

import re
import runpy
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs" / "architecture.md").read_text()
ALLOWED = runpy.run_path(str(ROOT / "tests" / "test_architecture.py"))["ALLOWED"]
ROWS = dict(re.findall(r"^\| `(\w+)` \| .* \| (.*?) ?\|$", PAGE, re.MULTILINE))
"""Of each row of three columns, the first and the last."""


def package_of(name: str) -> str:
    """Return the package of `checker` that contains a module."""
    return name.split(".")[1]


def test_the_page_has_the_imports_that_are_allowed() -> None:
    """A row for each package, with the packages that it may import besides the language."""
    allowed: dict[str, set[str]] = {}
    for package, imported in ALLOWED.items():
        if package.startswith("checker."):
            found = {package_of(name) for name in imported if name.startswith("checker.")}
            allowed.setdefault(package_of(package), set()).update(found - {"lang", package_of(package)})
    shown = {name: set(re.findall(r"`(\w+)`", imports)) for name, imports in ROWS.items() if name != "cli"}
    assert shown == allowed


def test_the_page_names_every_folder_and_no_other() -> None:
    """A folder that is new needs its purpose there."""
    folders = {
        path.parent.name
        for package in ("checker", "impl")
        for path in (ROOT / package).rglob("__init__.py")
        if len(path.relative_to(ROOT).parts) <= 4
    }
    named = set(re.findall(r"`(\w+)`", PAGE))
    assert folders - named == set()
    of_tables = set(re.findall(r"^\| `(\w+)` \|", PAGE, re.MULTILINE))
    assert of_tables - folders == {"api", "diagnostics", "docs", "log_api", "replay_api", "specs", "tests"}
