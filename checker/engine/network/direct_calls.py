"""Calls the handlers of node classes at a fraction of the adapter's cost, and finds the calls that need no audit.

The adapter thaws all arguments, installs its hooks, and runs a call in each order of the collections that it reads.
Here each value is thawed once, the hooks stay in place for a whole search, and a `Runner` copies what a handler can
change. A call that reads any order, or fails, is repeated through the adapter, so every guard still applies.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import contextmanager
from functools import lru_cache, partial
from operator import call
from types import FunctionType
from typing import Any, cast

from checker.engine.network.history import find_changes
from checker.frontend.built_sets import BuiltSets
from checker.frontend.declared import Declaration
from checker.frontend.identity_order import IDENTITY_ORDER
from checker.frontend.orders import Order
from checker.lang.freezing import thaw
from checker.lang.model import ROLE, constants_of
from checker.lang.node_handlers import list_running_classes
from checker.lang.node_runner import Runners
from checker.lang.plain import python_class
from checker.lang.processes import Scheduler, scheduler
from checker.lang.type_parts import all_parts
from checker.lang.types import FiniteType, RecordType, SeqType
from checker.lang.values import identity_uses

MAX_THAWED = 1 << 15
"""Maximum number of thawed values that are kept for each argument of a handler."""


class _Tripwire(Order):
    """The canonical order, which counts how often it is read."""

    def __init__(self) -> None:
        super().__init__(lambda _: False)
        self.reads = 0

    def order(self, members: list[Any], identity: Hashable, kind: FiniteType | None = None) -> Iterator[Any]:
        """See `Iteration`."""
        self.reads += 1
        self.built.clear()
        return iter(members)


def _is_same(new: Any, old: Any) -> bool:
    """True if a value is another, or a copy of it. Equality is not enough: `1.0` must not pass for an integer."""
    if new is old:
        return True
    kind = type(new)
    if kind not in (list, set, dict, type(old)) or not isinstance(old, kind):
        return False
    if isinstance(new, dict):
        return _is_same([*dict.keys(new), *dict.values(new)], [*dict.keys(old), *dict.values(old)])
    if isinstance(new, set):
        return _is_same([*set.__iter__(new)], [*set.__iter__(old)])
    return isinstance(new, list) and len(new) == len(old) and all(map(_is_same, new, old))


def list_guarded_values(declaration: Declaration) -> Iterator[tuple[type[Any], str]]:
    """Yield the constants and fields that rule out direct calls, which neither copy a constant nor watch a stored order."""
    for name, value in constants_of(declaration.model).items():
        if not isinstance(value, int | str | None):
            yield type(declaration.model), name
    records = [part for part in all_parts(declaration.state) if isinstance(part, RecordType)]
    for record in reversed(records):  # the innermost is the user's
        for name, kind in record.fields:
            if any(isinstance(part, SeqType) and part.is_dict for part in all_parts(kind)):
                yield python_class(record.cls), name
                return


class DirectCalls:
    """The fast path of one declaration. Outside `installed`, or for any other cluster, it changes nothing."""

    def __init__(self, declaration: Declaration) -> None:
        self._declaration, self._tripwire = declaration, _Tripwire()
        self._is_installed = self._sees_identities = False
        model = declaration.model
        can_call_directly = (
            declaration.plain
            and list_running_classes(type(model))
            and not declaration.guard.needs_sandbox
            and not any(list_guarded_values(declaration))
        )
        self._runners = Runners(model, converts=False) if can_call_directly else None

    @contextmanager
    def installed(self) -> Iterator[None]:
        """Take the fast path in this block."""
        adapter = self._declaration.adapter
        if adapter is None or self._runners is None:
            yield
            return
        functions = [
            each
            for each in self._declaration.guard.statics.objects.values()
            if type(each) is FunctionType
            and not hasattr(each, ROLE)  # properties have a guard of their own
            and not each.__code__.co_filename.startswith(("<nodes ", "<running "))
        ]
        _ = adapter.built_sets  # it must see the code as it is written
        hooks = BuiltSets(functions, IDENTITY_ORDER)
        self._is_installed, self._sees_identities = True, hooks.is_complete
        try:
            # `choose` must fail, and the adapter then says why.
            with scheduler.set(cast(Scheduler, object())), hooks.watched_by(self._tripwire):
                yield
        finally:
            self._is_installed = self._sees_identities = False

    def count_identity_uses(self) -> int:
        """Return a number that has grown during each call that may have told identities apart."""
        adapter = self._declaration.adapter
        if not self._sees_identities or adapter is None or adapter.undecided:
            identity_uses.count += 1
        return identity_uses.count

    def speed_up(
        self,
        name: str,
        kinds: Sequence[FiniteType],
        guarded: Callable[..., Any],
        freeze_node: Callable[[Any], Any],
        freeze_effects: Callable[[Any], Any],
    ) -> Callable[..., Any]:
        """Return an equivalent of the `guarded` form of a handler, whose second argument is the node."""
        if self._runners is None:
            return guarded
        guard, tripwire = self._declaration.guard, self._tripwire
        handler = partial(guard.call, getattr(self._runners, name))
        thawers = [lru_cache(MAX_THAWED)(partial(thaw, kind, iteration=tripwire)) for kind in kinds]

        def run(*frozen: Any) -> Any:
            if self._is_installed and not guard.has_seen_change:
                values, reads = list(map(call, thawers, frozen)), tripwire.reads
                try:
                    step = handler(*values)
                    if tripwire.reads == reads:
                        if step is None:
                            return None
                        is_same = _is_same(step[0].__dict__, values[1].__dict__)
                        return frozen[1] if is_same else freeze_node(step[0]), freeze_effects(step[1])
                except Exception:  # noqa: S110 - the guarded call raises it, with the user's line
                    pass
            return guarded(*frozen)

        return run

    def keeps_history(self, node: FiniteType, me: Any, before: Any, after: Any) -> bool:
        """True if `remember` returns every history as it is when a node takes this step, because it never reads it."""
        model: Any = self._declaration.model
        guard, reads = self._declaration.guard, self._tripwire.reads
        if not self._is_installed or guard.has_seen_change:
            return False
        states = [thaw(node, state, self._tripwire) for state in (before, after)]
        # No part of the history is read, so any type can stand in for it.
        changes = find_changes([node], lambda parts: [guard.call(model.remember, *parts, me, *states)])
        return changes == [] and self._tripwire.reads == reads
