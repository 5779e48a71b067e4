"""Shows what a code host leaves out or renders itself: the explorer and the notebook."""

import json
import re
from html import escape
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from docutils import nodes
from sphinx.application import Sphinx
from sphinx.util import logging

from checker.explorer.trace_conversion import SUFFIX
from checker.lang.errors import CallError
from checker.library.discovery import SPECS, find
from checker.teaching.exercise import course

logger = logging.getLogger(__name__)

EXPLORER = re.compile(r"<!-- explorer: (?P<spec>[\w-]+)(?: (?P<trace>[\w-]+))? -->\s*")

LABELS = {
    "en": ("Open on a full page", "All protocols", "Exercises"),
    "zh": ("整页打开", "全部协议", "练习"),
}


def find_language(docname: str) -> str:
    """Return the language of a page."""
    return "zh" if docname.endswith(".zh") else "en"


def explain_wrong_comment(match: re.Match[str] | None) -> str | None:
    """Return why an explorer comment cannot be embedded, or None if it can."""
    if match is None:
        return "write `<!-- explorer: SPEC [TRACE] -->` on a line of its own"
    try:
        find(match["spec"])
    except CallError:
        return f"the library has no spec {match['spec']}"
    if match["trace"] and not (SPECS / "runs" / f"{match['trace']}{SUFFIX}").is_file():
        return f"specs/runs has no trace {match['trace']}"
    return None


def format_explorer(docname: str, match: re.Match[str]) -> str:
    """Format the frame of an embedded explorer, with links to the full site."""
    site = "../" * docname.count("/") + "explorer"
    query = {name: value for name, value in match.groupdict().items() if value}
    url = escape(f"{site}/explore.html?{urlencode(query)}")
    full_page, protocols, exercises = LABELS[find_language(docname)]
    return (
        f'<figure class="explorer"><iframe src="{url}&amp;embed=1" loading="lazy" allowfullscreen '
        f'title="Explorer: {match["trace"] or match["spec"]}"></iframe>\n'
        f'<figcaption><a href="{url}">{full_page}</a> · <a href="{site}/index.html">{protocols}</a> · '
        f'<a href="{site}/exercises.html">{exercises}</a></figcaption></figure>\n'
    )


def embed(app: Sphinx, doctree: nodes.document) -> None:
    """Replace a page's explorer comments."""
    for comment in list(doctree.findall(nodes.raw)):
        if re.search(r"<!--\s*explorer\b", comment.astext()):
            match = EXPLORER.fullmatch(comment.astext())
            if reason := explain_wrong_comment(match):
                logger.warning("cannot embed the explorer: %s", reason, location=comment)
            elif match:
                comment.replace_self(nodes.raw("", format_explorer(app.env.docname, match), format="html"))


def link_exercises(app: Sphinx, doctree: nodes.document) -> None:
    """Link each exercise in a chapter's table to its page on the site. Labs have none."""
    if not app.env.docname.startswith("docs/course/"):
        return
    ids = {exercise.id for exercise in course() if exercise.kind != "lab"}
    for row in doctree.findall(nodes.row):
        name = row.next_node(nodes.literal)
        if name is not None and name.astext() in ids and name.astext() == row[0].astext():
            url = f"../../explorer/explore.html?exercise={name.astext()}"
            name.replace_self(nodes.reference("", "", name.deepcopy(), refuri=url, internal=True))


def prepare_page(app: Sphinx, page: str, template: str, context: dict[str, Any], doctree: object) -> None:
    """Set a page's language."""
    context["language"] = find_language(page)


def convert_notebook(app: Sphinx, docname: str, source: list[str]) -> None:
    """Convert a notebook to Markdown, with the outputs that it has stored."""
    if Path(app.env.doc2path(docname)).suffix != ".ipynb":
        return
    blocks = []
    for cell in json.loads(source[0])["cells"]:
        text = "".join(cell["source"])
        blocks.append(text if cell["cell_type"] == "markdown" else f"````python\n{text}\n````")
        for output in cell.get("outputs", []):
            data = output.get("data", {"text/plain": output.get("text", "")})
            html = "".join(data.get("text/html", "")) or f"<pre>{escape(''.join(data['text/plain']))}</pre>"
            blocks.append(f'````{{raw}} html\n<div class="output">{html}</div>\n````')
    source[0] = "\n\n".join(blocks)


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("source-read", convert_notebook)
    app.connect("doctree-read", embed)
    app.connect("doctree-read", link_exercises)
    app.connect("html-page-context", prepare_page)
