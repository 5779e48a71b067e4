"""Calls of plain functions are shared between states and phases. No mistake may get past a guard that way."""

import copy
import operator
import sys
import weakref
from collections import Counter
from dataclasses import dataclass, field

import pytest

from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.frontend import adapter, memo
from checker.frontend.touched_fields import find_touched_fields
from checker.lang import Model, action, always, evolve, frozen
from checker.lang.errors import SpecError
from checker.library.discovery import find
from tests.frontend.processes.comparisons import load
from tests.one_search import check


@pytest.fixture(params=["compiler asked at once", "compiler never asked"])
def _either_way(request, monkeypatch):
    limit = 0 if "at once" in request.param else 10**9
    monkeypatch.setattr(memo, "RUNS_BEFORE_LOADING", limit)
    monkeypatch.setattr(memo, "RUNS_BEFORE_COMPILING", limit)


# -- which fields a function touches --


@dataclass
class Pair:
    """An absent field would silently read as its default."""

    left: int = 0
    right: int = 0
    other: int = 0

    def total(self):
        return self.left + self.right

    @property
    def doubled(self):
        return 2 * self.right

    def itself(self):
        return self


def read_right(_, pair):
    return pair.right


def passing_on(function):
    return lambda *arguments: function(*arguments)


class Uses:
    def helper(self, s):
        return s.right

    def same(self, s):
        return s

    @staticmethod
    def static(s):
        return s.right

    @passing_on
    def decorated(self, s):
        return s.right

    def field(self, s):
        return any(s.left == n for n in range(2))

    def method_of_model(self, s):
        return self.helper(s)

    def method_of_state(self, s):
        return s.total()

    def property_of_state(self, s):
        return s.doubled

    def function(self, s):
        return read_right(0, s)

    def recursion(self, s):
        return s.left or self.recursion(s)

    def alias(self, s):
        t = s
        return t.right

    def returned_alias(self, s):
        return self.same(s).right

    def returned_by_method(self, s):
        return s.itself().right

    def returned_by_closure(self, s):
        def get():
            return s

        return read_right(0, get())

    def bound_method(self, s):
        return s.total

    def keyword(self, s):
        return self.helper(s=s)

    def starred(self, s):
        return read_right(*[0], s)

    def shadowed_function(self, s, read_right=getattr):
        return read_right(s, "other")

    def shadowed_model(self, s):
        return [self.helper(s) for self in ()]

    def by_name(self, s):
        return getattr(s, "rig" + "ht")

    def through_locals(self, s):
        return read_right(0, locals()["s"])

    def through_dict(self, s):
        return s.__dict__["right"]

    def pattern(self, s):
        match s:
            case Pair(_, 1):
                return True

    def comparison(self, s):
        return s == Pair()

    def rebuilt(self, s):
        return evolve(s, left=1)

    def new_state(self, s):
        return Pair(s.left, 1)

    def rebound(self, s):
        match Pair():
            case s:
                return s

    def via_static(self, s):
        return self.static(s)

    def via_decorator(self, s):
        return self.decorated(s)


KNOWN = {
    "field": {"left"},
    "method_of_model": {"right"},
    "method_of_state": {"left", "right"},
    "property_of_state": {"right"},
    "function": {"right"},
    "recursion": {"left"},
    "helper": {"right"},
}


@pytest.mark.parametrize("name", [n for n in vars(Uses) if not n.startswith("__") and n != "same"])
def test_only_understood_uses_of_the_state_limit_the_touched_fields(name):
    touched = find_touched_fields(
        vars(Uses)[name], 1, Uses, Pair, may_return=name in ("new_state", "rebound")
    )
    assert touched == KNOWN.get(name)


def test_a_replaced_helper_is_read_again(monkeypatch):
    assert find_touched_fields(Uses.method_of_model, 1, Uses, Pair, may_return=False) == {"right"}
    monkeypatch.setattr(Uses, "helper", lambda self, s: s.other)
    assert find_touched_fields(Uses.method_of_model, 1, Uses, Pair, may_return=False) == {"other"}


def test_a_state_that_intercepts_assignments_is_converted_whole():
    class Counting(Pair):
        def __setattr__(self, name, value):
            vars(self).update({name: value, "other": 1})

    assert find_touched_fields(Uses.field, 1, Uses, Counting, may_return=False) is None


# -- changes that a comparison by equality would miss --


@dataclass(frozen=True)
class Stamp:
    n: int


@dataclass(slots=True)
class Slotted:
    n: int = 0


@dataclass
class Store:
    tick: int = 0
    flags: list[int] = field(default_factory=lambda: [1])
    queues: list[list[int]] = field(default_factory=lambda: [[1], []])
    names: dict[str, int] = field(default_factory=lambda: {"a": 1})
    members: set[int] = field(default_factory=lambda: {0, 1})
    first: list[int] = field(default_factory=list)
    second: list[int] = field(default_factory=list)
    stamp: Stamp = Stamp(0)
    slotted: Slotted = field(default_factory=Slotted)


@frozen
class Ticking(Model[Store]):
    """`tick` makes many states in which the other fields are the same."""

    @action
    def advance(self, s: Store) -> None:
        s.tick = (s.tick + 1) % 8


def move_between_lists(self, s: Store) -> None:
    if s.queues[0]:
        s.queues[1].append(s.queues[0].pop())


def rename_key(self, s: Store) -> None:
    if "a" in s.names:
        s.names["b"] = s.names.pop("a")


def swap_member(self, s: Store) -> None:
    if 0 in s.members:
        s.members ^= {0, 2}


def rebuild(self, s: Store) -> Store:
    return Store(s.tick, second=[1])


def set_slot(self, s: Store) -> None:
    s.slotted.n = 1


def force_frozen_field(self, s: Store) -> None:
    object.__setattr__(s.stamp, "n", 1)


@pytest.mark.usefixtures("_either_way")
@pytest.mark.parametrize(
    "step", [rebuild, move_between_lists, rename_key, swap_member, set_slot, force_frozen_field]
)
def test_every_transition_is_that_of_a_deep_copy(step):
    model = frozen(type("Edit", (Ticking,), {"edit": action(step)}))()
    assert check(model).states.distinct == 16
    declaration = declare(model)
    system = ReferenceSystem(declaration)
    states = list(system.initial())
    states += [successor for state in states for _, _, successor in system.successors(state)]
    for state in states * 2:
        for index, _, successor in system.successors(state):
            expected = copy.deepcopy(declaration.thaw(state))
            expected = getattr(model, system.action_names[index])(expected) or expected
            assert declaration.thaw(successor) == expected


@frozen
class StoresBool(Ticking):
    @action
    def edit(self, s: Store) -> None:
        if s.tick == 7:
            s.flags[0] = True


@frozen
class ChangesInProperty(Ticking):
    @always
    def holds(self, s: Store) -> bool:
        return s.tick < 7 or s.flags.pop() == 1


@frozen
class ChangesAndDisables(Ticking):
    @action
    def edit(self, s: Store) -> Store | None:
        if s.tick == 7:
            s.flags.clear()
        return None if s.tick else s


@frozen
class PicksByOrder(Ticking):
    @action
    def edit(self, s: Store) -> None:
        if s.tick == 7:
            s.flags[0] = next(iter(s.members))


@frozen
class RaisesInOneOrder(Ticking):
    @always
    def holds(self, s: Store) -> bool:
        return s.tick < 7 or any(s.flags[index] == 1 for index in s.members)


@frozen
class MisspellsField(Ticking):
    @action
    def edit(self, s: Store) -> None:
        if s.tick == 7:
            s.flgs = []


ALARM = False


@frozen
class ReadsChangedGlobal(Ticking):
    @action
    def ring(self, s: Store) -> None:
        global ALARM
        if s.tick == 6:
            ALARM = True

    @action
    def react(self, s: Store) -> None:
        if s.tick and ALARM:
            s.flags = []


@pytest.mark.usefixtures("_either_way")
@pytest.mark.parametrize(
    ("cls", "text"),
    [
        (ReadsChangedGlobal, "ALARM"),
        (StoresBool, "True"),
        (ChangesInProperty, "changes"),
        (ChangesAndDisables, "returned None"),
        (PicksByOrder, "order"),
        (RaisesInOneOrder, "IndexError"),
        (MisspellsField, "flgs"),
    ],
)
def test_a_mistake_after_many_harmless_calls_is_refused(cls, text):
    with pytest.raises(SpecError, match=text):
        check(cls())


@frozen
class SharesEqualLists(Ticking):
    @action
    def share(self, s: Store) -> None:
        s.first = s.second

    @action
    def grow(self, s: Store) -> None:
        if not s.second:
            s.second.append(1)


@pytest.mark.usefixtures("_either_way")
def test_an_object_that_two_equal_fields_share_is_noticed():
    with pytest.raises(SpecError, match="stored in `first` and in `second`"):
        check(SharesEqualLists())


EDITED = """
from dataclasses import dataclass
from quorate import *

@dataclass
class State:
    done: bool = False
    broken: bool = False

@frozen
class Spec(Model[State]):
    def damage(self, s):
        s.broken = True

    @action
    def go(self, s: State) -> None:
        s.done = True
        self.damage(s)

    @always
    def intact(self, s: State) -> bool:
        return not s.broken
"""


def test_source_that_was_edited_after_the_import_is_not_trusted(tmp_path):
    model = load(EDITED, tmp_path).Spec()
    (file,) = tmp_path.glob("*.py")
    file.write_text(file.read_text().replace("self.damage(s)", "pass"))
    assert check(model, deadlock=False).violated


IS_BUGGY = False


@frozen
class ReadsSetting(Ticking):
    @always
    def holds(self, s: Store) -> bool:
        return not (IS_BUGGY and s.tick)


def test_a_declaration_sees_a_global_that_its_caller_has_changed(monkeypatch):
    declaration = declare(ReadsSetting())
    assert not check(declaration).violated
    monkeypatch.setitem(globals(), "IS_BUGGY", True)
    assert check(declaration).violated


@dataclass
class Open:
    n: int = 0


@dataclass
class Closed:
    n: int = 0


@dataclass
class Door:
    state: Open | Closed = field(default_factory=Open)


@frozen
class Closing(Model[Door]):
    @action
    def close(self, s: Door) -> None:
        s.state.__class__ = Closed


def test_a_change_of_class_is_a_step():
    assert check(Closing(), deadlock=False).states.distinct == 2


def test_a_traced_call_runs_again():
    declaration, lines = declare(Ticking()), []
    call = (declaration.actions[0].function, declaration.model, declaration.adapter.default_state)
    for _ in range(3):
        operator.call(*call)
    before = sys.gettrace()
    sys.settrace(lambda frame, *_: lines.append(frame.f_code.co_name))
    try:
        operator.call(*call)
    finally:
        sys.settrace(before)
    assert "advance" in lines


# -- how much is shared --


@pytest.fixture
def runs(monkeypatch):
    """Counts the runs of the spec's functions, by name and by whether they were guarded."""
    counts, call = Counter(), adapter.Adapter._call

    def counting(self, function, *arguments, is_pure=False):
        counts[function.__name__, "direct" if is_pure else "guarded"] += 1
        return call(self, function, *arguments, is_pure=is_pure)

    monkeypatch.setattr(adapter.Adapter, "_call", counting)
    return counts


def test_paxos_runs_its_functions_a_few_times_for_each_transition(runs):
    result = check(find("simple-paxos")(), larger_bounds=False)
    assert result.states.distinct == 443
    assert runs.total() < 10 * result.states.generated
    assert runs["propose", "direct"] > runs["propose", "guarded"] > 0
    assert runs["prepare", "guarded"] <= 3 * 2 * 4  # one field with four values, and two ballots


@pytest.mark.usefixtures("_either_way")
def test_a_full_memo_changes_no_count(monkeypatch):
    model = find("simple-two-phase-commit")()
    expected = check(model, larger_bounds=False).states
    monkeypatch.setattr(memo, "MAX_RESULTS", 3)
    assert check(model, larger_bounds=False).states == expected


def test_the_reference_engine_keeps_every_guard(runs):
    assert not check(find("simple-paxos")(), engine="python", larger_bounds=False).warnings
    assert {mode for _, mode in runs} == {"guarded"}


def test_a_thawed_state_is_freed_without_the_garbage_collector():
    declaration = declare(Ticking())
    members = weakref.ref(declaration.thaw(declaration.adapter.default_state).members)
    assert members() is None
