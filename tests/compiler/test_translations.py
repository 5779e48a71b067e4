"""A check translates each instance once, and never uses the translation of another."""

from attrs import evolve
from quorate import Model, action, always, frozen, initial

from checker.compiler.compile_model import ModelCompiler, compile_model
from checker.compiler.translations import translating_once
from checker.engine.declare import declare
from checker.engine.reference.system import ReferenceSystem
from checker.engine.symmetry.named_members import find_named_sorts, order_dependent_choices
from checker.frontend.reader import declare_written
from specs.reference.two_phase_commit import Coordinator, ReferenceTwoPhaseCommit
from tests.one_search import check

ALLOWS_ON = True


@frozen
class State:
    is_on: bool


@frozen
class Lamp(Model[State]):
    starts_on: bool = False

    @initial
    def start(self) -> State:
        return State(self.starts_on)

    @action
    def toggle(self, s: State) -> State:
        return State(not s.is_on)

    @always
    def is_allowed(self, s: State) -> bool:
        return ALLOWS_ON or not s.is_on


def test_only_equal_declarations_share_a_translation():
    with translating_once():
        program = compile_model(declare(Lamp()))
        assert compile_model(declare(Lamp())) is program
        assert compile_model(declare(Lamp(starts_on=True))) != program
        assert compile_model(evolve(declare(Lamp()), properties=())).properties == ()
        assert compile_model(declare(Lamp()), checks_order=True) is not program
    assert compile_model(declare(Lamp())) is not program


def test_the_next_check_sees_a_changed_global(monkeypatch):
    assert check(Lamp(), engine="native").holds
    monkeypatch.setitem(globals(), "ALLOWS_ON", False)
    assert check(Lamp(), engine="native").violated


def test_the_symmetry_of_roles_needs_no_translation(monkeypatch):
    declaration = declare_written(ReferenceTwoPhaseCommit())
    monkeypatch.delattr(ModelCompiler, "program")
    assert (find_named_sorts(declaration, ()), order_dependent_choices(declaration)) == ({}, ())


def starts_as_coordinator(model, node) -> bool:
    return isinstance(model.boot(node), Coordinator)


@frozen
class Boots(ReferenceTwoPhaseCommit):
    @always
    def roles_are_canonical(self, w) -> bool:
        return all(starts_as_coordinator(self, n) == isinstance(s, Coordinator) for n, s in w.nodes.items())


def test_code_that_reaches_the_canonical_roles_has_no_symmetry():
    declaration = declare_written(Boots())
    predicates = ReferenceSystem(declaration).predicates(["roles_are_canonical"])
    assert ["calls `boot`" in str(use) for use in find_named_sorts(declaration, predicates).values()] == [
        True
    ]
