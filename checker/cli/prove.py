"""`quorate prove`: proves the properties of a model with an SMT solver, for behaviours of any length."""

from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

import click

from checker.cli import options
from checker.cli.streams import skip_collection_at_exit

if TYPE_CHECKING:
    from checker.lang.model import Model
    from checker.result.result import Result


@click.command(
    "prove", cls=options.GroupedCommand, short_help="Prove the properties by induction with an SMT solver."
)
@options.spec
@options.constants
@options.properties
@click.option(
    "--method",
    type=click.Choice(["auto", "induction", "k-induction", "bmc"]),
    default="auto",
    show_default=True,
    help="The method of proof. `bmc` is bounded model checking: it examines all behaviours up to --depth and "
    "proves nothing about longer ones.",
)
@click.option(
    "--depth",
    type=options.POSITIVE,
    metavar="K",
    help="The number of states for k-induction, or the longest behaviour for bounded model checking.",
)
@options.timeout
@click.option(
    "--query-timeout",
    type=options.POSITIVE_REAL,
    metavar="S",
    help="Stop each query to the solver after S seconds. [default: 120, or the value of --timeout]",
)
@click.option(
    "--memory",
    type=options.POSITIVE_REAL,
    metavar="GB",
    help="Stop at this memory use, in GiB. [default: 3.9 for the solver]",
)
@click.option(
    "--seed", type=int, default=0, show_default=True, metavar="N", help="The random seed of the solver."
)
@click.option(
    "--find-lemmas/--no-find-lemmas",
    default=None,
    help="Search for missing lemmas until --timeout, or not at all. [default: search for a limited time]",
)
@click.option(
    "--save-lemmas",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Write a subclass of the spec with the lemmas that were found. Proving FILE needs no search.",
)
@click.option(
    "--emit",
    type=click.Path(file_okay=False),
    metavar="DIR",
    help="Write every verification condition to this folder, in SMT-LIB 2.",
)
@click.option(
    "--recheck", is_flag=True, help="Check every verification condition again with a second solver, cvc5."
)
@click.option(
    "--any-size",
    is_flag=True,
    help="Prove the properties for any number of nodes, values and so on, and not only for the sizes that the constants "
    "give.",
)
@click.option(
    "--no-cache",
    is_flag=True,
    envvar="QUORATE_NO_CACHE",
    help="Ask the solver again, even what it has answered in an earlier proof of SPEC. --recheck does so too.",
)
@options.deadlock
@options.strict
@options.strict_bounds
@options.report_of_runs
@options.trace
@options.verbose
@click.pass_context
def command(
    ctx: click.Context,
    /,
    *,
    spec: str,
    constants: tuple[str, ...],
    properties: tuple[str, ...],
    method: Literal["auto", "induction", "k-induction", "bmc"],
    depth: int | None,
    timeout: float | None,
    query_timeout: float | None,
    memory: float | None,
    seed: int,
    find_lemmas: bool | None,
    emit: str | None,
    recheck: bool,
    any_size: bool,
    no_cache: bool,
    deadlock: bool,
    strict: bool,
    strict_bounds: bool,
    form: str,
    output: str | None,
    reports: tuple[tuple[str, str], ...],
    trace_file: str | None,
    verbose: bool,
    save_lemmas: str | None,
) -> None:
    """Prove the properties of SPEC for its constants and for behaviours of any length.

    The properties and lemmas of the spec must be inductive together: the initial states satisfy them, and
    every action preserves them.  If a property is not preserved, the report shows a counterexample to induction.

    SPEC is an id that `quorate list` shows, or path/to/file.py[:ClassName].  A reference implementation is proved with the
    lemmas of its second file, unless you pass --save-lemmas.
    """
    from attrs import evolve

    from checker.cli.output import Destination, prepare_folder
    from checker.cli.watch import watching_proof
    from checker.library.constants import instantiate

    _reject_conflicts(method, depth, find_lemmas=find_lemmas, any_size=any_size)
    model = instantiate(_select_spec(spec, uses_proof=method != "bmc" and save_lemmas is None), constants)
    if any_size and constants:
        _require_free_constants(model, constants)
    destination = Destination(
        form, output, trace_file, strict=strict, strict_bounds=strict_bounds, reports=reports, verbose=verbose
    )
    destination.prepare()
    if emit is not None:
        prepare_folder("--emit", emit)
    if save_lemmas is not None:
        from checker.proofs.lemmas.saving import require_savable

        require_savable(type(model), Path(save_lemmas))

    from checker.api import prove_model
    from checker.checking.accepted import apply_acceptance
    from checker.checking.plan.background import owning_process
    from checker.cli.streams import process
    from checker.engine.native.cache import folder
    from checker.engine.search.behaviour import collecting_young_objects
    from checker.proofs.solvers.stored_answers import storing_answers

    ctx.with_resource(collecting_young_objects())  # also while the report is written
    if not (no_cache or recheck):
        with suppress(OSError):  # there may be no home folder
            name = f"proof-{sha256(spec.encode(errors='surrogateescape')).hexdigest()[:24]}"
            ctx.with_resource(storing_answers(folder() / "verdicts" / name))
    with watching_proof() as watch, owning_process(bool(process)):
        result: Result = prove_model(
            model,
            properties=list(properties) or None,
            method=method,
            depth=depth,
            timeout_s=timeout,
            query_timeout_s=query_timeout,
            memory_gib=memory,
            seed=seed,
            find_lemmas=find_lemmas,
            emit=emit,
            recheck=recheck,
            any_size=any_size,
            deadlock=deadlock,
            progress=watch.sink,
            stopped=watch.stopped,
        )
    result = apply_acceptance(result, type(model))
    skip_collection_at_exit()
    if result.proof is not None:
        result = evolve(result, proof=evolve(result.proof, lemma_file=save_lemmas))
    code = destination.write(result)
    if save_lemmas is not None:
        click.echo(_save_lemmas(model, result, Path(save_lemmas)), err=True)
    ctx.exit(code)


def _select_spec(spec: str, *, uses_proof: bool) -> type[Model[Any]]:
    """Return the model to prove: for a reference implementation, its subclass that has the lemmas."""
    from checker.library.discovery import find
    from checker.library.references import find_proof_file, find_reference_proof, require_proof_of_copy

    if uses_proof and (proof := find_reference_proof(spec)):
        click.echo(f"Using the lemmas of {proof}", err=True)
        return find(proof)
    cls = find(spec)
    require_proof_of_copy(spec, cls)
    if uses_proof and (file := find_proof_file(spec)):
        click.echo(f"To use the lemmas in {file}, prove that file instead.", err=True)
    return cls


def _save_lemmas(model: Model[Any], result: Result, target: Path) -> str:
    """Save the lemmas that were found, and return a message that says so."""
    from checker.lang.errors import counted
    from checker.proofs.lemmas.saving import save_lemmas

    inferred = () if result.proof is None else result.proof.found
    lemmas = [lemma for lemma in inferred if lemma.source]
    if not lemmas:
        return f"{target} was not written: there are no lemmas to save"
    save_lemmas(type(model), lemmas, target)
    unsaved = len(inferred) - len(lemmas)
    rest = f"; a spec cannot write the other {unsaved}" if unsaved else ""
    return f"{counted(len(lemmas), 'lemma')} saved in {target}{rest}"


def _reject_conflicts(method: str, depth: int | None, *, find_lemmas: bool | None, any_size: bool) -> None:
    """Raise UsageError if an option does not apply to the proof method."""
    if depth is not None and method == "induction":
        raise click.UsageError("--depth requires --method k-induction, bmc or auto")
    if find_lemmas and method == "bmc":
        raise click.UsageError("--find-lemmas requires a proof by induction, not --method bmc")
    if any_size and (method in ("k-induction", "bmc") or depth is not None):
        raise click.UsageError("--any-size proves by induction: omit --method and --depth")


def _require_free_constants(model: Model[Any], constants: tuple[str, ...]) -> None:
    """Raise CallError if -c fixes a constant that --any-size must cover for all values."""
    from checker.engine.declare import declare
    from checker.lang.errors import CallError
    from checker.library.constants import name_in
    from checker.proofs.first_order.free_constants import free_constants

    free = free_constants(declare(model))
    for name in map(name_in, constants):
        if name in free:
            raise CallError(
                "prove/any-size",
                f"`{name}` is set, but a proof for any size covers all its values",
                instead=f"Leave out `{name}`, or --any-size.",
            )
