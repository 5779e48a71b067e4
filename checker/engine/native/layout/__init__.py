"""Maps the finite types to C: structs, operations on their values, and the packed encoding of states.

`Layouts` is the entry point. Terms used throughout the back end:

- A *scalar* (`Layouts.is_scalar`) is passed by value. Any other value is an *aggregate*, passed by const
  pointer.
- To *escape* is to abandon the current evaluation in C and let CPython redo it, for example after an
  overflow.
- The *universe* of a type is the list of all its values in canonical order. A value's *rank* is its index
  there.
- An *option* is one alternative of a union.

The table lists each operation with the types to request it for. `w` is a first parameter `Worker *w`, present
if and only if `Layouts.can_escape` is true. A scalar result `-> T` is returned. An aggregate result is
written to a parameter `T *out` (first, after `w`), which must not alias an operand. Operations marked *in
place* modify the target of their first pointer.

    equal (T)               (T a, T b) -> bool
    order (T)               (T a, T b) -> int: negative, zero or positive, by the canonical order
    coerce (From, To)       (w, From value) -> To
    narrow (Int)            (w, int64_t value) -> storage of the type
    is (Union, Option)      (Union value) -> bool
    as (Union, Option)      (w, Union value) -> Option, an aggregate as a const pointer into the value
    rank (T)                (T value) -> int: -1 for a value outside the type
    unrank (T)              (int rank) -> T, an aggregate as a const pointer to static data

    empty (Set|Seq|Bag)     () -> T
    has (Set|Seq|Bag|Map)   (T values, Item item) -> bool; for a map, tests the keys
    next (Set|Bag)          (T values, int *cursor, Item *item) -> bool; the cursor starts at 0; an
                            aggregate item is returned as a const pointer: `const Item **item`
    every (Set)             (w) -> T
    add, remove (Set)       in place: (w, T *set, Item item)
    size (Set)              (T set) -> int64_t
    union, intersection, difference, symmetric (Set)   (w, T a, T b) -> T
    subset (Set)            (T a, T b) -> bool: a is a subset of b, or equal

    append (Seq)            in place: (w, T *sequence, Item item)
    at (Seq)                (w, T sequence, int64_t index) -> const pointer to the stored item
    slice (Seq)             (T sequence, int64_t low, int64_t high) -> T; INT64_MAX if `high` is omitted

    slot (Map)              (w, Key key) -> int: the index into `at`; `unrank (Key)` is the inverse

    count (Bag)             (T bag, Item item) -> int64_t
    put, take (Bag)         in place: (w, T *bag, Item item, int64_t copies)
    plus, minus (Bag)       (w, T a, T b) -> T
    included (Bag)          (T a, T b) -> bool
    total (Bag)             (T bag) -> int64_t
    support (Bag)           (w, T bag) -> the set of its members

Struct members: `Layouts.field` names those of records; tuples have `item_0` and so on; sequences and array
sets have `length` and `item[]`; maps have `at[]`; bags have `length` and `entry[]` (of `item` and `count`);
unions have `tag` and `as`.
"""
