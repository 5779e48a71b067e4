"""Recognises the loops whose iterations commute, so that their order need not be checked at run time.

    for peer in self.peers:                 # a set
        self.send(peer, Ping(self.term))    # each iteration has a link of its own
        self.missed[peer] += 1              # and an entry of its own
        self.sent += 1                      # additions commute

If any two iterations commute, all orders agree, because swaps of neighbours turn one into any other. They do if no
iteration reads what another may write, and all writes to a common part are the same operation: adding to a set,
removing from a set, adding to a number, taking a minimum or a maximum, or storing one constant. What is read is then
the same in every order, and so is each operand, each branch, and whether an iteration is stuck. So `s.last = k` does
not qualify, nor does `if s.total < 2: s.total += k`.

Appending commutes as far as the type of the list hides its order. An UNORDERED list is a bag. In a COMMUTING list of
effects, a message is a write to its link (`checker.compiler.effect_order`). Other effects keep the check.

Two keys may be equal, unless they are one expression that differs for any two items. A loop that can end early keeps
its check. `tests/compiler/test_commutation.py` has loops of both sorts, and compares them with CPython in every order.
"""

from collections.abc import Iterator
from typing import cast

from checker.compiler.context import Context
from checker.compiler.effect_order import have_no_channel
from checker.compiler.flavours import COMMUTING, UNORDERED, order_mark
from checker.compiler.ir.loop_effects import Change, Effects, Items, Key, Path, Write, may_overlap
from checker.compiler.ir.nodes import Comprehension, Expr, Fold, For, Item, Local, MakeTuple
from checker.compiler.maps import are_keys_distinct
from checker.lang.protocol import Send
from checker.lang.types import FiniteType, RecordType, TupleType

_Access = tuple[Path, object]
"""A part of the accumulators, and an operation on it. Equal operations commute, except for None."""


def is_order_independent(ctx: Context, fold: Fold) -> bool:
    """True if the result of a fold is certain not to depend on the order of its domain."""
    if fold.until is not None:
        return False
    effects = Effects(fold, {function.name: function for function in ctx.unit.functions})
    writes: list[Write] = []
    for result in effects.results:
        if not isinstance(result, Items):
            return False
        for name, cases in zip(fold.accumulators, result.items, strict=True):
            writes += effects.store((name,), cases)
    changes = {access for write in writes for access in _list_accesses(ctx, fold, effects, write)}
    reads = {(path, None) for path in (*effects.reads, *(path for path, _ in effects.short_circuits))}
    return not any(
        (operation is None or operation != other_operation) and _may_collide(fold, path, other)
        for path, operation in changes
        for other, other_operation in changes | reads
    )


def _list_accesses(ctx: Context, fold: Fold, effects: Effects, write: Write) -> Iterator[_Access]:
    path, change = write
    mark = order_mark(type_) if (type_ := _find_type(fold, path)) else ""
    if change is Change.ASSIGN:
        for value in effects.stored[path]:
            yield path, None if value is None else (len(path), value)
    elif change is not Change.APPEND or mark == UNORDERED:
        yield path, change
    else:
        for item in effects.appended[path]:
            if mark != COMMUTING or getattr(item.type, "cls", None) is not Send:
                yield path, None
            elif have_no_channel(ctx, item.type):
                yield path, change
            else:
                yield (*path, Key(item.first_field)), None


def _find_type(fold: Fold, path: Path) -> FiniteType | None:
    """Return the type of an accumulator or of one of its fields. Return None for any other part."""
    type_ = cast(TupleType, fold.type).items[fold.accumulators.index(str(path[0]))]
    for step in path[1:]:
        if not (isinstance(step, str) and isinstance(type_, RecordType)):
            return None
        type_ = dict(type_.fields)[step]
    return type_


def _may_collide(fold: Fold, left: Path, right: Path) -> bool:
    """True if two different iterations may reach the same part by these paths."""
    keys = (a.value for a, b in zip(left, right, strict=False) if isinstance(a, Key) and a == b)
    return may_overlap(left, right) and not any(key is not None and _is_distinct(fold, key) for key in keys)


def _is_distinct(fold: Fold, key: Expr) -> bool:
    """True if a key has another value in each iteration."""
    match key, fold.domain:
        case Local(fold.name), Comprehension(clauses, element):
            return are_keys_distinct(clauses, element)
        case Item(Local(fold.name), position), Comprehension(clauses, MakeTuple(items)):
            return are_keys_distinct(clauses, items[position])
    return are_keys_distinct((For(fold.name, fold.domain),), key)
