"""The OpenAPI documents of the services, and the requests that are rejected before they reach a node."""

import asyncio
import re
from collections.abc import AsyncIterator
from types import SimpleNamespace
from typing import Any

import httpx
import pytest
from jsonschema import Draft202012Validator
from openapi_spec_validator import OpenAPIV31SpecValidator, validate

from impl.cluster.settings import Timing
from impl.http.requests import MAX_BODY
from impl.monitoring.metrics import NodeMetrics
from impl.services.assembly import NodeConfig
from impl.services.generic.failover import MAX_REGISTERS
from impl.services.registry import SERVICES, assemble

CONFIG = NodeConfig("a", ("a", "b", "c"), {}, Timing(), "secret")


def send_request(service: str, method: str, path: str, host: Any = None, **request: Any) -> httpx.Response:
    """Send a request to a service's HTTP application, with at most a fake node behind it."""
    transport = httpx.ASGITransport(assemble(service, CONFIG).application(host))

    async def ask() -> httpx.Response:
        async with httpx.AsyncClient(transport=transport, base_url="http://a") as client:
            client.headers["Authorization"] = "Bearer secret"
            return await client.request(method, path, **request)

    return asyncio.run(ask())


@pytest.mark.parametrize("service", SERVICES)
def test_each_service_has_a_valid_openapi_document(service: str) -> None:
    document = send_request(service, "GET", "/openapi.json").json()
    validate(document, cls=OpenAPIV31SpecValidator)
    paths = [re.sub(r"\{\w+\}", "{}", path) for path in document["paths"]]
    assert len({*paths}) == len(paths) > 1
    for schema in schemas(document):
        Draft202012Validator.check_schema(schema)


@pytest.mark.parametrize(
    ("method", "path", "headers", "body", "status"),
    [
        ("PUT", "/v1/kv/a", {}, None, 411),
        ("POST", "/v1/counters/a", {}, None, 411),
        ("PUT", "/v1/kv/a", {"Content-Encoding": "gzip"}, b"1", 415),
        ("POST", "/v1/counters/a", {"Content-Type": "application/x-www-form-urlencoded"}, b'{"amount": 1}', 415),
        ("POST", "/v1/counters/a", {"Content-Type": "application/json; charset=utf-8"}, b"1", 422),
        ("POST", "/v1/counters/a", {}, b"1", 422),
        ("PUT", "/v1/kv/a", {}, b"1" * (MAX_BODY + 1), 413),
    ],
)  # fmt: skip
def test_a_body_needs_a_length_and_a_content_type(
    method: str, path: str, headers: dict[str, str], body: bytes | None, status: int
) -> None:
    """The error says what is missing, and the OpenAPI document lists its status."""
    answer = send_request("store", method, path, headers=headers, content=endless() if body is None else body)
    assert (answer.status_code, [*answer.json()]) == (status, ["error"])
    described = send_request("store", "GET", "/openapi.json").json()["paths"]
    assert str(status) in described[path.replace("/a", "/{name}")][method.lower()]["responses"]


def test_a_client_that_hangs_up_is_no_server_error() -> None:
    """The application raises nothing, so the server logs no traceback."""
    events = [{"type": "http.request", "body": b"abc", "more_body": True}, {"type": "http.disconnect"}]
    headers = [(b"authorization", b"Bearer secret"), (b"content-length", b"10")]
    path = {"path": "/v1/kv/a", "raw_path": b"/v1/kv/a", "query_string": b""}
    sent = []

    async def receive() -> Any:
        return events.pop(0)

    async def send(message: Any) -> None:
        sent.append(message)

    app = assemble("store", CONFIG).application(None)
    asyncio.run(app({"type": "http", "method": "PUT", "headers": headers, **path}, receive, send))
    assert sent[0]["status"] == 400


def test_a_request_without_a_valid_token_gets_a_bearer_challenge() -> None:
    for header in ("", "secret", "Basic secret", "Bearer secre", "Bearer"):
        answer = send_request("store", "GET", "/v1/status", headers={"Authorization": header})
        assert (answer.status_code, answer.headers["WWW-Authenticate"]) == (401, "Bearer")
    assert (
        send_request("store", "GET", "/v1/kv/", headers={"Authorization": "bearer  secret"}).status_code
        == 422
    )


@pytest.mark.parametrize(
    ("service", "path"),
    [
        ("store", "/v1/kv"),
        ("store", "/v1/locks/a"),
        ("failover", "/v1/kv/a"),
        ("two-phase-bank", "/v1/balances"),
    ],
)
def test_an_unsupported_method_gets_a_405_with_the_allowed_ones(service: str, path: str) -> None:
    answer = send_request(service, "PATCH", path)
    assert answer.status_code == 405
    methods = {method.strip() for method in answer.headers["Allow"].split(",")}
    described = send_request(service, "GET", "/openapi.json").json()["paths"][path.replace("/a", "/{name}")]
    assert methods - {"HEAD"} == {method.upper() for method in described if method != "parameters"}


@pytest.mark.parametrize("header", ["If-Match", "If-None-Match", "If-Unmodified-Since"])
@pytest.mark.parametrize("service", ["store", "causal-store", "failover"])
def test_an_unsupported_condition_header_is_rejected(service: str, header: str) -> None:
    for method in ("PUT", "DELETE"):
        answer = send_request(service, method, "/v1/kv/a", headers={header: "*"}, content=b"")
        assert (answer.status_code, header in answer.json()["error"]) == (422, True)


def test_the_number_of_registers_is_limited() -> None:
    """Heartbeats have to carry them all. Existing registers stay writable at the limit."""

    class Reached(Exception):
        """Raised when a request reaches the node."""

    def submit(_: Any) -> None:
        raise Reached

    host = SimpleNamespace(
        node=SimpleNamespace(states=dict.fromkeys(map(str, range(MAX_REGISTERS))), timers=()),
        submit=submit,
        halted=False,
        has_room=lambda: True,
        metrics=NodeMetrics(),
    )
    refused = send_request("failover", "PUT", "/v1/kv/another", host, content=b"1")
    assert (refused.status_code, "100 registers already" in refused.json()["error"]) == (413, True)
    assert refused.headers["Quorate-Error"] == "limit-reached"
    with pytest.raises(Reached):
        send_request("failover", "PUT", "/v1/kv/99", host, content=b"1")
    del host.node.states["0"]
    with pytest.raises(Reached):
        send_request("failover", "PUT", "/v1/kv/another", host, content=b"1")


async def endless() -> AsyncIterator[bytes]:
    """Yield a body of unknown length."""
    yield b"1"


def schemas(data: Any) -> list[Any]:
    """Return the top-level schemas in an OpenAPI document."""
    if isinstance(data, list):
        return [schema for item in data for schema in schemas(item)]
    if not isinstance(data, dict):
        return []
    return [
        schema for name, item in data.items() for schema in ([item] if name == "schema" else schemas(item))
    ]


def test_an_unknown_path_has_an_error_code() -> None:
    answer = send_request("store", "GET", "/v1/nothing")
    assert (answer.status_code, answer.headers["Quorate-Error"]) == (404, "unknown-path")
    assert answer.json()["error"].startswith("there is nothing at this path")
