"""Turns the lists of docs/index.md into the sidebar.

A heading is a caption, an item that starts with a link is a page, and an indented item is folded under the page above it.
"""

import posixpath
import re
from pathlib import Path

from sphinx.application import Sphinx

ITEM = re.compile(r"^## (?P<caption>.+)|^(?P<indent> *)- \[(?P<title>[^\]]+)\]\((?P<path>[^)#]+)\)", re.M)


def read_contents(text: str, root_doc: str) -> dict[tuple[str, str], list[str]]:
    """Return the entries of each toctree, by the page that holds it and its caption."""
    trees: dict[tuple[str, str], list[str]] = {}
    caption, parent = "", root_doc
    for item in ITEM.finditer(text):
        if item["caption"]:
            caption = item["caption"]
            continue
        page = posixpath.normpath(posixpath.join(root_doc, "..", posixpath.splitext(item["path"])[0]))
        tree = (parent, "") if item["indent"] else (root_doc, caption)
        trees.setdefault(tree, []).append(f"{item['title']} </{page}>")
        if not item["indent"]:
            parent = page
    return trees


def append_toctrees(app: Sphinx, docname: str, source: list[str]) -> None:
    """Append a hidden toctree to a page for each list that it holds."""
    index = Path(app.srcdir, f"{app.config.root_doc}.md")
    for (holder, caption), entries in read_contents(index.read_text("utf-8"), app.config.root_doc).items():
        if holder == docname:
            app.env.note_dependency(index)
            options = [":hidden:", *([f":caption: {caption}"] if caption else [])]
            source[0] += "\n".join(["", "", "```{toctree}", *options, "", *entries, "```", ""])


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("source-read", append_toctrees, priority=900)
