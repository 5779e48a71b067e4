"""A default check passes each reference, and catches each broken variant at the constants of its correct protocol.

Those are the constants that a user gets who makes the same mistake. Outside the references, `test_models.py` covers the
variants that change none.
"""

from typing import Any

import pytest
from quorate import frozen

from checker.frontend.constants import defaults_of
from checker.library.discovery import find, is_broken, library, variant_of
from checker.library.references import list_references
from tests.one_search import check

MISTAKEN_CONSTANTS = {
    "majority-vote-sketch": {"runs"},
}
"""The constants that are the mistake, and so keep their values. So do those of a variant that changes no method."""

MISSED = {
    "saga-without-recovery": "needs a crash, and the saga has none by default",
}
"""The variants that a default check does not catch, with the reasons."""


def find_protocol_constants(spec: str, cls: Any) -> dict[str, Any]:
    """Return the defaults of the correct protocol that a variant has changed to show its mistake."""
    if not any(callable(value) for name, value in vars(cls).items() if not name.startswith("_")):
        return {}
    protocol = cls
    while protocol is not None and is_broken(protocol):
        protocol = variant_of(protocol)
    defaults, kept = defaults_of(cls), MISTAKEN_CONSTANTS.get(spec, ())
    correct = defaults_of(protocol or cls)
    return {
        name: value
        for name, value in correct.items()
        if defaults.get(name, value) != value and name not in kept
    }


VARIANTS = {
    entry.id: constants
    for entry in library()[0]
    if (constants := find_protocol_constants(entry.id, entry.cls))
    or (is_broken(entry.cls) and ".specs.reference." in f".{entry.cls.__module__}")
}


@pytest.mark.parametrize("spec", [reference.spec for reference in list_references()])
def test_reference_passes(spec: str) -> None:
    result = check(find(spec)(), larger_bounds=True)
    assert (result.exit_code, result.gaps) == (0, ())
    assert all(prop.holds for prop in result.properties)


@pytest.mark.parametrize("spec", VARIANTS)
def test_variant_fails_at_the_constants_of_its_protocol(spec: str) -> None:
    variant = find(spec)
    cls = frozen(type(variant.__name__, (variant,), {"__module__": variant.__module__, **VARIANTS[spec]}))
    assert bool(check(cls(), larger_bounds=True).violated) == (spec not in MISSED)


def test_listed_variants_exist() -> None:
    assert set(MISSED) <= set(VARIANTS)
    assert all(names <= set(defaults_of(find(spec))) for spec, names in MISTAKEN_CONSTANTS.items())
