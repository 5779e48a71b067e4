"""Checks processes by running their real coroutines, and memoising what they do. It needs no source.

    run ──► rows ──► steps ──► tables ──► declaration
    one execution    what one machine can do    states of the whole model

A machine is one process, or all of them if they share Python objects. Its heap is a function of the events that it has
received, so a row is computed by rerunning it (`loop`, `run`), and equal heaps are merged (`heap`). `sandbox` replaces
clocks and randomness, `statics` undoes changes to globals, and `snapshots` stores the shared state.
"""
