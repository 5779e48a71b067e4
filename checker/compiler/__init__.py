"""The compiler from the Python source of a model to the typed IR.

Types come from the annotations of parameters, results, fields and local variables, or otherwise from the
values. Annotations of functions that mention plain types, such as `list[int]`, are ignored in favour of the
values. An empty `()`, `[]`, `frozenset()` or `Bag()` takes the type of the values that it is combined with.

`isinstance`, `is None`, `match` and truth tests narrow local variables and attribute paths: inside the
branch, after an early return, and in the rest of an `and` or `or`. A field that all members of a union share
can be read without a test. So can an optional value, or a union where one member is needed; the operation is
stuck if the value does not fit. Reading a local variable on a path that has not assigned it is stuck too.

`range(2)` is not equal to `(0, 1)`, and `m.values()` is equal only to itself. The results of `reversed`,
`zip`, `enumerate`, `pairs()` and `elements()` can be iterated only once, so they have no length and no truth
value.

`any`, `all` and `in` over an unordered collection are stuck if they would raise in some order. A list made
from such a collection can be iterated, counted and sorted, but not indexed, compared or stored. A spec that
has only immutable types may break this rule, except in a proof. The native engine then uses canonical order
for every set, and warns with `order-dependent-choice`. Sets of a sort with up to seven members have that
order in CPython too.
"""
