"""Checks processes by running their real coroutines, and memoising what they do. It needs no source.

    run ──► rows ──► moves ──► tables ──► declaration

A machine is one process, or all of them if they share Python objects. Its heap is a function of the events that it has
received, so a row of its table is computed by rerunning it, and equal heaps are merged.

`declare` falls back to this package for any obstacle to lowering, and `run_check` for one that appears in
the search or rules out the native engine. The result has a `tabulation`, whose steps the reference search looks up.
It does not use `engine.tables`: there, a node's step cannot read shared state.

- `loop`, `run`, `step`, `context`: one execution of a machine: events, choices, clocks and failures.
- `heap`, `live_variables`, `readings`: the key of a machine's objects, without dead locals and unused clock readings.
  An object that cannot be read is merged with nothing.
- `snapshots`, `shared_state`: the shared state without types, and which fields a step reads.
- `rows`, `direct`: the memoised steps of a machine, and of services, actions and properties.
- `moves`, `faults`, `tables`: races within one turn of the loop, budgets, and the product of the machines.
- `declaration`, `view`, `hangs`, `horizon`, `fairness`: the interface to the tools, deadlocks behind polling, waits for
  a stopped clock, and the conditions of a fair process.
- `observer`, `story`, `stacks`: replay a trace on one loop, to tell what each task does.
- `blocking/`: runs a plain `def` in a forked interpreter, and presents its requests as a coroutine.
- `threads`, `interpreter`: the jobs of executors; experiments that test the heap key's assumptions on an untested
  Python.

When a run shows that processes share an object, that a clock reading matters, or that a server must record more, it
records that in `Facts` and restarts the command, as a guessed bound does.

Limits that docs/asyncio.md leaves out:

- A `for` loop, or a `while` loop that counts to a limit, runs to its end if it is short. Recursion is cut off, and
  so is a loop whose limit is tested in another function. If no run ends, the check is inconclusive, unless the
  process is a daemon or its loop has no exit. A temporal property that can still fail where a loop is cut off is
  undecided.
- `taken(where=...)` and `next_state` see the steps of this engine, which merges those that no other process can
  observe.
- The state may hold `math.nan`, but not a new NaN, which equals no other.
- After `random.seed(n)` in a process, `random` gives its real sequence if n is an integer below 10**9, or a string
  that is no id. The `hash` of a string is the same in all processes, with a warning.
- A package counts as installed only if it is below a `site-packages` or `dist-packages` folder. Any other counts as
  the user's code, whose globals all processes share.
- The loop has no debug mode, and treats `SystemExit` as a failure.
"""
