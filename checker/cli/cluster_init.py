"""What `quorate cluster init` decides and checks for a spec, so that it deploys only what was checked."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import click

from checker.lang.errors import QuorateError

DEFAULT_SIZE, MAX_SIZE = 3, 9
STEPS = 6_000


def choose_size(spec: str | None, constants: Sequence[str]) -> int:
    """Return the default number of nodes: three if the model claims that, and else the largest size that it claims."""
    if spec is None:
        return DEFAULT_SIZE
    from checker.checking.plan.larger_instances import declared_models
    from checker.checking.plan.simulated_instances import find_size_constant
    from checker.lang import Cluster
    from checker.library.constants import instantiate
    from checker.library.node_specs import find_protocol

    sizes = set[int]()
    with suppress(QuorateError):  # the error comes again, with better advice, when the service is resolved
        model = instantiate(find_protocol(spec), constants)
        if isinstance(model, Cluster) and (name := find_size_constant(model)):
            sizes = {getattr(each, name) for each in (model, *declared_models(model, free=True))}
    sizes = {size for size in sizes if size <= MAX_SIZE}
    return max(sizes) if sizes and DEFAULT_SIZE not in sizes else DEFAULT_SIZE


def simulate_deployment(spec: str, constants: Sequence[str], nodes: int) -> str | None:
    """Return the report of a violation with this many nodes, and with the faults that the model does not rule out."""
    from checker.checking.plan.cluster_stages import simulate_briefly
    from checker.checking.plan.larger_instances import bounds_among, raise_bounds
    from checker.checking.plan.recheck import Check
    from checker.checking.plan.simulation import can_simulate
    from checker.checking.plan.unrun_code import list_written_constants
    from checker.engine.search.options import CheckOptions
    from checker.lang import Cluster
    from checker.lang.model import constants_of
    from checker.lang.node_steps import find_original
    from checker.library.constants import name_in
    from checker.library.node_specs import find_protocol, instantiate_protocol
    from checker.report.text import render_brief

    model: Any = find_original(instantiate_protocol(find_protocol(spec), constants, nodes))
    if not (isinstance(model, Cluster) and can_simulate(model)):
        return None
    chosen = list_written_constants(type(model)) | set(map(name_in, constants))
    faults = tuple((name, value) for name, value in (("crashes", 1), ("lossy", True)) if name not in chosen)
    model = raise_bounds(model, faults) or model
    try:
        free = {"requests", *bounds_among(model, constants_of(model))} - {"crashes", *map(name_in, constants)}
    except QuorateError as error:
        click.echo(f"warning: the spec was not simulated, since {error.problem.what}", err=True)
        return None
    result = simulate_briefly(Check(model, CheckOptions(), {}, 0), free, STEPS)
    if result is None:
        return None
    return (
        f"{render_brief(result)}FAIL: `{result.violated[0].name}` is violated with {nodes} nodes, so no cluster was made. "
        "To deploy it anyway, add --unchecked."
    )


def read_export(file: str, nodes: Sequence[str] | None) -> dict[str, Any]:
    """Return the records of each node in the export of a spec. States name nodes, so any given `nodes` must be the same."""
    from impl.services.generic.spec_export import read_records

    records = read_records(file)
    if nodes is not None and [*nodes] != [*records]:
        raise click.UsageError(f"the export needs the nodes {', '.join(records)}, in that order")
    return records
