"""Runs the actions of a `Cluster` with plain types on frozen values, and converts only what a handler sees.

This is sound because the actions of `Cluster` only move node states, messages and timers about, and compare them for
equality, which freezing preserves. So it applies only if the spec overrides none of them. A node has far fewer states
than the cluster, so nearly every call of a handler is answered by the memo.

Whatever fails here is run again on Python values, which widens a guess or reports the error.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from functools import cache, partial, wraps
from typing import Any, Never, cast

from checker.frontend.adapter import HANDLERS, Adapter
from checker.frontend.parameters import Parameter
from checker.lang.cluster import Cluster, RecordingCluster
from checker.lang.freezing import Freezing, Misfit, freeze, thaw
from checker.lang.hints import type_arguments
from checker.lang.plain import options_of
from checker.lang.protocol import C, CancelTimer, Reply, Send, SetTimer
from checker.lang.types import NOTHING, FiniteType, RecordType
from checker.lang.values import order
from checker.lang.world import Asking
from checker.lang.wrappers import as_written, mark_like, with_methods

Function = Callable[..., Any]

_HOOKS = {*HANDLERS, "boot", "boots", "first_sends", "begin_history", "may_fire", "lanes", "lane_event"}
"""The methods of `Cluster` that are converted here, or that no action calls."""


def has_standard_environment(model: Any) -> bool:
    """True for a cluster that overrides no action of `Cluster`, nor a method that those use, apart from the hooks."""
    if not isinstance(model, Cluster) or isinstance(model, RecordingCluster):
        return False
    own = {
        name for name in (*vars(Cluster), "every") if callable(getattr(Cluster, name)) and name[:2] != "__"
    }
    owners = type(model).__mro__[: type(model).__mro__.index(Cluster)]
    return all((own - _HOOKS).isdisjoint(vars(owner)) for owner in owners)


class FrozenCluster:
    """A copy of a model whose handlers take and return frozen values."""

    def __init__(
        self,
        model: Any,
        state: RecordType,
        adapter: Adapter,
        commands: Sequence[Parameter],
        events: Sequence[FiniteType],
    ) -> None:
        """`commands` is the parameter of `client_requests`, if any, and `events` are the types of all parameters."""
        self._model = model
        self._fields = fields = cast("dict[str, Any]", dict(state.fields))
        me, node, history = fields["nodes"].key, fields["nodes"].value, fields["history"]
        message, timer = fields["links"].value.item, fields["timers"].value.item
        command = commands[0].type if commands else NOTHING
        signatures: dict[str, tuple[list[FiniteType], Function]] = {
            "start": ([me, node], self._freeze_step),
            "receive": ([me, node, me, message], self._freeze_step),
            "timeout": ([me, node, timer], self._freeze_step),
            "request": ([me, node, command], self._freeze_step),
            "recover": ([me, node], partial(_freeze_exactly, node)),
            "remember": ([history, me, node, node], partial(_freeze_exactly, history)),
        }
        methods = {
            name: adapter.handler(name, *signature, memoised=True) for name, signature in signatures.items()
        }
        if type(model).remember is Cluster.remember:
            del methods["remember"]
        if type(model).may_fire is not Cluster.may_fire:
            may_fire = adapter.reader(
                type(model).may_fire, [state, me, timer], lambda result, _: bool(result)
            )
            methods["may_fire"] = partial(may_fire, model)
        # Inside an event a command has guessed strings, which freeze to other members.
        asked = next(
            (
                dict(o.fields)["command"]
                for kind in events
                for o in options_of(kind)
                if isinstance(o, RecordType) and o.cls is Asking
            ),
            command,
        )
        every_command = cache(
            lambda: frozenset(_freeze_exactly(asked, thaw(command, c)) for c in command.members())
        )
        methods["every"] = lambda kind: every_command() if kind is C else model.every(kind)
        self._frozen = with_methods(model, methods)

    @staticmethod
    def applies_to(model: Any, commands: Sequence[Parameter]) -> bool:
        """True for a cluster with the standard environment. `commands` is the parameter of `client_requests`, if any."""
        return has_standard_environment(model) and (
            bool(commands) or not model.requests or type_arguments(type(model), Cluster)[C] is Never
        )

    def speed_up(self, adapted: Function, *, is_domain: bool) -> Function:
        """Return an equivalent of the adapter's wrapper for an action, or for the domain of a parameter."""
        function = as_written(adapted)
        if (
            getattr(function, "__name__", "") not in vars(Cluster)
            or vars(Cluster)[function.__name__] is not function
        ):
            return adapted

        @wraps(adapted)
        def run(model: Any, *frozen: Any) -> Any:
            if model is self._model and sys.gettrace() is None and sys.getprofile() is None:
                try:
                    result = function(self._frozen, *frozen)
                    return tuple(sorted(result, key=order)) if is_domain else result
                except Exception:  # noqa: S110 - it is raised again below
                    pass
            return adapted(model, *frozen)

        return mark_like(run, adapted)

    def _freeze_step(self, step: Any) -> Any:
        if step is None:
            return None
        node, effects = step
        return _freeze_exactly(self._fields["nodes"].value, node), tuple(map(self._freeze_effect, effects))

    def _freeze_effect(self, effect: Any) -> Any:
        fields = self._fields
        match effect:
            case Send(to, message):
                return Send(
                    _freeze_exactly(fields["nodes"].key, to),
                    _freeze_exactly(fields["links"].value.item, message),
                )
            case Reply(value):
                return Reply(_freeze_exactly(fields["replies"].item, value))
            case SetTimer(timer) | CancelTimer(timer):
                return type(effect)(_freeze_exactly(fields["timers"].value.item, timer))
        raise TypeError(effect)


def _freeze_exactly(kind: FiniteType, value: Any) -> Any:
    """Freeze a value. Raises Misfit if it has outgrown a guess."""
    frozen = freeze(kind, value, freezing := Freezing())
    if freezing.exceeds:
        raise Misfit(value, kind)
    return frozen
