"""`quorate cluster`: create, operate and test a cluster of real processes."""

from pathlib import Path
from typing import Any, NoReturn

import click

from checker.cli import options, simulate_cluster, torture
from checker.cli.cluster_certify import certify
from checker.cli.cluster_deployment import containerfile, health, unit
from checker.cli.cluster_export import export, make_from
from checker.cli.cluster_members import add, remove, replace
from checker.cli.cluster_specs import request, resolve_service, state
from checker.cli.streams import Command, reports

DEFAULT = "cluster"

folder = click.option(
    "--cluster",
    "folder",
    type=click.Path(file_okay=False, path_type=Path),
    default=DEFAULT,
    envvar="QUORATE_CLUSTER",
    show_default=True,
    show_envvar=True,
    help="The folder of the cluster.",
)
names = click.argument("names", nargs=-1, metavar="[NODE]...")


@click.group("cluster", short_help="Create, operate and test a cluster.")
def command() -> None:
    """Create, operate and test a cluster of nodes that run a protocol on real sockets and disks."""


@command.command("init", cls=Command)
@folder
@click.option(
    "--nodes",
    "count",
    type=click.IntRange(1, 9),
    help="The number of nodes, all on this machine. [default: 3, unless a spec claims only other sizes]",
)
@click.option(
    "--node",
    "node_hosts",
    multiple=True,
    metavar="NAME=HOST",
    help="A node and its host. Repeat for each node.",
)
@click.option(
    "--service",
    default="store",
    show_default=True,
    help="What the nodes run: a built-in service (store, paxos, zab, quorum-register, sequential-store, "
    "timestamp-store, causal-store, crdt-counter, failover, failure-detector, two-phase-bank, three-phase-bank), "
    "or a node protocol as a library id or file.py[:Class].",
)
@options.constants
@click.option(
    "--from", "source", metavar="FILE", help="Import the data in FILE, written by `quorate cluster export`."
)
@click.option(
    "--unchecked", is_flag=True, help="Deploy a spec even if a brief simulation violates a property."
)
@click.pass_context
def init(
    ctx: click.Context,
    folder: Path,
    count: int | None,
    node_hosts: tuple[str, ...],
    service: str,
    constants: tuple[str, ...],
    source: str | None,
    unchecked: bool,
) -> None:
    """Create a cluster, with its certificates and token.

    A spec is first simulated briefly, with that many nodes, a crash and lost messages. Exit code 1: a property is
    violated, and nothing was created.
    """
    from checker.cli.cluster_init import choose_size, read_export, simulate_deployment
    from impl.cluster.creation import check_empty, make
    from impl.services.registry import SERVICES

    if node_hosts and count is not None:
        _refuse_both(count)
    hosts, spec = dict(_parse_node(text) for text in node_hosts), None if service in SERVICES else service
    if len(hosts) < len(node_hosts):
        raise click.UsageError("node names must be unique")
    nodes = [*hosts] or [f"n{number + 1}" for number in range(count or choose_size(spec, constants))]
    records = read_export(source, nodes if hosts or count else None) if spec and source else {}
    nodes = [*records] or nodes
    service, install = resolve_service(service, constants, nodes, folder, records)
    if spec and not unchecked:
        check_empty(folder)
        if report := simulate_deployment(spec, constants, len(nodes)):
            _say(report)
            ctx.exit(1)
    if spec or source is None:
        make(folder, nodes, service, hosts, install)
        _say(
            f"made {folder} with the nodes {', '.join(nodes)}{f', which begin with {source}' if source else ''}"
        )
        return
    summary = make_from(source, folder, nodes, service, hosts)
    _say(f"made {folder} with the nodes {', '.join(nodes)}, which begin with {summary}")


def _refuse_both(count: int) -> NoReturn:
    from checker.lang.errors import CallError
    from checker.library.discovery import on_command_line

    raise CallError(
        "call/contradiction",
        "--nodes and --node cannot be combined",
        why="--nodes creates a number of local nodes, whereas --node names each node and its host.",
        instead="Use either --nodes, or one --node for each node.",
        at=on_command_line(f"--nodes {count}"),
    )


def _parse_node(text: str) -> tuple[str, str]:
    from impl.cluster.settings import check_host, check_name

    name, _, host = text.partition("=")
    try:
        check_name(name)
        check_host(host)
    except ValueError as error:
        raise click.UsageError(f"`{text}` is not a valid node: write NAME=HOST. {error}") from error
    return name, host


@command.command("start", cls=Command)
@folder
@names
@click.option("--foreground", is_flag=True, help="Run one node in this process, and log to standard error.")
def start(folder: Path, names: tuple[str, ...], foreground: bool) -> None:
    """Start all nodes, or the named ones.

    Exit code 1: a node was refused by its peers.
    """
    from impl.cluster import local, settings
    from impl.services.registry import ON_ZAB

    cluster = settings.read(folder)
    nodes = local.select_nodes(cluster, names)
    if foreground:
        if len(nodes) != 1:
            raise click.UsageError("name exactly one node to run in the foreground")
        local.exec_node(folder, nodes[0])
    local.start(folder, cluster, nodes)
    if cluster.service in ON_ZAB:
        from impl.cluster.status import collect_status, leader_in_time, majority_warning

        if not majority_warning(collect_status(folder)):
            leader_in_time(folder)
    refused = local.refusals(folder, nodes)
    if running := [name for name in nodes if name not in refused]:
        _say(f"{', '.join(running)}: running")
    for name, why in refused.items():
        click.echo(f"{name}: was refused, since it {why}", err=True)
    click.get_current_context().exit(1 if refused else 0)


@command.command("stop", cls=Command)
@folder
@names
@click.option("--kill", is_flag=True, help="Simulate a crash with SIGKILL.")
def stop(folder: Path, names: tuple[str, ...], kill: bool) -> None:
    """Stop all nodes, or the named ones."""
    from impl.cluster import local, settings

    nodes = local.select_nodes(settings.read(folder), names)
    if kill and not names:
        raise click.UsageError("--kill requires the names of the nodes to kill")
    ran = [name for name in nodes if local.running(folder, name) is not None]
    if kill:
        for name in nodes:
            local.kill(folder, name)
    else:
        local.stop(folder, nodes)
    if ran:
        _say(f"{', '.join(ran)}: stopped")
    if absent := [name for name in nodes if name not in ran]:
        _say(f"{', '.join(absent)}: not running on this machine")


@command.command("leader", cls=Command)
@folder
@click.pass_context
def leader(ctx: click.Context, folder: Path) -> None:
    """Wait for a store's leader and print its name."""
    from checker.cli.store_responses import require_service
    from impl.cluster import settings
    from impl.cluster.status import leader_in_time
    from impl.services.registry import ON_ZAB

    require_service(settings.read(folder).service, "store", *ON_ZAB)
    if name := leader_in_time(folder):
        _say(name)
        return
    click.echo("there is no leader: start a majority of the nodes", err=True)
    ctx.exit(3)


@command.command("status", cls=Command)
@folder
@click.option("--watch", is_flag=True, help="Refresh every second, until Ctrl-C.")
@options.plain_form
@click.pass_context
def status(ctx: click.Context, /, folder: Path, watch: bool, form: str) -> None:
    """Show each node's role, term, log and latency.

    Exit code 0: all nodes take part. 3: only a majority answers, or a node is refused. 1: no majority answers.
    """
    import json
    import time

    from impl.cluster.client import SILENT
    from impl.cluster.local import explain_failures
    from impl.cluster.status import collect_status, is_degraded, majority_warning, split_problems

    while True:
        rows = collect_status(folder)
        if watch:
            click.clear()
        table, problems = split_problems(rows)
        problems += explain_failures(folder, [row["node"] for row in rows if row["role"] == SILENT])
        warning = majority_warning(rows)
        _say(
            json.dumps(rows, indent=2)
            if form == "json"
            else "\n".join([_format_table(table), *problems, *warning])
        )
        if not watch:
            ctx.exit(1 if warning else 3 if is_degraded(rows) else 0)
        time.sleep(1)


def _format_table(rows: list[dict[str, Any]]) -> str:
    """Format a table with a row for each node and a column for each status field."""
    columns = [*dict.fromkeys(name for row in rows for name in row)]
    cells = [columns, *([_format_cell(row.get(name)) for name in columns] for row in rows)]
    widths = [max(len(line[column]) for line in cells) for column in range(len(columns))]
    return "\n".join(
        "  ".join(text.ljust(width) for text, width in zip(line, widths, strict=True)).rstrip()
        for line in cells
    )


def _format_cell(value: Any) -> str:
    """Format a table cell, using a hyphen for a missing value."""
    if value is None or value == []:
        return "-"
    return ", ".join(value) if isinstance(value, list) else str(value)


def _say(text: str) -> None:
    click.echo(text, file=reports())


command.add_command(folder(request))
command.add_command(folder(names(state)))
command.add_command(folder(export))
command.add_command(folder(names(certify)))
command.add_command(folder(unit))
command.add_command(containerfile)
command.add_command(folder(names(health)))
command.add_command(folder(add))
command.add_command(folder(remove))
command.add_command(folder(replace))
command.add_command(simulate_cluster.command, "simulate")
command.add_command(torture.command)
