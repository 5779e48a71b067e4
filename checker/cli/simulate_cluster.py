"""`quorate cluster simulate`: deterministic simulation of a cluster under faults.

Each run is checked twice: the nodes' journals against the protocol, and the client history against the
consistency model.
"""

from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING, Any

import click

from checker.cli import options
from checker.cli.client_histories import exit_with_verdict, find_violation
from checker.cli.streams import Command, reports

if TYPE_CHECKING:
    from collections.abc import Callable

    from impl.simulation.faults import Faults
    from impl.simulation.schedules import Run, Subject

SHOWN = 14
"""The number of events that the report of a failed run shows."""


@click.command("sim", cls=Command, short_help="Test a cluster under faults, in simulated time.")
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
@click.option(
    "--lossy", type=options.Finite(0, 1), help="The maximum fraction of lost messages, from 0 to 1."
)
@click.option(
    "--duplicating",
    type=options.Finite(0, 1),
    help="The maximum fraction of duplicated messages, from 0 to 1.",
)
@click.option("--fifo", is_flag=True, default=None, help="Deliver messages between two nodes in order.")
@click.option("--crashes", type=click.IntRange(0), help="The maximum number of crashes in a run.")
@click.option("--pauses", type=click.IntRange(0), help="The maximum number of node pauses in a run.")
@click.option("--partitions", type=click.IntRange(0), help="The maximum number of partitions in a run.")
@click.option(
    "--lost-disks",
    type=click.IntRange(0),
    help="The number of nodes that lose their disks and rejoin in a run.",
)
@click.option("--drift", type=options.Finite(0, 0.9), help="The maximum clock drift, as a fraction.")
@click.pass_context
def command(
    ctx: click.Context, /, subject: str, runs: int, seed: int, jobs: int | None, seconds: float, **faults: Any
) -> None:
    """Test a cluster under faults, in simulated time.

    SUBJECT is a service (`store`, `causal-store`, `failover`, `two-phase-bank`, `three-phase-bank`), or any
    node spec in `quorate list`.

    For a service, the command checks the nodes' steps and the client history. For a spec, it checks that the
    nodes follow the spec, or for a broken variant the correct spec. Use `quorate check` to check a spec's
    properties.

    The seed determines a run completely. Some runs omit a type of fault, because one fault can mask another.
    The first failing run is shrunk and shown.

    The last line is the verdict. Exit code 0 (PASS): no run failed. 1 (FAIL): a run failed. 3 (INCONCLUSIVE):
    no run completed all its operations.
    """
    from functools import partial

    from attrs import evolve

    from checker.lang.errors import counted
    from checker.surveys.processes import side_by_side
    from impl.simulation.faults import Faults
    from impl.simulation.services import ServiceSubject

    chosen = evolve(Faults(), **{name: value for name, value in faults.items() if value is not None})
    target, _ = load_checked_subject(
        subject
    )  # raises an error for an unknown subject before any process starts
    began, steps, operations, served = time.monotonic(), 0, 0, 0
    batches = [
        range(first, min(first + BATCH_SIZE, seed + runs)) for first in range(seed, seed + runs, BATCH_SIZE)
    ]
    workers = min(jobs or os.cpu_count() or 1, len(batches))
    done = 0
    for batch, (taken, completed, finished, failed) in zip(
        batches, side_by_side(partial(run_batch, subject, chosen, seconds), batches, workers), strict=False
    ):
        if failed is not None:
            click.echo(_format_failure(subject, chosen, failed, seconds), file=reports())
            tried = counted(failed - seed + 1, "schedule")
            exit_with_verdict(ctx, 1, f"{tried}, violation with seed {failed}")
        steps, operations = steps + taken, operations + completed
        done, served = done + len(batch), served + finished
    spent = time.monotonic() - began
    schedules = counted(done, "schedule")
    click.echo(f"{subject}: {schedules} from seed {seed}, {steps:,} steps; {spent:.1f} s", file=reports())
    if not isinstance(target, ServiceSubject):
        click.echo(
            f"this does not check the properties of the protocol: `quorate check {subject}` does",
            file=reports(),
        )
        exit_with_verdict(ctx, 0, f"{schedules}, {counted(steps, 'step')}, all nodes followed the protocol")
    evidence = f"{schedules}, {counted(operations, 'operation')}"
    if not served:
        exit_with_verdict(ctx, 3, f"{evidence}, but no run answered all requests of its clients")
    exit_with_verdict(ctx, 0, f"{evidence}, {target.model}")


BATCH_SIZE = 50
"""Number of runs in each batch that is given to a worker process."""


def run_batch(
    subject: str, faults: Faults, seconds: float, seeds: range, stopped: Callable[[], bool]
) -> tuple[int, int, int, int | None]:
    """Run a batch of seeds. Returns the numbers of steps, completed operations and finished runs, and the first failing seed."""
    from impl.services.store.histories import WATCH
    from impl.simulation.schedules import play, schedule

    of, wrong = load_checked_subject(subject)
    steps = operations = finished = 0
    for seed in seeds:
        if stopped():
            break
        run = play(of, schedule(of, seed, faults, seconds))
        steps += sum(map(len, run.notes.logs.values()))
        operations += sum(event["type"] == "ok" and event["f"] != WATCH for event in run.history)
        finished += run.finished
        if wrong(run) is not None:
            return steps, operations, finished, seed
    return steps, operations, finished, None


def load_checked_subject(name: str) -> tuple[Subject, Callable[[Run], str | None]]:
    """Load a service or spec for simulation, together with a function that checks a run.

    The function returns a description of the violation, or None.
    """
    from checker.traces.nodes import Unexplained, validate

    subject, protocol, model = _subject(name)

    def wrong(run: Run) -> str | None:
        if run.failed is not None:
            return run.failed
        result = validate(protocol, run.notes.logs)
        return result.why if isinstance(result, Unexplained) else find_violation(run.history, model)

    return subject, wrong


def _subject(name: str) -> tuple[Subject, Any, str]:
    """Return the named service or spec to simulate, the protocol that its nodes must follow, and its
    consistency model.
    """
    from impl.simulation.subjects import SUBJECTS, WITHOUT_CLIENTS, load_subject

    if name in SUBJECTS:
        service = load_subject(name)
        return service, service.protocol, service.model
    from checker.lang import NodeProtocol
    from checker.lang.errors import CallError, suggestion
    from checker.lang.hints import type_arguments
    from checker.library.discovery import find, library, variant_of
    from impl.simulation.protocols import ProtocolSubject, with_constants_of, with_large_bounds

    if name in WITHOUT_CLIENTS:
        raise CallError(
            "sim/no-users",
            f"the service `{name}` has no clients to simulate",
            why="Its nodes answer no requests, so there is no history to check.",
            instead=f"Simulate the protocol of its nodes instead: quorate cluster simulate {WITHOUT_CLIENTS[name]}",
        )
    try:
        cls = find(name)
    except CallError as error:
        if error.problem.code != "call/unknown-spec":
            raise
        protocols = [
            entry.id for entry in library()[0] if issubclass(entry.cls, NodeProtocol) and not entry.broken
        ]
        raise CallError(
            "call/unknown-spec",
            f"there is no service and no spec `{name}`",
            why="`quorate cluster simulate` runs a service, or a node spec, including broken variants. `quorate list` shows the specs.",
            instead=suggestion(name, [*SUBJECTS, *protocols]),
            at=error.problem.at,
        ) from error
    if not issubclass(cls, NodeProtocol):
        raise CallError(
            "sim/no-nodes",
            f"`{name}` is a model of a whole system, not of nodes that can run separately",
            instead=f"Use a service ({', '.join(SUBJECTS)}), or a spec whose class derives from a NodeProtocol, like raft.",
        )
    protocol = with_large_bounds(cls)
    original = variant_of(cls) or cls
    if type_arguments(original, NodeProtocol) != type_arguments(cls, NodeProtocol):
        original = cls  # which extends a protocol, and so does more
    return ProtocolSubject(protocol), with_constants_of(original, protocol), "linearizable"


def _format_options(faults: Faults) -> str:
    """Return the command-line options that reproduce these fault limits."""
    from attrs import fields

    defaults = type(faults)()
    names = [
        field.name
        for field in fields(type(faults))
        if getattr(faults, field.name) != getattr(defaults, field.name)
    ]
    return "".join(
        f" --{name.replace('_', '-')}" + ("" if name == "fifo" else f" {getattr(faults, name):g}")
        for name in names
    )


def _format_failure(subject: str, faults: Faults, seed: int, seconds: float) -> str:
    """Shrink a failing run and format its report."""
    from checker.lang.errors import counted
    from impl.simulation.schedules import TRIES, play, schedule, shrink

    target, find_failure = load_checked_subject(subject)
    first = schedule(target, seed, faults, seconds)
    small, is_minimal = shrink(first, lambda other: find_failure(play(target, other)) is not None)
    extent = "as far as possible" if is_minimal else f"in {TRIES} attempts"
    events = [f"  {event}" for event in (*small.strikes, *small.work)]
    return "\n".join(
        [
            f"{subject}: seed {seed} failed: {find_failure(play(target, small))}",
            f"the run, reduced {extent}: {counted(len(small.strikes), 'fault')}, {counted(len(small.work), 'request')}",
            *events[:SHOWN],
            *([f"  and {len(events) - SHOWN} more"] if len(events) > SHOWN else []),
            f"to repeat the run: quorate cluster simulate {subject} --seed {seed} --runs 1 --seconds {seconds:g}{_format_options(faults)}",
        ]
    )
