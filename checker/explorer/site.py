"""Writes the explorer as a static site that any web server can host. Python runs in the visitor's browser.

    index.html      the featured traces, and a searchable list of the protocols
    explore.html    the explorer for `?spec=ID`, with `&trace=NAME` for a featured trace, or for `?exercise=ID`
    recordings/     precomputed traces, which play before Python has started, and from `file://`
    quorate.zip     the Python sources
    pyodide/        Python for browsers
    codemirror/     the editor

The page is the same as the server's, except for `source.js`. It loads nothing from other hosts.

To update a site, write it to the same folder again. A given version of Quorate always writes the same files.
Browsers need WebAssembly and module workers.
"""

import json
import sys
from collections.abc import Iterator, Mapping, Sequence
from hashlib import sha256
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from checker.explorer import stand_ins
from checker.explorer.explorer import Explorer
from checker.explorer.recording import Recording, list_picture_errors, record_trace
from checker.explorer.site_index import POLICY, build_previews, start_page
from checker.explorer.site_packages import Unavailable, load_codemirror, load_pyodide
from checker.explorer.site_scripts import PAGE, bundle
from checker.explorer.trace_conversion import SUFFIX, load_featured
from checker.files.archives import pack_files
from checker.lang.errors import CallError
from checker.lang.model import Model
from checker.library.discovery import Entry, library
from checker.library.imports import ROOT

MANIFEST = "files.txt"
"""Lists the files of a site, so that the next build can remove those of a withdrawn exercise."""

OMITTED_PACKAGES = (
    "cli",
    "engine/native",
    "proofs",
    "pytest_support",
    "report",
    "tools/diff",
    "tools/history",
    "tools/mutate",
    "tools/test",
)
"""The packages of `checker` that the site does not use. Most need a C compiler, a solver or a terminal."""

BUILD_MODULES = (
    "explorer/implementations.py",
    "explorer/recording.py",
    "explorer/saved.py",
    "explorer/server.py",
    "explorer/site*.py",
    "teaching/site_page.py",
)
"""Patterns for the modules that only run on the machine that builds the site."""

PACKAGES = ("attr", "attrs")
"""Installed packages that are copied into the site. Other dependencies are replaced by `stand_ins`."""

IMPORTABLE = frozenset({*sys.stdlib_module_names, *PACKAGES, "checker", "quorate", "specs"})
"""The packages that a lecturer's spec can import in the browser."""

MARKERS = ("quorate.zip", "explore.html", "worker.js")
"""Every version has written these files, so a folder that has them all is a site."""

README = """This folder is a web site. Copy it to any web server, or look at it on this machine:

    python3 -m http.server --bind 127.0.0.1 --directory .

and open http://127.0.0.1:8000/. If index.html is opened as a file, only the recorded traces play.
"""


class Site:
    """A site under construction. `files` are served as they are, and `archive` adds files to `quorate.zip`."""

    def __init__(self, folder: Path, pyodide: Path | None) -> None:
        """Raises CallError if Pyodide is missing, or if the folder contains something other than a site."""
        _check_target(folder)
        self.files = {f"pyodide/{name}": content for name, content in load_pyodide(pyodide).items()}
        self.archive: dict[str, bytes] = {}
        self.exercises: dict[str, dict[str, Any]] = {}
        self.own_specs: list[Entry] = []
        self.warnings: list[str] = []
        self._folder = folder
        self._specs: dict[str, dict[str, str]] = {}
        try:
            self.files |= {f"codemirror/{name}": content for name, content in load_codemirror().items()}
        except Unavailable as error:
            self.warnings.append(f"the editor has no highlighting: it needs CodeMirror, but {error}")

    def add_spec(self, name: str, cls: type[Model[Any]]) -> None:
        """Give a spec a page, with recordings of its initial state and of its featured traces."""
        explorer = Explorer(name, cls)
        start = record_trace(explorer, "")
        featured = [
            {"name": story["name"], **record_trace(explorer, story["run"])}
            for story in start["common"]["stories"]
        ]
        self._specs[name] = {"recordings": self.add_recordings([start, *featured])}

    def add_recordings(self, recordings: Sequence[Recording]) -> str:
        """Add the script with the recordings of one page, and return its address."""
        for recording in recordings:
            spec = recording["common"]["about"]["name"]
            self.warnings += [f"{spec}: {error}" for error in list_picture_errors(recording)]
        script = f"window.quorateRecordings = {json.dumps(recordings, separators=(',', ':'))};\n".encode()
        name = f"recordings/{sha256(script).hexdigest()[:16]}.js"
        self.files[name] = script
        return name

    def write(self) -> None:
        """Add the library and the pages, and write everything, replacing an earlier site."""
        featured = load_featured()
        for entry in library()[0]:
            if entry.variant_of is None or any(trace.spec == entry.id for trace in featured.values()):
                self.add_spec(entry.id, entry.cls)
            else:  # recording hundreds of variants would multiply the time of a build
                self._specs[entry.id] = {}
        texts = {
            "index.html": start_page(featured, self.own_specs),
            "previews.js": build_previews(featured),
            "explore.html": explorer_page(),
            "explore.js": self._bundle_scripts(),
            "README.txt": README,
        }
        static = [*PAGE.glob("*.css"), *(PAGE / name for name in ("icon.svg", "worker.js", "library.js"))]
        files = {"quorate.zip": pack_files(dict(sources()) | self.archive), **self.files}
        files |= {file.name: file.read_bytes() for file in static}
        _replace_files(self._folder, files | {name: text.encode() for name, text in texts.items()})

    def _bundle_scripts(self) -> str:
        catalog = {
            "specs": self._specs,
            "exercises": self.exercises,
            "hasCodeMirror": any(name.startswith("codemirror/") for name in self.files),
        }
        modules = {
            "catalog.js": "".join(f"export const {k} = {json.dumps(v)};\n" for k, v in catalog.items()),
            "source.js": (PAGE / "source-in-browser.js").read_text(encoding="utf-8"),
        }
        return bundle(["app.js", "editor.js", "exercise.js"], modules)


def _replace_files(folder: Path, files: Mapping[str, bytes]) -> None:
    try:
        if (folder / MANIFEST).is_file():
            stale = set((folder / MANIFEST).read_text("utf-8", "replace").splitlines()) - set(files)
            for file in list(folder.rglob("*")):
                if file.relative_to(folder).as_posix() in stale:
                    file.unlink()
        # The markers go first, so that an interrupted build can be repeated.
        markers = {name: files[name] for name in MARKERS}
        for name, content in {**markers, **files, MANIFEST: "\n".join(sorted(files)).encode()}.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(content)
    except OSError as error:
        problem = f"the file `{error.filename}` cannot be written: {error.strerror}"
        raise CallError("call/cannot-write", problem, instead="Name another folder.") from error


def _check_target(folder: Path) -> None:
    """Raise CallError unless the folder is new, empty or an existing site, so that a mistyped path overwrites
    nothing.
    """
    if folder.exists() and not folder.is_dir():
        raise CallError("explore/site-folder", f"`{folder}` is a file", instead="Name a folder.")
    if folder.is_dir() and any(folder.iterdir()) and not all((folder / name).is_file() for name in MARKERS):
        raise CallError(
            "explore/site-folder",
            f"`{folder}` holds other files",
            why="Writing the site would overwrite existing files with the same names.",
            instead="Name a new folder, or one that holds a site.",
        )


# -- the archive --


def sources() -> Iterator[tuple[str, bytes]]:
    """Yield the name and content of each file in the archive."""
    root = Path(ROOT)
    omitted = [root / "checker" / package for package in OMITTED_PACKAGES]
    files = [file for file in (root / "checker").rglob("*.py") if not any(map(file.is_relative_to, omitted))]
    files += (root / "checker" / "lang").glob("*.toml")
    files.append(root / "specs" / "models.toml")  # it names the references, which an unknown id suggests
    files += [*(root / "specs").rglob("*.py"), *(root / "specs" / "runs").rglob("*" + SUFFIX)]
    stand_in_folder = Path(stand_ins.__file__).parent
    for file in files:
        if file.parent != stand_in_folder and not any(map(file.match, BUILD_MODULES)):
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
    for before, after in (
        ("<title>", head + "<title>"),
        ("</head>", '<link rel="stylesheet" href="site.css">\n</head>'),
        ('<span id="home">', '<span id="home"><a href="index.html">All protocols</a>'),
        ('<script type="module" src="app.js">', '<script src="explore.js">'),
    ):
        assert page.count(before) == 1, before
        page = page.replace(before, after)
    return page
