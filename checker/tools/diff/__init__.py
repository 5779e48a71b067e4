"""Compares two versions of a model, and checks rolling upgrades between them.

`--max-states` replaces the budgets of all searches but the first. An unchanged spec that could read a file later is
run, to see what it reads. If a blocking process imports a module, `diff` cannot tell whether the changed lines of
that module ran, so import it at the top of the spec.
"""
