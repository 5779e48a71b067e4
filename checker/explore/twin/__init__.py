"""Replays the real coroutines of a model with processes, to check the actions that they were lowered to.

    replay: along a trace, and on samples ──► comparison: each step against the model ──► execution: real asyncio tasks

The coroutines run on one real state, on an event loop whose timers never fire by themselves. `checker.explore.twin.replay`
is the entry point. It also reports what each step did, as the data classes of `records`.
"""
