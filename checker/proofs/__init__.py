"""Proof methods: induction, k-induction, bounded model checking and lemma inference.

A proof is about the compiled model. It carries over to the spec's Python under the conditions below. If one
is not established, the spec is refused or the verdict is not `proved`, and the report says why.

- Equality, hashing and order. A record that is compared, or is in a set, bag or key, must compare all its
  fields: no `compare=False`, `eq=False`, key, or own `__eq__` or `__hash__`. Only generated orderings
  compile.
- Construction, copies and truth. Converters, validators, descriptors, `__new__`, `__copy__`, `__bool__` and
  hooks of a metaclass are refused. `__len__` is compiled.
- Purity. Steps call only compiled code. A default factory, constructor or special method of an Enum is
  evaluated in advance only if it reaches nothing but data, known built-ins and other such code.
- Aliasing within a step is decided by the compiler's alias analysis.
- Aliasing between steps. If a step may leave an object in two places, or pass one of the state to a task, no
  code may change an object of that class in place.
- Iteration order. Either the compiler shows that a loop over a set commutes, or `well_defined` requires all
  orders to agree. If its iterations depend on each other, that is decided for up to three items.
- Exceptions. The obligation `well_defined` excludes them, and covers the limits of loops, recursion and
  inferred types. Nothing else is proved without it, because an action that raises has no successor. A
  property that would raise counts as false.
- Exception classes. Each `raise` has a fixed class. `OSError(errno, ...)` needs a constant `errno`, and gets
  Python's subclass.
- Lowering. Each construct of a process has a rule, which the replay tests, or is an obstacle.
- Unused values. Errors that depend on the data are part of `well_defined`. The classes of the operands must
  be known to fit, or be fixed and have run once, in a line with no branch and one caller. An operation whose
  errors are not tested, such as a comparison of tuples, gives `unknown`. A log or `print` call must have
  arguments that it is known to accept.
- The same program for every size. Free constants stay symbolic. No default, converter or
  `__attrs_post_init__` of the model may compute another constant from them.

For one size, a comparison of every reachable transition with CPython also settles aliasing and unused values.

The tests compare the formulas with the interpreter on every library spec and on generated programs, and
compare `--any-size` with CPython at sizes 1 to 7. CPython replays every counterexample before it is reported.
"""
