"""Compare and add integers, which the encoding treats as an uninterpreted total order.

A number is a term plus a constant offset, so `b + 1 <= c` becomes `b < c` and needs no arithmetic.
"""

from __future__ import annotations

from collections.abc import Callable

from checker.proofs.first_order.errors import Unsupported
from checker.proofs.first_order.logic import FALSE, TRUE, Apply, Formula, Term, conj, disj, neg, same
from checker.proofs.first_order.signature import NEXT, PRIOR, Signature, at_most
from checker.proofs.first_order.values import Number

MAX_OFFSET = 4
"""The largest constant offset from a term that can be encoded."""

Compare = Callable[[Signature, Term | None, int, Term | None, int], Formula]


def less_equal(signature: Signature, left: Number, right: Number) -> Formula:
    """Return the formula `left <= right`."""
    return _by_cases(signature, left, right, _less_equal)


def equal(signature: Signature, left: Number, right: Number) -> Formula:
    """Return the formula `left == right`."""
    return _by_cases(signature, left, right, _equal)


def plus(left: Number, addend: int) -> Number:
    """Add a constant to a number."""
    return Number(tuple((condition, term, offset + addend) for condition, term, offset in left.cases))


def total(left: Number, right: Number, sign: int = 1) -> Number:
    """Return `left + sign * right`.

    Only a constant can be added or subtracted, though it may differ from case to case. Raises `Unsupported`
    otherwise.
    """
    if any(term is not None for _, term, _ in right.cases):
        if sign == -1 or any(term is not None for _, term, _ in left.cases):
            raise Unsupported("adding or subtracting two integers in the state")
        left, right = right, left
    return Number(
        tuple(
            (both, term, left_offset + sign * right_offset)
            for left_condition, term, left_offset in left.cases
            for right_condition, _, right_offset in right.cases
            if (both := conj((left_condition, right_condition))) != FALSE
        )
    )


def term_of(signature: Signature, term: Term | None, offset: int) -> Term:
    """Return a single term for `term + offset`, using the successor and predecessor functions."""
    if term is None:
        return signature.numeral(offset)
    if abs(offset) > MAX_OFFSET:
        raise Unsupported(f"an offset of {abs(offset)} from an integer in the state")
    for _ in range(abs(offset)):
        term = Apply(NEXT if offset > 0 else PRIOR, (term,))
    return term


def _by_cases(signature: Signature, left: Number, right: Number, compare: Compare) -> Formula:
    return disj(
        conj(
            (
                left_condition,
                right_condition,
                compare(signature, left_term, left_offset, right_term, right_offset),
            )
        )
        for left_condition, left_term, left_offset in left.cases
        for right_condition, right_term, right_offset in right.cases
    )


def _less_equal(
    signature: Signature, left: Term | None, left_offset: int, right: Term | None, right_offset: int
) -> Formula:
    if left == right:
        return TRUE if left_offset <= right_offset else FALSE
    if left is None:
        return at_most(signature.numeral(left_offset - right_offset), _not_none(right))
    if right is None:
        return at_most(left, signature.numeral(right_offset - left_offset))
    if left_offset == right_offset + 1:
        return neg(at_most(right, left))
    difference = left_offset - right_offset
    if difference > 0:
        return at_most(term_of(signature, left, difference), right)
    return at_most(left, term_of(signature, right, -difference))


def _equal(
    signature: Signature, left: Term | None, left_offset: int, right: Term | None, right_offset: int
) -> Formula:
    if left == right:
        return TRUE if left_offset == right_offset else FALSE
    if left is None:
        return same(_not_none(right), signature.numeral(left_offset - right_offset))
    if right is None:
        return same(left, signature.numeral(right_offset - left_offset))
    difference = left_offset - right_offset
    if difference > 0:
        return same(right, term_of(signature, left, difference))
    return same(left, term_of(signature, right, -difference))


def _not_none(term: Term | None) -> Term:
    assert term is not None
    return term
