"""Compares two versions of a model: what only one of them does, which properties a change loses, and what a mixture does.

    two versions ──► the same program? ──► steps that only one has ──► properties of each ──► mixtures ──► order of releases
                                                                                         └──► changed conditions left out

The rule it keeps: a pass that nothing tested is reported as open, and never as a pass.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import attrs

from checker.changes.changed import changed_methods, changed_records, differs
from checker.changes.compared_constants import (
    concerning,
    given_to_one,
    other_constants,
    with_bounds,
)
from checker.changes.methods import is_protocol
from checker.changes.mixtures import unmixed, with_properties_of
from checker.changes.newly_needed import newly_needed
from checker.changes.one_sided_steps import OneSidedSteps
from checker.changes.precompile import compiling
from checker.changes.rolling import UNDERSTOOD, Rolling
from checker.changes.same_code import SameCode
from checker.changes.same_program import same_steps
from checker.changes.searching import ComparisonRequest as ComparisonRequest
from checker.changes.searching import Searching
from checker.changes.untested import untested_conditions
from checker.changes.versions import Version
from checker.checking.choice import names_of
from checker.checking.larger_bounds import larger_models
from checker.explore.search import DEADLOCK
from checker.lang.constants import with_shared_constants
from checker.lang.declarations import Declaration, declare
from checker.lang.errors import CallError
from checker.lang.hints import type_arguments
from checker.lang.model import Model, constants_of, identify
from checker.lang.protocol import NodeProtocol, S
from checker.library.constants import instantiate, left_free
from checker.result.difference import (
    ChangedMethod,
    ComparedProperty,
    Difference,
    Mixture,
    outcome_of,
)
from checker.result.result import Evidence, PropertyResult, Result, Verdict

MOST = 300_000
"""States of the old version that are searched for all its properties."""

REPEATED = 1
"""After a violation, so many times the states of the old version are searched for further ones."""

LEAST = 50_000
"""States that this search may see however few the old version has."""


def compare_versions(old: Version, new: Version, asked: ComparisonRequest) -> Difference:
    """What changes from one version to another.

    Raises SpecError for a mistake in a version, and CallError for one in what is asked.
    """
    return _Comparison(old, new, asked).difference()


class _Comparison:
    """One comparison, with what it has found out so far."""

    def __init__(self, old: Version, new: Version, asked: ComparisonRequest) -> None:
        self.asked = asked
        self.searching = Searching(asked)
        self.old, self.new = old, new
        self.same = SameCode()
        self.new_model = instantiate(new.cls, concerning(asked.constants, new.cls, old.cls))
        self.old_model = with_bounds(old.cls, self.new_model, asked.constants, {})
        self.free = left_free(self.new_model, asked.constants)
        self.declared = declare(self.old_model), declare(self.new_model)
        self.one_sided = OneSidedSteps(self.old_model, self.new_model, self.free, self.searching)
        if asked.rolling and not (is_protocol(old.cls) and is_protocol(new.cls)):
            raise CallError(
                "call/nothing-to-roll",
                f"`{identify(new.cls)}` has no protocol of a node, so no node can run another version of it",
                why="With --rolling some nodes run the handlers of the old version, and others those of the new one.",
                instead="Leave --rolling out, or write the protocol as a NodeProtocol: see docs/writing-a-spec.md.",
            )

    def difference(self) -> Difference:
        """Everything that a report needs."""
        same = same_steps(*self.declared)
        with compiling(self._coming() if not same else iter(())):
            return self._difference(same)

    def _difference(self, same: bool) -> Difference:
        methods = tuple(
            one
            for found in (changed_methods, changed_records)
            for one in found(self.old.cls, self.new.cls, self.same)
        )
        only_new, only_old, why = (None, None, None) if same else self.one_sided.compared()
        alike = same or (why is None and only_new is None and only_old is None)
        properties, constants = self._properties(alike)
        found = Difference(
            old=_title(self.old, self.new),
            new=_title(self.new, self.old),
            constants=tuple(constants.items()),
            other_constants=other_constants(self.old_model, self.new_model),
            methods=methods,
            same_steps=same,
            only_new=only_new,
            only_old=only_old,
            behaviours=why,
            properties=properties,
            rolling=self.asked.rolling,
            given_to_one=given_to_one(self.asked.constants, self.old.cls, self.new.cls),
        )
        if self.asked.rolling:
            found = self._rolled(found)
        if self.asked.assumptions and not same:
            found = self._needs(found)
        if found.exit_code != 1 and not same and found.differs:
            conditions = untested_conditions(
                self.old.cls, self.new_model, self.asked.properties, self.searching.check
            )
            found = attrs.evolve(
                found, unnoticed=conditions.unnoticed, tested=conditions.tested, untested=conditions.open
            )
        return attrs.evolve(found, seconds=time.monotonic() - self.searching.began)

    def _coming(self) -> Iterator[Model[Any]]:
        """The models that will be searched; those with larger bounds in reverse, to meet the search half-way."""
        yield self.new_model
        if self.declared[0].state == self.declared[1].state:
            yield self.one_sided.asked_for_steps(self.old_model, self.new_model)
        yield from reversed([*larger_models(self.new_model, self.free)])
        yield self.old_model
        if self.asked.rolling:
            methods = changed_methods(self.old.cls, self.new.cls, self.same)
            yield from self._rolling(()).coming(_released(methods))

    # -- properties --

    def _properties(self, alike: bool) -> tuple[tuple[ComparedProperty, ...], dict[str, Any]]:
        """Each property in both versions, and the constants with which they were looked at.

        `alike` says that both versions take the same steps, so that what both ask is answered once.
        """
        new = self.searching.check(
            self.new_model, properties=self._known(1), larger_bounds=False if alike else self.free
        )
        constants = dict(new.constants)
        results: dict[str, PropertyResult] = {one.name: one for one in new.properties}
        if alike and self._same_questions():
            before, untested = results, set()
        else:
            old = self.searching.check(
                self.old_model, properties=self._known(0), keep_going=True, max_states=MOST
            )
            if new.violated and old.states is not None:
                results |= self._further(new, max(LEAST, REPEATED * old.states.distinct), constants)
            before = {one.name: one for one in old.properties} | self._as_deep(results, old, constants)
            untested = {
                name for name in results if _says_untested(new, name) and not _says_untested(old, name)
            }
        compared = [
            ComparedProperty(
                name,
                outcome_of(before.get(name), results.get(name), name in untested),
                before.get(name),
                results.get(name),
            )
            for name in dict.fromkeys((*results, *before))
        ]
        return tuple(self._as_before(compared, constants)), constants

    def _as_before(
        self, compared: list[ComparedProperty], constants: dict[str, Any]
    ) -> Iterator[ComparedProperty]:
        """Properties that the new version lacks, or words in another way, asked of it as the old version does."""
        restated = [
            one.name
            for one in compared
            if one.outcome in ("kept", "gained", "vacuous", "removed")
            and one.name != DEADLOCK
            and (one.new is None or differs(self.old.cls, self.new.cls, one.name, self.same))
        ]
        asked = [one.name for one in self.declared[0].properties if one.name in restated]
        found: dict[str, PropertyResult] = {}
        if asked and self.declared[0].state == self.declared[1].state:
            made, names = with_properties_of(self.old.cls, self.new.cls, asked, self.same)
            result = self.searching.check(
                with_shared_constants(made, constants),
                properties=[*names],
                keep_going=True,
                deadlock=False,
                max_states=MOST,
            )
            found = {names[one.name]: one for one in result.properties}
        for one in compared:
            as_before = found.get(one.name)
            if one.name not in restated:
                yield one
            elif as_before is not None and as_before.verdict.evidence is Evidence.VIOLATED:
                yield attrs.evolve(one, outcome="lost", new=attrs.evolve(as_before, name=one.name))
            else:
                yield attrs.evolve(one, outcome="removed" if one.new is None else "restated")

    def _same_questions(self) -> bool:
        """Whether the properties of both versions say the same, and so does all that decides about them."""
        old, new = (_asked(declared) for declared in self.declared)
        names = [*new[0], *new[1]]
        refined = zip(*(each.refinements for each in self.declared), strict=False)
        if not all(a.given == b.given and self.same.classes(a.abstract, b.abstract) for a, b in refined):
            return False
        return old == new and not any(
            differs(self.old.cls, self.new.cls, name, self.same) for name in names if name != DEADLOCK
        )

    def _as_deep(
        self, new: Mapping[str, PropertyResult], old: Result, constants: dict[str, Any]
    ) -> dict[str, PropertyResult]:
        """What the new version violates, asked of the old one with the same bounds and to the same depth.

        That is needed where larger bounds have shown the violation, or the old version was not searched to its end.
        """
        failing = {
            one.name: len(one.trace.steps)
            for one in new.values()
            if one.verdict.evidence is Evidence.VIOLATED and one.trace is not None
        }
        known = [name for name in failing if name in names_of(self.declared[0])]
        if not known or (constants == constants_of(self.new_model) and not old.stopped):
            return {}
        model = with_bounds(self.old.cls, self.new_model, self.asked.constants, constants)
        depth = max(failing[name] for name in known)
        found = self.searching.check(
            model, properties=known, max_depth=depth + 1
        )  # a deadlock needs the next level
        if found.states is None or (found.stopped and found.states.depth < depth):
            return {}  # the time ran out before
        as_deep = Verdict(Evidence.BOUNDED, depth)
        return {
            one.name: one if one.verdict.evidence is Evidence.VIOLATED else attrs.evolve(one, verdict=as_deep)
            for one in found.properties
        }

    def _known(self, version: int) -> list[str] | None:
        """Those of the properties that are asked for which a version has; None for all."""
        if self.asked.properties is None:
            return None
        known = (*names_of(self.declared[version]), DEADLOCK)
        return [name for name in self.asked.properties if name in known] or [*self.asked.properties]

    def _further(self, first: Result, states: int, constants: Mapping[str, Any]) -> dict[str, PropertyResult]:
        """What becomes of the properties that the first violation left open."""
        decided = {one.name for one in first.properties if one.verdict.evidence is not Evidence.UNKNOWN}
        open_ = [one for one in self._known(1) or _by_default(self.declared[1]) if one not in decided]
        if not open_:
            return {}
        model = attrs.evolve(self.new_model, **constants)  # type: ignore[misc]
        found = self.searching.check(model, properties=open_, keep_going=True, max_states=states)
        return {one.name: one for one in found.properties}

    def _needs(self, found: Difference) -> Difference:
        """A difference with the assumptions that only the new version needs."""
        both = [one.name for one in found.properties if one.old is not None and one.new is not None]
        names = [name for name in both if name != DEADLOCK]
        needs, decided = newly_needed(
            self.old_model, self.new_model, names, self.asked.progress, self.asked.stopped
        )
        return attrs.evolve(found, needs=needs, needs_decided=decided)

    # -- old and new nodes in one cluster --

    def _unmixed(self, found: Difference) -> str | None:
        """Why there is no cluster with nodes of both versions; None where there is one."""
        if found.same_steps:
            return None
        if len({type_arguments(one.cls, NodeProtocol)[S] for one in (self.old, self.new)}) > 1:
            return "the nodes of the versions have different states"
        if found.other_constants:
            names = ", ".join(name for name, _, _ in found.other_constants)
            return f"the constants of the protocol differ ({names}), and a cluster has one set of constants"
        return unmixed(self.old.cls, self.new.cls, self.same)

    def _rolling(self, kept: Sequence[str]) -> Rolling:
        return Rolling(self.old.cls, self.new.cls, self.new_model, tuple(kept), self.searching, self.same)

    def _rolled(self, found: Difference) -> Difference:
        """A difference with what becomes of properties that both versions have, while nodes are upgraded."""
        kept = [
            one.name
            for one in found.properties
            if one.outcome in ("kept", "vacuous")
            and one.new is not None
            and one.new.kind in ("always", "step")
        ]
        if not kept:
            return found
        if (why := self._unmixed(found)) is not None:
            return attrs.evolve(found, mixture=Mixture((), None, why))
        rolling = self._rolling(kept)
        mixture = rolling.mixture()
        broken = mixture.refuted
        if broken is None:
            return attrs.evolve(found, mixture=mixture)
        properties = tuple(
            attrs.evolve(one, mixed=broken) if one.name == broken.name else one for one in found.properties
        )
        if broken.name == UNDERSTOOD:
            properties = (*properties, ComparedProperty(UNDERSTOOD, "kept", None, None, broken))
        order = rolling.order(_released(found.methods), broken)
        return attrs.evolve(found, mixture=mixture, properties=properties, order=order)


def _released(methods: Sequence[ChangedMethod]) -> list[str]:
    """The methods that can be released one by one: those that both versions have."""
    return [one.name for one in methods if one.where == "changed" and "." not in one.name]


# -- names ------------------------------------------------------------------------------------


def _title(version: Version, other: Version) -> str:
    """The id of a version, or what the user wrote where both have one id."""
    mine, theirs = identify(version.cls), identify(other.cls)
    return version.given if mine == theirs else mine


def _says_untested(result: Result, name: str) -> bool:
    """Whether a result warns that a property holds because nothing tests it."""
    return any(f"nothing tests `{name}`" in text for text in result.warnings)


def _asked(declared: Declaration) -> tuple[list[str], list[str], list[Any], list[Any]]:
    """What decides about properties, beside the steps: their names, those of other predicates, fairness and constants."""
    others = [one.name for one in (*declared.final, *declared.boundary)]
    others += [one.name for one in declared.fairness]
    actions = [(one.name, one.fair, one.per, one.fault) for one in declared.actions]
    return names_of(declared), others, actions, [(one.name, one.value) for one in declared.constants]


def _by_default(declaration: Declaration) -> list[str]:
    """The properties that a check looks at if none is named, without temporal ones."""
    return [*(one.name for one in declaration.properties), DEADLOCK]
