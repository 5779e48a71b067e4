"""Services whose nodes answer by themselves: a causal store, registers with failover, a failure detector."""
