"""Runs protocols: the `step` functions of `specs`, on real sockets and disks, or in simulated time.

`impl.node` is the loop of a node.  It knows no protocol, socket, disk or clock, so any program can run it: see
docs/embedding.md.  `impl.host` runs that loop on a real machine, with `network`, `storage` and `http` around it and one of
the `services` on top.
"""
