"""Parameterised verification: encode a model in first-order logic, where a sort has any number of members.

Soundness invariant: *every finite instance of a model satisfies every axiom, and in that instance each
formula means what the spec means*. So an "unsat" answer proves a claim for every size, while "sat" is
inconclusive.

From a spec to formulas, using the unoptimised IR (the compiler's passes would fold the constants):

    free_constants       which constants are left symbolic, and the bounds that refer to them
    uniformity           checks that the program is the same for all values of those constants
    logic, signature     terms and formulas; symbols and their axioms
    values, shapes       symbolic values, and their decomposition into terms
    evaluator            evaluates the IR, with handlers in scalars, collections and iteration,
                           and helpers in numbers, cardinality and comparisons
    fresh_values         an arbitrary state of a given type
    transition_formulas  the steps of an action from that state
    refinements          the steps of the abstract model, under the refinement mapping

From formulas to a proof:

    claims               the proof obligations for each conjunct and action
    simplification       Skolemisation and elimination of constants
    relations            replaces functions by relations
    conditions, smtlib   a claim as a verification condition for a solver
    relevance            chooses the hypotheses of a query
    efforts              the schedule of attempts at each query
    query_scheduler      runs several queries in parallel
    induction            finds the largest subset of the conjuncts that is provably inductive
    evidence             exports the verification conditions, and rechecks them with cvc5

The tests ground these formulas at a fixed size and compare them with `checker.proofs.theory`, which exposes
any handler that disagrees with the spec. `checker.proofs.any_size` turns the proof into a result.

To add a handler, define the node's meaning for sets of any size, and raise `Unsupported` if it has no
first-order encoding. Values must be exact, because the spec may negate them. Only `Evaluator.stuck` and
`shapes.may_exceed` may over-approximate, since they are only ever refuted. Never add an axiom to `signature`
that some finite instance violates.
"""
