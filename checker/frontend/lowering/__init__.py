"""Lowers `async def` processes to ordinary actions, so that every engine can check them.

    coroutines ──► graph of operations ──► frames ──► source of a model
       process, statements,      analysis        steps, assembly
       expressions, calls, waits

Coroutines and service methods are inlined into one control-flow graph for each process. Each await at which
the process can be suspended gets a frame, which holds the live locals, and an action that runs to the next
such await. The lowering does not know the types of values; it tracks only which object a name refers to, in
order to find the method that an await calls. `lowered` describes the result for reports and for the replay of
the real coroutines.

Production code is lowered by these rules:

- An object with `async` methods, or one that holds a service, counts as local variables if the process creates it.
- A frozen dataclass that is built from constants is not stored, so it may hold floats and exception classes.
- An `asyncio.Lock` must be created by the process. Acquiring it always ends the step. For a lock that processes
  share, give the state a `Shared` object whose `__aenter__` waits with `until`.
- The arguments of `gather` are calls, either listed or written as `*(call(x) for x in items)`. If they range over a
  set, the code must not depend on the order of the results.
- A reply is merged into the effect of its call if the code up to the next await uses only locals, reaches no label,
  and no timeout can expire there.
- A handler sees the error of a built-in operation only if it names `KeyError`, `IndexError`, `ValueError`,
  `ZeroDivisionError`, `StopIteration`, `LookupError` or `ArithmeticError`. It does not see an exception that is
  raised in a comprehension, a lambda or the constructor of a plain value.
- An exception in the state keeps only its class.
"""
