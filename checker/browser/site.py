"""Writes the explorer as a static site that any web server can host. Python runs in the visitor's browser.

    index.html      a searchable list of the library's protocols
    explore.html    the explorer and the editor for one protocol, `?spec=ID`
    quorate.zip     the Python sources; sorted and without timestamps, so the site is reproducible
    pyodide/        Python for browsers

The page is the same as the server's, except for `source.js`. It loads nothing from other hosts.
"""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Callable, Iterator, Mapping
from html import escape
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

from attrs import frozen

from checker.browser import stand_ins
from checker.browser.explorer import Explorer
from checker.browser.trace_conversion import SUFFIX
from checker.lang.errors import CallError
from checker.library.discovery import SPECS, Entry, find, library
from checker.library.imports import ROOT
from checker.traces.recorded import parse, read_trace

PAGE = Path(__file__).with_name("page")

SHARED = (
    *("app.js", "chart.js", "dom.js", "lights.js", "state.js", "tools.js", "values.js"),
    *("page.css", "parts.css", "icon.svg"),
)
"""The files that the site shares, unchanged, with the served explorer."""

SITE_ONLY = ("worker.js", "editor.js", "exercise.js", "library.js", "site.css")

PYODIDE = (
    "pyodide.mjs",
    "pyodide.asm.mjs",
    "pyodide.asm.wasm",
    "python_stdlib.zip",
    "pyodide-lock.json",
    "package.json",
)
"""The Pyodide files that a browser loads, and the file that states the version."""

PYODIDE_VERSION = "314.0.7"
"""The version of Pyodide with which the site is tested."""

OMITTED_PACKAGES = ("changes", "cli", "history", "native", "proofs", "report", "testing")
"""The packages of `checker` that the site does not use. Most need a C compiler, a solver or a terminal."""

BUILD_MODULES = ("server.py", "saved.py", "site.py", "site_page.py")
"""Modules that only run on the machine that builds the site."""

PACKAGES = ("attr", "attrs", "typing_extensions")
"""Installed packages that are copied into the site. Other dependencies are replaced by `stand_ins`."""

POLICY = (
    "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'self'; style-src 'self'; "
    "img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'"
)

README = """This folder is a web site. Copy it to any web server, or look at it on this machine:

    python3 -m http.server --bind 127.0.0.1 --directory .

and open http://127.0.0.1:8000/. A browser does not run it if index.html is opened as a file.
"""


def write_site(folder: Path, pyodide: Path | None, more: Callable[[], Mapping[str, str]] = dict) -> None:
    """Write the site into a folder, replacing an existing site. `more` returns additional files, such as the
    exercises.

    Raises CallError if Pyodide is missing, or if the folder contains something other than a site.
    """
    python = _check_pyodide(pyodide)
    _check_target(folder)
    (folder / "pyodide").mkdir(parents=True, exist_ok=True)
    for name in PYODIDE:
        shutil.copyfile(python / name, folder / "pyodide" / name)
    for name in (*SHARED, *SITE_ONLY):
        shutil.copyfile(PAGE / name, folder / name)
    shutil.copyfile(PAGE / "source-in-browser.js", folder / "source.js")
    _write_archive(folder / "quorate.zip")
    others = more()
    pages = {"index.html": start_page(exercises="exercises.html" in others), "explore.html": explorer_page()}
    for name, text in {**pages, "README.txt": README, **others}.items():
        (folder / name).write_text(text, encoding="utf-8", newline="\n")


def _check_pyodide(folder: Path | None) -> Path:
    advice = (
        f"Get a copy from npm, `npm pack pyodide@{PYODIDE_VERSION}`, unpack it, `tar xzf pyodide-{PYODIDE_VERSION}.tgz`, "
        "and add `--pyodide package`."
    )
    if folder is None:
        raise CallError(
            "explore/no-pyodide",
            "the site needs a copy of Pyodide, which is Python for browsers",
            why="The site is self-contained and loads nothing from other hosts.",
            instead=advice,
        )
    missing = [name for name in PYODIDE if not (folder / name).is_file()]
    if missing:
        raise CallError(
            "explore/no-pyodide",
            f"`{folder}` holds no copy of Pyodide: `{missing[0]}` is missing",
            instead=advice,
        )
    version = json.loads((folder / "package.json").read_text(encoding="utf-8")).get("version", "")
    if version.partition(".")[0] != PYODIDE_VERSION.partition(".")[0]:
        raise CallError(
            "explore/no-pyodide",
            f"`{folder}` holds Pyodide {version}, and the site needs {PYODIDE_VERSION.partition('.')[0]}",
            instead=advice,
        )
    return folder


def _check_target(folder: Path) -> None:
    """Raise CallError unless the folder is new, empty or an existing site, so that a mistyped path overwrites
    nothing.
    """
    if folder.exists() and not folder.is_dir():
        raise CallError("explore/site-folder", f"`{folder}` is a file", instead="Name a folder.")
    if folder.is_dir() and any(folder.iterdir()) and not (folder / "quorate.zip").is_file():
        raise CallError(
            "explore/site-folder",
            f"`{folder}` holds other files",
            why="Writing the site would overwrite existing files with the same names.",
            instead="Name a new folder, or one that holds a site.",
        )


# -- the archive --


def _write_archive(path: Path) -> None:
    """Write the sources sorted and with a fixed timestamp, so that the archive is reproducible."""
    with ZipFile(path, "w") as archive:
        for name, data in sorted(sources()):
            archive.writestr(ZipInfo(name), data, ZIP_DEFLATED)


def sources() -> Iterator[tuple[str, bytes]]:
    """Yield the name and content of each file in the archive."""
    root = Path(ROOT)
    checker = root / "checker"
    files = [
        file for file in checker.rglob("*.py") if file.relative_to(checker).parts[0] not in OMITTED_PACKAGES
    ]
    files += [*(root / "specs").rglob("*.py"), *(root / "specs" / "runs").glob("*" + SUFFIX)]
    files += (root / "specs" / "exercises").glob("*.toml")
    stand_in_folder = Path(stand_ins.__file__).parent
    for file in files:
        if file.parent != stand_in_folder and file.name not in BUILD_MODULES:
            yield file.relative_to(root).as_posix(), file.read_bytes()
    for file in stand_in_folder.glob("[!_]*.py"):
        yield f"site-packages/{file.name}", file.read_bytes()
    for package in PACKAGES:
        yield from _read_package(package)


def _read_package(package: str) -> Iterator[tuple[str, bytes]]:
    """Yield the modules of an installed pure-Python package."""
    spec = find_spec(package)
    assert spec is not None
    assert spec.origin is not None
    origin = Path(spec.origin)
    if spec.submodule_search_locations is None:
        yield f"site-packages/{origin.name}", origin.read_bytes()
        return
    for file in origin.parent.rglob("*.py"):
        yield f"site-packages/{package}/{file.relative_to(origin.parent).as_posix()}", file.read_bytes()


# -- pages --


def explorer_page() -> str:
    """Return the explorer's page, extended with the editor and a link to the start page."""
    page = (PAGE / "index.html").read_text(encoding="utf-8")
    head = f'<meta http-equiv="Content-Security-Policy" content="{POLICY}">\n'
    waiting = '<p class="welcome">Starting Python in this page. This takes a few seconds.</p>'
    for before, after in (
        ("<title>", head + "<title>"),
        ("</head>", '<link rel="stylesheet" href="site.css">\n</head>'),
        (
            '<header id="head">',
            '<p class="home"><a href="index.html">All protocols</a></p>\n<header id="head">',
        ),
        (
            "<main>",
            '<section id="exercise" aria-label="Exercise" hidden></section>\n'
            '<section id="editor" aria-label="Editor"></section>\n<main>',
        ),
        ('tabindex="-1"></section>', f'tabindex="-1">{waiting}</section>'),
        (" All scripts are served from this machine.", ""),
        (
            "</body>",
            '<script type="module" src="editor.js"></script>\n'
            '<script type="module" src="exercise.js"></script>\n</body>',
        ),
    ):
        assert page.count(before) == 1, before
        page = page.replace(before, after)
    return page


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
        doc = _first_paragraph(import_module(f"specs.{family}").__doc__)
        yield Family(family, doc, tuple(entry for entry in entries if entry.family == family))


def start_page(*, exercises: bool) -> str:
    """Return the start page, which lists the protocols by family, each with its variants."""
    course = '<p><a href="exercises.html">Exercises of the course</a></p>\n' if exercises else ""
    body = f"""<header>
<h1>Protocols to try</h1>
<p>Choose a protocol, take its steps yourself, and see what can go wrong. Then change it, and check it again.</p>
{course}</header>
<p><label>Search <input id="search" type="search" autocomplete="off"></label></p>
<main>
{_render_examples()}{"".join(map(_render_family, list_families()))}</main>
<p id="none" role="status" hidden>No protocol matches all these words.</p>
<script type="module" src="library.js"></script>
"""
    return html_page("Quorate: protocols to try", body)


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
<link rel="stylesheet" href="site.css">
</head>
<body class="start">
{body}</body>
</html>
"""


def _render_examples() -> str:
    """Return the section that links to the library's example traces."""
    files = sorted((SPECS / "runs").glob("*" + SUFFIX))
    items = []
    for file in files:
        recorded = read_trace(parse(file.read_text(encoding="utf-8")))
        link = Explorer(recorded.spec, find(recorded.spec)).link_of_file(recorded)
        name = file.name.removesuffix(SUFFIX).replace("-", " ")
        items.append(
            f'<li class="spec"><a href="explore.html?spec={escape(recorded.spec)}#at=0&amp;run={link}">{escape(name)}</a></li>\n'
        )
    return f'<section class="family" id="runs">\n<h2>Example traces</h2>\n<ul>\n{"".join(items)}</ul>\n</section>\n'


def _render_family(shelf: Family) -> str:
    by_class = {entry.cls: entry for entry in shelf.entries}
    main = [entry for entry in shelf.entries if entry.variant_of not in by_class]
    items = "".join(
        _render_spec(entry, [variant for variant in shelf.entries if _root(variant, by_class) is entry])
        for entry in main
    )
    title = shelf.name.replace("_", " ").capitalize()
    return (
        f'<section class="family" id="{escape(shelf.name)}">\n<h2>{escape(title)}</h2>\n'
        f'<p class="faint">{escape(shelf.doc)}</p>\n<ul>\n{items}</ul>\n</section>\n'
    )


def _root(entry: Entry, by_class: dict[type, Entry]) -> Entry | None:
    """Return the original model at the top of an entry's chain of variants; None if it is not a variant."""
    parent = by_class.get(entry.variant_of) if entry.variant_of else None
    return None if parent is None else _root(parent, by_class) or parent


def _render_spec(entry: Entry, variants: list[Entry]) -> str:
    others = "".join(
        f"<li>{_render_link(variant)} <span>{_render_summary(variant)}</span></li>\n" for variant in variants
    )
    count = f"{len(variants)} variant{'' if len(variants) == 1 else 's'}"
    more = f"<details><summary>{count}</summary>\n<ul>\n{others}</ul></details>" if variants else ""
    return f'<li class="spec"><h3>{_render_link(entry)}</h3>\n<p>{_render_summary(entry)}</p>{more}</li>\n'


def _render_link(entry: Entry) -> str:
    mark = ' <span class="mark bad">broken on purpose</span>' if entry.broken else ""
    return f'<a href="explore.html?spec={escape(entry.id)}">{escape(entry.id)}</a>{mark}'


def _render_summary(entry: Entry) -> str:
    return escape(re.sub(r"^Broken:\s*", "", _first_paragraph(entry.cls.__doc__)))


def _first_paragraph(doc: str | None) -> str:
    """Return the first paragraph of a docstring on one line."""
    return " ".join((doc or "").strip().partition("\n\n")[0].split())
