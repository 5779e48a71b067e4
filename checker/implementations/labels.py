"""Short texts for the messages, views, events and outputs of real nodes."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from checker.implementations.interface import (
    Applied,
    Event,
    Output,
    Raised,
    Receive,
    Reply,
    Request,
    Restart,
    Timeout,
)
from specs.consensus.raft import Node


def format_node(node: int) -> str:
    """Name a node both as reports do and as its adapter does."""
    return f"{Node(node + 1)} (node {node})"


def format_data(data: Any) -> str:
    """Format JSON data without quotes around words."""
    if isinstance(data, Mapping):
        return f"{{{format_fields(data)}}}"
    if isinstance(data, tuple):
        return f"[{', '.join(map(format_data, data))}]"
    if isinstance(data, str) and data and data.isprintable() and " " not in data:
        return data
    return json.dumps(data) if data is None or isinstance(data, str | int | float) else repr(data)


def format_fields(data: Any) -> str:
    """Format a message or a view. An object's "type" comes first, and then its other fields."""
    if not isinstance(data, Mapping):
        return format_data(data)
    head = [data["type"]] if isinstance(data.get("type"), str) else []
    fields = [f"{key}={format_data(value)}" for key, value in data.items() if not (head and key == "type")]
    return " ".join(head + fields)


def format_event(event: Event) -> str:
    """Format an event, without the sender of a message."""
    match event:
        case Receive(_, message):
            return format_fields(message) or "{}"
        case Timeout(timer):
            return f"{timer} timeout"
        case Request(id, operation):
            return f"request {id}: {operation}"
        case Restart():
            return "restarts"


def format_output(output: Output) -> str:
    """Format what a node reports."""
    match output:
        case Applied(index, command):
            return f"applies {format_data(command)} at index {index}"
        case Reply(id, value):
            return f"answers request {id}" + ("" if value is None else f" with {format_data(value)}")
        case Raised(error):
            return f"raises {error}"
