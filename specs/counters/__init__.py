"""Counters: in shared memory, replicated by consensus, and replicated without coordination."""
