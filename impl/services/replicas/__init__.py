"""Services without a replicated log: a causal store, registers with failover, and a failure detector."""
