"""The stream that a node sends to watchers, and how the client resumes it at another node."""

import asyncio
import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import islice
from types import SimpleNamespace
from typing import Any

import httpx
import pytest
from starlette.exceptions import HTTPException
from starlette.requests import Request

from impl.cluster.client import Unanswered
from impl.services.store import watch_route
from impl.services.store.watch_client import Forgotten, Refused, Watching
from impl.services.store.watch_route import Watch
from specs.store import operations as op
from specs.store.tables import Table
from tests.impl.logs import Log


class Node(Log):
    """A single node of the store, without replication."""

    def __init__(self) -> None:
        super().__init__()
        self.current = True
        service: Any = SimpleNamespace(changes=self.changes, watchers=self.watchers, beats=0)
        self.route = Watch(SimpleNamespace(service=service, execute=self.answer, is_current=self.is_current))  # type: ignore[arg-type]

    async def answer(self, operation: op.Operation, session: int, serial: int) -> op.Answer:
        """Return an empty listing with the current revision."""
        return op.Everything(Table(), self.state.revision)

    async def is_current(self, beats: int) -> bool:
        """Return the flag that the test has set."""
        return self.current

    async def watch(self, query: str) -> Any:
        """The response to a request."""
        scope = {"type": "http", "method": "GET", "query_string": query.encode(), "headers": []}
        return await self.route.watch(Request(scope))


async def read_lines(response: Any, count: int) -> list[Any]:
    """The next lines of a response."""
    lines: list[Any] = []
    while len(lines) < count:
        lines += map(json.loads, (await anext(response.body_iterator)).splitlines())
    return lines


def test_a_line_has_all_changes_of_a_revision() -> None:
    """The first line gives the starting revision. A watcher of one key gets no changes to other keys."""
    node = Node()

    async def watch() -> None:
        node.ask(op.Put("a", b"1"))
        late, early = await node.watch("prefix="), await node.watch("key=b&after=0")
        assert await read_lines(late, 1) == [{"revision": 1, "changes": []}]
        writes = op.Write("a", None), op.Write("b", b"\xff", 100), op.Write("c", "ä".encode())
        node.ask(op.Transact((), writes))
        node.ask(op.Put("d", b""), now_ms=100)
        a, b, c = {"key": "a", "deleted": True}, {"key": "b", "base64": "/w=="}, {"key": "c", "value": "ä"}
        gone = {"key": "b", "expired": True}
        assert await read_lines(late, 3) == [
            {"revision": 2, "changes": [a, b, c]},
            {"revision": 3, "changes": [gone]},
            {"revision": 4, "changes": [{"key": "d", "value": ""}]},
        ]
        assert [line["changes"] for line in await read_lines(early, 3)] == [[], [b], [gone]]
        await late.body_iterator.aclose()
        assert len(node.watchers) == 1

    asyncio.run(watch())


def test_the_stream_ends_when_the_node_stops_or_is_partitioned(monkeypatch: pytest.MonkeyPatch) -> None:
    """Until then, the node sends periodic progress lines."""
    monkeypatch.setattr(watch_route, "PROGRESS_S", 0.001)

    async def watch(ends: str) -> None:
        node = Node()
        response = await node.watch("key=a")
        node.ask(op.Put("b", b""))
        assert [line["revision"] for line in await read_lines(response, 3)] == [0, 1, 1]
        if ends == "stops":
            node.watchers.end()
        else:
            node.current = False
        assert [line async for line in response.body_iterator if '"key"' in line] == []
        assert not len(node.watchers)

    for ends in ("stops", "is alone"):
        asyncio.run(watch(ends))


@pytest.mark.parametrize(
    ("query", "reason"),
    [
        ("", "specify either"),
        ("key=a&prefix=b", "specify either"),
        ("key=a&after=x", "whole number"),
        ("key=a&after=8", "has revision 7, and has never had 8"),
        ("key=a&since=8", "no parameter `since`"),
    ],
)
def test_an_invalid_request_is_rejected(query: str, reason: str) -> None:
    """A future revision must come from another store."""
    node = Node()
    for _ in range(7):
        node.ask(op.Put("a", b""))
    with pytest.raises(HTTPException) as refused:
        asyncio.run(node.watch(query))
    assert reason in refused.value.detail


def test_a_watch_from_a_compacted_revision_fails() -> None:
    """The 410 response gives the oldest revision from which a watch is complete."""
    node = Node()
    for _ in range(7):
        node.ask(op.Put("a", b""))
    node.changes.restart(node.state)
    response = asyncio.run(node.watch("key=a&after=6"))
    assert (response.status_code, json.loads(response.body)["revision"]) == (410, 7)
    assert asyncio.run(node.watch("key=a&after=7")).status_code == 200


class Nodes:
    """Fake nodes that return scripted responses in order."""

    node = None
    patience_s = 60.0

    def __init__(self, *answers: httpx.Response | Exception) -> None:
        self.asked: list[str] = []
        self.urls = {"a": "http://a", "b": "http://b"}
        self.reload = lambda: False
        self._answers = [*answers]

    @contextmanager
    def stream(self, url: str, silent_s: float) -> Iterator[httpx.Response]:
        """The next answer."""
        self.asked.append(url.replace("http://", "").replace("/v1/watch?key=k", ""))
        answer = self._answers.pop(0) if self._answers else httpx.ConnectError("nobody")
        if isinstance(answer, Exception):
            raise answer
        yield answer

    def unanswered(self, why: str, *, done: bool | None) -> Unanswered:
        """No node runs."""
        return Unanswered(why, done=done, runs="0 of 2 nodes run")


def lines(*revisions: int, cut: str = "") -> httpx.Response:
    """Build a response with a line for each revision. Odd revisions have no changes."""
    changes = {0: [{"key": "k", "value": ""}], 1: []}
    text = "".join(
        json.dumps({"revision": revision, "changes": changes[revision % 2]}) + "\n" for revision in revisions
    )
    return httpx.Response(200, text=text + cut)


def make_client(nodes: Nodes, after: int | None = None) -> Watching:
    """The client, with these nodes."""
    return Watching(nodes, "k", after=after)  # type: ignore[arg-type]


def test_a_client_resumes_from_its_last_revision() -> None:
    """It fails over to another node, even after a truncated line, and follows a redirect to the leader."""
    leader = httpx.Response(307, headers={"Location": "http://b/v1/watch"})
    nodes = Nodes(
        leader, lines(3, 4, 6, cut='{"revision": 8, "cha'), httpx.ReadTimeout(""), lines(8, 9), lines(10)
    )
    assert [line["revision"] for line in islice(make_client(nodes), 4)] == [4, 6, 8, 10]
    assert nodes.asked == ["a", "b", "a&after=6", "b&after=6", "a&after=9"]


@pytest.fixture
def idle(monkeypatch: pytest.MonkeyPatch) -> Callable[..., httpx.Response]:
    """Like `lines`, but the stream then stays silent for longer than the client's timeout, and breaks."""
    clock = SimpleNamespace(now=0.0, sleep=lambda _: None)
    clock.monotonic = lambda: clock.now
    monkeypatch.setattr("impl.services.store.watch_client.time", clock)

    def chunks(*revisions: int) -> Iterator[bytes]:
        yield lines(*revisions).content
        clock.now += 2 * Nodes.patience_s
        raise httpx.ReadTimeout("")

    return lambda *revisions: httpx.Response(200, content=chunks(*revisions))


def test_an_idle_watch_fails_over(idle: Callable[..., httpx.Response]) -> None:
    nodes = Nodes(idle(1, 2), idle(3), idle(3, 3), idle(3), lines(4))
    assert [line["revision"] for line in islice(make_client(nodes), 2)] == [2, 4]


def test_a_watch_ends_if_all_nodes_are_cut_off(idle: Callable[..., httpx.Response]) -> None:
    """Each of them opens a stream, but reports no progress."""
    nodes = Nodes(idle(1), idle(1), idle(1), lines(2))
    with pytest.raises(Unanswered):
        next(iter(make_client(nodes)))
    assert len(nodes.asked) == 3


def test_a_client_asks_all_nodes_before_it_gives_up() -> None:
    """A node that has been running for longer may still have the changes."""
    gone = [httpx.Response(410, json={"error": "gone", "revision": since}) for since in (9, 7, 8)]
    assert next(iter(make_client(Nodes(gone[0], lines(6)), 5)))["revision"] == 6
    with pytest.raises(Forgotten) as forgotten:
        next(iter(make_client(Nodes(*gone), 5)))
    assert (forgotten.value.after, forgotten.value.since) == (5, 7)


def test_a_client_reports_why_its_watch_ended() -> None:
    """Either the store never had the revision, or no node answers."""
    with pytest.raises(Refused, match="never had"):
        next(iter(make_client(Nodes(httpx.Response(422, json={"error": "has never had 5"})), 5)))
    nodes = Nodes(httpx.Response(503, json={"error": "there is no leader"}))
    nodes.patience_s = 0.1
    with pytest.raises(Unanswered, match="0 of 2 nodes run"):
        next(iter(make_client(nodes, 5)))
