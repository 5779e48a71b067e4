"""Clusters in which nodes of two versions run together, and an order of releases for which that is safe."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from itertools import combinations
from typing import Any

import attrs
from attrs import frozen

from checker.changes.mixtures import OLD_NODES, mixed, patched
from checker.changes.releases_joined import Mixtures, mixtures_of
from checker.changes.same_code import SameCode
from checker.changes.searching import Searching
from checker.changes.upgrades import begins_like, upgrading
from checker.explore.symmetry.group import group_of
from checker.explore.symmetry.naming import named_by
from checker.lang.constants import with_shared_constants
from checker.lang.declarations import declare
from checker.lang.errors import SpecError
from checker.lang.hints import type_arguments
from checker.lang.model import Model, constants_of
from checker.lang.protocol import N, NodeProtocol
from checker.result.difference import Mixture, Release
from checker.result.result import Evidence, PropertyResult, Result, Verdict

MOST_METHODS = 5
"""With more changed methods than this no order is looked for: there would be too many."""

UNDERSTOOD = "every_event_is_handled"
"""What is violated where a node of one version gets something from the other that it does not know."""

OTHER_TYPES = "state/wrong-type"
"""The code of an error in a mixture where one version sends what the other one has no type for."""

Clusters = Callable[[Collection[Any]], Model[Any]]
"""Gives the cluster in which these nodes are old."""


@frozen
class Rolling:
    """Two versions of a protocol, the constants of the new one, and the properties that both keep alone."""

    old: type[Any]
    new: type[Any]
    model: Model[Any]
    properties: tuple[str, ...]
    searching: Searching
    same: SameCode

    @property
    def nodes(self) -> list[Any]:
        """All nodes of a cluster, in their order."""
        return sorted(self.model.every(type_arguments(self.new, NodeProtocol)[N]), key=str)

    def mixture(self) -> Mixture:
        """Whether clusters of both versions keep what each version keeps."""
        joined = mixtures_of(self.old, self.new, self._constants(), self.nodes, self.same)
        clusters = self._apart(self.old, self.new, self.same) if joined is None else joined.of
        found = self._searched(clusters)
        if not _works(found):
            return found
        return self._upgraded(lambda: self._upgrades(self.old, self.new), found)

    def coming(self, methods: Sequence[str]) -> Iterator[Model[Any]]:  # TEMPORARY
        """Yield nothing."""
        yield from ()

    def order(self, methods: Sequence[str], broken: PropertyResult) -> tuple[Release, ...]:
        """Two releases, one after the other, each of which nodes can get one by one; empty where there is no such order.

        Between the two all nodes run the same version, which has some methods of the new one.  `broken` is what fails
        without an order.  Most orders fail within as many steps, and are searched no further.
        """
        if not 1 < len(methods) <= MOST_METHODS:
            return ()
        joined = mixtures_of(self.old, self.new, self._constants(), self.nodes, self.same, methods)
        depth = None if broken.trace is None else len(broken.trace.steps) + 1
        for first in _groups(methods):
            steps = [*self._steps(first, joined)]
            if any(self._fails_soon(each, depth) for each in steps):
                continue
            if self._can_be_upgraded(first, steps):
                return Release(first), Release(tuple(name for name in methods if name not in first))
        return ()

    def _fails_soon(self, clusters: Clusters, depth: int | None) -> bool:
        """Whether a mixture with one old node violates a property within so many steps."""
        return self._searched(clusters, self._groups_of_nodes()[:1], depth).refuted is not None

    def _can_be_upgraded(self, first: tuple[str, ...], steps: Sequence[Clusters]) -> bool:
        """Whether nodes can get these methods, and then the others, before the cluster runs and while it does.

        Such a run ends with all nodes upgraded, so these searches see the version between the two alone as well.
        """
        between = patched(self.old, self.new, first)
        releases = ((self.old, between), (between, self.new))
        return all(
            self._is_safe(old, new, clusters) for (old, new), clusters in zip(releases, steps, strict=True)
        )

    def _is_safe(self, old: type[Any], new: type[Any], clusters: Clusters) -> bool:
        """Whether these mixtures keep what each version keeps, and so does a cluster whose nodes are upgraded."""
        try:
            model = self._upgrades(old, new)
            seen = self._among_upgrades(model, clusters)
        except SpecError:
            return False
        return (seen or _works(self._searched(clusters))) and _works(
            self._upgraded(lambda: model, Mixture(()))
        )

    def _upgrades(self, old: type[Any], new: type[Any]) -> Model[Any]:
        """The cluster whose nodes are upgraded during the run."""
        made: Model[Any] = with_shared_constants(upgrading(old, new), self._constants())
        return made

    def _among_upgrades(self, model: Model[Any], clusters: Clusters) -> bool:
        """Whether all that mixtures do is seen where nodes are upgraded during the run, since some are at its beginning."""
        return all(
            begins_like(model, [one for one in self.nodes if one not in old_nodes], clusters(old_nodes))
            for old_nodes in self._groups_of_nodes()
        )

    def _steps(self, first: tuple[str, ...], joined: Mixtures | None) -> Iterator[Clusters]:
        """The clusters while the first release gets to the nodes, and those while the second does."""
        if joined is not None:
            yield lambda old: joined.of(old, (), first)
            yield lambda old: joined.of(old, first, joined.methods)
            return
        between = patched(self.old, self.new, first)
        yield self._apart(self.old, between, SameCode())
        yield self._apart(between, self.new, SameCode())

    def _apart(self, old: type[Any], new: type[Any], same: SameCode) -> Clusters:
        """Clusters each of which is a model of its own for the compiler."""
        cls = mixed(old, new, same)
        return lambda old: with_shared_constants(cls, self._constants(), **{OLD_NODES: frozenset(old)})

    def _constants(self) -> Mapping[str, Any]:
        return constants_of(self.model)

    def _upgraded(self, made: Callable[[], Model[Any]], found: Mixture) -> Mixture:
        """What becomes of a cluster that begins with an old version, and whose nodes are upgraded while it runs."""
        try:
            result = self._check(made())
        except SpecError as error:
            if error.problem.code == "protocol/bad-step":
                return Mixture(tuple(self.nodes), _not_understood(error), upgraded=True)
            return attrs.evolve(found, stopped=f"no node was upgraded during a run: {error.problem.what}")
        if result.violated:
            return Mixture(tuple(self.nodes), result.violated[0], upgraded=True)
        if result.stopped:
            return attrs.evolve(found, stopped=f"{result.stopped} while nodes were upgraded during a run")
        return found

    def _check(self, model: Model[Any], depth: int | None = None) -> Result:
        return self.searching.check(
            model, properties=[*self.properties], deadlock=False, temporal=False, max_depth=depth
        )

    def _groups_of_nodes(self) -> list[tuple[Any, ...]]:
        """The nodes that are old in one mixture after another: one, then two, and so on.

        Which nodes these are does not matter where the protocol cannot tell one node from another.
        """
        nodes = self.nodes
        numbers = range(1, len(nodes))
        if symmetric(self.model, type(nodes[0])):
            return [tuple(nodes[:number]) for number in numbers]
        return [group for number in numbers for group in combinations(nodes, number)]

    def _searched(
        self, clusters: Clusters, groups: Sequence[tuple[Any, ...]] = (), depth: int | None = None
    ) -> Mixture:
        """Search all mixtures, or those with these old nodes, until one violates a property; with `depth`, no further."""
        for old_nodes in groups or self._groups_of_nodes():
            try:
                result = self._check(clusters(old_nodes), depth)
            except SpecError as error:
                if error.problem.code == OTHER_TYPES:
                    return Mixture(
                        old_nodes, None, f"the versions have other types, and {error.problem.what}"
                    )
                if error.problem.code != "protocol/bad-step":
                    raise
                return Mixture(old_nodes, _not_understood(error))
            if result.violated:
                return Mixture(old_nodes, result.violated[0])
            if result.stopped and depth is None:
                return Mixture(old_nodes, None, result.stopped)
        return Mixture(tuple(self.nodes[:-1]))


def _groups(methods: Sequence[str]) -> Iterator[tuple[str, ...]]:
    """What may come first: single methods, then more of them."""
    for size in range(1, len(methods)):
        yield from combinations(methods, size)


def _works(mixture: Mixture) -> bool:
    return mixture.refuted is None and mixture.stopped is None


def _not_understood(error: SpecError) -> PropertyResult:
    said = error.problem
    why = (said.what, *said.notes)
    doc = "A node of either version handles what the other one sends."
    return PropertyResult(UNDERSTOOD, "always", doc, Verdict(Evidence.VIOLATED), "a handler fails", why)


def symmetric(model: Model[Any], sort: type[Any]) -> bool:
    """Whether a model cannot tell the members of a sort from each other."""
    declared = declare(model)
    group, _ = group_of(declared, {})
    known = () if group is None else (one.cls for one in group.sorts)
    return sort in known and sort not in named_by(declared, [])
