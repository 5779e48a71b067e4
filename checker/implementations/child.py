"""The `Implementation` whose nodes run in a child process. docs/adapter-protocol.md defines the JSON lines."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from typing import Any, TypeVar

from checker.implementations.adapter_values import (
    Malformed,
    expected,
    parse_data,
    parse_list,
    parse_manifest,
    parse_names,
    parse_positive,
    parse_send,
    parse_string,
)
from checker.implementations.child_process import ChildFailure, ChildProcess, Exited, Silent, Surplus
from checker.implementations.interface import (
    Applied,
    Event,
    Manifest,
    Output,
    Raised,
    Receive,
    Reply,
    Request,
    Restart,
    Timeout,
    Transition,
    thaw,
)
from checker.lang.errors import CallError

T = TypeVar("T")

PROTOCOL = 1

START_S = 60.0
"""Time limit for the first line. The command may have to compile the adapter first."""

ANSWER_S = 10.0
"""Time limit for any other line."""

_SHOWN_REQUESTS = 8
_SHOWN_CHARACTERS = 300


class Child:
    """Runs nodes in a program that holds one node at a time."""

    def __init__(self, command: str, nodes: int | None, options: Mapping[str, Any]) -> None:
        self._command, self._options = command, dict(options)
        try:
            self._process = ChildProcess(command)
        except (OSError, ValueError) as error:
            raise CallError(
                "adapter/cannot-start",
                f"cannot start `{command}`: {getattr(error, 'strerror', None) or error}",
                why="The command is split into words as a shell would split it, but no shell runs it.",
                instead="Name a program on the PATH or give its path, as in --command 'node adapter.js'.",
            ) from None
        self.manifest = self._exchange([], parse_greeting, START_S)
        self.nodes, self.steps = nodes or self.manifest.nodes, 0
        self._held: tuple[int, tuple[Event, ...]] | None = None
        """The node in the child and all events since its boot; None if it came from a snapshot."""

    def run(self, me: int, events: Sequence[Event]) -> Transition:
        """Boot a fresh node, give it the events, and return its last transition.

        If the child's node has seen exactly a proper prefix of the events, it only gets the rest. That is the same
        execution, and a repeated run still boots again.
        """
        history = tuple(events)
        done = len(self._held[1]) if self._held else 0
        if done < len(history) and self._held == (me, history[:done]):
            lines = []
        else:
            lines, done = [self._encode_boot(me)], 0
        lines += map(encode_event, history[done:])
        self.steps += len(history) - done
        self._held = me, history
        return self._step(lines)

    def resume(self, me: int, snapshot: Any, event: Event) -> Transition:
        """Give one event to a node that is restored from a snapshot."""
        lines = [_encode({"type": "load", "me": me, "snapshot": snapshot}), encode_event(event)]
        self.steps += 1
        self._held = None
        return self._step(lines)

    def close(self) -> None:
        """End the child. Raises CallError if it has printed surplus lines, which may have been taken for answers."""
        if self._process.running:
            try:
                self._process.finish()
            except Surplus as failure:
                raise self._explain(failure, [], failure.output) from None

    def _encode_boot(self, me: int) -> str:
        return _encode({"type": "boot", "me": me, "nodes": self.nodes, "options": self._options})

    def _step(self, lines: list[str]) -> Transition:
        """Send the lines, and ask for an answer only to the last."""
        requests = [line[:-1] + ',"quiet":true}' for line in lines[:-1]] + lines[-1:]
        return self._exchange(requests, lambda line: parse_answer(line, self.nodes), ANSWER_S)

    def _exchange(self, requests: list[str], parse: Callable[[bytes], T], limit_s: float) -> T:
        if not self._process.running:
            raise CallError("adapter/exited", f"`{self._command}` is no longer running")
        line = b""
        try:
            line = self._process.exchange("\n".join([*requests, ""]).encode(), limit_s)
            return parse(line)
        except BaseException as error:
            self._process.kill()  # even after Ctrl-C, since its next line would answer the wrong request
            if isinstance(error, ChildFailure | Malformed):
                output = error.output if isinstance(error, Surplus) else line
                raise self._explain(error, requests, output) from None
            raise

    def _explain(self, failure: ChildFailure | Malformed, requests: list[str], output: bytes) -> CallError:
        sections = {
            "Its last requests": "\n".join(requests[-_SHOWN_REQUESTS:]),
            "It printed": "\n".join(output.decode(errors="replace").splitlines()[:3]),
            "Its stderr ends with": self._process.stderr_tail,
        }
        notes = [_format_section(title, text) for title, text in sections.items() if text]
        what, reference = f"`{self._command}` {failure}", "See docs/adapter-protocol.md."
        match failure:
            case Silent():
                instead = "End each line with a newline, flush stdout, and check that every handler returns."
                return CallError("adapter/hangs", what, notes=notes, instead=f"{instead} {reference}")
            case Exited():
                instead = (
                    "Read requests until stdin closes. Catch the node's exceptions and panics, and report "
                    'them as outputs of type "exception".'
                )
                return CallError("adapter/exited", what, notes=notes, instead=f"{instead} {reference}")
            case Malformed():
                what = f"`{self._command}` printed an invalid line: {failure}"
        instead = "Print one JSON object for each request that is not quiet, and write logs to stderr."
        return CallError("adapter/protocol", what, notes=notes, instead=f"{instead} {reference}")


def _format_section(title: str, text: str) -> str:
    lines = [
        line if len(line) <= _SHOWN_CHARACTERS else line[:_SHOWN_CHARACTERS] + "..."
        for line in text.splitlines()
    ]
    return "\n  ".join([f"{title}:", *lines])


_encode = json.JSONEncoder(separators=(",", ":")).encode


@lru_cache(maxsize=1 << 16)
def _encode_receive(event: Receive) -> str:
    return _encode({"type": "receive", "sender": event.sender, "message": thaw(event.message)})


def encode_event(event: Event) -> str:
    """Return the request line for an event."""
    match event:
        case Receive():
            return _encode_receive(event)
        case Timeout(timer):
            return _encode({"type": "timeout", "timer": timer})
        case Request(id, operation, value):
            return _encode({"type": "request", "id": id, "operation": operation, "value": thaw(value)})
        case Restart():
            return '{"type":"restart"}'


def parse_greeting(line: bytes) -> Manifest:
    """Parse the child's first line. Raises `Malformed`."""
    fields = _parse_line(line)
    version = fields.get("protocol")
    if type(version) is not int or version != PROTOCOL:
        raise expected("`protocol` in the first line", f"{PROTOCOL} for this version of Quorate", version)
    return parse_manifest(fields)


def parse_answer(line: bytes, nodes: int) -> Transition:
    """Parse an answer. Raises `Malformed`."""
    fields = _parse_line(line)
    sends = [_parse_object("an item of `sends`", send) for send in parse_list("`sends`", fields.get("sends"))]
    if not all("message" in send for send in sends):
        raise Malformed("an item of `sends` has no `message`")
    return Transition(
        parse_string("`fingerprint`", fields.get("fingerprint")),
        parse_data("`view`", fields.get("view")),
        parse_names("`timers`", fields.get("timers")),
        parse_names("`operations`", fields.get("operations")),
        tuple(parse_send(send.get("to"), send["message"], nodes) for send in sends),
        tuple(map(_parse_output, parse_list("`outputs`", fields.get("outputs")))),
        fields.get("snapshot"),
    )


def _parse_output(output: Any) -> Output:
    fields = _parse_object("an item of `outputs`", output)
    match fields.get("type"):
        case "applied":
            index = parse_positive("`index`", fields.get("index"))
            return Applied(index, parse_data("`command`", fields.get("command")))
        case "reply":
            return Reply(parse_positive("`id`", fields.get("id")), parse_data("`value`", fields.get("value")))
        case "exception":
            error = parse_string("`error`", fields.get("error"))
            return Raised(error, parse_string("`stack`", fields.get("stack") or ""))
        case other:
            raise expected("the `type` of an output", '"applied", "reply" or "exception"', other)


def _parse_line(line: bytes) -> dict[str, Any]:
    try:
        data = json.loads(line.decode())
    except (ValueError, RecursionError):
        raise Malformed("it is not JSON") from None
    return _parse_object("the line", data)


def _parse_object(what: str, data: Any) -> dict[str, Any]:
    if not isinstance(data, dict):
        raise expected(what, "an object", data)
    return data
