"""One connection of a client, with limits that uvicorn does not have.

uvicorn accepts any number of header lines, and waits for a request for ever.  So each connection has a parser of its
own, which enforces the limits before uvicorn gets the bytes.  No method of uvicorn is overridden: asyncio calls a
`Connection`, and the `Connection` calls uvicorn's protocol in the same way.
"""

from __future__ import annotations

import asyncio
from typing import Any, cast

import httptools

from impl.gc_tuning import SHORT_PAUSES
from impl.http.draining import Draining, usual_lines
from impl.http.names import MAX_IN_URL, TOO_LONG

SILENCE_S = 10
"""Seconds within which a client has to send a request."""
MAX_HEAD = 1 << 16
"""Bytes of a request besides its body."""
MAX_LINES = 100
"""Header lines of a request: short lines take much more memory than their bytes."""
HEARS_WHY_S = 1
"""Seconds in which a client that has sent too much can read the error."""


class Gone(asyncio.Transport):
    """The transport of a connection that has ended.  The real one has large buffers, which should not wait for the garbage collector."""

    def is_closing(self) -> bool:
        """Always."""
        return True

    def close(self) -> None:
        """Nothing is left to do."""

    abort = pause_reading = resume_reading = close


class JoinedWrites:
    """A transport that sends together what is written in one turn of the event loop.

    uvicorn writes the head and the body of an answer one after the other.  To encrypt and to send each by itself takes most of the time
    of a short answer.
    """

    def __init__(self, transport: asyncio.Transport) -> None:
        self._transport = transport
        self._written: list[bytes] = []

    def write(self, data: bytes) -> None:
        """Send some bytes, a moment later."""
        if not self._written:
            asyncio.get_running_loop().call_soon(self._send)
        self._written.append(data)

    def close(self) -> None:
        """Send what is left, and close the connection."""
        self._send()
        self._transport.close()

    def end(self) -> None:
        """The connection has ended."""
        self._transport = Gone()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._transport, name)

    def _send(self) -> None:
        written, self._written = self._written, []
        if written and not self._transport.is_closing():
            self._transport.write(b"".join(written))


class TooMuch(Exception):
    """A request has more headers than a server reads."""


class Connection(asyncio.Protocol):
    """A connection that is closed if no request comes, or if its head is too long."""

    transport: asyncio.Transport
    _out: JoinedWrites

    def __init__(self, http: asyncio.Protocol, all_: set[Connection], draining: Draining) -> None:
        """`http` is uvicorn's protocol, which answers the requests.  The connection is in `all_` while it is open."""
        self._http = http
        self._all = all_
        self._draining = draining
        self._is_between = True  # the parsers have read all of the last request, and nothing of the next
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
        self._head += len(data)
        try:
            self._parser.feed_data(data)
        except httptools.HttpParserUpgrade:  # uvicorn ignores the upgrade, and answers the request
            pass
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

    def eof_received(self) -> bool | None:
        """The client sends no more."""
        return self._http.eof_received()

    def pause_writing(self) -> None:
        """The client does not read its answers."""
        self._http.pause_writing()

    def resume_writing(self) -> None:
        """The client reads again."""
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
