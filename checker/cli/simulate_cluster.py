"""`quorate cluster simulate`: deterministic simulation of a cluster under faults.

Each run is checked twice: the nodes' journals against the protocol, and the client history against the
consistency model or, for a spec, the global states against its invariants.
"""

import os
import shlex
import time
from collections import Counter
from typing import TYPE_CHECKING, Any, NamedTuple

import click

from checker.cli import options
from checker.cli.client_histories import check_client_history, exit_with_verdict
from checker.cli.streams import Command, reports

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from impl.simulation.faults import Faults
    from impl.simulation.schedules import Run, Subject

SHOWN = 14
"""The number of events that the report of a failed run shows."""


class Gap(NamedTuple):
    """Why a run was not checked to its end, and what to do about it."""

    reason: str
    remedy: str


MORE_ANSWERS = "Increase --seconds, or inject fewer faults."
USE_THE_MODEL = "Use `quorate check` or `quorate simulate`, which take only the model's own steps."
IDLE = Gap(
    "no node did anything after its start",
    "Increase --seconds, and check that a timer or a request can make a node act.",
)
UNFINISHED = Gap("the clients had not finished when the time was over", MORE_ANSWERS)
UNANSWERED = Gap("too few requests succeeded for the history to show anything", MORE_ANSWERS)
UNDECIDED = Gap("the check of the client history ran out of time", "Inject fewer faults.")
UNSEEDED = Gap("nodes cannot start in the model's initial state", USE_THE_MODEL)


@click.command("simulate", cls=Command, short_help="Test a cluster under faults, in simulated time.")
@click.argument("subject", default="store")
@options.constants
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
    ctx: click.Context,
    /,
    subject: str,
    constants: tuple[str, ...],
    runs: int,
    seed: int,
    jobs: int | None,
    seconds: float,
    **faults: Any,
) -> None:
    """Test a cluster under faults, in simulated time.

    SUBJECT is a service (`store`, `causal-store`, `failover`, `two-phase-bank`, `three-phase-bank`), any
    node spec in `quorate list`, or file.py[:Class].

    For a service, the command checks the nodes' steps and the client history. For a spec, it checks that the
    nodes follow the spec, or for a broken variant in the library the correct spec, and that its invariants
    hold. By default it injects only the faults that the spec's constants allow.

    The seed determines a run completely. Some runs omit a type of fault, because one fault can mask another.
    The first failing run is shrunk and shown.

    The last line is the verdict. Exit code 0 (PASS): no run failed. 1 (FAIL): a run failed. 3 (INCONCLUSIVE):
    most runs were not checked to their end, for example because they left the model's assumptions, or because
    their clients got no answers. The report gives the reasons.
    """
    from functools import partial

    from attrs import evolve

    from checker.frontend.display.escaping import escape
    from checker.lang.errors import counted
    from checker.tools.parallel_map import side_by_side
    from impl.simulation.services import ServiceSubject

    # Raises an error for an unknown subject before any process starts.
    target = load_target(subject, constants)
    given = {name: value for name, value in faults.items() if value is not None}
    chosen = evolve(target.faults, **given)
    began, total, gaps = time.monotonic(), Counter[str](), Counter[Gap]()
    batches = [
        range(first, min(first + BATCH_SIZE, seed + runs)) for first in range(seed, seed + runs, BATCH_SIZE)
    ]
    workers = min(jobs or os.cpu_count() or 1, len(batches))
    play_batch = partial(run_batch, subject, constants, chosen, seconds)
    for counts, reasons, failed in side_by_side(play_batch, batches, workers):
        if failed is not None:
            click.echo(_format_failure(subject, constants, target, chosen, failed, seconds), file=reports())
            tried = counted(failed - seed + 1, "schedule")
            exit_with_verdict(ctx, 1, f"{tried}, violation with seed {failed}")
        total += counts
        gaps += reasons
    spent = time.monotonic() - began
    schedules, steps = counted(total["runs"], "schedule"), total["steps"]
    click.echo(f"{subject}: {schedules} from seed {seed}, {steps:,} steps; {spent:.1f} s", file=reports())
    if target.invariants:
        click.echo(f"invariants: {', '.join(target.invariants)}", file=reports())
    for gap, count in sorted(gaps.items()):
        click.echo(f"not checked to the end of {counted(count, 'run')}: {escape(gap.reason)}", file=reports())
    if isinstance(target.subject, ServiceSubject):
        evidence = f"{schedules}, {counted(total['operations'], 'operation')}"
        finding = target.subject.model
    else:
        evidence = f"{schedules}, {counted(steps, 'step')}, all nodes followed the protocol"
        states = counted(total["states"], "state")
        finding = f"invariants held in {states}" if target.invariants else "the spec has no invariants"
    unchecked = f"{counted(gaps.total(), 'run')} not checked to the end"
    if 2 * gaps.total() > total["runs"]:
        gap = gaps.most_common(1)[0][0]
        exit_with_verdict(ctx, 3, f"{evidence}, but {unchecked}: {escape(gap.reason)}. {gap.remedy}")
    exit_with_verdict(ctx, 0, f"{evidence}, {finding}" + (f"; {unchecked}" if gaps else ""))


BATCH_SIZE = 50
"""Number of runs in each batch that is given to a worker process."""


class RunVerdict(NamedTuple):
    """The result of checking one run."""

    violation: str | None = None
    gap: Gap | None = None
    states: int = 0  # on which the invariants were evaluated


class Target(NamedTuple):
    """A service or spec to simulate, and what its runs are checked against."""

    subject: Subject
    protocol: Any  # what the nodes must follow
    faults: Faults  # the defaults
    consistency: str = "linearizable"
    model: Any = None  # the `Cluster` to check `invariants` with, if possible
    invariants: tuple[str, ...] = ()
    first_world: Any = None

    def check(self, run: Run) -> str | None:
        """Describe a run's violation, or return None."""
        return self.examine(run).violation

    def examine(self, run: Run) -> RunVerdict:
        """Check a run as far as possible."""
        from checker.cli.cluster_specs import format_violation
        from checker.tools.validate.nodes import Unexplained, validate
        from checker.tools.validate.worlds import check_invariants, with_faults
        from impl.simulation.services import ServiceSubject

        if run.failed is not None:
            return RunVerdict(run.failed)
        result = validate(self.protocol, run.notes.logs)
        if isinstance(result, Unexplained):
            return RunVerdict(result.why)
        if isinstance(self.subject, ServiceSubject):
            problem, code = check_client_history(run.history, self.consistency, strict=True)
            if code == 1:
                return RunVerdict(problem)
            if not run.finished:
                return RunVerdict(gap=UNFINISHED)
            if code == 0:
                return RunVerdict()
            return RunVerdict(gap=UNDECIDED if problem else UNANSWERED)
        idle = IDLE if run.notes.is_idle() else None
        if not self.invariants:
            return RunVerdict(gap=idle)
        if self.model is None:
            return RunVerdict(gap=UNSEEDED)
        faults = run.schedule.faults
        model = with_faults(
            self.model,
            lossy=bool(faults.lossy or faults.partitions),
            crashes=bool(faults.crashes),
            duplicating=bool(faults.duplicating),
        )
        check = check_invariants(model, result.order, world=self.first_world)
        gap = Gap(check.stopped, USE_THE_MODEL) if check.stopped else idle
        return RunVerdict(format_violation(check) if check.violated else None, gap, check.states)


def run_batch(
    subject: str,
    constants: Sequence[str],
    faults: Faults,
    seconds: float,
    seeds: range,
    stopped: Callable[[], bool],
) -> tuple[Counter[str], Counter[Gap], int | None]:
    """Run a batch of seeds. Returns the numbers of runs, steps and so on, the reasons why runs were not
    checked to their end, and the first failing seed.
    """
    from impl.services.store.histories import WATCH
    from impl.simulation.schedules import play, schedule

    target, counts, gaps = load_target(subject, constants), Counter[str](), Counter[Gap]()
    for seed in seeds:
        if stopped():
            break
        run = play(target.subject, schedule(target.subject, seed, faults, seconds))
        outcome = target.examine(run)
        counts.update(
            runs=1,
            steps=sum(map(len, run.notes.logs.values())),
            operations=sum(event["type"] == "ok" and event["f"] != WATCH for event in run.history),
            states=outcome.states,
        )
        if outcome.violation is not None:
            return counts, gaps, seed
        if outcome.gap is not None:
            gaps[outcome.gap] += 1
    return counts, gaps, None


def load_target(name: str, constants: Sequence[str]) -> Target:
    """Load the named service or spec. `constants` are the assignments from -c."""
    from impl.simulation.faults import Faults
    from impl.simulation.subjects import SUBJECTS, WITHOUT_CLIENTS, load_subject

    if name in SUBJECTS:
        if constants:
            raise click.UsageError(f"-c sets a constant of a spec, and `{name}` is a built-in service")
        service = load_subject(name)
        return Target(service, service.protocol, Faults(), service.model)
    from checker.lang import NodeProtocol
    from checker.lang.errors import CallError, suggestion
    from checker.library.discovery import library
    from checker.library.node_specs import find_protocol
    from impl.services.registry import SIMPLE

    if name in SIMPLE:
        raise CallError(
            "sim/no-users",
            f"the service `{name}` has no simulated clients",
            instead=f"Simulate the protocol of its nodes: quorate cluster simulate {SIMPLE[name]}. "
            f"Or test real processes: quorate cluster torture --service {name}",
        )
    if name in WITHOUT_CLIENTS:
        raise CallError(
            "sim/no-users",
            f"the service `{name}` has no clients to simulate",
            why="Its nodes answer no requests, so there is no history to check.",
            instead=f"Simulate the protocol of its nodes instead: quorate cluster simulate {WITHOUT_CLIENTS[name]}",
        )
    try:
        cls = find_protocol(name)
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
    return _load_spec(name, cls, constants)


def _load_spec(name: str, cls: type[Any], constants: Sequence[str]) -> Target:
    from attrs import evolve

    from checker.frontend.confinement.guard import confine_methods
    from checker.lang import Cluster, NodeProtocol
    from checker.lang.errors import CallError
    from checker.lang.hints import type_arguments
    from checker.lang.node_steps import with_copied_states
    from checker.library.constants import instantiate, name_in
    from checker.library.discovery import is_broken, is_path, variant_of
    from checker.library.node_specs import has_own_initial_states
    from checker.tools.validate.worlds import first_world, invariants_of, seed_states
    from impl.simulation.faults import Faults, allowed_by
    from impl.simulation.protocols import ProtocolSubject, with_constants_of, with_large_bounds

    original, cls = cls, with_copied_states(cls)
    given = instantiate(cls, constants)
    protocol = evolve(
        with_large_bounds(cls), **{each: getattr(given, each) for each in map(name_in, constants)}
    )
    if has_own_initial_states(cls):  # they are enumerated, which larger bounds make too slow
        protocol = given
    # A broken variant in the library must follow the correct spec. Any other subclass is meant to differ.
    original = (variant_of(original) or cls) if is_broken(cls) and not is_path(name) else cls
    if type_arguments(original, NodeProtocol) != type_arguments(cls, NodeProtocol):
        original = cls  # which extends a protocol, and so does more
    followed, confined = with_constants_of(original, protocol), confine_methods(protocol)
    if not isinstance(protocol, Cluster):
        return Target(ProtocolSubject(confined), followed, Faults())
    world, invariants = first_world(protocol), tuple(invariants_of(protocol))
    try:
        seeds = seed_states(protocol, world)
    except CallError:  # nodes cannot start where the model does, so its invariants cannot be checked
        return Target(ProtocolSubject(confined), followed, allowed_by(protocol), invariants=invariants)
    return Target(
        ProtocolSubject(confined, seeds),
        followed,
        allowed_by(protocol),
        model=protocol,
        invariants=invariants,
        first_world=world,
    )


def _format_number(value: float) -> str:
    """Format a number without rounding, since another value gives another schedule."""
    return str(value).removesuffix(".0")


def _format_options(faults: Faults, defaults: Faults) -> str:
    """Return the command-line options that reproduce these fault limits."""
    from attrs import asdict

    words = []
    for name, value in asdict(faults).items():
        if value != getattr(defaults, name):
            words.append(f"--{name.replace('_', '-')}")
            if name != "fifo":
                words.append(_format_number(value))
    return "".join(f" {word}" for word in words)


def _format_failure(
    subject: str, constants: Sequence[str], target: Target, faults: Faults, seed: int, seconds: float
) -> str:
    """Shrink a failing run and format its report."""
    from checker.lang.errors import counted
    from impl.simulation.schedules import TRIES, play, schedule, shrink

    first = schedule(target.subject, seed, faults, seconds)
    small, is_minimal = shrink(first, lambda other: target.check(play(target.subject, other)) is not None)
    extent = "as far as possible" if is_minimal else f"in {TRIES} attempts"
    assignments = "".join(f" -c {shlex.quote(text)}" for text in constants)
    events = [f"  {event}" for event in (*small.strikes, *small.work)]
    return "\n".join(
        [
            f"{subject}: seed {seed} failed: {target.check(play(target.subject, small))}",
            f"the run, reduced {extent}: {counted(len(small.strikes), 'fault')}, {counted(len(small.work), 'request')}",
            *events[:SHOWN],
            *([f"  and {len(events) - SHOWN} more"] if len(events) > SHOWN else []),
            f"to repeat the run: quorate cluster simulate {shlex.quote(subject)}{assignments} --seed {seed} --runs 1 --seconds {_format_number(seconds)}{_format_options(faults, target.faults)}",
        ]
    )
