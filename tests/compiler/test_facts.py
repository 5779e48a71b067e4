"""The compiler's claim that a function needs no guards, compared with runs under all guards in every state."""

from dataclasses import dataclass, field
from itertools import product
from typing import Annotated

import pytest

from checker.compiler.facts import Facts
from checker.engine.declare import declare
from checker.frontend import memo
from checker.lang import Bag, Between, Map, MaxLen, Model, action, always, frozen, one_of
from checker.lang.wrappers import as_written

Small = Annotated[int, Between(0, 2)]


@dataclass
class Entry:
    n: Small = 0


@dataclass
class State:
    members: set[Small] = field(default_factory=set)
    table: dict[Small, Small] = field(default_factory=dict)
    log: Annotated[list[Small], MaxLen(3)] = field(default_factory=list)
    pick: Small | None = None
    entries: dict[Small, Entry] = field(default_factory=dict)


def is_even(number: int) -> bool:
    return number % 2 == 0


def first_if_none(value: int, members: set[int]) -> int:
    return next(iter(members), 0) if value is None else value


@frozen
class Functions(Model[State]):
    @always
    def shown_quantifier(self, s: State) -> bool:
        return all(any(a >= b for b in s.table.values()) for a in s.members)

    @always
    def shown_aggregates(self, s: State) -> bool:
        return sum(s.members) + max(s.table, default=0) > len({n for n in s.members if is_even(n)})

    @always
    def shown_index(self, s: State) -> bool:
        return len(s.log) == 0 or s.log[0] in s.members

    @action
    def shown_commuting_loop(self, s: State) -> None:
        for member in s.members:
            s.table[member] = 0

    @action
    def shown_exception(self, s: State) -> None:
        if len(s.members) > 3:
            raise ValueError
        s.pick = min(s.members, default=None)

    @action
    def shown_domain(
        self, s: State, member: Small = one_of(lambda self, s: {n for n in s.members if n})
    ) -> None:
        s.members.remove(member)

    @always
    def raises_in_one_order(self, s: State) -> bool:
        return len(s.log) != 1 or any(s.log[index] >= 0 for index in s.members) if 0 in s.members else True

    @always
    def all_stops_before_it_raises(self, s: State) -> bool:
        return len(s.log) != 1 or all(s.log[index] == 0 for index in s.members)

    @always
    def negated_all_stops_before_it_raises(self, s: State) -> bool:
        return len(s.log) != 1 or not all(s.log[index] == 0 for index in s.members)

    @always
    def earlier_all_stops_before_it_raises(self, s: State) -> bool:
        return len(s.log) != 1 or all(s.log[index] == 0 for index in s.members) or s.pick is None

    @always
    def lacks_key_in_one_order(self, s: State) -> bool:
        return 0 not in s.members or 0 not in s.table or any(s.table[key] >= 0 for key in s.members)

    @always
    def raises_in_a_lazy_map(self, s: State) -> bool:
        return 0 not in s.members or 1 in map(lambda n: 1 // (1 - n), s.members)  # noqa: C417

    @always
    def changes_the_state(self, s: State) -> bool:
        return not s.log or s.log.pop() >= 0

    @action
    def picks_first(self, s: State) -> None:
        s.pick = next(iter(s.members), None)

    @action
    def breaks_a_tie(self, s: State) -> None:
        s.pick = max(s.members, key=is_even, default=None)

    @action
    def keeps_last(self, s: State) -> None:
        for key in s.table:
            s.pick = key

    @action
    def returns_early(self, s: State) -> None:
        for member in s.members:
            s.table[member] = 0
            return

    @action
    def lists_members(self, s: State) -> None:
        s.log = list(s.members)

    @action
    def repeats_a_key(self, s: State) -> None:
        s.table = {n % 2: n for n in s.members}

    @action
    def repeats_a_key_of_a_map(self, s: State) -> None:
        s.pick = Map.fill(range(1), 1).update({0: n for n in s.members})[0]  # noqa: B035

    @action
    def repeats_a_key_of_a_new_map(self, s: State) -> None:
        s.pick = Map({n == 0: n for n in s.members}).get(False, 0)

    @action
    def repeats_a_key_of_a_bag(self, s: State) -> None:
        s.pick = Bag.of_counts({0: n for n in s.members})[0]  # noqa: B035

    @always
    def stops_reading_early(self, s: State) -> bool:
        return 0 not in s.table or {1}.isdisjoint(s.table[key] for key in s.members)

    @always
    def tests_a_missing_record(self, s: State) -> bool:
        return any(key == 0 or s.entries[key] for key in s.members)

    @action
    def pops_in_a_default(self, s: State) -> None:
        def unused(member=s.members.pop()):  # noqa: B008
            return member

    @action
    def picks_behind_a_wrong_type(self, s: State) -> None:
        s.pick = first_if_none(s.pick, s.members)


NAMES = [name for name, item in vars(Functions).items() if callable(item) and not name.startswith("_")]


@pytest.fixture(scope="module")
def declaration():
    return declare(Functions())


@pytest.mark.parametrize("name", NAMES)
def test_a_function_is_shown_pure_only_if_no_guard_can_fail(declaration, name, monkeypatch):
    monkeypatch.setattr(memo, "RUNS_BEFORE_LOADING", 10**9)
    method = next(member for member in (*declaration.actions, *declaration.properties) if member.name == name)
    is_shown = Facts(declaration).shows_pure(as_written(method.function))
    failures = 0
    for members, table, log in product([{0}, {0, 1}, {0, 1, 2}], [{}, {0: 1}, {0: 1, 2: 0}], [[], [1]]):
        state = declaration.freeze(State(members, table, log))
        arguments = [0] * len(getattr(method, "parameters", ()))
        try:
            with declaration.adapter.without_widening():
                method.function(declaration.model, state, *arguments)
        except Exception:
            failures += 1
    assert (is_shown, failures > 0) == ((True, False) if name.startswith("shown") else (False, True))


def test_only_an_all_that_the_result_requires_may_raise_if_a_property_holds(declaration):
    facts = Facts(declaration)
    shown = {p.name for p in declaration.properties if facts.shows_pure(as_written(p.function), if_true=True)}
    assert {name for name in shown if not name.startswith("shown")} == {"all_stops_before_it_raises"}
