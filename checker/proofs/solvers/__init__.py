"""Solver back ends: Z3 in this process, and any SMT-LIB 2 solver in a subprocess.

A solver takes a circuit and some of its literals, and returns an `Answer`. This package does not depend on
the IR, on models or on proof methods.
"""
