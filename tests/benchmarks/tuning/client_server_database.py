"""A server answers requests from a database. It tags each query, to route the result to the right client.

Messages stay in their sets, so they can be duplicated and reordered.

Written anew; the benchmark is `client_server_db_ae` in the suites of DuoAI (Yao et al., OSDI 2022)
and endive (Schultz et al., FMCAD 2022).
"""

from quorate import Model, Shared, Size, Sort, action, always, each, frozen, initial, sometimes


class Client(Sort):
    """The identity of a client."""


class Key(Sort):
    """What a client requests."""


class Value(Sort):
    """What the database returns."""


class Tag(Sort):
    """The correlation id of a query."""


class State(Shared):
    rows: set[tuple[Key, Value]] = set()
    requests: dict[Client, set[Key]] = each(set())
    caller: dict[Tag, Client] = {}
    queries: set[tuple[Tag, Key]] = set()
    results: set[tuple[Tag, Value]] = set()
    replies: set[tuple[Client, Value]] = set()
    received: dict[Client, set[Value]] = each(set())


@frozen
class ClientServerDatabase(Model[State]):
    clients: Size[Client] = 2
    keys: Size[Key] = 2
    values: Size[Value] = 2
    tags: Size[Tag] = 2

    @initial
    def setup(self, s: State, rows: frozenset[tuple[Key, Value]]) -> None:
        s.rows = set(rows)

    @action
    def client_requests(self, s: State, client: Client, key: Key) -> None:
        s.requests[client].add(key)

    @action
    def server_queries(self, s: State, client: Client, key: Key, tag: Tag) -> None:
        if key in s.requests[client] and tag not in s.caller:
            s.caller[tag] = client
            s.queries.add((tag, key))

    @action
    def database_answers(self, s: State, tag: Tag, key: Key, value: Value) -> None:
        if (tag, key) in s.queries and (key, value) in s.rows:
            s.results.add((tag, value))

    @action
    def server_replies(self, s: State, tag: Tag, value: Value) -> None:
        if (tag, value) in s.results and tag in s.caller:
            s.replies.add((s.caller[tag], value))

    @action
    def client_receives(self, s: State, client: Client, value: Value) -> None:
        if (client, value) in s.replies:
            s.received[client].add(value)

    @always
    def replies_match_requests(self, s: State) -> bool:
        return all(
            any((key, value) in s.rows for key in s.requests[client])
            for client in s.received
            for value in s.received[client]
        )

    @sometimes
    def reply_arrives(self, s: State) -> bool:
        return any(len(values) > 0 for values in s.received.values())
