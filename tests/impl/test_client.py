"""Which node a cluster client contacts, and when it gives up. Functions play the part of the nodes."""

import os
from collections.abc import Callable
from errno import ECONNREFUSED
from pathlib import Path

import httpx
import pytest
from attrs import evolve

from impl.cluster import settings
from impl.cluster.client import Client, Endpoints, Unanswered
from impl.cluster.creation import make
from impl.cluster.per_process import PerProcess
from impl.services.store.client import StoreClient

NODES = ("n1", "n2", "n3")

Answer = Callable[[str], httpx.Response]
"""The response of the node with a given name."""
ClientFactory = Callable[..., tuple[Client, list[str]]]


@pytest.fixture
def client(tmp_path: Path) -> ClientFactory:
    """A factory that returns a client of three fake nodes, and a list that records the nodes it contacts."""
    folder = tmp_path / "cluster"
    make(folder, NODES, "store")
    settings.write(folder, evolve(settings.read(folder), tls=False))

    def made(answer: Answer, patience_s: float = 0) -> tuple[Client, list[str]]:
        instance, contacted = Client(folder, patience_s), list[str]()
        names = {httpx.URL(url).port: name for name, url in instance.urls.items()}

        def handle(request: httpx.Request) -> httpx.Response:
            contacted.append(names[request.url.port])
            return answer(contacted[-1])

        instance._pool = PerProcess(lambda: httpx.Client(transport=httpx.MockTransport(handle)))
        return instance, contacted

    return made


def only_up(*up: str) -> Answer:
    """Return a responder for which all nodes but those in `up` refuse the connection."""

    def answer(name: str) -> httpx.Response:
        if name not in up:
            raise httpx.ConnectError("refused")
        return httpx.Response(200, json={"role": "follower"})

    return answer


def test_two_of_three_nodes_are_a_majority(client: ClientFactory) -> None:
    caller, contacted = client(only_up("n1", "n3"))
    assert [answer.status_code for answer in caller.majority("/v1/kv")] == [200, 200]
    assert contacted == [*NODES]


def test_one_of_three_nodes_is_no_majority(client: ClientFactory) -> None:
    caller, _ = client(only_up("n2"))
    with pytest.raises(Unanswered, match="1 of 3 nodes run, which is not a majority") as raised:
        caller.majority("/v1/kv")
    assert raised.value.done is False


@pytest.mark.parametrize(
    ("role", "runs", "has_majority"),
    [
        ("follower", "2 of 3 nodes run;", True),
        ("learner", "2 of 3 nodes run, but n2 cannot vote yet, and the others are not a majority", False),
    ],
)
def test_a_learner_does_not_count_towards_the_majority(
    client: ClientFactory, role: str, runs: str, has_majority: bool
) -> None:
    """An interrupted `replace` leaves one under the name of the old node."""

    def answer(name: str) -> httpx.Response:
        return httpx.Response(200, json={"role": role}) if name == "n2" else only_up("n1")(name)

    error = client(answer)[0].unanswered("the request timed out", done=None)
    assert (str(error).startswith(runs), error.has_majority) == (True, has_majority)


def test_a_node_with_a_fault_does_not_count(client: ClientFactory) -> None:
    caller, _ = client(lambda name: httpx.Response(200 if name == "n1" else 503, json={"role": "follower"}))
    with pytest.raises(Unanswered, match="a majority of the nodes must respond"):
        caller.majority("/v1/kv")


def test_the_client_follows_a_redirect_and_remembers_the_leader(client: ClientFactory) -> None:
    def answer(name: str) -> httpx.Response:
        if name == "n3":
            return httpx.Response(200, text=name)
        return httpx.Response(307, headers={"Location": f"{caller.urls['n3']}/v1/kv/a"})

    caller, contacted = client(answer, patience_s=60)
    assert [caller.persist("GET", "/v1/kv/a").text for _ in range(2)] == ["n3", "n3"]
    assert contacted == ["n1", "n3", "n3"]


def test_a_write_that_may_have_taken_effect_is_not_retried(client: ClientFactory) -> None:
    """This applies with `again=False`. A refused connection is still retried, since nothing was sent."""

    def answer(name: str) -> httpx.Response:
        raise httpx.ConnectError("refused") if name == "n1" else httpx.ReadError("cut off")

    caller, _ = client(answer, patience_s=60)
    with pytest.raises(Unanswered, match="cut off") as raised:
        caller.persist("PUT", "/v1/kv/a", again=False, content=b"1")
    assert (caller.tries, raised.value.done) == (2, None)


def test_a_session_is_opened_once_a_full_store_has_room() -> None:
    """Without one, no write would be retried across a failover."""
    openings = [httpx.Response(413), httpx.Response(200, json={"session": 7})]

    def handle(request: httpx.Request) -> httpx.Response:
        if request.url.path == "/v1/sessions":
            return openings.pop(0)
        return httpx.Response(200, text=request.headers.get("Quorate-Session", ""))

    store = StoreClient(Endpoints({"n1": "http://127.0.0.1:1"}, "token", None), 60)
    store._pool = PerProcess(lambda: httpx.Client(transport=httpx.MockTransport(handle)))
    assert [store.delete("key").text for _ in range(3)] == ["", "7:1", "7:2"]


def refuse_first(times: int) -> Answer:
    """Return a responder that refuses the first `times` connections and then answers."""
    left = iter(range(times))

    def answer(name: str) -> httpx.Response:
        if next(left, None) is not None:
            raise httpx.ConnectError(f"[Errno {ECONNREFUSED}] {os.strerror(ECONNREFUSED)}")
        return httpx.Response(200, json={"role": "follower"})

    return answer


@pytest.mark.parametrize("method", ["persist", "majority"])
def test_a_client_does_not_wait_for_nodes_that_are_not_running(client: ClientFactory, method: str) -> None:
    """It gives up long before its timeout."""
    caller, _ = client(refuse_first(10**9), patience_s=10**9)
    with pytest.raises(Unanswered, match="0 of 3 nodes run") as raised:
        caller.persist("PUT", "/v1/kv/a") if method == "persist" else caller.majority("/v1/kv")
    assert raised.value.done is False


def test_a_client_waits_for_local_nodes_that_are_starting(
    client: ClientFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("impl.cluster.client.ABSENT_S", 0)
    monkeypatch.setattr("impl.cluster.local.running", lambda folder, name: 7 if name == "n2" else None)
    caller, contacted = client(refuse_first(20), patience_s=10**9)
    assert caller.persist("GET", "/v1/kv/a").is_success
    assert len(contacted) == 21


def test_a_client_waits_for_an_unreachable_node(
    client: ClientFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After a connection timeout, the client cannot tell whether the node is running."""
    monkeypatch.setattr("impl.cluster.client.ABSENT_S", 0)
    refuses = refuse_first(10**9)

    def answer(name: str) -> httpx.Response:
        if name != "n3":
            return refuses(name)
        if len(contacted) < 20:
            raise httpx.ConnectTimeout("too late")
        return httpx.Response(200)

    caller, contacted = client(answer, patience_s=10**9)
    assert caller.persist("GET", "/v1/kv/a").is_success
