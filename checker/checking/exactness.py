"""Compares a model with the Python that it stands for, before a search or a proof of it counts as a pass.

A difference is an error. Whatever the comparison could not reach is a warning.
"""

from collections import Counter, deque
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any

from attrs import evolve

from checker.checking.missed_lines import are_unreachable
from checker.checking.task import Explored
from checker.engine.coroutine_replay.replay import can_replay
from checker.engine.search.system import OutOfBudget
from checker.frontend.cached_properties import find_stale_caches
from checker.frontend.declared import Declaration
from checker.frontend.display.process_view import ProcessView, format_place
from checker.frontend.lint import diagnose
from checker.frontend.lowering.lowered import Lowering, lowering_of
from checker.frontend.reader import is_isolated
from checker.lang import source
from checker.lang.cluster import Cluster
from checker.lang.errors import Location, SpecError
from checker.lang.owners import is_within
from checker.lang.plain import is_mutable, python_class
from checker.lang.type_parts import all_parts, direct_parts
from checker.lang.types import FiniteType, MapType, RecordType, SeqType
from checker.lang.wrappers import as_written
from checker.library.discovery import SPECS
from checker.result.diagnostics import Diagnostic, NoteCode, WarningCode

if TYPE_CHECKING:
    from checker.engine.coroutine_replay.coverage import Coverage

_ADVICE = "Check smaller constants too: a small model is replayed completely."

_replayed: deque[tuple[Any, Coverage]] = deque(maxlen=32)
"""The latest replays, because `diff` and `prove` search one model many times. A model need not be hashable."""


def check_exactness(
    declaration: Declaration, explored: Explored | None = None, poll: Callable[[], None] = lambda: None
) -> tuple[Diagnostic, ...]:
    """Return the warnings and notes for a search, or without one, for a proof. Raises SpecError if the model is not exact."""
    adapter, search = declaration.adapter, explored and explored.exploration
    if adapter is None or not adapter.plain or declaration.first is not None:
        return ()
    caches = tuple(Diagnostic(WarningCode.MODEL_LIMIT, *each) for each in find_stale_caches(declaration))
    try:
        with adapter.without_widening():  # the verdict is about the current types
            if (lowering := lowering_of(declaration.model)) is None:
                return (
                    *caches,
                    *_check_exceptions(declaration),
                    *_check_sharing(declaration, explored, poll),
                )
            if search and search.violations and not search.complete:
                return ()  # nothing has passed, and every counterexample is replayed
            return (*caches, *_check_processes(declaration, lowering, explored, poll))
    except OutOfBudget as spent:
        text = f"the model was not compared with the real code. The reason: {spent.reason}."
        return () if search and search.stopped else (Diagnostic(WarningCode.NOT_REPLAYED, text),)


def reject_approximations(declaration: Declaration, limits: Iterable[Diagnostic]) -> None:
    """Raise an obstacle if `check_exactness` has warned that the lowered processes only approximate the coroutines."""
    if not lowering_of(declaration.model):
        return
    for limit in limits:
        if limit.code is WarningCode.MODEL_LIMIT:
            raise SpecError("process/inexact", "the translation may differ from the coroutine", at=limit.at)


def is_compared_completely(declaration: Declaration) -> bool:
    """True if every reachable transition of this instance agrees with Python. Raises SpecError if one differs."""
    from checker.engine.coroutine_replay.sharing import compare_shared_objects  # few models share objects

    if (lowering := lowering_of(declaration.model)) is None:
        return compare_shared_objects(declaration, lambda: None, tests_identity=False)
    if lowering.lost_reads or not can_replay(declaration):
        return False
    coverage = _replay(declaration, [], 0, lambda: None)
    return coverage.is_complete and not coverage.early_reads


def warn_of_untried_orders(*declarations: Declaration) -> Iterator[Diagnostic]:
    """Yield a warning for each place that has iterated over too many items, in the calls that CPython has run so far."""
    places = {
        at or source.at_function(function): None
        for each in declarations
        for function, at in (each.adapter.undecided.items() if each.adapter else ())
    }
    for at in places:
        text = (
            f"there are too many orders to try them all{f' at {format_place(at)}' if at else ''}. Another one may "
            "change the result. Take the items from sorted(...) of numbers, strings or tuples."
        )
        yield Diagnostic(WarningCode.ORDER_DEPENDENT_CHOICE, text, at)


# -- processes --


def _check_processes(
    declaration: Declaration, lowering: Lowering, explored: Explored | None, poll: Callable[[], None]
) -> Iterator[Diagnostic]:
    for at in lowering.lost_reads:
        text = (
            f"{format_place(at)} may read an attribute of a stored exception. The state keeps only the class of "
            "an exception, so store the attribute in a field of its own."
        )
        yield Diagnostic(WarningCode.MODEL_LIMIT, text, at)
    if not can_replay(declaration):
        text = "the processes were not compared with the real coroutines. A browser cannot run them: use `quorate check`."
        yield Diagnostic(WarningCode.NOT_REPLAYED, text)
        return
    view, transitions = ProcessView(declaration), 0
    required = [action.name for action in declaration.actions if action.name in lowering.steps]
    if explored is None:  # a proof cannot tell which replies and faults are reachable
        required = list(view.missed(required))
    else:
        search = explored.exploration
        required = [name for name in required if search.actions[name].taken]
        transitions = 0 if search.behaviours else max(search.generated, search.represented or 0)
    coverage = _replay(declaration, required, transitions, poll)
    for at in coverage.early_reads:
        text = (
            f"a task of the `gather` at {format_place(at)} reads an object of the state as soon as it is created. In "
            "asyncio another step may change the object first. Pass the task a key to look up, or a copy."
        )
        yield Diagnostic(WarningCode.MODEL_LIMIT, text, at)
    if coverage.is_complete:
        return
    missing = [name for name in required if name not in coverage.actions]
    if missing and (explored or (missing := view.missed(lowering.steps.keys() - coverage.actions))):
        titles, start = list(dict.fromkeys(map(view.title, missing))), lowering.steps[missing[0]].start
        others = f" Nor were: {', '.join(titles[1:])}." if titles[1:] else ""
        text = f"{titles[0]} was not replayed with the real coroutines.{others} {_ADVICE}"
        yield Diagnostic(WarningCode.NOT_REPLAYED, text, start.at if start else None)
    else:
        yield from _check_missed_lines(declaration, lowering, coverage, explored, poll)
    for at in lowering.unchecked:
        text = (
            f"an expression at {format_place(at)} was evaluated only on samples. It needs a value that the state "
            f"does not store, so the search assumes that it raises nothing, and that a delay is positive. {_ADVICE}"
        )
        yield Diagnostic(WarningCode.NOT_REPLAYED, text, at)


def _check_missed_lines(
    declaration: Declaration,
    lowering: Lowering,
    coverage: Coverage,
    explored: Explored | None,
    poll: Callable[[], None],
) -> Iterator[Diagnostic]:
    """Most specs leave some branch of a ready-made service unused. The tests of those services cover it."""
    lines = [at for at in coverage.missed_lines if not is_within(at.file, str(SPECS / "services"))]
    if not lines:
        return
    places = ", ".join(map(format_place, lines))
    if explored and not explored.exploration.complete:  # the verdict claims no coverage either
        text = (
            f"these lines are unreachable, or were checked without a replay of the real coroutines: {places}."
        )
        yield Diagnostic(NoteCode.LINES_NOT_REPLAYED, text, lines[0])
    elif not are_unreachable(lines, declaration, lowering, explored, poll):
        text = f"the replay with the real coroutines did not reach {places}. {_ADVICE}"
        yield Diagnostic(WarningCode.NOT_REPLAYED, text, lines[0])


def _replay(
    declaration: Declaration, required: list[str], transitions: int, poll: Callable[[], None]
) -> Coverage:
    from checker.engine.coroutine_replay.coverage import replay_by_coverage  # most models never need asyncio

    groups = (declaration.initial, declaration.actions, declaration.boundary)
    key = (
        declaration.model,
        declaration.state,
        [as_written(item.function) for group in groups for item in group],
    )
    for other, coverage in tuple(_replayed):
        if other == key and (coverage.is_complete or coverage.actions.issuperset(required)):
            return coverage
    coverage = replay_by_coverage(declaration, required, transitions, poll)
    _replayed.append((key, coverage))
    return coverage


# -- plain actions --


def _check_exceptions(declaration: Declaration) -> Iterator[Diagnostic]:
    for name, type_ in declaration.state.fields:
        if any(
            isinstance(part, RecordType) and issubclass(python_class(part.cls), BaseException)
            for part in all_parts(type_)
        ):
            text = (
                f"`{name}` keeps only the class of an exception. Store a name, a code or a dataclass instead."
            )
            yield Diagnostic(
                WarningCode.MODEL_LIMIT, text, source.at_field(python_class(declaration.state.cls), name)
            )


def _check_sharing(
    declaration: Declaration, explored: Explored | None, poll: Callable[[], None]
) -> Iterator[Diagnostic]:
    assert declaration.adapter is not None
    identity_tests = [problem.at for problem in diagnose(declaration) if problem.code == "lint/identity"]
    if is_isolated(declaration) and not identity_tests:
        return
    if (function := declaration.adapter.sharing_step) is not None:
        places = [source.at_class(function) if isinstance(function, type) else source.at_function(function)]
    elif identity_tests:
        places = identity_tests
    elif explored is not None and explored.engine == "python":
        return  # the adapter has seen every step
    elif not (places := _find_sharing_steps(declaration)):
        return
    from checker.engine.coroutine_replay.sharing import compare_shared_objects  # few models share objects

    if not compare_shared_objects(declaration, poll, tests_identity=bool(identity_tests)):
        at = places[0]
        text = (
            f"{f'the step at {format_place(at)}' if at else 'a step'} may store one object in two places. One "
            "of them may be a global or a constant. The search gives each place a copy, and could not confirm that "
            "no later step changes the object. Store a copy, such as list(x) or copy.deepcopy(x)."
        )
        if places is identity_tests:
            text = (
                "`is` was tested only on samples. The state does not store which equal values are one object."
            )
        yield Diagnostic(WarningCode.MODEL_LIMIT, text, at)


def _find_sharing_steps(declaration: Declaration) -> list[Location | None]:
    """Return the steps after which, by the compiler's alias analysis, the state may hold an object twice."""
    assert declaration.adapter is not None
    is_cluster, fields = isinstance(declaration.model, Cluster), dict(declaration.state.fields)
    # Each handler of a cluster gets a copy of one node's state, or of the history.
    roots = [*direct_parts(fields["nodes"]), fields["history"]] if is_cluster else [declaration.state]
    counts = [count for type_ in roots for count in _count_objects(type_).values()]
    may_repeat, may_borrow = max(counts, default=0) > 1, bool(counts and declaration.adapter.outside_objects)
    if not may_repeat and not may_borrow:
        return []
    from checker.compiler.compile_model import ModelCompiler  # small models never need this import

    try:
        compiler = ModelCompiler(evolve(declaration, properties=(), lemmas=(), final=(), boundary=()))
        compiler.unit.exclusive, compiler.unit.inspects_handlers = not is_cluster, is_cluster
        compiler.program(None)
    except SpecError as error:
        return [problem.at for problem in error.problems if problem.code == "subset/aliasing"]
    return [*compiler.unit.sharing_results * may_repeat, *compiler.unit.borrowing_results * may_borrow]


def _count_objects(type_: FiniteType) -> Counter[type[Any]]:
    """Count the mutable objects of each class in a value of a type, with two items in every collection."""
    parts = [*direct_parts(type_)] * (2 if isinstance(type_, SeqType | MapType) else 1)
    return sum(
        map(_count_objects, parts), Counter([getattr(type_, "cls", type(type_))] if is_mutable(type_) else [])
    )
