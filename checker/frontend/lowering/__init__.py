"""Lowers `async def` processes to ordinary actions, so that every engine can check them.

    coroutines ──► graph of operations ──► frames ──► source of a model
       process, statements,      analysis        steps, assembly
       expressions, calls, waits

Coroutines and service methods are inlined into one control-flow graph for each process. Each await at which
the process can be suspended gets a frame, which holds the live locals, and an action that runs to the next
such await. The lowering does not know the types of values; it tracks only which object a name refers to, in
order to find the method that an await calls. `lowered` describes the result for reports and for the replay of
the real coroutines.
"""
