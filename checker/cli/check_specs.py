"""Checks the specs of `quorate check` one after another and writes their reports.

No spec sees the modules that another imported from its own folder, and an error in one spec does not stop the
others from being checked.

What every check needs is imported at the top, since imports are slower while a spec's dependencies are recorded.
"""

import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from typing import TYPE_CHECKING, Any

import click
from attrs import evolve

from checker import api
from checker.checking.accepted import apply_acceptance
from checker.checking.plan.background import owning_process
from checker.checking.plan.recheck import on_passes
from checker.cli.output import Destination
from checker.cli.project import locate_constant_errors
from checker.cli.streams import announcing_obstacles, process, wants_colour, width_of
from checker.cli.verdict_cache import VerdictCache
from checker.cli.watch import Watch, watching
from checker.engine.search.stopwatch import stopwatch
from checker.engine.search.storage import RayOptions
from checker.frontend.display.escaping import escape
from checker.lang.errors import CallError, QuorateError
from checker.lang.model import identify
from checker.library.constants import instantiate, unassigned_constants
from checker.library.dependencies import Dependencies, observers, recording
from checker.library.discovery import file_and_name, find, is_path, on_command_line
from checker.library.inputs import Aspect
from checker.library.separation import separate_modules

if TYPE_CHECKING:
    from checker.engine.search.budget import Progress
    from checker.report.checks import SpecOutcome
    from checker.result.larger import WithLarger
    from checker.result.result import Result

Request = tuple[str, Mapping[str, Any]]
"""A spec, and the command's options by parameter name."""

OUTPUT_OPTIONS = (
    "form",
    "output",
    "reports",
    "trace_file",
    "witnesses",
    "verbose",
    "strict",
    "strict_bounds",
)
"""The options that affect only the output and the exit code, never the result."""


def run(requests: Sequence[Request], started: float) -> int:
    """Check the specs, write the reports and return the exit code. `started` is when the command started."""
    _, options = requests[0]
    if len(requests) > 1 and options["trace_file"] is not None:
        raise click.UsageError("--save-trace requires a single SPEC")
    destination = _build_destination(options)
    if len(requests) == 1 and not options["reports"]:
        with separate_modules() as dependencies:
            result, _ = check_one(*requests[0], dependencies, before=destination.prepare)
            return destination.write(result, started, _list_arguments(*requests[0]))
    destination.prepare()
    return _check_all(requests, destination, started)


def _build_destination(options: Mapping[str, Any]) -> Destination:
    return Destination(**{name: options[name] for name in OUTPUT_OPTIONS})


def _list_arguments(spec: str, options: Mapping[str, Any]) -> tuple[str, ...]:
    """Return what another command needs to load the same model. No other command has --without."""
    return () if options["without"] else (spec, *options["constants"])


def _check_all(requests: Sequence[Request], destination: Destination, started: float) -> int:
    outcomes: list[SpecOutcome] = []
    interrupted = False
    for spec, options in requests:
        with separate_modules() as dependencies:
            if interrupted:
                outcome = _skip_spec(spec)
            else:
                outcome, interrupted = _check_or_report_error(spec, options, dependencies, started)
            outcomes.append(destination.add(outcome, is_alone=len(requests) == 1))
        started = time.monotonic()
    return destination.finish(outcomes)


def _check_or_report_error(
    spec: str, options: Mapping[str, Any], dependencies: Dependencies, started: float
) -> tuple[SpecOutcome, bool]:
    """Check one of several specs and print any error. Return the outcome, and whether Ctrl-C was pressed."""
    from checker.report.checks import NotChecked
    from checker.report.errors import render_error

    try:
        result, interrupted = check_one(spec, options, dependencies)
    except QuorateError as error:
        colour = wants_colour(sys.stderr)
        text = render_error(error, colour=colour, width=width_of(sys.stderr))
        click.echo(f"{escape(spec)}\n{text}", err=True, nl=False, color=colour)
        unfinished = error.problem.code == "run/unfinished"
        return NotChecked(spec, error, 3 if unfinished else 2), False
    checked = _build_destination(options).with_exit_code(result, started, _list_arguments(spec, options))
    return checked, interrupted


def _skip_spec(spec: str) -> SpecOutcome:
    from checker.report.checks import NotChecked

    return NotChecked(spec, CallError("run/unfinished", "the run was interrupted before this spec"), 3)


def check_one(
    spec: str,
    options: Mapping[str, Any],
    dependencies: Dependencies,
    before: Callable[[], None] = lambda: None,
) -> tuple[Result, bool]:
    """Return the result of one spec, and whether Ctrl-C was pressed.

    If the result may be cached, or under --watch, everything that the spec reads is recorded in `dependencies`.
    `before` is called once the spec is loaded.
    """
    # Reads by other processes and earlier runs are not recorded, and --without checks a model that differs
    # from its source.
    uncached = any(options.get(name) for name in ("no_cache", "disk", "ray", "without"))
    if observers and is_path(spec):  # a missing file is never opened, so the recording would not list it
        dependencies.add(Aspect.CONTENT, file_and_name(spec)[0])
    recorder = recording(dependencies) if observers or not uncached else nullcontext()
    with locate_constant_errors(options["constants"]), recorder:
        return _load_and_check(spec, options, None if uncached else dependencies, before)


def _load_and_check(
    spec: str, options: Mapping[str, Any], dependencies: Dependencies | None, before: Callable[[], None]
) -> tuple[Result, bool]:
    constants, without = options["constants"], options["without"]
    if without is not None and options["trace_file"] is not None:
        raise CallError(
            "call/contradiction",
            "--save-trace and --without cannot be combined",
            why="A saved trace is replayed against the unmodified spec, which would reject it.",
            instead="Remove one of them. To drop an assumption that is a constant, use -c NAME=VALUE.",
            at=on_command_line("--save-trace"),
        )
    model: Any = instantiate(find(spec), constants)
    title, cls = None, type(model)
    if without is not None:
        from checker.tools.assumptions.relax import without as relaxed

        assumption = relaxed(model, without)
        model, title = assumption.declaration, f"{identify(type(model))} without {assumption.name}"
    before()
    cache = None if dependencies is None else _new_cache(spec, model, options, dependencies)
    if cache is not None and (cached := cache.find()) is not None:
        return apply_acceptance(cached, cls), False
    started = time.monotonic()
    with (
        watching() as watch,
        announcing_obstacles(),
        _following_plan(watch) as show_first,
        stopwatch() as seconds,
    ):
        result = api.check_model(
            model,
            properties=list(options["properties"]) or None,
            lemmas=options["lemmas"],
            search=options["search"],
            max_states=options["max_states"],
            max_depth=options["max_depth"],
            timeout_s=options["timeout"],
            memory_gib=options["memory"],
            seed=options["seed"],
            engine=options["engine"],
            workers=options["workers"],
            compact_bits=options["compact"],
            symmetry=not options["no_symmetry"],
            deadlock=options["deadlock"],
            keep_going=options["keep_going"],
            name=title,
            progress=watch.sink,
            stopped=watch.stopped,
            temporal=options["temporal"],
            larger_bounds=unassigned_constants(model, constants)
            if options["larger_bounds"] and without is None
            else False,
            disk=options["disk"],
            ray=RayOptions(options["ray"], options["ray_workers"]) if options["ray"] else None,
            unbounded_network=options["unbounded_network"],
            any_crashes=options["any_crashes"],
            before_recheck=show_first,
        )
        if result.violated and not watch.pressed and result.engine != "tables":
            result = _search_past_violation(model, result, options, watch, time.monotonic() - started)
    if cache is not None and not watch.pressed and _had_time(options["timeout"], time.monotonic() - started):
        cache.keep(result)
    searching_s = time.monotonic() - started - sum(seconds.values())
    phases = ("compiling", seconds["compiling"]), ("search", searching_s), ("recheck", seconds["recheck"])
    return apply_acceptance(evolve(result, phases=phases), cls), watch.pressed


@contextmanager
def _following_plan(watch: Watch[Progress]) -> Iterator[Callable[[Result], None] | None]:
    """Show each pass when it is known, and yield the function that shows the first one.

    A terminal gets the report so far. So that logs stay short, they get one line for each search.
    """
    lines: list[str] = []

    def show(text: str) -> None:
        is_new = text not in lines
        if is_new:
            lines.append(text)
        if watch.is_terminal:
            watch.pin("".join(lines))
        elif is_new:
            watch.pin(text.rstrip())

    def show_first(result: Result) -> None:
        from checker.report.text import render_brief

        advice = ". Ctrl-C skips the recheck and keeps this result.\n\n"
        report = advice + render_brief(result, width=width_of(sys.stderr)) if watch.is_terminal else ""
        show(f"The main search has passed{report}")

    def show_further(attempt: WithLarger) -> None:
        from checker.report.larger import describe_pass

        show(f"{describe_pass(attempt)}\n")

    # Inside another program, standard error may share the report's stream.
    is_shown = watch.is_terminal or bool(process)
    token = on_passes.set(show_further if is_shown else None)
    try:
        with owning_process(bool(process)):
            yield show_first if is_shown else None
    finally:
        on_passes.reset(token)


def _search_past_violation(
    model: Any, result: Result, options: Mapping[str, Any], watch: Watch[Progress], elapsed_s: float
) -> Result:
    """Check whether a violation also leads to a broken invariant, and add that to the result.

    This second search uses the time that is left.
    """
    from checker.checking.consequence import add_violated_invariant
    from checker.engine.search.budget import Budget
    from checker.engine.search.options import CheckOptions

    timeout_s = None if options["timeout"] is None else options["timeout"] - elapsed_s
    if timeout_s is not None and timeout_s <= 0:
        return result
    search_options = CheckOptions(
        budget=Budget(options["max_states"], options["max_depth"], timeout_s, options["memory"]),
        seed=options["seed"],
        engine=options["engine"],
        workers=options["workers"],
        symmetry=not options["no_symmetry"],
        progress=watch.sink,
        stopped=watch.stopped,
    )
    return add_violated_invariant(model, result, search_options)


def _new_cache(spec: str, model: Any, options: Mapping[str, Any], dependencies: Dependencies) -> VerdictCache:
    relevant = {
        name: value
        for name, value in options.items()
        if name not in (*OUTPUT_OPTIONS, "brief", "no_cache", "accept")
    }
    return VerdictCache(spec, model, relevant, dependencies)


def _had_time(timeout: float | None, seconds: float) -> bool:
    """True if a check used less than a quarter of its --timeout.

    The timeout then cannot have cut short the searches that follow the main one.
    """
    return timeout is None or seconds < timeout / 4
