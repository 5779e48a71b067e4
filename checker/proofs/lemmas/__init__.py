"""Candidate lemma generation: build atoms from a spec, and find the clauses that hold in a small instance."""
