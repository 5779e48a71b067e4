"""`quorate cluster export` and `quorate cluster init --from`: back up keys and counters to a file, and restore
them into a new store.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from typing import IO, Any

import click

from checker.cli.streams import Command, reports

NOUNS = {"entries": "key", "counters": "counter", "locks": "lock", "sessions": "session"}
"""The singular noun for the items of each table."""


@click.command("export", cls=Command)
@click.argument("file")
@click.option("--force", is_flag=True, help="Replace FILE if it exists.")
@click.option(
    "--from-folder",
    "folders",
    type=click.Path(path_type=Path),
    multiple=True,
    metavar="DIR/NODE",
    help="Read a stopped node's folder, for example after losing the majority. Repeat for each surviving node.",
)
def export(file: str, force: bool, folders: tuple[Path, ...], folder: Path) -> None:
    """Write the data of a cluster to FILE.

    The file has every acknowledged write. For a `store` it is a consistent snapshot, with locks and sessions.
    `quorate cluster init --from FILE` restores it into a new `store`. With - as FILE, it goes to standard output.

    For a spec, the file has the durable state of every node, and `init --service SPEC --from FILE` restores that.
    """
    from checker.cli.report_files import STANDARD_OUTPUT
    from impl.services.store.export_file import check_new, export_to

    if file in STANDARD_OUTPUT:
        stream: Any = reports()
        write(stream.buffer, folder, folders)
        return
    check_new(Path(file), force=force)
    with export_to(Path(file)) as out:
        summary = write(out, folder, folders)
    click.echo(f"wrote {file}: {summary}", file=reports())


def write(out: IO[bytes], folder: Path, folders: Sequence[Path]) -> str:
    """Write the state of a running store, or of stopped nodes. Returns a summary of the contents."""
    header = _write_stopped(out, folders) if folders else _write_running(out, folder)
    if "nodes" in header:
        return f"the state of {', '.join(header['nodes'])}"
    summary = format_contents(header["counts"])
    if header["service"] == "store":
        summary += f", up to revision {header['state'].get('revision', 0)}"
    return summary


def _write_running(out: IO[bytes], folder: Path) -> Mapping[str, Any]:
    """Export a running cluster. Exits with code 3 if it does not answer."""
    from impl.cluster import settings
    from impl.cluster.client import Client, Unanswered
    from impl.cluster.node_config import identity_of
    from impl.services.generic.export import fetch_merged
    from impl.services.generic.spec_export import fetch_records
    from impl.services.registry import SPEC
    from impl.services.store.export_client import fetch

    service = settings.read(folder).service
    try:
        if service == SPEC:
            return _write_nodes(out, fetch_records(folder))
        if service != "store":
            return _write_state(
                out, fetch_merged(folder), {"service": service, "cluster": identity_of(folder)}
            )
        with Client(folder) as client, progress("export") as show:
            return fetch(client, out, show)
    except Unanswered as error:
        lost = "a majority is" if service == "store" else "nodes are"
        advice = (
            "Run the same command again once the cluster can serve it."
            if error.has_majority
            else f"If {lost} permanently lost, stop the remaining nodes and read their folders: "
            f"add `--from-folder {folder}`."
        )
        click.echo(f"{error}\nNothing was exported. {advice}", err=True)
        click.get_current_context().exit(3)


def _write_stopped(out: IO[bytes], folders: Sequence[Path]) -> Mapping[str, Any]:
    """Export the data of stopped nodes, and warn about writes that may be missing."""
    from impl.services.stopped_nodes import find_node_folders, read_stopped, read_stopped_spec

    folders = [node for each in folders for node in find_node_folders(each)]
    if nodes := read_stopped_spec(folders):
        return _write_nodes(out, nodes)
    recovered = read_stopped(folders)
    header = _write_state(out, recovered.state, recovered.about)
    for line in recovered.caveats:
        click.echo(line, err=True)
    return header


def _write_nodes(out: IO[bytes], nodes: Mapping[str, Any]) -> Mapping[str, Any]:
    """Write the records of a spec's nodes."""
    from impl.services.generic.spec_export import write_records

    write_records(out, nodes)
    if missing := [name for name, records in nodes.items() if records is None]:
        click.echo(f"the export lacks {', '.join(missing)}, so it can be read but not restored", err=True)
    return {"nodes": [name for name in nodes if name not in missing]}


def _write_state(out: IO[bytes], state: Any, about: Mapping[str, str]) -> Mapping[str, Any]:
    """Write an export, and return its header."""
    from impl.services.store.export_file import ProgressStream, copy
    from impl.services.store.export_lines import build_header, lines

    header = build_header(state, about)
    with progress("export") as show:
        copy(ProgressStream(lines(state, header), show), out)
    return header


def format_contents(counts: Mapping[str, int]) -> str:
    """Summarise a store's contents as the number of items in each table."""
    from checker.lang.errors import counted

    parts = [counted(counts[table], word) for table, word in NOUNS.items() if counts.get(table)]
    return ", ".join(parts) or "no keys"


def make_from(source: str, folder: Path, nodes: Sequence[str], service: str, hosts: Mapping[str, str]) -> str:
    """Create a cluster from an export file. Returns a summary of the imported data."""
    from impl.cluster.creation import check_empty, make
    from impl.services.store.export_file import read
    from impl.services.store.export_lines import counts_of
    from impl.services.store.first_snapshot import seed_nodes, skip_revisions

    check_importing(service)
    check_empty(folder)  # before a large file is read
    with progress("read") as show:
        state = skip_revisions(read(source, show).state)
    with progress("write") as show:
        make(folder, nodes, service, hosts, lambda cluster: seed_nodes(folder, cluster, state, show))
    return f"{format_contents(counts_of(state))}; the next write has revision {state.revision + 1}"


def check_importing(service: str) -> None:
    """Raise `CallError` unless the service supports import."""
    from checker.lang.errors import CallError
    from checker.library.discovery import on_command_line

    if service != "store":
        raise CallError(
            "call/contradiction",
            f"`{service}` cannot be initialised from an export",
            why="The keys and counters of an export can be restored only into a `store`.",
            instead="Leave --service out.",
            at=on_command_line(f"--service {service}"),
        )


def progress(label: str) -> AbstractContextManager[Callable[[float], None]]:
    """Show the percentage done of a long operation."""
    from checker.cli.watch import showing

    return showing(lambda fraction: f"{label}: {fraction:.0%}")
