"""Labs: exercises in which the student writes a whole protocol, in any language.

`programs` runs the solution behind the adapter protocol of `quorate test`, whose table memoises its steps. `system` puts those
nodes in a faulty network, with the rules of one lab: `exactly_once`, `primary_backup` or `raft_election`. `search` looks for a
violation or a stall in each of the `scenarios`, and `grading` turns the results into a grade.
"""

from checker.exercises.labs.grading import grade_lab

__all__ = ["grade_lab"]
