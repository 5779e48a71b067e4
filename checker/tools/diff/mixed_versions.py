"""Adds to a comparison the clusters in which old and new nodes run side by side."""

from collections.abc import Sequence
from typing import Any

import attrs

from checker.lang.hints import type_arguments
from checker.lang.node_class import list_upgrades
from checker.lang.node_handlers import parts_of
from checker.lang.protocol import NodeProtocol, S
from checker.result.difference import ChangedMethod, ComparedProperty, Difference, Mixture
from checker.tools.diff.mixtures import explain_unmixable, with_common_state
from checker.tools.diff.rolling import UNDERSTOOD, Rolling
from checker.tools.diff.version_pair import VersionPair


def with_rolling_upgrade(pair: VersionPair, diff: Difference) -> Difference:
    """Check the safety properties that both versions satisfy during a rolling upgrade, and add the
    outcome to the result.
    """
    # A property that reads a converted field has a new definition, which must hold for old nodes too.
    is_converted = any(list_upgrades(part.code) for part in parts_of(pair.new.cls))
    kept = [
        prop.name
        for prop in diff.properties
        if prop.new is not None
        and (
            prop.outcome in ("kept", "vacuous") or (is_converted and prop.old is not None and prop.new.holds)
        )
        and prop.new.kind in ("always", "step")
    ]
    if not kept:
        return diff
    old, new = pair.old.cls, pair.new.cls
    old, new = (parts_of(old) and parts_of(new) and with_common_state(old, new)) or (old, new)
    if (why := _explain_unmixable(old, new, pair, diff)) is not None:
        return attrs.evolve(diff, mixture=Mixture((), None, why))
    rolling = Rolling(old, new, pair.new_model, tuple(kept), pair.searching, pair.same)
    mixture = rolling.mixture()
    broken = mixture.refuted
    if broken is None:
        return attrs.evolve(diff, mixture=mixture)
    properties = tuple(
        attrs.evolve(prop, mixed=broken) if prop.name == broken.name else prop for prop in diff.properties
    )
    if broken.name == UNDERSTOOD:
        properties = (*properties, ComparedProperty(UNDERSTOOD, "kept", None, None, broken))
    order = rolling.order(_list_releasable_methods(pair.methods), broken)
    return attrs.evolve(diff, mixture=mixture, properties=properties, order=order)


def _explain_unmixable(old: type[Any], new: type[Any], pair: VersionPair, diff: Difference) -> str | None:
    """Return the reason why the two versions cannot run in one cluster, or None if they can."""
    if diff.same_steps:
        return None
    if len({type_arguments(cls, NodeProtocol)[S] for cls in (old, new)}) > 1:
        return "the two versions have different node state types that no @on_upgrade method converts, or a changed message class"
    if diff.other_constants:
        names = ", ".join(name for name, _, _ in diff.other_constants)
        return f"the constants of the protocol differ ({names}), and a cluster has one set of constants"
    return explain_unmixable(old, new, pair.same)


def _list_releasable_methods(methods: Sequence[ChangedMethod]) -> list[str]:
    """Return the methods that can be released separately: the changed ones that both versions have."""
    return [method.name for method in methods if method.where == "changed" and "." not in method.name]
