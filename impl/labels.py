"""What nodes are called.  A node has a name, for people, and a label, by which other nodes know its messages.

The label of a first node is its name.  A node that has joined later has a number after the name, as in `n2.4`: so it is not taken for
the old `n2`.  The certificate of a node has the name alone.
"""

from __future__ import annotations

import re

LATER = re.compile(r"[A-Za-z0-9-]{1,40}\.[1-9][0-9]{0,9}")
"""The label of a node that has joined later."""


def label_of(name: str, number: int) -> str:
    """The label of a node that has joined later."""
    return f"{name}.{number}"


def name_in(label: str) -> str:
    """The name of a node."""
    return label.partition(".")[0]


def number_in(label: str) -> int:
    """The number of a node that has joined later; 0 for a first node."""
    return int(label.partition(".")[2] or 0)


def are_namesakes(label: str, text: str) -> bool:
    """Whether a text is the label of another node with the same name."""
    is_label = "." not in text or LATER.fullmatch(text) is not None
    return is_label and text != label and name_in(text) == name_in(label)
