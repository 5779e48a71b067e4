"""Renders the start page: the references with their featured traces and broken variants, and then all other protocols."""

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from html import escape
from importlib import import_module
from itertools import groupby
from urllib.parse import quote

from attrs import frozen

from checker.explorer.explorer import Explorer
from checker.explorer.pictures import build_picture
from checker.explorer.scene import first_paragraph
from checker.explorer.site_scripts import bundle
from checker.explorer.trace_conversion import COUNTEREXAMPLE
from checker.lang.errors import counted
from checker.library.discovery import Entry, find, library
from checker.library.references import Reference, list_references
from checker.tools.replay.recorded import RecordedTrace

POLICY = (
    "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'self'; style-src 'self'; "
    "img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'"
)


@frozen
class Family:
    """A family of protocols on the start page, with its package's description and its models."""

    name: str
    doc: str
    entries: tuple[Entry, ...]


def list_families() -> Iterator[Family]:
    """Yield the library's protocols, grouped by family."""
    entries, _ = library()
    for family in sorted({entry.family for entry in entries if entry.family}):
        doc = first_paragraph(import_module(f"quorate.specs.{family}").__doc__)
        yield Family(family, doc, tuple(entry for entry in entries if entry.family == family))


def start_page(
    featured: Mapping[str, RecordedTrace], own: Sequence[Entry], *, has_exercises: bool = True
) -> str:
    """Return the start page. `featured` has the featured traces by name, and `own` a lecturer's models."""
    families = [Family("this_course", "", tuple(own))] if own else []
    others = (family for family in list_families() if family.name != "reference")
    sections = [
        *(_render_family(family, {}) for family in families),
        *_render_references(featured),
        '<details id="others"><summary>Other models: abstract specs, application patterns and the built-in services</summary>\n',
        *(_render_family(family, featured) for family in others),
        "</details>\n",
    ]
    exercises = '<a href="exercises.html">Exercises of the course</a>' if has_exercises else ""
    body = f"""<header>
<h1>Quorate</h1>
<p>Quorate is a model checker for distributed protocols written in Python. It explores every order of messages, timeouts
and crashes within a model's bounds, and shows the steps that violate a property.
Watch a featured trace, or choose a protocol, press Play, and crash or partition its nodes.</p>
</header>
<p class="choices"><label>Search <input id="search" type="search" autocomplete="off"></label>{exercises}</p>
<main>
{"".join(sections)}</main>
<p id="none" role="status" hidden>No protocol matches all these words.</p>
<script src="library.js"></script>
<script src="previews.js" async></script>
"""
    return html_page("Quorate: protocols to try", body)


def build_previews(featured: Mapping[str, RecordedTrace]) -> str:
    """Return the script that draws the last state of each reference's first featured trace on the start page."""
    pictures = {}
    for reference in list_references():
        name = _list_stories(reference.spec, featured)[0]
        trace = featured[name]
        explorer = Explorer(trace.spec, find(trace.spec))
        simulator, states = explorer.states(explorer.link_of_file(trace))
        pictures[name] = build_picture(simulator.drawing, states)
    return bundle(["previews.js"], {"catalog.js": f"export const pictures = {json.dumps(pictures)};"})


def html_page(title: str, body: str) -> str:
    """Wrap `body` in a static page that does not load Python."""
    return f"""<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<meta http-equiv="Content-Security-Policy" content="{POLICY}">
<title>{escape(title)}</title>
<link rel="icon" href="icon.svg" type="image/svg+xml">
<link rel="stylesheet" href="page.css">
<link rel="stylesheet" href="parts.css">
<link rel="stylesheet" href="pictures.css">
<link rel="stylesheet" href="site.css">
</head>
<body class="start">
{body}</body>
</html>
"""


def _render_references(featured: Mapping[str, RecordedTrace]) -> Iterator[str]:
    """Yield a section for each subject."""
    by_class = {entry.cls: entry for entry in library()[0]}
    for subject, references in groupby(list_references(), lambda reference: reference.subject):
        items = "".join(_render_reference(reference, by_class, featured) for reference in references)
        yield (
            f'<section class="family references" id="reference-{subject.replace(" ", "-")}">\n'
            f"<h2>{subject.capitalize()}</h2>\n<ul>\n{items}</ul>\n</section>\n"
        )


def _render_reference(
    reference: Reference, by_class: dict[type, Entry], featured: Mapping[str, RecordedTrace]
) -> str:
    entry = by_class[find(reference.spec)]
    variants = "".join(
        f'<li><a href="explore.html?spec={each.id}">{each.id.removeprefix(f"{entry.id}-").replace("-", " ")}</a>: '
        f"{_render_summary(each)} "
        f'<a class="watch" aria-label="Watch {each.id} fail" href="explore.html?spec={each.id}&amp;trace='
        f'{next(iter(_list_stories(each.id, featured)), COUNTEREXAMPLE)}">Watch</a></li>\n'
        for each in by_class.values()
        if each.broken and _find_root(each, by_class) is entry
    )
    preview = _list_stories(entry.id, featured)[0]
    return (
        f'<li class="spec"><h3><a href="explore.html?spec={entry.id}">{reference.system}</a> '
        f'<small class="faint">{entry.id}</small></h3>\n'
        f'<div class="preview" data-trace="{preview}" aria-hidden="true" inert></div>\n'
        f"<p>{_render_summary(entry)}</p>{_render_stories(entry.id, featured)}\n"
        f'<h4>Broken variants</h4>\n<ul class="variants">\n{variants}</ul></li>\n'
    )


def _list_stories(spec: str, featured: Mapping[str, RecordedTrace]) -> list[str]:
    """Return the names of a spec's featured traces, the shortest first."""
    names = (name for name, trace in featured.items() if trace.spec == spec)
    return sorted(names, key=lambda name: len(featured[name].steps))


def _render_stories(spec: str, featured: Mapping[str, RecordedTrace]) -> str:
    return "".join(
        f'<p><a class="watch" href="explore.html?spec={spec}&amp;trace={name}">Watch: {name.replace("-", " ")}</a></p>'
        for name in _list_stories(spec, featured)
    )


def render_prose(text: str) -> str:
    """Escape a text, and turn its `code` spans into elements."""
    return re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(" ".join(text.split())))


def _render_family(family: Family, featured: Mapping[str, RecordedTrace]) -> str:
    by_class = {entry.cls: entry for entry in family.entries}
    main = [entry for entry in family.entries if entry.variant_of not in by_class]
    items = "".join(
        _render_spec(
            entry, [variant for variant in family.entries if _find_root(variant, by_class) is entry], featured
        )
        for entry in main
    )
    title = family.name.replace("_", " ").capitalize()
    return (
        f'<section class="family" id="{escape(family.name)}">\n<h2>{escape(title)}</h2>\n'
        f'<p class="faint">{render_prose(family.doc)}</p>\n<ul>\n{items}</ul>\n</section>\n'
    )


def _find_root(entry: Entry, by_class: dict[type, Entry]) -> Entry | None:
    """Return the original model at the top of an entry's chain of variants; None if it is not a variant."""
    parent = by_class.get(entry.variant_of) if entry.variant_of else None
    return None if parent is None else _find_root(parent, by_class) or parent


def _render_spec(entry: Entry, variants: list[Entry], featured: Mapping[str, RecordedTrace]) -> str:
    others = "".join(
        f"<li>{_render_link(variant)} <span>{_render_summary(variant)}</span></li>\n" for variant in variants
    )
    stories = "".join(_render_stories(each.id, featured) for each in (entry, *variants))
    count = counted(len(variants), "variant")
    more = f"<details><summary>{count}</summary>\n<ul>\n{others}</ul></details>" if variants else ""
    return f'<li class="spec"><h3>{_render_link(entry)}</h3>\n<p>{_render_summary(entry)}</p>{stories}{more}</li>\n'


def _render_link(entry: Entry) -> str:
    mark = ' <span class="mark bad">broken on purpose</span>' if entry.broken else ""
    name = escape(entry.id.rpartition("/")[2])
    return f'<a href="explore.html?spec={quote(entry.id)}">{name}</a>{mark}'


def _render_summary(entry: Entry) -> str:
    return render_prose(re.sub(r"^Broken:\s*", "", first_paragraph(entry.cls.__doc__)))
