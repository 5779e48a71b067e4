"""Proves a `Cluster` by way of an ordinary model that simulates it. docs/proofs-any-size.md has the design.

worlds        the abstract states, in which the network is a set
environment   the abstract steps, in the specification language
dependence    how a spec's code depends on the fields that are abstract
abstraction   derives the abstract model, and decides which properties carry over
lost_outputs  checks that the bounds of messages prune no real step
prover        tries the abstractions in turn, and reports on the real cluster
"""
