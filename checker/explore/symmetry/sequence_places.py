"""Decides whether code depends on positions in a sequence: `nodes[0]` does, `len(nodes)` and `n in nodes` do not.

Given is an expression and what it is part of.  What the sequence was made of is no matter here.  What is returned, or
given to a function, is not followed: a node sends one message to each of the others, in whatever order.
"""

from __future__ import annotations

import ast
from typing import Literal

Use = Literal["always", "perhaps", "never"]

BY_PLACE = {"index", "pop"}
"""Methods of a sequence that say or take a place."""

WITHOUT_PLACES = {"Bag", "Map"}
"""Classes that forget the places of what they are made of; a record keeps them."""


def place_matters(user: ast.AST, part: ast.AST) -> Use:
    """Whether the places of items in a part of an expression or a statement matter to the whole."""
    match user:
        case ast.Subscript(value=value) if value is part:
            return "always"
        case ast.Attribute(attr=name):
            return "always" if name in BY_PLACE else "never"
        case ast.Compare(ops=[ast.Eq() | ast.NotEq()], left=left, comparators=[right]):
            other = right if part is left else left
            return "never" if isinstance(other, ast.Tuple | ast.List) and not other.elts else "perhaps"
        case ast.keyword():
            return "perhaps"
        case ast.Call(func=ast.Name(id=name)) if name[:1].isupper() and name not in WITHOUT_PLACES:
            return "perhaps"
    return "never"
