"""What a comparison needs to know of a model whose coroutines are run, and would otherwise learn from its lowering."""

from __future__ import annotations

import dis
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from importlib.util import find_spec
from types import FunctionType
from typing import TYPE_CHECKING, Any, cast

from checker.frontend.bytecode import nested_code
from checker.frontend.declarations import Declaration
from checker.frontend.methods import Method, steps_of
from checker.frontend.owners import Owner, is_user_class, is_user_function, owner_of
from checker.frontend.references import content
from checker.frontend.walker import Origin, Walker
from checker.lang import source
from checker.lang.errors import CallError

if TYPE_CHECKING:
    from checker.coroutines.faults import FaultBudget
    from checker.coroutines.tables import Tables


def tables_of(declaration: Declaration) -> Tables:
    """Return the tables of a tabulated declaration."""
    return cast("Tables", cast(Any, declaration.tabulation).tables)


class ReachedCode(Walker):
    """The user's own functions and classes that the steps of a model may use. Installed packages are left out."""

    def __init__(self, cls: type[Any], steps: Sequence[Method] | None = None) -> None:
        super().__init__()
        self.functions: list[FunctionType] = []
        self.classes: list[type[Any]] = []
        self._model = cls
        self.add_namespace(cls)
        self.walk([method.function for method in (steps_of(cls) if steps is None else steps)], Origin())

    def visit_function(self, function: FunctionType, origin: Origin) -> None:
        """Record a function. In a package's decorator, only find what it wraps."""
        if is_user_function(function) and is_own(function.__code__.co_filename):
            self.functions.append(function)
            super().visit_function(function, origin)
        else:
            self.follow(
                [vars(function).get("__wrapped__"), *map(content, function.__closure__ or ())], origin
            )

    def add_class(self, cls: type[Any]) -> None:
        """Record a class."""
        if cls in self.classes or issubclass(self._model, cls) or not is_user_class(cls):
            return
        with suppress(TypeError, OSError):  # it has no source
            if (at := source.at_class(cls)) is not None and is_own(at.file):
                self.classes.append(cls)
                super().add_class(cls)


def is_own(file: str) -> bool:
    """True for a file that two versions can differ in: the user's or the library's."""
    return owner_of(file) in (Owner.USER, Owner.LIBRARY)


def reject_late_imports(declaration: Declaration) -> None:
    """Raise CallError if a step imports one of the user's modules. It would not get its own version of it."""
    for function in ReachedCode(type(declaration.model)).functions if declaration.tabulation else ():
        instructions = (
            each for code in nested_code(function.__code__) for each in dis.get_instructions(code)
        )
        for name in (each.argval for each in instructions if each.opname == "IMPORT_NAME"):
            if not _is_common(name.partition(".")[0]):
                raise CallError(
                    "call/late-import",
                    f"`{function.__name__}` imports `{name or '.'}` while a process runs",
                    why="The processes are run as they are, and both versions would get the same module.",
                    instead="Import it at the top of the file.",
                    at=source.at_function(function),
                )


def _is_common(package: str) -> bool:
    """True for a package of Python or an installed one, of which there is only one version."""
    if package in sys.stdlib_module_names:
        return True
    with suppress(ImportError, ValueError):
        spec = find_spec(package)
        return spec is not None and spec.origin is not None and not is_own(spec.origin)
    return False


def list_budgets(declaration: Declaration) -> list[FaultBudget]:
    """Return the budgets of faults of a tabulated model, and none for any other."""
    return [] if declaration.tabulation is None else list(tables_of(declaration).budgets)


def find_smaller_budgets(old: Declaration, new: Declaration) -> Iterator[str]:
    """Yield each old budget of faults for which the new version has none as large, and aimed as widely."""
    unused = list_budgets(new)
    for budget in (budget for budget in list_budgets(old) if budget.limit):
        covering = [other for other in unused if _covers(other, budget)]
        if covering:
            unused.remove(next((other for other in covering if other.name == budget.name), covering[0]))
        else:
            yield budget.name


def _covers(new: FaultBudget, old: FaultBudget) -> bool:
    services = tuple(f"{call}." for call in new.calls)
    has_calls = all(call in new.calls or call.startswith(services) for call in old.calls)
    return (
        type(new.mark) is type(old.mark)
        and new.mark.raises.__qualname__ == old.mark.raises.__qualname__
        and new.limit >= old.limit
        and (not new.processes or (bool(old.processes) and old.processes <= new.processes))
        and (not new.calls or (bool(old.calls) and has_calls))
    )
