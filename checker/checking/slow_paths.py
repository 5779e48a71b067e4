"""Names the lines that keep a spec from the checker's fast paths. The verdict is the same without them.

Code that the native engine cannot compile has a note of its own, from `engines`.
"""

from collections.abc import Iterator
from typing import Any

from checker.frontend.declared import Declaration
from checker.frontend.display.process_view import format_place
from checker.frontend.frozen_cluster import list_overrides
from checker.lang import source
from checker.lang.errors import Location
from checker.lang.node_handlers import is_generated_cluster, parts_of
from checker.lang.node_steps import STEPS
from checker.lang.system_cluster import list_own_classes
from checker.result.diagnostics import Diagnostic, NoteCode


def list_slow_paths(declaration: Declaration) -> Iterator[Diagnostic]:
    """Yield a note for each fast path that a spec loses, with the first line that causes it."""
    cls = type(declaration.model)
    if declaration.tabulation is None and (use := declaration.guard.not_inert) is not None:
        yield _note(
            f"because of `{use[0]}`, Quorate watches each step for side effects, and uses only one core. That can make "
            "a default check ten times as slow. For speed, keep it out of steps and properties.",
            use[1],
        )
    if not parts_of(cls):
        return
    from checker.engine.network.direct_calls import list_guarded_values  # other models never need this import

    for method in [*list_overrides(cls), *_list_replaced_handlers(cls)][:1]:
        yield _note(
            f"`{getattr(method, '__name__', method)}` replaces a method of `System`, so each step builds the state of the "
            "whole cluster. The simulator then takes a hundredth of its usual steps. Add an action instead, if you can.",
            source.at_function(method),
        )
    for owner, name in [*list_guarded_values(declaration)][:1]:
        if issubclass(owner, cls):
            cause, remedy = (
                f"the constant `{name}` is not an int, a bool or a str",
                "Make it a global, if no check varies it.",
            )
            owner = next(
                (part.code for part in parts_of(cls) if name in part.code.__quorate_constants__), owner
            )
        else:
            cause, remedy = (
                f"the spec depends on the order of a dict in `{name}`",
                "Keep the order in a list.",
            )
        yield _note(
            f"{cause}, so each call of a handler gets new copies of its arguments. That adds about a tenth to a default check. {remedy}",
            source.at_field(owner, name),
        )


def _list_replaced_handlers(cls: type[Any]) -> list[Any]:
    owners = (owner for owner in list_own_classes(cls) if not is_generated_cluster(owner))
    return [vars(owner)[name] for owner in owners for name in STEPS if name in vars(owner)]


def _note(text: str, at: Location | None) -> Diagnostic:
    return Diagnostic(NoteCode.SLOW_PATH, f"{format_place(at)}: {text}" if at else text, at)
