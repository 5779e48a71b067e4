"""Joins all mixed-version clusters and release stages in one model, so that one compiled library serves them all.

The constant `running_mutant` says in its bits which nodes are old, and which changed methods the nodes of either kind
have got already.  Generated code reads that constant from a variable when it runs.

    bits:  methods that old nodes have of the new version | those that new nodes have | which nodes are old
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from types import FunctionType
from typing import Annotated, Any

from attrs import frozen

from checker.changes.methods import Method, find_method, methods_reached
from checker.changes.mixtures import mixed_by, more_constants
from checker.changes.rewriting import Draft, choosing, derived, renamed
from checker.changes.same_code import SameCode
from checker.compiler.compile_model import compile_model
from checker.compiler.ir.program import RUNNING
from checker.lang.bounds import Between
from checker.lang.declarations import declare
from checker.lang.errors import QuorateError, SpecError
from checker.lang.hints import type_arguments
from checker.lang.model import Model
from checker.lang.protocol import NodeProtocol
from checker.lang.values import Map

PLACES = "places_of_nodes"
"""The constant with the bit of each node."""


@frozen
class Mixtures:
    """Clusters of two versions, as one class: `of` gives the one with these old nodes and released methods."""

    cls: type[Any]
    constants: Mapping[str, Any]
    nodes: tuple[Any, ...]
    methods: tuple[str, ...] = ()

    def of(
        self, old_nodes: Collection[Any], before: Collection[str] = (), after: Collection[str] = ()
    ) -> Model[Any]:
        """A cluster whose old nodes have the methods in `before` of the new version, and whose new ones those in `after`."""
        here = [name in before for name in self.methods]
        there = [name in after for name in self.methods]
        old = [node in old_nodes for node in self.nodes]
        number = sum(2**place for place, bit in enumerate([*here, *there, *old]) if bit)
        made: Model[Any] = self.cls(**self.constants, **{RUNNING: number})
        return made


def mixtures_of(
    old: type[Any],
    new: type[Any],
    constants: Mapping[str, Any],
    nodes: Sequence[Any],
    same: SameCode,
    methods: Sequence[str] = (),
) -> Mixtures | None:
    """All mixtures of two versions; with `methods`, also those in which only some of them are released.

    None where these cannot be compiled together: then each mixture has to be a model of its own.  So it is with releases
    where one version has messages, timers or commands that the other one lacks.
    """
    if methods and type_arguments(old, NodeProtocol) != type_arguments(new, NodeProtocol):
        return None
    first = 2 * len(methods)
    sort = type(nodes[0])
    places = Map({node: 2 ** (first + place) for place, node in enumerate(nodes)})
    bits = Annotated[int, Between(0, 2 ** (first + len(nodes)) - 1)]
    added: dict[str, tuple[Any, Any]] = {PLACES: (Map[sort, bits], places)}  # type: ignore[valid-type]
    test = f"self.{RUNNING} // self.{PLACES}[{{0}}] % 2 == 1"
    try:
        if methods:
            old, new = (_partly(old, new, methods, start, bits) for start in (0, len(methods)))
            same = SameCode()
        else:
            added[RUNNING] = (bits, 0)
        made = mixed_by(test, added, old, new, same)
        found = Mixtures(made, {**constants, PLACES: places}, tuple(nodes), tuple(methods))
        compile_model(declare(found.of(())))
    except QuorateError:
        return None
    return found


def _partly(old: type[Any], new: type[Any], methods: Sequence[str], start: int, bits: Any) -> type[Any]:
    """The old version with those methods of the new one whose bits are set, from `start` on."""
    drafts: list[Draft] = []
    hidden: dict[tuple[type[Any], Method], str] = {}
    for place, name in enumerate(methods, start):
        before, after = find_method(old, name), find_method(new, name)
        assert before is not None
        assert after is not None
        drafts.append(_chosen(before, after, f"self.{RUNNING} // {2**place} % 2 == 1"))
        hidden[old, before], hidden[new, after] = f"former_{name}", f"released_{name}"
    drafts += [
        renamed(new, one, lambda target: _name(new, target, hidden), one.name)
        for one in methods_reached(new, methods)
        if find_method(old, one.name) is None
    ]
    done: set[tuple[type[Any], Method]] = set()
    while missing := [key for key in hidden if key not in done]:
        for key in missing:
            done.add(key)
            drafts.append(_renamed(*key, hidden))
    return derived(old, f"{old.__name__}Partly", drafts, {RUNNING: (bits, 0), **more_constants(new, old)})


def _renamed(cls: type[Any], method: Method, hidden: dict[tuple[type[Any], Method], str]) -> Draft:
    draft = renamed(cls, method, lambda target: _name(cls, target, hidden), hidden[cls, method])
    return Draft(draft.node, draft.like, marked=False, around=draft.around)


def _name(cls: type[Any], target: Method, hidden: dict[tuple[type[Any], Method], str]) -> str | None:
    """By which name a method calls another: its own where the class finds it by that, so that the bits decide."""
    if find_method(cls, target.name) == target:
        return None
    return hidden.setdefault((cls, target), f"hidden_{target.name}_{len(hidden)}")


def _parameters(method: Method) -> list[str]:
    """What a plain method takes by place; empty where it takes more than that."""
    node = method.node
    plain = isinstance(vars(method.owner)[method.name], FunctionType)
    if node is None or not plain or node.args.defaults or node.args.kwonlyargs or node.args.vararg:
        return []
    return [one.arg for one in (*node.args.posonlyargs, *node.args.args)]


def _chosen(before: Method, after: Method, test: str) -> Draft:
    """A method that asks whether it was released."""
    given, known = _parameters(after), _parameters(before)
    if not given or len(given) != len(known):
        raise SpecError("changes/not-a-call", f"`{after.name}` does not take the same parameters as before")
    test, name = test.replace("self", given[0]), after.name
    return choosing(name, given, test, f"released_{name}", f"former_{name}", after.function)
