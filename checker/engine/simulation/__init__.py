"""The simulator: long, seeded runs of a few nodes under faults, each with a fault-free ending.

`scheduler` and `ending` know nothing about what a node is. Specs, adapters and labs each plug their nodes into them.
Runs of a spec use Python values and no types, so nothing that they find is trusted until the reference engine has replayed it.

Runs of a spec stay within its `@boundary`, and lose no reply to a client. Refinements are left to random walks, and deadlocks
to the searches. In an ending, the nodes outside the group are cut off if the network is lossy, and otherwise stay crashed.

- `run.c`, `partitions.c`, `calm.c`: the schedulers. `library` builds them.
- `cluster`: any `Cluster` as the scheduler's nodes.
- `network`: node classes as much faster ones, whose steps come from `in_place` (CPython) or from `compiled` (C).
- `compilation`: when the steps are compiled again, or left to CPython.
- `runs`, `progress`, `shortening`: the runs of one instance, its goals in an ending, and delta debugging.
- `long_runs`: a few runs with hundreds of requests.
- `first_messages`: the default capacity of the network.

`checking/plan` chooses the sizes, faults and budgets, and turns a finding into a result.
"""
