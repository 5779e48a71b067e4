"""The result of an assumption audit: the verdict on each property with each assumption dropped in turn."""

from typing import Any, Literal

from attrs import frozen

from checker.result.cells import VerdictOfCells
from checker.result.result import PropertyKind

AssumptionKind = Literal["constant", "fairness", "durable"]


@frozen
class WithoutOne(VerdictOfCells):
    """One row of the audit: the model without one assumption, or the unchanged model if `kind` is None.

    `without` describes what can happen once the assumption is dropped.
    """

    kind: AssumptionKind | None
    name: str
    without: str


@frozen
class Audit:
    """The complete table of an assumption audit.

    `properties` holds (name, kind) pairs. `waived` lists the optional assumptions that the model does not
    make, each with the behaviour that this allows. `as_it_is` is the row for the model with all its
    assumptions.
    """

    spec: str
    constants: tuple[tuple[str, Any], ...]
    properties: tuple[tuple[str, PropertyKind], ...]
    waived: tuple[tuple[str, str], ...]
    as_it_is: WithoutOne
    rows: tuple[WithoutOne, ...]
    max_states: int | None

    @property
    def exit_code(self) -> int:
        """The exit code for the model with all its assumptions: 0 holds, 1 violated, 3 inconclusive."""
        if self.as_it_is.violated:
            return 1
        return 0 if self.as_it_is.holds else 3

    def __bool__(self) -> bool:
        """True if every property holds when no assumption is dropped."""
        return self.exit_code == 0
