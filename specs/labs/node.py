"""The earlier base class of a lab's nodes, with JSON messages. Its solutions still run; new ones use `BaseNode`."""

from typing import Any


class Node:
    """One node of a protocol. Override the handlers; each runs to its end before the next event.

    Keep all state in attributes of `self`. A crash erases them, except for the contents of `disk`.
    """

    me: int
    """The number of this node, from 0."""

    nodes: int
    """The number of nodes, including clients."""

    options: dict[str, Any]
    """What the lab tells this node at boot."""

    disk: dict[str, Any]
    """Durable storage, empty at first. Whatever it holds when a handler returns survives a crash."""

    _sends: list[Any]
    _outputs: list[Any]

    def start(self) -> None:
        """Set up the node: at boot, and again after each crash."""

    def receive(self, sender: int, message: Any) -> None:
        """Handle a message."""

    def timeout(self, timer: str) -> None:
        """Handle a timer."""

    def request(self, id: int, operation: str, value: Any) -> None:
        """Handle a call from the application."""

    def send(self, to: int, message: Any) -> None:
        """Send JSON data to a node. The message is copied now."""
        if type(to) is not int or not 0 <= to < self.nodes:
            raise ValueError(f"the receiver must be a node number from 0 to {self.nodes - 1}, not {to!r}")
        self._sends.append({"to": to, "message": _copy(message)})

    def reply(self, id: int, value: Any) -> None:
        """Return the result of a call to the application."""
        self._outputs.append({"type": "reply", "id": id, "value": _copy(value)})


def _copy(data: Any) -> Any:
    if data is None or isinstance(data, str | int | float):
        return data
    if isinstance(data, list | tuple):
        return [_copy(item) for item in data]
    if not isinstance(data, dict):
        raise TypeError(f"{data!r:.60} is not JSON data: use dicts, lists, strings, numbers and None")
    for key in data:
        if not isinstance(key, str):
            raise TypeError(f"the key {key!r} in a message is not a string: use str(key), or a list of pairs")
    return {key: _copy(value) for key, value in data.items()}
