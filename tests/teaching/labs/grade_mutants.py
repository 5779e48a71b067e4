"""`python -m tests.teaching.labs.grade_mutants SOLUTION.py...` lists the mutants that pass every visible check.

It takes about ten minutes for a solution, so no test runs it. Run it after changing a lab or its searches. A mutant that it
lists must be correct; otherwise close the gap, and add the mutant to `mistakes.py`.
"""

import ast
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from attrs import evolve

from checker.teaching.exercise import find_exercise
from checker.teaching.limits import Limits
from checker.teaching.marking import grade_path
from checker.tools.mutate.operators import apply_changes, changes_in
from tests.teaching.labs.mistakes import name_lab


def list_mutants(source):
    """Yield the description and the source of each mutant of `quorate mutate`."""
    for method in ast.walk(ast.parse(source)):
        if isinstance(method, ast.FunctionDef) and method.name != "view":
            for change in changes_in(method, imperative=True):
                tree = ast.parse(source)
                copy = next(
                    x for x in ast.walk(tree) if isinstance(x, ast.FunctionDef) and x.lineno == method.lineno
                )
                copy.body = apply_changes(method, {change.place: [change.rewrite]}).body
                description = f"line {change.node.lineno}: `{ast.unparse(change.node)}` to `{change.instead}`"
                yield description, ast.unparse(tree)
    for number, line in enumerate(lines := source.splitlines(), 1):
        if ": Durable[" in line:
            volatile = line.replace("Durable[", "", 1).replace("] =", " =", 1)
            yield f"line {number}: not durable", "\n".join([*lines[: number - 1], volatile, *lines[number:]])


def passes(exercise, file):
    """Grade one check at a time, since the first failure decides."""
    tables = ({"protocol": exercise.lab["protocol"], "checks": [check]} for check in exercise.lab["checks"])
    return all(grade_path(evolve(exercise, lab=table), file, Limits()).right for table in tables)


def main():
    for solution in map(Path, sys.argv[1:]):
        exercise, mutants = find_exercise(name_lab(solution)), dict(list_mutants(solution.read_text()))
        print(f"{solution.name} has {len(mutants)} mutants", flush=True)
        with TemporaryDirectory() as folder:
            for description, source in mutants.items():
                (file := Path(folder, "mutant.py")).write_text(source)
                if passes(exercise, file):
                    print(f"  passes: {description}", flush=True)


if __name__ == "__main__":
    main()
