"""`python -m tests.docs.light_book` is `python -m docs.book` without the work that is the same on every page.

It writes every page, but gives only a few a sidebar, and highlights only the source files of one protocol.
"""

from pygments.lexers import TextLexer

from docs.book import links
from docs.book.__main__ import main

WITH_SIDEBAR = ("search", "docs/index", "docs/course/commitment", "specs/reference/two_phase_commit.py")
"""A page at each depth, since the links of a sidebar are relative."""

setup, find_lexer = links.setup, links.get_lexer_for_filename


def drop_sidebar(app, page, template, context, doctree):
    if page not in WITH_SIDEBAR:
        context.pop("toctree", None)


def set_up_light(app):
    setup(app)
    app.connect("html-page-context", drop_sidebar, priority=400)  # before the theme renders it


def find_light_lexer(name, **options):
    return find_lexer(name, **options) if name.startswith("two_phase_commit") else TextLexer(**options)


if __name__ == "__main__":
    links.setup, links.get_lexer_for_filename = set_up_light, find_light_lexer
    main()
