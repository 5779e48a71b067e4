"""Chooses the capacity of the C structs for sequences, array sets and bags from the limits that a program declares.

An intermediate value may exceed its type's limit, so the capacity is twice the limit, plus one item for each
member of the largest sort, because a step often sends a message to every node. A value that outgrows the
capacity escapes. The declared limit is checked only when a state is packed.

A collection with limit 0 that the program never adds to gets capacity 0. Otherwise the unused links of a
cluster whose messages are kept in a bag would dominate the cost of copying a state.
"""

from collections.abc import Iterable, Sized
from contextlib import suppress

from checker.compiler.flavours import ITERATOR, flavour
from checker.compiler.interpreter.evaluator import Evaluator
from checker.compiler.interpreter.stuck import Stuck
from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import Expr, Literal, MakeSeq, MakeSet
from checker.compiler.ir.scopes import free_variables
from checker.engine.native.layout.shapes import MAX_UNIVERSE, Shapes, count_values
from checker.lang.errors import SpecError
from checker.lang.type_parts import all_parts
from checker.lang.types import BagType, FiniteType, MapType, SeqType, SetType, SortType

DEFAULT_CAPACITY = {SeqType: 16, SetType: 32, BagType: 32}
"""Default capacity of a collection whose type declares no limit."""

CAPACITY_PER_SORT_MEMBER = {SeqType: 4, SetType: 8, BagType: 8}
"""Minimum capacity per member of the largest sort, for a collection whose type declares no limit."""

ACCUMULATOR_CAPACITY = 128
"""Minimum capacity of a set without a limit that a loop accumulates, unless its items contain collections.

Such a set is often the closure of a relation, which is much larger than anything in the state.
"""

MAX_CONSTANT_CAPACITY = 1024
"""Maximum capacity that is reserved for a comprehension over constants, such as the permutations of a range."""

Collection = SeqType | SetType | BagType

NON_GROWING_NODES = (
    nodes.Literal,
    nodes.Local,
    nodes.Field,
    nodes.Get,
    nodes.Index,
    nodes.Item,
    nodes.Slice,
    nodes.As,
    nodes.Let,
    nodes.If,
    nodes.Call,
)
"""IR nodes that never make a collection larger, because they return an existing one or a part of it.

Literals are sized separately.
"""


class Capacities:
    """The number of items that the C struct of each collection type in a program can hold."""

    def __init__(
        self,
        shapes: Shapes,
        mentioned: Iterable[FiniteType],
        nodes: Iterable[Expr] = (),
        evaluator: Evaluator | None = None,
    ) -> None:
        self._shapes = shapes
        self._declared: dict[FiniteType, int] = {}
        self._literal_sizes: dict[FiniteType, int] = {}
        self._fixed: dict[FiniteType, int] = {}
        self._constructed: set[FiniteType] = set()
        self._accumulated: set[FiniteType] = set()
        self._largest_sort = 1
        for type_ in all_parts(*mentioned):
            if isinstance(type_, SortType):
                self._largest_sort = max(self._largest_sort, type_.size)
            elif isinstance(type_, Collection):
                self._record_limit(self._declared, type_, _declared_limit(type_))
        for node in nodes:
            self._record_node(node)
            if evaluator is not None and _is_computed_constant(node):
                with suppress(Stuck):
                    size = len(evaluator.value(node, {}))
                    self._record_limit(
                        self._literal_sizes, node.type, size if size <= MAX_CONSTANT_CAPACITY else 0
                    )

    def fix(self, type_: FiniteType, capacity: int) -> None:
        """Choose the capacity of a type before any code uses it. A larger value escapes."""
        self._fixed[self._shapes.shape(type_)] = capacity

    def capacity(self, type_: Collection) -> int:
        """Return the number of items that fit in the C struct of a collection type."""
        shape = self._shapes.shape(type_)
        limit = self._declared.get(shape)
        if shape in self._fixed:
            capacity = self._fixed[shape]
        elif limit is None:
            capacity = max(
                DEFAULT_CAPACITY[type(type_)], CAPACITY_PER_SORT_MEMBER[type(type_)] * self._largest_sort
            )
            if shape in self._accumulated:
                capacity = max(capacity, ACCUMULATOR_CAPACITY)
        elif limit == 0 and shape not in self._constructed:
            capacity = 0
        else:
            capacity = 2 * limit + self._largest_sort
        capacity = max(capacity, self._literal_sizes.get(shape, 0))
        if isinstance(shape, BagType):
            universe_size = count_values(shape.item)
            capacity = capacity if universe_size is None else min(capacity, max(universe_size, 1))
        return capacity

    def key_count(self, type_: MapType) -> int:
        """Return the number of keys of a map type. Raises SpecError if there are too many to store in an array."""
        count = count_values(type_.key)
        if count is None:
            raise SpecError(
                "native/too-large",
                f"`{type_}` has more than {MAX_UNIVERSE} keys",
                why="The native engine keeps a value for every key in every state.",
                instead="Tighten the bounds of the key, or run with --engine python.",
            )
        return count

    def _record_limit(self, table: dict[FiniteType, int], type_: FiniteType, limit: int | None) -> None:
        if limit is not None:
            shape = self._shapes.shape(type_)
            table[shape] = max(table.get(shape, 0), limit)

    def _record_node(self, node: Expr) -> None:
        """Record that a node builds a collection, and reserve capacity for the items that it lists explicitly."""
        for initial in node.initial if isinstance(node, nodes.Fold) else ():
            type_ = initial.type
            if isinstance(type_, SetType) and not any(
                isinstance(t, Collection) for t in all_parts(type_.item)
            ):
                self._accumulated.add(self._shapes.shape(type_))
        if not isinstance(node.type, Collection):
            return
        if not isinstance(node, NON_GROWING_NODES):
            self._constructed.add(self._shapes.shape(node.type))
        if isinstance(node, MakeSeq | MakeSet):
            self._record_limit(self._literal_sizes, node.type, len(node.items))
        elif isinstance(node, Literal) and isinstance(node.value, Sized):
            self._record_limit(self._literal_sizes, node.type, len(node.value))


def _is_computed_constant(node: Expr) -> bool:
    """True for a collection that is built from constants. An iterator is not built."""
    is_built = isinstance(node, nodes.Comprehension | nodes.Let) and flavour(node.type) != ITERATOR
    return is_built and isinstance(node.type, Collection) and not free_variables(node)


def _declared_limit(type_: Collection) -> int | None:
    """Return the maximum number of items that a collection type allows, or None if there is no small limit."""
    if isinstance(type_, SeqType):
        return type_.limit
    if isinstance(type_, SetType):
        return type_.capacity
    if type_.capacity is not None:
        return type_.capacity
    return count_values(type_.item) if type_.max_count is not None else None
