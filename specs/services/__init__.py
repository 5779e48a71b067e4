"""Ready-made services for processes: a key-value store, a message queue, a transactional table and a clock."""
