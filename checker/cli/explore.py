"""`quorate explore`: take the steps of a protocol on a page in the browser."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from checker.cli import options
from checker.cli.streams import Command, write_report

if TYPE_CHECKING:
    from checker.browser.explorer import Explorer

PORT = 8410
"""Where the page is if nothing else is said, so that links stay good; if another program is there, any free port."""


@click.command("explore", cls=Command, short_help="Take the steps of a spec yourself, in the browser.")
@click.argument("spec", required=False)
@options.constants
@options.option_with_alias(
    "--load-trace",
    "trace_file",
    alias="--trace",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Open the trace that `quorate check --save-trace FILE` wrote.",
)
@click.option(
    "--property",
    "name",
    metavar="NAME",
    help="Begin with a run from a check: one that violates this property, or reaches this `sometimes`.",
)
@click.option(
    "--save",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Write the run to FILE as one page that needs no Quorate, and end.",
)
@click.option(
    "--site",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="Write the explorer of the whole library to DIR as a web site that needs no Quorate, and end.",
)
@click.option(
    "--pyodide",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="A copy of Pyodide, Python for browsers, which the site needs.",
)
@click.option(
    "--port", type=click.IntRange(0, 65535), metavar="N", help=f"Listen on port N. [default: {PORT}]"
)
@click.option("--no-open", is_flag=True, help="Do not open a browser.")
def command(**given: Any) -> None:
    """Show SPEC as a page on which you take its steps: messages, timers, requests, crashes.

    Lights show which properties hold, and why. The page is on this machine alone, and needs no network. Ctrl-C ends it.
    """
    run(**given)


def run(
    *,
    spec: str | None,
    constants: tuple[str, ...],
    trace_file: str | None,
    name: str | None,
    save: str | None,
    site: Path | None,
    pyodide: Path | None,
    port: int | None,
    no_open: bool,
) -> None:
    """Serve the explorer until somebody ends it, or write a page."""
    from checker.browser.explorer import Explorer
    from checker.library.finding import find

    if site is not None:
        _write_site(spec, site, pyodide)
        return
    if spec is None:
        raise click.UsageError("Missing argument 'SPEC'.")
    explorer = Explorer(spec, find(spec), constants)
    link = _beginning(explorer, trace_file, name)
    explorer.look({"run": link})  # a mistake in the spec belongs in the terminal
    if save is not None:
        _save(explorer, link, save)
    else:
        _serve(explorer, f"#at=0&run={link}" if link else "", port, no_open)


def _write_site(spec: str | None, folder: Path, pyodide: Path | None) -> None:
    from checker.browser.site import write_site
    from checker.exercises.site_page import files_of_course

    if spec is not None:
        raise click.UsageError("--site writes all protocols of the library: leave out SPEC.")
    write_site(folder, pyodide, files_of_course)
    click.echo(
        f"The site is in {folder}. Copy it to any web server, or look at it here:\n"
        f"  python3 -m http.server --bind 127.0.0.1 --directory {folder}"
    )


def _beginning(explorer: Explorer, trace_file: str | None, name: str | None) -> str:
    """The link of the run that the options ask for."""
    from checker.cli.replay import read_file

    if trace_file is not None:
        return explorer.link_of_file(read_file(trace_file, name))
    return "" if name is None else explorer.link_of_property(name)


def _save(explorer: Explorer, link: str, save: str) -> None:
    from checker.browser.saved import saved_page
    from checker.cli.report_files import write_file

    write_file(save, saved_page(explorer, link))


def _serve(explorer: Explorer, link: str, port: int | None, no_open: bool) -> None:
    import webbrowser

    from checker.browser.server import server

    listener = _listening(port)
    address = f"http://localhost:{listener.getsockname()[1]}/{link}"
    try:
        write_report(f"{explorer.name} is at {address}\nCtrl-C ends the command.\n", colour=False)
        if not no_open:
            webbrowser.open(address)
        server(explorer, listener).run(sockets=[listener])
    except KeyboardInterrupt:
        pass  # which is how it ends
    finally:
        explorer.end()


def _listening(port: int | None) -> Any:
    """A socket at the port, or at any free one where nobody has asked for this one."""
    from checker.browser.server import listening
    from checker.lang.errors import CallError

    try:
        return listening(PORT if port is None else port)
    except OSError as error:
        if port is None:
            return listening(0)
        raise CallError(
            "explore/port",
            f"port {port} cannot be used: {error.strerror}",
            instead="Name another port, or leave out `--port`.",
        ) from error
