"""`quorate cluster unit`, `containerfile` and `health`: nodes under systemd and in containers."""

from __future__ import annotations

from pathlib import Path

import click

from checker.cli.streams import Command, reports


@click.command("unit", cls=Command)
@click.argument("name", metavar="NODE")
def unit(folder: Path, name: str) -> None:
    """Print a unit with which systemd runs a node of this machine."""
    from impl.cluster import deployment, files, local, settings

    cluster = settings.read(folder)
    local.chosen(cluster, [name])
    files.check(folder, cluster, name)
    click.echo(deployment.unit(folder, name), nl=False, file=reports())


@click.command("containerfile", cls=Command)
def containerfile() -> None:
    """Print a recipe for a container image that runs any node."""
    from impl.cluster.deployment import CONTAINERFILE

    click.echo(CONTAINERFILE, nl=False, file=reports())


@click.command("health", cls=Command)
@click.option(
    "--live", is_flag=True, help="Only whether they run: what a program asks that starts them again."
)
@click.pass_context
def health(ctx: click.Context, /, folder: Path, names: tuple[str, ...], live: bool) -> None:
    """Say whether nodes can answer clients: those that are named, or those that run on this machine.

    Exit code 0: all can; 1: one cannot, or none runs here.
    """
    from impl.cluster import local, settings
    from impl.cluster.client import Client
    from impl.http.health import LIVE, READY

    cluster = settings.read(folder)
    nodes = local.chosen(cluster, names)
    if not names:
        nodes = [name for name in nodes if local.running(folder, name) is not None]
    with Client(folder) as client:
        found = {name: client.health(name, LIVE if live else READY) for name in nodes}
    for name, said in found.items():
        click.echo(f"{name}: {said}", file=reports())
    if not found:
        click.echo("no node of this cluster runs on this machine", err=True)
    ctx.exit(0 if found and {*found.values()} == {"ok"} else 1)
