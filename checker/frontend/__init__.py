"""The front end for user code: reads a model's classes and functions, inside and outside the compiled subset.

    reader         builds the `Declaration` of a model; `checks` has the rules that run whenever it does
    adapter        the wrappers for functions that use plain types; `probe` makes the first guesses for them, and
                   `touched_fields`, `drafts` and `memo` make their calls cheap
    definitions    the source of a function
    bytecode       the names and attributes that a function uses; `references` resolves them to values
    walker         everything that a function can reach; `methods` resolves calls on the model exactly
    owners         whether code is the user's
    inference      the approximate type of an expression
    orders         runs a call in every order of its sets and dicts; `built_sets` adds those that are not in the state
    equivalence    whether code means the same in two versions

Lint, purity, symmetry, `diff` and the verdict cache are rules on top of these modules.
"""
