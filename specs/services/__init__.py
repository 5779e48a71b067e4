"""Ready-made services for processes: a key-value store, a message queue, tables, an object store and a clock."""
