"""Builds the errors, with source locations, for mistakes that show up while a spec runs.

Each function returns the error for the caller to raise. It may rerun the spec's code to find the location.
"""

from collections.abc import Callable
from pathlib import Path
from traceback import walk_tb
from types import FunctionType
from typing import Any

import attrs

from checker.engine.reference.advice import advice
from checker.engine.search.system import Arguments, State
from checker.frontend.declared import Action, Declaration, Property
from checker.frontend.display.process_view import ProcessView
from checker.frontend.display.show import call, show
from checker.frontend.misuse import at_declaration
from checker.frontend.parameters import Parameter
from checker.lang import source
from checker.lang.cluster import Cluster
from checker.lang.errors import InternalError, Location, MisuseError, SpecError
from checker.lang.node_handlers import parts_of
from checker.lang.owners import is_spec_file, is_user_function
from checker.lang.plain import python_class
from checker.lang.protocol import NodeProtocol
from checker.lang.system_cluster import list_environment_methods
from checker.lang.types import Fault
from checker.lang.world import Asking, Firing, Starting
from checker.lang.wrappers import as_written


def _context_notes(
    declaration: Declaration, state: State, arguments: Arguments, action: Action
) -> tuple[str, ...]:
    names = [parameter.name for parameter in action.parameters]
    view, step = ProcessView(declaration), call(action.name, list(zip(names, arguments, strict=False)))
    if action.name in view.steps:
        instance = view.instance_of(view.steps[action.name], arguments)
        return (
            f"It happened in the state {show(view.visible(state))}, in which {'; '.join(view.whereabouts(state, [instance]))}.",
        )
    if (
        parts_of(cls := type(declaration.model))
        and action.name in list_environment_methods(cls)
        and state is not None
    ):
        event = " ".join(show(each) for each in arguments if not isinstance(each, frozenset))
        return (f"It happened in the step {event}, in {_describe_state(declaration, state)}.",)
    where = "" if state is None else f" in {_describe_state(declaration, state)}."
    return (f"It happened in {step}{where}",)


def _in_state(state: State, error: SpecError) -> SpecError:
    """Attach the current state to an error, so that the trace leading to it can be added later."""
    error.state = state
    return error


def _state_note(declaration: Declaration, state: State) -> str:
    return f"It happened in {_describe_state(declaration, state)}."


def _describe_state(declaration: Declaration, state: State) -> str:
    """Of a cluster of node classes, show only the nodes. The trace has the messages."""
    visible = ProcessView(declaration).visible(state)
    if not parts_of(type(declaration.model)):
        return f"the state {show(visible)}"
    return "a state in which " + " and ".join(
        f"{show(name)} is {show(node)}" for name, node in visible.nodes.items()
    )


def _call_arguments(declaration: Declaration, state: State | None, arguments: Arguments) -> Arguments:
    """Return the arguments of an action's function. An @initial method gets no state."""
    return (declaration.model, *arguments) if state is None else (declaration.model, state, *arguments)


def _format_exception(error: Exception) -> str:
    """Format an exception as Python does. Some, such as a bare `assert`, have no message."""
    return f"{type(error).__name__}: {error}".removesuffix(": ")


def describe_exception(error: Exception) -> str:
    """Format an exception, followed by the line of the spec that raised it."""
    text, at = _format_exception(error), place_of(error)
    return text if at is None else f"{text} ({Path(at.file).name}, line {at.line})"


def place_of(error: Exception) -> Location | None:
    """Return the innermost location in a traceback that belongs to the spec."""
    return source.at_raise(error, is_spec_file)


def raised(
    declaration: Declaration, action: Action, error: Exception, state: State, arguments: Arguments
) -> SpecError:
    """Return the error for an exception in an action or in the domain of one of its parameters."""
    if isinstance(error, InternalError | MemoryError | MisuseError):
        raise error
    at = place_of(error)
    if at is None and isinstance(declaration.model, NodeProtocol):
        return _bad_step(declaration, action, error, state, arguments)
    subject = f"the action `{action.name}`"
    why = "An action returns the next state, or None where it is not enabled; it never raises."
    instead = "Test for the case first and return None, or fix the expression shown here."
    if parts_of(type(declaration.model)) and (method := _find_node_method(error)):
        subject, why = f"`{method}` in a node", "A running node would drop the step."
        instead = "Test for the case first, or fix the expression shown here."
    if (step := ProcessView(declaration).steps.get(action.name)) is not None:
        subject = f"the process `{step.process.name}`"
        why = "No `raise` statement causes it, so it counts as a mistake in the spec, even under `except Exception`."
        instead = "Test for the case first, or fix the expression shown here."
        if isinstance(error, LookupError | ArithmeticError):
            instead += f" If the code expects this error, write `except {type(error).__name__}`."
    return _in_state(
        state,
        SpecError(
            "action/raises",
            f"{subject} of `{declaration.name}` raised {_format_exception(error)}",
            why=why,
            instead=advice(error) or instead,
            at=at or source.at_function(action.function),
            notes=_context_notes(declaration, state, arguments, action),
        ),
    )


def _find_node_method(error: Exception) -> str | None:
    """Return the name of the innermost function of the spec in a traceback, unless it is generated."""
    codes = [frame.f_code for frame, _ in walk_tb(error.__traceback__)]
    names = (code.co_qualname for code in reversed(codes) if is_spec_file(code.co_filename))
    return next((name.partition(".<locals>")[0] for name in names if not name.startswith("System.")), None)


_HANDLERS = {
    "boots": "start",
    "node_restarts": "start",
    "node_crashes": "recover",
    "timer_fires": "timeout",
    "client_requests": "request",
}
_HANDLER_OF_EVENT: dict[type[Any], str] = {Firing: "timeout", Starting: "start", Asking: "request"}


def _handler(declaration: Declaration, action: Action, arguments: Arguments) -> Callable[..., Any]:
    """Return the node's handler that a cluster action calls, such as `receive`; `boot` if the spec does not
    define it.
    """
    default = next(
        (_HANDLER_OF_EVENT[type(value)] for value in arguments if type(value) in _HANDLER_OF_EVENT), "receive"
    )
    cls: Any = type(declaration.model)
    handler: FunctionType = getattr(cls, _HANDLERS.get(action.name, default))
    return handler if is_user_function(handler) else cls.boot


def _bad_step(
    declaration: Declaration, action: Action, error: Exception, state: State, arguments: Arguments
) -> SpecError:
    """Return the error for a node protocol handler with an invalid return value."""
    handler = _handler(declaration, action, arguments)
    what = f"`{handler.__name__}` of `{declaration.name}` did not return a (node, effects) pair: {_format_exception(error)}"
    return _in_state(
        state,
        SpecError(
            "protocol/bad-step",
            "a node has no handler for a message" if parts_of(type(declaration.model)) else what,
            why="A handler returns the node's next state and a tuple of Send, SetTimer, CancelTimer or Reply.",
            instead="Return node, () for no effects, and node, (Send(to, message),) for one.",
            at=source.at_function(handler),
            notes=_context_notes(declaration, state, arguments, action),
        ),
    )


def _find_producer(
    declaration: Declaration, action: Action | None, field: str, arguments: Arguments
) -> Callable[..., Any] | None:
    """Return the method of a cluster spec that computed the value of a state field, such as `boot`.

    Returns None if the spec assigned the field directly, without a built-in cluster action.
    """
    source_action = action or declaration.initial[0]
    if not isinstance(declaration.model, Cluster) or is_spec_file(
        as_written(source_action.function).__code__.co_filename
    ):
        return None
    cls = type(declaration.model)
    if field == "history":
        return cls.begin_history if action is None else cls.remember
    if field == "nodes" and action is None:
        return cls.boot
    return _handler(declaration, source_action, arguments)


def outside_parameter(
    declaration: Declaration, action: Action, parameter: Parameter, fault: Fault
) -> SpecError:
    """Return the error for a parameter whose domain contains a value of the wrong type."""
    at = f" at `{fault.path}`" if fault.path else ""
    return SpecError(
        "action/outside-parameter",
        f"`{parameter.name}` of `{action.name}` ranges over a collection that holds {show(fault.value)}{at}, "
        f"which should be: {fault.bound or fault.expected}",
        why="Every argument must belong to the type of its parameter.",
        instead="Widen the annotation of the parameter, or leave the value out of the collection.",
        at=source.at_parameter(action.function, parameter.name),
    )


def no_initial_state(declaration: Declaration) -> SpecError:
    """Return the error for a model whose @initial methods return None for all arguments."""
    return SpecError(
        "model/no-initial-state",
        f"`{declaration.name}` has no initial state: its @initial methods return None for every choice",
        why="Without an initial state, every property would hold vacuously.",
        instead="Return a state for at least one choice of the parameters.",
        at=source.at_function(declaration.initial[0].function),
    )


def not_a_collection(declaration: Declaration, parameter: Parameter, value: Any) -> SpecError:
    """Return the error for a parameter domain that is not a collection."""
    domain = parameter.function
    assert domain is not None
    return SpecError(
        "action/bad-domain",
        f"`{domain.__name__}` of `{declaration.name}`, over which `{parameter.name}` ranges, returned "
        f"{show(value)}, which is not a collection",
        why="A parameter takes each member of its domain in turn.",
        instead="Return a set, a bag, a sequence, a range or a map; it may be empty.",
        at=source.at_returns(domain),
    )


def predicate_raised(
    declaration: Declaration, prop: Property, error: Exception, states: tuple[State, ...]
) -> SpecError:
    """Return the error for an exception in a property, a boundary or a @final predicate."""
    if isinstance(error, InternalError | MemoryError | MisuseError):
        raise error
    return _in_state(
        states[-1],
        SpecError(
            "property/raises",
            f"`{prop.name}` of `{declaration.name}` raised {_format_exception(error)}",
            why="A predicate is True or False in every reachable state.",
            instead=advice(error) or "Guard the expression: `x is None or ...`.",
            at=place_of(error) or source.at_function(prop.function),
            notes=(_state_note(declaration, states[-1]),),
        ),
    )


def undecided(declaration: Declaration, prop: Property, states: tuple[State, ...]) -> SpecError:
    """Return the error for a predicate that gave two different results for the same state."""
    return SpecError(
        "property/nondeterministic",
        f"`{prop.name}` of `{declaration.name}` gave two different answers for one state",
        why="A predicate is a function of the state alone: no randomness, clock, file or variable that "
        "outlives the call.",
        instead="Compute the answer from the state; record any history it needs in the state.",
        at=source.at_function(prop.function),
        notes=(_state_note(declaration, states[-1]),),
    )


def not_a_truth_value(
    declaration: Declaration, prop: Property, value: Any, states: tuple[State, ...]
) -> SpecError:
    """Return the error for a predicate that returned something other than True or False."""
    return SpecError(
        "property/not-a-bool",
        f"`{prop.name}` of `{declaration.name}` returned {show(value)}, not True or False",
        why="Relying on truthiness hides mistakes: an empty set would count as a violation.",
        instead="Return the condition, on every path through the function: `return s.free`."
        if value is None
        else "Return a comparison: `len(x) > 0`, `x is not None`.",
        at=source.at_last_line(prop.function, declaration.model, *states),
    )


def wrong_type(
    declaration: Declaration, action: Action, value: Any, state: State, arguments: Arguments
) -> SpecError:
    """Return the error for an action that returned something other than a state."""
    expected = declaration.state.cls.__name__
    hint = "a value" if isinstance(value, bool) or not attrs.has(type(value)) else "a record"
    return SpecError(
        "action/wrong-type",
        f"`{action.name}` returned {show(value)}, which is not a `{expected}`",
        why=f"It should return the next {expected}, or None where it is not enabled; this is {hint} of "
        f"type `{type(value).__name__}`.",
        instead=f"Return one {expected}, and let a parameter of the action range over the choices."
        if isinstance(value, list | tuple | set | frozenset)
        else f"Return evolve(s, ...) or a new {expected}(...).",
        at=source.at_last_line(action.function, *_call_arguments(declaration, state, arguments)),
        notes=_context_notes(declaration, state, arguments, action),
    )


def outside_type(
    declaration: Declaration,
    action: Action | None,
    fault: Fault,
    state: State,
    arguments: Arguments,
) -> SpecError:
    """Return the error for a successor or initial state with a value that is not of its declared type."""
    field = fault.path.partition("[")[0].partition("{")[0].partition(".")[0]
    at = at_declaration(declaration.state, fault.path)
    notes = _context_notes(declaration, state, arguments, action) if action and state is not None else ()
    name = f"`{action.name}`" if action else "an initial state"
    declared = f"The field is declared in {at}." if at else ""
    instead = "Fix the value, or the annotation of the field."
    producer = _find_producer(declaration, action, field, arguments)
    if producer is not None:
        name, declared, at = f"`{producer.__name__}`", "", source.at_function(producer)
        if field != "nodes":
            instead = "Fix the value, or the types in the brackets after NodeProtocol and Cluster."
    if action is not None:
        call_arguments = _call_arguments(declaration, state, arguments)
        at = source.at_last_line(action.function, *call_arguments, of=producer) or at
    return SpecError(
        "state/wrong-type" if fault.bound is None else "state/outside-bounds",
        f"{name} puts {show(fault.value)} ({type(fault.value).__name__}) into `{fault.path}`, "
        f"which should be: {fault.bound or fault.expected}",
        why="Every value of a state belongs to the type of its field.",
        instead=instead,
        at=at,
        notes=(*notes, declared) if declared else notes,
    )


def unhashable(
    declaration: Declaration, action: Action | None, state: State, before: State, arguments: Arguments
) -> SpecError:
    """Return the error for a state that contains a mutable value, such as a list, dict or set."""
    path, culprit = _find_mutable(state, "") or ("", state)
    name = f"`{action.name}`" if action else "an initial state"
    at = source.at_field(
        python_class(declaration.state.cls), path.lstrip(".").partition(".")[0].partition("[")[0]
    )
    if action is not None:
        at = source.at_last_line(action.function, *_call_arguments(declaration, before, arguments)) or at
    kind = type(culprit).__name__
    instead = {"list": "tuple(...)", "set": "frozenset(...)", "dict": "Map(...)"}.get(kind)
    return SpecError(
        "state/mutable",
        f"{name} puts a {kind} into `{path.lstrip('.')}`, a value that can be changed in place",
        why="States are stored and compared later, so they must be immutable.",
        instead=f"Write {instead} around it." if instead else "Use the immutable values of the language.",
        at=at,
        notes=_context_notes(declaration, before, arguments, action) if action and before is not None else (),
    )


def _find_mutable(value: Any, path: str) -> tuple[str, Any] | None:
    """Return the path to the innermost unhashable value, and that value."""
    try:
        hash(value)
    except TypeError:
        inner: list[tuple[str, Any]] = []
        if attrs.has(type(value)):
            inner = [(f"{path}.{a.name}", getattr(value, a.name)) for a in attrs.fields(type(value))]
        elif isinstance(value, tuple):
            inner = [(f"{path}[{position}]", item) for position, item in enumerate(value)]
        elif hasattr(value, "items"):
            inner = [(f"{path}[{key!r}]", item) for key, item in value.items()]
        for position, item in inner:
            culprit = _find_mutable(item, position)
            if culprit is not None:
                return culprit
        return path, value
    return None


def nondeterministic(
    declaration: Declaration,
    action: Action,
    state: State,
    arguments: Arguments,
    domain: Callable[..., Any] | None = None,
) -> SpecError:
    """Return the error for an action or parameter domain that gave two different results in the same state."""
    name = f"the action `{action.name}`" if domain is None else f"the domain `{domain.__name__}`"
    return SpecError(
        "action/nondeterministic",
        f"{name} of `{declaration.name}` gave two different answers in one state",
        why="An action is a function of the state and its parameters alone: no randomness, clock, "
        "file or variable that outlives the call.",
        instead="Make the choice a parameter, so that every value is explored.",
        at=source.at_function(domain or action.function),
        notes=_context_notes(declaration, state, arguments, action),
    )
