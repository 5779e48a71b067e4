"""Decides whether a property of the old version is the same in the new one.

Invariant: SAME means that checking the new version's property also checks the old one. For any other answer the old
property has to be checked on the new steps.
"""

import builtins
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from enum import IntEnum
from functools import cached_property
from itertools import product
from math import prod
from typing import Any

import attrs

from checker import lang
from checker.engine.search.search import DEADLOCK
from checker.engine.temporal.refinement.abstract import abstract_of
from checker.frontend.counterparts import pair_classes, pair_node_classes, translate
from checker.frontend.declared import Declaration, Property, Refinement, Temporal
from checker.frontend.equivalence.implication import OPERATORS, strengthens
from checker.frontend.equivalence.same_code import SameCode, has_same_source
from checker.frontend.methods import Method, calls_in
from checker.frontend.references import MISSING, free_paths, lookup
from checker.lang.consistency import WAITS_FOR_CLIENTS, is_monitor, list_consistency_models
from checker.lang.errors import Location, SpecError
from checker.lang.hints import all_type_arguments
from checker.lang.model import constants_of
from checker.lang.types import RecordType
from checker.tools.diff.assertions import find_weakened_assertions
from checker.tools.diff.fairness import fairness_of, pair_actions
from checker.tools.diff.footprint import Footprint
from checker.tools.diff.same_program import implies, same_program
from checker.tools.diff.step_code import StepCode
from checker.tools.diff.written import as_written, is_plain, process_roles, role_in

MAX_ENUMERATED = 20_000
"""Maximum number of states, or pairs of states, on which two predicates are compared."""


class Match(IntEnum):
    """How two versions of a property compare. A compound property gets the maximum over its components."""

    SAME = 0
    UNKNOWN = 1
    """No difference is visible, but the analysis cannot rule one out."""
    REWORDED = 2


def properties_of(declaration: Declaration) -> dict[str, Property | Temporal | Refinement]:
    """Everything that can be checked by name, except deadlock freedom."""
    steps = [refinement.steps for refinement in declaration.refinements]
    groups = declaration.properties, declaration.lemmas, declaration.temporal, declaration.refinements, steps
    return {prop.name: prop for group in groups for prop in group}


def method_name(prop: Property | Temporal | Refinement) -> str:
    """Return the name of the method that defines a property."""
    return prop.whole if isinstance(prop, Refinement) else prop.name


class PropertyMatcher:
    """Compares the properties of two declared versions."""

    def __init__(self, old: Declaration, new: Declaration) -> None:
        self.processes = process_roles(old), process_roles(new)
        self.code = StepCode(old), StepCode(new)
        self.old, self.new = old, new = as_written(old), as_written(new)
        self.counterparts = pair_classes(old.state, new.state)
        self._as_text = SameCode(pair_node_classes(self.counterparts))
        self.strict = SameCode()
        self.stronger: set[str] = set()
        """The properties that have matched because their new definition implies the old one."""
        self.renaming = pair_actions(old, new)
        self.same_constants = self._as_text.values(constants_of(old.model), constants_of(new.model))

    @cached_property
    def same(self) -> SameCode:
        """Compares the code of the two versions, up to refactorings."""
        return SameCode.of_models(self.old.model, self.new.model, self._as_text.counterparts)

    @cached_property
    def has_same_source(self) -> bool:
        """True if no search is needed. Versions that only compile to the same steps may differ in what they raise."""
        return has_same_source(self.old.model, self.new.model)

    def has_same_steps(self) -> bool:
        """True if the versions have the same initial states, steps, final states and boundary, by their code alone."""
        return self.has_same_source or same_program(*(code.declaration for code in self.code))

    @cached_property
    def weakened_assertions(self) -> dict[str, Location]:
        """The assertions of the old version that the new one does not make, by their source."""
        old, new = self.code
        weakened = find_weakened_assertions(old, new, self._as_text)
        if not weakened or self.has_same_source:
            return {}
        return min(weakened, find_weakened_assertions(old, new.with_names_of(old), self._as_text), key=len)

    @property
    def failure_invariant(self) -> str | None:
        """The name of the old version's invariant that no process fails, if one can."""
        if self.old.tabulation is not None:
            return "no_process_fails"
        lowering = self.code[0].lowering
        return None if lowering is None else lowering.failure_invariant

    def match(self, name: str) -> Match:
        """Compare the property with this name. Deadlock freedom is defined by the `@final` predicates."""
        if name == DEADLOCK:
            finals = _list_finals(self.old), _list_finals(self.new)
            return self._match_group(*finals) if self.same_end() else Match.REWORDED
        if name == self.failure_invariant:
            return Match.REWORDED if self.weakened_assertions or not self.processes[1] else Match.SAME
        old, new = properties_of(self.old).get(name), properties_of(self.new).get(name)
        if old is None or new is None or not self._same_signature(old, new):
            return Match.REWORDED
        role = role_in(self.old, method_name(old))
        if role != role_in(self.new, method_name(new)) and any(self.processes):
            return Match.REWORDED
        if role in (None, "at_end") and not self.same_end():
            return Match.REWORDED
        match = Match.SAME if role is None else self.match_method(method_name(old))
        if match is Match.REWORDED and not isinstance(old, Refinement) and self._is_stronger(old):
            self.stronger.add(name)
            return Match.SAME
        return match

    def _is_stronger(self, prop: Property | Temporal) -> bool:
        """True if the new definition implies the old one by its form, and all that the old one reads is unchanged."""
        old, new = Footprint(self.old, prop.name), Footprint(self.new, prop.name)
        if old.incomplete or not (old.methods and new.methods):
            return False
        if prop.name in list_consistency_models(type(self.old.model)):
            return False  # the declaration also decides which replies are recorded
        before, after = old.methods[0], new.methods[0]
        if any(hasattr(each.function, "__wrapped__") for each in (before, after)):
            return False  # a decorator may do anything with the result
        references = {
            node: target
            for node, target in calls_in(type(self.new.model), after)
            if self._as_text.values(before.function, target.function)
        }

        def list_inputs(footprint: Footprint, method: Method) -> dict[Any, Any]:
            function, (helpers, *tables) = method.function, self._list_reads(footprint, [prop.name])
            return {
                **{(index, key): value for index, table in enumerate(tables) for key, value in table.items()},
                **{name: [each for other, each in helpers if other == name] for name, _ in helpers},
                **{("global", path[0]): lookup(function, path[0]) for path in free_paths(function)},
            }

        needed, given = list_inputs(old, before), list_inputs(new, after)
        if references:
            given = list_inputs(new, next(iter(references.values()))) | given
        is_plain_syntax = all(
            lookup(each.function, name) in (MISSING, getattr(lang, name, None) or getattr(builtins, name))
            and name not in each.function.__code__.co_varnames
            for each in (before, after)
            for name in OPERATORS
        )
        return (
            is_plain_syntax
            and sum(method.name == prop.name for method in old.methods) == 1
            and all(key in given and self._as_text.values(value, given[key]) for key, value in needed.items())
            and self._match_context(old, old) is Match.SAME
            and strengthens(before.node, after.node, references, is_temporal=isinstance(prop, Temporal))
        )

    def same_end(self) -> bool:
        """True if both versions have the same processes that must end."""
        old, new = ({name for name, role in roles.items() if not role.daemon} for roles in self.processes)
        return old == new

    def same_boundary(self) -> bool:
        """True if the new version's `@boundary` predicates prune nothing that the old ones allow."""
        names = {predicate.name for predicate in self.new.boundary}
        shared = [predicate for predicate in self.old.boundary if predicate.name in names]
        return self._match_group(shared, self.new.boundary) is Match.SAME

    def same_fairness(self) -> bool:
        """True if both versions are known to assume the same fairness.

        If either assumes any, an added action makes this false: it may take over steps of an old action.
        """
        old, new = (
            {name: role.fair for name, role in roles.items() if role.fair} for roles in self.processes
        )
        if old != new:
            return False
        if self.renaming.added and any(
            version.fairness or any(action.fair for action in version.actions)
            for version in (self.old, self.new)
        ):
            return False
        origins = self.renaming.origins
        if any(
            fairness_of(origins[action.name]) != fairness_of(action)
            for action in self.new.actions
            if action.name in origins
        ):
            return False
        return self._match_group(self.old.fairness, self.new.fairness) is Match.SAME

    def _match_group(self, old: Iterable[Any], new: Iterable[Any]) -> Match:
        names = {prop.name for prop in old}
        if names != {prop.name for prop in new}:
            return Match.REWORDED
        return max(map(self.match_method, names), default=Match.SAME)

    def _same_signature(self, old: Any, new: Any) -> bool:
        """Compare the kind of a property, the ranges of its parameters, and its abstract model."""
        match old, new:
            case Property(), Property():
                return bool(old.kind == new.kind)
            case Temporal(), Temporal():
                ranges = ([[*each.type.members()] for each in prop.parameters] for prop in (old, new))
                return self._as_text.values(*ranges)
            case Refinement(), Refinement():
                try:
                    return self.strict.values(
                        abstract_of(self.old, old).model, abstract_of(self.new, new).model
                    )
                except SpecError:
                    return False  # the search of that version reports it
        return False

    def match_method(self, name: str) -> Match:
        """Compare a method of the model, with all that it reads."""
        old, new = Footprint(self.old, name), Footprint(self.new, name)
        if not (
            self._as_text.values(self._list_reads(old), self._list_reads(new))
            or self.same.values(*(self._list_reads(each, self.same.helpers) for each in (old, new)))
        ):
            return Match.REWORDED
        return self._match_context(old, new)

    def _match_context(self, old: Footprint, new: Footprint) -> Match:
        """Compare what two definitions depend on apart from the names in them."""
        if is_plain(self.old) and not old.attributes.isdisjoint(self._changed_fixed_fields):
            return Match.REWORDED
        models = type(self.old.model), type(self.new.model)
        if old.enumerates:
            types = (list(all_type_arguments(cls).values()) for cls in models)
            if not (self.same_constants and self.strict.values(*types)):
                return Match.UNKNOWN
        if (old.incomplete or new.incomplete) and not self.strict.values(self.old.model, self.new.model):
            return Match.UNKNOWN
        return Match.SAME

    @cached_property
    def _changed_fixed_fields(self) -> set[str]:
        """The fields that act as constants, since no step assigns them, and have another value now."""
        old, new = self.code
        return {
            path[-1]
            for path, value in old.initial_values.items()
            if path[-1] not in old.writes | new.writes
            and not self._as_text.values(value, new.initial_values.get(path, value))
        }

    def _list_reads(self, reads: Footprint, helpers: Collection[str] = ()) -> list[Any]:
        pairs = () if reads.calls_type else self.counterparts.items()
        old_names = {new.__name__: old.__name__ for new, old in pairs}
        of_state = defaultdict[tuple[str, str], list[Any]](list)  # several classes may extend one old class
        for (cls, name), value in reads.of_state.items():
            if name not in helpers:
                owner = self.counterparts.get(cls, cls).__name__
                of_state[old_names.get(owner, owner), name].append(value)
        tables: tuple[dict[Any, Any], ...] = (reads.values, reads.sizes, of_state)
        methods = sorted(reads.methods, key=lambda method: method.name)
        return [
            [(each.name, vars(each.owner)[each.name]) for each in methods if each.name not in helpers],
            *({key: table[key] for key in sorted(table)} for table in tables),
        ]

    def implies_old(self, name: str) -> bool:
        """True if the new definition of a property implies the old one, for all well-typed states."""
        if any(version.adapter or version.tabulation for version in (self.old, self.new)):
            return False  # a guessed type may lack values that tell them apart
        if name == DEADLOCK:
            old, new = self.old.final, self.new.final
        else:
            before, after = properties_of(self.old).get(name), properties_of(self.new).get(name)
            if (
                not (isinstance(before, Property) and isinstance(after, Property))
                or before.kind != after.kind
            ):
                return False
            if not self.counterparts and implies(self.new, after, self.old, before):
                return True
            old, new = (before,), (after,)
        reads = [Footprint(self.old, prop.name) for prop in old]
        reads += [Footprint(self.new, prop.name) for prop in new]
        fields = {name for read in reads for name in read.attributes}
        inputs = all_inputs(self.new.state, fields, old[0].kind if old else "always")
        if inputs is None or any(read.hidden_inputs for read in reads):
            return False
        try:
            return all(
                any(prop.function(self.old.model, *translate(states, self.counterparts)) for prop in old)
                for states in inputs
                if any(prop.function(self.new.model, *states) for prop in new)
            )
        except Exception:  # a predicate need not be defined on unreachable states
            return False


def all_inputs(state: RecordType, fields: Collection[str], kind: str) -> Iterator[tuple[Any, ...]] | None:
    """Enumerate the inputs of a predicate that reads only `fields`; None if there are too many.

    Each input is a tuple of one state, or of two for a step property.
    """
    arity = 2 if kind == "step" else 1
    types = {name: part for name, part in state.fields if name in fields}
    try:
        if prod(part.count() for part in types.values()) ** arity > MAX_ENUMERATED:
            return None
    except OverflowError:
        return None

    fields_of_state = attrs.fields(state.cls)
    ranges = [types[each.name].members() if each.name in types else [_Unread()] for each in fields_of_state]
    aliases = [each.alias for each in fields_of_state]

    def enumerate_inputs() -> Iterator[tuple[Any, ...]]:  # lazily, because a validator may raise
        states = (state.cls(**dict(zip(aliases, values, strict=True))) for values in product(*ranges))
        yield from product(states, repeat=arity)

    return enumerate_inputs()


class _Unread:
    """A placeholder for a field that a predicate should not read.

    Comparing it raises an exception, which exposes a predicate that compares whole states.
    """

    def __eq__(self, other: object) -> bool:
        raise TypeError("the field matters")

    __hash__ = None  # type: ignore[assignment]


def _list_finals(version: Declaration) -> list[Property]:
    """Leave out the generated predicate that only restates the bound on requests."""
    has_generated = is_monitor(getattr(type(version.model), WAITS_FOR_CLIENTS, None))
    return [prop for prop in version.final if not (has_generated and prop.name == WAITS_FOR_CLIENTS)]
