"""Builds the docs as one searchable book that works offline: `python -m docs.book`.

Sphinx reads the top of the repository, so a page has the same relative links in the book as on a code host. The pages
are plain Markdown; what the book adds comes from these Sphinx extensions:

    navigation  the sidebar, from the lists in docs/index.md
    links       GitHub's anchors, a check of every link, and a highlighted page for each linked source file
    embeds      the explorer, Mermaid diagrams and the notebook
    api         the API reference, from docstrings
    search      the sections that static/search.js indexes
"""
