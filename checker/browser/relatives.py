"""Finds the models that the explorer can compare a run with: the base of a variant, and the variants of a model."""

from __future__ import annotations

from typing import Any

from checker.lang.model import Model, identify
from checker.library.finding import is_path, variant_of, with_variants


def relatives(name: str, cls: type[Model[Any]]) -> dict[str, type[Model[Any]]]:
    """Models by name: the one that this is a variant of first, then all its other variants."""
    base = variant_of(cls)
    if base is None:
        return dict(with_variants(name)[1:])
    if is_path(name):
        file = name.rpartition(":")[0] if ".py:" in name else name
        own = f"{file}:{base.__name__}" if base.__module__ == cls.__module__ else identify(base)
    else:
        own = identify(base)
    found = dict(with_variants(own))
    return {own: base, **{other: kind for other, kind in found.items() if kind is not cls}}
