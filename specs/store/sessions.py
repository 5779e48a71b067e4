"""The sessions of the store: a request takes effect once, however often and however late it arrives.

The model calls `specs.store.machine`, the code that a running store executes. Its properties compare the counter
with the answers that clients get, and never read the store's record of a session.

Modelling decisions. Any request of any session may arrive at any time, which covers retries, duplicates and
reordering. A serial number may also be reused for another operation. The limits are so small that sessions are
evicted, the counter overflows and the store fills up.
"""

from enum import Enum

from quorate import Model, action, always, evolve, final, frozen, initial, one_of, sometimes

from specs.store import machine
from specs.store import operations as op
from specs.store.machine import Machine, Outcome
from specs.store.world import Answer, Image, Transacted, answer_to_image, load, measure, to_image


class Name(Enum):
    """An operation that clients send. Its value serves as its digest."""

    ADD = "a"
    READ_AND_WRITE = "b"


OPERATIONS: dict[Name, op.Operation] = {
    Name.ADD: op.Add("a", 1),
    Name.READ_AND_WRITE: op.Transact((), (op.Write("b", b"x"),), ("b",)),  # its cached answer takes room
}
MAX_SIZE = 2 * machine.RECORD_BYTES + 2 * (machine.OVERHEAD + 1) + 1
"""Room for two sessions, the counter and the key, but not for a cached value as well."""
LIMITS = {"max_size": MAX_SIZE, "max_sessions": 2, "max_count": 2}


@frozen
class Reply:
    """A request and its answer."""

    session: int
    serial: int
    operation: Name
    answer: Answer


@frozen
class State:
    """The store, and what clients know from its answers."""

    store: Image = Image()
    reply: Reply | None = None  # not yet recorded in `executed`
    opened: tuple[int, ...] = ()
    executed: frozenset[Reply] = frozenset()  # the replies that report the result of an operation


@frozen
class StoreSessions(Model[State]):
    """A request in a session of the store takes effect exactly once, despite retries and reordering."""

    sessions: int = 3
    serials: int = 2
    requests: int = 2

    def rules(self) -> Machine:
        return Machine(**LIMITS)

    @initial
    def start(self) -> State:
        return State()

    @action
    def client_opens(self, s: State) -> State | None:
        if s.reply is not None or len(s.opened) == self.sessions:
            return None
        store, answer = self.rules().apply(load(s.store), op.Request(op.Open(), 0))
        assert isinstance(answer, op.Opened), "there is always room for a session"
        return evolve(s, store=to_image(store), opened=(*s.opened, answer.session))

    def used_sessions(self, s: State) -> tuple[int, ...]:
        return s.opened[:2]  # later ones are opened only to evict these

    def serial_numbers(self, s: State) -> range:
        return range(1, self.serials + 1)

    @action
    def request_arrives(
        self,
        s: State,
        operation: Name,
        session: int = one_of(used_sessions),
        serial: int = one_of(serial_numbers),
    ) -> State | None:
        if s.reply is not None:
            return None
        request = op.Request(OPERATIONS[operation], 0, session, serial, digest=operation.value.encode())
        store, answer = self.rules().apply(load(s.store), request)
        reply = Reply(session, serial, operation, answer_to_image(answer))
        return evolve(s, store=to_image(store), reply=reply)

    @action
    def client_records(self, s: State) -> State | None:
        if s.reply is None or self.is_done(s):
            return None
        return evolve(s, reply=None, executed=self.executed_after(s))

    def executed_after(self, s: State) -> frozenset[Reply]:
        if s.reply is None or isinstance(s.reply.answer, op.Expired | op.Passed | op.Mistaken):
            return s.executed
        return s.executed | {s.reply}

    @final
    def is_done(self, s: State) -> bool:
        return len(self.executed_after(s)) > self.requests

    # -- properties --

    @always
    def exactly_once(self, s: State) -> bool:
        """The counter equals the number of distinct requests whose addition was acknowledged."""
        added = {(r.session, r.serial) for r in self.executed_after(s) if isinstance(r.answer, op.Count)}
        return sum(value for _, value in s.store.counters) == len(added)

    @always
    def retries_get_the_same_answer(self, s: State) -> bool:
        """A serial number of a session stands for one operation and one answer."""
        executed = self.executed_after(s)
        return len({(r.session, r.serial) for r in executed}) == len(executed)

    @always
    def refusals_are_justified(self, s: State) -> bool:
        """A request is refused only after a later one, for a reused serial number, or after an eviction."""
        if s.reply is None:
            return True
        reply = s.reply
        earlier = [r for r in s.executed if r.session == reply.session]
        match reply.answer:
            case op.Passed(latest):
                return reply.serial < latest and any(r.serial == latest for r in earlier)
            case op.Mistaken():
                return any(r.serial == reply.serial and r.operation != reply.operation for r in earlier)
            case op.Expired():
                return len(s.opened) > LIMITS["max_sessions"]
        return all(r.serial <= reply.serial for r in earlier)

    @always
    def session_ids_are_unique(self, s: State) -> bool:
        """No two clients get the same session."""
        return len(set(s.opened)) == len(s.opened)

    @always
    def size_is_accurate(self, s: State) -> bool:
        """The store's running total equals the size of its contents, and is within the limit."""
        return s.store.size == measure(s.store) <= MAX_SIZE

    @sometimes
    def a_retry_is_answered(self, s: State) -> bool:
        return s.reply in s.executed

    @sometimes
    def a_request_is_overtaken(self, s: State) -> bool:
        return s.reply is not None and isinstance(s.reply.answer, op.Passed)

    @sometimes
    def a_serial_number_is_reused(self, s: State) -> bool:
        return s.reply is not None and isinstance(s.reply.answer, op.Mistaken)

    @sometimes
    def a_session_is_evicted(self, s: State) -> bool:
        return s.reply is not None and isinstance(s.reply.answer, op.Expired)

    @sometimes
    def the_counter_overflows(self, s: State) -> bool:
        return s.reply is not None and isinstance(s.reply.answer, op.TooLarge)

    @sometimes
    def a_value_is_cached(self, s: State) -> bool:
        return any(isinstance(r.answer, Transacted) and r.answer.found != (None,) for r in s.executed)

    @sometimes
    def the_store_is_full(self, s: State) -> bool:
        return s.reply is not None and isinstance(s.reply.answer, op.Full)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class RunningUnknown(Machine):
    """Treats an unknown session as none."""

    def apply(self, state: machine.State, request: op.Request) -> Outcome:
        is_known = request.session in state.sessions
        return super().apply(state, request if is_known else evolve(request, session=0))


@frozen
class StoreSessionsRunsAfterEviction(StoreSessions):
    """Broken: a request of an evicted session is executed as if it had none."""

    def rules(self) -> Machine:
        return RunningUnknown(**LIMITS)


@frozen
class IgnoringDigests(Machine):
    """Does not compare the operation of a retry."""

    def apply(self, state: machine.State, request: op.Request) -> Outcome:
        return super().apply(state, evolve(request, digest=b""))


@frozen
class StoreSessionsTrustsSerials(StoreSessions):
    """Broken: a request with the last serial number gets the cached answer, whatever its operation."""

    def rules(self) -> Machine:
        return IgnoringDigests(**LIMITS)


@frozen
class ForgettingSerials(Machine):
    """Recognises only the last serial number."""

    def apply(self, state: machine.State, request: op.Request) -> Outcome:
        session = state.sessions[request.session]
        if session is not None and session.serial != request.serial:
            state = evolve(state, sessions=state.sessions.set(request.session, evolve(session, serial=0)))
        return super().apply(state, request)


@frozen
class StoreSessionsRunsLateRequests(StoreSessions):
    """Broken: any serial number but the last one counts as new, even a lower one."""

    def rules(self) -> Machine:
        return ForgettingSerials(**LIMITS)
