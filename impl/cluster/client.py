"""A client of a cluster's HTTP interfaces: it asks any node, follows redirects, and tries other nodes."""

from __future__ import annotations

import os
import re
import ssl
import time
from collections.abc import Mapping
from contextlib import AbstractContextManager, ExitStack, suppress
from errno import ECONNREFUSED
from functools import partial
from pathlib import Path
from typing import Any, Self

import httpx

from checker.lang.errors import CallError
from impl.cluster import files, local, settings
from impl.cluster.places import place_of
from impl.services.assembly import Place

ABSENT_S = 1.0
"""Seconds after which a client gives up if every node refuses connections, and none starts on this machine."""
SILENT = "does not answer"
"""The role of a node that does not answer."""
UNKNOWN = ("Not Found", "there is nothing at this path")
"""How nodes say that they do not know a path."""
EARLIER = "this node runs an earlier version, which does not know the request: upgrade it"


class Unanswered(Exception):
    """There is no answer.  `done` is False if the request had no effect, and None if that is unknown.

    `runs` says how many nodes can be reached.
    """

    def __init__(self, why: str, *, done: bool | None = None, runs: str = "") -> None:
        super().__init__(f"{runs}; {why}" if runs else why)
        self.done = done
        self.runs = runs

    @property
    def all_run(self) -> bool:
        """Whether every node can be reached."""
        return re.fullmatch(r"(\d+) of \1 nodes run", self.runs) is not None


class Client:
    """A client of the cluster in a folder, for one thread at a time.

    It tries for `patience_s` seconds, or until it is clear that no node runs.  When it cannot reach a node, it looks whether the
    folder names other nodes by now, or another authority.
    """

    def __init__(self, folder: Path, patience_s: float = 10, node: str | None = None) -> None:
        """With `node`, the client asks only that node."""
        cluster = settings.read(folder)
        self.patience_s = patience_s
        self.tries = 0  # the number of requests for the last answer
        self.node = node
        self.service = cluster.service
        self._folder, self._authority = folder, folder / files.AUTHORITY
        self._votes = cluster.service in {"store", "failover"}
        self._ends = ExitStack()
        self._stamps = self._present_stamps()
        self._take(cluster, place_of(folder, cluster, next(iter(cluster.nodes))))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._ends.close()

    def follow_folder(self) -> bool:
        """Take the nodes, the authority and the token that the folder has now, if the cluster is the same.

        Returns whether they may have changed.
        """
        stamps = self._present_stamps()
        if stamps == self._stamps:
            return False
        self._stamps = stamps
        with suppress(CallError, OSError):  # a file is being copied, and its next change counts
            cluster = settings.read(self._folder)
            place = place_of(self._folder, cluster, next(iter(cluster.nodes)))
            # Another cluster may have given the number of a session to another client, and has other revisions.
            if self._cluster and place.cluster == self._cluster and self.node in {None, *cluster.nodes}:
                self._take(cluster, place)
        return True

    def _present_stamps(self) -> list[tuple[int, ...]]:
        """Those of the files that may change while a client runs."""
        return [files.stamp(self._folder / name) for name in (settings.FILE, files.AUTHORITY, files.TOKEN)]

    def _take(self, cluster: settings.Settings, place: Place) -> None:
        """Ask the nodes of these settings from now on.  Earlier connections stay open, since an answer may be going on."""
        http = httpx.Client(
            verify=files.trusting(self._folder) if cluster.tls else False,
            headers={"Authorization": f"Bearer {place.token}"},
            timeout=6,
            event_hooks={"response": [partial(_let_in, self._folder / files.TOKEN)]},
        )
        self._http = self._ends.enter_context(http)
        self.urls, self._nodes, self._cluster = dict(place.urls), [*cluster.nodes], place.cluster
        self._order = [*place.urls.values()] if self.node is None else [place.urls[self.node]]

    def status(self, name: str) -> dict[str, Any]:
        """The status of a node, with `why` if its certificate is not accepted."""
        try:
            answer = self._http.get(f"{self.urls[name]}/v1/status", timeout=2)
        except httpx.TransportError as error:
            doubt = doubted(error)
            return {"role": SILENT} if doubt is None else {"role": SILENT, "why": doubt}
        told: dict[str, Any] = (
            answer.json() if answer.is_success else {"role": SILENT}
        )  # the node is about to stop
        return told

    def health(self, name: str, path: str) -> str:
        """The answer of a node to a health check: `ok`, or what is wrong."""
        try:
            return self._http.get(f"{self.urls[name]}{path}", timeout=2).text.strip()
        except httpx.TransportError as error:
            return doubted(error) or SILENT

    def persist(
        self,
        method: str,
        path: str,
        *,
        again: bool = True,
        newer: bool = False,
        stream: bool = False,
        **request: Any,
    ) -> httpx.Response:
        """Ask one node after another until one answers.  The next request begins with the same node.

        Without `again`, the request is not repeated if it may have been done already.  Earlier versions do not know the path of a `newer`
        one, and then it goes to another node.  With `stream`, the caller reads the content of a success, and closes the answer.

        Raises:
            Unanswered: if no node has answered in time, or if the outcome is unknown.
        """
        deadline, why, perhaps = time.monotonic() + self.patience_s, "nothing", False
        refused: dict[str, float] = {}
        self.tries = 0
        while time.monotonic() < deadline and (again or not perhaps) and not self._nobody_runs(refused):
            first = self._order[0]
            self.tries += 1
            try:
                answer = self._http.send(
                    self._http.build_request(method, first + path, **request), stream=stream
                )
                if not answer.is_success:
                    answer.read()
            except httpx.TransportError as error:
                why = "nothing listens there" if note_refusal(refused, first, error) else str(error)
                perhaps |= not isinstance(error, httpx.ConnectError | httpx.ConnectTimeout)
                if self.follow_folder():
                    refused.clear()
            else:
                refused.clear()
                earlier = newer and is_of_earlier_version(answer)
                if answer.status_code < 500 and answer.status_code != 307 and not earlier:
                    return answer
                perhaps |= answer.status_code not in {307, 503} and not earlier
                if earlier:
                    why = EARLIER if why == "nothing" else why
                elif answer.status_code == 504:
                    why = "no answer in time"
                else:
                    why = self._sent_on(answer) if answer.status_code == 307 else reason(answer)
                if answer.status_code == 307 and len(self._order) == 1:
                    raise Unanswered(f"this node does not lead: {why}", done=None if perhaps else False)
            if self._order[0] == first:
                self._order.append(self._order.pop(0))
            time.sleep(0.02)
        known = method == "GET" or not perhaps  # a read has no effect
        last = "" if self.node else "the last one that was asked: "
        raise Unanswered(f"{last}{why}", done=False if known else None, runs=self.who_runs())

    def stream(self, url: str, silent_s: float) -> AbstractContextManager[httpx.Response]:
        """An answer that goes on.  It is given up when nothing has come for so many seconds."""
        return self._http.stream("GET", url, timeout=httpx.Timeout(6, read=silent_s))

    def majority(self, path: str) -> list[httpx.Response]:
        """The answers of at least a majority of nodes, to a question that each node answers by itself.

        Raises:
            Unanswered: if fewer nodes have answered in time.
        """
        deadline = time.monotonic() + self.patience_s
        found: dict[str, httpx.Response] = {}
        refused: dict[str, float] = {}
        while True:
            for name, url in self.urls.items():
                try:
                    answer = self._http.get(url + path)
                except httpx.TransportError as error:
                    note_refusal(refused, url, error)
                    continue
                refused.clear()
                if answer.status_code < 500:
                    found[name] = answer
            if 2 * len(found) > len(self.urls):
                break
            if time.monotonic() > deadline or self._nobody_runs(refused):
                raise Unanswered("most of them have to answer", done=False, runs=self.who_runs())
            time.sleep(0.05)
            if self.follow_folder():
                refused.clear()
        return [*found.values()]

    def _nobody_runs(self, refused: Mapping[str, float]) -> bool:
        """Whether all nodes have refused connections for a while, and none runs on this machine, where it may be about to listen."""
        return (
            len(refused) == len(self._order)
            and time.monotonic() > max(refused.values()) + ABSENT_S
            and all(local.running(self._folder, name) is None for name in self._nodes)
        )

    def _sent_on(self, answer: httpx.Response) -> str:
        """Continue with the node that another node has named, if the client may ask it.

        That node may have joined after `cluster.toml` was written.
        """
        there = httpx.URL(answer.headers["Location"])
        leader = there.netloc
        if self.node is None and all(httpx.URL(url).netloc != leader for url in self._order):
            self._order.append(f"{there.scheme}://{leader.decode()}")
        self._order.sort(key=lambda url: httpx.URL(url).netloc != leader)
        names = (name for name, url in self.urls.items() if httpx.URL(url).netloc == leader)
        return f"ask {next(names, leader.decode())}"

    def who_runs(self) -> str:
        """How many nodes can be reached, and which certificates are not accepted."""
        said = {name: self.status(name) for name in ([self.node] if self.node else self.urls)}
        run = sum(row["role"] != SILENT for row in said.values())
        doubts = {name: row["why"] for name, row in said.items() if "why" in row}
        if not doubts and self.node:
            return f"{self.node} {'runs' if run else SILENT}"
        if not doubts:
            few = ", which is no majority" if self._votes and 2 * run <= len(said) else ""
            remedy = (
                " (`quorate cluster start` starts those that do not, or says why)" if few or not run else ""
            )
            return f"{run} of {len(said)} nodes run{few}{remedy}"
        return (
            f"the certificate of {', '.join(doubts)} is not accepted with {self._authority}, "
            f"which may be that of another cluster ({next(iter(doubts.values()))})"
        )


def note_refusal(refused: dict[str, float], url: str, error: httpx.TransportError) -> bool:
    """Note since when a node refuses connections, if that is what an error says.  Returns whether it does."""
    refuses = os.strerror(ECONNREFUSED) in str(error)
    if refuses:
        refused.setdefault(url, time.monotonic())
    else:
        refused.pop(url, None)
    return refuses


def _let_in(token: Path, answer: httpx.Response) -> None:
    """Check that a node has accepted the clients' token.

    Raises:
        CallError: if not.
    """
    if answer.status_code == 401:
        raise CallError(
            "cluster/other-token",
            f"the nodes do not accept the token in `{token}`",
            why="It is that of another cluster, or was changed after they started.",
            instead=files.SHARED,
        )


def doubted(error: BaseException | None) -> str | None:
    """Why the certificate of a node is not accepted; None if the error has another cause."""
    while error is not None:
        if isinstance(error, ssl.SSLCertVerificationError):
            return error.verify_message
        error = error.__cause__ or error.__context__
    return None


def is_of_earlier_version(answer: httpx.Response) -> bool:
    """Whether a node does not know the path of a request."""
    return answer.status_code == 404 and reason(answer).startswith(UNKNOWN)


def reason(answer: httpx.Response) -> str:
    """The reason in an answer why nothing was done."""
    try:
        return str(answer.json()["error"])
    except (ValueError, KeyError, TypeError):
        return answer.text
