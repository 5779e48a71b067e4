"""Checks properties as the old version defines them on the steps of the new version.

An old property keeps its own helpers, class attributes, constants and classes, and the old fairness and boundary.
It is called on the old model, with each state translated or copied into the old classes. Where its source can be copied into
the new model without changing its meaning, it is copied instead, so that the native engine can run it.
"""

import ast
from collections.abc import Callable, Collection, Sequence
from functools import wraps
from typing import Any

import attrs
from attrs import evolve

from checker.engine.declare import declare
from checker.engine.search.options import Engine
from checker.engine.search.search import DEADLOCK
from checker.engine.temporal.claims import action_fairness
from checker.engine.temporal.refinement.abstract import abstract_of
from checker.engine.why.explain import explain_false, explain_step
from checker.frontend.counterparts import convert_record, pair_classes, translate
from checker.frontend.declared import Action, Declaration, Fairness, Property, Refinement, Temporal
from checker.frontend.display.show import show
from checker.frontend.equivalence.same_code import SameCode
from checker.frontend.marks import marked_methods
from checker.frontend.methods import Method, mangled, name_of_model
from checker.frontend.references import MISSING
from checker.lang.consistency import list_recorded_replies
from checker.lang.errors import QuorateError, SpecError
from checker.lang.extensions import extended_types, method_hints
from checker.lang.hints import sort_sizes, type_arguments
from checker.lang.introspection import set_annotations
from checker.lang.model import ROLE, Model, constants_of
from checker.lang.plain import field_names
from checker.lang.source import Definition
from checker.lang.temporal import Fair, Formula, Now, Pattern, Taken, all_of, conjuncts
from checker.lang.world import SystemWorld
from checker.result.exploration import Move
from checker.result.result import Evidence, PropertyResult, Verdict
from checker.tools.diff.fairness import InheritedSteps, fairness_of
from checker.tools.diff.footprint import Footprint
from checker.tools.diff.rewriting import Draft, derived, renamed, with_environment
from checker.tools.diff.same_property import Match, PropertyMatcher, method_name, properties_of
from checker.tools.diff.searching import Scope, Searching
from checker.tools.diff.written import as_written, python_classes, role_in


def check_old_properties(
    names: Sequence[str],
    old: Declaration,
    shared: PropertyMatcher,
    searching: Searching,
    budget: Scope,
) -> dict[str, PropertyResult]:
    """Check the old version's properties against the new version's steps, and return their results by name.

    A property that cannot be evaluated on those steps is `unknown`. `old` is the old version with its own
    constants. `shared` holds the old version with the new search bounds, which its `@final` and `@boundary`
    predicates use.
    """
    if any(version.adapter or version.tabulation for version in (old, shared.new)):
        return {name: _check_plain(name, old, shared, searching, budget) for name in names}
    try:
        hybrid = _Hybrid(old, shared)
        declaration = hybrid.declaration(names)
        engine: Engine = "auto" if hybrid.is_compilable else "python"
        result = searching.probe(declaration, names, budget, engine, symmetry=hybrid.is_symmetric)
    except QuorateError as error:
        if len(names) > 1:  # one property that cannot be evaluated must not hide the others
            separately = (check_old_properties([name], old, shared, searching, budget) for name in names)
            return {name: verdict for verdicts in separately for name, verdict in verdicts.items()}
        return {names[0]: _unknown(names[0], error.problem.what)}
    return {} if result is None else {prop.name: hybrid.explain(prop) for prop in result.properties}


def _unknown(name: str, reason: str, kind: Any = "always") -> PropertyResult:
    return PropertyResult(name, kind, "", Verdict(Evidence.UNKNOWN), reason)


def _check_plain(
    name: str, old: Declaration, shared: PropertyMatcher, searching: Searching, budget: Scope
) -> PropertyResult:
    """Check one old predicate if either version has plain types. It gets a copy of each Python state."""
    prop, role = properties_of(old).get(name), role_in(old, name)
    if not isinstance(prop, Property) or role is None:
        return _unknown(name, "with plain types or processes, this works only for the spec's own predicates")
    if not shared.same_boundary() or (role == "at_end" and not shared.same_end()):
        return _unknown(name, "the versions differ in their boundaries, or in the processes that must end")
    model, alias = shared.new.model, f"old_{name}"
    before, after = (
        {cls.__name__ for cls in list_recorded_replies(type(each))} for each in (old.model, model)
    )
    if before and before != after and "operations" in Footprint(as_written(old), name).attributes:
        return _unknown(name, "the new version does not record the same replies for a consistency model")
    methods = {
        alias: _on_new_states(as_written(old), shared.new, prop),
        "__module__": type(model).__module__,
        "__slots__": (),
    }
    cls = type(type(model).__name__, (type(model),), methods)
    try:
        hybrid = cls(**constants_of(model))
        checked = searching.probe(hybrid, [alias], budget, "python", symmetry=False)
    except QuorateError as error:
        return _unknown(name, error.problem.what)
    result = (
        _unknown(name, "it was not checked") if checked is None or not checked.properties else checked[alias]
    )
    why = (f"{name} is false as the old version defines it",) if result.why else ()
    return evolve(result, name=name, why=why)


def _on_new_states(old: Declaration, new: Declaration, prop: Property) -> Callable[..., bool]:
    """Return a method for the new model that evaluates an old predicate."""
    function, role = marked_methods(type(old.model))[prop.name]
    classes = {cls.__name__: cls for cls in python_classes(old)}
    state_class = next(iter(type_arguments(type(old.model), Model).values()))
    if all(SystemWorld in python_classes(version) for version in (old, new)):
        state_class = SystemWorld  # the type argument is its base, which lacks fields such as `operations`
    reads_labels = "at" in Footprint(old, prop.name).attributes

    def convert(state: Any) -> Any:
        converted = convert_record(state, state_class, lambda cls: classes.get(cls.__name__, cls))
        if reads_labels and "at" not in field_names(state_class):
            vars(converted)["at"] = lambda *arguments, **named: state.at(*arguments, **named)
        return converted

    def of_state(self: Any, s: Any) -> bool:
        return bool(function(old.model, convert(s)))

    def of_step(self: Any, before: Any, after: Any) -> bool:
        return bool(function(old.model, convert(before), convert(after)))

    method: Callable[..., bool] = of_step if prop.kind == "step" else of_state
    set_annotations(method, {})
    setattr(method, ROLE, role)
    return method


class _Hybrid:
    """Builds a declaration with the new steps and old properties."""

    def __init__(self, old: Declaration, shared: PropertyMatcher) -> None:
        self.old, self.new, self.shared = old, shared.new, shared
        self.counterparts = pair_classes(old.state, self.new.state)
        self.drafts: list[Draft] = []
        self.values: dict[str, Any] = {}
        self.is_compilable = not self.counterparts
        self.is_symmetric = True
        self.unclear: str | None = None
        """The reason if the fairness of some added actions was dropped. A liveness violation then proves nothing."""

    def declaration(self, names: Sequence[str]) -> Declaration:
        known = properties_of(self.old)
        methods = dict.fromkeys(method_name(known[name]) for name in names if name != DEADLOCK)
        chosen = [known[name] for name in methods]
        # An unchanged definition needs no translation, which fails on states that only the new version has.
        unchanged = {
            prop.name
            for prop in chosen
            if not isinstance(prop, Property)
            and self.old.model == self.shared.old.model
            and self.shared.match(prop.name) is Match.SAME
        }
        chosen = [prop for prop in chosen if prop.name not in unchanged]
        predicates = [prop for prop in chosen if not isinstance(prop, Temporal)]
        final = self.shared.old.final if DEADLOCK in names else ()
        boundary = None if self.shared.same_boundary() else self.shared.old.boundary
        copies = {prop.name: self._copy(self.old, prop.name) for prop in predicates}
        copies |= {
            predicate.name: self._copy(self.shared.old, predicate.name)
            for predicate in (*final, *(boundary or ()))
        }
        base = type(self.new.model)
        holder = type("OldValues", (), {"__slots__": (), "__module__": base.__module__, **self.values})
        cls = derived(base, base.__name__, self.drafts, more_bases=(holder,))

        def move(prop: Any, home: Declaration) -> Any:
            copy = copies[prop.name]
            return evolve(
                prop, function=self._delegate(prop.function, home) if copy is None else vars(cls)[copy]
            )

        moved = [move(prop, self.old) for prop in predicates]
        new = declare(cls(**constants_of(self.new.model)))
        new = evolve(
            new,
            properties=tuple(prop for prop in moved if isinstance(prop, Property) and prop.kind != "lemma"),
            lemmas=tuple(prop for prop in moved if isinstance(prop, Property) and prop.kind == "lemma"),
            refinements=(
                *(self._refinement(prop) for prop in moved if isinstance(prop, Refinement)),
                *(refinement for refinement in new.refinements if refinement.name in unchanged),
            ),
            temporal=(
                *(self._temporal(prop) for prop in chosen if isinstance(prop, Temporal)),
                *(prop for prop in new.temporal if prop.name in unchanged),
            ),
            final=tuple(move(predicate, self.shared.old) for predicate in final),
            boundary=new.boundary
            if boundary is None
            else tuple(move(predicate, self.shared.old) for predicate in boundary),
        )
        if (new.temporal or new.refinements) and not self.shared.same_fairness():
            self.is_symmetric = False
            self.is_compilable &= not self.shared.renaming.added
            formula = self._old_fairness()
            actions = tuple(evolve(action, fair=None, per=()) for action in new.actions)
            new = evolve(new, actions=actions, fairness=(Fairness("fairness", lambda _: formula, ""),))
        return new

    def explain(self, result: PropertyResult) -> PropertyResult:
        """Explain a violation by the source and the values of the old property."""
        prop, trace = properties_of(self.old).get(result.name), result.trace
        if self.unclear and trace is not None and isinstance(prop, Temporal | Refinement):
            return _unknown(result.name, self.unclear, result.kind)
        if not isinstance(prop, Property) or trace is None or result.holds:
            return result
        indices = {action.name: index for index, action in enumerate(self.new.actions)}
        moves = [
            Move(step.state, indices.get(step.action or ""), tuple(value for _, value in step.arguments))
            for step in trace.steps
        ]
        moves[-2:] = [evolve(move, state=translate(move.state, self.counterparts)) for move in moves[-2:]]
        explain = explain_step if prop.kind == "step" else explain_false
        return evolve(result, why=tuple(explain(evolve(self.old, actions=self.new.actions), prop, moves)))

    # -- calling the old model --

    def _delegate(self, function: Callable[..., Any], home: Declaration) -> Callable[..., Any]:
        self.is_compilable = self.is_symmetric = False

        @wraps(function)
        def call(_: Any, *states: Any) -> Any:
            return function(home.model, *translate(states, self.counterparts))

        return call

    def _temporal(self, prop: Temporal) -> Temporal:
        self.is_symmetric = False

        @wraps(prop.function)
        def formula(_: Any, *arguments: Any) -> Formula[Any]:
            return self._translate(prop.function(self.old.model, *arguments))  # type: ignore[no-any-return]

        return evolve(prop, function=formula)

    def _translate(self, part: Any) -> Any:
        """Adapt a formula, or a part of one, so that its predicates accept states of the new version."""
        if not self.counterparts:
            return part
        match part:
            case Now(predicate):
                return Now(self._translate_predicate(predicate))
            case Pattern(where=where):
                return part if where is None else evolve(part, where=self._translate_predicate(where))
            case tuple():
                return tuple(map(self._translate, part))
            case Formula():
                names = [field.name for field in attrs.fields(type(part))]
                return evolve(part, **{name: self._translate(getattr(part, name)) for name in names})
        return part

    def _translate_predicate(self, predicate: Callable[..., bool]) -> Callable[..., bool]:
        @wraps(predicate)
        def call(*values: Any, **named: Any) -> bool:
            named = {name: translate(value, self.counterparts) for name, value in named.items()}
            return predicate(*translate(values, self.counterparts), **named)

        return call

    def _refinement(self, refinement: Refinement) -> Refinement:
        """Return an old refinement with the constants of its abstract model fixed at their old values.

        They would otherwise be derived from the new version's constants.
        """
        original = next(candidate for candidate in self.old.refinements if candidate.name == refinement.name)
        wanted = constants_of(abstract_of(self.old, original).model)
        current = constants_of(self.new.model)
        defaults = {attribute.name: attribute.default for attribute in attrs.fields(refinement.abstract)}  # type: ignore[arg-type]
        overrides = {
            name: repr(value) for name, value in wanted.items() if current.get(name, defaults[name]) != value
        }
        return evolve(refinement, given=tuple(overrides.items()))

    # -- fairness: the old one for the old steps, while an added action brings its own for new steps --

    def _with_old_fairness(self, action: Action, old: Action) -> Action:
        before, after = ([parameter.name for parameter in each.parameters] for each in (old, action))
        names = (
            {name: name for name in after}
            if {*old.per} <= {*after}
            else dict(zip(before, after, strict=False))
        )
        if not {*old.per} <= names.keys():
            raise SpecError(
                "fairness/action", f"`{action.name}` lacks a parameter that its old fairness ranges over"
            )
        return evolve(action, fair=old.fair, per=tuple(names[name] for name in old.per))

    def _find_unclear_origins(self) -> dict[str, str]:
        """Find the added fair actions that may have taken over steps of a removed action, each with a reason.

        Such an action may replace a removed action that had different fairness, or may be split off from one.
        """
        renaming, reasons = self.shared.renaming, {}
        fair = [action for action in renaming.added if action.fair or _list_conditions(action, self.new)]
        for action in fair:
            fairness = fairness_of(action), _list_conditions(action, self.new)
            for old in renaming.removed:
                if action.name in reasons:
                    break
                if (fairness_of(old), _list_conditions(old, self.shared.old)) != fairness:
                    reasons[action.name] = f"`{action.name}` may replace `{old.name}`, whose fairness differs"
                elif len(renaming.added) > len(renaming.removed):
                    reasons[action.name] = (
                        f"`{action.name}` may be a part of `{old.name}` with fairness of its own"
                    )
        return reasons

    def _old_fairness(self) -> Formula[Any]:
        old, origins = self.shared.old, self.shared.renaming.origins
        steps = InheritedSteps(old, self.new, self.shared.counterparts)
        names: dict[str | None, str | None] = {name: name for name in (None, *_action_names(self.new))}
        names |= {origin.name: name for name, origin in origins.items()}
        parts: list[Fair[Any]] = []
        for fair in _list_assumptions(old):
            patterns = tuple(
                evolve(pattern, action=names[pattern.action])
                for pattern in fair.steps.patterns
                if pattern.action in names
            )
            parts.append(evolve(fair, steps=Taken((*self._translate(patterns), *steps.inherited(fair)))))
        successors = {
            origins[action.name].name: action for action in self.new.actions if action.name in origins
        }
        for action in old.actions:
            successor = successors.get(action.name)
            kept = [] if successor is None else [*action_fairness(self._with_old_fairness(successor, action))]
            inherited = {
                _format_instance(fair): evolve(fair, steps=Taken(steps.inherited(fair)))
                for fair in action_fairness(action)
            }
            for fair in kept:
                match = inherited.pop(_format_instance(fair), None)
                parts.append(fair if match is None else evolve(fair, steps=fair.steps | match.steps))
            parts += inherited.values()
        unclear = self._find_unclear_origins()
        self.unclear = next(iter(unclear.values()), None)
        for fair in (
            *_list_assumptions(self.new),
            *(part for action in self.new.actions for part in action_fairness(action)),
        ):
            if not any(pattern.action in unclear for pattern in fair.steps.patterns):
                parts.append(steps.own(fair))
        return all_of(*(fair for fair in parts if fair.steps.patterns))

    # -- copying the old source --

    def _copy(self, home: Declaration, name: str) -> str | None:
        """Draft copies of a method and its helpers. Return the copy's name, or None if copying might change
        its meaning.
        """
        reads, cls = Footprint(home, name), type(home.model)
        old_constants, new_constants = constants_of(home.model), constants_of(self.new.model)
        has_other_types = old_constants != new_constants or extended_types(cls)
        if self.counterparts or reads.incomplete or (reads.enumerates and has_other_types):
            return None
        if sort_sizes(cls, old_constants) != sort_sizes(type(self.new.model), new_constants):
            return None
        prefix = f"_old{len(self.drafts)}"  # private, or the copies would be reviewed as misspelt overrides
        copies = {method: f"{prefix}_{index}_{method.name}" for index, method in enumerate(reads.methods)}
        changed = {
            key: value
            for key, value in reads.values.items()
            if not SameCode().values(value, new_constants.get(key, MISSING))
        }
        try:
            drafts = [renamed(cls, method, copies.get, copy) for method, copy in copies.items()]
            if extended_types(cls):  # inherited annotations refer to the extended types
                drafts = [
                    evolve(draft, like=with_environment(draft.like, method_hints(cls, draft.like), {}))
                    for draft in drafts
                ]
        except SpecError:
            return None
        for method, draft in zip(copies, drafts, strict=True):
            _rename_values(draft.node, method, changed, prefix)
            self.drafts.append(evolve(draft, marked=False))
        self.values |= {f"{prefix}_{key}": value for key, value in changed.items()}
        return copies[reads.methods[0]]


def _rename_values(node: Definition, method: Method, names: Collection[str], prefix: str) -> None:
    """Turn `self.MOST` into `self._old0_MOST`."""
    node.decorator_list = []
    me = name_of_model(method)
    for inner in ast.walk(node):
        if isinstance(inner, ast.Attribute) and isinstance(inner.value, ast.Name) and inner.value.id == me:
            name = mangled(inner.attr, method.owner.__name__)
            if name in names:
                inner.attr = f"{prefix}_{name}"


def _format_instance(fair: Fair[Any]) -> tuple[str, ...]:
    """Return the argument values of one instance of `per=` fairness, such as `("n1",)`.

    They are formatted as text, because each version has its own classes.
    """
    return tuple(show(value) for _, value in fair.steps.patterns[0].arguments)


def _action_names(declaration: Declaration) -> set[str]:
    return {
        name for name, (_, role) in marked_methods(type(declaration.model)).items() if role.kind == "action"
    }


def _list_conditions(action: Action, declaration: Declaration) -> list[tuple[Any, ...]]:
    """Return an action's fairness conditions from `@fairness` methods.

    The action's name is removed from them, so that renamed actions can be compared.
    """
    return [
        (fair.strength, len(fair.steps.patterns), evolve(pattern, action=None))
        for fair in _list_assumptions(declaration)
        for pattern in fair.steps.patterns
        if pattern.action == action.name
    ]


def _list_assumptions(declaration: Declaration) -> list[Fair[Any]]:
    formulas = (fairness.function(declaration.model) for fairness in declaration.fairness)
    return [part for formula in formulas for part in conjuncts(formula) if isinstance(part, Fair)]
