"""`quorate diff`: what changes from one version of a model to another."""

import os
from collections.abc import Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from checker.cli import options
from checker.cli.streams import Command, tuning_collector

if TYPE_CHECKING:
    from checker.cli.watch import Watch
    from checker.engine.search.budget import Progress
    from checker.result.difference import Difference
    from checker.result.gaps import Gap
    from checker.result.result import Result
    from checker.tools.diff.searching import ComparisonRequest
    from checker.tools.diff.since import Listed, Pair


@click.command("diff", cls=Command, short_help="Show what a change to a protocol breaks.")
@click.argument("versions", metavar="[OLD] NEW", nargs=-1, required=True)
@click.option(
    "--rolling",
    is_flag=True,
    help="Also search clusters in which some nodes run the old version and others run the new version.",
)
@click.option(
    "--assumptions",
    is_flag=True,
    help="Also name the assumptions, and the fields that must survive a crash, that only the new version needs.",
)
@options.constants
@options.properties
@click.option(
    "--max-states",
    type=options.POSITIVE,
    metavar="N",
    help="The state budget of each search after that of the new version. [default: in proportion to that search]",
)
@options.timeout
@options.workers
@click.option(
    "--verbose",
    is_flag=True,
    help="In text reports, add both verdicts of each property, and the steps that only one version takes.",
)
@options.report
@click.pass_context
def command(
    ctx: click.Context,
    /,
    *,
    versions: tuple[str, ...],
    rolling: bool,
    assumptions: bool,
    constants: tuple[str, ...],
    properties: tuple[str, ...],
    max_states: int | None,
    timeout: float | None,
    workers: int | None,
    form: str,
    output: str | None,
    reports: tuple[tuple[str, str], ...],
    verbose: bool,
) -> None:
    """Compare two versions of a model: their steps, their properties, and clusters that mix both.

    OLD and NEW are library ids, path/to/file.py[:ClassName], or REVISION:path/to/file.py[:ClassName] for a
    file in a git revision. NEW alone is compared with the model that it derives from. A REVISION alone
    compares every spec that has changed since that revision.

    Exit codes: 0 the change is safe; 1 a property is lost; 2 a version has an error; 3 no loss was found, but a
    property or an assumption is weaker, a changed line never ran, or a fix is unconfirmed.
    """
    with tuning_collector():
        from checker.checking.plan.background import owning_process
        from checker.cli.report_files import ReportFiles
        from checker.cli.streams import process
        from checker.cli.watch import watching
        from checker.report.difference_report import DifferenceReport
        from checker.tools.diff.diff import ComparisonRequest
        from checker.tools.diff.versions import is_revision

    if len(versions) > 2:
        raise click.UsageError(f"diff compares two versions, but {len(versions)} were given")
    files = ReportFiles(form, output, reports)
    files.prepare()
    with watching() as watch, owning_process(bool(process)):
        request = ComparisonRequest(
            constants=constants,
            properties=list(properties) or None,
            rolling=rolling,
            timeout_s=timeout,
            progress=watch.sink,
            stopped=watch.stopped,
            assumptions=assumptions,
            workers=workers,
            max_states=max_states,
            on_first_result=partial(_show_first_result, watch),
        )
        if len(versions) == 1 and is_revision(versions[0]):
            differences, gaps = _compare_with_revision(versions[0], request)
        else:
            differences, gaps = _compare(versions, request)
    report = DifferenceReport(tuple(differences), tuple(gaps), verbose=verbose)
    files.write(report, f"{len(differences)} compared")
    ctx.exit(report.exit_code)


def _show_first_result(watch: Watch[Progress], result: Result) -> None:
    if result.violated:
        names = ", ".join(prop.name for prop in result.violated)
        watch.pin(f"The new version violates {names}. Ctrl-C skips the old version and shows the trace.\n")


def _compare_with_revision(revision: str, request: ComparisonRequest) -> tuple[list[Difference], list[Gap]]:
    """Compare every spec that has changed since a revision. An error in one spec becomes a gap."""
    from checker.report.difference_report import DifferenceReport

    differences: list[Difference] = []
    pairs, gaps = _find_changed_specs(revision, request)
    for pair in pairs:
        compared, caveats = _compare_changed_spec(pair, request)
        if compared and len(pairs) > 1:
            report = DifferenceReport(tuple(compared), tuple(caveats))
            click.echo(f"{pair.new}: {report.format_verdict()}", err=True)
        differences += compared
        gaps += caveats
    return differences, gaps


def _compare_changed_spec(pair: Pair, request: ComparisonRequest) -> tuple[list[Difference], list[Gap]]:
    from attrs import evolve

    from checker.lang.errors import QuorateError, SpecError
    from checker.report.errors import render_error
    from checker.result.gaps import Gap, GapReason

    if request.is_over():
        return [], [Gap(pair.new, GapReason.STOPPED)]
    request = evolve(
        request, constants=pair.constants, old_constants=pair.old_constants, lemmas=pair.properties
    )
    try:
        return _compare((pair.old, pair.new), request)
    except QuorateError as error:
        click.echo(render_error(error), err=True, nl=False)
        reason = GapReason.ERROR if isinstance(error, SpecError) else GapReason.REFUSED
        reason = GapReason.STOPPED if error.problem.code == "run/unfinished" else reason
        needed_constants = [note for note in error.problem.notes if " -c " in note]
        return [], [
            Gap(pair.new, reason, ". ".join([error.problem.what, *needed_constants]), error.problem.at)
        ]


def _compare(specs: Sequence[str], request: ComparisonRequest) -> tuple[list[Difference], list[Gap]]:
    """Compare two versions of a model, and return the differences and the gaps.

    A single version is compared with the model that it derives from. A gap is a reason why the comparison was
    impossible, or may have missed a newly violated property.
    """
    from attrs import evolve

    from checker.lang.source import at_class
    from checker.library.dependencies import Dependencies
    from checker.result.difference import ChangedMethod
    from checker.result.gaps import Gap, GapReason
    from checker.tools.diff.diff import compare_versions
    from checker.tools.diff.revision_inputs import caveats
    from checker.tools.diff.shared_patches import conflicting_patches
    from checker.tools.diff.version_modules import running
    from checker.tools.diff.versions import two_versions, version_and_origin

    old, new = two_versions(*specs) if len(specs) == 2 else version_and_origin(specs[0])
    if len(specs) == 2 and (patches := conflicting_patches(old, new)):
        return [], [Gap(new.given, GapReason.PATCHED, ", ".join(patches), at_class(new.cls))]
    modules = [version.modules for version in (old, new) if version.modules is not None]
    late_reads = Dependencies()
    with running(modules, late_reads):
        difference = compare_versions(old, new, request)
    difference = evolve(difference, packages=(old.list_packages(), new.list_packages()))
    if len(specs) == 2 and (patches := conflicting_patches(old, new)):  # an action may import the module
        return [], [Gap(new.given, GapReason.PATCHED, ", ".join(patches), at_class(new.cls))]
    if len(specs) == 1 or difference.exit_code == 1:
        return [difference], []
    gaps = dict(caveats(modules, late_reads))
    if pins := gaps.get(GapReason.REQUIREMENTS):  # the same source may run other code
        methods = (*difference.methods, ChangedMethod(pins, None))
        difference = evolve(difference, same_steps=False, methods=methods)
    return [difference], [Gap(new.given, *gap, at_class(new.cls)) for gap in gaps.items()]


def _find_changed_specs(revision: str, request: ComparisonRequest) -> tuple[list[Pair], list[Gap]]:
    from checker.tools.diff.git_files import repository_of, snapshot_of, working_files
    from checker.tools.diff.since import changed_specs

    repository = repository_of(Path.cwd())
    assert repository is not None
    snapshot = snapshot_of(repository, revision)
    gaps: list[Gap] = []
    listed = _read_project_entries(repository, working_files(repository), repository, gaps)
    listed_before = _read_project_entries(snapshot.folder, snapshot.files, repository, gaps)
    pairs, more_gaps = changed_specs(snapshot, request, listed, listed_before)
    return pairs, gaps + more_gaps


BUDGETS = ("timeout", "memory", "workers", "engine")
"""Settings of `[tool.quorate]` that cannot turn a violation into a pass."""


def _read_project_entries(
    root: Path, files: Iterable[str], repository: Path, gaps: list[Gap]
) -> list[Listed]:
    """Read the entries of every `[tool.quorate]` table in a tree. An invalid table is appended to `gaps`."""
    from checker.cli import check, project
    from checker.lang.errors import CallError, Location
    from checker.library.discovery import is_path
    from checker.result.gaps import Gap, GapReason
    from checker.tools.diff.since import Listed

    listed = []
    for file in files:
        if Path(file).name != project.FILE or not (root / file).is_file():
            continue
        at = Location(str(repository / file), 1)
        if b"quorate" not in (root / file).read_bytes():
            continue
        try:
            entries = project.entries(root / file, check.command)
        except CallError as error:
            reason = GapReason.DOES_NOT_LOAD if root == repository else GapReason.DID_NOT_LOAD
            gaps.append(Gap(os.path.relpath(at.file), reason, error.problem.what, at))
            continue
        for spec, params in entries:
            settings = (
                f"{name}={value}" for name, value in params.items() if name not in ("constants", *BUDGETS)
            )
            name = os.path.relpath(spec, root) if is_path(spec) else spec
            constants = sorted(map(str, params.get("constants", ())))
            properties = tuple(params.get("properties", ()))
            listed.append(Listed(name, tuple(constants), tuple(sorted(settings)), at, properties))
    return listed
