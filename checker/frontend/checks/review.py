"""Runs the checks that depend only on a model's classes and not on its constants, once per class."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from checker.frontend.checks.class_bodies import check_body, find_shadowed
from checker.frontend.checks.extensions import check_extensions
from checker.frontend.checks.node_protocols import check_node_protocol
from checker.frontend.checks.purity import check_purity
from checker.frontend.checks.reserved_names import check_names
from checker.frontend.checks.stray_marks import check_stray_marks
from checker.frontend.checks.unused import find_unused
from checker.frontend.checks.value_classes import classes_of, value_notes
from checker.frontend.classes import modules_of
from checker.frontend.marks import Marked
from checker.frontend.owners import is_user_class
from checker.lang.errors import Problem
from checker.lang.model import Model
from checker.lang.types import FiniteType, RecordType

_diagnostics: dict[type[Any], tuple[Problem, ...]] = {}


def review(
    cls: type[Model[Any]], state: RecordType, marked: Marked, types: Sequence[FiniteType]
) -> tuple[Problem, ...]:
    """Return notes about a model and its value classes. Raises SpecError for a definite mistake.

    `types` are the types of the constants and of the action parameters.
    """
    if cls not in _diagnostics:
        values = classes_of([state, *types])
        mixin_notes = check_stray_marks(cls, [state, *types])
        check_node_protocol(cls)
        check_extensions(cls)
        check_names(cls, marked)
        for value_class in filter(is_user_class, values):
            check_body(value_class)
        check_purity(cls, marked, values)
        files = [file for module in modules_of(cls) if (file := getattr(module, "__file__", None))]
        _diagnostics[cls] = (
            *mixin_notes,
            *find_unused(cls, state.cls, marked),
            *value_notes(values),
            *(note for file in files for note in find_shadowed(file)),
        )
    return _diagnostics[cls]
