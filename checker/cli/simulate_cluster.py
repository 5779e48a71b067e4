"""`quorate cluster simulate`: many runs of a cluster under faults, in simulated time.

Each run is judged twice: the journals of the nodes by their protocol, and the answers to the clients by their consistency model.
"""

from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING, Any

import click

from checker.cli import options
from checker.cli.client_histories import violation_seen
from checker.cli.streams import Command, reports

if TYPE_CHECKING:
    from collections.abc import Callable

    from impl.simulation.faults import Faults
    from impl.simulation.schedules import Run, Subject

SHOWN = 14
"""The number of events that the report of a failed run shows."""


@click.command("sim", cls=Command, short_help="Run a cluster many times under faults, in simulated time.")
@click.argument("subject", default="store")
@click.option("--runs", type=options.POSITIVE, default=1000, show_default=True, help="The number of runs.")
@click.option(
    "--seed",
    type=int,
    default=0,
    show_default=True,
    help="The seed of the first run. Each further run takes the next number.",
)
@click.option(
    "--jobs", type=options.POSITIVE, help="The number of processes. [default: the number of processors]"
)
@click.option(
    "--seconds",
    type=options.POSITIVE_REAL,
    default=4.0,
    show_default=True,
    help="The simulated time of a run.",
)
@click.option("--lossy", type=options.Finite(0, 1), help="The maximum share of lost messages, from 0 to 1.")
@click.option(
    "--duplicating",
    type=options.Finite(0, 1),
    help="The maximum share of messages that arrive twice, from 0 to 1.",
)
@click.option("--fifo", is_flag=True, default=None, help="Deliver messages between two nodes in order.")
@click.option("--crashes", type=click.IntRange(0), help="The maximum number of crashes in a run.")
@click.option("--pauses", type=click.IntRange(0), help="The maximum number of pauses of nodes in a run.")
@click.option("--partitions", type=click.IntRange(0), help="The maximum number of partitions in a run.")
@click.option(
    "--lost-disks", type=click.IntRange(0), help="How many nodes lose their disks in a run, and come back."
)
@click.option(
    "--drift", type=options.Finite(0, 0.9), help="The maximum error of the clocks' speed, as a share."
)
@click.pass_context
def command(
    ctx: click.Context, /, subject: str, runs: int, seed: int, jobs: int | None, seconds: float, **faults: Any
) -> None:
    """Run SUBJECT in simulated time.  SUBJECT is a service (`store`, `causal-store`, `failover`, `two-phase-bank`,
    `three-phase-bank`), or any spec of nodes that `quorate list` shows.

    For a service, the command checks the steps of the nodes and the answers that clients get.  For a spec, it checks that the nodes
    follow the spec.  The nodes of a broken variant must follow the correct spec.  `quorate check` checks the properties of a spec.

    The seed determines a run completely.  Some runs leave out one kind of fault, because one fault may hide the effect of
    another.  The command reduces the first failed run to a small one, and shows it.

    Exit code 0: no run failed.  1: a run failed.  3: clients got too few answers for a verdict.
    """
    from functools import partial

    from attrs import evolve

    from checker.surveys.processes import side_by_side
    from impl.simulation.faults import Faults
    from impl.simulation.subjects import SUBJECTS

    chosen = evolve(Faults(), **{name: value for name, value in faults.items() if value is not None})
    judge(subject)  # raises an error for an unknown subject before any process starts
    began, steps, done, served = time.monotonic(), 0, 0, 0
    parts = [range(first, min(first + PART, seed + runs)) for first in range(seed, seed + runs, PART)]
    together = min(jobs or os.cpu_count() or 1, len(parts))
    for part, (taken, finished, failed) in zip(
        parts, side_by_side(partial(some_runs, subject, chosen, seconds), parts, together), strict=False
    ):
        if failed is not None:
            click.echo(_failure(subject, chosen, failed, seconds), file=reports())
            ctx.exit(1)
        steps, done, served = steps + taken, done + len(part), served + finished
    spent = time.monotonic() - began
    verdict = "no violation" if subject in SUBJECTS else "all nodes kept to the protocol"
    click.echo(
        f"{subject}: {done:,} schedules from seed {seed}, {steps:,} steps: {verdict}; {spent:.1f} s",
        file=reports(),
    )
    if subject not in SUBJECTS:
        click.echo(
            f"this does not check the properties of the protocol: `quorate check {subject}` does",
            file=reports(),
        )
    if subject in SUBJECTS and not served:
        click.echo("no run answered all requests of its clients, so this result says little", file=reports())
        ctx.exit(3)


PART = 50
"""The number of runs after which a process returns its counts."""


def some_runs(
    subject: str, faults: Faults, seconds: float, seeds: range, stopped: Callable[[], bool]
) -> tuple[int, int, int | None]:
    """Run some schedules: the number of steps, the number of runs that answered all requests, and the first seed that failed."""
    from impl.simulation.schedules import play, schedule

    of, wrong = judge(subject)
    steps = finished = 0
    for seed in seeds:
        if stopped():
            break
        run = play(of, schedule(of, seed, faults, seconds))
        steps += sum(map(len, run.notes.logs.values()))
        finished += run.finished
        if wrong(run) is not None:
            return steps, finished, seed
    return steps, finished, None


def judge(name: str) -> tuple[Subject, Callable[[Run], str | None]]:
    """The subject of a name, and a function that gives the violation of a run, or None."""
    from checker.traces.nodes import Unexplained, validate

    subject, right, model = _subject(name)

    def wrong(run: Run) -> str | None:
        if run.failed is not None:
            return run.failed
        found = validate(right, run.notes.logs)
        return found.why if isinstance(found, Unexplained) else violation_seen(run.history, model)

    return subject, wrong


def _subject(name: str) -> tuple[Subject, Any, str]:
    """The subject of a name, the protocol of its nodes, and the consistency model of its clients."""
    from impl.simulation.subjects import SUBJECTS, WITHOUT_USERS, served

    if name in SUBJECTS:
        service = served(name)
        return service, service.protocol, service.model
    from checker.lang import NodeProtocol
    from checker.lang.errors import CallError, suggestion
    from checker.lang.hints import type_arguments
    from checker.library.finding import find, library, variant_of
    from impl.simulation.protocols import Bared, as_large, roomy

    if name in WITHOUT_USERS:
        raise CallError(
            "sim/no-users",
            f"the service `{name}` has no clients to simulate",
            why="Its nodes answer no requests, so there is no history to judge.",
            instead=f"Take the protocol of its nodes: quorate cluster simulate {WITHOUT_USERS[name]}",
        )
    try:
        cls = find(name)
    except CallError as error:
        if error.problem.code != "call/unknown-spec":
            raise
        protocols = [one.id for one in library()[0] if issubclass(one.cls, NodeProtocol) and not one.broken]
        raise CallError(
            "call/unknown-spec",
            f"there is no service and no spec `{name}`",
            why="`quorate cluster simulate` runs a service, or a spec of nodes, also a broken variant. `quorate list` shows the specs.",
            instead=suggestion(name, [*SUBJECTS, *protocols]),
            at=error.problem.at,
        ) from error
    if not issubclass(cls, NodeProtocol):
        raise CallError(
            "sim/no-nodes",
            f"`{name}` is a model of a whole system, without nodes that can run alone",
            instead=f"Take a service ({', '.join(SUBJECTS)}), or a spec whose class derives from a NodeProtocol, like raft.",
        )
    protocol = roomy(cls)
    original = variant_of(cls) or cls
    if type_arguments(original, NodeProtocol) != type_arguments(cls, NodeProtocol):
        original = cls  # which extends a protocol, and so does more
    return Bared(protocol), as_large(original, protocol), "linearizable"


def _options(faults: Faults) -> str:
    """The options that make these faults."""
    from attrs import fields

    usual = type(faults)()
    names = [
        one.name for one in fields(type(faults)) if getattr(faults, one.name) != getattr(usual, one.name)
    ]
    return "".join(
        f" --{name.replace('_', '-')}" + ("" if name == "fifo" else f" {getattr(faults, name):g}")
        for name in names
    )


def _failure(subject: str, faults: Faults, seed: int, seconds: float) -> str:
    """The report of a failed run, which is first reduced to a small one."""
    from checker.lang.errors import counted
    from impl.simulation.schedules import TRIES, play, schedule, smallest

    of, wrong = judge(subject)
    first = schedule(of, seed, faults, seconds)
    small, least = smallest(first, lambda other: wrong(play(of, other)) is not None)
    extent = "as far as possible" if least else f"in {TRIES} attempts"
    events = [f"  {event}" for event in (*small.strikes, *small.work)]
    return "\n".join(
        [
            f"{subject}: seed {seed} failed: {wrong(play(of, small))}",
            f"the run, reduced {extent}: {counted(len(small.strikes), 'fault')}, {counted(len(small.work), 'request')}",
            *events[:SHOWN],
            *([f"  and {len(events) - SHOWN} more"] if len(events) > SHOWN else []),
            f"to repeat the run: quorate cluster simulate {subject} --seed {seed} --runs 1 --seconds {seconds:g}{_options(faults)}",
        ]
    )
