"""Recognises the lists of effects whose order is arbitrary only where a cluster cannot observe it.

    [CancelTimer(t), SetTimer(t), *[Send(n, ping) for n in peers]]      # `peers` is a set

`Cluster.after` adds each reply to a set, each message to a bag or to the queue of its link, and updates a set of
timers. So two effects commute unless they are on one *channel*: they set or cancel the same timer, or go to the same
node over FIFO links. A list is marked COMMUTING if the order within each channel is fixed. Above, the timer effects
are in the order of the source, and each message has a link of its own. Any two such orders differ by swaps of effects
that commute, so `Cluster.after` applies the list once, without comparing other orders.

This assumes the standard `with_message`. With an override, or a list that is only UNORDERED, the loop is checked at run
time like any other over a set. So is a spec's own loop over the list.
`tests/compiler/test_effect_lists.py` has lists whose order matters, and a cluster that observes the order.
"""

import ast

from attrs import evolve

from checker.compiler import build
from checker.compiler.context import Context
from checker.compiler.flavours import COMMUTING, MUTABLE, UNORDERED, is_unordered, order_mark, with_flavour
from checker.compiler.ir.nodes import Coerce, Expr, Field, For, Local, MakeRecord, Qualifier
from checker.compiler.ir.typing import options
from checker.compiler.scope import Function, Scope
from checker.lang.cluster import Cluster
from checker.lang.protocol import CancelTimer, Reply, Send, SetTimer
from checker.lang.types import FiniteType, RecordType, SeqType


def _channel_fields(ctx: Context, type_: FiniteType) -> list[str | None] | None:
    """For each option of a type of effects, return the field that names its channel. Return None for other types."""
    model = ctx.unit.model
    if not isinstance(model, Cluster):
        return None
    fields = {Reply: None, Send: "to" if model.fifo else None, SetTimer: "timer", CancelTimer: "timer"}
    classes = [getattr(option, "cls", object) for option in options(type_)]
    return [fields[cls] for cls in classes] if fields.keys() >= set(classes) else None


def have_no_channel(ctx: Context, type_: FiniteType) -> bool:
    """True for replies, and for messages on a network that may reorder them anyway."""
    fields = _channel_fields(ctx, type_)
    return fields is not None and not any(fields)


def mark_comprehension(ctx: Context, qualifiers: tuple[Qualifier, ...], item: Expr) -> str:
    """Return COMMUTING or UNORDERED, for a comprehension whose order must stay hidden."""
    loops = [clause for clause in qualifiers if isinstance(clause, For) and is_unordered(clause.domain.type)]
    match loops, _without_coercions(item):
        case [For(name)], MakeRecord((to, _), type=RecordType(cls=cls)) if cls is Send:
            to = _without_coercions(to)
            commutes = isinstance(to, Local) and to.name == name  # a broadcast
        case [For(_, domain)], _:
            commutes = ctx.source.function is Cluster.losing and order_mark(domain.type) == COMMUTING
        case _:
            commutes = False
    return COMMUTING if commutes or have_no_channel(ctx, item.type) else UNORDERED


def _without_coercions(value: Expr) -> Expr:
    return _without_coercions(value.value) if isinstance(value, Coerce) else value


def mark_grown_list(ctx: Context, type_: FiniteType, added: FiniteType) -> str:
    """Return the mark for a list to which a loop over a set has added items of the type `added`.

    The loop must show a COMMUTING mark, or check it at run time. Timers get none, since repeating one in any order is harmless.
    """
    fields = _channel_fields(ctx, added)
    are_sent = fields is not None and "timer" not in fields
    return COMMUTING if are_sent and order_mark(type_) != UNORDERED else UNORDERED


def number_by_channel(ctx: Context, effects: Expr, node: ast.AST) -> Expr:
    """Build the pairs of each effect of a list and its position in its channel."""
    assert isinstance(effects.type, SeqType)
    if have_no_channel(ctx, effects.type.item):
        return effects

    def channel(effect: Expr) -> Expr:
        name = (_channel_fields(ctx, effect.type) or [None])[0]
        if name is None or not isinstance(effect.type, RecordType):
            return build.make_tuple([build.FALSE, build.NONE])
        return build.make_tuple([build.TRUE, Field(effect, name, type=dict(effect.type.fields)[name])])

    return ctx.template(
        "[(x, sum(channel(y) == channel(x) for y in xs[:i]) if channel(x)[0] else 0) for i, x in enumerate(xs)]",
        node,
        xs=evolve(effects, type=with_flavour(effects.type, MUTABLE, "")),
        channel=Function(lambda values: ctx.each_option(values[0], Scope({}), channel)),
    )


def is_applied_in_any_order(ctx: Context, effects: FiniteType) -> bool:
    """True for the loop of `Cluster.after` over a COMMUTING list, unless the spec has changed how it sends."""
    sends = ctx.unit.attribute("with_message")
    is_standard = ctx.source.function is Cluster.after and sends is Cluster.with_message
    return is_standard and order_mark(effects) == COMMUTING
