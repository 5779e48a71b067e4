"""A variant whose docstring starts with "Broken:" exists to fail; if it passes, the check misses its bug."""

from __future__ import annotations

from typing import Any

from attrs import evolve

from checker.lang.declarations import Declaration, declare
from checker.lang.model import Model
from checker.library.finding import is_broken
from checker.result.result import Result


def flag_unexpected_pass(result: Result, model: Model[Any] | Declaration) -> Result:
    """Add a warning if a broken variant passed, or only a note if the property it violates may have been left out."""
    if not (result.holds and is_broken(type(model.model if isinstance(model, Declaration) else model))):
        return result
    declaration = model if isinstance(model, Declaration) else declare(model)
    checked = {prop.name for prop in result.properties}
    groups = (declaration.properties, declaration.temporal, declaration.refinements)
    skipped = [f"`{prop.name}`" for group in groups for prop in group if prop.name not in checked]
    marked = f'`{declaration.name}` is marked "Broken:"'
    if skipped:
        note = f"{marked}, and may violate what was not checked: {', '.join(skipped)}."
        return evolve(result, notes=(*result.notes, note))
    warning = (
        f"{marked}, but no property is violated. Its bug may need larger constants, or a property that detects it; if "
        "it is correct, change the docstring."
    )
    return evolve(result, notes=(*result.notes, warning), warnings=(*result.warnings, warning))
