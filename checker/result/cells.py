"""The cells of a result table: the outcome of each property of one model, and their combined verdict."""

from __future__ import annotations

from typing import TYPE_CHECKING

from attrs import Factory, frozen

from checker.result.result import Evidence, PropertyResult, Verdict


@frozen
class Cell:
    """What became of one property.

    `steps` is the length of the counterexample, of a lasso up to the end of its loop; `lasso` says that
    it goes on, or stops, for ever.  `holds` is that of the property: a `sometimes` that was reached does, in a
    search that came to no end as well.
    """

    property: str
    verdict: Verdict
    steps: int | None = None
    lasso: bool = False
    holds: bool = Factory(lambda self: self.verdict.evidence.holds, takes_self=True)

    def __bool__(self) -> bool:
        return self.holds


def cell_of(prop: PropertyResult) -> Cell:
    """A property's result, as far as a table has it."""
    violated = prop.verdict.evidence is Evidence.VIOLATED
    if not violated or prop.trace is None:
        return Cell(prop.name, prop.verdict, holds=prop.holds)
    return Cell(prop.name, prop.verdict, len(prop.trace.steps) - 1, prop.trace.loop is not None)


def undecided(name: str) -> Cell:
    """The cell of a property that was not looked at."""
    return Cell(name, Verdict(Evidence.UNKNOWN))


class VerdictOfCells:
    """The verdict on a model in a table, whatever the table is about.

    A subclass has these fields: `stopped` says what ran out, and `error` why the model could not be looked at.
    """

    __slots__ = ()

    if TYPE_CHECKING:

        @property
        def cells(self) -> tuple[Cell, ...]: ...  # noqa: D102
        @property
        def stopped(self) -> str | None: ...  # noqa: D102
        @property
        def error(self) -> str | None: ...  # noqa: D102
        @property
        def warnings(self) -> tuple[str, ...]: ...  # noqa: D102

    @property
    def holds(self) -> bool:
        """Whether each property that was looked at holds."""
        return self.error is None and all(cell.holds for cell in self.cells)

    @property
    def violated(self) -> bool:
        """Whether some property is violated."""
        return any(cell.verdict.evidence is Evidence.VIOLATED for cell in self.cells)

    @property
    def doubts(self) -> tuple[str, ...]:
        """The warnings, of a search that came to its end: another one has no pass that could be in doubt."""
        return () if self.stopped else self.warnings

    def __bool__(self) -> bool:
        return self.holds
