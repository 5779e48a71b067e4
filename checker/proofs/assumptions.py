"""Withdraws a proof that depends on a condition which was only sampled.

The IR stores a copy of an object in each place, and omits unused values. The first is exact if no step changes an object of
a class that can be shared, and the second if those values cannot raise. Where that is not known statically, a comparison
of every transition with CPython decides it for one size, and nothing decides it for any size.
"""

import ast
from collections.abc import Iterator

from attrs import evolve

from checker.checking.exactness import is_compared_completely
from checker.compiler.compile_model import ModelCompiler
from checker.compiler.ir.typing import options
from checker.compiler.sharing import inner_classes
from checker.compiler.unit import Unit
from checker.engine.coroutine_replay.replay import can_replay
from checker.frontend.declared import Declaration
from checker.frontend.display.process_view import format_place
from checker.frontend.lowering.lowered import Lowering, lowering_of
from checker.frontend.reader import is_isolated
from checker.lang import source
from checker.lang.cluster import Cluster
from checker.lang.errors import Location
from checker.lang.types import NoneType
from checker.proofs.verdicts import overall
from checker.result.result import Evidence, Result, Verdict

_BY_SOLVER = (Evidence.PROVED, Evidence.PROVED_ANY)


def withdraw_if_sampled(declaration: Declaration, result: Result, *, any_size: bool) -> Result:
    """Return the result with `unknown` for each proved property, unless the compiled model is known to be exact."""
    proved = [prop for prop in result.properties if prop.verdict.evidence in _BY_SOLVER]
    if not proved or declaration.adapter is None or not declaration.plain:
        return result
    with declaration.adapter.without_widening():
        reason = next(find_assumptions(declaration), None)
        if reason is None or (not any_size and is_compared_completely(declaration)):
            return result
    properties = tuple(
        evolve(prop, verdict=Verdict(Evidence.UNKNOWN), evidence=f"not proved: {reason}")
        if prop in proved
        else prop
        for prop in result.properties
    )
    return evolve(
        result, properties=properties, verdict=result.verdict if result.violated else overall(properties)
    )


def find_assumptions(declaration: Declaration) -> Iterator[str]:
    """Describe each way in which the compiled steps may differ from the Python code."""
    if is_isolated(declaration):
        return
    compiler = ModelCompiler(evolve(declaration, properties=(), lemmas=(), final=(), boundary=()))
    unit = compiler.unit
    unit.inspects_handlers = isinstance(declaration.model, Cluster)
    compiler.program(None)
    assert declaration.adapter is not None
    shared = dict(unit.shared_classes)
    if isinstance(owner := declaration.adapter.sharing_step, type) and (at := source.at_class(owner)):
        shared |= dict.fromkeys(inner_classes(declaration.state), at)  # a default such as [[]] * 2
    for cls, changed in unit.changed_classes.items():
        if cls in shared:
            yield (
                f"after {format_place(shared[cls])} one object may be in two places, and {format_place(changed)} "
                "may change it. Store a copy, such as set(x) or copy.deepcopy(x)"
            )
    if (lowering := lowering_of(declaration.model)) is None:
        return
    for name, at in lowering.task_inputs:
        if not unit.state_aliases[name].isdisjoint(unit.changed_classes):
            yield (
                f"a task of the `gather` at {format_place(at)} gets an object of the state, which may change before "
                "the task starts. Pass a key to look up, or a copy"
            )
    for at in lowering.lost_reads:
        yield f"{format_place(at)} may read an attribute of a stored exception. Store it in a field of its own"
    for name, at in lowering.delays:
        if isinstance(delay := getattr(declaration.model, name, None), int | float) and delay <= 0:
            yield f"the timeout at {format_place(at)} has expired before it starts, since `{name}` is {delay}"
    for at in _find_unsafe_values(declaration, lowering, unit):
        yield f"the unused value or call at {format_place(at)} may raise an error. Simplify it, or log its operands instead"


def _find_unsafe_values(declaration: Declaration, lowering: Lowering, unit: Unit) -> Iterator[Location]:
    """One run of a discarded expression shows that its operands have suitable classes, unless those can vary.

    The steps test each operand of an unknown class for None, so the compiler has inferred its type.
    """
    yield from (*lowering.unchecked, *lowering.doubtful)
    if not lowering.discarded:
        return
    tested = {
        ast.dump(node.left, include_attributes=True)
        for node in ast.walk(ast.parse(lowering.source))
        if isinstance(node, ast.Compare) and isinstance(node.ops[0], ast.Is)
    }
    lines = {(at.file, at.line) for at in lowering.discarded}
    for file, node, type_ in unit.expression_types:
        if sum(not isinstance(option, NoneType) for option in options(type_)) > 1:
            at = source.origin_of(Location(file, node.lineno))
            if (at.file, at.line) in lines and ast.dump(node, include_attributes=True) in tested:
                yield at
    from checker.engine.coroutine_replay.coverage import find_unreplayed  # most models never need asyncio

    if can_replay(declaration):
        yield from find_unreplayed(declaration, lowering.discarded)
    else:
        yield from lowering.discarded
