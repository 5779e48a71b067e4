"""Batches of checks reported as one table: model comparisons, assumption audits and the whole library."""
