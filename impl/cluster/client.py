"""An HTTP client for a cluster. It contacts any node, follows redirects and fails over to other nodes."""

import os
import ssl
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from errno import ECONNREFUSED
from functools import partial
from pathlib import Path
from typing import Any, Self

import httpx
from attrs import field, frozen

from checker.lang.errors import CallError
from impl.cluster import files, local, settings
from impl.cluster.node_config import build_node_config
from impl.cluster.per_process import PerProcess
from impl.cluster.transport import ProxyFailure, Transport
from impl.http.error_codes import HEADER, ErrorCode
from impl.http.names import STAY_HEADER
from impl.services.registry import NODE_BOUND, ON_ZAB

ABSENT_S = 1.0
"""Seconds for which all nodes must refuse connections before a client concludes that the cluster is down."""
SILENT = "does not answer"
"""The role reported for an unreachable node."""
LEARNER = "learner"
"""The role of a node that has joined but does not vote yet."""


class Unanswered(Exception):
    """A request got no response. `done` is False if it had no effect, and None if the outcome is unknown.

    `runs` describes how many nodes are reachable. `has_majority` is True if they include a majority of the voters.
    """

    def __init__(
        self, why: str, *, done: bool | None = None, runs: str = "", has_majority: bool = False
    ) -> None:
        if why.removeprefix("last error: ") in runs:
            super().__init__(runs)
        else:
            super().__init__(f"{runs}; {why}" if runs else why)
        self.done = done
        self.runs = runs
        self.has_majority = has_majority


@frozen
class Endpoints:
    """How to reach a cluster: the URLs of its nodes by name, the client token, and the TLS context if there is one."""

    urls: Mapping[str, str]
    token: str = field(repr=False)
    tls: ssl.SSLContext | None
    service: str = "store"
    identity: str = ""


class Client:
    """A client for the cluster in a folder, or at fixed endpoints. Threads and forked processes can share it.

    It retries for `patience_s` seconds, or until it is clear that no node is running. When a node is
    unreachable, it reloads the node list and the CA from the folder.
    """

    def __init__(self, folder: Path | Endpoints, patience_s: float = 10, node: str | None = None) -> None:
        """With `node`, the client contacts only that node. If the service requires a client to stay on one
        node, the default is the first.
        """
        endpoints = folder if isinstance(folder, Endpoints) else read_endpoints(folder)
        self.patience_s = patience_s
        self.node = node
        if node is None and endpoints.service in NODE_BOUND:
            self.node = next(iter(endpoints.urls))
        self.service = endpoints.service
        self._folder = None if isinstance(folder, Endpoints) else folder
        # Fixed endpoints may name only some of the nodes.
        self._votes = self._folder is not None and self.service in {"store", "failover", "paxos", *ON_ZAB}
        self._cleanup: PerProcess[ExitStack] = PerProcess(ExitStack)
        self._lock = PerProcess(threading.Lock)  # guards changes to the list of nodes
        self._thread = threading.local()
        self._stamps = self._current_stamps()
        self._configure(endpoints)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the connections of the calling process."""
        self._cleanup.get().close()

    @property
    def tries(self) -> int:
        """The number of attempts that the calling thread's last request took."""
        return getattr(self._thread, "tries", 0)

    @property
    def _http(self) -> httpx.Client:
        return self._pool.get()

    def reload(self) -> bool:
        """Reload the nodes, the CA and the token from the folder, provided that it still holds the same cluster.

        Returns True if the files have changed.
        """
        stamps = self._current_stamps()
        if self._folder is None or stamps == self._stamps:
            return False
        self._stamps = stamps
        with suppress(CallError, OSError):  # a file is still being copied; retry when it changes again
            endpoints = read_endpoints(self._folder)
            # A different cluster has different revisions, and may have given this session id to another
            # client.
            if self._cluster and endpoints.identity == self._cluster and self.node in {None, *endpoints.urls}:
                self._configure(endpoints)
        return True

    def _current_stamps(self) -> list[tuple[int, ...]]:
        """Return the version stamps of the files that may change while a client is running."""
        if self._folder is None:
            return []
        return [files.stamp(self._folder / name) for name in (settings.FILE, files.AUTHORITY, files.TOKEN)]

    def _describe_file(self, name: str, argument: str) -> str:
        """Name a credential in a message: its file, or the argument that supplied it."""
        return f"{argument}=" if self._folder is None else str(self._folder / name)

    def _configure(self, endpoints: Endpoints) -> None:
        """Switch to these endpoints. Existing connections stay open, since a response may still be streaming."""
        check_token = partial(_check_authorised, self._describe_file(files.TOKEN, "token"))

        def new_pool() -> httpx.Client:
            return httpx.Client(
                transport=Transport(endpoints.tls or False),
                trust_env=False,
                headers={"Authorization": f"Bearer {endpoints.token}"},
                timeout=6,
                event_hooks={"response": [check_token]},
            )

        self._new_pool, self._token = new_pool, endpoints.token
        cleanup = self._cleanup
        self._pool = PerProcess(lambda: cleanup.get().enter_context(new_pool()))
        with self._lock.get():
            self.urls, self._cluster = dict(endpoints.urls), endpoints.identity
            # Threads read this list without the lock, so it is replaced and never changed in place.
            self._order = [*self.urls.values()] if self.node is None else [self.urls[self.node]]

    def has_same_cluster(self, other: Client) -> bool:
        """True if two clients belong to one cluster. A client at fixed endpoints knows only its token."""
        if self._cluster and other._cluster:
            return self._cluster == other._cluster
        return self._token == other._token

    def status(self, name: str) -> dict[str, Any]:
        """Return a node's status. It includes `why` if its certificate is rejected, or `proxy` if a proxy fails."""
        return self._fetch_status(self.urls[name])

    def _fetch_status(self, url: str) -> dict[str, Any]:
        response, failure = self._probe(f"{url}/v1/status")
        # A node that is about to stop responds with an error.
        return response.json() if response and response.is_success else {"role": SILENT, **failure}

    def health(self, name: str, path: str) -> str:
        """Run a health check on a node. Returns `ok` or a description of the problem."""
        response, failure = self._probe(f"{self.urls[name]}{path}")
        return response.text.strip() if response else next(iter(failure.values()), SILENT)

    def _probe(self, url: str) -> tuple[httpx.Response | None, dict[str, str]]:
        """Send one GET. Returns the response, or else None and the `why` or `proxy` that `status` reports."""
        try:
            return self._http.get(url, timeout=2), {}
        except httpx.TransportError as error:
            if tls_error := certificate_error(error):
                return None, {"why": tls_error}
            return None, {"proxy": str(error)} if isinstance(error, ProxyFailure) else {}

    def persist(
        self,
        method: str,
        path: str,
        *,
        again: bool = True,
        stream: bool = False,
        is_refusal: Callable[[httpx.Response], bool] = lambda response: False,
        **request: Any,
    ) -> httpx.Response:
        """Send a request to each node in turn until one answers. The next request starts with that node.

        With `again=False`, a request that may have taken effect is not retried. With `stream`, the caller must read and
        close a successful response. `is_refusal` recognises further responses after which another node should be tried.

        Raises:
            Unanswered: if no node has answered in time, or if the outcome is unknown.
        """
        deadline, why, maybe_done = time.monotonic() + self.patience_s, "nothing", False
        refused: dict[str, float] = {}
        self._thread.tries = 0
        while time.monotonic() < deadline and (again or not maybe_done) and not self._all_down(refused):
            first = self._order[0]
            self._thread.tries += 1
            try:
                response = self._http.send(
                    self._http.build_request(method, first + path, **request), stream=stream
                )
                if not response.is_success:
                    response.read()
            except httpx.TransportError as error:
                why = "connection refused" if note_refusal(refused, first, error) else str(error)
                if not isinstance(error, httpx.ConnectError | httpx.ConnectTimeout):
                    maybe_done = True
                if self.reload():
                    refused.clear()
            else:
                refused.clear()
                if response.status_code not in {307, 503} and not is_refusal(response):
                    if response.status_code < 500:
                        if STAY_HEADER in response.headers:  # fixed endpoints do not tell the service
                            self._stay_at(first)
                        return response
                    maybe_done = True
                if response.status_code == 307:
                    why = self._follow_redirect(response)
                elif response.status_code == 504:
                    why = "the request timed out"
                else:
                    why = error_message(response)
                if response.status_code == 307 and len(self._order) == 1:
                    raise Unanswered(
                        f"this node is not the leader: {why}", done=None if maybe_done else False
                    )
            self._move_last(first)
            time.sleep(0.02)
        had_no_effect = method == "GET" or not maybe_done  # a read has no effect
        if not self.node:
            why = f"last error: {why}"
        raise self.unanswered(why, done=False if had_no_effect else None)

    def _move_last(self, url: str) -> None:
        """Try a node last from now on, unless a redirect or another thread has already chosen the next one."""
        with self._lock.get():
            if self._order[0] == url:
                self._order = [*self._order[1:], url]

    def _stay_at(self, url: str) -> None:
        """Send all further requests to one node."""
        with self._lock.get():
            if self.node is None:
                self.node, self._order = self._name_of(url), [url]

    @contextmanager
    def stream(self, url: str, silent_s: float) -> Iterator[httpx.Response]:
        """Open a streaming response that times out after `silent_s` seconds without data.

        It has its own connection, so that `close` never closes a socket on which another thread is waiting.
        """
        timeout = httpx.Timeout(6, read=silent_s)
        with self._new_pool() as http, http.stream("GET", url, timeout=timeout) as response:
            yield response

    def majority(self, path: str) -> list[httpx.Response]:
        """Send a GET request that each node answers locally, and return the responses of at least a majority.

        Raises:
            Unanswered: if fewer nodes have answered in time.
        """
        deadline = time.monotonic() + self.patience_s
        responses: dict[str, httpx.Response] = {}
        refused: dict[str, float] = {}
        while True:
            for name, url in self.urls.items():
                try:
                    response = self._http.get(url + path)
                except httpx.TransportError as error:
                    note_refusal(refused, url, error)
                    continue
                refused.clear()
                if response.status_code < 500:
                    responses[name] = response
            if 2 * len(responses) > len(self.urls):
                break
            if time.monotonic() > deadline or self._all_down(refused):
                raise self.unanswered("a majority of the nodes must respond", done=False)
            time.sleep(0.05)
            if self.reload():
                refused.clear()
        return [*responses.values()]

    def _all_down(self, refused: Mapping[str, float]) -> bool:
        """True if the cluster is evidently down.

        All nodes must have refused connections for `ABSENT_S`. No node process may be running on this machine
        either, since it could be about to listen. Only the cluster's folder can tell.
        """
        return (
            len(refused) == len(self._order)
            and time.monotonic() > max(refused.values()) + ABSENT_S
            and self._folder is not None
            and all(local.running(self._folder, name) is None for name in self.urls)
        )

    def _follow_redirect(self, answer: httpx.Response) -> str:
        """Make the target of a redirect the next node to try, and return a hint such as "try n2".

        A target that is not in `cluster.toml` may have joined later, so it is added, unless the client is
        pinned to one node.
        """
        target = httpx.URL(answer.headers["Location"])
        leader = target.netloc
        with self._lock.get():
            urls = self._order
            if self.node is None and all(httpx.URL(url).netloc != leader for url in urls):
                urls = [*urls, f"{target.scheme}://{leader.decode()}"]
            self._order = sorted(urls, key=lambda url: httpx.URL(url).netloc != leader)
        return f"try {self._name_of(str(target))}"

    def _name_of(self, url: str) -> str:
        """Return the name of the node at a URL, or its address if the name is unknown."""
        address = httpx.URL(url).netloc
        names = (name for name, known in self.urls.items() if httpx.URL(known).netloc == address)
        return next(names, address.decode())

    def unanswered(self, why: str, *, done: bool | None) -> Unanswered:
        """Build the error for a failed request, with the nodes that are reachable now."""
        statuses = self._poll_nodes()
        has_majority = not self.node and _has_majority(statuses)
        return Unanswered(why, done=done, runs=self._describe(statuses), has_majority=has_majority)

    def _poll_nodes(self) -> dict[str, dict[str, Any]]:
        return {name: self._fetch_status(url) for name, url in self.urls.items() if self.node in {None, name}}

    def describe_reachability(self) -> str:
        """Describe how many nodes are reachable, and whose certificates are rejected."""
        return self._describe(self._poll_nodes())

    def _describe(self, statuses: dict[str, dict[str, Any]]) -> str:
        reachable = sum(row["role"] != SILENT for row in statuses.values())
        tls_errors = {name: row["why"] for name, row in statuses.items() if "why" in row}
        proxy_error = next((row["proxy"] for row in statuses.values() if "proxy" in row), None)
        if proxy_error and not reachable:  # otherwise the proxy works, and a node behind it does not
            return f"no node answers: {proxy_error}"
        silent = [name for name, row in statuses.items() if row["role"] == SILENT]
        failures = local.explain_failures(self._folder, silent) if self._folder else []
        if not tls_errors and self.node:
            return failures[0] if failures else f"{self.node} {'runs' if reachable else SILENT}"
        if not tls_errors:
            few = ""
            if self._votes and not _has_majority(statuses):
                learners = ", ".join(name for name, row in statuses.items() if row["role"] == LEARNER)
                few = (
                    f", but {learners} cannot vote yet, and the others are not a majority"
                    if learners
                    else ", which is not a majority"
                )
            remedy = (
                " (`quorate cluster start` starts the stopped nodes, or reports why it cannot)"
                if few or not reachable
                else ""
            )
            return "; ".join([f"{reachable} of {len(statuses)} nodes run{few}{remedy}", *failures])
        return (
            f"the certificate of {', '.join(tls_errors)} is not accepted with {self._describe_file(files.AUTHORITY, 'authority')}, "
            f"which may belong to another cluster ({next(iter(tls_errors.values()))})"
        )


def read_endpoints(folder: Path) -> Endpoints:
    """Read the endpoints of the cluster in a folder.

    Raises:
        CallError: if a file is missing or invalid.
    """
    cluster = settings.read(folder)
    config = build_node_config(folder, cluster, next(iter(cluster.nodes)))
    tls = files.client_tls_context(folder) if cluster.tls else None
    return Endpoints(config.urls, config.token, tls, cluster.service, config.cluster)


def _has_majority(statuses: Mapping[str, Mapping[str, Any]]) -> bool:
    """True if more than half of the nodes that are not learners are reachable."""
    roles = [row["role"] for row in statuses.values() if row["role"] != LEARNER]
    return 2 * roles.count(SILENT) < len(roles)


def note_refusal(refused: dict[str, float], url: str, error: httpx.TransportError) -> bool:
    """Record when a node started refusing connections. Returns True if `error` is a refused connection."""
    refuses = os.strerror(ECONNREFUSED) in str(error) and not isinstance(error, ProxyFailure)
    if refuses:
        refused.setdefault(url, time.monotonic())
    else:
        refused.pop(url, None)
    return refuses


def _check_authorised(token: str, response: httpx.Response) -> None:
    """Check that a node accepted the client token.

    Raises:
        CallError: if not.
    """
    if response.status_code == 401:
        raise CallError(
            "cluster/other-token",
            f"the nodes do not accept the token in `{token}`",
            why="The token belongs to another cluster, or was changed after the nodes started.",
            instead=files.SHARED,
        )


def certificate_error(error: BaseException | None) -> str | None:
    """Return the reason why a node's certificate was rejected, or None if the error has another cause."""
    while error is not None:
        if isinstance(error, ssl.SSLCertVerificationError):
            return error.verify_message
        error = error.__cause__ or error.__context__
    return None


def is_unknown_path(answer: httpx.Response) -> bool:
    """True if the response says that the node does not know the request's path."""
    return error_code(answer) == ErrorCode.UNKNOWN_PATH


def error_code(response: httpx.Response) -> str:
    """Return the error code of a response: an `ErrorCode`, unless the node runs a later version."""
    code: str = response.headers.get(HEADER, ErrorCode.OTHER)
    return code


def error_message(response: httpx.Response) -> str:
    """Extract the error message from a response."""
    try:
        return str(response.json()["error"])
    except ValueError, KeyError, TypeError:
        return response.text
