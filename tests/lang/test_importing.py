"""What to write in place of an import that fails."""

from __future__ import annotations

import pytest

from checker.library.import_advice import import_advice


@pytest.mark.parametrize(
    "name", ["quorate", "quorate.lang", "Quorate", "quorate_lang", "pyquorate", "checker.langs", "Checker"]
)
def test_who_imports_the_name_of_the_package_is_told_that_of_its_language(name: str) -> None:
    """It is installed, so there is nothing to install."""
    told = import_advice(ModuleNotFoundError(f"No module named {name!r}", name=name))
    assert told.startswith("Write `from quorate import ...`")


def test_other_modules_have_to_be_there() -> None:
    """Beside the file, or installed."""
    told = import_advice(ModuleNotFoundError("No module named 'numpy'", name="numpy"))
    assert told.startswith("Install `numpy`")
