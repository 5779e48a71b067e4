"""Pruning rules for the search for an order of operations, one module for each kind of object."""
