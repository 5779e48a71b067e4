"""`quorate cluster torture`: a cluster of real processes under faults."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import partial
from itertools import count, islice
from pathlib import Path
from typing import Any

import click

from checker.cli import options
from checker.cli.client_histories import check_client_history, check_objects, exit_with_verdict
from checker.cli.cluster_specs import resolve_service
from checker.cli.streams import Command, reports

LISTED = 30
"""Maximum number of faults that are listed individually."""
CHECK_EXTRA_S = 60.0
"""Seconds allowed for checking the history, in addition to the duration of the run."""
NONE_COMPLETED = "no operation completed"


@click.command("torture", cls=Command, short_help="Test a cluster of real processes under faults.")
@click.option(
    "--service", default="store", show_default=True, help="What the nodes run, as for `quorate cluster init`."
)
@options.constants
@click.option(
    "--seconds",
    type=options.POSITIVE_REAL,
    default=60.0,
    show_default=True,
    help="How long to inject faults.",
)
@click.option("--nodes", type=click.IntRange(3, 9), default=3, show_default=True, help="The number of nodes.")
@click.option(
    "--clients", type=click.IntRange(1, 100), default=4, show_default=True, help="The number of clients."
)
@click.option(
    "--seed",
    type=int,
    default=0,
    show_default=True,
    help="The random seed for the choice of faults and nodes.",
)
@click.option("--members", is_flag=True, help="Also replace, add and remove nodes.")
@click.option(
    "--folder",
    type=click.Path(path_type=Path),
    default="torture",
    show_default=True,
    help="A new folder for all files of the run.",
)
@click.option("--wipe", is_flag=True, help="Also wipe disks, and check that the wiped nodes are refused.")
@click.pass_context
def command(
    ctx: click.Context, /, folder: Path, service: str, constants: tuple[str, ...], **params: Any
) -> None:
    """Test a cluster of real processes under injected faults.

    Clients run while nodes are killed, paused, partitioned, slowed down and given full disks. The command
    then checks the client history and the nodes' journals. With --wipe, half of the faults are lost disks:
    the node restarts on an empty disk, must be refused, and gets its disk back.

    For a service with keys or counters, the history is checked
    against the service's own guarantees. For a spec, clients send random requests. The command checks the journals, the
    invariants, that no handler failed, and the replies if the spec declares a consistency model.

    The folder keeps the journals, and the history for `quorate history check`. Ctrl-C ends the run early and
    checks the results so far.

    The last line is the verdict. Exit code 0 (PASS): no violation, and the cluster recovered. 1 (FAIL): a
    violation, or no operation completed. 3 (INCONCLUSIVE): the cluster did not recover, or a check could not
    be completed.
    """
    import json

    from checker.cli.journals import explain
    from checker.cli.watch import listening
    from checker.lang.errors import counted
    from impl.services.store.histories import group_by_object
    from impl.torture.run import count_completed, torture
    from impl.torture.workloads import COUNTER, MODELS

    folder = unused_folder(folder)
    if service != "store" and params["members"]:
        raise click.UsageError("--members needs the store: other services have fixed members")
    nodes = [f"n{number}" for number in range(1, params["nodes"] + 1)]
    service, install = resolve_service(service, constants, nodes, folder)
    is_store = service == "store"
    model = MODELS.get(service)
    with listening() as watch:
        run = torture(
            folder,
            watch.stopped,
            report=partial(click.echo, err=True),
            service=service,
            install=install,
            **params,
        )
    for name, events in (group_by_object(run.history) if is_store else {"requests": run.history}).items():
        stem = "kv" if name == "store" else name  # the same keys, with transactions
        (folder / f"{stem}.jsonl").write_text(
            "".join(json.dumps(event) + "\n" for event in events), encoding="utf-8"
        )
    (folder / "strikes.txt").write_text("".join(f"{strike}\n" for strike in run.strikes), encoding="utf-8")
    completed = count_completed(run.history)
    click.echo(f"{counted(len(run.strikes), 'fault')}: {format_faults(run.strikes)}", file=reports())
    problems: dict[int, str] = {}  # the first reason for each exit code

    if not completed:
        click.echo(NONE_COMPLETED, file=reports())
        problems[1] = NONE_COMPLETED
    elif model:
        problems |= _check_history(run.history, model, folder, params["seconds"], is_store=is_store)
    declared = _check_declared(run.history, folder, params["seconds"]) if completed and not model else []
    for verdict, code in declared:
        click.echo(verdict, file=reports())
        if code:
            problems.setdefault(code, verdict.partition(":")[0])
    if run.violation:
        click.echo(run.violation, file=reports())
        problems.setdefault(1, "the client history has a violation")
    if not is_store and (failure := find_failed_step(folder)):
        click.echo(failure, file=reports())
        problems.setdefault(1, "a step of the protocol failed")
    text, code = explain([*run.journals], None if is_store else load_spec(folder))
    click.echo(text, file=reports())
    if code:
        problems.setdefault(
            code, "a node did not follow the protocol" if is_store else "the journals violate the spec"
        )
    replies = "; ".join(verdict for verdict, _ in declared) or "replies were not checked"
    checked = model or ("converged" if service == COUNTER else f"{text.splitlines()[0]}; {replies}")
    if params["wipe"]:
        wiped = len(run.noticed) + len(run.unnoticed)
        click.echo(f"{len(run.noticed)} of {counted(wiped, 'wiped node')} refused", file=reports())
        if run.unnoticed:
            problems.setdefault(1, "a wiped node was not refused")
        if not wiped:
            problems.setdefault(3, "no disk was wiped")
    if params["members"] and not any(strike.startswith(("replaces", "adds")) for strike in run.strikes):
        click.echo("no membership change happened: the run was too short", file=reports())
    if run.failure is not None:
        last = f" from `{run.strikes[-1]}`" if run.strikes else ""
        click.echo(f"the cluster did not recover{last}: {run.failure}", file=reports())
        problems.setdefault(3, "the cluster did not recover")
    code = min(problems, default=0)  # a failure outranks an inconclusive check
    evidence = f"{counted(len(run.strikes), 'fault')}, {counted(completed, 'operation')}"
    exit_with_verdict(ctx, code, f"{evidence}, {problems.get(code, checked)}")


def _check_history(
    history: list[dict[str, Any]], model: str, folder: Path, run_s: float, *, is_store: bool
) -> dict[int, str]:
    """Check the client history and print the result. Returns the problem, if any, under its exit code."""
    seconds = CHECK_EXTRA_S + run_s
    problem, code = (
        check_client_history(history, model, seconds)
        if is_store
        else check_objects({"register": history}, model, seconds)
    )
    click.echo(problem or f"the client history is {model}; it is in {folder}", file=reports())
    if code == 1:
        return {code: "the client history has a violation"}
    return {code: "the check of the client history did not finish"} if code else {}


def _check_declared(history: list[dict[str, Any]], folder: Path, run_s: float) -> list[tuple[str, int]]:
    """Return a verdict and an exit code for each consistency model that the cluster's spec declares."""
    from checker.lang.consistency import list_consistency_models
    from checker.tools.history import Budget, Operation, Outcome
    from checker.tools.history.declared import check_declared
    from impl.torture.workloads import ProtocolWorkload

    if load_spec(folder) is None:
        return []
    workload, invoked, operations = ProtocolWorkload(folder), {}, list[Operation]()
    if not (models := [*list_consistency_models(type(workload.protocol)).values()]):
        return []
    for event in history:
        if event["type"] == "invoke":
            invoked[event["process"]] = event["time"]
        elif event["type"] != "fail":
            (request, reply), node = workload.decode(event), event.get("node")
            outcome = Outcome.OK if reply is not None and models[0].counts(type(reply)) else Outcome.UNKNOWN
            # A client may ask another node each time, and an unanswered request is followed by none.
            session = (
                f"{event['process']} at {node}" if outcome is Outcome.OK else f"pending {len(operations)}"
            )
            times = invoked[event["process"]], event["time"]
            operations.append(Operation(session, "request", request, reply, node, *times, outcome))
    return [
        check_declared(each, operations, Budget((CHECK_EXTRA_S + run_s) / len(models)).start_meter())
        for each in models
    ]


def load_spec(folder: Path) -> type[Any] | None:
    """Return the spec that a cluster runs, or None if it runs a built-in service."""
    from impl.cluster import settings
    from impl.services.generic.from_spec import load_protocol

    name = settings.read(folder).spec.name
    return load_protocol(folder, name) if name else None


def find_failed_step(folder: Path) -> str | None:
    """Describe the first step that a node has logged as failed, or return None."""
    import json
    from contextlib import suppress

    from checker.frontend.display.escaping import escape
    from impl.cluster.log_file import FILE
    from impl.services.generic.node import STEP_FAILED

    for log in sorted(folder.glob(f"*/{FILE}*")):
        for line in log.read_text(encoding="utf-8", errors="replace").splitlines():
            with suppress(ValueError):  # a full disk cuts lines short
                if (entry := json.loads(line)).get("event") == STEP_FAILED:
                    return escape(f"{entry['node']} failed on {entry['on']}: {entry['why']}")
    return None


def format_faults(strikes: Sequence[str]) -> str:
    """List a few faults individually, or many as counts by type."""
    if len(strikes) <= LISTED:
        return ", ".join(strikes)
    kinds = Counter(strike.rpartition(" ")[0] for strike in strikes)
    return ", ".join(f"{kind} a node ({times:,})" for kind, times in kinds.most_common())


def unused_folder(folder: Path) -> Path:
    """Return `folder` if it does not exist, or else the first free name with a numeric suffix."""
    numbered = (folder.with_name(f"{folder.name}-{number}") for number in count(2))
    return next(each for each in (folder, *islice(numbered, 1000)) if not each.exists())
