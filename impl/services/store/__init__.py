"""A replicated key-value store with counters and locks, on Raft."""
