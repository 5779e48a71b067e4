"""The runtime: runs the `step` functions in `specs` on real sockets and disks, or in simulated time.

`impl.node` is the main loop of a node. It is independent of protocols, sockets, disks and clocks, so any
program can embed it (docs/embedding.md). `impl.host` runs that loop on a real machine, using `network`,
`storage` and `http`, with one of the `services` on top.
"""
