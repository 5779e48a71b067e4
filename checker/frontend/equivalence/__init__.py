"""The comparison of source: whether code of two versions means the same.

    same_code       compares functions, classes, values and whole models
    normal_source   the form of a function that its refactorings share; `variables` is its flow analysis
    whole_program   the facts about all of a model's code on which those rewrites rely
    implication     whether a new definition of a property implies the old one
    identity        a hashable key for functions of one version, which needs no source

Each answers "same" only if that is certain. Any other answer just costs a search.
"""
