"""Writes the text of every section for static/search.js, which indexes it with MiniSearch.

This replaces Sphinx's search, which finds pages rather than sections, has no notion of a phrase, and splits words
by the rules of a single language.
"""

import json
from collections.abc import Iterator
from pathlib import Path

from docutils import nodes
from sphinx import addnodes
from sphinx.application import Sphinx
from sphinx.builders.html import StandaloneHTMLBuilder

GLOSSARY = "docs/glossary"


def find_heading(node: nodes.Node) -> tuple[str, str] | None:
    """Return the heading and anchor of a node that is a search result: a section, a public name or a term."""
    if isinstance(node, nodes.section):
        return node[0].astext(), node["ids"][0]
    if isinstance(node, addnodes.desc) and (signature := node.next_node(addnodes.desc_signature)):
        return signature["fullname"], signature["ids"][0]
    if isinstance(node, nodes.row) and node["ids"]:
        return node[0].astext(), node["ids"][0]
    return None


def list_own_text(parent: nodes.Node) -> Iterator[tuple[str, str]]:
    """Yield the prose and the code of a search result, without those of the results nested in it."""
    is_term = isinstance(parent, nodes.row) and parent["ids"]
    for node in parent.children[1:] if is_term else parent.children:
        if find_heading(node) or isinstance(node, nodes.raw | nodes.title):
            continue
        if isinstance(node, nodes.literal_block | addnodes.desc_signature):
            if node.get("language") != "text":  # the output of commands would drown the explanations
                yield "code", node.astext()
        elif isinstance(node, nodes.TextElement):
            yield "text", node.astext()
        else:
            yield from list_own_text(node)


def collect_sections(app: Sphinx, doctree: nodes.document) -> None:
    """Record the search results that a page can give. Each term of the glossary is one, and gets an anchor."""
    if app.env.docname == GLOSSARY:
        for row in doctree.findall(nodes.row):
            if isinstance(row.parent, nodes.tbody):
                row["ids"].append(nodes.make_id(f"term {row[0].astext()}"))
    sections = []
    for node in doctree.findall(nodes.Element):
        if heading := find_heading(node):
            parts = list(list_own_text(node))
            fields = {
                field: " ".join(" ".join(text for name, text in parts if name == field).split())
                for field in ("text", "code")
            }
            url = f"{app.builder.get_target_uri(app.env.docname)}#{heading[1]}"
            sections.append({"url": url, "heading": heading[0], **fields})
    app.env.metadata[app.env.docname]["sections"] = sections


def write_sections(app: Sphinx, error: Exception | None) -> None:
    """Write all sections as a script, since a page opened from `file://` cannot fetch JSON."""
    if error is None:
        sections = [
            {**section, "page": app.env.titles[docname].astext()}
            for docname in sorted(app.env.found_docs)
            for section in app.env.metadata[docname]["sections"]
        ]
        script = f"const SECTIONS = {json.dumps(sections, ensure_ascii=False)};\n"
        Path(app.outdir, "_static", "sections.js").write_text(script, "utf-8")


def disable_builtin_search(app: Sphinx) -> None:
    """Keep Sphinx from writing its own index and search page."""
    if isinstance(app.builder, StandaloneHTMLBuilder):
        app.builder.search = False


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("builder-inited", disable_builtin_search)
    app.connect("doctree-read", collect_sections, priority=600)
    app.connect("build-finished", write_sections)
