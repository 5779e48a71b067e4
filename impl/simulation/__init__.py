"""Deterministic simulation of whole clusters: the loop of `impl.node` on a simulated network and disks, with
seeded faults.
"""
