"""Histories: the operations that clients observed, and whether a correct system could have produced them.

`read_history` reads a file, `judge` judges; docs/histories.md says what a history is and what a verdict means.
Nothing here knows how a history came about, nor how a verdict is shown.
"""

from __future__ import annotations

from checker.history.budget import Budget
from checker.history.judge import judge
from checker.history.judgement import Judgement, Verdict, Violation
from checker.history.operations import Operation, Outcome
from checker.history.reading import read_history

__all__ = ["Budget", "Judgement", "Operation", "Outcome", "Verdict", "Violation", "judge", "read_history"]
