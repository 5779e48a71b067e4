"""The table engine: searches a system of nodes whose steps are computed by running real code, once for each row.

A client implements `Transitions` and `Properties` (`system.py`), in which every value is a number. The searches are
written in C, which knows no protocol and is built once. They call back through `engine.py` once for each missing row.
An exception in a callback ends the search and reaches its caller.

- `containers.c`, `rows.c`, `properties.c`: shared by all searches: the memoised rows, and a decision tree for each
  property.
- `links.c`, `bounded.c`: breadth-first search on a bounded TCP, FIFO or unordered network, without symmetry.
- `unbounded.c` and the other C files: the search on an unbounded network.
"""
