"""The simulator: long, seeded runs of a few nodes under faults, each with a fault-free ending.

`scheduler` and `ending` know nothing about what a node is. Specs, adapters and labs each plug their nodes into them.
Runs of a spec use Python values and no types, so nothing that they find is trusted until the reference engine has replayed it.

Runs of a spec stay within its `@boundary`, and lose no reply to a client. Refinements are left to random walks, and deadlocks
to the searches. In an ending, the nodes outside the group are cut off if the network is lossy, and otherwise stay crashed.

- `cluster`, `runs`, `progress`, `shortening`: a `Cluster` as the scheduler's nodes, the runs of one
  instance, its goals in an ending, and delta debugging.
- `checking/lifted_bounds`, `simulated_instances`: which constants only limit a search, and which sizes and faults to
  run.
- `checking/simulation`, `simulated_bounds`, `simulated_traces`: the stage and its budget; whether a bound has caused a
  finding; the least constants, the replay and the result.
- `checking/larger_bounds`: the plan of the whole recheck.
"""
