"""`quorate cluster torture`: a cluster of real processes under faults."""

import json
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from itertools import count, islice
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from checker.cli import options
from checker.cli.client_histories import check_client_history, check_objects, exit_with_verdict
from checker.cli.cluster_specs import resolve_service
from checker.cli.streams import Command, reports

if TYPE_CHECKING:
    from impl.torture.run import TortureResult

LISTED = 30
"""Maximum number of faults that are listed individually."""
CHECK_EXTRA_S = 60.0
"""Seconds allowed for checking the history, in addition to the duration of the run."""
NONE_COMPLETED = "no operation completed"
HISTORY_VIOLATED = "the client history has a violation"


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

    For a service with keys or counters, the history is checked against the service's own guarantees. For a
    spec, clients send random requests. The command checks the journals, the invariants, that no handler failed,
    and the replies if the spec declares a consistency model.

    The folder keeps the journals, and the history for `quorate history check`. Ctrl-C ends the run early and
    checks the results so far.

    The last line is the verdict. Exit code 0 (PASS): no violation, and the cluster recovered. 1 (FAIL): a
    violation, or no operation completed. 3 (INCONCLUSIVE): the cluster did not recover, or a check could not
    be completed.
    """
    from checker.cli.watch import listening
    from checker.lang.errors import counted
    from impl.torture.clients import count_completed
    from impl.torture.run import torture

    folder = unused_folder(folder)
    if service != "store" and params["members"]:
        raise click.UsageError("--members needs the store: other services have fixed members")
    nodes = [f"n{number}" for number in range(1, params["nodes"] + 1)]
    service, install = resolve_service(service, constants, nodes, folder)
    with listening() as watch:
        run = torture(
            folder,
            watch.stopped,
            report=partial(click.echo, err=True),
            service=service,
            install=install,
            **params,
        )
    _save_run(run, folder, service)
    faults, completed = counted(len(run.strikes), "fault"), count_completed(run.history)
    click.echo(f"{faults}: {format_faults(run.strikes)}", file=reports())

    checks = _RunChecks(run, folder, service, CHECK_EXTRA_S + params["seconds"])
    if completed:
        checks.check_history()
    else:
        checks.report(NONE_COMPLETED, 1, NONE_COMPLETED)
    if run.violation:
        checks.report(run.violation, 1, HISTORY_VIOLATED)
    checks.check_nodes()
    if params["wipe"]:
        checks.check_wipes()
    if params["members"] and not any(strike.startswith(("replaces", "adds")) for strike in run.strikes):
        checks.report("no membership change happened: the run was too short")
    checks.check_recovery()
    code, reason = checks.conclude()
    exit_with_verdict(ctx, code, f"{faults}, {counted(completed, 'operation')}, {reason}")


def _save_run(run: TortureResult, folder: Path, service: str) -> None:
    """Write the client history and the faults into the cluster's folder."""
    from impl.services.store.histories import group_by_object

    histories = group_by_object(run.history) if service == "store" else {"requests": run.history}
    for name, events in histories.items():
        stem = "kv" if name == "store" else name  # the same keys, with transactions
        lines = "".join(json.dumps(event) + "\n" for event in events)
        (folder / f"{stem}.jsonl").write_text(lines, encoding="utf-8")
    (folder / "strikes.txt").write_text("".join(f"{strike}\n" for strike in run.strikes), encoding="utf-8")


class _RunChecks:
    """The checks of a finished run. Each prints its result, and `conclude` combines them."""

    def __init__(self, run: TortureResult, folder: Path, service: str, budget_s: float) -> None:
        """`budget_s` is the time allowed for checking the client history."""
        self._run = run
        self._folder = folder
        self._service = service
        self._budget_s = budget_s
        self._problems: dict[int, str] = {}  # the first one for each exit code
        self._journal_summary = ""
        self._reply_verdicts: list[str] = []

    def report(self, text: str, code: int = 0, problem: str = "") -> None:
        """Print a result. Unless its exit code is 0, `problem` describes it in the last line."""
        click.echo(text, file=reports())
        if code:
            self._problems.setdefault(code, problem)

    def check_history(self) -> None:
        """Check the client history against the consistency model of the service or the spec."""
        from impl.torture.workloads import MODELS

        history, model = self._run.history, MODELS.get(self._service)
        if model is None:
            self._check_declared_models()
            return
        if self._service == "store":
            text, code = check_client_history(history, model, self._budget_s)
        else:
            text, code = check_objects({"register": history}, model, self._budget_s)
        problem = HISTORY_VIOLATED if code == 1 else "the check of the client history did not finish"
        self.report(text or f"the client history is {model}; it is in {self._folder}", code, problem)

    def _check_declared_models(self) -> None:
        from checker.lang.consistency import list_consistency_models
        from checker.tools.history import Budget
        from checker.tools.history.declared import check_declared, list_operations
        from impl.torture.workloads import ProtocolWorkload

        if load_spec(self._folder) is None:
            return
        workload = ProtocolWorkload(self._folder)
        models = [*list_consistency_models(type(workload.protocol)).values()]
        if not models:
            return
        operations = list_operations(models[0], self._run.history, workload.decode)
        for model in models:
            meter = Budget(self._budget_s / len(models)).start_meter()
            verdict, code = check_declared(model, operations, meter)
            self._reply_verdicts.append(verdict)
            self.report(verdict, code, verdict.partition(":")[0])

    def check_nodes(self) -> None:
        """Check that no step failed, and that the journals follow the protocol."""
        from checker.cli.journals import explain

        if self._service == "store":
            spec, problem = None, "a node did not follow the protocol"
        else:
            if failure := find_failed_step(self._folder):
                self.report(failure, 1, "a step of the protocol failed")
            spec, problem = load_spec(self._folder), "the journals violate the spec"
        text, code = explain([*self._run.journals], spec)
        self._journal_summary = text.partition("\n")[0]
        self.report(text, code, "no invariant could be checked" if code == 3 else problem)

    def check_wipes(self) -> None:
        """Check that some node lost its disk, and that its peers refused each one that did."""
        from checker.lang.errors import counted

        refused, admitted = len(self._run.noticed), len(self._run.unnoticed)
        text = f"{refused} of {counted(refused + admitted, 'wiped node')} refused"
        if admitted:
            self.report(text, 1, "a wiped node was not refused")
        elif not refused:
            self.report(text, 3, "no disk was wiped")
        else:
            self.report(text)

    def check_recovery(self) -> None:
        """Check that the cluster recovered from the last fault."""
        if self._run.failure is not None:
            problem = "the cluster did not recover"
            last = f" from `{self._run.strikes[-1]}`" if self._run.strikes else ""
            self.report(f"{problem}{last}: {self._run.failure}", 3, problem)

    def conclude(self) -> tuple[int, str]:
        """Return the exit code, and the first problem with that code or else what was checked."""
        from impl.torture.workloads import COUNTER, MODELS

        if self._problems:
            code = min(self._problems)  # a failure outranks an inconclusive check
            return code, self._problems[code]
        if self._service in MODELS:
            return 0, MODELS[self._service]
        if self._service == COUNTER:
            return 0, "converged"
        replies = "; ".join(self._reply_verdicts) or "replies were not checked"
        return 0, f"{self._journal_summary}; {replies}"


def load_spec(folder: Path) -> type[Any] | None:
    """Return the spec that a cluster runs, or None if it runs a built-in service."""
    from impl.cluster import settings
    from impl.services.generic.from_spec import load_protocol

    name = settings.read(folder).spec.name
    return load_protocol(folder, name) if name else None


def find_failed_step(folder: Path) -> str | None:
    """Describe the first step that a node has logged as failed, or return None."""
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
