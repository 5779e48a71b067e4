"""`from quorate import ...` offers the whole public API, at run time and to type checkers."""

import ast
import json
import subprocess
import sys
from pathlib import Path

import pytest
import quorate

import checker.api
import checker.lang
from checker.library.public_names import NEED_EXTRAS, SOURCES

ROOT = Path(__file__).parents[2]


def python(folder, *arguments):
    return subprocess.run([sys.executable, *arguments], cwd=folder, capture_output=True, text=True)


def test_the_names_are_the_objects_of_the_old_import_paths():
    assert quorate.prove is checker.api.prove
    assert all(getattr(quorate, name) is getattr(checker.lang, name) for name in checker.lang.__all__)
    assert set(quorate.__all__) | NEED_EXTRAS == set(dir(quorate))


def test_an_unknown_name_is_an_import_error():
    with pytest.raises(ImportError, match="Modell"):
        from quorate import Modell  # noqa: F401


def test_every_name_loads():
    assert all(getattr(quorate, name) is not None for name in SOURCES)


def test_the_stub_has_the_same_names_from_the_same_modules():
    stub = ast.parse((ROOT / "checker" / "installation" / "quorate_stub.pyi").read_text())
    imported = {
        alias.asname.removeprefix("_"): f"{node.module}:{alias.name}"
        for node in stub.body
        if isinstance(node, ast.ImportFrom)
        for alias in node.names
        if alias.name != "*"
    }
    assert imported == {name: source for name, source in SOURCES.items() if name not in checker.lang.__all__}


def test_a_spec_loads_only_the_language(tmp_path):
    code = "import sys; from quorate import Model, action; print('checker.api' in sys.modules)"
    assert python(tmp_path, "-c", code).stdout == "False\n"


def test_it_works_without_the_installed_copy(tmp_path):
    """As in a bare checkout and on the static site."""
    code = (
        "import sys, checker.lang\n"
        "sys.path[:] = [entry for entry in sys.path if 'site-packages' not in entry]\n"
        "import quorate\n"
        "print(quorate.Model is checker.lang.Model, quorate.__file__)"
    )
    assert python(ROOT, "-c", code).stdout == f"True {ROOT / 'checker' / 'quorate.py'}\n"


@pytest.mark.parametrize(("value", "holds"), [(1, True), (2, False)])
def test_a_history_is_checked_as_it_was_read(tmp_path, value, holds):
    events = [("invoke", "write", 1), ("ok", "write", 1), ("invoke", "read", None), ("ok", "read", value)]
    lines = [json.dumps({"process": 0, "type": type_, "f": f, "value": v}) for type_, f, v in events]
    (tmp_path / "h.jsonl").write_text("\n".join(lines))
    result = quorate.check_history(quorate.read_history(tmp_path / "h.jsonl"), consistency="sequential")
    assert (result.model, result.holds) == ("sequential", holds)
