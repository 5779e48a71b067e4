"""The cells of a result table: the outcome of each property of one model, and their combined verdict."""

from attrs import Factory, frozen

from checker.result.result import Evidence, PropertyResult, Verdict


@frozen
class Cell:
    """The outcome of one property in a result table.

    `steps` is the length of the counterexample; for a lasso it includes one pass through the loop. `lasso` is
    true if the counterexample loops or stutters forever. `holds` matches `PropertyResult.holds`: a
    `sometimes` property that was reached holds even if the search was incomplete.
    """

    property: str
    verdict: Verdict
    steps: int | None = None
    lasso: bool = False
    holds: bool = Factory(lambda self: self.verdict.evidence.holds, takes_self=True)

    def __bool__(self) -> bool:
        return self.holds


def cell_of(prop: PropertyResult) -> Cell:
    """Summarise a property's result as a table cell."""
    violated = prop.verdict.evidence is Evidence.VIOLATED
    if not violated or prop.trace is None:
        return Cell(prop.name, prop.verdict, holds=prop.holds)
    return Cell(prop.name, prop.verdict, len(prop.trace.steps) - 1, prop.trace.loop is not None)


def undecided(name: str) -> Cell:
    """Return the cell for a property that was not checked."""
    return Cell(name, Verdict(Evidence.UNKNOWN))


@frozen(kw_only=True)
class VerdictOfCells:
    """One model's cells in a result table, and the overall verdict that they give.

    `states` counts the distinct states (or orbits) explored. `stopped` is the stop reason, `error` says why the
    model could not be checked at all, and `warnings` are the warnings of the check.
    """

    cells: tuple[Cell, ...] = ()
    states: int | None = None
    stopped: str | None = None
    error: str | None = None
    warnings: tuple[str, ...] = ()

    @property
    def holds(self) -> bool:
        """True if the model could be checked and every checked property holds."""
        return self.error is None and all(cell.holds for cell in self.cells)

    @property
    def violated(self) -> bool:
        """True if any property is violated."""
        return any(cell.verdict.evidence is Evidence.VIOLATED for cell in self.cells)

    @property
    def caveats(self) -> tuple[str, ...]:
        """The warnings of a completed search. Empty if it stopped early, since warnings only apply to a pass."""
        return () if self.stopped else self.warnings

    def __bool__(self) -> bool:
        return self.holds
