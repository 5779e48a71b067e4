"""Replays a trace in a related model, to find where the states first differ and which step that model cannot take."""

from collections.abc import Sequence
from typing import Any

from attrs import NOTHING

from checker.explorer.bounds import set_bounds
from checker.explorer.divergence import align_states, find_divergence, list_differing_methods
from checker.explorer.indicators import build_indicators
from checker.explorer.links import LinkedTrace
from checker.explorer.simulator import Execution, RefusedStep, Simulator, TraceState
from checker.explorer.view import build_frame
from checker.frontend.constants import defaults_of, with_shared_constants
from checker.frontend.display.changes import ABSENT, changes
from checker.frontend.display.show import show
from checker.lang.errors import CallError
from checker.lang.model import Model, constants_of, identify
from checker.lang.node_handlers import parts_of
from checker.library.discovery import is_broken, is_path, variant_of, with_variants

MAX_DIFFERENCES = 12


def build_counterpart(simulator: Simulator, cls: type[Model[Any]]) -> Simulator:
    """Return a simulator of `cls` with the same constants, unless their defaults are all that sets the two apart."""
    is_tabulated = simulator.system.declaration.tabulation is not None
    model = simulator.declared or simulator.model
    lifted = {name: n for name, n in constants_of(simulator.model).items() if n != getattr(model, name, 0)}

    def build(kept: Sequence[str]) -> Simulator:
        declared = _instantiate_like(model, cls, kept)
        return Simulator(set_bounds(declared, lifted), is_tabulated, simulator.declared and declared)

    other = build(())
    # A helper that only one of them has changes no step, unless an overriding method calls it.
    overrides = any(all(pair) for pair in list_differing_methods(simulator, other).values())
    overrides |= parts_of(type(simulator.model)) != parts_of(cls)
    overrides |= bool(_list_unclaimed(simulator, other))
    if overrides or simulator.system.action_names != other.system.action_names:
        return other
    ours, theirs = (defaults_of(each) for each in (type(simulator.model), cls))
    kept = [name for name, value in theirs.items() if value not in (NOTHING, ours.get(name))]
    return build(kept)


def _list_unclaimed(simulator: Simulator, other: Simulator) -> list[str]:
    """Return the safety properties that the `other` model does not have."""
    ours, theirs = (each.system.declaration.properties for each in (simulator, other))
    return [
        prop.name for prop in ours if prop.kind != "sometimes" and all(prop.name != x.name for x in theirs)
    ]


def _instantiate_like(model: Model[Any], cls: type[Model[Any]], kept: Sequence[str] = ()) -> Model[Any]:
    """Instantiate `cls` with the constants of `model`. Those in `kept` keep their defaults."""
    constants = {name: value for name, value in constants_of(model).items() if name not in kept}
    try:
        return with_shared_constants(cls, constants)
    except Exception as error:  # the class validates its own constants, and may raise anything
        raise CallError(
            "explore/not-alike",
            f"`{cls.__name__}` does not accept the constants of this trace: {error}",
            instead="Choose another model to compare with.",
        ) from error


def compare_trace(
    simulator: Simulator,
    trace: LinkedTrace,
    states: Sequence[TraceState],
    other: Simulator,
    only: int | None = None,
) -> dict[str, Any]:
    """Replay the trace in the `other` model, and return the comparison as JSON. With `only`, draw just that state."""
    if other.system.declaration.tabulation is not None and simulator.system.declaration.tabulation is None:
        raise CallError(
            "explore/not-alike",
            f"the processes of `{other.system.declaration.name}` cannot be lowered, so its steps have other names",
            why=f"{other.system.declaration.tabulation.obstacles[0].what}.",
            instead="Compare the two with `quorate diff`.",
        )
    execution = other.follow([state.taken for state in states])
    refused, count = execution.refused, len(execution.states)
    drawn = [at for at in range(count) if only is None or at == min(only, count - 1)]
    frames = {
        at: build_frame(other, execution.states[: at + 1], isolated=trace.find_partition(at)[1])
        for at in drawn
    }
    return {
        "name": other.system.declaration.name,
        "doc": other.system.declaration.doc,
        "steps": len(execution.states) - 1,
        "differs": _find_first_difference(simulator, states, other, execution),
        "parted": None if refused is None else _describe_refusal(states, refused),
        "lights": build_indicators(other, execution.states, stuck=False) if execution.states else [],
        "broken": is_broken(type(other.model)),
        "constants": _format_differing_constants(simulator.model, other.model),
        "unclaimed": _list_unclaimed(simulator, other),
        "divergence": find_divergence(simulator, states, other, execution),
        "frames": [
            frames.get(at)
            and {key: frames[at][key] for key in ("state", "scene", "picture", "listing", "verdict")}
            for at in range(count)
        ],
    }


def _format_differing_constants(*models: Model[Any]) -> list[list[str]]:
    """Return the assignments of each of two models to the constants in which they differ."""
    ours, theirs = map(constants_of, models)
    names = [name for name in ours if ours[name] != theirs.get(name, ours[name])]
    return [[f"{name} = {show(values[name])}" for name in names] for values in (ours, theirs)]


def _describe_refusal(states: Sequence[TraceState], refused: RefusedStep) -> dict[str, Any]:
    """Describe the step that the compared model cannot take. The step keeps its label from the user's trace."""
    event = states[refused.step].event
    where = "" if event.at is None else f"{show(event.at)}: "
    return {"step": refused.step, "what": f"take the step “{where}{event.label}”", "why": refused.why}


def _find_first_difference(
    simulator: Simulator, states: Sequence[TraceState], other: Simulator, execution: Execution
) -> dict[str, Any] | None:
    """Return the first step after which the two models' states differ, with the differences."""
    for index, pair in enumerate(zip(states, execution.states, strict=False)):
        ours, theirs = align_states(simulator, pair[0].state, other, pair[1].state)
        if simulator.system.declaration.tabulation is not None:  # only the shared states are values
            ours, theirs = simulator.system.processes.visible(ours), other.system.processes.visible(theirs)
        if type(ours) is not type(theirs):
            return None  # states of different types cannot be compared
        if ours != theirs:
            differences = changes(ours, theirs)
            lines = [
                {
                    "where": change.path,
                    "here": _format_value(change.before),
                    "there": _format_value(change.after),
                }
                for change in differences[:MAX_DIFFERENCES]
            ]
            return {"step": index, "changes": lines}
    return None


def _format_value(value: Any) -> str:
    return "" if value is ABSENT else show(value)


def find_correct_model(name: str, cls: type[Model[Any]]) -> dict[str, type[Model[Any]]]:
    """Return the correct model that a broken variant derives from, by name; nothing if there is none."""
    base: type[Model[Any]] | None = cls
    while base is not None and is_broken(base):
        base = variant_of(base)
    return {} if base is None or base is cls else {_name_base(name, cls, base): base}


def _name_base(name: str, cls: type[Model[Any]], base: type[Model[Any]]) -> str:
    if is_path(name) and base.__module__ == cls.__module__:
        return f"{name.rpartition(':')[0] if '.py:' in name else name}:{base.__name__}"
    return identify(base)


def find_related_models(name: str, cls: type[Model[Any]]) -> dict[str, type[Model[Any]]]:
    """Return the models that `cls` can be compared with, by name: its base model first, then the other variants."""
    base = variant_of(cls)
    if base is None:
        return dict(with_variants(name)[1:])
    base_name = _name_base(name, cls, base)
    variants = dict(with_variants(base_name))
    return {base_name: base, **{other: variant for other, variant in variants.items() if variant is not cls}}
