"""What formulas can say of how many members sets have.

Against a small number: that there are so many different members.  Against the size of a sort: that all belong to the
set, or all but a few, or a majority of them, which is that some quorum lies in the set.  Against a constant that says how
many make a quorum: that some such quorum lies in the set.  Nothing else has a formula.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import combinations, combinations_with_replacement

from checker.proofs.first_order.comparing import equal
from checker.proofs.first_order.logic import (
    FALSE,
    TRUE,
    Formula,
    Sort,
    conj,
    disj,
    exists,
    forall,
    fresh,
    holds,
    implies,
    neg,
)
from checker.proofs.first_order.machine import Machine
from checker.proofs.first_order.outside import Outside
from checker.proofs.first_order.values import Many, Member, Size, Value, Way, known, member

MOST = 8
"""Formulas count up to so many members."""

INSTEAD = "Say it member by member, or compare with the size of the sort: 2 * len(s.votes) > self.nodes."


def as_size(value: Value) -> Size:
    """A number as one that counts."""
    if isinstance(value, Size):
        return value
    number = known(value)
    if number is None:
        raise Outside("comparing how many members a set has with a number of the state", INSTEAD)
    return Size((), (), number)


def combined(left: Size, right: Size, times: int = 1) -> Size:
    """One number and so many times another."""
    sets: dict[Many | Sort, tuple[int, Many]] = {}
    for factor, part in (*left.sets, *((times * factor, part) for factor, part in right.sets)):
        key = part.all_of or part
        sets[key] = (factor + sets.get(key, (0, part))[0], part)
    halves: dict[Sort, int] = {}
    for factor, sort in (*left.halves, *((times * factor, sort) for factor, sort in right.halves)):
        halves[sort] = halves.get(sort, 0) + factor
    quorums: dict[str, int] = {}
    for factor, name in (*left.quorums, *((times * factor, name) for factor, name in right.quorums)):
        quorums[name] = quorums.get(name, 0) + factor
    return Size(
        tuple(pair for pair in sets.values() if pair[0]),
        tuple((factor, sort) for sort, factor in halves.items() if factor),
        left.constant + times * right.constant,
        tuple((factor, name) for name, factor in quorums.items() if factor),
    )


def scaled(size: Size, times: int) -> Size:
    """So many times a number."""
    return combined(Size(()), size, times)


def halved(size: Size) -> Size:
    """Half the size of a sort, rounded down."""
    match size:
        case Size(sets=((1, Many(all_of=Sort() as sort)),), halves=(), constant=0, quorums=()):
            return Size((), ((1, sort),), 0)
    raise Outside("half of a number other than the size of a sort", INSTEAD)


def less_equal(m: Machine, left: Size, right: Size) -> Formula:
    """Whether one number is less than another, or equal."""
    return _at_least(m, combined(right, left, -1), 0)


def _at_least(m: Machine, size: Size, least: int) -> Formula:
    """Whether a number that counts is at least a known number."""
    least -= size.constant
    more = [(factor, part) for factor, part in size.sets if factor > 0]
    less = [(-factor, part) for factor, part in size.sets if factor < 0]
    if size.quorums:
        match more, less, size.halves, size.quorums:
            case [(1, some)], [], (), ((-1, name),) if least == 0:
                return _as_many_as(m, some, name)
            case [], [(1, some)], (), ((1, name),) if least == 1:
                return neg(_as_many_as(m, some, name))
        raise Outside("this comparison with how many make a quorum", INSTEAD)
    if not size.halves:
        if not less and all(factor == 1 for factor, _ in more):
            return at_least(m, [part for _, part in more], least)
        if not more and all(factor == 1 for factor, _ in less):
            return neg(at_least(m, [part for _, part in less], 1 - least))
    match more, less, size.halves:
        case [(2, some)], [(1, Many(all_of=Sort() as sort))], () if least == 1:
            return _majority(m, some, sort)
        case [(1, Many(all_of=Sort() as sort))], [(2, some)], () if least == 0:
            return neg(_majority(m, some, sort))
        case [(1, some)], [], ((-1, sort),) if least == 1:
            return _majority(m, some, sort)
        case [], [(1, some)], ((1, sort),) if least == 0:
            return neg(_majority(m, some, sort))
        case [(1, some)], [(1, Many(all_of=Sort() as sort))], ():
            return neg(at_least(m, [_others(some, sort)], 1 - least))
        case [(1, Many(all_of=Sort() as sort))], [(1, some)], ():
            return at_least(m, [_others(some, sort)], least)
    raise Outside("this comparison of how many members sets have", INSTEAD)


def at_least(m: Machine, sets: Sequence[Many], least: int) -> Formula:
    """Whether some sets have at least so many members together."""
    if least <= 0:
        return TRUE
    if least > MOST:
        raise Outside(f"whether a set has {least} members", INSTEAD)
    if not sets:
        return FALSE
    first, rest = sets[0], sets[1:]
    return disj(
        conj((_different(m, first, number), at_least(m, rest, least - number)))
        for number in (range(least + 1) if rest else (least,))
    )


def _different(m: Machine, some: Many, number: int) -> Formula:
    """Whether a set has so many different members."""
    if number == 0:
        return TRUE
    kinds = len(some.ways())
    return disj(_chosen(m, some, places) for places in combinations_with_replacement(range(kinds), number))


def _chosen(m: Machine, some: Many, places: Sequence[int]) -> Formula:
    """Whether there are different members, one for each of these ways to get members."""
    ways: list[Way] = [some.ways()[place] for place in places]
    apart = [neg(equal(m, one.value, other.value)) for one, other in combinations(ways, 2)]
    variables = [variable for way in ways for variable in way.variables]
    return exists(variables, conj([*(way.condition for way in ways), *apart]))


def _as_many_as(m: Machine, some: Many, name: str) -> Formula:
    """Whether a set has at least as many members as a constant says: some quorum of that size lies in it."""
    kind = m.free.quorums[name]
    # Solvers take it that every sort has a member, also that of the quorums.
    if not m.signature.quorum_sizes.exist(kind):
        raise Outside(
            f"a quorum of `{name}` members, of which there may be fewer,",
            f'Say so in the condition of the constant: Provided("{name} <= {kind.members} and ...").',
        )
    cls = m.free.sizes[kind.members]
    return _majority(m, some, Sort(cls.__name__, cls), name)


def _majority(m: Machine, some: Many, sort: Sort, size: str = "") -> Formula:
    """Whether more than half of the members of a sort, or as many as a constant says, belong to a set.

    They do if and only if some quorum lies in it.
    """
    _require_members(some, sort)
    quorums, within = m.signature.quorum(sort, size)
    quorum, one = fresh(quorums), fresh(sort)
    return exists((quorum,), forall((one,), implies(holds(within, one, quorum), some.has(member(one)))))


def _others(some: Many, sort: Sort) -> Many:
    """The members of a sort that do not belong to a set."""
    _require_members(some, sort)

    def ways() -> Iterator[Way]:
        one = fresh(sort)
        yield Way((one,), neg(some.has(member(one))), member(one))

    return Many(lambda value: neg(some.has(value)), lambda: list(ways()))


def _require_members(some: Many, sort: Sort) -> None:
    for way in some.ways():
        if not isinstance(way.value, Member) or any(term.sort != sort for _, term in way.value.cases):
            raise Outside(
                f"comparing how many there are of something else with the size of `{sort.name}`", INSTEAD
            )


def number_equal(m: Machine, left: Value, right: Value) -> Formula:
    """Whether two numbers are the same, of which one counts."""
    one, other = as_size(left), as_size(right)
    return conj((less_equal(m, one, other), less_equal(m, other, one)))
