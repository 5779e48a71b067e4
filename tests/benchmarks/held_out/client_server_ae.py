"""A server answers requests. Each response that a client receives matches one of its requests.

Written anew; the benchmark is `client_server_ae` in the DuoAI suite (Yao et al., OSDI 2022).
"""

from quorate import Model, Shared, Size, Sort, action, always, each, frozen, initial, sometimes


class Client(Sort):
    """The identity of a client."""


class Request(Sort):
    """The content of a request."""


class Response(Sort):
    """The content of a response."""


class State(Shared):
    matches: set[tuple[Request, Response]] = set()  # arbitrary, and never changes
    requested: dict[Client, set[Request]] = each(set())
    responses: set[tuple[Client, Response]] = set()
    received: dict[Client, set[Response]] = each(set())


@frozen
class ClientServer(Model[State]):
    clients: Size[Client] = 2
    requests: Size[Request] = 2
    responses: Size[Response] = 1

    @initial
    def setup(self, s: State, matches: frozenset[tuple[Request, Response]]) -> None:
        s.matches = set(matches)

    @action
    def client_requests(self, s: State, client: Client, request: Request) -> None:
        s.requested[client].add(request)

    @action
    def server_responds(self, s: State, client: Client, request: Request, response: Response) -> None:
        if request in s.requested[client] and (request, response) in s.matches:
            s.responses.add((client, response))

    @action
    def client_receives(self, s: State, client: Client, response: Response) -> None:
        if (client, response) in s.responses:
            s.received[client].add(response)

    @always
    def responses_match_requests(self, s: State) -> bool:
        return all(
            any((request, response) in s.matches for request in s.requested[client])
            for client in s.received
            for response in s.received[client]
        )

    @sometimes
    def every_client_is_answered(self, s: State) -> bool:
        return all(len(responses) > 0 for responses in s.received.values())
