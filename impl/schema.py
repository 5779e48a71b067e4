"""The types and constants that a node shares with its peers and with its own database."""

from collections.abc import Mapping

from attrs import frozen

SORTED = "sorted, with the hash "
"""Begins the value of a constant that contains sets. Earlier versions wrote them in the order of the process."""


@frozen
class Schema:
    """Maps each fact, such as "the type of `Replica.live`", to its value as text."""

    stored: dict[str, str]  # what the data on disk depends on
    sent: dict[str, str]  # what only messages depend on

    @property
    def shared(self) -> dict[str, str]:
        """The facts that peers must agree on."""
        return self.stored | self.sent


def name_constant(name: str) -> str:
    """Return the fact that holds the value of a constant."""
    return f"the constant `{name}`"


def name_first_value(field: str, node: str) -> str:
    """Return the fact that holds the value of a durable field for which a node has no record."""
    return f"the value of `{field}` from `boot` on {node}"


def find_difference(own: Mapping[str, str], other: Mapping[str, str], here: str, there: str) -> str | None:
    """Describe the first difference between two sets of facts, or return None. `here` and `there` name their
    owners, with a preposition.
    """
    differing = [key for key in {**own, **other} if own.get(key) != other.get(key)]
    differing = [
        x
        for x in differing
        if not own.get(x, "").startswith(SORTED) or other.get(x, SORTED).startswith(SORTED)
    ]
    if not differing:
        return None
    key = next((key for key in differing if key in own and key in other), differing[0])
    return f"{key} is {own.get(key, 'absent')} {here}, but {other.get(key, 'absent')} {there}"
