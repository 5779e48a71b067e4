"""The approximate type of an expression.

`expressions.infer` trusts annotations and returns an annotation, which suits warnings. `fields.FieldTypes` uses the
declared finite types of the state, which every search checks, so symmetry reduction can depend on it. Both
find the values of local variables with `assignments`.
"""
