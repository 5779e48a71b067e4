"""A result that depends on the order of a set is refused, and one that depends on a dict's order is Python's."""

from collections import Counter
from functools import partial, reduce
from itertools import chain, islice, permutations

import pytest

from checker.api import prove
from checker.lang.errors import SpecError
from checker.result.diagnostics import WarningCode
from tests.frontend.processes.comparisons import load
from tests.one_search import check

SPEC = """
from collections import Counter
from functools import reduce
from itertools import chain, islice

NAMES = {names!r}
MEMBERS, FROZEN, NESTED = set(NAMES), frozenset(NAMES), {{"all": set(NAMES)}}

class State(Shared):
    names: list[str] = NAMES
    members: set[str] = set(NAMES)
    table: dict[str, int] = {{name: len(name) for name in NAMES}}
    result: str = ""

def compute(xs):
    return {expression}

@frozen
class Spec(Model[State]):
    @action
    def run(self, s: State) -> None:
        s.result = str(compute({operand}))

    @always
    def is_as_expected(self, s: State) -> bool:
        return s.result in ("", {expected!r})
"""

NAMES = ["di", "ann", "cy", "bob"]
SETS = ["s.members", "set(s.names)", "{name for name in s.names}", "MEMBERS", "FROZEN", "NESTED['all']"]

EXPRESSIONS = [
    "next(iter(xs))",
    "[*xs][2]",
    "max(xs, key=len)",
    "sorted(xs, key=len)",
    "'-'.join(xs)",
    "[x for x in xs if x != 'di'][-1]",
    "list(xs) == ['cy', 'di', 'bob', 'ann']",
    "sorted(islice(xs, 2))",
    "reduce(lambda a, b: a if len(a) >= len(b) else b, xs)",
    "sorted({len(x): x for x in xs}.values())",
    "Counter(map(len, xs)).most_common(1)",
    "next(chain.from_iterable([xs]))",
    "[*map(tuple, [xs])][0][1]",
    "(lambda a, *rest: a)(*xs)",
    "dict.fromkeys(xs).popitem()",
    "next(x for x in xs if len(x) == 2) < next(x for x in xs if len(x) == 3)",
    "sorted(xs)",
    "max(xs)",
    "len(max(xs, key=len))",
    "sum(len(x) for x in xs)",
    "sorted(Counter(map(len, xs)).items())",
    "list(xs) == list(xs)",
    "any(x > 'c' for x in xs)",
    "len(next(iter(xs))) > 1",
    "sorted(x + y for x in xs for y in xs)[3]",
]

run = partial(check, engine="python", deadlock=False)


def evaluate(expression, xs):
    return str(
        eval(expression, {"Counter": Counter, "chain": chain, "islice": islice, "reduce": reduce, "xs": xs})
    )


def build(folder, expression, operand, expected="", names=NAMES):
    return load(
        SPEC.format(names=names, expression=expression, operand=operand, expected=expected), folder
    ).Spec()


def warns(result):
    return any(warning.code is WarningCode.ORDER_DEPENDENT_CHOICE for warning in result.warnings)


@pytest.mark.parametrize("operand", SETS)
@pytest.mark.parametrize("expression", EXPRESSIONS)
def test_a_set_is_refused_exactly_if_two_orders_differ(expression, operand, tmp_path):
    first, *others = {evaluate(expression, order) for order in permutations(NAMES)}
    model = build(tmp_path, expression, operand, first)
    if others:
        with pytest.raises(SpecError, match="depends on the order"):
            run(model)
    else:
        assert (result := run(model)).holds
        assert not warns(result)


@pytest.mark.parametrize("operand", ["s.table", "s.table.keys()", "s.table.copy()", "{**s.table}"])
@pytest.mark.parametrize("expression", EXPRESSIONS)
def test_a_dict_has_the_order_of_insertion(expression, operand, tmp_path):
    assert (result := run(build(tmp_path, expression, operand, evaluate(expression, NAMES)))).holds
    assert not warns(result)


@pytest.mark.parametrize("expression", ["xs.pop()", "f'{xs}'", "[a for a, *_ in [[*xs]]]"])
def test_other_ways_to_read_a_built_set(expression, tmp_path):
    with pytest.raises(SpecError, match="depends on the order"):
        run(build(tmp_path, expression, "set(s.names)"))


def test_an_exception_in_an_order_that_a_dict_cannot_have_is_no_error(tmp_path):
    assert run(build(tmp_path, "{'di': 1}[next(iter(xs))]", "s.table", "1")).holds
    with pytest.raises(SpecError, match="KeyError"):
        run(build(tmp_path, "{'ann': 1}[next(iter(xs))]", "s.table", "1"))


@pytest.mark.parametrize(
    ("expression", "expected", "is_open"), [("sum(map(len, xs))", 9, True), ("max(xs)", "i", False)]
)
def test_too_many_orders_give_a_warning_unless_the_items_are_sorted(expression, expected, is_open, tmp_path):
    result = run(build(tmp_path, f"format({expression}, '')", "s.members", str(expected), list("abcdefghi")))
    assert result.has_passed
    assert warns(result) == is_open


def test_the_compiler_spares_the_orders_of_a_large_set(tmp_path):
    text = SPEC.format(
        names=list("abcdefghi"),
        expression="'' if all(x != 'z' for x in xs) else 'z'",
        operand="s.members",
        expected="",
    )
    result = run(
        load(text.replace("str(compute(s.members))", "compute(s.members)"), tmp_path).Spec(), engine="auto"
    )
    assert result.holds
    assert not warns(result)


QUEUE = """
class State(Shared):
    incoming: dict[int, bool] = {{}}
    waiting: dict[int, bool] = {{}}
    seen: dict[int, bool] = {{}}
    arrivals: list[int] = []
    is_fair: bool = True

@frozen
class Spec(Model[State]):
    @action
    def arrive(self, s: State, job: Literal[1, 2, 3]) -> None:
        if job not in s.seen and not s.waiting:
            s.incoming[job] = s.seen[job] = True
            s.arrivals.append(job)

    @action
    def admit(self, s: State) -> None:
        if not s.waiting:
            s.waiting, s.incoming = s.incoming, {{}}

    @action
    def serve(self, s: State) -> None:
        if s.waiting:
            job = {pick}
            del s.waiting[job]
            s.is_fair &= job == s.arrivals.pop(0)

    @always
    def serves_in_order(self, s: State) -> bool:
        return s.is_fair
"""


@pytest.mark.parametrize("engine", ["python", "auto"])
@pytest.mark.parametrize(
    ("pick", "holds"),
    [("next(iter(s.waiting))", True), ("next(reversed(s.waiting))", False), ("min(s.waiting)", False)],
)
def test_an_order_is_kept_on_its_way_through_other_fields(pick, holds, engine, tmp_path):
    assert run(load(QUEUE.format(pick=pick), tmp_path).Spec(), engine=engine).holds == holds


def test_a_proof_does_not_ignore_the_order_of_a_dict(tmp_path):
    with pytest.raises(SpecError, match="order of a dict"):
        prove(load(QUEUE.format(pick="next(iter(s.waiting))"), tmp_path).Spec(), deadlock=False)


PROCESS = """
class State(Shared):
    votes: list[str] = ["ann", "bob", "cy", "di"]
    winner: str = ""

@frozen
class Spec(Model[State]):
    @process
    async def count(self, s: State) -> None:
        s.winner = max(set(s.votes), key=s.votes.count)

    @always
    def has_no_unknown_winner(self, s: State) -> bool:
        return s.winner != "eve"
"""


def test_a_process_that_picks_from_a_built_set_gets_a_warning(tmp_path):
    assert warns(check(load(PROCESS, tmp_path).Spec()))
