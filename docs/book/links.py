"""Makes links mean in the book what they mean on a code host, and reports those that lead nowhere.

A link to a page leads to its HTML, and a link to any other file or folder of the repository to a generated page.
"""

import posixpath
import re
from collections.abc import Iterator
from html import escape
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

from docutils import nodes
from docutils.utils import get_source_line
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import TextLexer, get_lexer_for_filename
from pygments.util import ClassNotFound
from sphinx.application import Sphinx
from sphinx.util import logging

logger = logging.getLogger(__name__)

LINES = re.compile(r"L(\d+)(?:-L(\d+))?")


def find_page(app: Sphinx, path: str) -> str:
    """Return the name of the book's page for a path in the repository."""
    stem, suffix = posixpath.splitext(path)
    return stem if suffix in app.config.source_suffix and stem in app.env.found_docs else path


def rewrite_links(app: Sphinx, doctree: nodes.document) -> None:
    """Give headings GitHub's anchors and point relative links at HTML pages. Record both for `check_links`."""
    docname = app.env.docname
    for section in doctree.findall(nodes.section):
        if "slug" in section:
            section["ids"] = [section["slug"]]
    links = []
    for reference in doctree.findall(nodes.reference):
        url = urlsplit(reference.get("refuri", ""))
        if "refuri" not in reference or url.scheme or url.netloc:
            continue
        path = f"{docname}.md"
        if url.path:
            path = posixpath.normpath(posixpath.join(posixpath.dirname(docname), unquote(url.path)))
            page = app.builder.get_relative_uri(docname, find_page(app, path))
            reference["refuri"] = page + (f"#{url.fragment}" if url.fragment else "")
        reference["internal"] = True
        links.append((path, unquote(url.fragment), get_source_line(reference)[1]))
    anchors = {anchor for element in doctree.findall(nodes.Element) for anchor in element["ids"]}
    app.env.metadata[docname].update(links=links, anchors=anchors)


def locate(app: Sphinx, path: str) -> Path | None:
    """Return the file or folder of the repository that a link names, if there is one."""
    target = Path(app.srcdir, path).resolve()
    return target if target.is_relative_to(app.srcdir) and target.exists() else None


def explain_broken_link(app: Sphinx, path: str, anchor: str) -> str | None:
    """Return why a link leads nowhere, or None if it works."""
    target, page = locate(app, path), find_page(app, path)
    if target is None:
        return f"the repository has no {path}"
    if not anchor:
        return None
    if page != path:
        return None if anchor in app.env.metadata[page]["anchors"] else f"{path} has no heading #{anchor}"
    lines = LINES.fullmatch(anchor)
    count = len(target.read_bytes().splitlines()) if target.is_file() else 0
    if lines and 1 <= int(lines[1]) <= int(lines[2] or lines[1]) <= count:
        return None
    return f"{path} has no lines #{anchor}"


def check_links(app: Sphinx, error: Exception | None) -> None:
    """Warn about every broken link, also in pages that this build did not read again."""
    for docname in [] if error else sorted(app.env.found_docs):
        for path, anchor, line in app.env.metadata[docname]["links"]:
            if reason := explain_broken_link(app, path, anchor):
                logger.warning("broken link: %s", reason, location=(docname, line))


def collect_source_pages(app: Sphinx) -> Iterator[tuple[str, dict[str, Any], str]]:
    """Yield a page for each linked file, and for each linked folder and everything in it."""
    paths = {path for docname in app.env.found_docs for path, _, _ in app.env.metadata[docname]["links"]}
    pending = sorted(paths)
    while pending:
        path = pending.pop()
        target = locate(app, path)
        if target is None or find_page(app, path) != path:
            continue
        if target.is_dir():
            names = [file.name for file in target.iterdir() if not file.name.startswith((".", "__pycache__"))]
            children = sorted(f"{path}/{name}" for name in names)
            pending += [child for child in children if child not in paths]
            paths.update(children)
            body = format_listing(app, path, children)
        else:
            body = format_source(target)
        context = {"title": escape(path), "body": f"<h1>{escape(path)}</h1>\n{body}"}
        yield path, context, "source.html"


def format_listing(app: Sphinx, folder: str, children: list[str]) -> str:
    """Format a folder as a list of links."""
    urls = (app.builder.get_relative_uri(folder, find_page(app, child)) for child in children)
    items = (
        f'<li><a href="{url}">{escape(posixpath.basename(child))}</a></li>'
        for url, child in zip(urls, children, strict=True)
    )
    return f"<ul>{''.join(items)}</ul>"


def format_source(file: Path) -> str:
    """Format a file as highlighted lines, with the anchors L1, L2, ..."""
    try:
        lexer = get_lexer_for_filename(file.name, stripnl=False)
    except ClassNotFound:
        lexer = TextLexer(stripnl=False)
    html = highlight(file.read_text("utf-8", errors="replace"), lexer, HtmlFormatter(nowrap=True))
    lines = (
        f'<span class="line" id="L{number}">{line}\n</span>'
        for number, line in enumerate(html.removesuffix("\n").split("\n"), 1)
    )
    return f'<div class="highlight source"><pre>{"".join(lines)}</pre></div>'


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("doctree-read", rewrite_links, priority=400)  # before Sphinx collects the headings
    app.connect("html-collect-pages", collect_source_pages)
    app.connect("build-finished", check_links)
