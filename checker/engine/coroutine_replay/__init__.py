"""Replays the real coroutines of a model with processes, to check the actions that they were lowered to.

    replay (one trace), coverage (a model) ──► comparison: each step against the model ──► execution: real asyncio tasks

The coroutines run on one real state, on an event loop whose timers never fire by themselves. `replay` also reports what
each step did, as the data classes of `records`. `sharing` makes the corresponding comparison for plain actions.
"""
