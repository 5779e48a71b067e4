"""Checks the safety of a `Cluster` on an unbounded network, with the table engine. docs/clusters.md has the design.

conditions                       what the spec must satisfy
handlers, transitions            the rows of the tables, from the spec's handlers
shared, history                  the state outside the nodes, and what a step does to it
initial, fields                  the first messages; code that reads the network
symmetry                         permutations of the numbered values
tracking, conjuncts, properties  which fields a property reads
traces, replay                   from the engine's candidate to a behaviour of the model
search                           all of it together
"""
