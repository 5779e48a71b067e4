"""Messages name pages of the manual that exist, also where Quorate is installed without its checkout."""

import ast
import re
import runpy
import shutil
from pathlib import Path

ROOT = Path(__file__).parents[2]


def test_messages_name_existing_pages_through_the_constant():
    pages = set()
    for file in (file for package in ("checker", "impl") for file in (ROOT / package).rglob("*.py")):
        source = file.read_text(encoding="utf-8")
        pages.update(re.findall(r"\{MANUAL\}/([\w/-]+\.md)", source))
        if "docs/" in source:
            nodes = [*ast.walk(ast.parse(source))]
            docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
            texts = [
                str(node.value) for node in nodes if isinstance(node, ast.Constant) and node not in docstrings
            ]
            assert not [text for text in texts if re.search(r"docs/[\w/-]+\.md", text)], file
    assert len(pages) > 5
    assert [page for page in pages if not (ROOT / "docs" / page).is_file()] == []


def test_installed_package_names_its_own_copy(tmp_path):
    (tmp_path / "quorate-docs").mkdir()
    (tmp_path / "checker" / "lang").mkdir(parents=True)
    module = shutil.copy(ROOT / "checker" / "lang" / "errors.py", tmp_path / "checker" / "lang")
    assert runpy.run_path(module)["MANUAL"] == str(tmp_path / "quorate-docs")
