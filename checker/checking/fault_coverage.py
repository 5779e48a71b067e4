"""Warns of code that handles a fault which the model never injects, and which is therefore never checked.

That is a gap, unless the model has a budget for that fault, and the user has set it to 0.
"""

from collections.abc import Iterator

from checker.frontend.declared import Declaration
from checker.frontend.display.process_view import format_place
from checker.frontend.lowering.lowered import FaultHandler, lowering_of
from checker.lang import source
from checker.result.diagnostics import Diagnostic, WarningCode


def list_uninjected_faults(declaration: Declaration) -> Iterator[Diagnostic]:
    """Yield a warning for each handler that cannot run, and for each restart that cannot happen."""
    lowering = lowering_of(declaration.model)
    if lowering is None:
        return
    timeouts, crashes = (getattr(declaration.model, name, None) for name in ("timeouts", "crashes"))
    for handler in lowering.handlers:
        if not (handler.runs_on_timeout and timeouts):
            names = " or ".join(cls.__name__ for cls in handler.classes)
            text = f"the handler for {names} at {format_place(handler.at)} never runs for a fault. {_advise(handler, timeouts)}"
            yield Diagnostic(WarningCode.FAULT_NOT_INJECTED, text, handler.at, is_chosen=timeouts == 0)
    for process in lowering.processes:
        if process.restart and not crashes:
            text = f"`{process.name}` never restarts. No process crashes; {_enable('crashes', crashes)}."
            at = source.at_function(getattr(lowering.original, process.name))
            yield Diagnostic(WarningCode.FAULT_NOT_INJECTED, text, at, is_chosen=crashes == 0)


def _advise(handler: FaultHandler, timeouts: int | None) -> str:
    if not timeouts and (handler.runs_on_timeout or issubclass(TimeoutError, handler.classes)):
        return f"Nothing times out; {_enable('timeouts', timeouts)}."
    from asyncio import CancelledError  # most models never need asyncio

    if issubclass(CancelledError, handler.classes) and not issubclass(Exception, handler.classes):
        return "Nothing cancels this code; call it inside asyncio.timeout(...), with `timeouts: int = 1`."
    return "The model injects only TimeoutError, in calls of services; let a service raise this error, with `choose`."


def _enable(budget: str, value: int | None) -> str:
    return f"declare the constant `{budget}: int = 1`" if value is None else f"check with -c {budget}=1 too"
