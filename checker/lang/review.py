"""What is wrong or doubtful in the classes of a model, whatever its constants are: looked at once for each class."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from types import FunctionType
from typing import Any

from checker.lang.bodies import check_body, hidden
from checker.lang.extension_rules import check_extensions
from checker.lang.marks import Marked
from checker.lang.model import Model
from checker.lang.names import check_names
from checker.lang.node_rules import check_node_protocol
from checker.lang.purity import check_purity
from checker.lang.reading import is_of_spec, methods_in, modules_of
from checker.lang.stray_marks import check_stray_marks
from checker.lang.types import FiniteType, RecordType
from checker.lang.unread import unread
from checker.lang.value_classes import classes_of, value_notes

_known: dict[type[Any], tuple[str, ...]] = {}


def review(
    cls: type[Model[Any]], state: RecordType, marked: Marked, types: Sequence[FiniteType]
) -> tuple[str, ...]:
    """Notes about a model and the classes of its values; SpecError for what can only be a mistake.

    `types` are those of constants and parameters.
    """
    if cls not in _known:
        values = classes_of([state, *types])
        mixin_notes = check_stray_marks(cls, [state, *types])
        check_node_protocol(cls)
        check_extensions(cls)
        check_names(cls, marked)
        for one in filter(is_of_spec, values):
            check_body(one)
        check_purity(marked, _methods(cls, values))
        files = [file for module in modules_of(cls) if (file := getattr(module, "__file__", None))]
        _known[cls] = (
            *mixin_notes,
            *unread(cls, state.cls, marked),
            *value_notes(values),
            *(note for file in files for note in hidden(file)),
        )
    return _known[cls]


def _methods(cls: type[Any], values: Iterable[type[Any]]) -> dict[str, list[FunctionType]]:
    """The functions that the name of a method may stand for, in a model and in its values."""
    found: dict[str, list[FunctionType]] = defaultdict(list)
    for owner in reversed(cls.__mro__):
        for name, function in methods_in(owner).items():
            found[name] = [function]
    for one in filter(is_of_spec, values):
        for owner in one.__mro__:
            for name, function in methods_in(owner).items() if is_of_spec(owner) else ():
                found[name].append(function)
    return dict(found)
