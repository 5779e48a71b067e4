"""LTL model checking under fairness: formulas, Büchi automata, fair cycles and lasso counterexamples.

An engine builds the state graph, and this package searches it for a fair lasso that satisfies the negation of
a property. It is independent of engines and reports. `check.py` opens with the argument for that search.
"""
