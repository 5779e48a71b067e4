"""Combine many mutants into one model (a mutant schema), so that they share one compiled library.

Each mutated expression or statement branches on the constant `running_mutant`, where 0 selects the
original. Generated code reads that constant at run time. It also depends on the guessed types, so every mutant
starts from the guesses of the original.
"""

import ast
from collections import defaultdict
from collections.abc import Callable, Mapping
from contextlib import suppress
from copy import deepcopy
from typing import Annotated, Any

from attrs import evolve

from checker.compiler.compile_model import compile_model
from checker.compiler.ir.program import RUNNING_MUTANT
from checker.frontend.methods import Method
from checker.frontend.reader import declare_lowered
from checker.lang.bounds import Between
from checker.lang.errors import QuorateError
from checker.lang.guesses import guesses_for
from checker.lang.model import Model, constants_of
from checker.tools.diff.in_place import list_processes
from checker.tools.mutate.mutants import Mutant, field_of, mutated, with_volatile_fields
from checker.tools.mutate.operators import NOT_PERSISTED, Position, Rewrite

SavedGuesses = list[Any] | None
"""A table of guesses that another process can read, or None if the model has none."""


def save_guesses(model: Model[Any]) -> SavedGuesses:
    """Return the guesses that have been made for a model without processes."""
    table = guesses_for(type(model), constants_of(model))
    return None if table.needs_probe else table.to_json()


def with_guesses(model: Model[Any], saved: SavedGuesses) -> Model[Any]:
    """Let a model start from saved guesses instead of a probe, and return it. It widens them if it needs to."""
    if saved is not None:
        table = guesses_for(type(model), constants_of(model))
        table.merge(saved)
        table.needs_probe = False
    return model


def build_schema(cls: type[Any], mutants: Mapping[int, Mutant]) -> type[Any]:
    """Build a model that behaves as the mutant selected by its constant `running_mutant`."""
    groups: dict[tuple[Method, Position], dict[int, Mutant]] = defaultdict(dict)
    for number, mutant in mutants.items():
        if mutant.place is not None:
            groups[mutant.method, mutant.place][number] = mutant
    together = [
        evolve(next(iter(group.values())), rewrite=_choice(_first_parameter(method), group))
        for (method, _), group in groups.items()
    ]
    limits = Annotated[int, Between(0, max(mutants, default=0))]
    schema = mutated(cls, together, {RUNNING_MUTANT: (limits, 0)})
    lost = {
        field_of(mutant): f"self.{RUNNING_MUTANT} == {number}"
        for number, mutant in mutants.items()
        if mutant.operator == NOT_PERSISTED
    }
    return with_volatile_fields(schema, lost) if lost else schema


def _first_parameter(method: Method) -> str:
    node = method.node
    assert node is not None
    return (*node.args.posonlyargs, *node.args.args)[0].arg


def _choice(self_name: str, group: Mapping[int, Mutant]) -> Rewrite:
    """Return a rewrite that makes an expression or a statement branch on the running mutant."""

    def rewrite(node: Any) -> Any:
        choice = node
        for number, mutant in group.items():
            assert mutant.rewrite is not None
            running = ast.Attribute(ast.Name(self_name, ast.Load()), RUNNING_MUTANT, ast.Load())
            test = ast.Compare(running, [ast.Eq()], [ast.Constant(number)])
            changed = mutant.rewrite(deepcopy(node))
            is_statement = isinstance(node, ast.stmt)
            choice = ast.If(test, [changed], [choice]) if is_statement else ast.IfExp(test, changed, choice)
        return choice

    return rewrite


def select_joinable(
    cls: type[Any],
    mutants: Mapping[int, Mutant],
    constants: Mapping[str, Any],
    stopped: Callable[[], bool] = bool,
) -> dict[int, Mutant]:
    """Return the mutants that can be compiled together. Each of the others needs its own library.

    If the original has been declared, each attempt starts from its guesses.
    """
    if list_processes(cls):  # coroutines are mutated in place
        return {}
    # A function that is mutated in place has no model from which to read the running mutant.
    candidates = {number: mutant for number, mutant in mutants.items() if not mutant.in_place}
    saved = save_guesses(cls(**constants))

    def compiles(some: Mapping[int, Mutant]) -> bool:
        with suppress(QuorateError):
            if not stopped():
                compile_model(declare_lowered(with_guesses(build_schema(cls, some)(**constants), saved)))
                return True
        return False

    return _compilable(candidates, compiles) if compiles({}) else {}


def _compilable(
    mutants: Mapping[int, Mutant], compiles: Callable[[Mapping[int, Mutant]], bool]
) -> dict[int, Mutant]:
    """Drop the mutants that do not compile, finding them by bisection."""
    if compiles(mutants):
        return dict(mutants)
    numbers = list(mutants)
    if len(numbers) == 1:
        return {}
    halves = numbers[: len(numbers) // 2], numbers[len(numbers) // 2 :]
    subsets = [_compilable({number: mutants[number] for number in half}, compiles) for half in halves]
    together = subsets[0] | subsets[1]
    return together if compiles(together) else max(subsets, key=len)
