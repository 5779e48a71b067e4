"""Counters: in shared memory, and replicated without coordination."""
