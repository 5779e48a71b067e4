"""Temporal properties of fair behaviours: formulas, automata, fair cycles, and lassos that explain.

An engine builds a graph of states; this package searches the graph for a fair lasso that satisfies the
negation of a property.  It knows no engine and no report.
"""
