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

The common obstacles to lowering are in docs/processes.md. These are the rarer ones:

- Any part of asyncio other than `gather`, `sleep`, `timeout`, `wait_for` and a local `Lock`.
- `OSError(code, ...)` with a computed `code`, or an exception group. Raise a specific class, such as
  `PermissionError`.
- `async for`, `except*`, `import` or `class` in a function, and code without source.
- One mutable object in two places at an await. Copy it.
- `choose` in a lambda, a comprehension or a loop without an await. Use a `for` loop that awaits.
- An await whose target depends on the path, as in `(a if x else b).get()`. Await in each branch, or use a dict of
  services.
- A `gather` that is not awaited at once, or whose tasks would clean up after a timeout around it. Write `await
  gather(wait_for(a(), 1), wait_for(b(), 1))`.
- `is` between equal values, the order of a dict, or the details of an exception that is kept across an await. Use
  `==`, `sorted(...)`, or a class for each case.
- A method of a subclass of `KeyValueStore` that sets times to live in a loop.

A lowered model that the native engine cannot compile is run as coroutines too, once it proves large. If it has
temporal properties, a refinement or a `Clock`, it stays lowered, on the Python engine.

A model that must stay lowered gets the warning `model-limit` if a property or an action may read an attribute of an
exception in the state. It also gets it if a task of `gather` reads a mutable item of the state as soon as it is
created, although another step might change the item first.

A proof for any size does not cover `crashes` with `late` if the tasks of a `gather` can outlive it; pass
`return_exceptions=True`. An inferred lemma about a late call or a task of a `gather` is counted but not printed, so
each proof has to find it again.
"""
