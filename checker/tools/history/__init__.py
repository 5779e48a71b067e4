"""Check client histories against a consistency model.

`read_history` reads a file and `check_history` checks it; docs/histories.md defines histories and verdicts. This
package neither records histories nor displays verdicts.

Throughout the package, a completed operation has an `ok` response and must appear in the linearization. A
pending operation has no known response, and may take effect at any time after its invocation, or never.
`spec` is the sequential specification of the object (Knossos and Porcupine call it the model), and `model` is
the consistency model.
"""

from checker.tools.history.budget import Budget
from checker.tools.history.judge import check_history
from checker.tools.history.judgement import Judgement, Verdict, Violation
from checker.tools.history.operations import Operation, Outcome
from checker.tools.history.reader import read_history

__all__ = [
    "Budget",
    "Judgement",
    "Operation",
    "Outcome",
    "Verdict",
    "Violation",
    "check_history",
    "read_history",
]
