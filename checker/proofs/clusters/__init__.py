"""Proves a `Cluster` by way of an ordinary model that simulates it. `abstraction` has the design.

worlds        the abstract states, in which the network is a set
environment   the abstract steps, in the specification language
dependence    how a spec's code depends on the fields that are abstract
abstraction   derives the abstract model, and decides which properties carry over
lost_outputs  checks that the bounds of messages prune no real step
false_lemmas  simulates the real cluster first, to name the lemmas that are false
prover        tries the abstractions in turn, and reports on the real cluster

A cluster must meet these conditions:

- The actions and overrides meet the conditions of `checker.engine.network`, and no step reads
  `max_in_flight`.
- `boots`, `is_new` and `record` read neither the messages in flight nor replies that can be lost. `boots`
  does nothing with its parameter `lost` but pass it to `super().boots`.
- No step uses the class `World`, as `case World()` does.
- With `lossy` and `restarts`, no node starts out down unless `crashes` is above 0.
- If messages can be lost, no step exceeds only the bounds of a message or a reply, since the real cluster
  could lose it and go on.

`may_fire`, a `@boundary` and an override that disables an action are obeyed, unless they read the messages in
flight or replies that can be lost. An override is also ignored if a fault can take the same step, and
`with_message` always is. An ignored override of `client_requests` must take the cluster's own type of
commands.

Invariants, step properties and refinements over `nodes`, `timers`, `down`, `history`, `crashes` and
`requests` carry over. A step property must also allow a step that changes nothing. A refinement may not read
the messages in flight, or replies that can be lost. No property may use `in_flight` other than in `for`,
`in`, `len` or a test for emptiness, compare whole worlds, use the class `World`, or read `max_in_flight` or
FIFO `links`. Deadlock freedom gets only a note, unless it is violated or `--property` names it.

A lemma selects the network by reading `w.sent`, or `w.pending` and `w.repeated`, itself or in a method to
which it passes `w`. The second network needs `duplicating` to be off. `w.deadlines` goes with `w.sent`. A
deadline ends when an equal packet arrives, or when its sender or receiver crashes, and a `lossy` network has
none. In other lemmas, `w.in_flight` stands for the abstract packets, and `w.links` is empty.

Without `--any-size`, `prove` uses the abstract model if the spec has such a lemma, and to infer lemmas for a
spec that has none. If messages have guessed types, `w.sent` then has a guessed capacity, so a search of the
real cluster must confirm the proof.
"""
