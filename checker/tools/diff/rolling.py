"""Checks clusters that mix nodes of two versions, and searches for a release order that makes a rolling
upgrade safe.

There are two types of mixed cluster. In the first, each node keeps its version. In the second, all nodes
start on the old version, and any may restart on the new one with its durable fields. That catches a field
whose meaning has changed. Such a restart does not count as a crash. To test another intermediate version,
compare it with both.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from itertools import combinations
from typing import Any

import attrs
from attrs import frozen

from checker.checking.plan.budgets import FIRST_STATES, PYTHON_COST
from checker.engine.declare import declare
from checker.engine.symmetry.group import group_of
from checker.engine.symmetry.named_members import find_named_sorts
from checker.frontend.constants import with_shared_constants
from checker.frontend.equivalence.same_code import SameCode
from checker.lang.errors import SpecError
from checker.lang.hints import type_arguments
from checker.lang.model import Model, constants_of
from checker.lang.protocol import N, NodeProtocol
from checker.result.diagnostics import StopReason
from checker.result.difference import Mixture
from checker.result.result import Evidence, PropertyResult, Result, Verdict
from checker.tools.diff.mixtures import OLD_NODES, mixed, patched
from checker.tools.diff.release_schema import Mixtures, mixtures_of
from checker.tools.diff.searching import Searching, without_origin
from checker.tools.diff.upgrades import build_rolling_upgrade, reaches_initial_state

MAX_METHODS = 5
"""Maximum number of changed methods for which release orders are searched. The number of orders is exponential."""

UNDERSTOOD = "every_event_is_handled"
"""The property that is reported as violated if a node cannot handle a message from the other version."""

OTHER_TYPES = "state/wrong-type"
"""The error code raised if one version sends a value for which the other has no type."""

Clusters = Callable[[Collection[Any]], Model[Any]]
"""A function that builds the cluster in which the given nodes run the old version."""


@frozen
class Rolling:
    """Checks a rolling upgrade from the protocol `old` to `new`.

    `model` is the new version with its constants. `properties` are those that each version satisfies on its
    own.
    """

    old: type[Any]
    new: type[Any]
    model: Model[Any]
    properties: tuple[str, ...]
    searching: Searching
    same: SameCode

    @property
    def nodes(self) -> list[Any]:
        """All nodes of the cluster, sorted."""
        return sorted(self.model.every(type_arguments(self.new, NodeProtocol)[N]), key=str)

    def mixture(self) -> Mixture:
        """Check that mixed-version clusters satisfy the properties, both when mixed from the start and when
        upgraded while running.
        """
        joined = mixtures_of(self.old, self.new, constants_of(self.model), self.nodes, self.same)
        clusters = self._build_separately(self.old, self.new, self.same) if joined is None else joined.of
        mixture = self._check_mixtures(clusters)
        if not _is_passing(mixture):
            return mixture
        return self._check_live_upgrade(lambda: self._build_live_upgrade(self.old, self.new), mixture)

    def order(self, methods: Sequence[str], broken: PropertyResult) -> tuple[tuple[str, ...], ...]:
        """Split the changed methods into two releases that can each be rolled out node by node; return () if
        no split is safe.

        Between the releases, all nodes run the old version plus some methods of the new one. `broken` is the
        violation of a direct upgrade. Most splits fail within as many steps, so a search to that depth
        rejects them early.
        """
        if not 1 < len(methods) <= MAX_METHODS:
            return ()
        joined = mixtures_of(self.old, self.new, constants_of(self.model), self.nodes, self.same, methods)
        depth = None if broken.trace is None else len(broken.trace.steps) + 1
        for first in (group for size in range(1, len(methods)) for group in combinations(methods, size)):
            rollouts = [*self._list_rollouts(first, joined)]
            if any(self._fails_soon(clusters, depth) for clusters in rollouts):
                continue
            if self._can_be_upgraded(first, rollouts):
                return first, tuple(name for name in methods if name not in first)
        return ()

    def _fails_soon(self, clusters: Clusters, depth: int | None) -> bool:
        """True if a cluster with one old node violates a property within `depth` steps."""
        return self._check_mixtures(clusters, self._list_node_groups()[:1], depth).refuted is not None

    def _can_be_upgraded(self, first: tuple[str, ...], rollouts: Sequence[Clusters]) -> bool:
        """True if an upgrade in two releases is safe: the methods in `first`, and then the rest.

        Each release is checked with nodes that are mixed from the start, and with nodes that are upgraded
        while running. An upgrade ends with all nodes on the same version, so the intermediate version is also
        covered on its own.
        """
        between = patched(self.old, self.new, first)
        releases = ((self.old, between), (between, self.new))
        return all(
            self._is_safe(old, new, clusters) for (old, new), clusters in zip(releases, rollouts, strict=True)
        )

    def _is_safe(self, old: type[Any], new: type[Any], clusters: Clusters) -> bool:
        """True if the properties hold in these mixed clusters, and in a cluster that is upgraded while it runs."""
        try:
            model = self._build_live_upgrade(old, new)
            covered = self._covers_mixtures(model, clusters)
        except SpecError:
            return False
        return (covered or _is_passing(self._check_mixtures(clusters))) and _is_passing(
            self._check_live_upgrade(lambda: model, Mixture(()))
        )

    def _build_live_upgrade(self, old: type[Any], new: type[Any]) -> Model[Any]:
        """Build the cluster whose nodes are upgraded while it runs."""
        model: Model[Any] = with_shared_constants(build_rolling_upgrade(old, new), constants_of(self.model))
        return model

    def _covers_mixtures(self, model: Model[Any], clusters: Clusters) -> bool:
        """True if searching the live upgrade also covers every mixed cluster, because it reaches their
        initial states.
        """
        return all(
            reaches_initial_state(
                model, [node for node in self.nodes if node not in old_nodes], clusters(old_nodes)
            )
            for old_nodes in self._list_node_groups()
        )

    def _list_rollouts(self, first: tuple[str, ...], joined: Mixtures | None) -> Iterator[Clusters]:
        """Yield the mixed clusters of the first rollout, and then those of the second."""
        if joined is not None:
            yield lambda old: joined.of(old, (), first)
            yield lambda old: joined.of(old, first, joined.methods)
            return
        between = patched(self.old, self.new, first)
        yield self._build_separately(self.old, between, SameCode())
        yield self._build_separately(between, self.new, SameCode())

    def _build_separately(self, old: type[Any], new: type[Any], same: SameCode) -> Clusters:
        """Return a builder of mixed clusters that are compiled separately."""
        cls = mixed(old, new, same)
        return lambda old: with_shared_constants(cls, constants_of(self.model), **{OLD_NODES: frozenset(old)})

    def _check_live_upgrade(self, build: Callable[[], Model[Any]], mixture: Mixture) -> Mixture:
        """Check a cluster that starts on the old version and is upgraded while it runs.

        `mixture` is the result so far, and is returned unchanged if this check passes.
        """
        try:
            result = self._check(build())
        except SpecError as error:
            if error.problem.code == "protocol/bad-step":
                return Mixture(tuple(self.nodes), _report_unhandled_event(error), upgraded=True)
            return attrs.evolve(mixture, stopped=f"no node was upgraded during a run: {error.problem.what}")
        if result.violated:
            return Mixture(tuple(self.nodes), without_origin(result.violated[0]), upgraded=True)
        if result.stopped:
            return attrs.evolve(mixture, stopped=f"{result.stopped} while nodes were upgraded during a run")
        return mixture

    def _check(self, model: Model[Any], depth: int | None = None) -> Result:
        """Search a cluster. If that is not over soon, the simulator and the unbounded network come before the rest."""
        searching, names = self.searching, [*self.properties]
        check = partial(
            searching.check, model, properties=names, deadlock=False, temporal=False, max_depth=depth
        )
        if depth is not None or searching.request.max_states:
            return check()
        result = check(max_states=FIRST_STATES, python_states=FIRST_STATES // PYTHON_COST)
        if result.violated or result.stop_reason is not StopReason.STATE_LIMIT:
            return result
        if (sampled := searching.sample(model, names, {}, result)) is not None:
            return sampled
        other = searching.check_unbounded(model, names)
        is_decided = other is not None and (
            other.violated or (other.has_passed and len(other.properties) == len(names))
        )
        return other if other is not None and is_decided else check()

    def _list_node_groups(self) -> list[tuple[Any, ...]]:
        """Return the sets of old nodes to try, smallest first.

        If the protocol is symmetric in its nodes, one set of each size is enough.
        """
        nodes = self.nodes
        sizes = range(1, len(nodes))
        if symmetric(self.model, type(nodes[0])):
            return [tuple(nodes[:size]) for size in sizes]
        return [group for size in sizes for group in combinations(nodes, size)]

    def _check_mixtures(
        self, clusters: Clusters, groups: Sequence[tuple[Any, ...]] = (), depth: int | None = None
    ) -> Mixture:
        """Check each mixed cluster, or only those in `groups`, until one violates a property. `depth` limits
        each search.
        """
        for old_nodes in groups or self._list_node_groups():
            try:
                result = self._check(clusters(old_nodes), depth)
            except SpecError as error:
                if error.problem.code == OTHER_TYPES:
                    return Mixture(
                        old_nodes, None, f"the versions have different types, and {error.problem.what}"
                    )
                if error.problem.code != "protocol/bad-step":
                    raise
                return Mixture(old_nodes, _report_unhandled_event(error))
            if result.violated:
                return Mixture(old_nodes, without_origin(result.violated[0]))
            if result.stopped and depth is None:
                return Mixture(old_nodes, None, result.stopped)
        return Mixture(tuple(self.nodes[:-1]))


def _is_passing(mixture: Mixture) -> bool:
    return mixture.refuted is None and mixture.stopped is None


def _report_unhandled_event(error: SpecError) -> PropertyResult:
    problem = error.problem
    why = (problem.what, *problem.notes)
    doc = "Nodes of each version can handle every message from the other version."
    return PropertyResult(UNDERSTOOD, "always", doc, Verdict(Evidence.VIOLATED), "a handler fails", why)


def symmetric(model: Model[Any], sort: type[Any]) -> bool:
    """True if the model treats all members of a sort alike."""
    declared = declare(model)
    group, _ = group_of(declared, {})
    symmetric_sorts = () if group is None else (each.cls for each in group.sorts)
    return sort in symmetric_sorts and sort not in find_named_sorts(declared, [])
