"""Export verification conditions as SMT-LIB 2, and recheck them with a second solver.

Each verification condition is a self-contained file, to which any solver must answer `unsat`. An answer of
`sat` contradicts Z3 and is reported as an internal error.
"""

from __future__ import annotations

import re
import tempfile
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from attrs import frozen

from checker.lang.errors import InternalError
from checker.proofs.session import Conditions, VerificationCondition
from checker.proofs.solvers.recheck import RecheckAnswer, recheck, require_solver
from checker.proofs.solvers.smtlib import format_smtlib

PARALLEL_SOLVERS = 2
"""Number of second-solver processes that run in parallel."""


@frozen
class RecheckResults:
    """The second solver's answer to each query, in query order."""

    answers: tuple[tuple[VerificationCondition, RecheckAnswer], ...]

    @property
    def name(self) -> str:
        """The name and version of the second solver; empty if there were no queries."""
        return f"{self.answers[0][1].solver} {self.answers[0][1].version}" if self.answers else ""

    @property
    def unlimited(self) -> str:
        """Why the second solver ran without a memory limit; empty if it had one."""
        return next((answer.unlimited for _, answer in self.answers if answer.unlimited), "")


def write_conditions(conditions: Sequence[Conditions], folder: Path, about: str) -> list[Path]:
    """Write each verification condition to its own file. Raises OSError on failure."""
    folder.mkdir(parents=True, exist_ok=True)
    queries = [(group, query) for group in conditions for query in group.questions]
    digits = len(str(len(queries)))
    paths = []
    for number, (group, query) in enumerate(queries, 1):
        label = f"{query.conjunct}-{query.action or 'initial'}"
        stem = re.sub(r"[^A-Za-z0-9_]+", "-", label).strip("-")[:80]
        path = folder / f"{number:0{digits}}-{stem}.smt2"
        path.write_text(format_condition(group, query, about))
        paths.append(path)
    return paths


def format_condition(group: Conditions, query: VerificationCondition, about: str) -> str:
    """Format a verification condition as SMT-LIB 2, with a header comment that describes the claim."""
    where = f"action {query.action}" if query.action else "initial states"
    comments = [
        about,
        f"claim: {query.conjunct}, {where}",
        "The assertions are unsatisfiable. In order, they state that:",
        *(f"  {index}. {name}" for index, name in enumerate(query.names, 1)),
    ]
    return format_smtlib(group.circuit, query.lits, comments=comments, expected="unsat", names=group.names)


def recheck_conditions(
    conditions: Sequence[Conditions],
    folder: Path | None,
    about: str,
    *,
    timeout_s: float | None,
    stopped: Callable[[], bool] | None,
    on_progress: Callable[[int], None],
) -> RecheckResults:
    """Recheck every query with cvc5.

    Raises InternalError if a query is satisfiable, and CallError if cvc5 is not installed.
    """
    require_solver("cvc5")
    queries = [query for group in conditions for query in group.questions]
    with tempfile.TemporaryDirectory() as scratch:
        paths = write_conditions(conditions, folder or Path(scratch), about)

        def recheck_file(path: Path) -> RecheckAnswer:
            return recheck(path, timeout_s=timeout_s, stopped=stopped)

        answers = []
        with ThreadPoolExecutor(PARALLEL_SOLVERS) as pool:
            for answer in pool.map(recheck_file, paths):
                answers.append(answer)
                on_progress(len(answers))
    for query, answer in zip(queries, answers, strict=True):
        if answer.status == "sat":
            raise InternalError(
                f"Z3 proves `{query.conjunct}` for `{query.action or 'the initial states'}`, and "
                f"{answer.solver} {answer.version} has a counterexample"
            )
    return RecheckResults(tuple(zip(queries, answers, strict=True)))
