"""Requests that are repeated until they are answered, and have their effect exactly once.

Sources: Andrew Birrell and Bruce Nelson, "Implementing Remote Procedure Calls", TOCS 2(1), 1984, section 3; Alfred
Spector, "Performing Remote Operations Efficiently on a Local Computer Network", CACM 25(4), 1982 (at least, at
most and exactly once); Collin Lee and others, "Implementing Linearizability at Large Scale and Low Latency" (RIFL),
SOSP 2015 (the record of completion is as durable as the effect).

A client cannot tell a lost request from a lost answer, so it repeats the request.  Each call has an id, which all
its repetitions carry.  The server keeps, for each client, the id of the last call that it has carried out, and
the answer.  If a request comes that is not newer, it sends that answer again, and does nothing else.

Guaranteed, each with what it rests on:

- No call has its effect twice.  This rests on the server's record, which is written in one step with the effect,
  and survives a crash; and on ids that are never used twice, which is why a client must keep its last one too.
- A client takes only the answer to its own call, which has had its effect.  This rests on the same.
- Every call of a client that does not crash is answered, and so has its effect exactly once.  This rests on clients
  that do not give up, and on a network that does not lose everything for ever.

Modelling decisions.

- The network loses messages, delays and reorders them.  One that repeats some is like a client that does, long after
  the answer.
- A client makes one call at a time, so that the server needs only the last id.
- A crash of a client ends its call, whose outcome nobody knows.  The server crashes between two requests, as effect
  and record are one step; one that is down for long is one that is slow.
- Calls have true numbers, which only properties look at.  The server looks at ids.
"""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Any

from checker.lang import (
    Bag,
    Between,
    Formula,
    LaneEvent,
    Map,
    MaxCount,
    Model,
    Relaxed,
    Size,
    Sort,
    action,
    all_of,
    always,
    eventually,
    evolve,
    fairness,
    final,
    frozen,
    initial,
    lemma,
    one_of,
    sometimes,
    strongly_fair,
    taken,
    temporal,
    weakly_fair,
)


class Client(Sort, label="c"):
    """Makes one call after the other."""


class Party(Enum):
    """The party that has a lane in traces, besides the clients."""

    SERVER = "server"


Number = Annotated[int, Between(0, "calls")]


@frozen
class Call:
    """What a client asks for, with its true number."""

    client: Client
    number: Number


@frozen
class Request:
    """A client asks for its call to be carried out."""

    call: Call
    id: Number


@frozen
class Answer:
    """The server has carried out a call."""

    call: Call
    id: Number


Message = Request | Answer


@frozen
class Local:
    """A client: the number and the id of its last call, and whether it waits for the answer."""

    number: Number
    id: Number
    waits: bool


@frozen
class State:
    """The clients, the network, the server's record, and what has come of each call."""

    clients: Map[Client, Local]
    sent: frozenset[Message]
    record: Map[Client, Answer | None]  # the last answer to each client
    effects: Annotated[Bag[Call], MaxCount(2)]
    answered: frozenset[Call]
    crashes: Annotated[int, Between(0, "crashes")]


@frozen
class Retry(Model[State]):
    """Clients and a server, and a network that loses messages."""

    client_number: Size[Client] = 1
    calls: Annotated[int, Between(1, 9)] = 2
    crashes: Annotated[int, Between(0, 9), Relaxed(2, "clients and the server crash")] = 2

    @initial
    def begins(self) -> State:
        """Nobody has called."""
        return State(
            clients=Map.fill(self.every(Client), Local(number=0, id=0, waits=False)),
            sent=frozenset(),
            record=Map.fill(self.every(Client), None),
            effects=Bag(),
            answered=frozenset(),
            crashes=0,
        )

    # -- the clients --

    @action
    def client_calls(self, s: State, c: Client) -> State | None:
        """Begin the next call, with the next id."""
        local = s.clients[c]
        if local.waits or local.number == self.calls:
            return None
        return evolve(s, clients=s.clients.set(c, Local(local.number + 1, local.id + 1, waits=True)))

    @action
    def client_sends(self, s: State, c: Client) -> State | None:
        """Send the request of the last call, for the first time or again."""
        local = s.clients[c]
        if local.id == 0:
            return None
        return evolve(s, sent=s.sent | {Request(Call(c, local.number), local.id)})

    def answers(self, s: State) -> frozenset[Answer]:
        """What is on its way to clients."""
        return frozenset(message for message in s.sent if isinstance(message, Answer))

    @action
    def client_receives(self, s: State, answer: Answer = one_of(answers)) -> State:
        """Take an answer; if it is to the last call, that is over."""
        c, rest = answer.call.client, evolve(s, sent=s.sent - {answer})
        local = s.clients[c]
        if not local.waits or answer.id != local.id:
            return rest
        return evolve(
            rest,
            clients=s.clients.set(c, evolve(local, waits=False)),
            answered=s.answered | {Call(c, local.number)},
        )

    @action(when="crashes > 0", fault=True)
    def client_crashes(self, s: State, c: Client) -> State | None:
        """Forget the call, and come back."""
        if s.crashes == self.crashes:
            return None
        return evolve(s, clients=s.clients.set(c, self.client_recovers(s.clients[c])), crashes=s.crashes + 1)

    def client_recovers(self, local: Local) -> Local:
        """A client after a crash: its last id is on disk."""
        return evolve(local, waits=False)

    # -- the server --

    def requests(self, s: State) -> frozenset[Request]:
        """What is on its way to the server."""
        return frozenset(message for message in s.sent if isinstance(message, Request))

    @action
    def server_receives(self, s: State, request: Request = one_of(requests)) -> State:
        """Carry out a call that is new; otherwise give the last answer again."""
        rest, last = evolve(s, sent=s.sent - {request}), s.record[request.call.client]
        if last is None or self.is_new(request, last):
            return self.carried_out(rest, request)
        return evolve(rest, sent=rest.sent | {last})

    def is_new(self, request: Request, last: Answer) -> bool:
        """Whether a request is none that was carried out before."""
        return request.id > last.id

    def carried_out(self, s: State, request: Request) -> State:
        """The effect and the record of it, in one step; and the answer."""
        answer = Answer(request.call, request.id)
        return evolve(
            s,
            effects=s.effects.add(request.call),
            record=s.record.set(request.call.client, answer),
            sent=s.sent | {answer},
        )

    @action(when="crashes > 0", fault=True)
    def server_crashes(self, s: State) -> State | None:
        """The server stops and comes back with what is on its disk."""
        if s.crashes == self.crashes:
            return None
        return evolve(s, record=self.server_recovers(s), crashes=s.crashes + 1)

    def server_recovers(self, s: State) -> Map[Client, Answer | None]:
        """The server's record after a crash: it is on disk, as the effects are."""
        return s.record

    # -- the network --

    @action
    def network_loses(self, s: State, message: Message = one_of(State.sent)) -> State:
        """A message is gone."""
        return evolve(s, sent=s.sent - {message})

    # -- what is guaranteed --

    @always
    def at_most_once(self, s: State) -> bool:
        """No call has its effect twice."""
        return len(s.effects) == s.effects.total()

    @always
    def only_calls_are_carried_out(self, s: State) -> bool:
        """Nothing has an effect that no client has asked for."""
        return all(0 < call.number <= s.clients[call.client].number for call in s.effects)

    @always
    def an_answered_call_was_carried_out(self, s: State) -> bool:
        """A call that a client has an answer to has had its effect."""
        return all(s.effects[call] > 0 for call in s.answered)

    @always
    def answers_are_to_ones_own_call(self, before: State, after: State) -> bool:
        """A client takes only the answer to the call that it waits for."""
        return all(
            before.clients[call.client].waits
            and before.clients[call.client].number == call.number
            and Answer(call, before.clients[call.client].id) in before.sent
            for call in after.answered - before.answered
        )

    @always
    def only_a_crash_ends_a_call_without_answer(self, s: State) -> bool:
        """As many calls as are over were answered, but for one with each crash."""
        over = sum(local.number - int(local.waits) for local in s.clients.values())
        return over <= len(s.answered) + s.crashes

    # -- why it is guaranteed --

    @lemma
    def ids_are_the_true_numbers(self, s: State) -> bool:
        """The id of a client's last call is its number, and a waiting client has called."""
        # So no id is used twice.  It rests on the disk of the client.
        return all(
            local.id == local.number and (local.number > 0 or not local.waits) for local in s.clients.values()
        )

    @lemma
    def messages_are_about_calls_that_were_made(self, s: State) -> bool:
        """A message has the id of its call, and the client has made that call."""
        # The server looks at the id, and the promises are about the call.
        return all(m.id == m.call.number and 0 < m.id <= s.clients[m.call.client].number for m in s.sent)

    @lemma
    def answers_follow_effects(self, s: State) -> bool:
        """An answer that is under way is to a call that has had its effect."""
        # The client that takes it cannot see the effect.
        return all(s.effects[answer.call] > 0 for answer in self.answers(s))

    @lemma
    def the_record_is_of_an_effect(self, s: State) -> bool:
        """The server's record for a client is the answer to a call of that client which has had its effect."""
        # The server sends it again without looking.
        return all(
            last is None or (last.call == Call(c, last.id) and s.effects[last.call] > 0)
            for c, last in s.record.items()
        )

    @lemma
    def no_effect_lies_beyond_the_record(self, s: State) -> bool:
        """The server takes no call for new that has had its effect."""
        # This is why it needs only the last id.  It rests on the disk of the server.
        return all(self.is_covered(call, s.record[call.client]) for call in s.effects)

    def is_covered(self, call: Call, last: Answer | None) -> bool:
        """Whether a record is of this call, or of a later one."""
        return last is not None and call.number <= last.id

    @lemma
    def nobody_waits_for_what_is_answered(self, s: State) -> bool:
        """A call that was answered is over."""
        # So an answer that ends a call is to one that had none.
        return all(
            call.number <= s.clients[call.client].number - int(s.clients[call.client].waits)
            for call in s.answered
        )

    # -- what happens in the end --

    @fairness
    def whoever_can_act_acts(self) -> Formula[State]:
        return all_of(self.clients_go_on(), self.requests_get_through(), self.answers_get_through())

    def clients_go_on(self) -> Formula[State]:
        """Clients call, and repeat what is not answered."""
        return all_of(
            weakly_fair(self.client_calls),
            weakly_fair(taken(self.client_sends, where=lambda s, c: s.clients[c].waits)),
        )

    def requests_get_through(self) -> Formula[State]:
        """If requests that clients wait for are sent again and again, the server receives some."""
        return strongly_fair(
            taken(self.server_receives, where=lambda s, request: self.is_awaited(s, request))
        )

    def answers_get_through(self) -> Formula[State]:
        """If answers that clients wait for are sent again and again, some are received."""
        return strongly_fair(taken(self.client_receives, where=lambda s, answer: self.is_awaited(s, answer)))

    def is_awaited(self, s: State, message: Message) -> bool:
        """Whether a message belongs to a call that its client waits for."""
        local = s.clients[message.call.client]
        return local.waits and local.id == message.id

    @temporal
    def every_call_is_over_in_the_end(self) -> Formula[State]:
        """Every client makes all its calls, and waits for none of them for ever."""
        return eventually(self.all_calls_are_over)

    @final
    def all_calls_are_over(self, s: State) -> bool:
        """No client waits, and none will call any more."""
        return all(local.number == self.calls and not local.waits for local in s.clients.values())

    # -- what can happen --

    @sometimes
    def an_answer_is_lost(self, s: State) -> bool:
        """A call has had its effect, its client still waits, and nothing is under way."""
        return len(s.sent) == 0 and any(
            s.clients[call.client].waits and s.clients[call.client].number == call.number
            for call in s.effects
        )

    @sometimes
    def an_outcome_is_unknown(self, s: State) -> bool:
        """All calls are over, and one has had its effect without an answer."""
        return self.all_calls_are_over(s) and any(call not in s.answered for call in s.effects)

    @sometimes
    def all_calls_are_answered(self, s: State) -> bool:
        """Every client has made its calls, and has the answers."""
        return len(s.answered) == self.client_number * self.calls

    @sometimes
    def a_late_request_arrives(self, s: State) -> bool:
        """A request is under way although a later call of its client has been carried out."""
        return any(
            request.call.client == call.client and request.call.number < call.number
            for request in self.requests(s)
            for call in s.effects
        )

    # -- how traces show it --

    def lanes(self, s: State) -> tuple[Any, ...]:
        return (*s.clients, *Party)

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """Calls with their ids, and how often the server has carried them out."""
        match action:
            case "client_calls":
                c = arguments["c"]
                return c, ("makes call ", after.clients[c].number, ", with id ", after.clients[c].id)
            case "client_sends":
                c = arguments["c"]
                return c, ("sends call ", after.clients[c].number)
            case "server_receives":
                request = arguments["request"]
                often = ("never", "once", "twice")[after.effects[request.call]]
                label = (*self.named(request), "; carried out ", often, " so far")
                return Party.SERVER, label, request.call.client
            case "client_receives":
                answer = arguments["answer"]
                return answer.call.client, ("answer to ", *self.named(answer)), Party.SERVER
            case "network_loses":
                return arguments["message"].call.client, (
                    "a message is lost: ",
                    *self.named(arguments["message"]),
                )
            case _:
                return arguments.get("c", Party.SERVER), "crashes"

    def named(self, message: Message) -> tuple[Any, ...]:
        """The call that a message is about."""
        return ("call ", message.call.number, ", with id ", message.id)


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class RetryWithoutDeduplication(Retry):
    """Broken: the server keeps no record, and carries out a call as often as it comes: at least once.

    Birrell and Nelson 1984, section 3, give each call an id for this reason.
    """

    def is_new(self, request: Request, last: Answer) -> bool:
        return True


@frozen
class RetryVolatileRecord(Retry):
    """Broken: the record of what was carried out is in memory only, and a crash loses it.

    Lee and others 2015: the record of completion must be as durable as the effect.
    """

    def server_recovers(self, s: State) -> Map[Client, Answer | None]:
        return Map.fill(self.every(Client), None)


@frozen
class RetryReusesIds(Retry):
    """Broken: a client counts its ids from the beginning after a crash, and gets the answer of an older call.

    Birrell and Nelson 1984, section 3, add the time of the client's start to its ids, against this.
    """

    def client_recovers(self, local: Local) -> Local:
        return Local(local.number, id=0, waits=False)
