"""Derives the routine lemmas of node classes: what a packet, a reply, a mode or a member of a collection implies.

| module | job |
|---|---|
| `samples` | simulated runs of the model that abstracts the network |
| `subjects` | what a lemma can range over, and the terms that it can use |
| `tables` | the values of those terms in the samples, and the clauses that hold there |
| `facts` | lemmas about a subject alone, about a node that it mentions, and about two subjects with the same key |
| `witnesses` | lemmas which say that a packet was sent: by some node, by all, or by a quorum |
| `adviser` | hands the lemmas to the prover, and replaces those that it drops |
| `counterexamples` | a small counterexample to induction, if the lemmas are not enough |

Nothing here is trusted. A derived lemma is one more conjunct for `checker.proofs.first_order.induction`, which drops it
unless it holds initially and every step preserves it. So a mistake here can cost a proof, but cannot give one.

A proof also gets the lemmas `roles_are_fixed` if the model has roles, `order_is_fixed` if it has an `Ordering`, and
`timers_fire_in_time` if its timers have durations.
"""
