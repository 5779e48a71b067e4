"""Mistakes in declarations and node protocols give an error with a location, or a note."""

import itertools
import linecache
from typing import Annotated, Any

import pytest
from quorate import simulate

from checker.compiler.compile_model import compile_model
from checker.engine.declare import declare
from checker.lang import (
    Between,
    Cluster,
    Durable,
    MaxLen,
    Model,
    NodeProtocol,
    Send,
    Size,
    Sort,
    Step,
    World,
    action,
    always,
    evolve,
    frozen,
    initial,
    one_of,
    sometimes,
    subset_of,
)
from checker.lang.errors import SpecError
from specs.transactions.two_phase_commit import TwoPhaseCommit
from tests.one_search import check


class Node(Sort, label="n"):
    """A server."""


@frozen
class Ping:
    """Are you there?"""


@frozen
class Server:
    heard: Durable[bool]


@frozen
class Talk(NodeProtocol[Node, Server, Ping, None, Ping]):
    nodes: Size[Node] = 2

    def boot(self, me: Node) -> Server:
        return Server(heard=False)

    def request(self, me: Node, node: Server, command: Ping) -> Step[Server, Node, Ping, None] | None:
        return node, tuple(Send(peer, Ping()) for peer in self.every(Node) if peer != me)

    def receive(self, me: Node, node: Server, sender: Node, message: Ping) -> Step[Server, Node, Ping, None]:
        return evolve(node, heard=True), ()


@frozen
class Talking(Talk, Cluster[Node, Server, Ping, None, Ping]):
    @sometimes
    def heard(self, w: World[Node, Server, Ping, None]) -> bool:
        return any(w.nodes[n].heard for n in w.nodes)


@frozen
class NoEffects(Talking):
    def receive(self, me: Node, node: Server, sender: Node, message: Ping) -> Any:
        return node


@frozen
class NoSend(Talking):
    def receive(self, me: Node, node: Server, sender: Node, message: Ping) -> Any:
        return node, (Ping(),)


@frozen
class SendsNoMessage(Talking):
    def receive(self, me: Node, node: Server, sender: Node, message: Ping) -> Any:
        return node, (Send(sender, sender),)


@frozen
class BootsWrong(Talking):
    def boot(self, me: Node) -> Any:
        return Server(heard=0)  # type: ignore[arg-type]


@frozen
class Bootless(NodeProtocol[Node, Server, Ping]):
    nodes: Size[Node] = 2


@frozen
class NeverBoots(Bootless, Cluster[Node, Server, Ping]):
    """A cluster of what cannot begin."""


@frozen
class MisspeltBoot(Bootless):
    def bot(self, me: Node) -> Server:
        return Server(heard=False)


@frozen
class NeverBootsEither(MisspeltBoot, Cluster[Node, Server, Ping]):
    """Another one."""


@frozen
class Misspelt(Talking):
    def recieve(self, me: Node, node: Server, sender: Node, message: Ping) -> Any:
        return node, ()


def code_of(model: Model[Any]) -> str:
    with pytest.raises(SpecError) as raised:
        check(model, deadlock=False)
    assert raised.value.problem.at is not None
    return raised.value.problem.code


@pytest.mark.parametrize("model", [NoEffects(), NoSend()])
def test_a_handler_that_returns_no_step_is_located(model: Model[Any]) -> None:
    """The location is the handler in the user's file, not the environment model."""
    with pytest.raises(SpecError) as raised:
        check(model, deadlock=False)
    problem = raised.value.problem
    assert problem.code == "protocol/bad-step"
    assert problem.at is not None
    assert problem.at.file == __file__


@pytest.mark.parametrize(
    ("model", "handler", "line"),
    [
        (SendsNoMessage(), "receive", "return node, (Send(sender, sender),)"),
        (SendsNoMessage(lossy=True), "receive", "return node, (Send(sender, sender),)"),
        (BootsWrong(), "boot", "def boot(self, me: Node) -> Any:"),
    ],
)
def test_a_value_of_the_wrong_type_is_located_at_the_handler_that_returns_it(
    model: Model[Any], handler: str, line: str
) -> None:
    """The environment only passes it on."""
    with pytest.raises(SpecError) as raised:
        check(model, deadlock=False)
    problem = raised.value.problem
    assert problem.code == "state/wrong-type"
    assert problem.what.startswith(f"`{handler}` puts ")
    assert problem.at is not None
    assert problem.at.file == __file__
    assert linecache.getline(__file__, problem.at.line).strip() == line


@pytest.mark.parametrize(
    ("model", "protocol", "instead"),
    [
        (NeverBoots(), "Bootless", "def boot(self, me: Node)"),
        (NeverBootsEither(), "MisspeltBoot", "Rename `bot` to `boot`"),
    ],
)
def test_a_protocol_without_boot_is_reported(model: Model[Any], protocol: str, instead: str) -> None:
    """The location is the protocol class, not the cluster class."""
    with pytest.raises(SpecError) as raised:
        declare(model)
    problem = raised.value.problem
    assert problem.code == "protocol/no-boot"
    assert instead in problem.instead
    assert problem.at is not None
    assert linecache.getline(__file__, problem.at.line).startswith(f"class {protocol}(")


def test_a_misspelt_handler_is_noted() -> None:
    """It would never be called, and the protocol would do nothing on that event."""
    notes = check(Misspelt(), deadlock=False).notes
    assert "nothing calls `recieve`: did you mean the handler `receive`?" in notes


Small = Annotated[int, Between(0, 9)]


@frozen
class State:
    n: Small = 0
    some: frozenset[Annotated[int, Between(0, 40)]] = frozenset()


@frozen
class Base(Model[State]):
    @initial
    def start(self) -> State:
        return State()

    @action
    def count(self, s: State) -> State | None:
        return evolve(s, n=min(3, s.n + 1))


CALLS = itertools.count()


@frozen
class Counting(Base):
    """Its property is true on every second evaluation."""

    @always
    def every_other_time(self, s: State) -> bool:
        return next(CALLS) % 2 == 0


@frozen
class TrueIsOne(Base):
    """Python calls the two states equal."""

    @action
    def truth(self, s: State) -> State | None:
        return evolve(s, n=True)


@frozen
class FarAway(Base):
    def far(self) -> range:
        return range(0, 100, 50)

    @action
    def jump(self, s: State, to: Small = one_of(far)) -> State | None:
        return s


@frozen
class OfAnotherKind(Base):
    """Every engine must report it. One used to compile the parameter's type, and another skipped the check."""

    def numbers(self) -> range:
        return range(2)

    @action
    def jump(self, s: State, to: bool = one_of(numbers)) -> State | None:
        return s


@frozen
class Backwards(Base):
    wrong: Annotated[int, Between(3, 0)] = 0


@frozen
class TwoSizes(Base):
    nodes: Size[Node] = 2
    servers: Size[Node] = 3


@frozen
class Misplaced:
    some: Annotated[frozenset[Small], MaxLen(2)]


@frozen
class MisplacedBound(Model[Misplaced]):
    @initial
    def start(self) -> Misplaced:
        return Misplaced(frozenset())

    @action
    def stay(self, s: Misplaced) -> Misplaced | None:
        return s


@pytest.mark.parametrize(
    ("model", "code"),
    [
        (Counting(), "property/nondeterministic"),
        (TrueIsOne(), "state/wrong-type"),
        (FarAway(), "action/outside-parameter"),
        (OfAnotherKind(), "action/outside-parameter"),
        (Backwards(), "bound/empty"),
        (TwoSizes(), "sort/two-sizes"),
        (MisplacedBound(), "bound/misplaced"),
    ],
)
def test_a_mistake_has_a_code_and_a_location(model: Model[Any], code: str) -> None:
    """Each of these once went unreported."""
    assert code_of(model) == code


def test_a_domain_of_the_wrong_type_is_not_compiled() -> None:
    """The compiler checks statically that a parameter's type matches its domain."""
    with pytest.raises(SpecError) as raised:
        compile_model(declare(OfAnotherKind()))
    assert raised.value.problem.code == "subset/type"


Both = Annotated[Annotated[int, Between(0, 9)], Between(0, 2)]


@frozen
class Narrow:
    n: Both


@frozen
class Narrowed(Model[Narrow]):
    @initial
    def start(self) -> Narrow:
        return Narrow(0)

    @action
    def count(self, s: Narrow) -> Narrow | None:
        return Narrow(s.n + 1)


def test_two_bounds_are_both_kept() -> None:
    """A second bound on a type alias narrows it."""
    result = check(Narrowed(), deadlock=False)
    assert result.states.distinct == 3
    assert [bound.bound for bound in result.bounds_reached] == ["n: 0..2"]


@frozen
class Explodes(Base):
    """One action has too many argument combinations to enumerate in time."""

    @initial
    def full(self) -> State:
        return State(0, frozenset(range(40)))

    @action
    def drop(self, s: State, gone: frozenset[int] = subset_of(State.some)) -> State | None:
        return None if len(gone) < 41 else s


@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_a_budget_ends_an_action_in_the_middle(search: Any) -> None:
    """The timeout stops the search even inside an action with 2^40 choices of arguments."""
    result = check(Explodes(), search=search, timeout_s=0.3)
    assert result.exit_code == 3
    assert "time budget" in str(result.stopped)


def test_a_budget_ends_a_random_behaviour_in_the_middle() -> None:
    result = simulate(Base(), behaviours=1, depth=10**9, timeout_s=0.3)
    assert "time budget" in str(result.stopped)


def test_the_state_budget_is_exact() -> None:
    """The search stops even in the middle of expanding a state."""
    result = check(TwoPhaseCommit(rms=40), max_states=5)
    assert (result.states.distinct, result.exit_code) == (5, 3)
