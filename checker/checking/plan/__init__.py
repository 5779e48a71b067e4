"""What a default check does beyond one search, in which order, and with what budget.

- `larger_bounds` has the order of the stages, and `budgets` what each may spend.
- `first_search` keeps the bounded search of a cluster finite, and `smaller_instances` stands in for one that is too large.
- `larger_instances` and `lifted_bounds` say which constants may be raised, and how far.
- `small_searches` spares a small instance its compilation.
- `further_instances` continues the plan for `diff` and `prove`, beyond what a spec claims.
- `cluster_stages`, `larger_searches` and `walk_stage` choose the instances of each stage.
- `simulation`, `long_histories`, `network_recheck` and `wide_walks` check them. `diff`, `mutate` and `prove` use these too.
- `recheck` collects their outcomes, and `background` starts a stage early, on another core.
"""
