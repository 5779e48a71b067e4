"""Describes a model with processes as its author wrote it. Versions are compared in these terms, because the
generated actions and frames change with every `await`.
"""

import sys
from typing import TYPE_CHECKING, Any, cast

from attrs import evolve

from checker.frontend.counterparts import classes_in
from checker.frontend.declared import Declaration
from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.marks import roles_in
from checker.lang import source
from checker.lang.model import Role, constants_of
from checker.lang.plain import python_class
from checker.lang.types import RecordType

if TYPE_CHECKING:
    from checker.engine.asyncio.tables import Tables


def tables_of(declaration: Declaration) -> Tables:
    """Return the tables of a tabulated declaration."""
    return cast("Tables", cast(Any, declaration.tabulation).tables)


def as_written(declaration: Declaration) -> Declaration:
    """Return a declaration with the user's model, and without generated actions, fairness and final states.

    It serves to read the source, and cannot be searched.
    """
    if declaration.tabulation is not None:
        tables = tables_of(declaration)
        final = tuple(prop for prop in declaration.final if role_in(declaration, prop.name))
        fairness = tuple(method for method in declaration.fairness if role_in(declaration, method.name))
        return evolve(
            declaration,
            state=state_type(declaration),
            actions=tuple(tables.actions),
            final=final,
            fairness=fairness,
        )
    lowering = lowering_of(declaration.model)
    if lowering is None:
        return declaration
    own = roles_in(lowering.original)
    groups: dict[str, Any] = {
        group: tuple(item for item in getattr(declaration, group) if item.name in own)
        for group in ("actions", "fairness", "final")
    }
    return evolve(declaration, model=lowering.original(**constants_of(declaration.model)), **groups)


def state_type(declaration: Declaration) -> RecordType:
    """Return the type of the state. A tabulated declaration itself leaves the types of the fields open."""
    return declaration.state if declaration.tabulation is None else tables_of(declaration).context.layout.kind


def is_plain(declaration: Declaration) -> bool:
    """True if the spec's functions see mutable Python values."""
    return declaration.plain or declaration.tabulation is not None


def written_class(declaration: Declaration) -> type[Any]:
    """Return the user's class of a declared model."""
    lowering = lowering_of(declaration.model)
    return type(declaration.model) if lowering is None else lowering.original


def python_classes(declaration: Declaration) -> list[type[Any]]:
    """Return the user's classes that occur in the state."""
    classes = [python_class(cls) for cls in classes_in(state_type(declaration))]
    written = (next(base for base in cls.__mro__ if not _is_generated(base)) for cls in classes)
    return [cls for cls in written if cls is not object]


def _is_generated(cls: type[Any]) -> bool:
    return source.is_generated(getattr(sys.modules.get(cls.__module__), "__file__", None) or "")


def role_in(declaration: Declaration, name: str) -> str | None:
    """Return the kind of the decorator on one of the user's methods; None for a generated method."""
    role = roles_in(written_class(declaration)).get(name)
    return None if role is None else role.kind


def process_roles(declaration: Declaration) -> dict[str, Role]:
    """Return the options of each process, by name."""
    return {
        name: role for name, role in roles_in(written_class(declaration)).items() if role.kind == "process"
    }
