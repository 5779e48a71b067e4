"""Candidates for lemmas: the atoms of a spec, clauses over these atoms, and the clauses that hold in a small instance."""
