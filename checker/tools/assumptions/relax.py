"""Lists a model's assumptions and builds, for each, the model without it.

Three kinds of assumption are detected automatically:

- constant: a constant marked `Relaxed` that does not already have its relaxed value
- fairness: the fairness of an action or process, part of a `@fairness` method, or a premise of a temporal property; each
  method that returns one of these is a separate assumption, named after the method
- durable: a field of a node's state that survives a crash

A field is made volatile in a variant of the model in which nodes crash and restart. Each relaxed model is an
ordinary declaration, so the engines need no special support.
"""

import inspect
from collections.abc import Callable, Iterator
from functools import partial
from itertools import count, product
from typing import Any, cast, get_origin

from attrs import evolve, frozen

from checker.engine.declare import declare
from checker.engine.temporal.claims import assumed_in
from checker.engine.temporal.titles import formula_title
from checker.frontend.constants import with_shared_constants
from checker.frontend.declared import Constant, Declaration, Fairness
from checker.frontend.lowering.lowered import lowering_of
from checker.frontend.relaxed import relaxed_constants
from checker.lang import records, source
from checker.lang.errors import CallError, SpecError, suggestion
from checker.lang.hints import durability, function_hints, members, type_arguments
from checker.lang.introspection import own_annotations, signature
from checker.lang.model import ROLE, Model, constants_of
from checker.lang.node_handlers import fixed_fields, parts_of
from checker.lang.node_system import with_parts
from checker.lang.protocol import NodeProtocol, S
from checker.lang.temporal import Fair, Formula, all_of, conjuncts, now
from checker.result.assumptions import AssumptionKind


@frozen
class Assumption:
    """An assumption of a model: its name, a description of what dropping it allows, and the relaxed model."""

    kind: AssumptionKind
    name: str
    without: str
    declaration: Declaration


def assumptions_of(model: Model[Any]) -> list[Assumption]:
    """Return all assumptions of a model, in a fixed order: constants, fairness, durable fields.

    Raises SpecError for an error in the spec.
    """
    declaration = declare(model)
    assumptions = [
        *_constants(model, declaration),
        *_fairness_of_actions(declaration),
        *_fairness_of_methods(declaration),
        *_premises(model, declaration),
        *_durable(model, declaration),
    ]
    names: set[str] = set()
    for index, assumption in enumerate(assumptions):
        if assumption.name in names:
            assumptions[index] = evolve(assumption, name=f"{assumption.kind}-{assumption.name}")
        names.add(assumption.name)
    return assumptions


def waived_by(model: Model[Any]) -> list[tuple[str, str]]:
    """Return the assumptions marked `Relaxed` that a model does not make: each setting, and what it allows."""
    marks = relaxed_constants(type(model))
    values = {constant.name: constant.value for constant in declare(model).constants}
    return [
        (f"{name}={_format_constant(values[name])}", mark.words)
        for name, mark in marks.items()
        if mark.is_relaxed(values[name])
        and not (mark.along and not marks[mark.along].is_relaxed(values[mark.along]))
    ]


def without(model: Model[Any], name: str) -> Assumption:
    """Return the assumption with this name. Raises CallError if the model has none."""
    assumptions = {assumption.name: assumption for assumption in assumptions_of(model)}
    if name not in assumptions:
        raise CallError(
            "call/unknown-assumption",
            f"`{type(model).__name__}` makes no assumption `{name}`",
            why="`quorate assumptions` lists the model's assumptions.",
            instead=suggestion(name, assumptions) if assumptions else "Leave --without out.",
        )
    return assumptions[name]


# -- constants ------------------------------------------------------------------------------------


def _constants(model: Model[Any], declaration: Declaration) -> Iterator[Assumption]:
    constants = {constant.name: constant for constant in declaration.constants}
    marks = relaxed_constants(type(model))
    for name, mark in marks.items():
        if mark.is_relaxed(constants[name].value):
            continue
        changes = {name: mark.value}
        if mark.along and not marks[mark.along].is_relaxed(constants[mark.along].value):
            changes[mark.along] = marks[mark.along].value
        relaxed = declare(evolve(cast(Any, model), **changes))
        yield Assumption("constant", name, f"{mark.words} ({_format_changes(changes)})", relaxed)


def _format_changes(changes: dict[str, Any]) -> str:
    return ", ".join(f"{name}={_format_constant(value)}" for name, value in changes.items())


def _format_constant(value: Any) -> str:
    """Format a constant as it would be written after `-c`."""
    return str(value).lower() if isinstance(value, bool) else str(value)


# -- fairness -------------------------------------------------------------------------------------


def _fairness_of_actions(declaration: Declaration) -> Iterator[Assumption]:
    for action in declaration.actions:
        if action.fair is None:
            continue
        unfair = evolve(action, fair=None, per=())
        actions = tuple(unfair if other is action else other for other in declaration.actions)
        yield Assumption(
            "fairness",
            action.name,
            f"no {action.fair} fairness of {action.name}",
            evolve(declaration, actions=actions),
        )


def _fairness_of_methods(declaration: Declaration) -> Iterator[Assumption]:
    """Yield the assumptions in `@fairness` methods.

    Each helper method that they use is one assumption. Inline conditions that differ only in their arguments
    together form one.
    """
    helpers = _helpers(declaration.model)
    lowering = lowering_of(declaration.model)
    for method in declaration.fairness:
        if not hasattr(type(declaration.model) if lowering is None else lowering.original, method.name):
            process = method.name.rpartition("_is_fair")[0]
            others = tuple(other for other in declaration.fairness if other is not method)
            description = f"no fairness of the process {process}"
            yield Assumption("fairness", process, description, evolve(declaration, fairness=others))
            continue
        used = [name for name in helpers if _uses(declaration, method, name)]
        for name in used:
            yield _drop_helper(declaration, name)
        rest = _override_methods(declaration.model, {name: lambda _: all_of() for name in used})
        inline = [part for part in conjuncts(method.function(rest)) if isinstance(part, Fair)]
        for kind in dict.fromkeys(map(_kind, inline)):
            reduced = evolve(method, function=partial(_fairness_without, method.function, kind))
            fairness = tuple(reduced if other is method else other for other in declaration.fairness)
            several = len({*map(_kind, inline)}) > 1 or used
            title = next(formula_title(part) for part in inline if _kind(part) == kind)
            description = f"no {title}" if several else _describe_absence(method.function)
            yield Assumption(
                "fairness",
                f"{method.name}: {kind[0]} {', '.join(kind[1])}" if several else method.name,
                description,
                evolve(declaration, fairness=fairness),
            )


def _kind(part: Fair[Any]) -> tuple[str, tuple[str, ...], str]:
    """Return a key shared by fairness conditions that differ only in their arguments."""
    actions = tuple(pattern.action or "any step" for pattern in part.steps.patterns)
    return part.strength, actions, part.title


def _fairness_without(
    function: Callable[..., Formula[Any]], kind: tuple[Any, ...], model: Model[Any]
) -> Formula[Any]:
    """Return the formula of a `@fairness` method without the conditions of one kind."""
    parts = conjuncts(function(model))
    return all_of(*(part for part in parts if not (isinstance(part, Fair) and _kind(part) == kind)))


def _premises(model: Model[Any], declaration: Declaration) -> Iterator[Assumption]:
    """Yield the assumptions that temporal properties state as premises, through helper methods.

    A helper that a `@fairness` method also uses is skipped.
    """
    fair = {
        name for name in _helpers(model) if any(_uses(declaration, m, name) for m in declaration.fairness)
    }
    for name in _helpers(model):
        if name not in fair and _is_premise(declaration, name):
            yield _drop_helper(declaration, name)


def _helpers(model: Model[Any]) -> list[str]:
    """Return the names of the undecorated methods that take no arguments and return a formula."""
    names = []
    for name in dict.fromkeys(name for owner in reversed(type(model).__mro__) for name in vars(owner)):
        function = inspect.getattr_static(type(model), name)
        if not inspect.isfunction(function) or hasattr(function, ROLE) or name.startswith("__"):
            continue
        if len(signature(function).parameters) != 1:
            continue
        try:
            hint = function_hints(function).get("return")
        except SpecError:
            if "Formula" in str(own_annotations(function).get("return")):
                raise
            continue  # an unrelated helper may use a name that only type checkers know
        if (get_origin(hint) or hint) is Formula:
            names.append(name)
    return names


def _uses(declaration: Declaration, method: Fairness, name: str) -> bool:
    """True if a helper's formula is a conjunct of a `@fairness` method."""
    mark: Formula[Any] = now(lambda _: True)
    model = _override_methods(declaration.model, {name: lambda _: mark})
    return any(part is mark for part in conjuncts(method.function(model)))


def _is_premise(declaration: Declaration, name: str) -> bool:
    mark: Formula[Any] = now(lambda _: True)
    model = _override_methods(declaration.model, {name: lambda _: mark})
    return any(
        part is mark
        for prop in declaration.temporal
        for values in product(*(list(parameter.type.members()) for parameter in prop.parameters))
        for assumed in assumed_in(prop.function(model, *values))
        for part in conjuncts(assumed)
    )


def _drop_helper(declaration: Declaration, name: str) -> Assumption:
    """Return the assumption that a helper method states. In its relaxed model, the method is trivially true."""
    function = inspect.getattr_static(type(declaration.model), name)
    model = _override_methods(declaration.model, {name: lambda _: all_of()})
    return Assumption("fairness", name, _describe_absence(function), declare(model))


def _describe_absence(function: Callable[..., Any]) -> str:
    """Describe the absence of an assumption, using the method's docstring or name."""
    summary = inspect.cleandoc(function.__doc__ or "").partition("\n")[0]
    return f"not: {summary or function.__name__.replace('_', ' ')}"


# -- durable fields -------------------------------------------------------------------------------


def _durable(model: Model[Any], declaration: Declaration) -> Iterator[Assumption]:
    constants = {constant.name: constant for constant in declaration.constants}
    node = type_arguments(type(model), NodeProtocol).get(S)
    if node is None or "crashes" not in constants:
        return
    crashing = _enable_crashes(model, constants)
    change = "" if constants["crashes"].value else " (crashes=1)"
    fixed = {name for part in parts_of(type(model)) for name in fixed_fields(part.state)}
    marks = (pair for cls in members(node) for pair in durability(get_origin(cls) or cls).items())
    for field in dict.fromkeys(name for name, durable in marks if durable and name not in fixed):
        yield Assumption(
            "durable",
            field,
            f"`{field}` is lost in a crash{change}",
            declare(_make_volatile(crashing, field)),
        )


def _enable_crashes(model: Model[Any], constants: dict[str, Constant]) -> Model[Any]:
    """Return a variant of the model in which at least one node crashes and restarts."""
    changes: dict[str, Any] = {"crashes": max(1, constants["crashes"].value)}
    if "restarts" in constants:
        changes["restarts"] = True
    return cast("Model[Any]", evolve(cast(Any, model), **changes))


_serial = count(1)

_VOLATILE_TEMPLATE = """\
class {name}(Original):
    __slots__ = ()

    def recover(self, me, node):
        return evolve(super().recover(me, node), {field}=self.boot(me).{field})
"""


def _make_volatile(model: Model[Any], field: str) -> Model[Any]:
    """Return a variant of the model whose nodes lose a field in a crash.

    The subclass is generated as source text, because the compiler reads source.
    """
    cls = type(model)
    if any(fixed_fields(part.state) for part in parts_of(cls)):  # such a model cannot call `boot`
        parts = [
            evolve(x, lost={**x.lost, field: "True"}) if durability(x.state).get(field) else x
            for x in parts_of(cls)
        ]
        forgetful: type[Model[Any]] = with_parts(cls, parts)
        return with_shared_constants(forgetful, constants_of(model))
    file = f"<{cls.__name__} without {field} {next(_serial)}>"
    text = _VOLATILE_TEMPLATE.format(name=cls.__name__, field=field)
    source.register_text(file, text)
    names: dict[str, Any] = {"__name__": cls.__module__, "Original": cls, "evolve": records.evolve}
    exec(compile(text, file, "exec", dont_inherit=True), names)  # noqa: S102 - our text, and names of the spec
    subclass: type[Model[Any]] = names[cls.__name__]
    subclass.__doc__ = cls.__doc__
    return with_shared_constants(subclass, constants_of(model))


def _override_methods(model: Model[Any], methods: dict[str, Any]) -> Model[Any]:
    """Return a copy of the model with some methods overridden, keeping its name and constants."""
    cls = type(model)
    namespace = {"__module__": cls.__module__, "__doc__": cls.__doc__, "__slots__": ()}
    subclass: type[Model[Any]] = type(cls.__name__, (cls,), {**namespace, **methods})
    return with_shared_constants(subclass, constants_of(model))
