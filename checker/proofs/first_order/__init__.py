"""Proofs for any size: models as first-order formulas, in which a sort has any number of members.

The sentence to hold on to: *every finite instance of a model satisfies every axiom, and there each formula means what
the spec means*.  So a claim that Z3 refutes ("unsat") is proved for every size.  An answer "sat" says nothing.

From a spec to formulas, over the plain IR of `checker.compiler` (its passes would compute with the constants):

    free_constants       which constants have no value, and what bounds say that name them
    uniform              that the program is the same for every value of these
    logic, signature     terms and formulas; symbols and the axioms about them
    values, shapes       what an expression stands for; the parts of a value as terms
    machine              the evaluator; its rows are in scalars, collections and ranging,
                         with the help of numbers, counting and comparing
    unknown              a state of which only the type is known
    transition_formulas  what an action makes of that state
    refinements          the same of the abstract model, in the state that a mapping gives

From formulas to a proof:

    claims               what is to be shown of each conjunct and action, case by case
    tidying, relations   the same with fewer constants, and without functions
    conditions, smtlib   a claim as a question to a solver
    efforts              how much is tried to refute a question
    asking               several questions at once
    induction            the largest part of the conjuncts that is proved
    alternation          why a solver may not end
    evidence             the questions as files, and cvc5's answers

`written_out` has the formulas at a known size.  The tests compare them with `checker.proofs.theory`, which is where a
row that means something else than the spec shows up.  `checker.proofs.any_size` makes a result of all this.

To add a row: say in `machine`'s terms what the node means for sets of any size, and raise `Outside` where there is no
formula.  A value must be exact, because the spec may negate it: only `Machine.stuck` and `shapes.may_exceed` may say too
much, and they are only ever refuted.  Never add an axiom to `signature` that some finite instance does not satisfy.
"""
