"""The lemma search: it learns one lemma for each counterexample to induction (CTI), from sampled states.

| module | job |
|---|---|
| `terms`, `translation`, `grounding` | formulas that hold no constants of an instance; their IR; their circuits |
| `transitions`, `netlist`, `sampling` | next-state functions, and random walks on them |
| `instance`, `narrowing` | one instance of the model, in which plain integers have small types |
| `quantities` | which integers the program relates, and with which constants |
| `vocabulary`, `sums` | the atoms of which lemmas are made |
| `truth_table`, `separation` | the lightest conjunction of atoms that holds in a CTI and in no sample |
| `consecution`, `learner` | the loop that learns, retracts and minimises lemmas for one instance |
| `search` | the entry point, which also repeats the loop on larger instances |
| `scope`, `printing`, `awaits`, `naming`, `formatting`, `saving` | lemmas as Python source |

Nothing here is trusted. Samples may suggest `x < 3` only because no walk reached 3. But a lemma is just one more
conjunct for `checker.proofs.induction` or its counterpart for any size, which drops it unless it holds initially and is
preserved. So a mistake here can cost a proof, but not give one. `tests/proofs/test_base_case.py` plants a false lemma, and
`tests/proofs/lemmas/test_lemma_search.py` has a goal that holds for three nodes and fails for four.
"""
