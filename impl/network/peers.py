"""What links ask about other nodes: which there are, and which may take part."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from typing import Any, Protocol

from impl.codec import Malformed
from impl.labels import number_in


class Namesake(Malformed):
    """Another node of the same name has the address of a node.  That is usual while one replaces the other."""

    def __init__(self, wanted: str, found: str) -> None:
        is_later = number_in(found) > number_in(wanted)
        super().__init__(f"{found} has replaced it" if is_later else f"the old node {found} still runs there")


class Guard(Protocol):
    """Decides which nodes may take part."""

    def introduction(self, nodes: Collection[str]) -> bytes:
        """What this node says of itself, and of others.  `nodes` are the present nodes."""

    async def meet(self, name: str, introduction: bytes) -> bool:
        """Compare the introduction of another node with what is known.  Returns whether there was any news, which is on the disk then.

        Raises:
            Malformed: if that node must not be heard.
        """

    def status(self, nodes: Collection[str]) -> dict[str, Any]:
        """What operators have to know of the memories of some nodes."""

    def check(self, name: str) -> None:
        """Check that a node may still be heard.

        Raises:
            Malformed: if not.
        """


class Trusting:
    """Lets every node take part: for protocols without promises that a node could forget."""

    def introduction(self, nodes: Collection[str]) -> bytes:
        """Nothing."""
        return b"\x80"

    async def meet(self, name: str, introduction: bytes) -> bool:
        """Accept the node."""
        return False

    def status(self, nodes: Collection[str]) -> dict[str, Any]:
        """Nothing."""
        return {}

    def check(self, name: str) -> None:
        """Accept the node."""


TRUSTING = Trusting()


class Roster(Protocol):
    """Knows who the nodes are, while they come and go."""

    def tell(self, told: Callable[[Mapping[str, str | None]], None], /) -> None:
        """Tell which nodes there are, and again whenever that changes.

        Each name has the node's address for other nodes, or None if that is in `cluster.toml`.
        """

    def meet(self, name: str, address: str) -> None:
        """A node has connected that was not known.  It has joined later, and says where it listens."""

    def is_former(self, name: str) -> bool:
        """Whether a node was removed, for good."""
