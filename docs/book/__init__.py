"""Builds the docs as one searchable book that works offline: `python -m docs.book`.

Sphinx reads the top of the repository, so a page has the same relative links in the book as on a code host. The pages
are plain Markdown; what the book adds comes from these Sphinx extensions:

    navigation  the sidebar, from the lists in docs/index.md
    links       GitHub's anchors, a check of every link, and a highlighted page for each linked source file
    embeds      the explorer and the notebook
    api         the API reference, from docstrings
    search      the sections that static/search.js indexes; it prefers the course, and a phrase in a heading

Three comments, each on a line of its own, add to a page:

    <!-- excerpt: FILE Class.method function -->
        `pytest tests/docs/test_excerpts.py --rewrite` writes these definitions below the comment, with links to
        their lines. The test fails when they are stale.
    <!-- explorer: SPEC [TRACE] -->
        The book embeds the explorer, with a featured trace from specs/runs. Put `quorate explore SPEC` beside it
        for readers on a code host.
    <!-- api -->
        The book replaces the public names below the comment by their signatures and docstrings.

The first build downloads MiniSearch, Pyodide and CodeMirror with npm, checks their pinned hashes, and caches
them. Later builds, and the book itself, need no network. From `file://` the explorer only plays recorded traces; to
take other steps, serve the folder with any web server.

`mypy --explicit-package-bases docs/book` checks these extensions.
"""
