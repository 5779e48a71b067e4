"""Declared consistency models agree with their definitions, and every search decides them."""

from dataclasses import dataclass
from itertools import chain, combinations, permutations, product
from random import Random
from typing import Annotated

import pytest
from quorate import (
    BaseNode,
    Between,
    Causal,
    Linearizable,
    NodeId,
    RequestId,
    Role,
    Sequential,
    SpecError,
    System,
    always,
    final,
    frozen,
    on_message,
    on_request,
    prove,
)

from checker.lang.consistency import checks_every_reply
from checker.lang.world import Operation
from checker.library.discovery import find
from checker.tools import history
from checker.tools.history.declared import check_declared
from checker.tools.mutate.mutants import mutants_of
from tests.one_search import check


@dataclass(frozen=True)
class Get: ...


@dataclass(frozen=True)
class Put:
    value: bool


@dataclass(frozen=True)
class Value:
    value: bool


class Register:
    value = False

    def apply(self, request) -> Value:
        if isinstance(request, Put):
            self.value = request.value
        return Value(self.value)


class Queue:
    """Its list must not be shared between the orders that are tried."""

    items: list[bool] = []

    def run(self, request):
        if isinstance(request, Put):
            self.items.append(request.value)
            return Value(True)
        return Value(self.items.pop(0) if self.items else False)


class Toggle:
    def __init__(self):
        self.flips = []

    def apply(self, request):
        self.flips += [request] if isinstance(request, Put) else []
        return Value(len(self.flips) % 2 == 1)


def run_register(requests):
    return Value(next((request.value for request in reversed(requests) if isinstance(request, Put)), False))


def run_queue(requests):
    items, reply = [], None
    for request in requests:
        if isinstance(request, Put):
            items, reply = [*items, request.value], True
        else:
            items, reply = items[1:], bool(items and items[0])
    return Value(reply)


def run_toggle(requests):
    return Value(sum(isinstance(request, Put) for request in requests) % 2 == 1)


def list_subsets(items):
    return [
        set(subset) for subset in chain.from_iterable(combinations(items, n) for n in range(len(items) + 1))
    ]


def is_allowed(model, operations, run):
    """The definitions, by brute force. `run` returns the reply to the last of some requests."""
    indices = range(len(operations))
    answered = {i for i in indices if operations[i].replies}
    before = [
        {j for j in operation.after if model is Linearizable or operations[j].node == operation.node}
        for operation in operations
    ]

    def respects(order, pasts):
        return all(pasts[i] <= set(order[:n]) for n, i in enumerate(order))

    def explains(order):
        return operations[order[-1]].replies <= {run([operations[i].request for i in order])}

    if model is not Causal:
        orders = (
            order for taken in list_subsets(indices) if answered <= taken for order in permutations(taken)
        )
        return any(respects(x, before) and all(explains(x[: n + 1]) for n in range(len(x))) for x in orders)
    choices = [
        [past for past in list_subsets(indices) if before[i] <= past and i not in past] for i in indices
    ]
    return any(
        all(pasts[j] <= past for past in pasts for j in past)
        and all(
            any(respects(x, pasts) and explains((*x, i)) for x in permutations(pasts[i])) for i in answered
        )
        for pasts in product(*choices)
    )


def draw_calls(random):
    calls = []
    for _ in range(4):
        called, reply = random.random() * 4, random.choice([Value(False), Value(True), Value(True), None])
        request = random.choice([Get(), Get(), Put(True), Put(False)])
        node = random.randrange(2)
        outcome = "info" if reply is None else "ok"
        calls.append(
            history.Operation(
                node, "request", request, reply, node, called, called + random.random(), outcome
            )
        )
    return sorted(calls, key=lambda operation: operation.called)


@pytest.mark.parametrize("model", [Linearizable, Sequential, Causal])
@pytest.mark.parametrize(("cls", "run"), [(Register, run_register), (Queue, run_queue), (Toggle, run_toggle)])
def test_the_monitor_follows_the_definition(model, cls, run):
    random, verdicts = Random(0), set()
    for _ in range(40 if model is Causal else 150):
        calls = draw_calls(random)
        operations = tuple(
            Operation(
                call.key,
                call.value,
                frozenset(n for n, other in enumerate(calls) if other.until < call.called),
                frozenset([call.result] if call.known else []),
            )
            for call in calls
        )
        verdicts.add(expected := is_allowed(model, operations, run))
        assert model(cls).holds(operations) == expected, operations
        if model is not Sequential and any(call.known for call in calls):  # real sessions do not overlap
            assert check_declared(model(cls), calls, history.Budget().start_meter())[1] == (
                0 if expected else 1
            )
    assert verdicts == {False, True}


# -- clusters --


@dataclass(frozen=True)
class Update:
    value: bool


@dataclass(frozen=True)
class Busy: ...


class Primary(Role, count=1, replies=Value):
    value: bool = False

    @on_request
    def serve(self, request: Get | Put):
        if isinstance(request, Put) and request.value:
            self.value = True
            self.broadcast(Update(True))
        if isinstance(request, Get) or request.value:
            self.reply(Value(self.value))


class Backup(Role, replies=Value | Busy):
    value: bool = False

    @on_message
    def update(self, m: Update):
        self.value = m.value

    @on_request
    def serve(self, request: Get | Put):
        self.reply(Value(self.value) if isinstance(request, Get) else Busy())


@frozen
class StaleReads(System[Primary | Backup]):
    nodes: int = 2
    linearizable = Linearizable(Register)
    sequential = Sequential(Register)
    causal = Causal(Register)


SEARCHES = {
    "python": {"engine": "python"},
    "native": {"engine": "native"},
    "unbounded": {"unbounded_network": True},
}


@pytest.mark.parametrize("search", SEARCHES)
def test_a_search_tells_the_models_apart(search):
    def list_violated(model):
        return [
            prop.name for prop in check(model, keep_going=True, deadlock=False, **SEARCHES[search]).violated
        ]

    assert list_violated(StaleReads()) == ["linearizable"]
    assert sorted(list_violated(StaleReads(crashes=1, requests=2))) == [
        "causal",
        "linearizable",
        "sequential",
    ]


def test_a_counterexample_lists_the_operations():
    (violated,) = check(StaleReads()).violated
    assert "#2 Get() at n2 returns Value(value=False), and began after #1 had returned" in [
        line.replace("at n1", "at n2") for line in violated.why
    ]


def test_a_variant_may_remove_the_declarations_and_keeps_its_own_history():
    @dataclass(frozen=True)
    class Seen:
        is_set: bool = False

    @frozen
    class Remembering(StaleReads, System[Primary | Backup, Seen]):
        linearizable = None

        def remember(self, history, me, before, after):
            return Seen(history.is_set or after.value)

    @frozen
    class Bare(Remembering):
        sequential = causal = None

    assert check(Remembering()).holds
    assert check(Bare()).states.distinct < check(Remembering()).states.distinct


def test_a_proof_says_that_it_skips_the_model():
    @frozen
    class Proved(StaleReads):
        @always
        def has_nodes(self, w):
            return len(w.nodes) > 0

    result = prove(Proved(), deadlock=False, find_lemmas=False)
    assert [prop.name for prop in result.properties] == ["has_nodes", "roles_are_fixed"]
    assert any(
        warning.startswith("a proof skips `linearizable`, `sequential`, `causal`")
        for warning in result.warnings
    )


@dataclass(frozen=True)
class Take:
    id: RequestId[int]


@dataclass(frozen=True)
class Ticket:
    id: RequestId[int]
    number: int


class Counter:
    count: int = 0

    def apply(self, request: Take) -> Ticket:
        self.count += 1
        return Ticket(request.id, self.count)


@dataclass(frozen=True)
class Forward:
    id: int


class Desk(Role, count=1, replies=Ticket):
    count: int = 0
    served: set[int] = set()

    @on_message
    def forward(self, m: Forward, sender: NodeId):
        if m.id not in self.served:
            self.served.add(m.id)
            self.count += 1
            self.reply(Ticket(m.id, self.count))


class Door(Role):
    @on_request
    def take(self, request: Take):
        self.send(self.one(Desk), Forward(request.id))


class Repeating(Desk):
    def forward(self, m: Forward, sender: NodeId):
        super().forward(m, sender)
        self.reply(Ticket(m.id, self.count))


@frozen
class Tickets(System[Desk | Door]):
    nodes: int = 2
    duplicating: bool = True
    atomic = Linearizable(Counter)


@frozen
class RepeatedTickets(Tickets, System[Repeating | Door]): ...


@pytest.mark.parametrize("search", SEARCHES)
def test_ids_match_overlapping_requests_with_every_reply(search):
    assert check(Tickets(), **SEARCHES[search]).holds
    assert check(RepeatedTickets(), **SEARCHES[search]).refuted


class Batching(BaseNode, replies=Value):
    waiting: int = 0

    @on_request
    def put(self, request: Put):
        self.waiting += 1
        self.send(self.me, Update(True))

    @on_message
    def update(self, m: Update):
        self.reply(Value(True))


class Constant:
    def apply(self, request):
        return Value(True)


def test_a_reply_that_may_answer_either_request_is_an_error():
    @frozen
    class Ambiguous(System[Batching]):
        nodes: int = 1
        atomic = Linearizable(Constant)

        @final
        def may_rest(self, w):
            return True

    with pytest.raises(SpecError, match="either of two requests"):
        check(Ambiguous())


def test_a_model_whose_requests_get_no_reply_does_not_pass():
    class Mute(Batching):
        def update(self, m: Update):
            pass

    @frozen
    class Silent(System[Mute]):
        nodes: int = 1
        atomic = Linearizable(Constant)

    assert not check(Silent(), deadlock=False).holds


def test_a_class_that_gives_other_replies_is_refused():
    with pytest.raises(SpecError, match="do not answer requests with the replies of `Counter`"):

        class Mismatched(System[Batching]):
            atomic = Linearizable(Counter)


def test_a_declaration_counts_in_a_mixin_and_with_an_annotation():
    class Properties:
        mixed = Linearizable(Register)

    @frozen
    class Mixed(Properties, System[Primary | Backup]):
        nodes: int = 2
        typed: Linearizable = Linearizable(Register)

    result = check(Mixed(), keep_going=True, engine="python")
    assert sorted(prop.name for prop in result.violated) == ["mixed", "typed"]


def test_a_declaration_without_a_name_is_an_error():
    @frozen
    class Nameless(System[Primary | Backup]):
        Linearizable(Register)

    with pytest.raises(SpecError, match="declares no property"):
        check(Nameless())


def test_each_class_of_request_must_be_answered_or_excused():
    class Deaf(Primary):
        def serve(self, request: Get | Put):
            self.reply(Value(request.value)) if isinstance(request, Put) else self.broadcast(Update(True))

    @frozen
    class NoReads(System[Deaf | Backup]):
        nodes: int = 1
        atomic = Linearizable(Register)

    @frozen
    class Excused(NoReads):
        get_is_answered = None

    assert [check(model, deadlock=False).holds for model in (NoReads(), Excused())] == [False, True]


@dataclass
class Named:
    name: str = ""


class Derived(Named, Register): ...


class Lazy:
    def apply(self, request):
        if isinstance(request, Put):
            self.value = request.value
        return Value(getattr(self, "value", False))


@pytest.mark.parametrize("cls", [Derived, Lazy])
def test_states_are_equal_only_if_all_their_attributes_are(cls):
    pending = Operation(1, Put(True), frozenset(), frozenset())
    assert Linearizable(cls).holds((pending, Operation(2, Get(), frozenset(), frozenset({Value(True)}))))


def test_each_request_gets_an_id_whatever_the_largest_integer_is():
    few, enough = (check(Tickets(largest_int=n, duplicating=False), engine="python") for n in (0, 2))
    assert (few.states, few.warnings) == (enough.states, enough.warnings)


OneId = RequestId[Annotated[int, Between(0, 0)]]


@dataclass(frozen=True)
class Knock:
    id: OneId


class Echo:
    def apply(self, request: Knock) -> Knock:
        return request


class Porter(BaseNode, replies=Knock):
    knocks: int = 0

    @on_request
    def knock(self, request: Knock):
        if self.knocks < 3:
            self.knocks += 1
            self.reply(request)


@frozen
class Knocks(System[Porter]):
    nodes: int = 1
    atomic = Linearizable(Echo)


def test_a_single_id_becomes_one_for_each_request_and_hides_no_deadlock():
    assert check(Knocks(requests=2)).holds
    result = check(Knocks())
    assert result.refuted == ("deadlock_freedom",)
    assert {each.request.id for each in result.violated[0].trace.steps[-1].state.operations} == {0, 1, 2}


@dataclass(frozen=True)
class Stamped:
    value: bool
    stamp: bool


class Stamper(BaseNode, replies=Stamped):
    value: bool = False
    stamp: bool = False

    @on_request
    def serve(self, request: Get | Put):
        if isinstance(request, Put):
            self.value, self.stamp = request.value, not self.stamp
        self.reply(Stamped(self.value, self.stamp))


def without_stamp(reply: Stamped) -> Value:
    return Value(reply.value)


@frozen
class Stamps(System[Stamper]):
    nodes: int = 1
    atomic = Linearizable(Register, observe=without_stamp)


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_sequential_class_may_predict_part_of_a_reply(engine):
    assert check(Stamps(), engine=engine).holds
    assert check(Stamps(nodes=2), engine=engine).refuted == ("atomic",)


@pytest.mark.parametrize("observe", [lambda reply: reply, "value"])
def test_the_observed_classes_of_reply_must_be_named(observe):
    with pytest.raises(SpecError, match="annotated with classes of reply"):
        Linearizable(Register, observe=observe)


@pytest.mark.parametrize("spec", ["reference-linearizable-store", "reference-timestamp-store"])
def test_a_sequential_class_with_a_dict_is_compiled(spec):
    model = find(spec)(nodes=2, max_in_flight=1, crashes=0)
    native, python = (check(model, engine=engine) for engine in ("native", "python"))
    assert native.holds
    assert native.states.distinct == python.states.distinct


def test_the_record_of_operations_is_not_mutated():
    owners = {mutant.title.partition(".")[0] for mutant in mutants_of(find("reference-retry"))}
    assert owners == {"Client", "Server"}


def test_a_reply_that_the_sequential_class_lacks_is_not_checked():
    """A running node could give such a reply to the wrong client, so it must not rely on the check."""
    assert checks_every_reply(find("reference-quorum-register"))
    assert not checks_every_reply(find("reference-checkpoint-recovery"))  # it also replies `Unknown`
    assert not checks_every_reply(find("reference-raft"))
