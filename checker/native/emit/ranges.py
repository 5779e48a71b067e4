"""Emits C loops over domains: stored collections, and collections that are enumerated without being built.

Invariant: the values of a type, ranges, map keys, and the pairs of `enumerate` and `zip` are never built as
collections. A loop visits each member of a set, each distinct member of a bag and each index of a sequence
once.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from checker.compiler.ir.nodes import (
    BOOL,
    INT,
    And,
    Comprehension,
    Enumerate,
    Every,
    Expr,
    For,
    Keys,
    MakeSeq,
    Qualifier,
    Range,
    Where,
    Zip,
)
from checker.lang.types import BagType, FiniteType, MapType, SeqType, SetType
from checker.native.emit import member_masks
from checker.native.emit import value as v
from checker.native.emit.body import Body
from checker.native.emit.loops import Inside, all_of, counted, loop
from checker.native.emit.value import Value, at_pointer


def each(
    body: Body, name: str, domain: Expr, emit_body: Inside, *, ordered: bool = False, repeats: bool = False
) -> None:
    """Emit a loop that binds `name` to each item of a domain.

    If `repeats` is true, a set member may be visited more than once, so a set comprehension need not be built
    first.
    """
    handler = DOMAINS.get(type(domain))
    if handler is not None:
        handler(body, name, domain, emit_body)
    elif isinstance(domain, Comprehension) and (repeats or isinstance(domain.type, SeqType)):
        _through_comprehension(body, name, domain, emit_body, repeats=repeats)
    else:
        over_value(body, name, body.kept(body.value(domain), f"{name}_domain"), emit_body)


def qualified(
    body: Body,
    qualifiers: tuple[Qualifier, ...],
    emit_body: Inside,
    *,
    repeats: bool = False,
    if_met: Callable[[Value], None] | None = None,
) -> None:
    """Emit the loops and conditions of a comprehension around the code that `emit_body` emits.

    Pass `if_met` if only the existence of a match matters. When masks can replace the innermost loop,
    `if_met` is called with the C test for a match instead.
    """
    if not qualifiers:
        emit_body()
        return
    first, rest = _first(qualifiers)

    def emit_rest(remaining: tuple[Qualifier, ...]) -> None:
        qualified(body, remaining, emit_body, repeats=repeats, if_met=if_met)

    with body.scope():
        if isinstance(first, For):
            test = met(body, qualifiers) if if_met else None
            if test is not None and if_met is not None:
                if_met(test)
            else:
                _ranged(body, first, rest, emit_rest, repeats=repeats)
        elif isinstance(first, Where):
            _where(body, first, lambda: emit_rest(rest))
        else:
            body.bound(first.name, first.value)
            emit_rest(rest)


def is_built(domain: Expr, *, repeats: bool) -> bool:
    """True if iterating over a domain requires it to exist as a collection in memory."""
    return type(domain) not in DOMAINS and not (repeats and isinstance(domain, Comprehension))


def _ranged(
    body: Body,
    generator: For,
    rest: tuple[Qualifier, ...],
    emit_rest: Callable[[tuple[Qualifier, ...]], None],
    *,
    repeats: bool,
) -> None:
    """Emit the loop of a `For`. Conditions that directly follow it are applied as masks where possible."""
    conditions, others = member_masks.split(rest)
    built = conditions and is_built(generator.domain, repeats=repeats)
    masks = member_masks.masks_for(body, generator.domain, generator.name, conditions) if built else []
    if not masks:
        each(body, generator.name, generator.domain, lambda: emit_rest(rest), repeats=repeats)
        return
    remaining = (*map(Where, conditions[len(masks) :]), *others)
    passing = member_masks.through(body, body.value(generator.domain), generator.name, masks)

    def emit_filtered() -> None:
        for member_mask in masks:
            body.assume(member_mask.condition, True)
        emit_rest(remaining)

    over_value(body, generator.name, passing, emit_filtered)


def masks_alone(
    body: Body, qualifiers: tuple[Qualifier, ...]
) -> tuple[For, list[member_masks.MemberMask]] | None:
    """If the qualifiers are one `For` whose conditions can all be masks, return the `For` and the masks."""
    generator, (conditions, others) = qualifiers[0], member_masks.split(qualifiers[1:])
    if (
        others
        or not conditions
        or not isinstance(generator, For)
        or not is_built(generator.domain, repeats=True)
    ):
        return None
    masks = member_masks.masks_for(body, generator.domain, generator.name, conditions)
    return (generator, masks) if len(masks) == len(conditions) else None


def met(body: Body, qualifiers: tuple[Qualifier, ...]) -> Value | None:
    """Return a loop-free C test of whether the qualifiers have a match, or None if masks cannot decide that."""
    match = masks_alone(body, qualifiers) if qualifiers else None
    if match is None:
        return None
    generator, masks = match
    return member_masks.meets(body, body.value(generator.domain), generator.name, masks)


def _first(qualifiers: tuple[Qualifier, ...]) -> tuple[Qualifier, tuple[Qualifier, ...]]:
    """Split off the first qualifier, merging consecutive leading conditions into one."""
    count = next((n for n, q in enumerate(qualifiers) if not isinstance(q, Where)), len(qualifiers))
    if count < 2:
        return qualifiers[0], qualifiers[1:]
    tests = tuple(q.test for q in qualifiers[:count] if isinstance(q, Where))
    return Where(And(tests, type=BOOL)), qualifiers[count:]


def _where(body: Body, where: Where, emit_body: Inside) -> None:
    test = body.value(where.test)
    body.assume(where.test, True)
    with body.writer.block(f"if ({test.text})"):
        emit_body()


# -- domains that are never built -----------------------------------------------------------------


def _every(body: Body, name: str, domain: Every, emit_body: Inside) -> None:
    assert isinstance(domain.type, SetType)
    all_of(body, name, domain.type.item, emit_body)


def _keys(body: Body, name: str, domain: Keys, emit_body: Inside) -> None:
    assert isinstance(domain.map.type, MapType)
    all_of(body, name, domain.map.type.key, emit_body)


def _range(body: Body, name: str, domain: Range, emit_body: Inside) -> None:
    low = body.named(body.value(domain.low), f"{name}_from")
    high = body.named(body.value(domain.high), f"{name}_to")
    counter = body.names.fresh(name)
    if domain.step > 0:
        head = f"{counter} < {high.within(v.SHIFT)}"
        minimum, maximum = low.low, max(low.low, high.high - 1)
    else:
        head = f"{counter} > {high.within(v.SHIFT)}"
        minimum, maximum = min(low.high, high.low + 1), low.high
    step = {1: f"{counter}++", -1: f"{counter}--"}.get(domain.step, f"{counter} += {domain.step}")
    if abs(domain.step) > 1:
        body.escape_unless(
            f"{high.within(v.SHIFT)} < INT64_MAX / 2 && {high.within(v.SHIFT)} > INT64_MIN / 2"
        )
    body.known[name] = Value(counter, INT, low=minimum, high=maximum)
    loop(body, f"int64_t {counter} = {low.text}; {head}; {step}", emit_body)


def _enumerate(body: Body, name: str, domain: Enumerate, emit_body: Inside) -> None:
    sequence = body.named(body.value(domain.sequence), f"{name}_items")

    def with_pair(counter: str) -> None:
        index = Value(counter, INT, low=0, high=v.INT32_HIGH, wide=False)
        if domain.start:
            index = Value(
                f"{counter} + {domain.start}", INT, v.SUM, domain.start, domain.start + v.INT32_HIGH, False
            )
            index = body.named(index, f"{name}_place")
        item = body.types.item_of(sequence, counter)
        body.known[name] = Value("", _item_type(domain), parts=(index, body.named(item, f"{name}_item")))
        emit_body()

    counted(body, f"{name}_place", "0", body.types.length(sequence).text, with_pair)


def _zip(body: Body, name: str, domain: Zip, emit_body: Inside) -> None:
    sequences = [
        body.named(body.value(part), f"{name}_{number}") for number, part in enumerate(domain.sequences)
    ]
    lengths = [body.types.length(sequence) for sequence in sequences]
    if domain.strict:
        for other in lengths[1:]:
            body.escape_unless(f"{lengths[0].text} == {other.text}")
    test = " && ".join(f"{{0}} < {length.text}" for length in (lengths[:1] if domain.strict else lengths))
    counter = body.names.fresh(f"{name}_place")

    def with_items() -> None:
        parts = [
            body.named(body.types.item_of(sequence, counter), f"{name}_{number}_item")
            for number, sequence in enumerate(sequences)
        ]
        body.known[name] = Value("", _item_type(domain), parts=tuple(parts))
        emit_body()

    loop(body, f"int {counter} = 0; {test.format(counter)}; {counter}++", with_items)


def _item_type(domain: Expr) -> FiniteType:
    assert isinstance(domain.type, SeqType)
    return domain.type.item


def _display(body: Body, name: str, domain: MakeSeq, emit_body: Inside) -> None:
    """Emit a loop over a sequence display. With at most one item, the sequence is not built."""
    if len(domain.items) == 1:
        loop(body, "int once = 0; once < 1; once++", lambda: _bound(body, name, domain.items[0], emit_body))
    elif domain.items:
        over_value(body, name, body.kept(body.value(domain), f"{name}_domain"), emit_body)


def _bound(body: Body, name: str, item: Expr, emit_body: Inside) -> None:
    body.bound(name, item)
    emit_body()


def _through_comprehension(
    body: Body, name: str, domain: Comprehension, emit_body: Inside, *, repeats: bool
) -> None:
    def with_element() -> None:
        body.bound(name, domain.element)
        emit_body()

    qualified(body, domain.qualifiers, with_element, repeats=repeats)


# -- stored domains -------------------------------------------------------------------------------


def over_value(body: Body, name: str, domain: Value, emit_body: Inside) -> None:
    """Emit a loop over a collection that is stored in memory."""
    if isinstance(domain.type, MapType):
        all_of(body, name, domain.type.key, emit_body)
    elif isinstance(domain.type, SeqType):
        _places(body, name, domain, emit_body)
    else:
        assert isinstance(domain.type, SetType | BagType)
        _members(body, name, domain, domain.type, emit_body)


def _places(body: Body, name: str, domain: Value, emit_body: Inside) -> None:
    def with_index(index: str) -> None:
        body.known[name] = body.named(body.types.item_of(domain, index), name)
        emit_body()

    counted(body, f"{name}_place", "0", body.types.length(domain).text, with_index)


def _members(body: Body, name: str, domain: Value, type_: SetType | BagType, emit_body: Inside) -> None:
    item = body.names.fresh(name)
    cursor = body.names.fresh("cursor")
    scalar = body.types.is_scalar(type_.item)
    body.write(f"{body.types.name(type_.item)} {item};" if scalar
               else f"const {body.types.name(type_.item)} *{item};")  # fmt: skip
    low, high = body.types.interval(type_.item)
    body.known[name] = Value(item, type_.item, low=low, high=high) if scalar else at_pointer(item, type_.item)
    values = body.argument(domain)
    test = body.operation("next", (type_,), values, f"&{cursor}", f"&{item}")
    loop(body, f"int {cursor} = 0; {test};", emit_body)


DOMAINS: dict[type[Any], Callable[[Body, str, Any, Inside], None]] = {
    Every: _every,
    Keys: _keys,
    Range: _range,
    Enumerate: _enumerate,
    Zip: _zip,
    MakeSeq: _display,
}
"""Handlers for the domains that are enumerated without being built."""
