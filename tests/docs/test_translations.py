"""Only English pages are executed, so a translation must have the same blocks, pictures and sections."""

import re
from pathlib import Path

import pytest

DOCS = Path(__file__).resolve().parents[2] / "docs"
SHARED = re.compile(r"^```\w+\n.*?^```$|^<!-- .*? -->$|^#+ ", re.MULTILINE | re.DOTALL)


@pytest.mark.parametrize("translation", sorted(DOCS.rglob("*.zh.md")), ids=lambda page: page.name)
def test_a_translation_has_the_blocks_of_its_original(translation: Path) -> None:
    original = translation.with_name(translation.name.replace(".zh.md", ".md"))
    assert SHARED.findall(translation.read_text("utf-8")) == SHARED.findall(original.read_text("utf-8"))
