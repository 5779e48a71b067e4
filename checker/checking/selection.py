"""Selects the properties of a model to check: all of them, or those that the user names."""

from collections.abc import Sequence
from typing import Any

from attrs import evolve, frozen

from checker.engine.search.search import DEADLOCK
from checker.frontend.declared import FAIRNESS, STEPS, Declaration, Property, Refinement, Temporal
from checker.frontend.lowering.lowered import lowering_of
from checker.lang.consistency import list_consistency_models, without_consistency_models
from checker.lang.errors import CallError, suggestion
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode


@frozen
class Selection:
    """The selected properties, and whether to check for deadlocks. `notes` list what was skipped."""

    properties: tuple[Property, ...]
    temporal: tuple[Temporal, ...]
    refinements: tuple[Refinement, ...]
    deadlock: bool
    notes: tuple[Diagnostic, ...] = ()


def select(
    declaration: Declaration, names: Sequence[str] | None, deadlock: bool, *, lemmas: bool = False
) -> Selection:
    """Select the named properties, or all of them if `names` is None.

    A lemma is included if it is named or if `lemmas` is true. Raises CallError for an unknown name.
    """
    added = [*declaration.lemmas] if lemmas else []
    skipped = ", ".join(f"`{name}`" for name in declaration.network_lemmas)
    text = f"lemmas that read the network of a proof were not checked ({skipped}): only `quorate prove` tests them."
    notes = (Diagnostic(NoteCode.PROPERTIES_SKIPPED, text),) if lemmas and skipped else ()
    if names is None:
        properties = (*declaration.properties, *added)
        return Selection(properties, declaration.temporal, declaration.refinements, deadlock, notes)
    states = {prop.name: prop for prop in (*declaration.properties, *declaration.lemmas)}
    temporal = {prop.name: prop for prop in declaration.temporal}
    refinements = {refinement.name: refinement for refinement in declaration.refinements}
    known = names_of(declaration)
    for name in names:
        if name.endswith(FAIRNESS) and name.removesuffix(FAIRNESS) in refinements:
            raise _fairness_alone(name.removesuffix(FAIRNESS))
        if name in declaration.network_lemmas:
            raise CallError(
                "call/unknown-property",
                f"the lemma `{name}` reads the network of a proof, which the states of a search lack",
                instead="Test it with `quorate prove`.",
            )
        if name not in known:
            raise CallError(
                "call/unknown-property",
                f"`{declaration.name}` has no property `{name}`",
                instead=suggestion(name, known),
            )
    if DEADLOCK in names and not deadlock:
        raise CallError(
            "call/contradiction",
            f"`{DEADLOCK}` is selected, but deadlock checking is turned off",
            instead="Remove one of the two (on the command line, --no-deadlock or the --property).",
        )
    lowering = lowering_of(declaration.model)
    if DEADLOCK in names and lowering and lowering.failure_invariant:
        # A state with a failed process is final, so the deadlock check alone would accept it.
        names = [*names, lowering.failure_invariant]
    if declaration.tabulation is not None:  # a failure stops all processes that share a heap
        needs_end = not set(names).isdisjoint(declaration.tabulation.at_end)
        names = [*names, "no_process_fails", *(["processes_end"] if needs_end else [])]
    if lowering and lowering.end_guard and not set(names).isdisjoint(lowering.at_end):
        names = [*names, lowering.end_guard]
    return Selection(
        tuple(prop for prop in states.values() if prop.name in names or prop in added),
        tuple(prop for prop in temporal.values() if prop.name in names),
        tuple(
            refinement if refinement.name in names else refinement.steps
            for refinement in refinements.values()
            if refinement.name in names or refinement.steps.name in names
        ),
        DEADLOCK in names,
        notes,
    )


def list_guards(declaration: Declaration, chosen: Selection) -> tuple[Property, ...]:
    """Return the `sometimes` properties that were not selected. They get no verdict, but still guard against vacuity."""
    if not (
        chosen.temporal or chosen.refinements or any(prop.kind != "sometimes" for prop in chosen.properties)
    ):
        return ()
    selected = {prop.name for prop in chosen.properties}
    return tuple(
        prop for prop in declaration.properties if prop.kind == "sometimes" and prop.name not in selected
    )


def names_of(declaration: Declaration) -> list[str]:
    """Return every name that `--property` accepts for a model."""
    marked = (declaration.properties, declaration.lemmas, declaration.temporal, declaration.refinements)
    steps = [prop.steps.name for prop in declaration.refinements]
    return [*(prop.name for group in marked for prop in group), *steps, DEADLOCK]


def _fairness_alone(refinement: str) -> CallError:
    return CallError(
        "call/unknown-property",
        f"`{refinement}{FAIRNESS}` cannot be checked on its own",
        why="The abstract fairness can be checked only after every step is known to refine an abstract step.",
        instead=f"Name `{refinement}`, which covers both parts, and let `quorate check` decide it; "
        f"`{refinement}{STEPS}` covers only initial states and steps.",
    )


def only_safety(chosen: Selection, names: Sequence[str] | None, why: str) -> Selection:
    """Drop the temporal properties, which this mode cannot check for the reason `why`.

    Raises CallError if one of them was selected by name.
    """
    if not chosen.temporal:
        return chosen
    titles = _titles(chosen.temporal)
    if names is not None:
        raise CallError(
            "call/temporal",
            f"{titles} can only be checked by exploring every state",
            why=f"It is a temporal property, and {why}.",
            instead="Use `quorate check` without --compact, or name other properties.",
        )
    note = Diagnostic(NoteCode.PROPERTIES_SKIPPED, f"liveness was not checked ({titles}): {why}.")
    return evolve(chosen, temporal=(), notes=(*chosen.notes, note))


NOT_ASKED = "temporal properties are turned off"
"""The reason given when the caller turns temporal properties off."""


def without_temporal(chosen: Selection, names: Sequence[str] | None) -> Selection:
    """Drop the temporal properties because the caller turned them off.

    Raises CallError if one of them was selected by name.
    """
    if chosen.temporal and names is not None:
        raise CallError(
            "call/contradiction",
            f"{_titles(chosen.temporal)} is selected, but temporal properties are turned off",
            instead="Remove one of the two (on the command line, --no-temporal or the --property).",
        )
    return only_safety(chosen, None, NOT_ASKED)


def _titles(properties: Sequence[Temporal]) -> str:
    return ", ".join(f"`{prop.name}`" for prop in properties)


def skip_consistency_models(model: Any, names: Sequence[str] | None) -> tuple[Any, tuple[Diagnostic, ...]]:
    """Return a model for a proof, and a note if it lacks something. Raises CallError if that was selected by name."""
    if not (declared := list_consistency_models(type(model))):
        return model, ()
    text = f"a proof skips {', '.join(f'`{name}`' for name in declared)}: only `quorate check` decides a consistency model."
    if not declared.keys().isdisjoint(names or ()):
        raise CallError(
            "call/temporal", text.removesuffix("."), instead="Use `quorate check`, or name other properties."
        )
    return without_consistency_models(model), (Diagnostic(WarningCode.CLAIM_NOT_PROVED, text),)
