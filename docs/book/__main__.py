"""The command that builds the book: its pages, the scripts that they load, and the explorer's static site."""

import io
import tarfile
from importlib.util import find_spec
from pathlib import Path

import click

from checker.explorer.site_packages import Unavailable, fetch_tarballs, find_cache
from checker.lang.errors import CallError
from checker.report.errors import render_error

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]

MINISEARCH = "minisearch@7.2.0"
PINS = {
    MINISEARCH: "sha512-dqT2XBYUOZOiC5t2HRnwADjhNS2cecp9u+TJRiJ1Qp/f5qjkeT5APcGPjHw+bz89Ms8Jp+cG4AlE+QZ/QnDglg==",
}
"""The hash of each npm package, as `npm view NAME@VERSION dist.integrity` prints it."""

LIBRARY_FILES = {
    "minisearch.js": (MINISEARCH, "dist/umd/index.js"),
    "minisearch.LICENSE.txt": (MINISEARCH, "LICENSE.txt"),
}
"""The script is not a module, which a browser refuses to load from `file://`."""

DOCTREES = ".doctrees"
LIBRARIES = "_static/libraries"
"""With Sphinx's cache, this marks a folder as the book. Any Sphinx project has the cache."""


@click.command()
@click.argument("folder", type=click.Path(file_okay=False, path_type=Path), default="build/book")
@click.option("--text-only", is_flag=True, help="Do not build the explorer; keep the one that FOLDER has.")
def main(folder: Path, text_only: bool) -> None:
    """Build the book in FOLDER (default: build/book). Exits with 1 after a warning, such as a broken link."""
    if not all(map(find_spec, ("sphinx", "myst_parser", "furo"))):
        raise click.UsageError("the book needs the `book` extra: run pip install --editable '.[book]'")
    is_book = (folder / DOCTREES).is_dir() and (folder / LIBRARIES / "minisearch.LICENSE.txt").is_file()
    if folder.is_dir() and any(folder.iterdir()) and not is_book:
        raise click.UsageError(f"{folder} holds other files. Name a new folder, or one that holds the book.")
    try:
        write_libraries(folder)
        if not text_only:
            write_explorer(folder / "explorer")
    except CallError as error:
        click.echo(render_error(error), err=True)
        raise SystemExit(2) from error

    from sphinx.cmd.build import build_main

    if build_main(
        ["--fail-on-warning", "-c", str(HERE), "-d", str(folder / DOCTREES), str(ROOT), str(folder)]
    ):
        raise click.ClickException("the book has the problems reported above")
    click.echo(
        f"\nOpen {folder / 'index.html'}. To take your own steps in the explorer, serve the book:\n"
        f"  python3 -m http.server --bind 127.0.0.1 --directory {folder}"
    )


def write_libraries(folder: Path) -> None:
    """Copy MiniSearch into the book, from the cache or else from npm."""
    try:
        tarballs = fetch_tarballs(PINS)
    except Unavailable as error:
        raise click.UsageError(
            f"the book needs {' and '.join(PINS)} for its search, but {error}.\n"
            f"Install npm and connect to the network once, or copy {find_cache()} from a machine that has built the book."
        ) from error
    target = folder / LIBRARIES
    (folder / DOCTREES).mkdir(parents=True, exist_ok=True)
    target.mkdir(parents=True, exist_ok=True)
    for name, (package, path) in LIBRARY_FILES.items():
        with tarfile.open(fileobj=io.BytesIO(tarballs[package])) as archive:
            file = archive.extractfile(f"package/{path}")
            assert file is not None
            (target / name).write_bytes(file.read())


def write_explorer(folder: Path) -> None:
    """Build the static site that the pages embed."""
    from checker.teaching.site_page import build_site

    click.echo("Building the explorer...")
    for warning in build_site(folder):
        click.echo(f"warning: {warning}", err=True)


if __name__ == "__main__":
    main(prog_name="python -m docs.book")
