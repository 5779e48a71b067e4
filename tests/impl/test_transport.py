"""Which requests go to a proxy, and how its failures are reported. The proxy is a mock that forwards nothing."""

import os
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import httpx
import pytest

from impl.cluster.client import Client, Endpoints, Unanswered
from impl.cluster.transport import find_proxy


@pytest.fixture(autouse=True)
def clear_proxies(monkeypatch):
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)


class Refuses(BaseHTTPRequestHandler):
    def do_CONNECT(self):
        self.send_error(407)

    def do_POST(self):
        self.send_error(407)

    do_GET = do_POST  # noqa: N815 -- the base class's convention

    def log_message(self, *_):
        pass


@pytest.fixture
def mock():
    with HTTPServer(("127.0.0.1", 0), Refuses) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.mark.parametrize(
    ("host", "is_direct"),
    [
        *(
            (host, True)
            for host in ("127.0.0.1", "127.8.0.1", "[::1]", "localhost", "n1.localhost", "a.near.invalid")
        ),
        *((host, False) for host in ("far.invalid", "localhost.invalid", "192.0.2.1")),
    ],
)
def test_loopback_and_listed_hosts_bypass_the_proxy(host, is_direct, monkeypatch):
    monkeypatch.setenv("ALL_PROXY", "proxy.invalid:1")
    monkeypatch.setenv("NO_PROXY", "near.invalid")
    assert find_proxy(httpx.URL(f"https://{host}:7200")) == (None if is_direct else "http://proxy.invalid:1")


@pytest.mark.parametrize("listed", ["localhost,*", "https://far.invalid", "far.invalid:7200"])
def test_other_forms_of_no_proxy(listed, monkeypatch):
    monkeypatch.setenv("ALL_PROXY", "proxy.invalid:1")
    monkeypatch.setenv("NO_PROXY", listed)
    assert find_proxy(httpx.URL("https://far.invalid:7200")) is None


@pytest.mark.parametrize(("status", "done"), [(404, False), (502, None)])
def test_a_proxys_error_is_no_response(status, done, mock, monkeypatch):
    monkeypatch.setenv("ALL_PROXY", mock)
    monkeypatch.setattr(Refuses, "do_POST", lambda self: self.send_error(status))
    client = Client(Endpoints({"n1": "http://n1.invalid"}, "token", None), 0.05)
    with client, pytest.raises(Unanswered, match=mock) as raised:
        client.persist("POST", "/", again=False)
    assert raised.value.done is done


def test_an_unusable_proxy_does_not_affect_loopback(mock, monkeypatch):
    monkeypatch.setenv("ALL_PROXY", "gopher://proxy.invalid")
    with Client(Endpoints({"n1": f"http://{mock}"}, "token", None)) as client:
        assert client.persist("GET", "/").status_code == 407


@pytest.mark.parametrize(("proxy", "node"), [("http", "https"), ("http", "http"), ("gopher", "https")])
def test_a_failing_proxy_is_named_without_its_password(proxy, node, mock, monkeypatch):
    monkeypatch.setenv("ALL_PROXY", f"{proxy}://ann:secret@{mock}")
    with Client(Endpoints({"n1": f"{node}://n1.invalid"}, "token", None), 0.05) as client:
        with pytest.raises(Unanswered, match=f"the proxy {mock} has failed") as raised:
            client.persist("POST", "/", again=False)
        assert (raised.value.done, "secret" in str(raised.value)) == (False, False)
        assert mock in client.health("n1", "/readyz")
