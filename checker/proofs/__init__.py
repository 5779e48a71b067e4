"""Proof methods: induction, k-induction, bounded model checking and lemma inference."""
