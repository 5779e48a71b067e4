"""`quorate explore`: step through a protocol interactively in the browser."""

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from checker.cli import options
from checker.cli.streams import Command, write_report

if TYPE_CHECKING:
    from checker.explorer.explorer import Explorer
    from checker.tools.test.player import Player

PORT = 8410
"""The default port, fixed so that saved links keep working. If it is in use, any free port is taken."""


@click.command("explore", cls=Command, short_help="Step through a spec in the browser.")
@click.argument("spec", required=False)
@options.constants
@click.option(
    "--load-trace",
    "trace_file",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Open the trace that `quorate check --save-trace FILE` wrote.",
)
@click.option(
    "--property",
    "name",
    metavar="NAME",
    help="Check this property and open its counterexample, or its witness if it is a `sometimes`.",
)
@click.option(
    "--save",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Write the trace to FILE as a standalone HTML page, and exit.",
)
@click.option(
    "--site",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="Write the explorer for the whole library to DIR as a static web site, and exit.",
)
@click.option(
    "--pyodide",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="With --site: an unpacked copy of Pyodide, which runs Python in the browser. [default: from npm]",
)
@click.option(
    "--include",
    "includes",
    type=click.Path(exists=True, path_type=Path),
    multiple=True,
    metavar="PATH",
    help="With --site: add your own spec, exercise, or folder of exercises. May be repeated.",
)
@click.option(
    "--port", type=click.IntRange(0, 65535), metavar="N", help=f"Listen on port N. [default: {PORT}]"
)
@click.option("--no-open", is_flag=True, help="Do not open a browser.")
def command(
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
    includes: tuple[Path, ...],
) -> None:
    """Open SPEC in the browser and choose its steps yourself: messages, timers, requests and crashes.

    Without SPEC, open the list of the library's protocols.
    Indicators show which properties hold, and why. The page is served only to this machine and works offline.
    Press Ctrl-C to stop.
    """
    if site is not None:
        if constants:
            click.echo("warning: --site ignores -c; each page starts with its spec's defaults", err=True)
        _write_site(spec, site, pyodide, includes)
        return
    if includes:
        raise click.UsageError("--include needs --site DIR.")
    if spec is None:
        if constants or trace_file or name or save:
            raise click.UsageError(
                "Missing argument 'SPEC', which -c, --load-trace, --property and --save need."
            )
        serve(None, "", port, no_open)
        return
    explorer, link = _open_explorer(spec, constants, trace_file, name)
    explorer.look({"run": link})  # report errors in the spec in the terminal, not on the page
    if save is not None:
        save_page(explorer, link, save)
    else:
        serve(explorer, f"#at=0&run={link}" if link else "", port, no_open)


def _write_site(spec: str | None, folder: Path, pyodide: Path | None, includes: tuple[Path, ...]) -> None:
    from checker.teaching.site_page import build_site

    if spec is not None:
        raise click.UsageError(
            "--site takes no SPEC: it writes the whole library. Add yours with --include FILE."
        )
    click.echo("Building the site...", err=True)
    for warning in build_site(folder, pyodide, includes):
        click.echo(f"warning: {warning}", err=True)
    click.echo(
        f"The site is in {folder}. Copy it to any web server, or preview it with:\n"
        f"  python3 -m http.server --bind 127.0.0.1 --directory {folder}"
    )


def _open_explorer(
    spec: str, constants: tuple[str, ...], trace_file: str | None, name: str | None
) -> tuple[Explorer, str]:
    """Return the explorer, and the link to the trace that --load-trace or --property selects, or "" for none."""
    from checker.cli.replay import list_steps_if_orphaned
    from checker.explorer.explorer import Explorer
    from checker.library.discovery import find
    from checker.tools.replay.trace_files import read_trace_file

    if trace_file is None:
        explorer = Explorer(spec, find(spec), constants)
        return explorer, "" if name is None else explorer.link_of_property(name)
    recorded = read_trace_file(trace_file, name)
    with list_steps_if_orphaned(spec, recorded):
        explorer = Explorer(spec, find(spec), constants)
        return explorer, explorer.link_of_file(recorded)


def show_real_nodes(player: Player | None, page: str | None, *, is_served: bool) -> None:
    """Write the counterexample of an implementation or a lab as a page, or serve it, or both."""
    from checker.explorer.implementations import open_explorer

    if player is None:
        click.echo("no counterexample, so there is nothing to explore", err=True)
        return
    explorer, link = open_explorer(player)
    if page is not None:
        save_page(explorer, link, page)
    if is_served:
        serve(explorer, f"#at=0&run={link}", port=None, no_open=False)


def save_page(explorer: Explorer, link: str, save: str) -> None:
    """Write the trace of a link as a standalone HTML page."""
    from checker.cli.report_files import write_file
    from checker.explorer.saved import render_saved_page

    write_file(save, render_saved_page(explorer, link, lambda text: click.echo(f"warning: {text}", err=True)))


def serve(explorer: Explorer | None, link: str, port: int | None, no_open: bool) -> None:
    """Serve the explorer, or else the start page, until Ctrl-C. `link` is the fragment of the address to open."""
    import webbrowser

    from checker.explorer.server import server

    listener = _open_listener(port)
    address = f"http://localhost:{listener.getsockname()[1]}/{link}"
    try:
        title = "The explorer" if explorer is None else explorer.name
        write_report(f"{title} is at {address}\nPress Ctrl-C to stop.\n", colour=False)
        if not no_open:
            webbrowser.open(address)
        server(explorer, listener).run(sockets=[listener])
    except KeyboardInterrupt:
        pass  # the normal way to stop
    finally:
        if explorer is not None:
            explorer.end()


def _open_listener(port: int | None) -> Any:
    """Open a listening socket. Without an explicit port, fall back to any free one if PORT is in use."""
    from checker.explorer.server import open_listener
    from checker.lang.errors import CallError

    try:
        return open_listener(PORT if port is None else port)
    except OSError as error:
        if port is None:
            return open_listener(0)
        raise CallError(
            "explore/port",
            f"port {port} cannot be used: {error.strerror}",
            instead="Choose another port, or omit `--port`.",
        ) from error
