"""Two versions of a model, instantiated with the same bounds, and what their code alone says of the change."""

from collections.abc import Mapping
from functools import cached_property
from itertools import islice
from typing import Any

from checker.checking.plan.budgets import FIRST_STATES
from checker.checking.plan.larger_instances import (
    bounds_among,
    declared_models,
    first_round,
    list_free,
    valid_instance,
)
from checker.checking.selection import names_of
from checker.engine.search.search import DEADLOCK
from checker.frontend.declared import Property
from checker.frontend.equivalence.same_code import SameCode, has_same_source
from checker.frontend.methods import is_protocol, methods_reached
from checker.lang.errors import MANUAL, CallError
from checker.lang.goals import list_goals
from checker.lang.model import Model, constants_of, identify
from checker.library.constants import instantiate, unassigned_constants
from checker.result.difference import Difference, find_raised
from checker.result.result import Result
from checker.tools.diff.changed import changed_methods, list_changed_goals
from checker.tools.diff.compared_constants import list_dropped_claims, select_assignments, with_bounds
from checker.tools.diff.fault_model import FaultModel
from checker.tools.diff.larger_systems import list_instances
from checker.tools.diff.raised_limits import FaultLimits
from checker.tools.diff.reached_code import reject_late_imports
from checker.tools.diff.same_property import Match, PropertyMatcher, properties_of
from checker.tools.diff.searching import Searching, is_replaced, list_default_properties
from checker.tools.diff.shared_steps import SharedSteps
from checker.tools.diff.versions import Version
from checker.tools.diff.written import as_written, is_plain, python_classes, role_in


class VersionPair:
    """The state of one comparison in progress."""

    def __init__(
        self, old: Version, new: Version, searching: Searching, regressions: list[Difference]
    ) -> None:
        self.regressions = regressions
        self.request = request = searching.request
        self.searching = searching
        self.old, self.new = old, new
        self.same = SameCode()
        self.methods = changed_methods(old.cls, new.cls, self.same)
        self.has_same_source = False
        self.new_model = instantiate(new.cls, select_assignments(request.constants, new.cls, old.cls))
        old_constants = request.constants if request.old_constants is None else request.old_constants
        own_model = instantiate(old.cls, select_assignments(old_constants, old.cls, new.cls))
        self.original = as_written(self.searching.declare(own_model))
        """The old version with its own bounds."""
        self.free = unassigned_constants(self.new_model, (*request.constants, *old_constants))
        self.old_model = self.old_with({})
        self.declared = self.searching.declare(self.old_model), self.searching.declare(self.new_model)
        for version, declaration in zip((old, new), self.declared, strict=True):
            if version.modules is not None:
                reject_late_imports(declaration)
        self.matcher = PropertyMatcher(*self.declared)
        self.faults = FaultModel(self.matcher.code[0]), FaultModel(self.matcher.code[1])
        self.matches = (
            self._match_definitions()
        )  # before any search, which may fill caches in the spec's globals
        is_adapted = any(declaration.adapter or declaration.tabulation for declaration in self.declared)
        self.shared = SharedSteps(*self.declared, searching.is_over, request.progress) if is_adapted else None
        if request.rolling and not (is_protocol(old.cls) and is_protocol(new.cls)):
            raise CallError(
                "call/nothing-to-roll",
                f"`{identify(new.cls)}` is not a node protocol, so it has no rolling upgrade to check",
                why="With --rolling some nodes run the handlers of the old version, and others those of the new one.",
                instead=f"Omit --rolling, or write the protocol with node classes: see {MANUAL}/nodes.md.",
            )

    def old_with(self, raised: Mapping[str, Any]) -> Model[Any]:
        """Instantiate the old version with the new version's search bounds. Values in `raised` take precedence."""
        return with_bounds(self.original.model, self.new_model, self.free, raised)

    def find_raised(self, result: Result | Difference) -> dict[str, int]:
        """Return the constants of a result that differ from the new version's own."""
        return find_raised(result.constants, constants_of(self.new_model))

    def knew_all_classes(self) -> bool:
        """False if a search has found a further class in an inferred field. Properties may call its methods."""
        return self.shared is None or all(
            {*python_classes(self.searching.declare(declaration.model))} <= {*python_classes(declaration)}
            for declaration in self.declared
        )

    @cached_property
    def larger(self) -> list[PropertyMatcher]:
        """Matchers that compare the versions at larger search bounds, and in each declared instance.

        Raising the bounds distinguishes `Between(0, "most")` from `Between(0, 3)`, and more nodes a majority from two
        votes. A first crash runs new code.
        """
        if self.old.cls is self.new.cls or self._is_refactoring():
            return []
        matchers = []
        models = [*self.list_widest(self.new_model), *declared_models(self.new_model, self.free)]
        instances = list_instances(FaultLimits(*self.faults))
        further = [
            x.limits for x in instances if not x.is_pair and (len(x.parts) < 2 or isinstance(x.series, tuple))
        ]
        if is_plain(self.declared[1]) or self.matcher.code[1].has_processes:
            # Declaring these runs their code, and only their source can be the same. So one instance raises everything.
            further = [{key: n for limits in further[::-1] for key, n in limits.items()}]
        for limits in further:
            constants = tuple((key, n) for key, n in limits.items() if isinstance(key, str))
            models += filter(None, [valid_instance(self.new_model, constants)] if constants else [])
        for model in models:
            try:
                old = self.searching.declare(self.old_with(constants_of(model)))
            except CallError, ValueError:
                continue  # the old version refuses these constants, so there is nothing to compare
            matchers.append(PropertyMatcher(old, self.searching.declare(model)))
        return matchers

    def _is_refactoring(self) -> bool:
        """True if the steps and the properties have the same source, so that no constants can tell the versions apart."""
        matcher = self.matcher
        return (
            self.original.model == self.old_model
            and matcher.has_same_source
            and has_same_source(matcher.old.model, matcher.new.model, with_properties=True)
            and all(matcher.match(name) is Match.SAME for name in self._list_compared(0))
        )

    def list_widest(self, model: Model[Any]) -> list[Model[Any]]:
        """Return the last of `larger_models`, if there is one. Declaring the others would run their code for nothing."""
        constants = reversed(first_round(bounds_among(model, list_free(model, self.free))))
        return [*islice(filter(None, (valid_instance(model, larger) for larger in constants)), 1)]

    def _match_definitions(self) -> dict[str, Match]:
        """Compare the definition of each old property with the new one of the same name."""
        with_own_bounds = PropertyMatcher(self.original, self.declared[1])
        has_own_bounds = self.original.model != self.old_model
        matchers = [self.matcher, *self.larger]
        same_boundary = all(matcher.same_boundary() for matcher in matchers)
        same_fairness = all(matcher.same_fairness() for matcher in matchers)
        known = properties_of(self.declared[0])
        matches = {}
        for name in self._list_compared(0):
            prop = known.get(name)
            may_differ = (
                not same_boundary,
                any(matcher.match(name) is not Match.SAME for matcher in self.larger),
                not same_fairness and prop is not None and not isinstance(prop, Property),
                has_own_bounds and prop is not None and with_own_bounds.match(name) is not Match.SAME,
            )
            matches[name] = max(self.matcher.match(name), Match.UNKNOWN if any(may_differ) else Match.SAME)
        return matches

    def _list_compared(self, version: int) -> list[str]:
        """Return the properties of a version, without the lemmas that the request leaves out."""
        requested = {*self.request.lemmas, *(self.request.properties or ())}
        unused = {lemma.name for lemma in self.declared[version].lemmas} - requested
        names = names_of(self.declared[1]) if version else (*properties_of(self.declared[0]), DEADLOCK)
        return [name for name in names if name not in unused]

    @property
    def has_new_claims(self) -> bool:
        """True if the new version adds or changes a goal or a `@tolerates`."""
        goals = list_changed_goals(self.new.cls, self.old.cls, self.same)
        return bool(goals or list_dropped_claims(self.new_model, self.old_model))

    def list_changed_goals(self) -> list[str]:
        """Return the selected goals of the old version that the new one lacks or has changed."""
        names = list_changed_goals(self.old.cls, self.new.cls, self.same)
        return [name for name in names if self.request.properties is None or name in self.request.properties]

    def is_rewritten(self, name: str) -> bool:
        """True if both versions define a property, in different ways."""
        is_written = all(role_in(each, name) for each in self.declared)
        return is_written and self.matches.get(name) is Match.REWORDED

    def is_unchanged(self) -> bool:
        """True if both versions have the same steps, properties and claims. Trying larger bounds is then pointless."""
        return (
            self.has_same_source
            and not (self.has_new_claims or self.matcher.stronger)
            and all(self.matches.get(name) is Match.SAME for name in self._list_compared(1))
        )

    def select_properties(self, version: int) -> list[str] | None:
        """Return the requested properties that a version (0 old, 1 new) declares, or None for the default set."""
        if self.request.properties is None:
            lemmas = [
                lemma.name for lemma in self.declared[version].lemmas if lemma.name in self.request.lemmas
            ]
            return [*list_default_properties(self.declared[version]), *lemmas] if lemmas else None
        known = (*names_of(self.declared[version]), DEADLOCK, *list_goals(type(self.declared[version].model)))
        return [name for name in self.request.properties if name in known] or [*self.request.properties]

    def list_changed_actions(self) -> list[str]:
        """Return the spec's own actions that reach changed code. Those of a `Cluster` keep their events."""
        edited = {method.name for method in self.methods}
        return [
            name
            for name in self.matcher.renaming.origins
            if (reached := methods_reached(self.new.cls, [name]))
            and not reached[0].is_of_language
            and any(method.name in edited for method in reached)
        ]


def count_states(result: Result) -> int:
    """Return the number of states that a search covered, without symmetry reduction."""
    if is_replaced(result):
        return FIRST_STATES
    return 0 if result.states is None else result.states.represented or result.states.distinct
