"""Constructors for the compiler's diagnostics: unsupported Python and type errors.

Each returns a `SpecError` that points at the expression, explains the problem and suggests a fix. The error
codes are documented in docs/errors.md.
"""

from __future__ import annotations

from difflib import get_close_matches

from checker.lang.errors import Location, SpecError, nearest, suggestion
from checker.lang.types import FiniteType

FALLBACK_NOTE = "With --engine auto or python the reference engine runs the spec, more slowly."


def subset_error(code: str, what: str, why: str, instead: str, at: Location | None) -> SpecError:
    """Return the error for valid Python that is outside the supported subset."""
    return SpecError(code, what, why=why, instead=instead, at=at, notes=(FALLBACK_NOTE,))


def not_understood_error(what: str, at: Location | None) -> SpecError:
    """Return the error for code that should compile but hit a bug or gap in the compiler."""
    return subset_error(
        "subset/not-understood",
        f"the compiler does not understand {what}",
        "This is a limitation of Quorate, not a mistake in the spec.",
        "Rewrite it using the constructs listed in docs/python-subset.md.",
        at,
    )


def type_mismatch(actual: FiniteType, expected: FiniteType, at: Location | None) -> SpecError:
    """Return the error for a value whose type differs from the expected type."""
    return SpecError(
        "subset/type",
        f"this is `{actual}`, and `{expected}` is needed here",
        why="Every value in a spec has a static type, which must match the type expected where it is used.",
        instead=_advice(actual, expected),
        at=at,
    )


def _advice(actual: FiniteType, expected: FiniteType) -> str:
    if str(actual) == "bool" and str(expected).startswith(("int", "-", "0", "1")):
        return "Wrap it in int(...) to use a bool as a number."
    if str(actual) == str(expected):
        return "The two types have the same name but differ: check their type arguments."
    return "Change the value, or the annotation that requires the other type."


def unknown_field(name: str, owner: str, candidates: list[str], at: Location | None) -> SpecError:
    """Return the error for a field that the record does not have."""
    return SpecError(
        "subset/unknown-field",
        f"`{owner}` has no field `{name}`",
        why="A record has only the fields that its class declares.",
        instead=suggestion(name, candidates),
        at=at,
    )


def unknown_name(name: str, candidates: list[str], at: Location | None) -> SpecError:
    """Return the error for an undefined name."""
    close = get_close_matches(name, candidates, n=1, cutoff=0.6)
    return SpecError(
        "subset/unknown-name",
        f"`{name}` is not defined",
        why="A name must be a local variable or be defined at the top level of a module.",
        instead=f"Did you mean `{close[0]}`?"
        if close
        else "Define it, or import it, at the top of the file.",
        at=at,
    )


def unassigned_error(name: str, at: Location | None) -> SpecError:
    """Return the error for a local variable that is unassigned on some path to its use."""
    return subset_error(
        "subset/unassigned",
        f"`{name}` may be unassigned here",
        "It is assigned on only some of the paths that lead here.",
        f"Give `{name}` a value before the branch or the loop.",
        at,
    )


def unknown_method(name: str, type_: FiniteType, candidates: list[str], at: Location | None) -> SpecError:
    """Return the error for a method that a type lacks, or that the subset does not support."""
    return subset_error(
        "subset/call",
        f"`{type_}` has no method `{name}` in the supported Python subset",
        "The compiler supports a fixed list of methods on built-in values.",
        f"Known methods: {nearest(name, candidates)}",
        at,
    )
