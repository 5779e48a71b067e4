"""One connection of a client, with limits that uvicorn does not have.

uvicorn accepts any number of header lines, and waits for a request for ever.  So each connection has a parser of its
own, which enforces the limits before uvicorn gets the bytes.  No method of uvicorn is overridden: asyncio calls a
`Connection`, and the `Connection` calls uvicorn's protocol in the same way.

An application may have a short way for frequent requests.  Such a request comes alone, in one piece, with the same
header lines as an earlier one on its connection, which both parsers have read.  Only its first line and its body are new.
"""

from __future__ import annotations

import asyncio
from functools import cache
from http import HTTPStatus
from typing import Protocol, cast

import httptools

from impl.cluster.draining import Draining, usual_lines
from impl.cluster.transports import Gone, JoinedWrites
from impl.cluster.usual_head import UsualHead
from impl.gc_tuning import SHORT_PAUSES
from impl.names import MAX_IN_URL, TOO_LONG

SILENCE_S = 10
"""Seconds within which a client has to send a request."""
MAX_HEAD = 1 << 16
"""Bytes of a request besides its body."""
MAX_LINES = 100
"""Header lines of a request: short lines take much more memory than their bytes."""
SHORT = (b"GET ", b"PUT ")
"""The methods of requests that may take the short way."""
MAX_USUAL = 2000
"""Bytes of header lines that a connection remembers for each method."""
HEARS_WHY_S = 1
"""Seconds in which a client that has sent too much can read the error."""


class TooMuch(Exception):
    """A request has more headers than a server reads."""


class Asker(Protocol):
    """A client that waits for the answer to a request that has taken the short way."""

    def reply(self, status: int, headers: bytes, body: bytes) -> None:
        """Send the answer.  The headers are whole lines, without those that every answer has."""


class ShortWay(Protocol):
    """How an application answers frequent requests."""

    def allows(self, headers: bytes) -> bool:
        """Whether requests with these header lines may take this way."""

    def take(self, line: bytes, body: bytes | None, asker: Asker) -> bool:
        """Answer the request with this first line and body, at once or later.  Returns False if it has to go the long way."""


@cache
def status_line(status: int) -> bytes:
    """The first line of an answer."""
    return f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\n".encode()


class Connection(asyncio.Protocol):
    """A connection that is closed if no request comes, or if its head is too long."""

    transport: asyncio.Transport
    _out: JoinedWrites

    def __init__(
        self,
        http: asyncio.Protocol,
        all_: set[Connection],
        draining: Draining,
        short_way: ShortWay | None = None,
    ) -> None:
        """`http` is uvicorn's protocol, which answers the requests.  The connection is in `all_` while it is open."""
        self._http = http
        self._all = all_
        self._draining = draining
        self._short_way = short_way
        self._usual: dict[
            bytes, UsualHead
        ] = {}  # by method: those with which requests may take the short way
        self._is_between = True  # the parsers have read all of the last request, and nothing of the next
        self._is_short = False  # a request on the short way waits for its answer
        self._held = b""  # what came meanwhile
        self._is_full = False  # the client does not read its answers
        self._parser = httptools.HttpRequestParser(self)
        self._parser.set_dangerous_leniencies(lenient_data_after_close=True)  # the same setting as in uvicorn
        self._head = 0  # bytes of the present request, without its body
        self._lines = 0
        self._url = b""
        self._collections = SHORT_PAUSES.collections
        self._requests = 0
        self._answered = 0
        self._before = (0, 0)  # both numbers at the last look

    # -- called by asyncio --

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """A client has connected."""
        self.transport = cast(
            asyncio.Transport, transport
        )  # that of uvloop has the methods, and another base class
        self._all.add(self)
        self._looks = asyncio.get_running_loop().call_later(SILENCE_S, self._look)
        self._out = JoinedWrites(self.transport)
        self._http.connection_made(cast(asyncio.Transport, self._out))

    def connection_lost(self, exc: Exception | None) -> None:
        """The connection has ended."""
        self._looks.cancel()
        # With an error, uvicorn would leave its timer, which holds the connection.
        self._http.connection_lost(None)
        self._all.discard(self)
        self.transport = Gone()
        self._out.end()
        SHORT_PAUSES.connection_ends(self._collections)

    def data_received(self, data: bytes) -> None:
        """Pass the bytes on, unless the head is too long, or the lines that may follow a body."""
        if self.transport.is_closing():
            return
        if self._is_short:  # answers keep the order of their requests
            if not self._held:
                self.transport.pause_reading()
            self._held += data
            return
        alone = self._is_between and not self.answers()
        if alone and self._usual and self._takes_short_way(data):
            return
        self._head += len(data)
        try:
            self._parser.feed_data(data)
        except httptools.HttpParserUpgrade:  # uvicorn ignores the upgrade, and answers the request
            self._short_way, self._usual = None, {}
        except httptools.HttpParserError as error:
            if isinstance(error.__context__, TooMuch):
                self._refuse_head()
            else:
                self._refuse("400 Bad Request", "Invalid HTTP request received.")
            return
        if self._head > MAX_HEAD:
            self._refuse_head()
        else:
            self._http.data_received(data)
            if alone and self._short_way is not None and data[:4] in SHORT:
                self._learn(data, self._short_way)

    def eof_received(self) -> bool | None:
        """The client sends no more."""
        return self._http.eof_received()

    def pause_writing(self) -> None:
        """The client does not read its answers."""
        self._is_full = True
        self._http.pause_writing()

    def resume_writing(self) -> None:
        """The client reads again."""
        self._is_full = False
        self._http.resume_writing()

    # -- called by the parser --

    def on_message_begin(self) -> None:
        """A request begins."""
        self._url, self._lines = b"", 0
        self._is_between = False

    def on_url(self, url: bytes) -> None:
        """A part of the URL is there."""
        self._url += url

    def on_header(self, name: bytes, value: bytes) -> None:
        """A header line is complete.

        Raises:
            TooMuch: if there are too many lines.
        """
        self._lines += 1
        if self._lines > MAX_LINES:
            raise TooMuch

    def on_headers_complete(self) -> None:
        """The head is complete.  uvicorn passes the request to the application, if it can parse the URL."""
        httptools.parse_url(self._url).path.decode("ascii")
        self._requests += 1

    def on_body(self, body: bytes) -> None:
        """A part of a body has arrived.  The application limits its length."""
        self._head -= len(body)

    def on_message_complete(self) -> None:
        """The request is complete."""
        self._head = 0
        self._is_between = True

    # -- the short way --

    def _takes_short_way(self, data: bytes) -> bool:
        """Let a request take the short way, if it is a usual one."""
        usual = self._usual.get(data[:4])
        request = None if usual is None or self._is_full or self._draining.leaving else usual.split(data)
        if request is None or len(data) - len(request[1] or b"") > MAX_HEAD:
            return False
        assert self._short_way is not None
        self._is_short = True
        self._requests += 1
        if self._short_way.take(*request, self):
            return True
        self._is_short = False
        self._requests -= 1
        return False

    def _learn(self, data: bytes, short_way: ShortWay) -> None:
        """Remember the header lines of a request, if later ones with the same lines may take the short way."""
        lines = data[data.find(b"\r\n") : data.find(b"\r\n\r\n") + 4]
        if self._is_between and len(lines) <= MAX_USUAL and short_way.allows(lines):
            self._usual[data[:4]] = UsualHead.of(lines)

    def reply(self, status: int, headers: bytes, body: bytes) -> None:
        """Answer the request that has taken the short way, and read on."""
        self._is_short = False
        self._answered += 1
        self._draining.counts(status)
        if self.transport.is_closing():
            return
        ends = self._draining.leaving
        close = b"connection: close\r\n" if ends else b""
        self._out.write_at_once(
            b"%b%b%b%b\r\n%b" % (status_line(status), usual_lines(), headers, close, body)
        )
        if ends:
            self._out.close()
        elif self._held:
            held, self._held = self._held, b""
            self.transport.resume_reading()
            self.data_received(held)

    # -- requests and answers --

    def answered(self) -> None:
        """The application has answered a request."""
        self._answered += 1

    def answers(self) -> bool:
        """Whether a request still waits for its answer."""
        return self._answered < self._requests

    def _look(self) -> None:
        """Close the connection if nothing was asked or answered since the last look, and no request waits for its answer."""
        now = self._requests, self._answered
        if self._before == now and not self.answers():
            if not self._requests or not self._is_between or self.transport.is_closing():
                self.transport.abort()
                return
            self._out.close()  # the next look comes if the client does not read what is left
        self._before = now
        self._looks = asyncio.get_running_loop().call_later(SILENCE_S, self._look)

    def _refuse_head(self) -> None:
        if len(self._url) > MAX_IN_URL:
            self._refuse("414 URI Too Long", TOO_LONG)
            return
        most = f"a request has at most {MAX_LINES} headers, and {MAX_HEAD} bytes besides its body"
        self._refuse("431 Request Header Fields Too Large", most)

    def _refuse(self, status: str, why: str) -> None:
        """Close the connection with an error.

        If another request waits for its answer, close it without one: the client would take the error for that answer.
        """
        self._draining.counts(int(status[:3]))
        if self.answers():
            self.transport.abort()
            return
        head = f"Content-Type: text/plain\r\nContent-Length: {len(why)}\r\nConnection: close"
        self.transport.write(
            f"HTTP/1.1 {status}\r\n".encode() + usual_lines() + f"{head}\r\n\r\n{why}".encode()
        )
        self.transport.close()
        # Until then the server still has to decrypt what the client sends.
        asyncio.get_running_loop().call_later(HEARS_WHY_S, self.transport.abort)
