"""Gives a result the property names that programs know; see `checker.lang.former_names`."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import ParamSpec

from attrs import evolve

from checker.lang.former_names import stable_name
from checker.result.proof import Proof
from checker.result.result import Result

P = ParamSpec("P")


def for_programs(run: Callable[P, Result], name: str) -> Callable[P, Result]:
    """Return the public version of a function. Quorate's own code matches results with declarations, so it calls `run`."""

    @wraps(run)
    def public(*args: P.args, **kwargs: P.kwargs) -> Result:
        result = run(*args, **kwargs)
        return evolve(
            result,
            properties=tuple(evolve(prop, name=stable_name(prop.name)) for prop in result.properties),
            places=tuple((stable_name(title), place) for title, place in result.places),
            proof=None if result.proof is None else _rename_conjuncts(result.proof),
        )

    public.__name__ = public.__qualname__ = name
    return public


def _rename_conjuncts(proof: Proof) -> Proof:
    return evolve(
        proof,
        invariant=tuple(map(stable_name, proof.invariant)),
        obligations=tuple(evolve(item, conjunct=stable_name(item.conjunct)) for item in proof.obligations),
        failures=tuple(evolve(item, conjunct=stable_name(item.conjunct)) for item in proof.failures),
    )
