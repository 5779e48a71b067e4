"""A quorum register with several writers and without messages: timestamps order the requests.

Sources: those of `specs.fault_tolerance.quorum_replica`. `quorum-replicas-refinement` maps those replicas to this spec.

The properties give a linearization: sort the requests by timestamp, each write before its reads, and those in the
order of their invocation.

Modelling decisions.

- The state has the timestamp that each replica held when a request began. A report to that request is no lower.
- A timestamp is one number. Timestamp 0 belongs to the initial value, None.
- The state is durable, and no request has to finish. That covers crashes and lost messages.
"""

from typing import Annotated

from quorate import (
    Between,
    Map,
    Model,
    Provided,
    Size,
    action,
    always,
    evolve,
    frozen,
    initial,
    lemma,
    sometimes,
    tolerates,
)

from specs.consistency.requests import Data, Number, Replica

Timestamp = Annotated[int, Between(0, "max_timestamp")]


@frozen
class Request:
    """A write of a value, or a read."""

    id: Number
    writes: Data | None


@frozen
class Choice:
    """The outcome of a request's first phase."""

    id: Number
    timestamp: Timestamp
    value: Data | None


@frozen
class Register:
    """The timestamp of each replica's copy, and the progress of each request."""

    held: Map[Replica, Timestamp]
    requests: frozenset[Request]
    held_at_start: Map[Number, Map[Replica, Timestamp]]
    returned_at_start: Map[Number, frozenset[Choice]]
    choices: frozenset[Choice]
    returned: frozenset[Choice]


@tolerates(max_id=3)
@frozen
class AbstractRegister(Model[Register]):
    """A quorum register with several writers and without messages is linearizable."""

    replicas: Size[Replica] = 3
    values: Size[Data] = 1
    read_quorum: Annotated[int, Between(1, 9), Provided("read_quorum <= replicas")] = 2
    write_quorum: Annotated[
        int, Between(1, 9), Provided("write_quorum <= replicas and read_quorum + write_quorum > replicas")
    ] = 2
    max_id: Annotated[int, Between(1, 9)] = 2
    max_timestamp: Annotated[int, Between(1, 99)] = 2

    @initial
    def start(self) -> Register:
        return Register(
            held=Map.fill(self.every(Replica), 0),
            requests=frozenset(),
            held_at_start=Map.fill(self.every(Number), Map.fill(self.every(Replica), 0)),
            returned_at_start=Map.fill(self.every(Number), frozenset()),
            choices=frozenset(),
            returned=frozenset(),
        )

    def invoke(self, s: Register, request: Request) -> Register:
        """Begin a request if its id is new. With a read quorum of one, its first phase ends in the same step."""
        if any(other.id == request.id for other in s.requests):
            return s
        return evolve(
            s,
            requests=s.requests | {request},
            held_at_start=s.held_at_start.set(request.id, s.held),
            returned_at_start=s.returned_at_start.set(request.id, s.returned),
        )

    def is_write(self, s: Register, choice: Choice) -> bool:
        return choice.value is not None and Request(choice.id, choice.value) in s.requests

    def is_written(self, s: Register, choice: Choice) -> bool:
        """True if a write has chosen this timestamp and value."""
        return any(
            self.is_write(s, other) and other.timestamp == choice.timestamp and other.value == choice.value
            for other in s.choices
        )

    def may_choose(self, s: Register, request: Request, timestamp: int) -> bool:
        """True if the request is in its first phase, and a read quorum had no later timestamp when it began."""
        return (
            request in s.requests
            and not any(choice.id == request.id for choice in s.choices)
            and self.is_read_quorum(
                frozenset(r for r in s.held if s.held_at_start[request.id][r] <= timestamp)
            )
        )

    def is_read_quorum(self, replicas: frozenset[Replica]) -> bool:
        return len(replicas) >= self.read_quorum

    def is_stored(self, held: Map[Replica, Timestamp], choice: Choice) -> bool:
        """True if a write quorum has this timestamp or a later one."""
        return len(frozenset(r for r in held if held[r] >= choice.timestamp)) >= self.write_quorum

    def store(self, s: Register, r: Replica, choice: Choice) -> Register:
        return evolve(s, held=s.held.set(r, max(s.held[r], choice.timestamp)))

    @action
    def client_invokes(self, s: Register, request: Request) -> Register:
        return self.invoke(s, request)

    @action
    def write_chooses(self, s: Register, r: Replica, choice: Choice) -> Register | None:
        """A write takes an unused timestamp, and its coordinator stores the copy."""
        if (
            choice.value is None
            or choice.timestamp == 0
            or any(c.timestamp == choice.timestamp for c in s.choices)
        ):
            return None
        request = Request(choice.id, choice.value)
        s = self.invoke(s, request)
        if not self.may_choose(s, request, choice.timestamp):
            return None
        return self.store(evolve(s, choices=s.choices | {choice}), r, choice)

    @action
    def read_chooses(self, s: Register, r: Replica, choice: Choice) -> Register | None:
        """A read takes the copy of a write, and its coordinator stores it."""
        request = Request(choice.id, None)
        s = self.invoke(s, request)
        if not self.is_written(s, choice) or not self.may_choose(s, request, choice.timestamp):
            return None
        return self.store(evolve(s, choices=s.choices | {choice}), r, choice)

    @action
    def read_finds_nothing(self, s: Register, number: Number) -> Register | None:
        """A read returns the initial value, which needs no second phase."""
        request, choice = Request(number, None), Choice(number, 0, None)
        s = self.invoke(s, request)
        if not self.may_choose(s, request, 0):
            return None
        return evolve(s, choices=s.choices | {choice}, returned=s.returned | {choice})

    @action
    def replica_stores(self, s: Register, r: Replica, choice: Choice) -> Register | None:
        return self.store(s, r, choice) if choice in s.choices else None

    @action
    def request_returns(self, s: Register, choice: Choice) -> Register | None:
        if choice not in s.choices or not self.may_return(s, choice):
            return None
        return evolve(s, returned=s.returned | {choice})

    def may_return(self, s: Register, choice: Choice) -> bool:
        return self.is_stored(s.held, choice)

    # -- properties --

    @always
    def timestamps_respect_real_time(self, s: Register) -> bool:
        """A request that begins after another has returned has no earlier timestamp, and a write has a later one."""
        return all(
            first.timestamp < second.timestamp
            or (first.timestamp == second.timestamp and not self.is_write(s, second))
            for second in s.choices
            for first in s.returned_at_start[second.id]
        )

    @always
    def writes_have_unique_timestamps(self, s: Register) -> bool:
        return all(
            a.timestamp > 0 and (a == b or a.timestamp != b.timestamp)
            for a in s.choices
            for b in s.choices
            if self.is_write(s, a) and self.is_write(s, b)
        )

    @always
    def reads_return_the_write_of_their_timestamp(self, s: Register) -> bool:
        return all(self.is_written(s, c) or (c.timestamp == 0 and c.value is None) for c in s.choices)

    @always
    def linearization_points_are_unique(self, s: Register) -> bool:
        """A request takes one timestamp and value, and returns no other."""
        return s.returned <= s.choices and all(a == b for a in s.choices for b in s.choices if a.id == b.id)

    @sometimes
    def a_read_returns_a_write(self, s: Register) -> bool:
        return any(choice.value is not None and not self.is_write(s, choice) for choice in s.returned)

    # -- lemmas --

    @lemma
    def choices_belong_to_requests(self, s: Register) -> bool:
        """An id has one request, which began before its choice."""
        return all(a == b for a in s.requests for b in s.requests if a.id == b.id) and all(
            Request(choice.id, None) in s.requests or self.is_write(s, choice) for choice in s.choices
        )

    @lemma
    def returned_copies_are_stored(self, s: Register) -> bool:
        """A write quorum has the timestamp of each request that has returned."""
        return all(c in s.choices and (c.timestamp == 0 or self.is_stored(s.held, c)) for c in s.returned)

    @lemma
    def returned_copies_were_stored_at_start(self, s: Register) -> bool:
        """The same held when each request began, so its read quorum meets that write quorum."""
        return all(
            c in s.choices and (c.timestamp == 0 or self.is_stored(s.held_at_start[number], c))
            for number in s.returned_at_start
            for c in s.returned_at_start[number]
        )


# -- broken variants ------------------------------------------------------------------------------


@frozen
class AbstractRegisterReadsOne(AbstractRegister):
    """Broken: the first phase asks one replica, which need not be in the last write quorum."""

    def is_read_quorum(self, replicas: frozenset[Replica]) -> bool:
        return len(replicas) > 0


@frozen
class AbstractRegisterNoWriteBack(AbstractRegister):
    """Broken: a read returns before a write quorum has its copy, so a later request may get an earlier timestamp."""

    max_id: Annotated[int, Between(1, 9)] = 3

    def may_return(self, s: Register, choice: Choice) -> bool:
        return not self.is_write(s, choice) or super().may_return(s, choice)
