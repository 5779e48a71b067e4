"""The decisive step of a counterexample: the last one that the correct protocol would not take."""

from typing import Annotated

from quorate import Role, System, SystemState, on_timer

from checker.api import check_model as check
from checker.lang import Between, Model, Service, Shared, action, always, evolve, frozen, initial, process
from checker.result.trace import Decisive

Small = Annotated[int, Between(0, 9)]


@frozen
class Account:
    money: Small
    spent: Small


@frozen
class Purse(Model[Account]):
    """Spends what there is."""

    least: Annotated[int, Between(0, 3)] = 1

    @initial
    def full(self) -> Account:
        return Account(money=2, spent=0)

    @action
    def spends(self, s: Account) -> Account | None:
        return evolve(s, money=s.money - 1, spent=s.spent + 1) if self.may_spend(s) else None

    def may_spend(self, s: Account) -> bool:
        return s.money > 0

    @action
    def counts(self, s: Account) -> Account | None:
        """The step in which the violation shows."""
        return evolve(s, spent=9) if s.spent == 3 else None

    @always
    def is_fine(self, s: Account) -> bool:
        return s.spent < 9


@frozen
class Finds(Purse):
    """Broken: money appears out of nowhere."""

    @action
    def spends(self, s: Account) -> Account | None:
        return evolve(s, spent=s.spent + 1) if s.spent < 3 else None


@frozen
class Steals(Purse):
    """Broken: an action that the purse does not have."""

    @action
    def steals(self, s: Account) -> Account | None:
        return evolve(s, spent=3) if s.spent == 0 else None


@frozen
class Fails(Finds):
    """Broken: a variant of another broken variant."""


@frozen
class Alone(Model[Account]):
    """Broken, and not a variant of any model."""

    @initial
    def full(self) -> Account:
        return Account(money=0, spent=0)

    @action
    def spends(self, s: Account) -> Account | None:
        return evolve(s, spent=9)

    @always
    def is_fine(self, s: Account) -> bool:
        return s.spent < 9


@frozen
class Careless(Purse):
    """A purse that fails in the same way as what derives from it."""

    @action
    def counts(self, s: Account) -> Account | None:
        return evolve(s, spent=9) if s.spent == 2 else None


@frozen
class StillCareless(Careless):
    """Broken as its base is."""


@frozen
class Promises(Finds):
    """Broken: it has a property that the correct model lacks."""

    @always
    def is_rich(self, s: Account) -> bool:
        return s.spent == 0


def decisive(model: Model[Account], violated: str = "is_fine") -> Decisive | None:
    trace = check(model, properties=[violated])[violated].trace
    assert trace is not None
    return trace.decisive


def test_a_step_with_another_outcome_is_decisive_and_the_difference_is_named() -> None:
    """The first two steps differ too, but after them the purse could still have avoided the violation."""
    assert decisive(Finds()) == Decisive(3, "purse", "in the base spec purse, money is 1, not 2")


def test_an_action_that_the_correct_protocol_lacks_is_decisive() -> None:
    assert decisive(Steals()) == Decisive(1, "purse", "the base spec purse has no such action")


def test_a_broken_variant_is_never_the_reference() -> None:
    step = decisive(Fails())
    assert step is not None
    assert step.protocol == "purse"


def test_there_is_no_decisive_step_without_a_correct_protocol_that_differs() -> None:
    assert decisive(Alone()) is None
    assert decisive(StillCareless()) is None
    assert decisive(Promises(), "is_rich") is None


def test_a_trace_of_a_node_protocol_names_the_first_difference() -> None:
    from specs.consensus.raft import RaftFirstVoteLeads

    trace = check(RaftFirstVoteLeads(crashes=0), properties=["election_safety"])["election_safety"].trace
    assert trace is not None
    assert trace.decisive == Decisive(
        2, "raft", "in the correct raft, nodes[n2].role is CANDIDATE, not LEADER"
    )


def test_a_variant_with_its_own_node_class_has_a_decisive_step() -> None:
    from specs.reference.raft_variants import ReferenceRaftSketch

    result = check(ReferenceRaftSketch(), properties=["election_safety"], engine="python")
    trace = result["election_safety"].trace
    assert trace is not None
    assert trace.decisive is not None
    assert (trace.decisive.step, trace.decisive.protocol) == (2, "reference-raft")


class Worker(Role, count=1):
    done: int = 0

    def start(self) -> None:
        self.set_timer("work")

    @on_timer
    def work(self) -> None:
        self.done = 1


class Boss(Worker, count=1):
    def work(self) -> None:
        self.done = 2


class Guard(Role):
    is_open: bool = False

    def start(self) -> None:
        self.set_timer("patrol")

    @on_timer
    def patrol(self) -> None:
        self.is_open = False


class CarelessGuard(Guard):
    def patrol(self) -> None:
        self.is_open = True


@frozen
class Office(System[Guard | Worker | Boss]):
    """One role subclasses another."""

    @always
    def stays_locked(self, before: SystemState[Guard | Worker], after: SystemState[Guard | Worker]) -> bool:
        """The boss does not finish once the door is open, so a counterexample ends with a correct step."""
        return not (
            any(isinstance(node, Guard) and node.is_open for node in before.nodes.values())
            and any(isinstance(node, Boss) and node.done == 0 for node in before.nodes.values())
            and any(isinstance(node, Boss) and node.done == 2 for node in after.nodes.values())
        )


@frozen
class OpenOffice(Office, System[CarelessGuard | Worker | Boss]):
    """Broken: the guard opens the door."""


def test_a_role_that_subclasses_another_is_not_blamed_for_a_correct_step() -> None:
    trace = check(OpenOffice(), properties=["stays_locked"], engine="python")["stays_locked"].trace
    assert trace is not None
    assert trace.decisive == Decisive(
        1, "office", "in the base spec office, nodes[n1].is_open is False, not True"
    )


class Tally(Service):
    total: Annotated[int, Between(0, 1)] = 0

    async def add(self) -> None:
        self.total += 1


class Counting(Shared):
    tally: Tally


@frozen
class Overflows(Model[Counting]):
    """Its invariant fails only in a state that exceeds the bounds."""

    timeouts: int = 0
    crashes: int = 0

    @process
    async def worker(self, s: Counting) -> None:
        await s.tally.add()
        await s.tally.add()

    @always
    def small(self, s: Counting) -> bool:
        return s.tally.total < 2


def test_a_spec_with_processes_is_not_compared_with_itself() -> None:
    trace = check(Overflows())["small"].trace
    assert trace is not None
    assert trace.decisive is None
