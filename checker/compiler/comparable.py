"""Decides for which types Python's `==` agrees with the equality of the IR."""

from itertools import product

from checker.compiler.errors import order_error, subset_error
from checker.compiler.flavours import (
    DICT,
    ITEMS,
    MIXED,
    MUTABLE,
    PLAIN,
    RANGE,
    UNORDERED,
    cached_by_identity,
    disorder,
    flavour,
    flavour_error,
)
from checker.compiler.ir.typing import is_named_tuple, is_string, options, same_class
from checker.compiler.type_table import require_structural_equality
from checker.lang.errors import Location
from checker.lang.plain import python_class
from checker.lang.type_parts import direct_parts
from checker.lang.types import (
    FiniteType,
    MapType,
    RecordType,
    SeqType,
    TupleType,
)


def check_comparable(left: FiniteType, right: FiniteType, at: Location) -> None:
    """Reject a comparison for which Python's `==` may differ from the equality of frozen values."""
    if not (is_special(left) or is_special(right)):
        return
    for a, b in product(options(left), options(right)):
        for operand_type in (a, b):
            if flavour(operand_type) in (ITEMS, MIXED) and isinstance(operand_type, SeqType):
                raise flavour_error(operand_type, at)
        are_sequences = all(isinstance(each, SeqType | TupleType) or is_named_tuple(each) for each in (a, b))
        is_dict_comparison = DICT in (flavour(a), flavour(b)) and all(map(direct_parts, (a, b)))
        if are_sequences or is_dict_comparison:
            _check_same_flavour(a, b, at)
        lengths = {len(direct_parts(each)) for each in (a, b) if not isinstance(each, SeqType)}
        is_confusable = (is_string(a) and is_string(b)) or (are_sequences and len(lengths) < 2)
        if is_confusable and not same_class(a, b):
            raise subset_error("subset/type", f"a `{a}` may be compared with a `{b}` here", "Python may take values of these two classes for equal.",
                               "Convert one to the other, or use frozen dataclasses for NamedTuples.", at)  # fmt: skip
        if same_class(a, b):
            require_structural_equality(a, at)
            pairs = product if SeqType in (type(a), type(b)) else zip
            for x, y in pairs(direct_parts(a), direct_parts(b)):
                check_comparable(x, y, at)


@cached_by_identity
def is_special(type_: FiniteType) -> bool:
    """Whether a type or one of its parts has values that Python may compare differently than the IR does."""
    is_plain_record = isinstance(type_, RecordType) and python_class(type_.cls) is not type_.cls
    is_marked = flavour(type_) != PLAIN or disorder(type_) == UNORDERED
    return is_marked or is_plain_record or is_string(type_) or any(map(is_special, direct_parts(type_)))


def _check_same_flavour(left: FiniteType, right: FiniteType, at: Location) -> None:
    """Reject `==` between different Python collection classes (list and tuple, say), or on views and iterators."""
    for operand in (left, right):
        if disorder(operand) == UNORDERED:
            raise order_error(at)
        is_same = flavour(left) == flavour(right) and type(left) is type(right)
        is_exact = flavour(operand) in (MUTABLE, RANGE) or isinstance(operand, MapType)
        if flavour(operand) != PLAIN and not (is_same and is_exact):
            raise flavour_error(operand, at)
